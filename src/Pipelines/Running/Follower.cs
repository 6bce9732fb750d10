using Millrace.Base;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Running;

/// <summary>
/// Applies a journal to a target, several source transactions in each commit. Single use. Invariants:
/// 1. It commits and returns only between source transactions.
/// 2. A source transaction with anything but rows has a commit of its own.
/// 3. One that leaves rows of a migration to a copy is deferred to that copy, or its tables count as half migrated.
/// </summary>
internal sealed class Follower(TargetCursor cursor)
{
    /// <summary>So many unread frames make a backlog.</summary>
    private const int MinBacklogFrames = 200;

    /// <summary>
    /// How long a backlog's transactions share a commit, if the target <see cref="TargetAbilities.WritesAhead"/>.
    /// </summary>
    private static readonly TimeSpan BacklogCommitInterval = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan RepairsInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan CutoverInterval = TimeSpan.FromMilliseconds(800);
    private static readonly TimeSpan LostInterval = TimeSpan.FromSeconds(5);

    private readonly ITarget _target = cursor.Parts.Target;
    private readonly TimeProvider _time = cursor.Progress.Time;

    /// <summary>The orders of the open transaction, which precede its changes in the journal.</summary>
    private readonly List<CopyEntry> _orders = [];

    /// <summary>The tables that the open transaction has migrated.</summary>
    private readonly List<string> _migrated = [];

    /// <summary>Those of them whose rows it leaves to a copy, until they count as half migrated.</summary>
    private readonly List<string> _unfilled = [];
    private List<ChangeEntry> _changes = [];
    private bool _isWithinTransaction;

    /// <summary>Whether the target gets anything of the open transaction.</summary>
    private bool _hasChanges;

    /// <summary>Since when whole transactions have waited for their commit; null if none do.</summary>
    private long? _deferredAt;

    private long _repairsAt;
    private long _cutoverAt;
    private long _lostAt = cursor.Progress.Time.GetTimestamp();

    /// <summary>Ends the run at a position.</summary>
    public Func<JournalPosition, bool> EndsAt { get; init; } = _ => false;

    /// <summary>Ends the run in a state. It is asked only when that has changed.</summary>
    public Func<TargetState, bool> EndsIn { get; init; } = _ => false;

    /// <summary>Whether all goes into the target's open transaction, which the caller commits.</summary>
    public bool IsAtomic { get; init; }

    /// <summary>Whether a large transaction may begin before its commit. If it breaks off, the session ends.</summary>
    public bool ReadsEarly { get; init; }

    /// <summary>Null if the target gets every progress mark.</summary>
    public IdlePace? Idle { get; init; }

    /// <summary>Orders a copy of the tables that the target has lost, and returns them.</summary>
    public static async Task<IReadOnlyList<string>> FindLostAsync(TargetCursor cursor, CancellationToken cancellation)
    {
        cursor.Progress.Await("the target to list its tables");
        var target = cursor.Parts.Target;
        var lost = await target.LostAsync(
            cursor.State.NamesOf(table => table.Phase == TablePhase.Following), cancellation);
        foreach (var tables in lost.GroupBy(it => (Reason: target.CopyReasonOf(it), HasRows: target.IsHalfAltered(it))))
        {
            var (reason, keepsRows) = tables.Key;

            // A change of the columns gives no consent to delete anything.
            cursor.State = reason is { KeepsRows: true }
                ? cursor.State.Order(tables, reason, keepsRows: true, isConsent: false)
                : cursor.State.Order(tables, reason ?? CopyReasons.LostTable, keepsRows);
        }
        return lost;
    }

