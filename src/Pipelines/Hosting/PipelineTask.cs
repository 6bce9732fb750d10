using Millrace.Client;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Running;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;
using Millrace.Pipelines.Verifying;

namespace Millrace.Pipelines.Hosting;

/// <summary>The one task of a pipeline's sink: the run of its target, and the comparisons in the background.</summary>
internal sealed class PipelineTask : IConnectorTask
{
    /// <summary>The share of the time in which a comparison in the background keeps the databases busy.</summary>
    private const double VerifyingShare = 0.2;

    private const string Unverified = "verification_failed";
    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);

    private readonly PipelineHost _host;
    private readonly HostedRun _run;
    private readonly RunPolicy _policy;
    private readonly TimeSpan? _verifyEvery;
    private readonly Verdicts _verdicts;
    private readonly SteadyComparison _steady;
    private readonly string _capture;
    private readonly PackedReport _packed = new();
    private StateTopic? _state;

    public PipelineTask(PipelineHost host, ConnectorConfig config, ConnectorOutput output)
    {
        var settings = new PipelineSettings(config.Given);
        (_host, _verifyEvery) = (host, settings.VerifyEvery);
        _capture = config.Given[PipelineSettings.CaptureProperty];
        _run = new HostedRun(host, config.Name, _capture, output);
        _policy = new RunPolicy(config.Name, _run.Repairs)
        {
            Jobs = settings.Jobs,
            ApplySessions = settings.ApplySessions,
            SetsAside = settings.SetsAside,
            FlowsDuringCopy = settings.FlowsDuringCopy,
            Adopts = settings.Adopts,
            IdleCheck = settings.IdleCheck,
        };
        _verdicts = new Verdicts(_run.Progress, config.Name, () => ConnectorConfig.Split(
            host.Connectors.Properties(config.Name)?.GetValueOrDefault(Finding.AcceptedProperty) ?? ""))
        {
            WarnsOfExtraRows = !config.Compatibility.ExtraRowsAreAlwaysWrong
                && settings is { VerifyEvery: null, Compare: null or CompareMode.Off },
        };
        _steady = new SteadyComparison(host.Connectors, config, _run.Progress, _verdicts);
    }

    public TaskReport Report
    {
        get
        {
            var isLoaded = _run.IsLoaded; // Read first, so that the report is not one from before the load.
            return _packed.OfTask(_run.Progress.Report, isLoaded);
        }
    }

    public async Task RunAsync(Func<CancellationToken, Task> confirm, CancellationToken cancellation)
    {
        var running = _run.RunAsync(_policy, confirm, cancellation);
        await using var stopping =
            cancellation.Register(() => _run.Progress.Update(report => report with { IsRunning = false }));

        // A stop does not wait for a turn whose connection is frozen.
        await Task.WhenAll(running, RepeatAsync(TakeVerdictsAsync, cancellation),
            RepeatAsync(VerifyIfDueAsync, cancellation),
            RepeatAsync(token => CompareAsync(token).WaitAsync(token), cancellation));
        _state?.Dispose();
    }

    /// <summary>No comparison stops a pipeline: a step that fails is repeated.</summary>
    private async Task RepeatAsync(Func<CancellationToken, Task> step, CancellationToken cancellation)
    {
        while (true)
        {
            await SharedTicks.NextAsync(Tick, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (cancellation.IsCancellationRequested)
                return;
            if (_run.IsLoaded)
                await step(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private Task CompareAsync(CancellationToken cancellation) => Volatile.Read(ref _state) is { } state
        ? _steady.StepAsync(state.NotesOf(_policy.Pipeline), cancellation) : Task.CompletedTask;

    private async Task TakeVerdictsAsync(CancellationToken cancellation)
    {
        var connectors = _host.Connectors;
        _state ??= new StateTopic(await connectors.ConfigAsync(_capture, cancellation), connectors.BootstrapServers);
        var (progress, notes) = (_run.Progress, _state.NotesOf(_policy.Pipeline));
        if (await VerdictNote.ReadAsync(notes, cancellation) is not { } note || note.Id == progress.Summary.VerdictId)
            return;
        foreach (var verdict in note.Tables)
            _verdicts.Take(verdict);

        // Release 0.5.0 has reported one difference for all tables.
        progress.Forget(finding => finding is { Name: TableCheck.Differs, Table: null });
        progress.Update(report => report with { VerdictId = note.Id });
    }

    private async Task VerifyIfDueAsync(CancellationToken cancellation)
    {
        var progress = _run.Progress;
        if (_verifyEvery is not { } interval || progress.Summary is not { Phase: RunPhase.Following } before
            || progress.NowMs - before.VerifiedAtMs < interval.TotalMilliseconds)
            return;
        (PipelineVerdict? Verdict, string? Error) result = default;
        if (!await _run.Pause.TryReadAsync(async token => result = await VerifyAsync(token), cancellation))
            return;

        // A target that has stood still or was copied meanwhile can differ for that reason.
        var after = progress.Summary;
        var isUndisturbed = after.Phase == RunPhase.Following && after.CopyBeganAtMs == before.CopyBeganAtMs
            && new PipelineStates(_host.Connectors).ReportsOf(_policy.Pipeline).State == PipelineStatus.Following;
        var isEqual = result.Verdict?.IsEqual == true;
        if (!isEqual && !isUndisturbed)
            return;
        var problem = result.Error is { } error ? $"the comparison in the background failed: {error}"
            : isEqual ? null : "the comparison in the background has not shown all tables equal";
        var isExplained = result.Error is null && after.Findings.Any(TableCheck.IsOfComparison);
        progress.Forget(finding => finding.Name == Unverified && (isExplained || finding.Problem != problem));
        if (problem is not null && !isExplained)
        {
            var remedy = "run " + Remedy.Command(RemedyCommand.Verify, _policy.Pipeline);
            progress.Find(new Finding(Unverified, problem, remedy) { Severity = Severity.Hint });
        }
        progress.Update(report => report with { VerifiedAtMs = progress.NowMs });
        progress.Note("verification", problem ?? "the target equals the source");
    }

    private async Task<(PipelineVerdict? Verdict, string? Error)> VerifyAsync(CancellationToken cancellation)
    {
        try
        {
            return (await new PipelineVerification(_host.Connectors, _policy.Pipeline)
            {
                TimeShare = VerifyingShare,
                SetsStatus = true,
            }.RunAsync(repairs: false, cancellation), null);
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested) // Each driver has its own exceptions.
        {
            return (null, e.Message);
        }
    }
}
