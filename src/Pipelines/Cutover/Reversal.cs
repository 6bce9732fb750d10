using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Pipelines.Verifying;

namespace Millrace.Pipelines.Cutover;

/// <summary>
/// Turns the direction between two equal databases that nothing writes. Invariants:
/// 1. At least one of the two pipelines has a mark, so no change returns to its origin.
/// 2. The opposite pipeline's position is after the cutover's last write to the new database, and before the verdict.
/// </summary>
/// <param name="name">The opposite pipeline, whose capture runs and whose sink is paused.</param>
internal sealed class Reversal(OpenPipeline pipeline, string name, CutoverReport report)
{
    /// <summary>Makes the old database a passive target that has every change. It can still be rolled back.</summary>
    public async Task<CutoverMark> TurnAsync(CutoverMark held, CancellationToken cancellation)
    {
        using var opposite = await OpenPipeline.OpenAsync(pipeline.Connectors, name, cancellation);
        var mark = held with { Stage = CutoverStage.Reversing, Opposite = name };
        await pipeline.WriteMarkAsync(mark, cancellation);
        await pipeline.PauseAsync();

        // What an earlier run has stored describes the tables of that time.
        await opposite.SetSafeAsync(false, cancellation);
        var factory = (ITargetFactory)opposite.Sink;
        await factory.ForgetAsync(opposite.Context.Config, cancellation);
        await using var target = await factory.OpenTargetAsync(opposite.Context with { IsActive = true }, cancellation)
            ?? throw new InvalidOperationException($"the target of pipeline {name} keeps no position");
        await target.ClaimAsync(cancellation);
        await using var phase = await CutoverPhase.OpenAsync(opposite, report, cancellation, isTurn: true);
        await phase.DeactivateAsync(cancellation);
        var position = await opposite.CapturedAsync(cancellation);
        var state = phase.Tables.Aggregate(
            await StateAtAsync(opposite, position, cancellation), (known, table) => known.Meet(table.Names));
        await target.CommitAsync([], position, StoredJson.Write(state), cancellation);
        return mark;
    }

    /// <summary>The turn leaves a trigger on that the user has accepted as missing in the new database.</summary>
    public async Task<Finding?> FindTriggerAsync(CancellationToken cancellation)
    {
        using var opposite = await OpenPipeline.OpenAsync(pipeline.Connectors, name, cancellation);
        var (config, capture, _) = opposite.Context;
        var tables = await new SourceSurvey(pipeline.Connectors.Plugins, capture).TablesAsync(cancellation);
        var plan = await new TargetChecks(pipeline.Connectors, opposite.Stored.Pair, config)
            .PlanAsync(capture, tables, adopts: true, cancellation);
        return plan.Findings.Find(finding => finding.Name == "target_trigger");
    }

    public async Task StartAsync(CutoverMark reversing, CancellationToken cancellation)
    {
        using var opposite = await OpenPipeline.OpenAsync(pipeline.Connectors, name, cancellation);
        await pipeline.WriteMarkAsync(reversing with { Stage = CutoverStage.Reversed, IsSafe = true }, cancellation);
        await opposite.RestartAsync(mark: null, CancellationToken.None);
        AddLine();
    }

    /// <summary>Completes a cutover that has turned the direction, and compares in the new one.</summary>
    public async Task<PipelineVerdict> RepeatAsync(CancellationToken cancellation)
    {
        using var opposite = await OpenPipeline.OpenAsync(pipeline.Connectors, name, cancellation);
        var mark = await opposite.ReadMarkAsync(cancellation);
        if (mark is { Stage: not CutoverStage.Standby })
            return report.Refused($"a cutover of pipeline {name} has led back to the source since");
        if (mark is not null || opposite.Reports.Status.State == Status.PipelineStatus.Paused)
            await opposite.RestartAsync(mark: null, cancellation);
        var verdict = await new PipelineVerification(pipeline.Connectors, name).RunAsync(repairs: false, cancellation);
        report.Add(verdict.Report);
        AddLine();
        return verdict.IsEqual ? report.Safe("It is safe to switch: both databases have the same rows.")
            : report.Refused("the databases differ, as when the old one is written after the cutover");
    }

    private static async Task<TargetState> StateAtAsync(
        OpenPipeline opposite, JournalPosition position, CancellationToken cancellation)
    {
        var captured = await opposite.Journal.StateAtAsync(position, cancellation);
        return new TargetState
        {
            HasCopied = true,
            Rules = opposite.Stored.Definition.Rules,
            Casts = opposite.Stored.Definition.Cast,
            RepairId = RepairRequest.AllOf(opposite.Context.Capture.Given).LastOrDefault()?.Id ?? 0,
            SourceState = captured is null ? null : StoredJson.Pack(captured),
        };
    }

    private void AddLine() => report.Add($"pipeline {name} now writes each change of the new database to the old one, "
        + $"and {pipeline.Name} stays paused. To move back, run 'millrace pipeline cutover {name}'");
}
