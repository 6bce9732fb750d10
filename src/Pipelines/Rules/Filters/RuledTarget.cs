using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Filters;

/// <summary>
/// Applies a pipeline's row filters before any target, and guards its names. Whatever may not fit the rules is left to
/// a copy, which checks the source as it is by then, so a user's change of either ends a stop.
/// </summary>
internal sealed class RuledTarget(ITarget target, TableRules rules, TargetContext context) : ITarget
{
    private readonly FilteredChanges _filtered = new(target, context.Found);
    private readonly RuleGuard _guard = new(rules, context.Config.Name);
    private readonly HashSet<string> _seen = [];

    public bool AwaitsCopy => target.AwaitsCopy;

    public bool MayBeOwn => target.MayBeOwn;

    public TargetAbilities Abilities => target.Abilities;

    public JournalPosition? Durable => target.Durable;

    public Task WriteAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation) =>
        WatchAsync(target.WriteAsync(Apply(changes), cancellation));

    public Task BeginWriteAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation) =>
        WatchAsync(target.BeginWriteAsync(Apply(changes), cancellation));

    public Task CommitAsync(
        IReadOnlyList<ChangeEntry> changes, JournalPosition position, string? state, CancellationToken cancellation) =>
        WatchAsync(target.CommitAsync(Apply(changes), position, state, cancellation));

    public async Task<ITableCopy> BeginCopyAsync(CopyOrder order, CancellationToken cancellation)
    {
        var filters = await _guard.CheckAsync(order, cancellation);
        var filtered = filters.Count == 0 ? order : order with
        {
            View = new FilteredView(order.View, filters),
            Filters = filters,
            ChangesOf = (table, token) => order.ChangesOf(table, token).Select(changes => Apply(changes)),
        };
        return await target.BeginCopyAsync(filtered, cancellation);
    }

    public Task<Checkpoint?> ClaimAsync(CancellationToken cancellation) => target.ClaimAsync(cancellation);

    public Task<bool> MayWriteWhileActiveAsync(CancellationToken cancellation) =>
        target.MayWriteWhileActiveAsync(cancellation);

    public IReadOnlyList<ChangeEntry> TakeWritten(IReadOnlyList<ChangeEntry> given) => target.TakeWritten(given);

    public CopyReason? CopyReasonAfter(Migration migration) => target.CopyReasonAfter(migration)
        ?? (target is IFilteredHistory && rules.All.ContainsKey(migration.Table.FullName)
            && Concerns(rules, migration, (migration.Before ?? migration.Table).FullName)
            ? CopyReasons.ConcernsFilter : null);

    public Precedence PrecedenceOf(Migration migration) =>
        Concerns(rules, migration, (migration.Before ?? migration.Table).FullName)
            ? Precedence.None : target.PrecedenceOf(migration);

    public Task<IReadOnlyList<IReadOnlyList<string>>> LinkedAsync(
        IReadOnlyList<JournalTable> tables, IReadOnlyList<TableRule> former, CancellationToken cancellation) =>
        target.LinkedAsync(tables, former, cancellation);

    public Task<IReadOnlyList<string>> LostAsync(IReadOnlyList<JournalTable> tables, CancellationToken cancellation) =>
        target.LostAsync(tables, cancellation);

    public CopyReason? CopyReasonOf(string table) => target.CopyReasonOf(table);

    public bool IsHalfAltered(string table) => target.IsHalfAltered(table);

    public Task<string?> ActivityAsync(CancellationToken cancellation) => target.ActivityAsync(cancellation);

    public ValueTask DisposeAsync() => target.DisposeAsync();

    private async Task WatchAsync(Task writing)
    {
        try
        {
            await writing;
        }
        catch (TableRefusedException e) when (e.Remedy is null && _filtered.PartlyWritten.Contains(e.Table))
        {
            throw _filtered.NeedsCopy(e.Table);
        }
    }

    private List<ChangeEntry> Apply(IReadOnlyList<ChangeEntry> changes) =>
        [.. changes.Select(Apply).OfType<ChangeEntry>()];

    private ChangeEntry? Apply(ChangeEntry change)
    {
        if (change.Table is not { FullName: var name } table)
            return change;
        if (_seen.Add(name) && _guard.CollisionOf(table) is { } collision)
            throw Abilities.KeepsHistory ? collision : TableRefusedException.CopyOf(
                change.Migration?.Before?.FullName ?? name, CopyReasons.NameTaken.Because(collision.Message));
        if (change.Migration is { } migration)
            return change with { Migration = Apply(migration) };
        return rules.FilterOf(name) is { } filter ? _filtered.Apply(name, filter, change) : change;
    }

    private Migration Apply(Migration migration)
    {
        if (migration.After is not { } table)
            return migration;
        var former = (migration.Before ?? table).FullName;

        // Such a target gets each change even before a copy.
        if (Abilities.KeepsHistory)
            _guard.RequireKept(former, table.FullName);
        else if (Concerns(rules, migration, former))
            throw TableRefusedException.CopyOf(former, CopyReasons.ConcernsFilter);
        foreach (var warning in rules.LeftOutOf(table))
            context.Found(warning);
        return !table.AllParts.Any(rules.IsLeftOut) ? migration : migration with
        {
            After = table with { Parts = [.. table.AllParts.Where(part => !rules.IsLeftOut(part))] },
        };
    }

    /// <summary>Whether a migration may not fit the rules, so that it is left to a copy.</summary>
    public static bool Concerns(TableRules rules, Migration migration, string former)
    {
        var hasRule = rules.All.ContainsKey(former) || rules.All.ContainsKey(migration.Table.FullName);
        return rules.FilterOf(former) is { } filter
            ? CheapestStep.ConcernsRules(migration, hasRule, column => filter.Columns.Any(it => it.MayBe(column)))
            : CheapestStep.ConcernsRules(migration, hasRule, isTested: null);
    }
}
