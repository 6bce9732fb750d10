using Millrace.Base;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Queries;

/// <summary>
/// Compaction can leave of a row only an update without its large values. A source's database still has them.
/// </summary>
internal static class LostValues
{
    /// <summary>Has the connectors send the rows of these tables again. Returns whether any has done so.</summary>
    /// <param name="tables">Those that belong to no source are left out.</param>
    public static async Task<bool> ReadAgainAsync(
        ViewServices services, IEnumerable<Relation> tables, CancellationToken cancellation)
    {
        var (host, server, catalog) = services;
        var entries = catalog.Current.Entries;
        var hasRead = false;
        foreach (var table in tables)
        {
            if (host.Captures is not { } captures
                || entries.GetValueOrDefault(table.Name) is not { CapturedTable: { } name, Input: { } source })
                continue;
            try
            {
                await captures.ResyncAsync(entries[source], name);
                hasRead |= await captures.AwaitTopicsAsync(entries[source].Connector, _ => { }, cancellation) is null;
                await server.AwaitMarkersAsync(table.Topic!, cancellation);
            }
            catch (SqlException e) // The view warns of these rows.
            {
                host.Log($"cannot read table {name.As("table")} again for its large values: {e.Message.As("reason")}");
            }
        }
        return hasRead;
    }
}
