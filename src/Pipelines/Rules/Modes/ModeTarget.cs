using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Modes;

/// <summary>
/// Keeps soft deletes, histories and tables of several sources in a target. Invariants, for each such table:
/// 1. The target gets only upserts, and columns that are added, renamed or widened. So it erases no version.
/// 2. Anything else is left to a <see cref="ModeCopy"/>, before which the target stands still.
/// 3. In a shared table no column is renamed, and each key has the source's name. Only a mirror also gets deletes.
/// </summary>
/// <param name="modeOf">By a table's full name; null for a mirror.</param>
internal sealed class ModeTarget(ITarget target, Func<string, string?> modeOf, ISink sink, TargetContext context)
    : ITarget
{
    private readonly ModeTables _tables =
        new(target, modeOf, new TableRecords(sink, context.Config), context.Config.Name);

    public TargetAbilities Abilities => field ??= target.Abilities with
    {
        CarriesRenames = target.Abilities.CarriesRenames && !_tables.AreShared,
        CopiesAtomically = target.Abilities.CopiesAtomically && !_tables.AreShared,
        ReadsRowsBack = true,
        WritesAhead = false,
    };

    public bool MayBeOwn => target.MayBeOwn;

    public JournalPosition? Durable => target.Durable;

    public async Task<Checkpoint?> ClaimAsync(CancellationToken cancellation) =>
        await target.ClaimAsync(cancellation) is { } stored ? stored with { State = _tables.Load(stored.State) } : null;

    public async Task WriteAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation) =>
        await target.WriteAsync(await ApplyAsync(changes, cancellation), cancellation);

    public async Task CommitAsync(
        IReadOnlyList<ChangeEntry> changes, JournalPosition position, string? state, CancellationToken cancellation)
    {
        var events = await ApplyAsync(changes, cancellation);
        await target.CommitAsync(events, position, _tables.Save(state), cancellation);
    }

    public CopyReason? CopyReasonAfter(Migration migration) => modeOf(migration.Table.FullName) is null
        ? target.CopyReasonAfter(migration)
        : ModeLimits.CopyReasonAfter(migration, _tables.AreShared);

    public Task<ITableCopy> BeginCopyAsync(CopyOrder order, CancellationToken cancellation) =>
        new ModeOrder(_tables, order, context).BeginAsync(cancellation);

    public Task<IReadOnlyList<IReadOnlyList<string>>> LinkedAsync(
        IReadOnlyList<JournalTable> tables, IReadOnlyList<TableRule> former, CancellationToken cancellation) =>
        target.LinkedAsync(tables, former, cancellation);

    public Task<IReadOnlyList<string>> LostAsync(IReadOnlyList<JournalTable> tables, CancellationToken cancellation) =>
        target.LostAsync(tables, cancellation);

    public Task<List<string>> RecastAsync(IReadOnlyList<JournalTable> tables, CancellationToken cancellation) =>
        target.RecastAsync(tables, cancellation);

    public bool IsHalfAltered(string table) => target.IsHalfAltered(table);

    public Task<string?> ActivityAsync(CancellationToken cancellation) => target.ActivityAsync(cancellation);

    public async ValueTask DisposeAsync()
    {
        await using (target)
            await _tables.DisposeAsync();
    }

    /// <summary>Returns the events that are still to be written. No constraint concerns a table with a mode, so its
    /// events may follow those of the mirrors.</summary>
    private async Task<List<ChangeEntry>> ApplyAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation)
    {
        await _tables.TrimAsync(cancellation);
        var events = new List<ChangeEntry>();
        var waiting = new List<(JournalTable Table, ChangeEntry Change)>();
        foreach (var change in changes)
        {
            change.End = null; // No transaction ends within the reordered events.
            if (change.Table is not { } table || !_tables.HasVersions(table.FullName))
            {
                events.Add(change);
            }
            else if (change.Migration is { } migration)
            {
                await AddWaitingAsync();
                await target.WriteAsync(events, cancellation);
                events = [];
                await MigrateAsync(table, migration, change, cancellation);
            }
            else if (!_tables.Copying.Contains(table.FullName))
            {
                waiting.Add((table, change));
            }
        }

        await AddWaitingAsync();
        return events;

        async Task AddWaitingAsync()
        {
            foreach (var rows in waiting.GroupBy(it => it.Table, it => it.Change))
                await AddAsync(rows.Key, rows, TruncatedOf(waiting), events, cancellation);
            waiting.Clear();
        }
    }

    /// <summary>A truncate that is found only during another table's copy would make that copy begin again.</summary>
    private IEnumerable<string> TruncatedOf(List<(JournalTable Table, ChangeEntry Change)> rows) => rows
        .Where(it => _tables.Find(it.Table)?.Reader.Read(it.Change)?.Operation == ChangeOperation.Truncate)
        .Select(it => it.Table.FullName);

    /// <param name="truncated">Enumerated only if this table is truncated, because that reads all rows again.</param>
    private async Task AddAsync(JournalTable table, IEnumerable<ChangeEntry> rows, IEnumerable<string> truncated,
        List<ChangeEntry> events, CancellationToken cancellation)
    {
        var name = table.FullName;
        var versions = _tables.Find(table) ?? throw TableRefusedException.CopyFirst(name, CopyReasons.ModeChanged);
        var changes = rows.Select(row => versions.Reader.Read(row)
                ?? throw TableRefusedException.CopyFirst(name, CopyReasons.ChangedRows))
            .Where(change => change.Operation != ChangeOperation.Control).ToList();

        // The number of a truncate's events depends on the target's rows, and only a copy numbers events afresh.
        if (changes.Exists(change => change.Operation == ChangeOperation.Truncate))
            throw TableRefusedException.CopyFirst(name, CopyReasons.Truncated, [.. truncated.Except([name])]);
        var scanner = await _tables.ScannerAsync(cancellation);
        if (!await versions.ApplyAsync(changes, missed: [], scanner, events, cancellation))
            throw TableRefusedException.CopyFirst(name, CopyReasons.MissingValue);
    }

    private async Task MigrateAsync(
        JournalTable table, Migration migration, ChangeEntry change, CancellationToken cancellation)
    {
        if (migration.After is not { } definition)
        {
            new LeftTables(_tables, context).Report(table.FullName);
            return;
        }

        var reason = ModeLimits.CopyReasonAfter(migration, _tables.AreShared);
        var copy = TableRefusedException.CopyFirst(
            (migration.Before ?? definition).FullName, reason ?? CopyReasons.NotInPlace);
        if (reason is not null || modeOf(table.FullName) is not { } mode
            || _tables.Find(table)?.Layout is not { } before)
            throw copy;
        var row = new ChangeValues().ValueOf(change).Schema?.Fields?.FirstOrDefault(it => it.Name == "after")?.Schema;
        if (row is null || ModeLimits.ObstacleOf(mode, definition, row) is not null
            || before.Kept.After(migration, RetainedColumns.Of(definition, row)) is not { } columns)
            throw copy;

        var after = _tables.LayoutOf(mode, table, columns);
        var followed = after.MigrationOf(migration, before);
        if (followed.Changes != Alterations.None)
        {
            if (target.CopyReasonAfter(followed) is not null)
                throw copy;
            await target.WriteAsync([after.Table.EventOf(followed, change)], cancellation);
        }

        await _tables.SetAsync(after, cancellation);
    }
}
