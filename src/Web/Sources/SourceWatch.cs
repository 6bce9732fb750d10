using System.Diagnostics;
using Millrace.Base;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Queries;
using Millrace.Streams.Sessions;
using Millrace.Streams.Values;

namespace Millrace.Web.Sources;

/// <summary>Says how far a source's tables are behind its database, and waits for them, on any node. Thread-safe.
/// </summary>
internal sealed class SourceWatch(IConnectors connectors, SqlEngine engine, CatalogEntry entry, LogEnd end)
{
    private const long ReportedLagMs = 10_000;

    /// <summary>For this long readers rely on good news, because a connector's report costs more than a lookup.
    /// </summary>
    private const long TrustMs = 200;

    private static readonly TimeSpan ReportAfter = TimeSpan.FromSeconds(5), StallTimeout = TimeSpan.FromSeconds(60);

    /// <summary>Between the requests for a mark. A commit that arrives meanwhile ends the wait at once.</summary>
    private static readonly ExponentialBackoff Marks = new(FirstMs: 5, MaxMs: 500);

    private readonly UnseenMigrations _unseen = new(connectors);
    private volatile Look? _look;
    private long _flushedAtMs;

    /// <summary>The stamp of a catalog whose migrations the stored tables have.</summary>
    private volatile string? _followedStamp;

    public string Id => entry.Id;

    private static long NowMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    private string Subject => $"source \"{entry.Name}\"";

    private FedPosition? Position => FedPosition.Of(engine.Sources.CheckpointOf(entry));

    private ConnectorReport? Connector => connectors.States.FirstOrDefault(it => it.Name == entry.Connector);

    /// <inheritdoc cref="ICaptures.DelayOf"/>
    public SourceDelay? DelayOf(string? table)
    {
        if (_look is not { Delay: null } look || Environment.TickCount64 > look.AtMs + TrustMs)
        {
            var report = Connector;
            _look = look = new Look(Environment.TickCount64, report, StopOf(report) ?? LagOf(report))
            {
                SetAside = Position?.SetAside,
            };
        }
        if (look.Delay is null && look.SetAside?.GetValueOrDefault(table ?? "") is { } problem)
            return new SourceDelay($"{Subject} has set table {table} aside", problem);
        return look is { Delay: null, Connector: { } connector } && table is not null
            ? FindingOf(connector, table) : look.Delay;
    }

    /// <inheritdoc cref="ICaptures.AwaitTablesAsync"/>
    public async Task<SourceDelay?> AwaitAsync(SourceGoal goal, Action<string> report, CancellationToken cancellation)
    {
        try
        {
            return StopOf(Connector) ?? await ReachAsync(goal, report, cancellation);
        }
        catch (Exception e) when (e is not SqlException && !cancellation.IsCancellationRequested)
        {
            return SqlCaptures.Unreachable(entry.Connector, e); // Each driver has its own exceptions.
        }
        finally
        {
            _look = null;
        }
    }

    private async Task<SourceDelay?> ReachAsync(SourceGoal goal, Action<string> report, CancellationToken cancellation)
    {
        var beganAtMs = NowMs;
        var (covers, stamp, hidesMigrations, capture) = await end.ReadAsync(cancellation);
        if (await AwaitAsync(Passes(covers, journaled: null), report, cancellation) is { } obstacle)
            return obstacle;
        _flushedAtMs = beganAtMs;
        if (goal == SourceGoal.Rows)
            return null;
        var lacksMigrations = connectors.Plugins.SourceOf(capture) is { HasDefinitions: false, HasDocuments: false };
        if (lacksMigrations || (stamp != "" && (goal == SourceGoal.Definitions || stamp != _followedStamp)))
        {
            capture = await connectors.ConfigAsync(entry.Connector, cancellation);
            var probe = new CaptureProbe(connectors, capture, end);
            var hasFoundAll = lacksMigrations
                || await new CaptureWait(connectors, capture).AwaitDefinitionsAsync(cancellation);
            if ((lacksMigrations || hidesMigrations) && FedSource.In(engine.Catalog.Current, entry) is { } source)
                await _unseen.RequestCopiesAsync(source, capture, cancellation);
            var isMigrated = Passes(covers, await probe.JournalEndAsync(cancellation));
            if ((StopOf(Connector) ?? await AwaitAsync(isMigrated, report, cancellation)) is { } stop)
                return stop;
            if (hasFoundAll)
                _followedStamp = stamp;
            else
                report($"{Subject} has yet to see the latest migration of its database");
        }
        var topics = new CaptureProbe(connectors, capture, end);
        var lacksTopics = FedSource.In(engine.Catalog.Current, entry)?.Capture.LacksTopics == true;
        return goal == SourceGoal.Flush && capture[JournalProperties.WritesTopics] && !lacksTopics
            && await topics.AwaitAsync(covers, Position?.At, report, cancellation) is { } cause ? new(cause) : null;
    }

