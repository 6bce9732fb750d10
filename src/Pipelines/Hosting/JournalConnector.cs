using Millrace.Client;
using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sources;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Running;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Topics;

namespace Millrace.Pipelines.Hosting;

/// <summary>A capture with a journal, and beside it the run of the tables' topics and the journal's trimming.</summary>
internal sealed class JournalConnector(
    IConnector capture, PipelineHost host, ConnectorConfig config, IConnectorLease? lease, ConnectorOutput output)
    : IConnector
{
    private static readonly TimeSpan ActivityInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PauseInterval = TimeSpan.FromMilliseconds(250);

    private readonly HostedRun? _topics =
        config[JournalProperties.WritesTopics] ? new(host, config.Name, config.Name, output) : null;

    /// <summary>A stream always gives its capture a format.</summary>
    private readonly bool _mayHaveStream = config.Given.ContainsKey(TopicOptions.EventsProperty);
    private readonly string? _migrationsTopic =
        JournalProperties.EventsOf(config.Given) is null ? null : new TopicNaming(config).Migrations;

    private readonly PackedReport _packed = new();
    private readonly KeptTopicsReport _keptTopics = new();
    private volatile bool _areTopicsPaused;
    private long _activeAtMs;

    public ConnectorStatus Status
    {
        get
        {
            var status = capture.Status;
            var target = _topics?.Target as TopicsTarget;
            var moved = target?.Moved;
            var reached = target?.Reached; // Read first, so that a copy that is due there is in the report.
            NoteKeptTopics(); // A verification that has waited for a rename reads the topic that the report names.
            var topics = _topics is null ? null
                : _topics.Progress.Summary with { Tables = [], History = [], Position = reached };
            var report = new CaptureReport(status.State == ConnectorState.Streaming, _activeAtMs, topics)
            {
                IsCopying = _topics?.Pause.IsReading == true || status.Snapshot.Length > 0,
                CopySteps = _topics?.Progress.CopySteps ?? 0,
                AreTopicsPaused = _areTopicsPaused,
                MigrationsTopic = _topics is null ? null : _migrationsTopic,
                PackedTopics =
                    _mayHaveStream && _topics is { IsLoaded: true } run ? _packed.Of(run.Progress.Report) : null,
            };
            status = status with { Detail = StoredJson.Write(report) };
            if (_topics is null || topics is null || status.State == ConnectorState.Stopped)
                return status;
            var isCurrent = topics.Phase == RunPhase.Following && _topics.Repairs().All(it => it.Id <= topics.RepairId);
            var copied = isCurrent || _topics.Pause.IsWaiting ? []
                : _topics.Progress.Report.Tables.Where(it => it.State != PipelineStatus.Following).ToList();
            var rows = copied.Sum(it => it.CopiedRows ?? 0);
            return status with
            {
                Reached = isCurrent ? reached?.Source : null,
                Moved = moved,
                Snapshot = copied is [] ? status.Snapshot : $"{NameList.Of(copied.Select(it => it.Name))}: {rows} rows",
                SnapshotTables = status.SnapshotTables + copied.Count,
                SnapshotRows = status.SnapshotRows + rows,
                Topics = target?.LagsBehind(status.Topics) ?? status.Topics,
                Findings = [.. status.Findings, .. topics.Findings, .. FindingsOf(topics)],
            };
        }
    }

    /// <summary>A capture that fails leaves the topics running, so that they get the rest of its journal.</summary>
    public Task RunAsync(CancellationToken cancellation) => Task.WhenAll(
        capture.RunAsync(cancellation),
        _mayHaveStream ? WriteBetweenPausesAsync(cancellation) : WriteTopicsAsync(cancellation),
        new JournalTrimming(host.Connectors, config, output.Log).RunAsync(cancellation),
        WatchActivityAsync(cancellation));

    public void Rest() => capture.Rest();

    public Task<SignalRefusal?> AskAsync(Signal signal) => capture.AskAsync(signal);

    public Task ForgetAsync(CancellationToken cancellation) => capture.ForgetAsync(cancellation);

    public ValueTask DisposeAsync() => capture.DisposeAsync();

    private IEnumerable<Finding> FindingsOf(RunReport topics)
    {
        if (_topics?.Pause.IsWaiting == true)
            yield return new Finding("topics_copy_paused",
                "the tables' topics get new changes, but may lack rows while their copy is paused",
                "run " + Remedy.Resume(config[CaptureProperties.TopicPrefix]))
            { Severity = Severity.Hint };
        if (topics.Phase == RunPhase.Failed)
            yield return new Finding("topics_stopped", "the tables' topics are not written: "
                + topics.Problem?.Replace("\n  Fix: ", ". To fix it: ", StringComparison.Ordinal).Replace('\n', ' '),
                $"remove the cause, and run 'millrace connector restart {config.Name}'")
            { Severity = Severity.Hint };
    }

    private Task WriteTopicsAsync(CancellationToken cancellation) => _topics?.RunAsync(
        new RunPolicy(config[CaptureProperties.TopicPrefix], _topics.Repairs) { IsOfCapture = true, Adopts = true },
        token => lease?.ConfirmAsync(token) ?? Task.CompletedTask, cancellation) ?? Task.CompletedTask;

    /// <summary>A pause ends the session as a restart does, so the next one continues from the topics' checkpoint.
    /// </summary>
    private async Task WriteBetweenPausesAsync(CancellationToken cancellation)
    {
        var pause = new CopyPause(new PauseWatch(host, config.Name, config.Name).AreTopicsPaused, TimeProvider.System);
        await Task.Yield(); // The watch reads the state of this connector, which is being started.
        while (_topics is not null)
        {
            _areTopicsPaused = !await pause.TryReadAsync(ResumeAsync, cancellation);
            await Task.Delay(PauseInterval, cancellation);
        }

        Task ResumeAsync(CancellationToken paused)
        {
            _topics?.Progress.Enter(RunPhase.Starting);
            _areTopicsPaused = false;
            return WriteTopicsAsync(paused);
        }
    }

    private async Task WatchActivityAsync(CancellationToken cancellation)
    {
        for (var seen = 0L; ; await SharedTicks.NextAsync(ActivityInterval, cancellation))
        {
            if (capture.Status.ChangesCaptured is var changes && changes != seen)
                (seen, _activeAtMs) = (changes, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
            NoteKeptTopics();
        }
    }

    private void NoteKeptTopics()
    {
        if (_topics is { Target: TopicsTarget { Durable: not null } target } run)
            _keptTopics.Refresh(run.Progress, target);
    }
}
