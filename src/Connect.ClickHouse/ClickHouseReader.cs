using System.Runtime.CompilerServices;
using Millrace.Connect.ClickHouse.Sessions;
using Millrace.Connect.ClickHouse.Tables;
using Millrace.Connect.ClickHouse.Types;
using Millrace.Connect.ClickHouse.Writing;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;
using static Millrace.Connect.ClickHouse.Sessions.SqlText;

namespace Millrace.Connect.ClickHouse;

/// <summary>Reads rows as a user does: with FINAL, and as the text that the server prints.</summary>
internal sealed partial class ClickHouseReader(Session session) : IRowRemover, IRowScanner
{
    private const string AsJson = "SETTINGS date_time_output_format = 'iso', output_format_json_quote_denormals = 1, "
        + "output_format_json_quote_64bit_integers = 0, output_format_json_validate_utf8 = 1 FORMAT JSONCompact";

    private readonly Catalog _catalog = new(session);

    public bool RowsMove { get; private set; }

    public async Task<IReadOnlyList<IReadOnlyDictionary<string, StoredValue>?>> ReadAsync(
        IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        if (records.Count == 0 || await FindAsync(records[0].Topic, cancellation) is not { } table)
            return new IReadOnlyDictionary<string, StoredValue>?[records.Count];
        var key = session.Settings.KeyOf(records[0]);
        table.RequireKey(key);
        RowsMove |= table.All.Any(column => column.Places && !key.Contains(column.Name));
        var encoder = new RowEncoder(table, key, session.Settings);
        var keys = records.Select(record => encoder.KeyOf(record)).ToList();
        var schema = records.Select(record => record.Row?.Schema).OfType<Schema>().Distinct()
            .SelectMany(row => row.Fields!).ToLookup(field => field.Name, field => field.Schema);
        var columns = SelectionsOf(table, schema);
        var json = await session.RunAsync($"""
            SELECT {string.Join(", ", columns.Select(column => column.Expression))},
                base64Encode(formatRow('RowBinary', {encoder.KeyColumns}))
            FROM {Current(table)} WHERE {encoder.HasKeyIn(keys)} {AsJson}
            """, cancellation);
        var places = PlacesOf(columns);
        var rows = new Dictionary<Value, SelectedRow>(keys.Count);
        foreach (var row in Value.OfJson(json).Entries.First(member => member.Key.Is("data"u8)).Value.Items)
            rows.TryAdd(Value.OfBytes(row.Items[^1].AsBytes), new SelectedRow(places, row.Items));
        return [.. keys.Select(id => rows.GetValueOrDefault(id))];
    }

    public async Task<long?> CountAsync(string topic, CancellationToken cancellation) =>
        await FindAsync(topic, cancellation) is { } table
            ? await session.ScalarAsync<long>("count()", $"FROM {Current(table)}", cancellation)
            : 0;

    public async IAsyncEnumerable<string> KeysAsync(
        string topic, [EnumeratorCancellation] CancellationToken cancellation)
    {
        if (await FindAsync(topic, cancellation) is not { } table)
            yield break;
        await foreach (var line in session.LinesAsync(
            $"SELECT {PlaceOf(table)} FROM {Current(table)} {AsJson}EachRow", cancellation))
            yield return $"{Value.OfJson(line).Items[0]}";
    }

    public async Task<IReadOnlyList<string>> MissingColumnsAsync(
        string topic, IReadOnlyList<string> fields, CancellationToken cancellation)
    {
        var table = await FindAsync(topic, cancellation);
        return [.. fields.Where(field => table?.Find(field) is null)];
    }

    public async Task<bool> HasColumnAsync(SinkRecord probe, string field, CancellationToken cancellation) =>
        (await FindAsync(probe.Topic, cancellation))?.Find(field) is not null;

