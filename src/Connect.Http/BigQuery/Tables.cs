using System.Text.Json.Nodes;
using Millrace.Base;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Http.BigQuery;

/// <summary>Reads, creates, extends and widens the tables of one task.</summary>
internal sealed class Tables(BigQuerySettings settings, BigQueryApi api, Action<Notice> log)
{
    private readonly Dictionary<string, TableName> _names = [];
    private readonly Dictionary<TableName, RowEncoder?> _encoders = [];
    private readonly Dictionary<TableName, JsonNode?> _schemas = [];
    private readonly NewColumns _columns = new(settings);

    /// <summary>Gives a new table the partitions and clusters of the properties.</summary>
    /// <param name="byIngestion">Whether it has partitions by default, which split the clusters of a key.</param>
    public static void Arrange(JsonObject table, ConnectorConfig config, bool byIngestion)
    {
        var isPartitioned = byIngestion || config.Given.ContainsKey(BigQueryProperties.TimePartitioningType)
            || config[BigQueryProperties.TimestampPartitionFieldName].Length > 0
            || config[BigQueryProperties.PartitionExpirationMs] > 0;
        if (isPartitioned && config[BigQueryProperties.TimePartitioningType] is var type and not "NONE")
        {
            var partitioning = table["timePartitioning"] = new JsonObject { ["type"] = type };
            if (config[BigQueryProperties.TimestampPartitionFieldName] is { Length: > 0 } field)
                partitioning["field"] = field;
            if (config[BigQueryProperties.PartitionExpirationMs] is var expiration and > 0)
                partitioning["expirationMs"] = $"{expiration}";
        }
        if (config[BigQueryProperties.ClusteringPartitionFieldNames] is { Count: > 0 } fields)
            table["clustering"] = new JsonObject { ["fields"] = new JsonArray([.. fields.Select(f => (JsonNode)f)]) };
    }

    public TableName NameOf(string topic) =>
        _names.TryGetValue(topic, out var name) ? name : _names[topic] = settings.TableOf(topic);

    /// <summary>Returns null if the table does not exist. That is not cached, since another task may create it.
    /// </summary>
    public async ValueTask<RowEncoder?> FindAsync(TableName name, CancellationToken cancellation) =>
        _encoders.GetValueOrDefault(name)
        ?? (await api.TableAsync(name, cancellation) is { } table ? Remember(name, table) : null);

    public async Task<RowEncoder> CreateAsync(TableName name, Struct row, CancellationToken cancellation)
    {
        var config = settings.Config;
        if (!config[BigQueryProperties.AutoCreateTables])
            throw new ConnectorException($"table {name} does not exist", "create it, or set autoCreateTables=true");
        var table = new JsonObject { ["schema"] = new JsonObject() };
        if (!_columns.Add(table["schema"]!, row.Schema, row.Values, isInferred: false))
            throw new FormatException($"the record has no field from which table {name} could be created");
        Arrange(table, config, byIngestion: true);
        var encoder = Remember(name, await api.CreateAsync(name, table, cancellation));
        log.Info($"created table {name.ToString().As("table")}");
        return encoder;
    }

    /// <summary>Reads a table again, and returns whether its columns have changed.</summary>
    public async Task<bool> RefreshAsync(TableName name, CancellationToken cancellation)
    {
        if (!_schemas.TryGetValue(name, out var known))
            return false;
        var table = await ReadAsync(name, cancellation);
        if (JsonNode.DeepEquals(known, table["schema"]))
            return false;
        Remember(name, table);
        return true;
    }

    /// <summary>Adds the row's missing columns. Rows that the earlier encoder wrote must be committed first.</summary>
    public async Task<RowEncoder> ExtendAsync(TableName name, Struct row, CancellationToken cancellation)
    {
        var table = await ReadAsync(name, cancellation);
        if (_columns.Add(table["schema"] ??= new JsonObject(), row.Schema, row.Values, isInferred: false))
        {
            table = await api.PatchAsync(name, table, cancellation);
            log.Info($"added columns to table {name.ToString().As("table")}");
        }
        return Remember(name, table);
    }

    /// <summary>
    /// Returns the statements that let top-level columns take a row, as far as the properties allow: a number's column
    /// becomes BIGNUMERIC, and a REQUIRED one nullable.
    /// </summary>
    public List<string> Widenings(TableName name, Column table, Struct row)
    {
        var places = row.Schema.Fields!.Select(field => table.IndexOf(settings.ColumnOf(field.Name))).ToList();
        var statements = new List<string>();
        foreach (var (i, column) in table.Fields.Index().Where(column => !column.Item.IsRepeated))
        {
            var at = places.IndexOf(i);
            var value = at < 0 ? default : row.Values[at];
            var from = DataType.Of(at < 0 ? null : row.Schema.Fields![at].Schema);
            var alter = $"ALTER TABLE {Script.Quote(name)} ALTER COLUMN {Script.Quote(column.Name)}";
            if (value.IsNull && column.IsRequired
                && settings.Config[BigQueryProperties.AllowBigQueryRequiredFieldRelaxation])
                statements.Add($"{alter} DROP NOT NULL");
            var isTooNarrow = from.IsNumeric && column.Logical.Kind is LogicalKind.Integer or LogicalKind.Decimal
                && Fit.Check(from, value, column.Logical) != Loss.None;
            if (isTooNarrow && Fit.Check(from, value, Column.BigNumeric) == Loss.None
                && settings.Config[BigQueryProperties.AllowNewBigQueryFields])
                statements.Add($"{alter} SET DATA TYPE BIGNUMERIC");
        }
        return statements;
    }

    /// <summary>Runs <see cref="Widenings"/>. Rows that the earlier encoder wrote must be committed first.</summary>
    public async Task WidenAsync(TableName name, List<string> statements, CancellationToken cancellation)
    {
        await api.QueryAsync(statements.Aggregate(new Script(), (script, sql) => script.Add(sql)), cancellation);
        log.Info($"widened columns of table {name.ToString().As("table")}");
    }

    private async Task<JsonObject> ReadAsync(TableName name, CancellationToken cancellation) =>
        await api.TableAsync(name, cancellation)
        ?? throw (settings.IsPipeline ? new SinkUnavailableException($"table {name} was deleted")
            : (Exception)new ConnectorException($"table {name} was deleted", "restart the connector"));

    private RowEncoder Remember(TableName name, JsonObject table)
    {
        _schemas[name] = table["schema"];
        return _encoders[name] = new RowEncoder(settings, new Column(table["schema"]), new Partitioning(table));
    }
}
