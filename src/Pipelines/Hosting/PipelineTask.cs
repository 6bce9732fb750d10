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
    private Packed? _packed;

    public PipelineTask(PipelineHost host, ConnectorConfig config, ConnectorOutput output)
    {
        var settings = new PipelineSettings(config.Given);
        (_host, _verifyEvery) = (host, settings.VerifyEvery);
        _run = new HostedRun(host, config.Name, config.Given[PipelineSettings.CaptureProperty], output);
        _policy = new RunPolicy(config.Name, _run.Repairs)
        {
            Jobs = settings.Jobs,
            ApplySessions = settings.ApplySessions,
            SetsAside = settings.SetsAside,
            Adopts = settings.Adopts,
        };
    }

    public TaskReport Report
    {
        get
        {
            var (isLoaded, report) = (_run.IsLoaded, _run.Progress.Report);
            var packed = _packed = _packed is { } last && ReferenceEquals(last.Report, report) ? last
                : new Packed(report, report.Pack());
            var state = report.Phase switch
            {
                RunPhase.Failed => "FAILED",
                RunPhase.Retrying => "RESTARTING",
                _ => "RUNNING",
            };
            return new TaskReport(0, state, report.Problem)
            {
                Written = report.Written,
                Retries = report.Retries,
                Detail = isLoaded ? packed.Text : null,
            };
        }
    }

    public Task RunAsync(Func<CancellationToken, Task> confirm, CancellationToken cancellation) =>
        Task.WhenAll(_run.RunAsync(_policy, confirm, cancellation), KeepVerifyingAsync(cancellation));

    private async Task KeepVerifyingAsync(CancellationToken cancellation)
    {
        var progress = _run.Progress;
        while (_verifyEvery is { } interval)
        {
            await Task.Delay(Tick, cancellation);
            if (progress.Summary is not { Phase: RunPhase.Following } before
                || progress.NowMs - before.VerifiedAtMs < interval.TotalMilliseconds)
                continue;
            Finding? finding = null;
            if (!await _run.Pause.TryReadAsync(async token => finding = await VerifyAsync(token), cancellation))
                continue;

            // A target that has stood still or was copied meanwhile can differ for that reason.
            var after = progress.Summary;
            var isUndisturbed = after.Phase == RunPhase.Following && after.CopyBeganAtMs == before.CopyBeganAtMs
                && new PipelineStates(_host.Connectors).All()
                    .Exists(it => it.Name == _policy.Pipeline && it.State == PipelineStatus.Following);
            if (finding is not null && !isUndisturbed)
                continue;
            progress.Forget(it => it.Name is PipelineReports.Differs or Unverified && it != finding);
            if (finding is not null)
                progress.Find(finding with { Severity = Severity.Hint });
            progress.Update(report => report with { VerifiedAtMs = progress.NowMs });
            progress.Note("verification", finding?.Problem ?? "the target equals the source");
        }
    }

    private async Task<Finding?> VerifyAsync(CancellationToken cancellation)
    {
        try
        {
            var verdict = await new PipelineVerification(_host.Connectors, _policy.Pipeline)
            {
                TimeShare = VerifyingShare,
            }.RunAsync(repairs: false, cancellation);
            return verdict.IsEqual ? null : Finding.Wrong(PipelineReports.Differs, table: null,
                "a comparison has found that the target differs from the source",
                "run " + Remedy.Repair(_policy.Pipeline));
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested) // Each driver has its own exceptions.
        {
            return new Finding(Unverified, $"the comparison in the background failed: {e.Message}",
                "run " + Remedy.Command(RemedyCommand.Verify, _policy.Pipeline));
        }
    }

    private sealed record Packed(RunReport Report, string Text);
}
