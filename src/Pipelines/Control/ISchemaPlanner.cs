using Millrace.Connect.Config;
using Millrace.Connect.Copying;

namespace Millrace.Pipelines.Control;

/// <summary>A sink that gives its target the definitions of a source's tables. Failures are a ConnectorException.
/// </summary>
internal interface ISchemaPlanner
{
    /// <summary>Returns what the first copy would create, and checks the target. It changes nothing.</summary>
    /// <param name="adopts">Whether the target's tables may have rows, and other definitions.</param>
    Task<SchemaPlan> PlanAsync(ConnectorConfig sink, ConnectorConfig capture, IReadOnlyList<DescribedTable> tables,
        bool adopts, CancellationToken cancellation);

    /// <summary>Moves the target's sequences to the source's values. Returns null if it has none of them.</summary>
    Task<AdvancedSequences?> AdvanceSequencesAsync(
        ConnectorConfig sink, ConnectorConfig capture, ICopyView view, CancellationToken cancellation) =>
        Task.FromResult<AdvancedSequences?>(null);
}
