using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Connect.Cdc;
using Millrace.Connect.Config;
using Millrace.Connect.MySql.Config;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.Types;
using Millrace.Connect.Sources;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Connect.MySql.Events;

/// <summary>One record of the schema change topic.</summary>
/// <param name="Table">The value of source.table.</param>
internal sealed record SchemaChange(string Database, string Table, string Ddl)
{
    /// <summary>CREATE, ALTER or DROP; null if the record has no table change.</summary>
    public string? Type { get; init; }

    /// <summary>The table after the statement; null if it is dropped or not known.</summary>
    public DeclaredTable? Definition { get; init; }
}

/// <summary>Writes schema change events in Debezium's form.</summary>
internal sealed class SchemaChanges(ConnectorConfig config, BinlogSource source)
{
    private const string Shared = "io.debezium.connector.schema.";

    private static readonly Schema Text = Schema.String.AsOptional();
    private static readonly Schema Number = Schema.Int32.AsOptional();
    private static readonly Schema Flag = Schema.Boolean.AsOptional();
    private static readonly Schema Texts = Schema.ArrayOf(Schema.String).AsOptional();

    private static readonly Schema Column = Schema.Struct(Shared + "Column", 1,
        new("name", Schema.String), new("jdbcType", Schema.Int32), new("nativeType", Number),
        new("typeName", Schema.String), new("typeExpression", Text), new("charsetName", Text), new("length", Number),
        new("scale", Number), new("position", Schema.Int32), new("optional", Flag), new("autoIncremented", Flag),
        new("generated", Flag), new("comment", Text), new("defaultValueExpression", Text), new("enumValues", Texts));

    private static readonly Schema Change = Schema.Struct(Shared + "Change", 1,
        new("type", Schema.String), new("id", Schema.String),
        new("table", Schema.Struct(Shared + "Table", 1, new("defaultCharsetName", Text),
            new("primaryKeyColumnNames", Texts), new("columns", Schema.ArrayOf(Column)), new("comment", Text))
            .AsOptional()));

