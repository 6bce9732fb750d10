using Millrace.Connect.Runtime;
using Millrace.Pipelines.Status;

namespace Millrace.Pipelines.Hosting;

/// <summary>Packs a run's report only when it has changed. Thread-safe.</summary>
internal sealed class PackedReport
{
    private Packed? _last;

    public string Of(RunReport report)
    {
        if (_last is not { } packed || !ReferenceEquals(packed.Report, report))
            _last = packed = new Packed(report, report.Pack());
        return packed.Text;
    }

    /// <summary>The report of the task that has a run.</summary>
    /// <param name="isLoaded">See <see cref="HostedRun.IsLoaded"/>.</param>
    public TaskReport OfTask(RunReport report, bool isLoaded)
    {
        var state = report.Phase switch
        {
            RunPhase.Failed => "FAILED",
            RunPhase.Retrying => "RESTARTING",
            _ => "RUNNING",
        };
        return new TaskReport(0, state, report.Problem)
        {
            Failure = report.Phase == RunPhase.Failed ? report.Failure : null,
            Written = report.Written,
            Retries = report.Retries,
            Detail = isLoaded ? Of(report) : null,
        };
    }

    private sealed record Packed(RunReport Report, string Text);
}