    public async Task RunAsync(CancellationToken cancellation)
    {
        if (EndsAt(cursor.Position))
            return;
        var reader = ReadsEarly ? cursor.Parts.Journal.ReadEarlyAfter(cursor.Position, _target.Abilities.Content)
            : cursor.Parts.Journal.ReadAfter(cursor.Position, _target.Abilities.Content);
        await using var journal = new ReadAhead(reader, cursor.Policy.ApplySessions, cancellation);
        try
        {
            for (var isEnded = false; !isEnded;)
            {
                cursor.Progress.Await("the journal");
                var entries = await journal.NextAsync();
                Idle?.NoteOmitted(reader.Omitted);
                var applying = ApplyAsync(entries, reader.SeenEnd, cancellation);
                var gathersMany = _deferredAt is not null || _target.Abilities.ReadsRowsBack;
                await journal.DuringAsync(applying, gathersMany);
                isEnded = await applying || (!_isWithinTransaction && EndsAt(cursor.Position))
                    || (entries.Count == 0 && !_isWithinTransaction && await LookAroundAsync(cancellation));
            }
        }
        catch (TableRefusedException refused) when (IsAboutToBeCopied(refused))
        {
            throw new TableRefusedException(refused.Table, refused.Message, refused)
            {
                IsExpected = true,
                CopyReason = cursor.State.Tables[refused.Table].CopyReason ?? refused.CopyReason,
            };
        }
    }

    /// <summary>Whether the entries from an index on are a whole transaction that has only rows.</summary>
    private static bool IsPlainTransaction(IReadOnlyList<JournalEntry> entries, int index)
    {
        while (index < entries.Count && entries[index] is ChangeEntry { Migration: null })
            index++;
        return index < entries.Count && entries[index] is CommitEntry;
    }

    /// <summary>
    /// The rest of a transaction that has ordered a table's copy may need rows that the target lacks.
    /// </summary>
    private bool IsAboutToBeCopied(TableRefusedException refused) =>
        refused is { Remedy: null, IsOfMigration: false } && !IsAtomic
        && cursor.State.Tables.GetValueOrDefault(refused.Table)?.IsDue == true
        && cursor.Stored?.Tables.GetValueOrDefault(refused.Table)?.IsDue != true;

    /// <summary>Returns whether the run has ended.</summary>
    /// <param name="journalEnd">An offset that the journal has reached.</param>
    private async Task<bool> ApplyAsync(
        IReadOnlyList<JournalEntry> entries, long journalEnd, CancellationToken cancellation)
    {
        if (_deferredAt is not null && !IsPlainTransaction(entries, 0))
            await CommitAsync(cancellation);
        for (var i = 0; i < entries.Count; i++)
        {
            while (!_isWithinTransaction && !IsAtomic
                && cursor.Policy.Brake?.WaitAt(cursor.Position.Offset) is { } held)
            {
                await CommitAsync(cancellation);
                await held.WaitAsync(cancellation);
            }
            _isWithinTransaction = entries[i] is not CommitEntry;
            if (entries[i] is not CommitEntry commit)
            {
                Idle?.NoteChange();
                var taken = _changes.Count;
                Take(entries[i]);
                Watch(entries[i], isWritten: _changes.Count > taken);
                continue;
            }

            if (_orders.Count > 0 && cursor.Parts.Missed is { } missed)
                await NoteGapAsync(missed, commit.Position, cancellation);
            ForgetTransaction();
            if (cursor.Policy.ApplySessions > 1 && _changes is [.., var last])
                last.End = commit.Position;
            cursor.RequireSameEra(commit.Position);
            await cursor.MoveAsync(commit.Position, commit.HasNewState, cancellation);
            var (isEnd, isChanged) = (EndsAt(commit.Position), !ReferenceEquals(cursor.State, cursor.Stored));
            var isLast = i == entries.Count - 1;
            if (!isEnd && !isChanged && (isLast ? TryDefer(journalEnd) : IsPlainTransaction(entries, i + 1)))
                continue;
            await (IsAtomic ? WriteAsync(cancellation) : CommitAsync(cancellation));
            if (isEnd || (isChanged && EndsIn(cursor.State)) || await LookAroundAsync(cancellation))
                return true;
        }

        await WriteAsync(cancellation);
        return false;
    }

