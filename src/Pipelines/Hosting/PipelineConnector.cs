using Millrace.Base;
using Millrace.Client;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Connect.Sources;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;
using Millrace.Pipelines.Verifying;
using Millrace.Protocol;

namespace Millrace.Pipelines.Hosting;

/// <summary>The part of a pipeline's sink that also reports while its task is paused, has failed or moves.</summary>
/// <param name="plain">The sink's own connector, which never runs.</param>
internal sealed class PipelineConnector(
    IConnector plain, IConnectors connectors, ConnectorConfig config, Action<Notice> log) : IConnector
{
    /// <summary>A report to the group costs time for each table, and a refused one a line in the audit log.</summary>
    private const long GroupMsPerTable = 5, GroupRetryMs = 2000, GroupRefusalMs = 300_000;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private readonly CancellationTokenSource _stop = new();
    private volatile ConnectorStatus _status =
        new(ConnectorState.Streaming, "", 0, 0, "", null) { DeadLetterTopic = config.DeadLetterTopic };
    private long _groupDueAtMs;
    private Task _watching = Task.CompletedTask;

    public ConnectorStatus Status => _status;

    public Task RunAsync(CancellationToken cancellation)
    {
        _watching = KeepWatchingAsync(_stop.Token);
        return Task.CompletedTask;
    }

    public void Rest()
    {
        _status = _status with { State = ConnectorState.Stopped };
        _watching = Task.Run(() => KeepWatchingAsync(_stop.Token));
    }

    public Task<SignalRefusal?> AskAsync(Signal signal) => plain.AskAsync(signal);

    public Task ForgetAsync(CancellationToken cancellation) =>
        PipelineGroup.DeleteAsync(config, connectors.BootstrapServers);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
        await plain.DisposeAsync();
    }

    /// <summary>A watch that fails leaves the last report; the task shows the same failure.</summary>
    private async Task KeepWatchingAsync(CancellationToken cancellation)
    {
        for (; ; await SharedTicks.NextAsync(Interval, cancellation))
            await WatchAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task WatchAsync(CancellationToken cancellation)
    {
        var capture = await connectors.ConfigAsync(config.Given[PipelineSettings.CaptureProperty], cancellation);
        if (!JournalProperties.HasJournal(capture.Given))
            return;
        using var state = new StateTopic(capture, connectors.BootstrapServers);
        using var journal = connectors.JournalOf(capture);
        using var backlog = new Backlog(journal);
        if (TopicOptions.IsStreamOfCapture(config.Given))
        {
            await WatchTopicsAsync(capture.Name, state, backlog, cancellation);
            return;
        }

        using var group = new PipelineGroup(config, connectors.BootstrapServers);
        var hasOwnTopics = OwnTopics.AreOf(config.Given);
        var isServed = TopicOptions.IsServedBy(capture.Name, config.Given);
        for (; ; await SharedTicks.NextAsync(Interval, cancellation))
        {
            var tasks = connectors.States.FirstOrDefault(it => it.Name == config.Name)?.Tasks;
            var live = tasks is [{ Detail: { } packed }] ? RunReport.Unpack(packed) : null;
            if ((live ?? await state.ReportOfAsync(config.Name, cancellation)) is not { } report)
                continue;
            if (hasOwnTopics || (isServed && JournalProperties.EventsOf(capture.Given) is not null))
                report = report.RoutedBy(hasOwnTopics ? null : ReportOf(capture.Name)?.Topics);
            Show(report, detail: live is null ? report.Pack() : null, backlog);
            if (Environment.TickCount64 >= _groupDueAtMs && ReachedOf(report, capture, backlog) is { Count: > 0 } at)
                await ReportToGroupAsync(group, at, journal, cancellation);
            var standsStill = live?.Phase is null or RunPhase.Failed or RunPhase.Retrying;
            await backlog.CountAsync(standsStill ? report.Position : null, cancellation);
        }
    }

    /// <summary>A stream shows the run of its capture's topics. It reads none of them, so it has no group.</summary>
    private async Task WatchTopicsAsync(
        string capture, StateTopic state, Backlog backlog, CancellationToken cancellation)
    {
        for (; ; await SharedTicks.NextAsync(Interval, cancellation))
        {
            var source = ReportOf(capture);
            var live = source?.RunOfStream();
            if ((live ?? await state.ReportOfAsync(capture, cancellation)) is not { } found)
                continue;
            var checks = await VerdictNote.ChecksOfStreamAsync(state.NotesOf(config.Name), cancellation);
            var report = found.RoutedBy(source?.Topics) with { Findings = [], Checks = checks };
            Show(report, report.Pack(), backlog);
            var standsStill = source?.AreTopicsPaused == true
                || live?.Phase is null or RunPhase.Failed or RunPhase.Retrying;
            await backlog.CountAsync(standsStill ? report.Position : null, cancellation);
        }
    }

    private CaptureReport? ReportOf(string capture) =>
        connectors.States.Where(it => it.Name == capture).Select(CaptureReport.Of).FirstOrDefault();

    private void Show(RunReport report, string? detail, Backlog backlog)
    {
        var lag = report.LagSecondsAt(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        _status = _status with
        {
            Detail = detail,
            Findings = report.Findings,
            Topics = [.. report.Tables.Select(table => new TopicLag(table.Topic ?? table.Name, table.WrittenRows)
            {
                Table = table.Name,
                Waiting = backlog.Of(table.Name),
                WaitingSeconds = lag,
            })],
        };
    }

    /// <summary>For each topic of the group, the journal's offset before which the target has its changes.</summary>
    private Dictionary<string, long> ReachedOf(RunReport report, ConnectorConfig capture, Backlog backlog)
    {
        // Until the first checkpoint, the group may have the offsets from which a released sink is taken over.
        if (report.Position is not { Offset: var offset } || TopicOptions.IsStream(config.Given))
            return [];
        if (!TopicOptions.IsServedBy(capture.Name, config.Given)
            || !JournalProperties.HasTopics(connectors.Properties(capture.Name) ?? capture.Given))
            return new() { [capture[JournalProperties.Topic]] = Math.Max(offset, backlog.EmptyUpTo(table: null)) };
        var reached = new Dictionary<string, long>();
        foreach (var table in report.Tables)
        {
            if (table.Topic is { } topic)
                reached[topic] =
                    table.State == PipelineStatus.Following ? Math.Max(offset, backlog.EmptyUpTo(table.Name)) : 0;
        }
        return reached;
    }

    /// <summary>Nothing depends on the group, so no failure stops the pipeline.</summary>
    private async Task ReportToGroupAsync(
        PipelineGroup group, Dictionary<string, long> reached, IJournal journal, CancellationToken cancellation)
    {
        var pauseMs = GroupMsPerTable * reached.Count;
        try
        {
            await group.ReportAsync(reached, journal, cancellation);
        }
        catch (ClusterException e)
            when (e.Code is ErrorCode.GroupAuthorizationFailed or ErrorCode.TopicAuthorizationFailed)
        {
            pauseMs = GroupRefusalMs;
            log($"group {config.GroupId.As("group")} does not show the lag of pipeline {config.Name.As("connector")}: "
                + $"{e.Message.As("reason")}. 'millrace pipeline grant' gives its owner the rights");
        }
        catch (Exception) when (!cancellation.IsCancellationRequested)
        {
            pauseMs += GroupRetryMs;
        }
        _groupDueAtMs = Environment.TickCount64 + pauseMs;
    }
}
