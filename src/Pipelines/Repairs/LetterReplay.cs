using System.Diagnostics;
using Millrace.Client.Routing;
using Millrace.Connect;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Status;
using Millrace.Schemas.Changes;

namespace Millrace.Pipelines.Repairs;

/// <summary>
/// Replays a pipeline's dead letters by copying their tables, because a letter could replace a newer row. A row that
/// is refused again gets a new letter. Invariant: a letter is marked as replayed only after its copy is requested.
/// </summary>
/// <param name="topic">Selects the letters of one topic; null for all.</param>
internal sealed class LetterReplay(IConnectors connectors, ConnectorConfig sink, string? topic)
{
    /// <summary>A longer copy continues after the response.</summary>
    private static readonly TimeSpan CopyTimeout = TimeSpan.FromSeconds(25);
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private bool _hasRemovals;

    private PipelineReports Reports => new PipelineStates(connectors).ReportsOf(sink.Name);

    /// <param name="owner">Stores the request.</param>
    public async Task<ReplayResult> RunAsync(IConnectors owner, CancellationToken cancellation)
    {
        using var router = new RequestRouter(sink.Cluster(connectors.BootstrapServers, $"connector-{sink.Name}"));
        var log = new DeadLetterLog(router, sink, sink.DeadLetterTopic ?? throw new ConfigException(
            SinkProperties.DeadLetters, null, "is not set, so the connector has no dead letters"));
        var (count, origins, lastLetters) = (0L, new HashSet<string>(), new Dictionary<int, StoredLetter>());
        await foreach (var stored in PendingAsync(log, cancellation))
        {
            count++;
            _hasRemovals |= stored.Letter.Value is not { } value
                || ChangeEvent.Parse(value).Operation is ChangeOperation.Delete or ChangeOperation.Truncate;
            origins.Add(stored.Letter.Topic);
            lastLetters[stored.Letter.DeadLetterPartition] = stored;
        }
        if (count == 0)
            return new ReplayResult(0, 0, 0);

        var request = await RequestAsync(owner, origins, cancellation);
        await log.MarkAsync(lastLetters.Values, topic, cancellation);
        var copying = Stopwatch.StartNew();
        while (IsCopying(request) && copying.Elapsed < CopyTimeout)
            await Task.Delay(Interval, cancellation);
        if (Reports is { Status: { State: PipelineStatus.Failed } status } reports && reports.Run.RepairId >= request)
            throw new PipelineException(new ConnectorRefusal(RefusalKind.Failed, $"{status.Problem}"));
        var failed = Math.Min(count, await PendingAsync(log, cancellation).LongCountAsync(cancellation));
        var hasArrived = Reports.Run is { Phase: RunPhase.Following } run && run.RepairId >= request
            && !run.Tables.Any(it => it is { State: PipelineTable.SetAside, Topic: { } own } && origins.Contains(own));
        return hasArrived ? new ReplayResult(count - failed, Superseded: 0, failed)
            : new ReplayResult(Replayed: 0, Superseded: 0, failed) { Pending = count - failed };
    }

    private IAsyncEnumerable<StoredLetter> PendingAsync(DeadLetterLog log, CancellationToken cancellation) =>
        log.PendingAsync(long.MaxValue, cancellation).Where(it => topic is null || it.Letter.Topic == topic);

    /// <summary>Returns the request's id. It is no consent to replacing the rows of others.</summary>
    private async Task<long> RequestAsync(IConnectors owner, HashSet<string> origins, CancellationToken cancellation)
    {
        var capture = await owner.ConfigAsync(Reports.Status.Capture, cancellation);
        RequireNoOpenDecision(capture);

        // A sink that has just started reports no tables yet.
        using var state = new StateTopic(capture, connectors.BootstrapServers);
        var known = Reports.Run.Tables is [_, ..] live ? live
            : (await state.ReportOfAsync(sink.Name, cancellation))?.Tables ?? [];
        var tables = known.Where(it => it.Topic is not null && origins.Contains(it.Topic)).ToList();
        var mayBeRenamed = tables.Count < origins.Count;
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        var request = new RepairRequest(nowMs, capture.Name, mayBeRenamed ? null : tables.ConvertAll(it => it.Name))
        {
            KeepsRows = !_hasRemovals,
        };
        await PipelineRepairs.AppendAsync(owner, capture.Name, RepairRequest.Encode([request]));
        return RepairRequest.AllOf((await owner.ConfigAsync(capture.Name, cancellation)).Given)[^1].Id;
    }

    /// <summary>Any request counts as consent to a gap, and to a restored definition that lacks a mask.</summary>
    private void RequireNoOpenDecision(ConnectorConfig capture)
    {
        if (connectors.States.Any(it => it.Name == capture.Name && it.State == "FAILED"))
            throw new ConnectorException($"a replay copies the letters' tables, and {capture.Name} has failed",
                "first do what " + Remedy.Status(sink.Name) + " says");
        if (RepairRequest.AllOf(capture.Given) is not [.., { IsOfRestore: true } restore])
            return;
        var states = new PipelineStates(connectors);
        var readers = states.All().Where(it => it.Capture == capture.Name).Select(it => it.Name);
        if (readers.FirstOrDefault(name => states.ReportsOf(name).Run.RepairId < restore.Id) is { } waiting)
            throw new ConnectorException(
                $"a replay copies the letters' tables, and pipeline {waiting} has not continued since the restore",
                "first resume it, or do what " + Remedy.Status(waiting) + " says");
    }

    private bool IsCopying(long request) => Reports is { Status.State: not PipelineStatus.Paused, Run: var run }
        && (run.RepairId < request || run.Phase is not (RunPhase.Following or RunPhase.Failed));
}
