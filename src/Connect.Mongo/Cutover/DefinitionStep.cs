using Millrace.Pipelines.Cutover;

namespace Millrace.Connect.Mongo.Cutover;

/// <summary>The options and indexes of the collections, and the views.</summary>
internal sealed class DefinitionStep(DatabasePair databases) : ICutoverStep
{
    private readonly OwnDefinitions _own = new(databases.Context.Target.Notes);

    public async Task<IReadOnlyList<Difference>> DifferencesAsync(CancellationToken cancellation) =>
        [.. (await FindAsync(it => it.Find(), cancellation)).Select(change => change.Difference)];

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
        // The way back must know the shared definitions before the application can change one.
        foreach (var pair in databases.Context.LeftAtTurn is null ? [] : await ReadAsync(cancellation))
        {
            foreach (var definition in new CollectionComparison(pair).Shared())
                await _own.AddAsync(pair.Name, definition, cancellation);
        }
        var changes = await FindAsync(it => it.Deactivation(), cancellation);
        foreach (var change in changes.Where(it => it.Subject.Repair != CutoverRepair.None))
        {
            if (await TryAsync(change, cancellation) is { } refusal)
                throw new ConnectorException(refusal.Problem, refusal.Cure);
        }
    }

    private async Task<IEnumerable<CollectionPair>> ReadAsync(CancellationToken cancellation) =>
        (await databases.ReadAsync(cancellation)).Where(pair => pair.Source.Type != ListedCollection.TimeSeries);

    /// <summary>A change that would remove a definition of the user's is left to the user.</summary>
    private async Task<List<CollectionChange>> FindAsync(
        Func<CollectionComparison, IEnumerable<CollectionChange>> find, CancellationToken cancellation)
    {
        var changes = new List<CollectionChange>();
        foreach (var change in (await ReadAsync(cancellation)).SelectMany(pair => find(new CollectionComparison(pair))))
        {
            var subject = change.Subject;
            if (subject.Repair != CutoverRepair.None && change.Removed is { ElementCount: > 0 } removed
                && !await _own.ContainsAsync(change.Collection, removed, cancellation))
                subject = subject with
                {
                    Detail = $"the target keeps its own {CollectionChange.TextOf(removed)}",
                    Repair = CutoverRepair.None,
                };
            changes.Add(change with { Subject = subject });
        }
        return changes;
    }

    /// <summary>Returns whether the phase had anything to do.</summary>
    private async Task<bool> RunAsync(CutoverRepair phase, CancellationToken cancellation)
    {
        var changes = (await FindAsync(it => it.Find(), cancellation)).FindAll(it => it.Subject.Repair == phase);
        foreach (var change in changes)
        {
            if (await TryAsync(change, cancellation) is { } refusal)
                databases.Context.Target.Found(refusal);
            else if (change.Created is { ElementCount: > 0 } created)
                await _own.AddAsync(change.Collection, created, cancellation);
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
