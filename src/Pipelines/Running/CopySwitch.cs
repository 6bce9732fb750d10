using Millrace.Base;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Running;

/// <summary>Brings the copied tables and the followed ones to one position, around the load of one copy. Single use.
/// </summary>
/// <param name="at">The view's place in the journal.</param>
/// <param name="early">The plan's <see cref="EarlyMigrations"/>.</param>
internal sealed class CopySwitch(
    TargetCursor cursor, RetainedRows retained, ITableCopy copy, CopyPlan plan, JournalPosition at,
    List<ChangeEntry> early)
{
    private readonly JournalSearch _search = new(cursor.Parts, cursor.Progress);

    /// <summary>Whether the other tables continue from the view during the load.</summary>
    public bool OthersFollow { get; private set; }

    private HashSet<string> Overwritten => [.. copy.Overwritten.Where(it => !retained.IsRefused(it))];

    /// <summary>The copied tables for whose changes up to the view the copied rows do not stand.</summary>
    private HashSet<string> Replayed => cursor.Parts.Target.Abilities.OverwritesKeptTables ? [] : retained.Replayed;

    /// <summary>Before the load: lets the other tables continue, or reports why they wait.</summary>
    public async Task PrepareAsync(CopyStrategy strategy, CancellationToken cancellation)
    {
        Invariant.That(early.TrueForAll(change => change.Migration is not null));
        await CatchUpOverwrittenAsync(strategy.IsAtomic, cancellation);
        var keeping = Replayed.Union(Overwritten).Intersect(retained.WithUsersRows).ToHashSet();
        var others = strategy.OthersDuring(new BegunCopy
        {
            RunsBesideWrites = copy.RunsBesideWrites,
            AreOthersAtView = !cursor.State.MustStandStill && cursor.Position.Offset == at.Offset,
            SparesOthers = plan.SparesOthers,
            HasArchives = retained.Archives.Count > 0,
            KeepsUsersRows = keeping.Count > 0,
        });
        if (others.Standstill is { } reason)
        {
            var text = $"the other tables wait for the copy of {NameList.Of(plan.Names.Concat(plan.Gone))}, {reason}";
            if (plan.AtView.Tables.Keys.Any(plan.AtView.Follows))
                cursor.Progress.Update(report => report with { Standstill = text });
            return;
        }

        if (others.CatchUpFirst)
        {
            await cursor.WriteAsync(early, mayOverlap: false, cancellation);
            await CatchUpAsync(plan.Replays, Replayed, cancellation);
            cursor.State = plan.Flowing(at, keeping).WithWatermarks(plan.Names, copy.WatermarkOf);
            await cursor.MoveAsync(at, hasNewState: true, cancellation);
            await cursor.CommitAsync([], cancellation);
        }
        Invariant.That(!plan.Names.Any(cursor.State.TakesChangesOf));
        OthersFollow = true;
    }

    /// <summary>After the load: whichever is behind, the copied tables or the others, gets the changes in between.
    /// </summary>
    public async Task SwitchAsync(CancellationToken cancellation)
    {
        if (!OthersFollow)
            await cursor.WriteAsync(early, mayOverlap: false, cancellation);

        // DDL locks readers out until the commit, so it comes after the copied rows.
        var hasDdl = !OthersFollow && plan.Carried.Count > early.Count;
        if (!OthersFollow && (plan.AtView.CopiesAll is null || Replayed.Count > 0))
            await CatchUpAsync(it => !hasDdl && plan.Replays(it), Replayed, cancellation);
        await cursor.RequireWritableAsync([], cancellation);
        cursor.Progress.Await("the target to put the copied rows in place");
        await copy.SwitchAsync(cancellation);
        if (hasDdl)
            await CatchUpAsync(plan.Replays, copied: [], cancellation);
        cursor.State = plan.Switched(OthersFollow ? cursor.State : plan.AtView);
        Invariant.That(OthersFollow ? cursor.Position.Offset >= at.Offset : cursor.Position.Offset <= at.Offset);
        if (!OthersFollow)
        {
            await cursor.MoveAsync(at, hasNewState: true, cancellation);
            return;
        }
        var copied = plan.Names.ToHashSet();
        await foreach (var rows in _search.RowsAsync(at, cursor.Position, copied.Contains, cancellation))
            await cursor.WriteAsync(rows, mayOverlap: false, cancellation);
    }

    /// <summary>The commits keep the old position, at which the tables are due, so a crash repeats this.</summary>
    private async Task CatchUpOverwrittenAsync(bool isAtomic, CancellationToken cancellation)
    {
        var tables = Overwritten;
        if (tables.Count == 0)
            return;
        try
        {
            await foreach (var rows in _search.RowsAsync(cursor.Position, at, tables.Contains, cancellation))
                await cursor.StoreAsync(rows, isAtomic, cancellation);
        }
        catch (TableRefusedException refused) when (refused.Remedy is null && tables.Contains(refused.Table))
        {
            throw retained.Skip(refused);
        }
    }

    /// <param name="isFollowed">Whether a table gets its rows' changes and its migrations.</param>
    /// <param name="copied">The tables that get only their rows' changes.</param>
    private async Task CatchUpAsync(
        Func<string, bool> isFollowed, HashSet<string> copied, CancellationToken cancellation)
    {
        try
        {
            await foreach (var entries in _search.ReadAsync(cursor.Position, at, JournalContent.Rows, cancellation))
            {
                var changes = entries.OfType<ChangeEntry>().Where(it => it.Table is { FullName: var name }
                    && (isFollowed(name) || (it.Migration is null && copied.Contains(name))) && !IsEarly(it));
                await cursor.WriteAsync([.. changes], mayOverlap: false, cancellation);
            }
        }
        catch (TableRefusedException refused) when (copied.Contains(refused.Table))
        {
            throw retained.Skip(refused);
        }
    }

    private bool IsEarly(ChangeEntry change) => change.Migration is not null
        && early.Select(it => it.Offset).Contains(change.Offset);
}
