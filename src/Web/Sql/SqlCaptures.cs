using System.Text.Json;
using System.Text.RegularExpressions;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Pipelines;
using Millrace.Connect.Runtime;
using Millrace.Schemas.Data;
using Millrace.Streams.Queries;
using Millrace.Streams.Values;

namespace Millrace.Web.Sql;

/// <summary>Gives the SQL engine the databases behind the server's connectors.</summary>
internal sealed class SqlCaptures(IConnectors connectors) : ICaptures
{
    private const string DocumentKey = "_id";

    public Task<IReadOnlyList<CapturedTable>> TablesAsync(string connector, CancellationToken cancellation) =>
        TranslatedAsync(async () =>
        {
            var config = await connectors.ConfigAsync(connector, cancellation);
            var isPostgres = config.Given.ContainsKey("slot.name");
            return TablesOf(await new CaptureProbe(connectors, config).TablesAsync(cancellation), isPostgres);
        });

    public async Task ResyncAsync(string connector, IReadOnlyList<string> tables)
    {
        var data = new Dictionary<string, IEnumerable<string>> { ["data-collections"] = tables.Select(Regex.Escape) };
        var signal = JsonSerializer.Serialize(new { type = "execute-snapshot", data });
        if (await connectors.SendAsync(connector, signal) is { } refusal)
            throw ErrorOf(refusal);
    }

    public Task<string?> AwaitAsync(string connector, Action<string> report, CancellationToken cancellation) =>
        TranslatedAsync(async () =>
        {
            var state = connectors.States.FirstOrDefault(it => it.Name == connector)?.State ?? "MISSING";
            if (state is not ("RUNNING" or "UNASSIGNED"))
                return $"connector {connector} is {state}";
            var probe = new CaptureProbe(connectors, await connectors.ConfigAsync(connector, cancellation));
            return probe.ReadsLog ? await probe.AwaitAsync(report, cancellation) : null;
        });

    /// <summary>Only PostgreSQL folds unquoted names as SQL here does. A collection has only its key for certain.
    /// </summary>
    internal static IReadOnlyList<CapturedTable> TablesOf(IEnumerable<TableShape> tables, bool isPostgres) =>
    [
        .. tables.Select(it => new CapturedTable(it.FullName, isPostgres ? it.Name : it.Name.ToLowerInvariant(),
            it.Topic, it.Row ?? Schema.Struct(it.Name, null, new Field(DocumentKey, Schema.String)),
            it.Row is null ? [DocumentKey] : it.Key)),
    ];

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
}
