using System.Globalization;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Jdbc.Writing;

/// <summary>Reads tables back for <c>connector verify</c>. Only the search for a row uses the writer's conversions.
/// </summary>
internal sealed class JdbcReader(Database database) : ISinkReader
{
    private const int RowsAtOnce = 100;
    private readonly JdbcSettings _settings = database.Settings;
    private readonly Tables _tables = new(database, _ => { }, mayChange: false);

    /// <summary>The tables of the records read so far, by topic, if the events name the tables.</summary>
    private readonly Dictionary<string, HashSet<TableName>> _tablesOf = [];

    public Value KeyOf(SinkRecord record)
    {
        try
        {
            if (BatchPlanner.OperationOf(_settings, record) is null or Operation.Truncate
                || RecordField.IsKeyless(_settings, record))
                return default;
            var key = RecordField.KeyOf(RecordField.KeysOf(_settings, record), record);
            return !_settings.Names.UsesSource ? key
                : Value.OfItems([Value.Of(_tables.NameOf(record.Topic, record.Source).ToString()), key]);
        }
        catch (SinkRecordException)
        {
            return default; // the sink has refused the record, so it has no row
        }
    }

    public string ShownKeyOf(SinkRecord record)
    {
        var parts = RecordField.KeysOf(_settings, record).Select(field => Shown(field.Schema, field.Read(record)));
        return string.Join(", ", parts)
            + (_settings.Names.UsesSource ? $" of table {_tables.NameOf(record.Topic, record.Source)}" : "");

        static string Shown(Schema? schema, Value value) =>
            value.IsUnchanged || value.Verbatim is not null ? $"{value}" : Logical.Text(schema, value) ?? "null";
    }

    /// <summary>Without deletes, a flattened row with __deleted is written like any other.</summary>
    public bool LeavesRow(SinkRecord record) => BatchPlanner.OperationOf(_settings, record) != Operation.Delete;

    public IEnumerable<ExpectedField> FieldsOf(SinkRecord record) =>
        RecordField.AllOf(_settings, record).Select(it => new ExpectedField(it.Name, it.Schema, it.Read(record)));

    public async Task<IReadOnlyList<IReadOnlyDictionary<string, StoredValue>?>> ReadAsync(
        IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        var found = new IReadOnlyDictionary<string, StoredValue>?[records.Count];
        var lookups = new List<Lookup>();
        foreach (var (index, record) in records.Index())
        {
            try
            {
                var operation = BatchPlanner.OperationOf(_settings, record) ?? Operation.Delete;
                if (_settings.Names.UsesSource && record.Source is not null)
                    TablesOf(record.Topic).Add(_tables.NameOf(record.Topic, record.Source));
                if (await _tables.BindAsync(record, operation, cancellation) is { } layout
                    && new Row(record, layout) is var row)
                    lookups.Add(new Lookup($"{index}", row, database.Dialect.HasKey(row)));
            }
            catch (SinkRecordException)
            {
                // The table cannot have a row with this key.
            }
        }
        foreach (var some in lookups.GroupBy(lookup => (lookup.Row.Layout.Table.Name, lookup.Row.Layout.Signature))
            .SelectMany(same => same.Chunk(RowsAtOnce)))
        {
            var layout = some[0].Row.Layout;
            StoredColumn[] columns =
                [.. layout.Columns.Select(it => new StoredColumn(_settings.Url.Product, it.Declared))];
            var select = string.Join(", ", columns.Zip(layout.Columns,
                (stored, column) => stored.Expression(database.Dialect.Quote(column.Name))))
                + $" FROM {database.Dialect.RowsOf(layout.Table)}";
            foreach (var result in await QueryAsync(
                [.. some.Select(lookup => $"SELECT {lookup.Id}, {select} WHERE {lookup.Condition}")], cancellation))
                found[int.Parse(result[0]!, CultureInfo.InvariantCulture)] =
                    Fields(some.First(lookup => lookup.Id == result[0]).Row, columns, result[1..]);
        }
        return found;
    }

    public async Task<long?> CountAsync(string topic, CancellationToken cancellation)
    {
        HashSet<TableName> names = _settings.Names.IsPerTopic ? [_tables.NameOf(topic, null)] : TablesOf(topic);
        var isShared = _tablesOf.Any(other => other.Key != topic && other.Value.Overlaps(names));
        if (names.Count == 0 || isShared || _settings.Mode != InsertMode.Upsert || !_settings.Deletes)
            return null;
        var count = 0L;
        foreach (var name in names)
        {
            if (await database.DescribeAsync(name, cancellation) is null)
                continue;
            var rows = await database.QueryAsync($"SELECT COUNT(*) FROM {database.Dialect.Quote(name)}", cancellation);
            count += long.Parse(rows[0][0]!, CultureInfo.InvariantCulture);
        }
        return count;
    }

    public ValueTask DisposeAsync() => database.DisposeAsync();

    private HashSet<TableName> TablesOf(string topic) =>
        _tablesOf.TryGetValue(topic, out var names) ? names : _tablesOf[topic] = [];

    /// <summary>A key that the database cannot parse fails its statement. Its record then counts as missing.</summary>
    private async Task<List<string?[]>> QueryAsync(string[] selects, CancellationToken cancellation)
    {
        try
        {
            var sql = string.Join(" UNION ALL ", selects);
            return await database.ReadValuesAsync(StoredColumn.SettingsOf(_settings.Url.Product) + sql, cancellation);
        }
        catch (ConnectorException e) when (database.IsAboutValues(e))
        {
            return selects.Length == 1 ? [] : [.. await QueryAsync(selects[..(selects.Length / 2)], cancellation),
                .. await QueryAsync(selects[(selects.Length / 2)..], cancellation)];
        }
    }

    private Dictionary<string, StoredValue> Fields(Row row, StoredColumn[] columns, string?[] texts)
    {
        // The layout lacks the computed columns, and a field without a column is null.
        var fields = !LeavesRow(row.Record) ? []
            : FieldsOf(row.Record).ToDictionary(field => field.Name, _ => StoredValue.NotWritten);
        foreach (var field in row.Layout.Untyped.Concat(row.Layout.Fields))
            fields.Remove(field.Name);
        foreach (var (i, field) in row.Layout.Fields.Index())
        {
            // A pipeline's checksums compare the columns that it converts.
            if (row.Layout.Columns[i].Origin is { IsConverted: true })
                fields[field.Name] = StoredValue.NotWritten;
            else if (texts[i] is { } text)
                fields[field.Name] = columns[i].Read(text) with { Zone = _settings.Zone };
        }
        return fields;
    }

    /// <param name="Id">The record's index, which the query returns with the row.</param>
    /// <param name="Condition">Selects the row of the record's key.</param>
    private sealed record Lookup(string Id, Row Row, string Condition);
}
