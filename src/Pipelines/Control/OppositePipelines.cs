using Millrace.Connect;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Status;

namespace Millrace.Pipelines.Control;

/// <summary>
/// Finds the pipelines whose source is a new pipeline's target. In a chain that is right. If their rows reach the new
/// pipeline's source, its URLs are probably swapped, and the copy would overwrite the original.
/// </summary>
internal sealed class OppositePipelines(IConnectors connectors, PipelineDefinition wanted)
{
    private const string FilledTarget = "target_not_empty";

    private readonly PipelineStates _states = new(connectors);

    private List<StoredPipeline> Stored => field ??=
        [.. _states.All().Select(it => new StoredPipeline(connectors, it)).Where(it => it.Sink.Count > 0)];

    /// <exception cref="ConnectorException">The new pipeline would close a circle for one of its tables.</exception>
    public void RequireNoCircle(PipelineRequest request, IReadOnlyList<SurveyedTable> tables)
    {
        var writesOtherTables = request.TargetSchema is not null || request.TablePrefix is not null
            || request.Rename.Count >= tables.Count;
        if (writesOtherTables || ReadersOf(wanted.Target).FirstOrDefault(
            it => Reads(it, tables) && ReachesSource(it, visited: [])) is not { } opposite)
            return;
        throw new ConnectorException(
            $"the target {wanted.Target.Address} is the source of pipeline {opposite.Name}, whose rows reach "
            + $"{wanted.Source.Address}, so this would overwrite the original with its copy",
            "check the order of the URLs: the source comes first. To move an application and copy back, run "
            + Remedy.Command(RemedyCommand.Cutover, opposite.Name, new CommandOption("--reverse"))
            + $". To restore the original from its copy, first pause or delete pipeline {opposite.Name}")
        {
            Code = "target_is_source",
        };
    }

    /// <summary>Replacing the rows must not be the first advice for a table of another pipeline's source.</summary>
    public Finding WithCaution(Finding finding) =>
        finding.Name == FilledTarget && ReadersOf(wanted.Target).FirstOrDefault() is { } reader
            ? finding with
            {
                Cure = $"this target is the source of pipeline {reader.Name}, so check the order of the URLs. If it "
                    + $"is right, {finding.Cure}",
            }
            : finding;

    private IEnumerable<StoredPipeline> ReadersOf(KnownDatabase database) =>
        Stored.Where(it => AreOne(it.Definition.Source, database));

    private bool ReachesSource(StoredPipeline pipeline, HashSet<string> visited) =>
        visited.Add(pipeline.Name) && Flows(pipeline) && (AreOne(pipeline.Definition.Target, wanted.Source)
            || ReadersOf(pipeline.Definition.Target).Any(next => ReachesSource(next, visited)));

    /// <summary>After a pause or a cutover, the other direction is a way back.</summary>
    private bool Flows(StoredPipeline pipeline) => pipeline.Status.State != PipelineStatus.Paused
        && _states.ReportsOf(pipeline.Name).Run is { CutoverId: null, IsCutoverStored: false };

    /// <summary>
    /// Schemas are ignored, because they differ between products. A pipeline that has just started names no tables yet.
    /// </summary>
    private static bool Reads(StoredPipeline pipeline, IReadOnlyList<SurveyedTable> tables) =>
        pipeline.Status.Tables.Count == 0 || pipeline.Status.Tables.Select(it => it.Name.Split('.')[^1])
            .Intersect(tables.Select(it => it.Names.FullName.Split('.')[^1]), StringComparer.OrdinalIgnoreCase).Any();

    /// <summary>Clones have one identity, so identities decide only if they tell the request's databases apart.
    /// </summary>
    private bool AreOne(KnownDatabase one, KnownDatabase other) =>
        one.Identity is not null && other.Identity is not null && wanted.Source.Identity != wanted.Target.Identity
            ? one.Identity == other.Identity
            : one.Address == other.Address;
}
