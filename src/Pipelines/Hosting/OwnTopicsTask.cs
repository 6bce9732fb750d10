using System.Collections.Immutable;
using Millrace.Client;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Running;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;
using Millrace.Pipelines.Topics;
using Millrace.Pipelines.Verifying;

namespace Millrace.Pipelines.Hosting;

/// <summary>The one task of a stream with <see cref="OwnTopics"/>: the run that writes them.</summary>
internal sealed class OwnTopicsTask(PipelineHost host, ConnectorConfig config, ConnectorOutput output) : IConnectorTask
{
    private static readonly TimeSpan VerdictInterval = TimeSpan.FromSeconds(1);

    private readonly HostedRun _run = new(host, config.Name, config.Given[PipelineSettings.CaptureProperty], output);
    private readonly PackedReport _packed = new();
    private readonly KeptTopicsReport _keptTopics = new();
    private volatile ImmutableDictionary<string, TableCheck> _checks = [];
    private Shown? _shown;

    public TaskReport Report
    {
        get
        {
            var (isLoaded, target) = (_run.IsLoaded, _run.Target as TopicsTarget);
            var reached = target?.Reached; // Read first, so that a copy that is due there is in the report.
            if (target is { Durable: not null })
                _keptTopics.Refresh(_run.Progress, target);
            var (run, checks) = (_run.Progress.Report, _checks);
            if (_shown is not { } shown || !ReferenceEquals(shown.Run, run) || shown.Reached != reached
                || shown.Report.Checks != checks)
                _shown = shown = new Shown(run, reached, run.Reaching(reached) with { Checks = checks });
            return _packed.OfTask(shown.Report, isLoaded);
        }
    }

    public Task RunAsync(Func<CancellationToken, Task> confirm, CancellationToken cancellation)
    {
        var policy = new RunPolicy(config.Name, _run.Repairs) { IsOfCapture = true, Adopts = true };
        return Task.WhenAll(_run.RunAsync(policy, confirm, cancellation), WatchVerdictsAsync(cancellation));
    }

    /// <summary>No comparison stops a stream, so a read that fails is repeated.</summary>
    private async Task WatchVerdictsAsync(CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested)
        {
            await ReadAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await SharedTicks.NextAsync(VerdictInterval, cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        async Task ReadAsync()
        {
            if (_run.Notes is not { } notes)
                return;
            var checks = await VerdictNote.ChecksOfStreamAsync(notes, cancellation);
            if (checks.Count != _checks.Count || checks.Except(_checks).Any())
                _checks = checks;
        }
    }

    /// <summary>Keeps a report's instance while nothing changes, so that it is packed once.</summary>
    private sealed record Shown(RunReport Run, JournalPosition? Reached, RunReport Report);
}
