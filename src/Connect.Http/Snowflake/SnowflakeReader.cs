using System.Globalization;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Http.Snowflake;

/// <summary>Reads merged tables back for verify. Only the search for a row uses the writer's conversions.</summary>
internal sealed class SnowflakeReader(SnowflakeSettings settings) : ISinkReader
{
    private readonly SnowflakeApi _api = new(settings);
    private readonly Dictionary<string, MergedTable> _tables = [];
    private readonly Dictionary<string, int[]> _keys = [];

    public async Task<IReadOnlyList<IReadOnlyDictionary<string, StoredValue>?>> ReadAsync(
        IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        var found = new IReadOnlyDictionary<string, StoredValue>?[records.Count];
        if (records is not [var first, ..] || await FindAsync(first.Topic, cancellation) is not { } table)
            return found;
        var (columns, key) = (table.Columns, _keys[first.Topic] = table.KeyPlacesOf(first));
        var wanted = records.Select((record, i) =>
            $"({i}, {List(key.Select((_, part) => SnowflakeSettings.Literal(table.KeyTextOf(record, key, part))))})");
        var sql = $"SELECT {List(columns.Select(Printed))}, S.N FROM (VALUES {List(wanted)}) "
            + $"AS S (N, {List(key.Select(at => $"C{at}"))}) JOIN {table.Qualified} AS T ON "
            + string.Join(" AND ", key.Select(at => $"T.{columns[at].Quoted} = {columns[at].From($"S.C{at}")}"));
        await foreach (var cells in _api.RowsAsync(sql, cancellation))
        {
            var index = int.Parse($"{cells[^1]}", CultureInfo.InvariantCulture);
            var row = (records[index].Row?.Schema.Fields ?? []).ToDictionary(field => field.Name, field =>
                table.IndexOf(field.Name) is var at and >= 0 && cells[at] is { } text ? StoredOf(columns[at], text)
                    : StoredValue.Of(default));
            row[ISinkReader.RowKey] = StoredValue.Of(Value.Of(List(key.Select(at => cells[at]))));
            found[index] = row;
        }
        return found;
    }

    public async Task<long?> CountAsync(string topic, CancellationToken cancellation) =>
        await FindAsync(topic, cancellation) is not { } table ? 0 : long.Parse(
            $"{await _api.RunAsync($"SELECT COUNT(*) FROM {table.Qualified}", cancellation)}",
            CultureInfo.InvariantCulture);

    /// <summary>Only a record shows which columns are the key.</summary>
    public IAsyncEnumerable<string>? KeysAsync(string topic, CancellationToken cancellation) =>
        _keys.TryGetValue(topic, out var key) && _tables[topic] is var table
            ? _api.RowsAsync($"SELECT {List(key.Select(at => Printed(table.Columns[at])))} FROM {table.Qualified} AS T",
                cancellation).Select(cells => List(cells))
            : null;

    public async Task<IReadOnlyList<string>> MissingColumnsAsync(
        string topic, IReadOnlyList<string> fields, CancellationToken cancellation) =>
        await FindAsync(topic, cancellation) is { } table ? [.. fields.Where(it => table.IndexOf(it) < 0)] : fields;

    public ValueTask DisposeAsync()
    {
        _api.Dispose();
        return default;
    }

    private static string List(IEnumerable<string?> items) => string.Join(", ", items);

    /// <summary>The default formats drop digits of floats and times.</summary>
    private static string Printed(MergedColumn column) => column.Logical.Kind switch
    {
        _ when column.IsJson => $"TO_JSON(T.{column.Quoted})",
        LogicalKind.Bytes => $"BASE64_ENCODE(T.{column.Quoted})",
        LogicalKind.Float => $"TO_VARCHAR(T.{column.Quoted}, 'TME')",
        LogicalKind.Date => $"TO_VARCHAR(T.{column.Quoted}, 'YYYY-MM-DD')",
        LogicalKind.Time => $"TO_VARCHAR(T.{column.Quoted}, 'HH24:MI:SS.FF9')",
        LogicalKind.Timestamp => $"TO_VARCHAR(T.{column.Quoted}, 'YYYY-MM-DD HH24:MI:SS.FF9')",
        LogicalKind.ZonedTimestamp => $"TO_VARCHAR(T.{column.Quoted}, 'YYYY-MM-DD HH24:MI:SS.FF9TZH:TZM')",
        _ => $"TO_VARCHAR(T.{column.Quoted})",
    };

    private static StoredValue StoredOf(MergedColumn column, string text) =>
        column.IsJson ? StoredValue.Of(Value.OfJson(text))
        : new(column.Logical, Value.Of(column.Logical.Kind != LogicalKind.Float ? text : text.ToLowerInvariant() switch
        {
            "inf" => "Infinity",
            "-inf" => "-Infinity",
            "nan" => "NaN",
            _ => text,
        }));

    private async Task<MergedTable?> FindAsync(string topic, CancellationToken cancellation) =>
        _tables.GetValueOrDefault(topic)
        ?? (await MergedTable.DescribeAsync(settings, _api, settings.TableOf(topic), cancellation) is { } table
            ? _tables[topic] = table : null);
}
