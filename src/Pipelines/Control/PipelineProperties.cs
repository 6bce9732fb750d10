using System.Text.Json;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks.Tasks;

namespace Millrace.Pipelines.Control;

/// <summary>
/// The properties of a pipeline's two connectors. A pipeline has no store: it is a sink that names its source in
/// <see cref="Capture"/>.
/// </summary>
internal static partial class PipelineProperties
{
    public const string Capture = "pipeline.source";

    /// <summary><see cref="Copying"/> or <see cref="Indexing"/>; removed when the initial copy is finished.</summary>
    public const string Stage = "pipeline.stage";
    public const string Rows = "pipeline.rows";

    /// <summary>The DDL that is due after the initial copy, as a JSON array.</summary>
    public const string Statements = "pipeline.statements";

    /// <summary>Set once a migration has made that DDL run early. Only what had to wait is left of it.</summary>
    public const string IndexedEarly = "pipeline.indexed";

    /// <summary>What the sink reports while it needs that.</summary>
    public const string MigrationWaits = "a migration waits until the target has its indexes and foreign keys";

    /// <summary>Why that DDL, or the check of cascades, has failed.</summary>
    public const string Refused = "pipeline.problem";
    public const string Copying = "copying";
    public const string Indexing = "indexing";

    /// <summary>The URLs of the two databases, without their logins.</summary>
    public const string From = "pipeline.from";
    public const string To = "pipeline.to";

    /// <summary>A copy is to continue soon after its database is back.</summary>
    private const string MaxRetryDelayMs = "2000";

    private static readonly Dictionary<string, string> MySqlTlsModes = new()
    {
        ["disable"] = "disabled",
        ["prefer"] = "preferred",
        ["require"] = "required",
        ["verify-ca"] = "verify_ca",
        ["verify-full"] = "verify_identity",
    };

    public static string CaptureName(string prefix) => $"{prefix}-source";

    /// <summary>Whether both databases of a sink's pipeline are PostgreSQL, MySQL or MariaDB.</summary>
    public static bool HasCatalogs(IReadOnlyDictionary<string, string> sink) =>
        DatabaseUrl.HasCatalogOf(sink.GetValueOrDefault(From, ""))
        && DatabaseUrl.HasCatalogOf(sink.GetValueOrDefault(To, ""));

    public static bool HasStatements(IReadOnlyDictionary<string, string> sink) =>
        sink.GetValueOrDefault(Statements) is not (null or "[]");

    public static bool AwaitsIndexes(IReadOnlyDictionary<string, string> sink) =>
        HasStatements(sink) && !sink.ContainsKey(IndexedEarly);

    public static DatabasePair PairOf(ConnectorPlugins plugins, ConnectorConfig source, ConnectorConfig sink) =>
        new(SessionOf(plugins, source), sink, new TableSelection(source));

    /// <summary>The configuration of a sink that would write to a source connector's database.</summary>
    public static ConnectorConfig SessionOf(ConnectorPlugins plugins, ConnectorConfig source) =>
        plugins.Validate(OfSession("pipeline", SourceUrl(source.Given)));

    public static ISchemaCopier CopierOf(ConnectorPlugins plugins, ConnectorConfig sink) =>
        (plugins.Of(sink.Given) as SinkPlugin)?.Sink is IPipelineTarget target ? target.Copier
        : throw new ConnectorException($"connector {sink.Name} cannot create tables", $"remove {Stage} from it");

    public static IRelationalCopier RelationalCopierOf(ConnectorPlugins plugins, ConnectorConfig sink) =>
        (IRelationalCopier)CopierOf(plugins, sink);

    /// <summary>A dollar sign is escaped, so that no statement is taken for a reference to a secret.</summary>
    public static string Encode(IReadOnlyList<string> statements) =>
        JsonSerializer.Serialize(statements).Replace("$", @"\u0024", StringComparison.Ordinal);

    public static string[] StatementsOf(ConnectorConfig sink) =>
        JsonSerializer.Deserialize<string[]>(sink.Given.GetValueOrDefault(Statements, "[]")) ?? [];
}
