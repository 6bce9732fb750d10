using Millrace.Pipelines.Cutover;
using Millrace.Pipelines.Verifying;

namespace Millrace.Web.Ui.Pipelines;

internal enum CutoverStep
{
    Comparing,
    AwaitingWriters,
    Completing,
}

/// <summary>How far one cutover has come. Owned by one circuit.</summary>
internal sealed class CutoverRun : IDisposable
{
    private readonly CancellationTokenSource _stop = new();

    public CancellationToken Stopped => _stop.Token;

    public CutoverStep Step { get; set; }

    public string Progress { get; private set; } = "Preparing the target.";

    public PipelineVerdict? Verdict { get; private set; }

    public void Take(CutoverEvent happened)
    {
        if (happened.BeginsPause)
            Step = CutoverStep.AwaitingWriters;
        if (happened.Progress is not { } line)
            Verdict = happened.Verdict;
        else if (Verdict is not null)
            Verdict = Verdict with { Report = [.. Verdict.Report, line] };
        else
            Progress = happened.BeginsPause ? "Waiting for the last changes." : line;
    }

    /// <summary>Takes the cutover back. After its verdict it validates constraints, which must not be cut short.
    /// </summary>
    public void Cancel()
    {
        if (Verdict is null)
            _stop.Cancel();
    }

    public void Dispose() => _stop.Dispose();
}
