using Millrace.Pipelines.Cutover;

namespace Millrace.Connect.Mongo.Cutover;

/// <summary>The options and indexes of the collections, and the views.</summary>
internal sealed class DefinitionStep(DatabasePair databases) : ICutoverStep
{
    public async Task<IReadOnlyList<Difference>> DifferencesAsync(CancellationToken cancellation) =>
        [.. (await ReadAsync(cancellation)).SelectMany(it => it.Find()).Select(change => change.Difference)];

    /// <summary>The second round gives the new collections their indexes.</summary>
    public async Task PrepareAsync(CancellationToken cancellation)
    {
        if (await RunAsync(CutoverRepair.Prepare, cancellation))
            await RunAsync(CutoverRepair.Prepare, cancellation);
    }

    public Task CompleteAsync(CancellationToken cancellation) =>
        databases.Context.Target.IsActive ? Task.CompletedTask : PrepareAsync(cancellation);

    public Task ActivateAsync(CancellationToken cancellation) => RunAsync(CutoverRepair.Activate, cancellation);

    public async Task DeactivateAsync(CancellationToken cancellation)
    {
        foreach (var change in (await ReadAsync(cancellation)).SelectMany(it => it.Deactivation()))
        {
            if (await TryAsync(change, cancellation) is { } refusal)
                throw new ConnectorException(refusal.Problem, refusal.Cure);
        }
    }

    private async Task<IEnumerable<CollectionComparison>> ReadAsync(CancellationToken cancellation) =>
        (await databases.ReadAsync(cancellation)).Where(pair => pair.Source.Type != ListedCollection.TimeSeries)
            .Select(pair => new CollectionComparison(pair));

    /// <summary>Returns whether the phase had anything to do.</summary>
    private async Task<bool> RunAsync(CutoverRepair phase, CancellationToken cancellation)
    {
        var changes = (await ReadAsync(cancellation)).SelectMany(it => it.Find())
            .Where(change => change.Subject.Repair == phase).ToList();
        foreach (var change in changes)
        {
            if (await TryAsync(change, cancellation) is { } refusal)
                databases.Context.Target.Found(refusal);
        }
        return changes.Count > 0;
    }

    private async Task<Finding?> TryAsync(CollectionChange change, CancellationToken cancellation)
    {
        var refusal = await databases.TryAsync(change.Commands, cancellation);
        return refusal is null || change.Fallback is [] ? refusal
            : await databases.TryAsync(change.Fallback, cancellation);
    }
}
