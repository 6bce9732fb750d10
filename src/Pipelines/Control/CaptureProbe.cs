using System.Diagnostics;
using System.Text.Json.Nodes;
using Millrace.Base;
using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Status;

namespace Millrace.Pipelines.Control;

/// <summary>Waits for a CDC connector, on behalf of SQL.</summary>
internal sealed class CaptureProbe(IConnectors connectors, ConnectorConfig source, LogEnd log)
{
    private static readonly TimeSpan ReportAfter = TimeSpan.FromSeconds(5), StallTimeout = TimeSpan.FromSeconds(60);

    private static readonly ExponentialBackoff Pauses = new(FirstMs: 2, MaxMs: 200);

    /// <summary>A stream whose own topics are awaited in the place of the connector's; null for none.</summary>
    public string? Stream { get; init; }

    /// <summary>Whether the connector follows a database's log, which the other members need.</summary>
    public bool ReadsLog => connectors.Plugins.Of(source.Given) is ICapturePlugin
        && source.All.GetValueOrDefault(SnapshotProperties.Mode) != "initial_only";

    /// <summary>Waits until the connector has written all that the database has committed, and ended its snapshots.
    /// </summary>
    /// <param name="report">Receives what it is waiting for, once, if that takes long.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>Why it has stopped waiting before that; null if it has not.</returns>
    public async Task<string?> AwaitAsync(Action<string> report, CancellationToken cancellation) => await AwaitAsync(
        (await log.ReadAsync(cancellation)).Covers, await JournalEndAsync(cancellation), report, cancellation);

    /// <summary>The same for known places in the log and in the journal.</summary>
    public async Task<string?> AwaitAsync(
        Func<string, bool> covers, JournalPosition? journaled, Action<string> report, CancellationToken cancellation)
    {
        if (Stream is null && JournalProperties.HasJournal(source.Given) && !source[JournalProperties.WritesTopics])
            return $"connector {source.Name} writes no topics";
        var waiting = Stopwatch.StartNew();
        var (progress, progressAt) = ("", TimeSpan.Zero);
        var (hasReported, hasRows) = (false, false);
        for (var attempt = 0; ; attempt++)
        {
            var (state, writer) = (StateOf(source.Name), StateOf(Stream ?? source.Name));
            if (Array.Find([state, writer], it => !CaptureWait.ContinuesByItself(it.State)) is { } stopped)
                return $"connector {stopped.Name} is {stopped.State}";
            var capture = CaptureReport.Of(state);
            var topics = Stream is null ? capture.Topics : RunReport.Of(writer);
            var reached = Stream is null ? state.Reached
                : topics is { Phase: RunPhase.Following } ? topics.Position?.Source : null;
            if (topics is { Phase: RunPhase.Failed })
                return $"connector {writer.Name} has stopped writing its topics";
            if (!hasRows && await WrittenAsync(reached is null ? null : topics, journaled) is { } stored)
            {
                var queue = SnapshotQueue.FromJson(stored["incremental_snapshot"] as JsonObject);
                if (queue is { IsPaused: true, Tables.Count: > 0 })
                    return $"connector {source.Name} has paused a snapshot";
                hasRows = stored["snapshot_completed"]?.GetValue<bool>() != false && stored["resync"] is null
                    && queue.Tables.Count == 0;
                if (hasRows && covers(stored.ToJsonString()))
                    return null;
            }
            if (hasRows && reached is not null && covers(reached))
                return null;
            var now = $"{reached} {state.Snapshot} {state.Changes} {capture.CopySteps} {topics?.Written}";
            if (now != progress)
                (progress, progressAt) = (now, waiting.Elapsed);
            if (waiting.Elapsed - progressAt > StallTimeout)
                return $"connector {writer.Name} has made no progress for {StallTimeout.TotalSeconds} seconds";
            if (!hasReported && waiting.Elapsed > ReportAfter)
                report($"waiting for connector {writer.Name} to "
                    + (state.Snapshot is null ? "reach the end of the log" : $"end its snapshot ({state.Snapshot})"));
            hasReported = waiting.Elapsed > ReportAfter;
            await AwaitMoveAsync(state, Pauses.Delay(attempt), cancellation);
        }
    }

    private ConnectorReport StateOf(string connector) =>
        connectors.States.FirstOrDefault(it => it.Name == connector) ?? new(connector, "MISSING", Trace: null);

    /// <summary>After a copy, the topics have a position only with the journal's next mark.</summary>
    private async Task AwaitMoveAsync(ConnectorReport state, TimeSpan limit, CancellationToken cancellation)
    {
        var pause = Task.Delay(limit, cancellation);
        await await Task.WhenAny(state.Moved ?? pause, pause);
        if (state.Moved is { IsCompleted: false } || Stream is not null)
            log.RequestMark();
    }

    /// <summary>The position that the topics have, with its snapshots; null if that is not known yet.</summary>
    /// <param name="topics">The report of their run; null while they have reached no position.</param>
    /// <param name="journaled">The topics must pass it, because a signal does not move the source's position.</param>
    private async Task<JsonObject?> WrittenAsync(RunReport? topics, JournalPosition? journaled)
    {
        if (!JournalProperties.HasJournal(source.Given))
            return (await connectors.OffsetsAsync(source.Name)).Value is [{ Offset: var stored }] ? stored : null;
        if (topics is not { Position: { } at })
            return null;
        var isBehind = (at.Journal == journaled?.Journal && at.Offset < journaled.Offset)
            || RepairRequest.AllOf(source.Given).Exists(request => request.Id > topics.RepairId);
        return isBehind ? null : JsonNode.Parse(at.Source) as JsonObject;
    }

    /// <summary>Returns null while the connector has no journal.</summary>
    public async Task<JournalPosition?> JournalEndAsync(CancellationToken cancellation)
    {
        if (!JournalProperties.HasJournal(source.Given))
            return null;
        using var journal = new CaptureJournal(source, connectors.BootstrapServers);
        return await journal.EndAsync(cancellation);
    }
}
