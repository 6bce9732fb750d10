using System.Text.Json;
using System.Text.RegularExpressions;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Protocol.Config;

namespace Millrace.Connect.Pipelines;

/// <summary>
/// The properties of a pipeline's two connectors. A pipeline has no store: it is a sink that names its source in
/// <see cref="Capture"/>.
/// </summary>
internal static class PipelineProperties
{
    public const string Capture = "pipeline.source";

    /// <summary><see cref="Copying"/> or <see cref="Indexing"/>; removed when the initial copy is finished.</summary>
    public const string Stage = "pipeline.stage";
    public const string Rows = "pipeline.rows";

    /// <summary>The DDL that is due after the initial copy, as a JSON array.</summary>
    public const string Statements = "pipeline.statements";

    /// <summary>Why that DDL has failed.</summary>
    public const string Refused = "pipeline.problem";
    public const string Copying = "copying";
    public const string Indexing = "indexing";

    private static readonly Dictionary<string, string> Classes = new()
    {
        ["postgresql"] = "io.debezium.connector.postgresql.PostgresConnector",
        ["mysql"] = "io.debezium.connector.mysql.MySqlConnector",
        ["mariadb"] = "io.debezium.connector.mariadb.MariaDbConnector",
    };

    private static readonly Dictionary<string, string> MySqlTlsModes = new()
    {
        ["disable"] = "disabled",
        ["prefer"] = "preferred",
        ["require"] = "required",
        ["verify-ca"] = "verify_ca",
        ["verify-full"] = "verify_identity",
    };

    public static string CaptureName(string prefix) => $"{prefix}-source";

    public static Dictionary<string, string> OfSource(string prefix, DatabaseUrl url, PipelineRequest request)
    {
        var properties = new Dictionary<string, string>
        {
            ["name"] = CaptureName(prefix),
            ["connector.class"] = Classes[url.Scheme],
            ["topic.prefix"] = prefix,
            ["event.profile"] = "exact",
            ["topic.creation.default.partitions"] = "1", // A truncate is ordered only within its partition.
            ["database.hostname"] = url.Server.Host,
            ["database.port"] = $"{url.Server.Port}",
            ["database.user"] = url.User,
            ["database.password"] = url.Password,
            [TableSelection.TablesProperty] = TableSelection.TablesOf(request),
            [TableSelection.MaskProperty] = TableSelection.MasksOf(request),
        };
        if (url.IsPostgres)
        {
            properties["database.dbname"] = url.Database;
            properties["database.sslmode"] = url.TlsMode;
            properties["database.sslrootcert"] = url.Authority;
            properties["slot.name"] = properties["publication.name"] = $"millrace_{prefix.Replace('-', '_')}";
            properties["publish.via.partition.root"] = "true";
        }
        else
        {
            properties["database.include.list"] =
                ConnectorConfig.Join("database.include.list", [Regex.Escape(url.Database)]);
            properties["database.ssl.mode"] = MySqlTlsModes[url.TlsMode];
            properties["database.ssl.truststore"] = url.Authority;
            properties["include.schema.changes"] = "false";
        }
        return properties.Where(property => property.Value.Length > 0).ToDictionary();
    }

    /// <summary>Whether a connector is the source that a request would create, apart from its name.</summary>
    public static bool IsSameCapture(
        IReadOnlyDictionary<string, string> existing, DatabaseUrl url, PipelineRequest request) =>
        existing.TryGetValue("topic.prefix", out var prefix)
        && existing.ContainsKey(TableSelection.MaskProperty) == request.Mask.Count > 0
        && OfSource(prefix, url, request).All(
            wanted => wanted.Key == "database.password" || existing.GetValueOrDefault(wanted.Key) == wanted.Value);

