using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Sinks;

namespace Millrace.Connect.Jdbc.Writing;

/// <summary>
/// Remembers which columns the latest documents have filled. A record that a source has flattened does not say whether
/// a field was removed, so only the document's earlier record shows that. Owned by one task.
/// </summary>
internal sealed class RecentDocuments
{
    private const int MaxDocuments = 10_000;

    private readonly Dictionary<(string Topic, int Partition, string Id), (long Offset, string[] Filled)> _last = [];

    public bool IsEmpty => _last.Count == 0;

    /// <summary>Notes a record, and returns whether it lacks a field to which the one before gave a value.</summary>
    public bool Add(SinkRecord record, string id, Layout layout)
    {
        var key = (record.Partition.Topic, record.Partition.Partition, id);
        var isKnown = _last.TryGetValue(key, out var before);

        // A batch can be planned more than once.
        if (isKnown && record.Offset <= before.Offset)
            return false;
        if (!isKnown && _last.Count >= MaxDocuments)
            _last.Clear();
        var isWhole = record is { Kind: ChangeKind.Upsert, IsOfDeletedRow: false }
            && !record.Headers.Any(header => header.Name == PartialRows.Header);
        var written = layout.Columns.Select(column => column.Name);
        string[] filled = isWhole ? [.. written.Where((_, i) => !layout.Fields[i].Read(record).IsNull)] : [];
        _last[key] = (record.Offset, filled);
        return isWhole && isKnown
            && Array.Exists(before.Filled, name => !Array.Exists(layout.Columns, column => column.Name == name));
    }
}
