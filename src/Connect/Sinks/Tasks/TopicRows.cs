using System.Text;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// The rows of a topic by the records' own keys, as a SQL view has them. A target that has another key can merge two of
/// those rows, or lose one to the tombstone of another, and replaying the records by its key would hide that.
/// </summary>
internal sealed class TopicRows
{
    private readonly Dictionary<string, Row> _rows = [];

    public void Apply(SinkRecord record, string targetKey, bool leavesRow)
    {
        if (OwnKeyOf(record) is not { } key)
            return;
        var exists = leavesRow && !record.IsOfDeletedRow;
        var change = new LastChange(record.Partition, record.Offset, exists, record.HasUnchangedFields)
        {
            Timestamp = record.Timestamp,
        };
        var isOutdated = _rows.TryGetValue(key, out var other) && other.Change.Partition != change.Partition
            && other.Change.Timestamp > change.Timestamp;
        if (!isOutdated)
            _rows[key] = new Row(targetKey, change);
    }

    /// <summary>The last changes of the rows that exist, by their keys in the target.</summary>
    public IEnumerable<IGrouping<string, LastChange>> ByTargetKey() =>
        _rows.Values.Where(row => row.Change.HasRow).GroupBy(row => row.TargetKey, row => row.Change);

    /// <summary>Plain JSON is taken as it was before any transform. Other bytes change with their schema.</summary>
    private static string? OwnKeyOf(SinkRecord record) =>
        record.Raw.Key is [(byte)'{', ..] json && !json.AsSpan().StartsWith("{\"schema\":{"u8)
            ? Encoding.UTF8.GetString(json) : record.Key.Text;

    private readonly record struct Row(string TargetKey, LastChange Change);
}