    /// <summary>Reads back what <see cref="OfSource"/> has written.</summary>
    public static DatabaseUrl SourceUrl(IReadOnlyDictionary<string, string> source)
    {
        var scheme = Classes.FirstOrDefault(known => known.Value == Given("connector.class")).Key ?? "postgresql";
        var isPostgres = scheme == "postgresql";
        return new DatabaseUrl
        {
            Scheme = scheme,
            Server = new HostPort(Given("database.hostname"), int.TryParse(Given("database.port"), out var port)
                ? port : isPostgres ? 5432 : 3306),
            Database = isPostgres ? Given("database.dbname") : Regex.Unescape(Given("database.include.list")),
            User = Given("database.user"),
            Password = Given("database.password"),
            TlsMode = source.GetValueOrDefault("database.sslmode")
                ?? MySqlTlsModes.FirstOrDefault(mode => mode.Value == Given("database.ssl.mode")).Key ?? "prefer",
            Authority = Given(isPostgres ? "database.sslrootcert" : "database.ssl.truststore"),
        };

        string Given(string name) => source.GetValueOrDefault(name, "");
    }

    /// <summary>The target's URL without its login and parameters.</summary>
    public static string TargetOf(IReadOnlyDictionary<string, string> sink) =>
        sink.GetValueOrDefault("connection.url", "").Split('?')[0].Replace("jdbc:", "", StringComparison.Ordinal);

    public static Dictionary<string, string> OfSink(string name, string prefix, DatabaseUrl source, DatabaseUrl target)
    {
        var properties = OfSession(name, target);

        // The source has applied its foreign keys and triggers, and the target gets their effects as rows.
        properties["connection.url"] += target.IsPostgres ? "&options=-c%20session_replication_role=replica"
            : "&sessionVariables=foreign_key_checks=0";
        properties["topics.regex"] = $@"{prefix}\.[^.]+\.(.+)";
        properties["transactions.topic"] = $"{prefix}.transaction";
        properties["insert.mode"] = "upsert";
        properties["primary.key.mode"] = "record_key";
        properties["delete.enabled"] = properties["truncate.enabled"] = properties["quote.identifiers"] = "true";
        properties["schema.evolution"] = "basic";
        properties["collection.name.format"] =
            source.IsPostgres && target.IsPostgres ? "${source.schema}.${source.table}" : "${source.table}";
        properties[Capture] = CaptureName(prefix);
        return properties;
    }

    /// <summary>The least properties with which the relational sink connects to a database.</summary>
    public static Dictionary<string, string> OfSession(string name, DatabaseUrl url)
    {
        var tls = url.IsPostgres ? $"sslmode={url.TlsMode}"
            : $"sslMode={MySqlTlsModes[url.TlsMode]}&allowPublicKeyRetrieval=true";
        var authority = url.Authority.Length == 0 ? ""
            : $"&{(url.IsPostgres ? "sslrootcert" : "serverSslCert")}={Uri.EscapeDataString(url.Authority)}";
        return new Dictionary<string, string>
        {
            ["name"] = name,
            ["connector.class"] = "io.debezium.connector.jdbc.JdbcSinkConnector",
            ["connection.url"] = $"jdbc:{url}?{tls}{authority}",
            ["connection.username"] = url.User,
            ["connection.password"] = url.Password,
            ["topics.regex"] = name,
        };
    }

    public static DatabasePair PairOf(ConnectorPlugins plugins, ConnectorConfig source, ConnectorConfig sink) =>
        new(SessionOf(plugins, source), sink, new TableSelection(source));

    public static ConnectorConfig SessionOf(ConnectorPlugins plugins, ConnectorConfig source) =>
        plugins.Validate(OfSession("pipeline", SourceUrl(source.Given)));

    public static ISchemaCopier CopierOf(ConnectorPlugins plugins, ConnectorConfig sink) =>
        (plugins.Of(sink.Given) as SinkPlugin)?.Sink is IPipelineTarget target ? target.Copier
        : throw new ConnectorException($"connector {sink.Name} is not a relational sink", $"remove {Capture} from it");

    /// <summary>A dollar sign is escaped, so that no statement is taken for a reference to a secret.</summary>
    public static string Encode(IReadOnlyList<string> statements) =>
        JsonSerializer.Serialize(statements).Replace("$", @"\u0024", StringComparison.Ordinal);

    public static string[] StatementsOf(ConnectorConfig sink) =>
        JsonSerializer.Deserialize<string[]>(sink.Given.GetValueOrDefault(Statements, "[]")) ?? [];
}