    private static readonly JsonSerializerOptions Plain =
        new() { Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly Schema _key = Schema.Struct($"io.debezium.connector.{source.Connector}.SchemaChangeKey", 1,
        new Field("databaseName", Schema.String));

    private readonly Schema _value = Schema.Struct($"io.debezium.connector.{source.Connector}.SchemaChangeValue", 1,
        new("source", BinlogSource.SchemaOf(source.Connector)), new("ts_ms", Schema.Int64), new("databaseName", Text),
        new("schemaName", Text), new("ddl", Text), new("tableChanges", Schema.ArrayOf(Change)));

    public bool IsEnabled { get; } = config[MySqlProperties.IncludeSchemaChanges];

    public string Topic { get; } = config[CaptureProperties.TopicPrefix];

    /// <summary>Debezium's connector for MariaDB includes comments whatever the property says.</summary>
    public static bool HasComments(ConnectorConfig config, string connector) =>
        connector == "mariadb" || config[MySqlProperties.IncludeSchemaComments];

    public static string TypeName(DeclaredColumn column) =>
        column.Type.ToUpperInvariant() + (column.Unsigned ? " UNSIGNED" : "") + (column.Zerofill ? " ZEROFILL" : "");

    /// <summary>Debezium gives an ENUM the length 1, and a SET the length of its list of one-letter labels.</summary>
    public static int? LengthOf(DeclaredColumn column) => column.Type switch
    {
        "enum" => 1,
        "set" => (2 * column.Labels.Count) - 1,
        _ => column.Length,
    };

    /// <summary>The records of a statement in the binlog, given the catalog after it.</summary>
    public static IEnumerable<SchemaChange> Of(Statement statement, string sql, Catalog catalog)
    {
        IEnumerable<SchemaChange> changes = statement switch
        {
            CreateDatabase create => [new(create.Name, "", sql)],
            AlterDatabase alter => [new(alter.Name, "", sql)],
            DropDatabase drop => [new(drop.Name, "", sql)],
            CreateTable create => [Changed("CREATE", create.Name)],
            AlterTable { IsIndexStatement: true } index when catalog.IsTracked(index.Name) =>
                [new(index.Name.Database, "", sql)],
            AlterTable alter => [Changed("ALTER", alter.Edit.NewName ?? alter.Name)],
            RenameTables rename => rename.Pairs.Select(pair => Changed("ALTER", pair.To)),
            DropTables drop => drop.Tables.Select(name =>
                new SchemaChange(name.Database, name.Table, $"DROP TABLE {name.Quoted()}") { Type = "DROP" }),
            UnreadableStatement unreadable => unreadable.Tables.Take(1).Select(name => Changed("ALTER", name)),
            _ => [],
        };
        return changes.Where(change => catalog.IsTracked(new TableName(change.Database, change.Table)));

        SchemaChange Changed(string type, TableName name) => catalog.Find(name) is { Unknown: null } table
            ? new(name.Database, name.Table, sql) { Type = type, Definition = table }
            : new(name.Database, name.Table, sql);
    }

    public (Payload Key, Payload Value) Write(SchemaChange change, in SourcePosition position)
    {
        var settings = config.ConverterSettings();
        var output = new JsonOutput();
        source.WriteSource(change.Database, change.Table, position, output);
        var rest = new JsonObject
        {
            ["ts_ms"] = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            ["databaseName"] = change.Database,
            ["schemaName"] = null,
            ["ddl"] = change.Ddl,
            ["tableChanges"] = change.Type is null ? new JsonArray() : new JsonArray(new JsonObject
            {
                ["type"] = change.Type,
                ["id"] = $"\"{change.Database}\".\"{change.Table}\"",
                ["table"] = change.Definition is { } table ? Describe(table) : null,
            }),
        };
        var key = new JsonObject { ["databaseName"] = change.Database }.ToJsonString(Plain);
        var value = $"{{{Encoding.UTF8.GetString(output.Written[1..])},{rest.ToJsonString(Plain)[1..]}";
        return (With(_key, settings.KeySchemas, key), With(_value, settings.ValueSchemas, value));
    }

    private static Payload With(Schema schema, bool isWritten, string payload) => new(schema, Encoding.UTF8.GetBytes(
        isWritten ? $"{{\"schema\":{schema},\"payload\":{payload}}}" : payload));

    private static JsonArray ArrayOf(IEnumerable<string> texts) => [.. texts.Select(text => (JsonNode)text)];

    private JsonObject Describe(DeclaredTable table) => new()
    {
        ["defaultCharsetName"] = table.Charset,
        ["primaryKeyColumnNames"] = ArrayOf(table.Key().Select(column => table.Columns[column].Name)),
        ["columns"] = new JsonArray([.. table.Columns.Select(Describe)]),
        ["comment"] = HasComments(config, source.Connector) ? table.Comment : null,
    };

    private JsonNode Describe(DeclaredColumn column, int index) => new JsonObject
    {
        ["name"] = column.Name,
        ["jdbcType"] = JdbcType(column.Type),
        ["nativeType"] = null,
        ["typeName"] = TypeName(column),
        ["typeExpression"] = TypeName(column),
        ["charsetName"] = column.Charset,
        ["length"] = LengthOf(column),
        ["scale"] = column.Scale,
        ["position"] = index + 1,
        ["optional"] = !column.NotNull,
        ["autoIncremented"] = column.AutoIncrement,
        ["generated"] = column.AutoIncrement,
        ["comment"] = HasComments(config, source.Connector) ? column.Comment : null,
        ["defaultValueExpression"] = column.DefaultKind == DefaultKind.Now
            ? "1970-01-01 00:00:00" : column.Default?.Replace("'", "''", StringComparison.Ordinal),
        ["enumValues"] = column.Labels.Count == 0 ? null
            : ArrayOf(column.Labels.Select(label => $"'{label.Replace("'", "''", StringComparison.Ordinal)}'")),
    };

    /// <summary>The constant of java.sql.Types that Debezium reports.</summary>
    private static int JdbcType(string type) => type switch
    {
        "tinyint" or "smallint" => 5,
        "mediumint" or "int" or "year" => 4,
        "bigint" => -5,
        "decimal" => 3,
        "float" => 6,
        "double" => 8,
        "bit" => -7,
        "char" or "enum" or "set" => 1,
        "varchar" or "tinytext" or "text" or "mediumtext" or "longtext" => 12,
        "binary" => -2,
        "varbinary" => -3,
        "tinyblob" or "blob" or "mediumblob" or "longblob" => 2004,
        "date" => 91,
        "time" => 92,
        "datetime" => 93,
        "timestamp" => 2014,
        _ => 1111,
    };
}
