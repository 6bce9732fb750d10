using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Running;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;
using Millrace.Pipelines.Topics;

namespace Millrace.Pipelines.Hosting;

/// <summary>The one task of a stream with <see cref="OwnTopics"/>: the run that writes them.</summary>
internal sealed class OwnTopicsTask(PipelineHost host, ConnectorConfig config, ConnectorOutput output) : IConnectorTask
{
    private readonly HostedRun _run = new(host, config.Name, config.Given[PipelineSettings.CaptureProperty], output);
    private readonly PackedReport _packed = new();
    private readonly KeptTopicsReport _keptTopics = new();
    private Shown? _shown;

    public TaskReport Report
    {
        get
        {
            var (isLoaded, target) = (_run.IsLoaded, _run.Target as TopicsTarget);
            var reached = target?.Reached; // Read first, so that a copy that is due there is in the report.
            if (target is { Durable: not null })
                _keptTopics.Refresh(_run.Progress, target);
            var run = _run.Progress.Report;
            if (_shown is not { } shown || !ReferenceEquals(shown.Run, run) || shown.Reached != reached)
                _shown = shown = new Shown(run, reached, run.Reaching(reached));
            return _packed.OfTask(shown.Report, isLoaded);
        }
    }

    public Task RunAsync(Func<CancellationToken, Task> confirm, CancellationToken cancellation) => _run.RunAsync(
        new RunPolicy(config.Name, _run.Repairs) { IsOfCapture = true, Adopts = true }, confirm, cancellation);

    /// <summary>Keeps a report's instance while nothing changes, so that it is packed once.</summary>
    private sealed record Shown(RunReport Run, JournalPosition? Reached, RunReport Report);
}
