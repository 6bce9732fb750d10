using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>
/// Applies --pseudonym and --allow-columns before all other rules of any target.
/// Invariant: no change, copy, migration or state that it passes on has a hidden value, so no error of the target
/// can quote one.
/// </summary>
internal sealed class PseudonymTarget(
    ITarget target, PseudonymRules rules, PseudonymKey key, SourceScheme source, string pipeline) : ITarget
{
    private readonly PseudonymEvents _events = new(rules, key);
    private readonly PseudonymGuard _guard = new(rules, pipeline);
    private readonly StoredDefinitions _definitions = new(rules, source);

    public bool AwaitsCopy => target.AwaitsCopy;

    public bool MayBeOwn => target.MayBeOwn;

    public TargetAbilities Abilities => target.Abilities;

    public JournalPosition? Durable => target.Durable;

    public async Task<Checkpoint?> ClaimAsync(CancellationToken cancellation)
    {
        var stored = await target.ClaimAsync(cancellation);
        if (stored is not null)
            _guard.Known.AddRange(TargetState.Parse(stored.State).Pseudonyms?.Tables ?? []);
        return stored;
    }

    public Task WriteAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation) =>
        target.WriteAsync([.. changes.Select(Apply)], cancellation);

    public Task BeginWriteAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation) =>
        target.BeginWriteAsync([.. changes.Select(Apply)], cancellation);

    public Task CommitAsync(
        IReadOnlyList<ChangeEntry> changes, JournalPosition position, string? state, CancellationToken cancellation)
    {
        var events = changes.Select(Apply).ToList();
        var stored = state is null ? null : _definitions.Apply(state, _guard.Known);
        return target.CommitAsync(events, position, stored, cancellation);
    }

    public CopyReason? CopyReasonAfter(Migration migration) =>
        rules.Rewrites(migration) ? CopyReasons.ConcernsHiddenColumns : target.CopyReasonAfter(rules.Apply(migration));

    public Precedence PrecedenceOf(Migration migration) =>
        rules.Concerns(migration.Before) || rules.Concerns(migration.After)
            ? Precedence.None : target.PrecedenceOf(migration);

    public Task<ITableCopy> BeginCopyAsync(CopyOrder order, CancellationToken cancellation)
    {
        _guard.Require(order);
        var tables = order.Tables.Select(table => rules.Apply(table)).ToList();
        var clear = tables.Where(it => !it.HasPseudonyms).Select(it => it.Table.Names.FullName).ToHashSet();

        // Watermarks and bounds are values of the source.
        var shown = order with
        {
            View = new PseudonymView(order.View, rules, key, clear),
            Tables = tables,
            Missed = [.. order.Missed.Select(migration => rules.Apply(migration))],
            Limit = order.Limit is { } limit
                ? limit with { Tables = limit.Tables.Where(it => clear.Contains(it.Key)).ToDictionary() } : null,
            BoundsOf = table => clear.Contains(table) ? order.BoundsOf(table) : null,
            AddedColumnsOf = table => [.. order.AddedColumnsOf(table).Where(it => !rules.Excludes(table, it))],
            ChangesOf = (table, token) => Rewritten(order.ChangesOf(table, token)),
            IsOnlyBehind = table => order.IsOnlyBehind(table) && clear.Contains(table),
            KeepsValues = (table, column) => order.KeepsValues(table, column) && !rules.Hides(table, column),
        };
        return target.BeginCopyAsync(shown, cancellation);
    }

    public IReadOnlyList<ChangeEntry> TakeWritten(IReadOnlyList<ChangeEntry> given) => target.TakeWritten(given);

    public Task<IReadOnlyList<IReadOnlyList<string>>> LinkedAsync(
        IReadOnlyList<JournalTable> tables, IReadOnlyList<TableRule> former, CancellationToken cancellation) =>
        target.LinkedAsync(tables, former, cancellation);

    public Task<IReadOnlyList<string>> LostAsync(IReadOnlyList<JournalTable> tables, CancellationToken cancellation) =>
        target.LostAsync(tables, cancellation);

    public CopyReason? CopyReasonOf(string table) => target.CopyReasonOf(table);

    public bool IsHalfAltered(string table) => target.IsHalfAltered(table);

    public Task<string?> ActivityAsync(CancellationToken cancellation) => target.ActivityAsync(cancellation);

    public ValueTask DisposeAsync() => target.DisposeAsync();

    private IAsyncEnumerable<List<ChangeEntry>> Rewritten(IAsyncEnumerable<List<ChangeEntry>> reads)
    {
        var events = new PseudonymEvents(rules, key);
        return reads.Select(changes => changes.ConvertAll(change => events.Apply(change)));
    }

    /// <summary>A copy checks the source as it is by then. A history gets each change even before a copy.</summary>
    private ChangeEntry Apply(ChangeEntry change)
    {
        if (change.Migration is { } migration)
        {
            var refusal = _guard.Check(migration);
            if (!Abilities.KeepsHistory && (refusal is not null || rules.Rewrites(migration)))
                throw TableRefusedException.CopyOf(
                    (migration.Before ?? migration.Table).FullName, CopyReasons.ConcernsHiddenColumns);
            if (refusal is not null)
                throw refusal;
        }

        return _events.Apply(change);
    }
}
