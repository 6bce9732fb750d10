using System.Text.Json;
using System.Text.RegularExpressions;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines;
using Millrace.Pipelines.Control;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;
using Millrace.Streams.Queries;
using Millrace.Streams.Values;

namespace Millrace.Web.Sql;

/// <summary>Gives the SQL engine the databases behind the server's connectors.</summary>
internal sealed class SqlCaptures(IConnectors connectors) : ICaptures
{
    private const string DocumentKey = "_id";

    /// <summary>The findings after which a topic can differ from its table although its connector runs.</summary>
    private static readonly string[] Alarming =
        ["snapshot_failed", "rows_left_behind", "definition_changed", "foreign_key_cascade", "row_too_large"];

    public Task<IReadOnlyList<CapturedTable>> TablesAsync(string connector, CancellationToken cancellation) =>
        TranslatedAsync(async () =>
        {
            var probe = new CaptureProbe(connectors, await connectors.ConfigAsync(connector, cancellation));
            var tables = TablesOf(await probe.TablesAsync(cancellation), IsPostgres(probe.Scheme));
            return IsPostgres(probe.Scheme) ? await PublishedAsync(connector, tables) : tables;
        });

    public async Task ResyncAsync(string connector, IReadOnlyList<string> tables)
    {
        if (await SignalAsync(connector, "execute-snapshot", tables.Select(Regex.Escape)) is { } refusal)
            throw ErrorOf(refusal);
    }

    public Task<string?> AwaitAsync(string connector, Action<string> report, CancellationToken cancellation) =>
        TranslatedAsync(async () =>
        {
            var state = connectors.States.FirstOrDefault(it => it.Name == connector)?.State ?? "MISSING";
            if (!CaptureProbe.ContinuesByItself(state))
                return $"connector {connector} is {state}";
            var probe = new CaptureProbe(connectors, await connectors.ConfigAsync(connector, cancellation));
            return probe.ReadsLog ? await probe.AwaitAsync(report, cancellation) : null;
        });

    internal static bool IsPostgres(IUrlScheme scheme) => scheme.Name == "postgresql";

    /// <summary>Only PostgreSQL folds unquoted names as SQL here does. A collection has only its key for certain.
    /// </summary>
    internal static IReadOnlyList<CapturedTable> TablesOf(IEnumerable<TableShape> tables, bool isPostgres) =>
    [
        .. tables.Select(it => new CapturedTable(it.FullName, isPostgres ? it.Name : it.Name.ToLowerInvariant(),
            it.Topic, it.Row ?? Schema.Struct(it.Name, null, new Field(DocumentKey, Schema.String)),
            it.Row is null ? [DocumentKey] : it.Key)
        {
            UniqueKeys = it.UniqueKeys,
        }),
    ];

    /// <summary>A finding names its table only in its text.</summary>
    internal static string? FindingOf(ConnectorReport connector, string topic) =>
        (from finding in connector.Findings
         where Alarming.Contains(finding.Name)
         from written in connector.Topics
         where written.Topic == topic && written.Table is not null
         where Regex.IsMatch(finding.Problem, $@"(?<!\w){Regex.Escape(written.Table!)}(?!\w)")
         select finding.Name).FirstOrDefault();

    /// <summary>Warns of the text that a database compares without regard to case.</summary>
    internal static IEnumerable<string> WarningsOfCase(CapturePlan plan)
    {
        const string Difference = "Here text is compared by its bytes, so use lower() in conditions, joins and groups";
        if (!IsPostgres(plan.Database.Scheme) && !plan.Database.Scheme.HasDocuments)
            return [$"the database's collations may ignore case, accents and trailing spaces. {Difference}"];
        return from table in plan.Tables
               from column in table.Row?.Fields ?? []
               where DataType.Of(column.Schema).SourceType == "CITEXT"
               select $"column {table.FullName}.{column.Name} is a citext. {Difference}";
    }

    internal static SqlException ErrorOf(ConnectorRefusal refusal) => new(refusal.Kind switch
    {
        RefusalKind.Forbidden => SqlState.InsufficientPrivilege,
        RefusalKind.Failed => SqlState.IoError,
        _ => SqlState.InvalidParameter,
    }, refusal.Message);

    internal static Task TranslatedAsync(Func<Task> run) => TranslatedAsync(async () =>
    {
        await run();
        return true;
    });

    /// <summary>Turns the errors of connectors, and those of each database's driver, into SQL's.</summary>
    internal static async Task<T> TranslatedAsync<T>(Func<Task<T>> run)
    {
        try
        {
            return await run();
        }
        catch (Exception e) when (e is not (OperationCanceledException or SqlException))
        {
            throw e switch
            {
                PipelineException it => ErrorOf(it.Refusal),
                ConnectorException it =>
                    new SqlException(SqlState.NotInPrerequisiteState, it.Problem, cause: e) { Hint = it.Remedy },
                UnauthorizedAccessException => new SqlException(SqlState.InsufficientPrivilege, e.Message, cause: e),
                ConfigException => new SqlException(SqlState.InvalidParameter, e.Message, cause: e),
                _ => new SqlException(SqlState.ConnectionFailure, e.Message, cause: e),
            };
        }
    }

    /// <summary>
    /// PostgreSQL's connector looks for new tables only every few seconds, and may be unable to publish one. Until it
    /// has, the table would seem to be empty.
    /// </summary>
    private async Task<IReadOnlyList<CapturedTable>> PublishedAsync(
        string connector, IReadOnlyList<CapturedTable> tables)
    {
        var known = connectors.States.Where(it => it.Name == connector).SelectMany(it => it.Topics)
            .Where(it => it.Table is not null).Select(it => it.Topic).ToHashSet();
        var all = new List<CapturedTable>();
        foreach (var table in tables)
        {
            // A connector that lists no table is starting, and then takes those that exist.
            var isNew = known.Count > 0 && !known.Contains(table.Topic) && table.Key.Count > 0;
            var refusal = isNew ? await SignalAsync(connector, "add-table", [table.FullName]) : null;
            all.Add(table with { Obstacle = refusal?.Message });
        }
        return all;
    }

    private Task<ConnectorRefusal?> SignalAsync(string connector, string type, IEnumerable<string> tables)
    {
        var data = new Dictionary<string, IEnumerable<string>> { ["data-collections"] = tables };
        return connectors.SendAsync(connector, JsonSerializer.Serialize(new { type, data }));
    }
}
