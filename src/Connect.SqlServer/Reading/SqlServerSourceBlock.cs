using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Config;
using Millrace.Connect.SqlServer.Catalog;
using Millrace.Connect.SqlServer.Config;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Serdes;

namespace Millrace.Connect.SqlServer.Reading;

/// <summary>The source block of SQL Server's events.</summary>
internal sealed class SqlServerSourceBlock(ConnectorConfig config, SqlServerPosition at)
    : SourceBlock(config, "sqlserver")
{
    public static readonly Schema SourceSchema = SchemaOf("io.debezium.connector.sqlserver.Source", 1,
        new("schema", Schema.String), new("table", Schema.String), new("change_lsn", Schema.String.AsOptional()),
        new("commit_lsn", Schema.String.AsOptional()), new("event_serial_no", Schema.Int64.AsOptional()));

    private readonly IReadOnlyList<string> _databases = config[SqlServerProperties.Databases];
    private (string Qualifier, string Schema, string? Commit) _last = ("", "", null);

    /// <summary>The transaction of a streamed change; null for snapshot rows.</summary>
    public string? Commit { get; set; }

    public Lsn Change { get; set; }

    public int Serial { get; set; }

    public override string Describe() => Commit ?? at.Describe();

    /// <summary>The names of databases and schemas may both contain dots.</summary>
    public static string? DatabaseOf(string qualified, IEnumerable<string> databases) =>
        databases.Where(name => qualified.StartsWith(name + ".", StringComparison.Ordinal)).MaxBy(name => name.Length);

    public override void Save(WireOutput output)
    {
        output.Zigzag(Serial);
        output.Varint((ulong)Change.Value);
        output.Varint((ulong)(Change.Value >> 64));
        output.Text(Commit);
    }

    public override void Restore(PayloadReader input)
    {
        Serial = (int)input.Zigzag();
        var (lower, upper) = (input.Varint(), input.Varint());
        Change = new Lsn(new UInt128(upper, lower));
        Commit = input.Text();
    }

    protected override string DatabaseOf(string schema) => DatabaseOf(schema, _databases)!;

    protected override void WriteOwn(string schema, string table, in SourcePosition position, JsonOutput output)
    {
        if (_last.Qualifier != schema)
        {
            var database = DatabaseOf(schema);
            _last = (schema, schema[(database.Length + 1)..],
                at.Of(database == _databases[0] ? null : database)?.ToString());
        }

        output.Raw(",\"schema\":"u8);
        output.String(_last.Schema);
        output.Raw(",\"table\":"u8);
        output.String(table);
        output.Raw(",\"change_lsn\":"u8);
        Text(Commit is null ? null : Change.ToString(), output);
        output.Raw(",\"commit_lsn\":"u8);
        Text(Commit ?? (position.Snapshot == SourcePosition.Incremental ? null : _last.Commit), output);
        output.Raw(",\"event_serial_no\":"u8);
        if (Commit is null)
            output.Null();
        else
            output.Long(Serial);
    }

    private static void Text(string? text, JsonOutput output)
    {
        if (text is null)
            output.Null();
        else
            output.String(text);
    }
}
