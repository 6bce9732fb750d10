using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Running;

/// <summary>
/// One attempt to give tables the defaults, indexes and constraints that their migrations have left out. It is a copy
/// that reads no row, so the target gets the definitions that any copy would give it. Single use. Invariant: the
/// journal has no migration between the target's position and the view whose definitions the target gets.
/// </summary>
internal sealed class DefinitionRound(TargetCursor cursor)
{
    private readonly RunParts _parts = cursor.Parts;
    private readonly RunProgress _progress = cursor.Progress;
    private readonly JournalSearch _search = new(cursor.Parts, cursor.Progress);

    /// <summary>If it needs a later view, it follows the journal for a while instead.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        try
        {
            // No view is open while the target catches up with a backlog.
            await FollowMigrationsAsync(await _search.AwaitCaptureAsync(cancellation), cancellation);
            await using var copy = cursor.State.NeedsCopy ? null : await TryBeginAsync(cancellation);
            if (copy is not null)
                await FinishAsync(copy, cancellation);
        }
        finally
        {
            _progress.EndCopy();
        }
    }

    private async Task<ITableCopy?> TryBeginAsync(CancellationToken cancellation)
    {
        var before = await _search.AwaitCaptureAsync(cancellation);
        _progress.Await("the source to open a snapshot");
        await using (var view = await new SnapshotWait(cursor, FollowAsync).OpenAsync(
            token => _parts.Source.OpenViewAsync(readers: 1, before.Source, token), before, cancellation))
        {
            if (await TryReachAsync(view, before, cancellation))
                return await BeginAsync(view, cancellation);
        }

        var end = await _search.AwaitCaptureAsync(cancellation);
        await FollowAsync(end with { Offset = end.Offset + 1 }, cancellation);
        return null;
    }

    /// <summary>Returns whether the target has followed all migrations that the view shows, and no other.</summary>
    private async Task<bool> TryReachAsync(ISourceSnapshot view, JournalPosition before, CancellationToken cancellation)
    {
        if (await _search.FindAsync(view.Position, before, cancellation) is not { } at
            || !IsAhead(at))
            return false;
        cursor.RequireSameEra(at);
        if (await _parts.IsOutdated(cancellation))
            throw new OutdatedSessionException();
        await FollowMigrationsAsync(at, cancellation);
        return !cursor.State.NeedsCopy && await view.AgreesAsync(
            await _parts.Journal.StateAtAsync(at, cancellation), [.. cursor.State.LackingDetails], cancellation);
    }

    private async Task<ITableCopy> BeginAsync(ISourceSnapshot view, CancellationToken cancellation)
    {
        var state = cursor.State;
        var tables = view.Tables.IntersectBy(state.LackingDetails, table => table.Names.FullName)
            .Select(table => table with { Parts = [] });
        _progress.Await("the databases to describe their tables");
        var order = new CopyOrder(view, await view.DescribeAsync([.. tables], cancellation), _progress)
        {
            Era = cursor.Position.Era,
            Current = state.Tables.Keys.Where(state.Follows).ToHashSet(),
            Of = _ => new TableOrder { KeepsExtraRows = true, ReportsExtraRows = false },
        };
        _progress.Await("the target to create and alter its tables");
        return await _parts.Target.BeginCopyAsync(order, cancellation);
    }

    private async Task FinishAsync(ITableCopy copy, CancellationToken cancellation)
    {
        await copy.StageAsync(cancellation);
        await copy.SwitchAsync(cancellation);
        await cursor.CommitAsync([], cancellation);
        _progress.Await("the target to create indexes and constraints");
        await copy.FinishAsync(cancellation);
        cursor.State = cursor.State.Change(cursor.State.LackingDetails, table => table with { LacksDetails = false });
        await cursor.CommitAsync([], cancellation);
        _progress.Enter(RunPhase.Following);
    }

    /// <summary>Stops at the last migration before a position, because later rows may need its constraints gone.
    /// </summary>
    private async Task FollowMigrationsAsync(JournalPosition end, CancellationToken cancellation)
    {
        if (!IsAhead(end))
            return;
        var (last, hasMigration) = (cursor.Position, false);
        await foreach (var entries in _search.ReadAsync(last, end, JournalContent.Definitions, cancellation))
        {
            foreach (var entry in entries)
            {
                if (hasMigration && entry is CommitEntry commit)
                    last = commit.Position;
                hasMigration = entry is not CommitEntry;
            }
        }
        await FollowAsync(last, cancellation);
    }

    private bool IsAhead(JournalPosition position) =>
        position.Journal == cursor.Position.Journal && position.Offset >= cursor.Position.Offset;

    private Task FollowAsync(JournalPosition end, CancellationToken cancellation) => cursor.State.NeedsCopy
        ? Task.CompletedTask
        : new Follower(cursor) { EndsAt = at => at.Offset >= end.Offset, EndsIn = state => state.NeedsCopy }
            .RunAsync(cancellation);
}
