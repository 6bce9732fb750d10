using Millrace.Connect.Sinks;

namespace Millrace.Connect.Verifying;

/// <summary>
/// Tells a table's extra rows from those that were written during its comparison. The list of a target's typed keys
/// cannot be matched with the keys of changes, so the changed keys are read there. Owned by one task.
/// 1. A changed key is open while one of the unmatched rows may be its own.
/// 2. It is closed once its row is found, or it has not changed through a reading and a new list.
/// </summary>
internal sealed class ChangedRows(ISinkReader reader, RowComparison rows)
{
    private const int MaxRounds = 4, BytesPerRecord = 2000, CopiesPerRecord = 3;
    private const long MaxBytes = 32 << 20;

    private readonly Dictionary<(string Topic, string Key), Change> _open = [];

    /// <summary>The topics whose changed keys cannot be kept or read. Their extra rows are only counted.</summary>
    private readonly HashSet<string> _unknown = [];

    private long _bytes;
    private bool _isExplaining;

    /// <param name="after">The log's last position before the change.</param>
    public void Add(SinkRecord record, string key, long after)
    {
        rows.Changed(record.Topic, key);
        if (_open.TryGetValue((record.Topic, key), out var known))
            _open[(record.Topic, key)] = known with { After = after };
        else if (!_isExplaining)
            Open(record, key, after);
    }

    /// <summary>Call it after the tables are compared and listed.</summary>
    /// <param name="catchUp">Waits for the target, adds the changes, and returns its position; null if it lags.</param>
    public async Task ExplainAsync(Func<Task<long?>> catchUp, CancellationToken cancellation)
    {
        var position = await catchUp();
        _isExplaining = true;
        var topics = rows.Topics.Values.Where(topic => !topic.ExtraRows.HasKeysOfRecords).ToList();
        for (var round = 0; round < MaxRounds && position is { } start; round++)
        {
            foreach (var topic in topics.Where(IsInDoubt))
            {
                try
                {
                    await ReadAsync(topic, cancellation);
                }
                catch (Exception e) when (SinkRecordException.IsLike(e) || e is ConnectorException)
                {
                    _unknown.Add(topic.Name); // A migration has changed the key since.
                }
            }
            if (!topics.Exists(IsInDoubt))
                break;
            position = await catchUp();
            foreach (var (id, _) in _open.Where(it => position is not null && it.Value.After < start))
                _open.Remove(id);
        }
        foreach (var topic in topics.Where(topic => !_unknown.Contains(topic.Name)))
            topic.ExtraRows.OpenChanges = _open.Keys.Count(id => id.Topic == topic.Name);
    }

    private bool IsInDoubt(ComparedTopic topic) =>
        topic.ExtraRows.HasUnmatched && !_unknown.Contains(topic.Name) && _open.Keys.Any(id => id.Topic == topic.Name);

    private void Open(SinkRecord record, string key, long after)
    {
        _bytes += BytesPerRecord + (CopiesPerRecord * (long)record.Raw.OwnLength)
            + (record.Raw.ValueBytes.Prefix?.Length ?? 0);
        if (_bytes > MaxBytes)
            _unknown.Add(record.Topic);
        else
            _open[(record.Topic, key)] = new Change(record.Copy(), after);
    }

    private async Task ReadAsync(ComparedTopic topic, CancellationToken cancellation)
    {
        foreach (var chunk in _open.Where(it => it.Key.Topic == topic.Name).Chunk(RowComparison.ChunkSize))
        {
            var found = await reader.ReadAsync(Array.ConvertAll(chunk, it => it.Value.Record), cancellation);
            foreach (var ((id, _), row) in chunk.Zip(found))
            {
                if (row is null)
                    continue;

                // A row that moves may have been listed in another place.
                var isListed = topic.ExtraRows.Match(row.GetValueOrDefault(ISinkReader.RowKey)?.Text ?? id.Key);
                if (isListed || !reader.RowsMove)
                    _open.Remove(id);
            }
        }
        if (topic.ExtraRows.HasUnmatched)
            await topic.ExtraRows.ListAgainAsync(reader, topic.Name, cancellation);
    }

    /// <param name="Record">Names the row.</param>
    /// <param name="After">The position before the key's last change.</param>
    private sealed record Change(SinkRecord Record, long After);
}
