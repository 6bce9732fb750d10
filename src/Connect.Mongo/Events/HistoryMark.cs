using System.Globalization;
using System.Text.Json.Nodes;

namespace Millrace.Connect.Mongo.Events;

/// <summary>
/// Identifies the history that a position belongs to, by the last event that was read. Cluster times follow the clock,
/// so the oplog of a server that returns from a disk snapshot passes the position at once, but it lacks that event.
/// </summary>
/// <param name="Time">The event's cluster time.</param>
/// <param name="Scope">What the stream watched. Another scope may not have the event.</param>
internal readonly record struct HistoryMark(ulong Time, string Scope)
{
    public static HistoryMark? Parse(JsonObject offset) =>
        ulong.TryParse($"{offset["mark_time"]}", CultureInfo.InvariantCulture, out var time)
            ? new HistoryMark(time, $"{offset["mark_scope"]}") : null;

    public void AddTo(JsonObject offset)
    {
        offset["mark_time"] = Time.ToString(CultureInfo.InvariantCulture);
        offset["mark_scope"] = Scope;
    }
}