    /// <summary>Leaves a commit to the next read, which is then prepared while the target writes this one.</summary>
    private bool TryDefer(long journalEnd)
    {
        var isBacklog = journalEnd - cursor.Position.Offset >= MinBacklogFrames && _changes.Count > 0;
        return isBacklog && ReadsEarly && _target.Abilities.WritesAhead
            && _time.GetElapsedTime(_deferredAt ??= _time.GetTimestamp()) < BacklogCommitInterval;
    }

    private void Take(JournalEntry entry)
    {
        var state = cursor.State;
        switch (entry)
        {
            case ChangeEntry { Migration: { } migration, Table: { } names } change
                when _target.Abilities.KeepsHistory || state.Takes(migration):
                _changes.Add(change);
                cursor.State = state.Apply(migration, names) with { }; // A new instance gets a commit of its own.
                if (migration is { After: not null, IsDeparture: false }
                    && _target.CopyReasonAfter(migration) is { } reason)
                    cursor.State = cursor.State.OrderAfter(migration, names.FullName, reason);
                else if (_target.LacksDetailsAfter(migration))
                    cursor.State = cursor.State.WithoutDetailsOf(names.FullName);
                if (migration is { Before: null } or { RenamesTable: true, IsDeparture: false })
                    RepeatOrder(names.FullName, state);
                break;
            case ChangeEntry { Migration: { Before.FullName: var followed } rename }
                when state.TakesChangesOf(followed) && state.Tables[rename.Table.FullName].IsDue:
                // Its later rows would have no table, so the target stands still before this transaction.
                throw TableRefusedException.CopyOf(
                    followed, OrderedReasonOf(rename.Table.FullName) ?? CopyReasons.NameAwaitsCopy);
            case ChangeEntry { Migration: { } migration, Table: { } names }:
                cursor.State = state.PassOver(migration, names);
                break;
            case ChangeEntry change:
                if (change.Table is null || _target.Abilities.KeepsHistory
                    || state.TakesChangesOf(change.Table.FullName))
                    _changes.Add(change);
                cursor.State = change.Table is null ? state : state.Meet(change.Table);
                break;
            case CopyEntry copy:
                _orders.Add(copy);
                cursor.State = state.Order(copy);
                break;
            case DeselectEntry left:
                cursor.State = state.Deselect(left.Tables);
                break;
        }
    }

    /// <summary>Notices when readers would see a part of the open transaction without the rows of a copy.</summary>
    private void Watch(JournalEntry entry, bool isWritten)
    {
        _hasChanges |= isWritten && entry is ChangeEntry { Table: not null } change
            && (change.Migration is not { } written || !MigratedRows.OnlyLoseRows(written));
        if (entry is ChangeEntry { Migration: { After: not null, IsDeparture: false } migration, Table: { } names })
        {
            _migrated.Add(names.FullName);
            var changesRows = MigratedRows.Change(migration)
                || (migration.RenamesTable && !_target.Abilities.ComparesRows);
            if (OrderedReasonOf(names.FullName) is not null
                || (isWritten && changesRows && _target.CopyReasonAfter(migration) is not null))
                _unfilled.Add(names.FullName);
        }
        if (entry is CopyEntry { Tables: { } ordered })
            _unfilled.AddRange(_migrated.Intersect(ordered));
        if (_unfilled.Count == 0 || !_hasChanges)
            return;
        var due = cursor.State.Due.Intersect(_unfilled).ToList();
        _unfilled.Clear();
        if (due.Count == 0 || !cursor.State.HasCopied || _target.Abilities.KeepsHistory)
            return;
        if (!IsAtomic && cursor.Atomic?.MayTry(cursor) == true)
            throw new MigrationDeferredException();
        cursor.State = cursor.State.Change(due, table => table with { IsHalfMigrated = true });
    }

