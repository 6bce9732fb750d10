using System.Collections.Concurrent;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Repairs;
using Millrace.Pipelines.Running;
using Millrace.Pipelines.Status;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Moments;
using Millrace.Streams.Queries;
using Millrace.Streams.Sessions;
using Millrace.Streams.Values;

namespace Millrace.Web.Sources;

/// <summary>Gives the SQL engine the databases behind the server's connectors.</summary>
internal sealed class SqlCaptures(IConnectors connectors, Func<SqlEngine> engine) : ICaptures
{
    private readonly ConcurrentDictionary<string, LogEnd> _ends = [];
    private readonly ConcurrentDictionary<string, SourceWatch> _watches = [];
    private readonly ConcurrentDictionary<string, Brake> _brakes = [];

    public SourceDelay? DelayOf(CatalogEntry source, string? table) => WatchOf(source).DelayOf(table);

    public Task<SourceDelay?> AwaitTablesAsync(
        CatalogEntry source, SourceGoal goal, Action<string> report, CancellationToken cancellation) =>
        WatchOf(source).AwaitAsync(goal, report, cancellation);

    public async Task<SourceDelay?> AwaitTopicsAsync(
        string connector, Action<string> report, CancellationToken cancellation)
    {
        var state = connectors.States.FirstOrDefault(it => it.Name == connector)?.State ?? "MISSING";
        if (!CaptureWait.ContinuesByItself(state))
            return new SourceDelay($"connector {connector} is {state}");
        try
        {
            var capture = await connectors.ConfigAsync(connector, cancellation);
            var probe = new CaptureProbe(connectors, capture, EndOf(connector));
            return probe.ReadsLog && await probe.AwaitAsync(report, cancellation) is { } cause
                ? new SourceDelay(cause) : null;
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested) // Each driver has its own exceptions.
        {
            return Unreachable(connector, e);
        }
    }

    public Task ResyncAsync(CatalogEntry source, string table) => TranslatedAsync(() =>
    {
        // The request would restart a capture that has failed, which is for its owner to decide.
        var runs = connectors.States.Any(it => it.Name == source.Connector && CaptureWait.ContinuesByItself(it.State));
        if (!runs || FedSource.In(engine().Catalog.Current, source) is not { Capture.Problem: null } fed)
            throw new SqlException(SqlState.NotInPrerequisiteState, $"source \"{source.Name}\" does not run");
        return PipelineRepairs.RequestOfCaptureAsync(
            connectors, source.Connector, fed.Pipeline.Reader, [table], overwritesTarget: false);
    }, source.Name);

    public Task<ISourceDatabase> OpenDatabaseAsync(CatalogEntry source, CancellationToken cancellation) =>
        TranslatedAsync<ISourceDatabase>(async () =>
        {
            var fed = FedSource.In(engine().Catalog.Current, source) ?? throw Versions.Closed();
            var capture = await connectors.ConfigForAsync(source.Connector, fed.Pipeline.Reader, cancellation);
            var session = await connectors.Plugins.SourceOf(capture).OpenCatalogAsync(capture, cancellation);
            return new SourceDatabase(session, MeetingOf(fed, capture));
        });

    public Task<ISourceRows> OpenRowsAsync(CatalogEntry source, CancellationToken cancellation) =>
        TranslatedAsync<ISourceRows>(async () =>
        {
            var fed = FedSource.In(engine().Catalog.Current, source) ?? throw Versions.Closed();
            var capture = await connectors.ConfigForAsync(source.Connector, fed.Pipeline.Reader, cancellation);
            return new SourceRows(MeetingOf(fed, capture), connectors.Plugins.SourceOf(capture));
        });

    /// <inheritdoc cref="FeedSource"/>
    public async Task FeedAsync(
        CatalogEntry source, Func<CancellationToken, Task<ISourceSession>> open, CancellationToken cancellation)
    {
        var brake = _brakes[source.Id] = new Brake();
        try
        {
            await new SourceFeed(connectors, engine(), source, open) { Brake = brake }.RunAsync(cancellation);
        }
        finally
        {
            _brakes.TryRemove(KeyValuePair.Create(source.Id, brake));

            // A connection would keep the database of a dropped source from being dropped.
            _ = EndOf(source.Connector).CloseAsync();
        }
    }

    internal static SourceDelay Unreachable(string connector, Exception error) =>
        new($"the position of connector {connector} cannot be compared with its database", error.Message);

    /// <summary>The code of a finding by which a topic can differ from its table; null if there is none.</summary>
    internal static string? FindingOf(ConnectorReport connector, string topic) =>
        (from finding in connector.Findings
         where SqlObjects.NeedsWarning(finding)
         from written in connector.Topics
         where written.Topic == topic
         where finding.Table is null || finding.Table == written.Table || finding.Table == topic
         select finding.Name).FirstOrDefault();

    internal static SqlException ErrorOf(ConnectorRefusal refusal) => new(refusal.Kind switch
    {
        RefusalKind.Forbidden => SqlState.InsufficientPrivilege,
        RefusalKind.Failed => SqlState.IoError,
        _ => SqlState.InvalidParameter,
    }, refusal.Message);

    internal static Task TranslatedAsync(Func<Task> run, string source = "NAME") => TranslatedAsync(async () =>
    {
        await run();
        return true;
    }, source);

    /// <summary>Turns the errors of connectors, and those of each database's driver, into SQL's.</summary>
    /// <param name="source">The name in the statements that an error suggests.</param>
    internal static async Task<T> TranslatedAsync<T>(Func<Task<T>> run, string source = "NAME")
    {
        try
        {
            return await run();
        }
        catch (Exception e) when (e is not (OperationCanceledException or SqlException))
        {
            throw e switch
            {
                PipelineException it => ErrorOf(
                    it.Refusal with { Message = SourceOptions.Reword(new Remedy(it.Message, it.Commands), source) }),
                ConnectorException it =>
                    new SqlException(
                        SqlState.NotInPrerequisiteState, SourceOptions.Respell(it.Problem), cause: e)
                    {
                        Hint = SourceOptions.Reword(it.Fix, source).ReplaceLineEndings("; "),
                    },
                UnauthorizedAccessException => new SqlException(SqlState.InsufficientPrivilege, e.Message, cause: e),
                ConfigException => new SqlException(SqlState.InvalidParameter, e.Message, cause: e),
                _ => new SqlException(SqlState.ConnectionFailure, e.Message, cause: e),
            };
        }
    }

    private SourceMeeting MeetingOf(FedSource source, ConnectorConfig capture) =>
        new(connectors, capture, source, engine().Sources)
        {
            Brake = _brakes.GetValueOrDefault(source.Entry.Id),
            End = EndOf(source.Entry.Connector),
        };

    private LogEnd EndOf(string connector) => _ends.GetOrAdd(connector, _ => new LogEnd(connectors, connector));

    private SourceWatch WatchOf(CatalogEntry source) => _watches.GetValueOrDefault(source.Name) is { } watch
        && watch.Id == source.Id ? watch
        : _watches[source.Name] = new SourceWatch(connectors, engine(), source, EndOf(source.Connector));
}
