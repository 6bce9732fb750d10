using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Cutover;

/// <summary>
/// Turns a target's effects on, and takes that back. Invariants:
/// 1. While an effect may be on, the pipeline has a mark, and no session without it can commit.
/// 2. The mark is stored before each change that it describes, so it says what a killed cutover may have done.
/// 3. Only the user makes a target passive that was called safe.
/// </summary>
internal sealed class Activation(OpenPipeline pipeline, CutoverReport report)
{
    /// <summary>From now on the pipeline stops rather than change its target.</summary>
    public async Task<CutoverMark> HoldAsync(CancellationToken cancellation)
    {
        if (await pipeline.ReadMarkAsync(cancellation) is { } held)
            return held;
        var isSafe = await pipeline.MayBeInUseAsync(cancellation);
        var mark = new CutoverMark(Guid.NewGuid(), CutoverStage.Activated) { IsSafe = isSafe };
        await pipeline.RestartAsync(mark, cancellation);
        return mark;
    }

    /// <summary>Takes back what a cutover has done that has not reached its verdict.</summary>
    public async Task RollBackAsync(CancellationToken cancellation)
    {
        if (await pipeline.ReadMarkAsync(cancellation)
            is ({ Stage: CutoverStage.Reversing } or { Stage: CutoverStage.Activated, IsSafe: false }) and var mark)
            await TakeBackAsync(mark, cancellation);
    }

    public async Task UndoAsync(CancellationToken cancellation)
    {
        if (await pipeline.ReadMarkAsync(cancellation) is { Stage: CutoverStage.Reversed or CutoverStage.Standby } mark)
            throw mark.RefusalOf(pipeline.Name);
        await pipeline.SetSafeAsync(false, cancellation);
        await RollBackAsync(cancellation);
    }

    private async Task TakeBackAsync(CutoverMark mark, CancellationToken cancellation)
    {
        if (mark.Opposite is { } name && pipeline.Connectors.Properties(name) is not null)
        {
            using var opposite = await OpenPipeline.OpenAsync(pipeline.Connectors, name, cancellation);
            await using var source = await CutoverPhase.OpenAsync(opposite, report, cancellation);
            await source.RunAsync(step => step.ActivateAsync(cancellation));
            await source.RunAsync(step => step.FinishAsync(cancellation));
            report.Add((await source.DifferencesAsync(cancellation)).Where(it => it.Repair == CutoverRepair.Activate)
                .Select(it => $"warning: {it.Kind} {it.Name} is still off in the source. Fix: run {it.Statement}"));
        }
        mark = mark with { Stage = CutoverStage.Activated, Opposite = null };
        await pipeline.WriteMarkAsync(mark, cancellation);
        if (!mark.IsSafe)
        {
            await using var target = await CutoverPhase.OpenAsync(pipeline, report, cancellation);
            await target.DeactivateAsync(cancellation);
        }
        await pipeline.RestartAsync(mark.IsSafe ? mark : null, cancellation);
    }
}
