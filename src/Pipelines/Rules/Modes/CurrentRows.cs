using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Pipelines.Sinks;
using Millrace.Schemas.Data;

namespace Millrace.Pipelines.Rules.Modes;

/// <summary>
/// Shows a comparison each table with a mode as a mirror: the latest versions, without the deleted rows. It disposes
/// of the target's reader. Owned by one task.
/// </summary>
internal sealed class CurrentRows(IRowScanner reader, Dictionary<string, ModeLayout> layouts) : ISinkReader
{
    public bool RowsMove => reader.RowsMove;

    /// <summary>Returns the same reader if no table has a mode.</summary>
    /// <param name="modeOf">By a table's full name; null for a mirror.</param>
    public static ISinkReader Of(
        ISinkReader reader, IEnumerable<DescribedTable> tables, Func<string, string?> modeOf, TableRecords records)
    {
        var layouts = new Dictionary<string, ModeLayout>();
        foreach (var table in tables)
        {
            var names = table.Table.Names;
            if (modeOf(names.FullName) is not { } mode)
                continue;
            var topic = records.RoutedTopicOf(names);
            layouts[topic] = ModeLimits.TryGetColumns(mode, table, out var columns, out var obstacle)
                ? new ModeLayout(mode, names, topic, columns, records.SourceName)
                : throw new ConnectorException(
                    $"table {names.FullName} cannot be compared: {obstacle}", "see the pipeline's status");
        }

        return layouts.Count > 0 && reader is IRowScanner scanner ? new CurrentRows(scanner, layouts) : reader;
    }

    public Value KeyOf(SinkRecord record) => reader.KeyOf(record);

    public string? ShownKeyOf(SinkRecord record) => reader.ShownKeyOf(record);

    public bool LeavesRow(SinkRecord record) => reader.LeavesRow(record);

    public IEnumerable<ExpectedField> FieldsOf(SinkRecord record) => reader.FieldsOf(record);

    public async Task<IReadOnlyList<IReadOnlyDictionary<string, StoredValue>?>> ReadAsync(
        IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        if (records.Count == 0 || !layouts.TryGetValue(records[0].Topic, out var layout))
            return await reader.ReadAsync(records, cancellation);
        var keys = new VersionReader(layout);
        var lookups = records.Select(record => layout.LookupOf(
            keys.Arrange(record.Key.Struct) ?? throw new SinkRecordException("the table's key has changed")));
        var found = await reader.ReadAsync([.. lookups], cancellation);
        return [.. found.Select(row => row is null || ModeLayout.IsDeleted(row) ? null : row)];
    }

    public async Task<long?> CountAsync(string topic, CancellationToken cancellation) =>
        layouts.TryGetValue(topic, out var layout)
            ? await layout.ScanAsync(reader, cancellation).LongCountAsync(cancellation)
            : await reader.CountAsync(topic, cancellation);

    public IAsyncEnumerable<string>? KeysAsync(string topic, CancellationToken cancellation) =>
        layouts.TryGetValue(topic, out var layout)
            ? layout.ScanAsync(reader, cancellation).Select(row => row[ISinkReader.RowKey].Text)
            : reader.KeysAsync(topic, cancellation);

    public Task<IReadOnlyList<string>> MissingColumnsAsync(
        string topic, IReadOnlyList<string> fields, CancellationToken cancellation) =>
        reader.MissingColumnsAsync(topic, fields, cancellation);

    public ValueTask DisposeAsync() => reader.DisposeAsync();
}
