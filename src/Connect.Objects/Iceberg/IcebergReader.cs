using Millrace.Connect.Config;
using Millrace.Connect.Objects.Columns;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>Reads upserted rows back from a record's first table, for verify.</summary>
internal sealed class IcebergReader(ConnectorConfig config) : ISinkReader
{
    private readonly RestCatalog _catalog = new(config);
    private readonly TableSettings _settings = new(config);
    private readonly Dictionary<string, RowIndex> _indexes = [];

    /// <summary>A tombstone without a route has no row of its own: the delete event before it has.</summary>
    public Value KeyOf(SinkRecord record) => _settings.TablesOf(record) is not [var name, ..] ? default
        : record.Key.IsNull && _settings.IdColumns(name) is { Count: > 0 } ids
            && ids.All(id => record.Find(id) is not null)
            ? Value.OfItems([Value.Of(name), .. ids.Select(id => record.Find(id)?.Value ?? default)])
        : _settings.IsRouted && !record.Key.IsNull ? Value.OfItems([Value.Of(name), record.Key]) : record.Key;

    public async Task<IReadOnlyList<IReadOnlyDictionary<string, StoredValue>?>> ReadAsync(
        IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        var rows = new IReadOnlyDictionary<string, StoredValue>?[records.Count];
        foreach (var same in Enumerable.Range(0, rows.Length).GroupBy(i => _settings.TablesOf(records[i])![0]))
        {
            if (await _catalog.LoadAsync(same.Key, _settings.Branch(same.Key), cancellation) is not { } table)
                continue;
            if (!_indexes.TryGetValue(same.Key, out var index))
                _indexes[same.Key] = index = RowIndex.Of(table, _settings.IdColumns(same.Key), records[same.First()]);
            using var files = new TableFiles(_catalog, table);
            await index.RefreshAsync(await Manifests.ReadListAsync(table, files, cancellation), files, cancellation);
            var keys = same.Select(i => (i, Key: OrNull(() => index.KeyOf(records[i])))).Where(k => k.Key is not null)
                .ToList();
            var stored = await index.ReadAsync(keys.Select(k => k.Key!.Value), table.Root, files, cancellation);
            foreach (var (i, key) in keys)
                rows[i] = stored.TryGetValue(key!.Value, out var cells)
                    ? StoredCells.RowOf(table, cells, records[i].Row) : null;
        }
        return rows;
    }

    public Task<long?> CountAsync(string topic, CancellationToken cancellation) => Task.FromResult(
        _settings.HasTablesOfItsOwn ? _indexes.GetValueOrDefault(_settings.OfTopic(topic)[0])?.Count : null);

    /// <summary>Counting would read all files, so a table with files counts, even if their rows are deleted.</summary>
    public async Task<bool> HasRowsAsync(string topic, CancellationToken cancellation)
    {
        var name = _settings.OfTopic(topic)[0];
        if (await _catalog.LoadAsync(name, _settings.Branch(name), cancellation) is not { } table)
            return false;
        using var files = new TableFiles(_catalog, table);
        return await Manifests.ReadListAsync(table, files, cancellation) is [_, ..];
    }

    public ValueTask DisposeAsync()
    {
        _catalog.Dispose();
        return ValueTask.CompletedTask;
    }

    private static T? OrNull<T>(Func<T> convert) where T : struct
    {
        try
        {
            return convert();
        }
        catch (FieldException)
        {
            return null;
        }
    }
}
