using System.Globalization;
using Millrace.Connect.Config;
using Millrace.Connect.Http.Warehouses;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Http.BigQuery;

/// <summary>Reads rows back for verify. Only the search for a row uses the writer's conversions.</summary>
internal sealed class BigQueryReader : ISinkReader
{
    private const int MaxBytes = 2 << 20;
    private readonly BigQuerySettings _settings;
    private readonly BigQueryApi _api;
    private readonly Tables _tables;

    public BigQueryReader(ConnectorConfig config)
    {
        (_settings, _api) = (new BigQuerySettings(config), new BigQueryApi(config));
        _tables = new Tables(_settings, _api, _ => { });
    }

    public async Task<IReadOnlyList<IReadOnlyDictionary<string, StoredValue>?>> ReadAsync(
        IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        var found = new IReadOnlyDictionary<string, StoredValue>?[records.Count];
        if (records.Count == 0 || await _tables.FindAsync(_tables.NameOf(records[0].Topic), cancellation)
            is not { } encoder)
            return found;
        var (rows, bytes) = (new List<byte[]>(), 0);
        for (var i = 0; i < records.Count; i++)
        {
            if (Encode(i) is { } row)
            {
                rows.Add(row);
                bytes += row.Length;
            }
            if (bytes < MaxBytes && i + 1 < records.Count)
                continue;
            var script =
                new Script().Lookup(_tables.NameOf(records[0].Topic), encoder.Table, _settings.KeyColumn, rows);
            foreach (var cells in await _api.QueryAsync(script, cancellation))
            {
                var at = int.Parse(cells[0]!, CultureInfo.InvariantCulture);
                found[at] = Fields(records[at], encoder.Table, cells);
            }
            (rows, bytes) = ([], 0);
        }
        return found;

        byte[]? Encode(int i)
        {
            try
            {
                encoder.KeyOf(records[i]);
                return encoder.Encode(records[i], $"{i}", isKeyOnly: true, keepsStored: false);
            }
            catch (Exception e) when (Cells.IsRefusal(e))
            {
                return null;
            }
        }
    }

    public async Task<long?> CountAsync(string topic, CancellationToken cancellation)
    {
        var name = _tables.NameOf(topic);
        if (IsShared(name))
            return null;
        if (await _tables.FindAsync(name, cancellation) is null)
            return 0;
        var rows = await _api.QueryAsync(new Script().Add($"SELECT COUNT(*) FROM {Script.Quote(name)}"), cancellation);
        return long.Parse(rows[0][0]!, CultureInfo.InvariantCulture);
    }

    public IAsyncEnumerable<string>? KeysAsync(string topic, CancellationToken cancellation)
    {
        var name = _tables.NameOf(topic);
        var sql = $"SELECT TO_JSON_STRING(_t.{Script.Quote(_settings.KeyColumn)}) FROM {Script.Quote(name)} AS _t";
        return IsShared(name) ? null
            : _api.RowsAsync(new Script().Add(sql), isDryRun: false, cancellation).Select(row => $"{row[0]}");
    }

    public async Task<IReadOnlyList<string>> MissingColumnsAsync(
        string topic, IReadOnlyList<string> fields, CancellationToken cancellation) =>
        await _tables.FindAsync(_tables.NameOf(topic), cancellation) is not { Table: var table } ? fields
        : [.. fields.Where(field => !_settings.IgnoresUnknown && table.IndexOf(_settings.ColumnOf(field)) < 0)];

    public ValueTask DisposeAsync()
    {
        _api.Dispose();
        return ValueTask.CompletedTask;
    }

    /// <summary>A GEOGRAPHY is not compared, because BigQuery rounds and reorders its points.</summary>
    private static StoredValue StoredOf(Column column, string json)
    {
        var kind = column.IsRepeated ? LogicalKind.Other : column.Type switch
        {
            "BOOL" => LogicalKind.Boolean,
            "INT64" or "NUMERIC" or "BIGNUMERIC" => LogicalKind.Decimal,
            "FLOAT64" => LogicalKind.Float,
            "DATE" or "TIME" or "DATETIME" or "TIMESTAMP" => LogicalKind.Timestamp,
            "JSON" => LogicalKind.Json,
            _ => LogicalKind.Other,
        };
        return column.Type == "GEOGRAPHY" ? StoredValue.NotWritten : new(new DataType(kind), Value.OfJson(json));
    }

    /// <param name="cells">The record's index, and then each column as JSON.</param>
    private Dictionary<string, StoredValue> Fields(SinkRecord record, Column table, string?[] cells)
    {
        var row = new Dictionary<string, StoredValue>
        {
            [ISinkReader.RowKey] = StoredValue.Of(Value.Of(cells[table.IndexOf(_settings.KeyColumn) + 1])),
        };
        foreach (var (field, value) in record.Row?.Schema.Fields?.Zip(record.Row.Values) ?? [])
        {
            var at = table.IndexOf(_settings.ColumnOf(field.Name));
            var isEmptied = value.IsNull && cells[at + 1] == "[]" && table.Fields[at].IsRepeated
                && _settings.Config[BigQueryProperties.EmptyNullArrays];
            row[field.Name] = at >= 0 && !isEmptied ? StoredOf(table.Fields[at], cells[at + 1] ?? "null")
                : _settings.IgnoresUnknown ? StoredValue.NotWritten : StoredValue.Of(default);
        }
        return row;
    }

    private bool IsShared(TableName name) => _settings.Config[BigQueryProperties.Topic2TableMap]
        .Count(entry => entry.Split(':')[1].Trim() == name.Table) > 1;
}
