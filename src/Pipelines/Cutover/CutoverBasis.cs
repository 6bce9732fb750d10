using Millrace.Connect.Config;
using Millrace.Pipelines.Definitions;

namespace Millrace.Pipelines.Cutover;

/// <summary>What a cutover's evidence is about. Other commands can change it while the cutover runs. Pure.</summary>
/// <param name="RepairId">The last request that makes the pipeline copy tables; 0 for none.</param>
internal sealed record CutoverBasis(PipelineDefinition Definition, long RepairId)
{
    public static CutoverBasis Of(string pipeline, PipelineDefinition definition, IEnumerable<RepairRequest> repairs) =>
        new(definition, repairs.LastOrDefault(it => it.Concerns(pipeline))?.Id ?? 0);

    /// <summary>Why the evidence does not hold for the pipeline as it is now; null if it does.</summary>
    public string? ObstacleIn(CutoverBasis now)
    {
        if (!HasDatabasesOf(now.Definition) || !HasRowsOf(now.Definition))
            return "the pipeline was altered during the cutover. Run the cutover again";
        return now.RepairId > RepairId ? "a copy was requested during the cutover. Run the cutover again" : null;
    }

    private bool HasDatabasesOf(PipelineDefinition other) =>
        Definition.Source.Address == other.Source.Address && Definition.Target.Address == other.Target.Address;

    private bool HasRowsOf(PipelineDefinition other) =>
        PipelineDefinition.AreSame(Definition.Tables, other.Tables)
        && PipelineDefinition.AreSame(Definition.Exclude, other.Exclude)
        && PipelineDefinition.AreSame(Definition.Mask, other.Mask)
        && PipelineDefinition.AreSame(Definition.ExcludeColumns, other.ExcludeColumns)
        && Definition.Cast.SequenceEqual(other.Cast)
        && Definition.Rules.ToHashSet().SetEquals(other.Rules);
}

/// <summary>Ends a cutover's steps, because its <see cref="CutoverBasis"/> has changed.</summary>
internal sealed class OutdatedCutoverException(string obstacle) : Exception(obstacle);