    public async IAsyncEnumerable<IReadOnlyDictionary<string, StoredValue>> ScanAsync(
        SinkRecord probe, string flag, bool value, [EnumeratorCancellation] CancellationToken cancellation)
    {
        if (await FindAsync(probe.Topic, cancellation) is not { } table)
            yield break;
        var columns = SelectionsOf(table, (probe.KeySchema?.Fields ?? []).ToLookup(it => it.Name, it => it.Schema));
        var own = IRowScanner.SourceOf(probe) is { } name ? $"{IRowScanner.SourceColumn} = {Literal(name)} AND " : "";
        var query = $"SELECT {string.Join(", ", columns.Select(column => column.Expression))} FROM {Current(table)} "
            + $"WHERE {own}{(value ? "" : "NOT ")}{Quoted(flag)} {AsJson}EachRow";
        var places = PlacesOf(columns);
        await foreach (var line in session.LinesAsync(query, cancellation))
            yield return new SelectedRow(places, Value.OfJson(line).Items);
    }

    public async Task RemoveAsync(string topic, IReadOnlyList<string> keys, CancellationToken cancellation)
    {
        if (await FindAsync(topic, cancellation) is not { } table)
            return;
        await session.AlterAsync($"""
            ALTER TABLE {session.Qualified(table.Name)}
            DELETE WHERE {IsAmong(table, keys)}
            """, cancellation);
    }

    public async Task<List<byte[]>> ReadWholeAsync(
        string topic, IReadOnlyList<string> keys, CancellationToken cancellation)
    {
        if (await FindAsync(topic, cancellation) is not { } table)
            return [];
        var lines = await session.RunAsync(
            $"SELECT * FROM {Current(table)} WHERE {IsAmong(table, keys)} FORMAT JSONEachRow", cancellation);
        var rows = new List<byte[]>();
        foreach (var line in lines.AsSpan().Split((byte)'\n'))
            rows.Add(lines[line]);
        return rows.FindAll(row => row.Length > 0);
    }

    public ValueTask DisposeAsync()
    {
        session.Dispose();
        return ValueTask.CompletedTask;
    }

    /// <summary>The text of a row's sorting key, which also tells apart two rows that have one key.</summary>
    private static string PlaceOf(Table table)
    {
        var text = $"toString(tuple({table.Entry.SortingKey}))";
        return $"if(isValidUTF8({text}), {text}, hex({text}))";
    }

    private static string IsAmong(Table table, IReadOnlyList<string> keys) =>
        $"{PlaceOf(table)} IN ({string.Join(", ", keys.Select(Literal))})";

    private static List<Selection> SelectionsOf(Table table, ILookup<string, Schema> fields) =>
    [
        .. table.All.Where(column => column.IsStored && fields.Contains(column.Name))
            .Select(column => Selected(table, column, fields)),
        new Selection(ISinkReader.RowKey, PlaceOf(table), DataType.Of(Schema.String)),
    ];

    private static Dictionary<string, SelectedColumn> PlacesOf(List<Selection> columns) =>
        columns.Index().ToDictionary(it => it.Item.Name, it => new SelectedColumn(it.Index, it.Item.Type));

    private static Selection Selected(Table table, ColumnEntry column, ILookup<string, Schema> fields)
    {
        var field = fields[column.Name].Last();
        var (type, value) = (ColumnType.Parse(column.Type), Quoted(column.Name));
        if (field.Logical.Kind is LogicalKind.Bytes or LogicalKind.Bits)
            value = $"base64Encode({value})";
        else if (type.Form == Form.Array && field.Items?.Logical.Kind is LogicalKind.Bytes or LogicalKind.Bits)
            value = $"arrayMap(item -> base64Encode(item), {value})";
        else if (type.Form == Form.FixedString)
            value = $"toStringCutToZero({value})";
        if (type.Form != Form.Array)
            return new(column.Name, value, type.Logical);
        var presence = table.Find(SourceColumn.PresenceOf(column.Name, fields.Contains));
        return new(column.Name, $"if({(presence is null ? "true" : Quoted(presence.Name))}, [{value}], [])",
            type.Logical with { Element = type.Parts[0].Logical });
    }

    private string Current(Table table) => session.Qualified(table.Name) + (table.Version < 0 ? "" : " FINAL");

    private Task<Table?> FindAsync(string topic, CancellationToken cancellation) =>
        _catalog.FindAsync(session.Settings.TableOf(topic), cancellation);

    private sealed record Selection(string Name, string Expression, DataType Type);
}