    /// <summary>Rows that have come without events are a loss only for a reader that gets no copy of them.</summary>
    private async Task NoteGapAsync(MissedEvents missed, JournalPosition commit, CancellationToken cancellation)
    {
        var gap = _orders.Find(it => it.Cause is CopyCause.Gap or CopyCause.PossibleRestore
            || (it.Cause == CopyCause.UnloggedRows && cursor.Parts.Choice.IsPartial));
        if (gap is not null)
            await missed.NoteAsync($"order {commit.Journal} {commit.Offset}", gap.Tables is [var only] ? only : null,
                $"{MissedEvents.After(cursor.Position)}, because {gap.Reason}", commit, cancellation);
    }

    private void ForgetTransaction()
    {
        _orders.Clear();
        _migrated.Clear();
        _unfilled.Clear();
        _hasChanges = false;
    }

    /// <summary>
    /// Keeps the order for a name that a table has just got. In a swap, the name's former table has taken that order
    /// along, and a rename replaces the state of its new name.
    /// </summary>
    private void RepeatOrder(string name, TargetState before)
    {
        if (OrderedReasonOf(name) is { } ordered)
            cursor.State = cursor.State.Order([name], ordered);
        else if (before.Tables.GetValueOrDefault(name) is { HasConsent: true, CopyReason: { } reason })
            cursor.State = cursor.State.Order([name], reason);
    }

    /// <summary>Why the capture has ordered a table's copy in the open transaction; null if it has not.</summary>
    private CopyReason? OrderedReasonOf(string name) =>
        _orders.Find(it => it.Tables?.Contains(name) == true) is { } order ? CopyReasons.Of(order) : null;

    private List<ChangeEntry> TakeChanges()
    {
        (var taken, _changes) = (_changes, []);
        return taken;
    }

    private Task WriteAsync(CancellationToken cancellation) =>
        cursor.WriteAsync(TakeChanges(), mayOverlap: ReadsEarly, cancellation);

    private async Task CommitAsync(CancellationToken cancellation)
    {
        Invariant.That(!_isWithinTransaction && !IsAtomic);
        if (Idle?.SkipsCommit(_target.Durable?.Offset) == true && ReferenceEquals(cursor.State, cursor.Stored))
        {
            Invariant.That(_changes.Count == 0);
            cursor.Pass();
            return;
        }
        await cursor.CommitAsync(TakeChanges(), cancellation);
        Idle?.NoteCommit(cursor.Position.Offset);
        _deferredAt = null;
        if (cursor.Progress.Summary.Phase is RunPhase.Starting or RunPhase.Retrying)
            cursor.Progress.Enter(cursor.State.NeedsCopy ? RunPhase.Copying : RunPhase.Following);
    }

    /// <summary>Between commits: looks for requests and lost tables. Returns whether that ends the run.</summary>
    private async ValueTask<bool> LookAroundAsync(CancellationToken cancellation)
    {
        if (IsAtomic || _time.GetElapsedTime(_repairsAt) < RepairsInterval)
            return false;
        _repairsAt = _time.GetTimestamp();
        cursor.TakeRepairs();
        cursor.OrderSuccessors();
        if (_target.AwaitsCopy || (_time.GetElapsedTime(_lostAt) >= LostInterval && Idle?.TakeCheck() != false))
        {
            await FindLostAsync(cursor, cancellation);
            _lostAt = _time.GetTimestamp();
        }

        if (_time.GetElapsedTime(_cutoverAt) >= CutoverInterval)
        {
            await RestoreGuard.NoteCutoverAsync(cursor, cancellation);
            _cutoverAt = _time.GetTimestamp();
        }

        if (ReferenceEquals(cursor.State, cursor.Stored))
            return false;
        await cursor.CommitAsync([], cancellation);
        return EndsIn(cursor.State);
    }
}