    /// <param name="journaled">The migrations that a capture searches for come after the log's end.</param>
    private Func<FedPosition, bool> Passes(Func<string, bool> covers, JournalPosition? journaled)
    {
        var requests = RepairRequest.AllOf(connectors.Properties(entry.Connector) ?? new Dictionary<string, string>());
        return position => !position.IsCopying && requests.TrueForAll(request => request.Id <= position.RepairId)
            && (position.At.Journal != journaled?.Journal || position.At.Offset >= journaled.Offset)
            && covers(position.At.Source) && HasAlterations(position);
    }

    /// <summary>A changed capture orders its copies without moving in the log. Its next mark comes after them.
    /// </summary>
    private bool HasAlterations(FedPosition position) => FedSource.In(engine.Catalog.Current, entry) is not { } source
        || (position.Revision == source.Revision && position.At.CurrentAtMs >= source.Capture.AlteredAtMs);

    private async Task<SourceDelay?> AwaitAsync(
        Func<FedPosition, bool> isReached, Action<string> report, CancellationToken cancellation)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var reaching =
            engine.Sources.AwaitAsync(entry, it => FedPosition.Of(it) is { } at && isReached(at), ended.Token);
        if (reaching.IsCompletedSuccessfully)
            return null;
        var stopping = AwaitStopAsync(report, ended.Token);
        var first = await Task.WhenAny(reaching, stopping);
        await ended.CancelAsync();
        await first;
        return first == stopping ? await stopping : null;
    }

    private async Task<SourceDelay> AwaitStopAsync(Action<string> report, CancellationToken cancellation)
    {
        var (waiting, standing) = (Stopwatch.StartNew(), Stopwatch.StartNew());
        for (var (attempt, progress) = (0, ""); standing.Elapsed < StallTimeout; attempt++)
        {
            await Task.Delay(Marks.Delay(attempt), cancellation);
            end.RequestMark();
            var (connector, position) = (Connector, Position);
            if (StopOf(connector) is { } stop)
                return stop;

            // A busy capture is no progress while the store cannot be opened.
            using var moment = engine.Sources.TryMoment(entry);
            var now = moment is null ? "" : $"{position?.At.Source} {connector?.Changes}";
            if (now != progress || position is { IsCopying: true })
                standing.Restart();
            progress = now;
            if (waiting.Elapsed < ReportAfter)
                continue;
            waiting.Reset();
            report($"waiting for {Subject} to "
                + (position is { IsCopying: false } ? "reach the end of the log" : "copy its tables"));
        }
        return new SourceDelay($"{Subject} has made no progress for {StallTimeout.TotalSeconds} seconds");
    }

    /// <summary>Returns null if the source continues by itself.</summary>
    private SourceDelay? StopOf(ConnectorReport? connector) =>
        connector is null || !CaptureWait.ContinuesByItself(connector.State) ? StateOf(connector)
        : FedSource.In(engine.Catalog.Current, entry)?.Capture.Problem is { } problem
            ? new SourceDelay($"{Subject} has stopped", problem) : null;

    private SourceDelay StateOf(ConnectorReport? connector) => new(
        $"connector {entry.Connector} is {connector?.State ?? "MISSING"}",
        connector?.Trace is { } trace
            ? SourceOptions.Reword(new Remedy(trace, connector.Failure?.Commands ?? []), entry.Name)
            : null);

    private SourceDelay? LagOf(ConnectorReport? connector) => Position switch
    {
        _ when connector?.State != "RUNNING" => StateOf(connector),
        null => new($"{Subject} is starting"),
        { IsCopying: true } => new($"{Subject} is copying tables"),
        { At.CurrentAtMs: > 0 and var atMs } when NowMs - Math.Max(atMs, _flushedAtMs) is >= ReportedLagMs and var ms =>
            new($"{Subject} is {ms / 1000} seconds behind"),
        _ => null,
    };

    /// <summary>The first wrong result of a table that the source has not accepted; null if there is none.</summary>
    private SourceDelay? FindingOf(ConnectorReport connector, string table)
    {
        if (FedSource.In(engine.Catalog.Current, entry) is not { } source)
            return null;
        var ofCapture = connector.Findings.FirstOrDefault(
            it => Concerns(it) && SqlObjects.ConcernsJournal(it, connector, connectors));
        if (ofCapture is not null)
            return new SourceDelay($"connector {connector.Name} has the finding {ofCapture.Name} in its status",
                SourceOptions.Reword(ofCapture, entry.Name));

        // The catalog keeps a migration's finding for a moment after its copy, which the position reports exactly.
        var noted = (source.Entry.Findings ?? [])
            .Where(it => it.Name != HalfMigration.Code || Position is not { IsCopying: false });
        return noted.Select(SqlObjects.AsFinding).FirstOrDefault(Concerns) is { } own
            ? new SourceDelay($"{Subject} has the finding {own.Name}", SourceOptions.Reword(own, entry.Name)) : null;

        bool Concerns(Finding finding) => SqlObjects.NeedsWarning(finding) && (finding.Table ?? table) == table
            && !SqlObjects.AcceptedBy(source.Capture).Any(finding.IsNamedBy);
    }

    private sealed record Look(long AtMs, ConnectorReport? Connector, SourceDelay? Delay)
    {
        public IReadOnlyDictionary<string, string>? SetAside { get; init; }
    }
}
