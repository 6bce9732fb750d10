using Millrace.Connect;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Targets;
using Millrace.Pipelines.Verifying;

namespace Millrace.Pipelines.Cutover;

/// <summary>Turns the direction between two equal databases that nothing writes.</summary>
/// <param name="name">The opposite pipeline, whose capture runs and whose sink is paused.</param>
internal sealed class Reversal(OpenPipeline pipeline, string name, CutoverReport report)
{
    /// <inheritdoc cref="CutoverPlanner.Turn"/>
    public async Task<CutoverMark> TurnAsync(CutoverMark held, CancellationToken cancellation)
    {
        var mark = held with { Stage = CutoverStage.Reversing, Opposite = name };
        await new Activation(pipeline, report).RunAsync(CutoverPlanner.Turn(mark), cancellation);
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
        await new Activation(pipeline, report).RunAsync(CutoverPlanner.Reverse(reversing), cancellation);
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

    private void AddLine() => report.AddRemedy(
        $"pipeline {name} now writes each change of the new database to the old one, and {pipeline.Name} stays paused. "
        + "To move back, run " + Remedy.Command(RemedyCommand.Cutover, name));
}
