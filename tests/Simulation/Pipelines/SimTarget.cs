using System.Collections.Immutable;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Simulation.Pipelines;

/// <summary>What a target has committed.</summary>
internal sealed record SimDisk(ImmutableSortedDictionary<string, long> Tables, Checkpoint? Checkpoint);

/// <summary>A session with a target that has transactions, and that refuses a row now and then.</summary>
internal sealed class SimTarget(PipelineWorld world) : ITarget
{
    private SimDisk _claimed = world.Disk;
    private ImmutableSortedDictionary<string, long> _open = world.Disk.Tables;

    /// <summary>The last write that was only begun, whose error the next call gets; null after a commit.</summary>
    private Task? _begun;

    public TargetAbilities Abilities { get; } = new()
    {
        RollsBack = true,
        ComparesRows = world.ComparesRows,
        WritesAhead = true,
        CopiesAtomically = world.CopiesAtomically,
    };

    public JournalPosition? Durable => _claimed.Checkpoint?.Position;

    public Task<Checkpoint?> ClaimAsync(CancellationToken cancellation) => world.Call(() => _claimed.Checkpoint);

    public async Task WriteAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation)
    {
        await (_begun ?? Task.CompletedTask);
        await world.Call(() => _open = changes.Aggregate(_open, Apply));
    }

    public async Task BeginWriteAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation)
    {
        await (_begun ?? Task.CompletedTask);
        _begun = WriteAsync(changes, cancellation);
        await Task.WhenAny(_begun);
    }

    public async Task CommitAsync(
        IReadOnlyList<ChangeEntry> changes, JournalPosition position, string? state, CancellationToken cancellation)
    {
        await WriteAsync(changes, cancellation);
        _begun = null;
        if (world.Bug == PipelineBug.PositionCommitsLater && _claimed.Checkpoint is not null)
            await StoreAsync(_claimed with { Tables = _open });
        await StoreAsync(new(_open, new(position, state ?? _claimed.Checkpoint!.State)));
    }

    public CopyReason? CopyReasonAfter(Migration migration) =>
        migration.IsBackfilled && world.Bug != PipelineBug.RewriteIsIgnored ? CopyReasons.ChangedRows : null;

    /// <summary>Like a real target, it commits its DDL before it loads rows, unless the copy is atomic.</summary>
    public async Task<ITableCopy> BeginCopyAsync(CopyOrder order, CancellationToken cancellation)
    {
        Assert.Null(_begun);
        var names = order.Tables.Select(table => table.Table.Names.FullName).ToList();

        // Each of the model's migrations changes the rows, although its definitions do not show that.
        if (order.Partial.Intersect(order.Missed.Select(it => it.Table.FullName)).FirstOrDefault() is { } migrated)
            throw TableRefusedException.CopyFirst(migrated, CopyReasons.LeftToCopy);
        var renamed = order.Missed.Where(it => it.RenamesTable).Select(it => it.Before!.FullName);
        _open = _open.RemoveRange(renamed.Except(order.Current).Concat(order.Dropped.Select(it => it.FullName)))
            .SetItems(names.Except(_open.Keys).Select(name => KeyValuePair.Create(name, -1L)));
        if (!order.IsAtomic || world.Bug == PipelineBug.AtomicCopyCommitsItsDdl)
            await StoreAsync(_claimed with { Tables = _open });
        return new Copy(this, world, names, order);
    }

    public ValueTask DisposeAsync() => default;

    /// <summary>The answer can be lost after the commit.</summary>
    private Task<bool> StoreAsync(SimDisk disk)
    {
        if (!ReferenceEquals(world.Disk, _claimed))
            throw new IOException("the target has another checkpoint");
        world.Store(_claimed = disk);
        return world.Call(() => true);
    }

    private ImmutableSortedDictionary<string, long> Apply(
        ImmutableSortedDictionary<string, long> tables, ChangeEntry change)
    {
        var name = change.Table!.FullName;
        var before = change.Migration is null ? name : change.Migration.Before?.FullName;
        if ((before is not null && !tables.ContainsKey(before)) || world.Strikes(oneIn: 150))
            throw new TableRefusedException(before ?? name, "refused");
        if (change.Migration is not null && world.RefusesMigrations)
            throw new TableRefusedException(name, "refused") { IsOfMigration = true };
        var rows = SimSource.Changed(before is null ? 0 : tables[before], change.Record.Offset);
        return change.Migration is { After: null }
            ? tables.Remove(name)
            : tables.Remove(before ?? "").SetItem(name, rows);
    }

    private sealed class Copy(SimTarget target, PipelineWorld world, List<string> names, CopyOrder order) : ITableCopy
    {
        public bool RunsBesideWrites => true;

        public bool IsDivisible => true;

        public async Task StageAsync(CancellationToken cancellation)
        {
            (var interruption, world.Interruption) = (world.Interruption, null);
            interruption?.Invoke(order.Progress);
            if (names.Count > 0 && world.Strikes(oneIn: 10))
                throw new TableRefusedException(names[world.Below(names.Count)], "refused");
            await world.AfterAsync(world.Script is null ? world.Below(2000) : 1500 * names.Count);
            cancellation.ThrowIfCancellationRequested();
        }

        public Task SwitchAsync(CancellationToken cancellation)
        {
            if (names.Find(it => order.Of(it).AsksBeforeDeleting && !order.Of(it).KeepsExtraRows) is { } asked)
            {
                world.Asked.Add(asked);
                throw new TableRefusedException(asked, "it has extra rows");
            }
            var rows = world.Bug == PipelineBug.CopyReadsOutsideItsView ? world.Source.Tables
                : world.Source.TablesAt(order.View.Position);
            foreach (var name in order.Partial.Where(rows.ContainsKey).ToList())
            {
                var others = target._open[name] & ~SimSource.Partition;
                rows = rows.SetItem(name, others | (rows[name] & SimSource.Partition));
            }
            world.Kept.AddRange(names.Where(it => order.Of(it).KeepsExtraRows).Where(
                name => rows.Contains(KeyValuePair.Create(name, target._open.GetValueOrDefault(name)))));
            world.Copies.Add(string.Join(' ', names.Except(order.Partial)));
            return world.Call(() => target._open = target._open.SetItems(rows.Where(it => names.Contains(it.Key))));
        }

        public Task FinishAsync(CancellationToken cancellation) => world.Call(() => true);

        public ValueTask DisposeAsync() => default;
    }
}
