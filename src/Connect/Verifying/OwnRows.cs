using System.Text;
using Millrace.Connect.Io;
using Millrace.Connect.Sinks;

namespace Millrace.Connect.Verifying;

/// <summary>
/// The rows of a topic by the records' own keys, as a SQL view has them. A target that has another key can merge two of
/// those rows, or lose one to the tombstone of another, and replaying the records by its key would hide that.
/// </summary>
internal sealed class OwnRows(DigestStore store)
{
    private readonly DigestMap<Row> _rows = store.NewMap<Row>();

    public IEnumerable<Row> Existing => _rows.Values.Where(row => row.Change.HasRow);

    public void Apply(SinkRecord record, UInt128 targetKey, LastChange change)
    {
        if (OwnKeyOf(record) is not { } text)
            return;
        var key = DigestStore.DigestOf(text);
        var isOutdated = _rows.Find(key) is { Change: var other } && other.Partition != change.Partition
            && other.Timestamp > change.Timestamp;
        if (!isOutdated)
            _rows.Set(key, new Row(targetKey, change with { HasRow = change.HasRow && !record.IsOfDeletedRow }));
    }

    /// <summary>Plain JSON is taken as it was before any transform. Other bytes change with their schema.</summary>
    private static string? OwnKeyOf(SinkRecord record) =>
        record.Raw.Key is [(byte)'{', ..] json && !json.AsSpan().StartsWith("{\"schema\":{"u8)
            ? Encoding.UTF8.GetString(json) : record.Key.Text;

    internal readonly record struct Row(UInt128 TargetKey, LastChange Change);
}
