using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Sharing;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Running;

/// <summary>
/// One attempt to copy the tables that are due, from one view of the source. Single use. Invariants:
/// 1. No change is written to those tables between the view's comparison with them and the switch.
/// 2. The transaction of the switch leaves them and all followed tables at one position.
/// 3. In an atomic round, that transaction also has the migrations and all DDL that the copy needs before its rows.
/// </summary>
/// <param name="mayFollow">Whether other tables may advance meanwhile, which a migration can then thwart.</param>
internal sealed class CopyRound(TargetCursor cursor, KeptTables kept, CopyBatches batches, bool mayFollow)
    : IAsyncDisposable
{
    private const string Disagrees = "the capture has not yet seen the latest migration";
    private const string Thwarted = "a migration or a request has come during the copy";
    private const string ForReaders = "so that readers see whole transactions";

    private readonly RunParts _parts = cursor.Parts;
    private readonly RunProgress _progress = cursor.Progress;
    private readonly JournalSearch _search = new(cursor.Parts, cursor.Progress);
    private ISourceSnapshot? _view;

    /// <summary>The rows of an atomic round, until its transaction has committed.</summary>
    private PrefetchedView? _prefetched;

    /// <summary>The <see cref="EarlyMigrations"/> of the latest plan.</summary>
    private List<ChangeEntry> _early = [];

    /// <summary>Whether the round may apply other tables' migrations instead of copying those tables.</summary>
    public bool MayCarry { get; init; }

    /// <summary>The tables whose migrations it applies.</summary>
    public HashSet<string> Carried { get; } = [];

    /// <summary>Whether the round has come as far as loading rows.</summary>
    public bool HasStaged { get; private set; }

    /// <summary>Whether the round has left all that it has written in the target's open transaction.</summary>
    public bool IsAtomic => _prefetched is not null;

    /// <summary>False for a database whose DDL may commit the transaction of the switch.</summary>
    private bool CarriesDdl => _parts.Target.Abilities.CopiesAtomically || !_parts.Target.Abilities.RollsBack;

    /// <summary>Batches can change the snapshot markers in a history, so that takes them only on request.</summary>
    private bool MayDivide => !IsAtomic && (!_parts.Target.Abilities.KeepsHistory || cursor.Policy.MaxSnapshotAge() is not null);

    /// <summary>A target that compares checksums gains nothing from another reader's rows.</summary>
    private bool ReadsWholeTables => !_parts.Target.Abilities.ComparesRows || !cursor.State.HasCopied
        || cursor.State.Tables.Values.Any(table => table is { IsDue: true, WasComplete: false });

    /// <summary>Returns why a later view is needed; null if the tables are copied, or a fill has advanced.</summary>
    public async Task<string?> RunAsync(CancellationToken cancellation)
    {
        await new PassedChanges(cursor, kept).ReplayAsync(cancellation);
        var (view, before) = await OpenViewAsync(cancellation);
        batches.NoteNewView();
        if (await _search.FindAsync(view.Position, before, cancellation) is not { } at)
            return "the capture has not reached the source's present log";
        if (at.Offset < cursor.Position.Offset)
            return "the other tables have passed its snapshot";
        cursor.RequireSameEra(at);
        if (await _parts.Source.FindRewindAsync(_parts.Source.Parse(at.Source), cancellation) is { } rewind)
            return rewind;

        // Entries before the view may come from a newer definition, with other tables or masks than the view has.
        if (await _parts.IsOutdated(cancellation))
            return "the pipeline's definition has changed";

        var existing = view.Tables.Select(table => table.Names.FullName).ToHashSet();
        if (!await TryPrefetchAsync(view, at, cancellation))
            return Disagrees;
        await ApproachAsync(at, cancellation);
        var plan = await PlanAsync(view, at, cancellation);
        var listed = view.Tables.Count;
        if (!await AgreesAsync(view, plan, at, cancellation))
            return IsAtomic ? throw new IOException(Disagrees) : Disagrees;

        // The view has now left out the tables that the capture has postponed, which are not dropped.
        if (view.Tables.Count != listed)
            plan = await PlanAsync(view, at, cancellation);
        existing.UnionWith(view.Unfollowed.Concat(plan.CarriedNames));
        plan = plan with { Selects = name => _parts.Selects(name) && !existing.Contains(name) };
        if (MayDivide && batches.MaxRows is { } maxRows)
            plan = plan.Within(maxRows);
        (view as SharedView)?.Choose(plan.Names);
        Carried.UnionWith(plan.CarriedNames);

        await NoteKeptRowsAsync(plan, cancellation);
        await using var copy = await BeginAsync(view, plan, at, cancellation);
        if (copy.FillStep is { } fillStep)
        {
            _progress.BeginFill(plan.Tables);
            await FillAsync(fillStep, cancellation);
            return null;
        }
        batches.RequireFittingSize(plan, copy.IsDivisible, DividesEarly(copy));
        await CatchUpOverwrittenAsync(copy, at, cancellation);
        var follows = await TryReleaseOthersAsync(copy, plan, at, cancellation);
        HasStaged = true;
        _progress.BeginStaging(plan.Tables, at);
        var revision = cursor.State.Revision;
        await batches.LoadAsync(plan, copy, MayDivide && copy.IsDivisible && plan.IsDivisible,
            token => RunStepAsync(it => StageAsync(copy, it), follows, token), cancellation);
        if (cursor.State.Revision != revision)
            return Thwarted;
        var end = await view.EndAsync(cancellation);
        await CloseViewAsync();
        if (copy.IsPartial)
        {
            await StoreWatermarksAsync(copy, plan, cancellation);
            throw new SnapshotExpiredException();
        }
        if (copy.DefersIndexes)
            await RunStepAsync(it => IndexAsync(copy, it), follows, cancellation);
        if (cursor.State.Revision != revision)
            return Thwarted;

        await SwitchAsync(copy, plan, at, follows, cancellation);
        await FinishAsync(copy, plan, view.Position.Covers(end) ? null : end, cancellation);
        return null;
    }

    public ValueTask DisposeAsync()
    {
        _progress.EndCopy();
        return CloseViewAsync();
    }

    /// <summary>Also returns the journal's end before the view.</summary>
    private async Task<(ISourceSnapshot View, JournalPosition Before)> OpenViewAsync(CancellationToken cancellation)
    {
        var (before, jobs) = (await _search.AwaitCaptureAsync(cancellation), cursor.Policy.Jobs);
        _progress.Await("the source to open a snapshot");
        var openShared = _parts.Sharing is { } sharing && ReadsWholeTables
            ? await sharing.PairAsync(before, jobs, _progress.Summary, NewPace(), _progress, cancellation) : null;
        _view = await new SnapshotWait(cursor, ApproachAsync).OpenAsync(OpenAsync, before, cancellation);
        return (_view, _view is SharedView { Before: var ofBoth } ? ofBoth : before);

        async Task<ISourceSnapshot> OpenAsync(CancellationToken token) =>
            openShared is not null && await openShared(token) is { } shared ? shared
            : await _parts.Source.OpenViewAsync(jobs, before.Source, token);
    }

    /// <summary>A reader that left a shared view would read the source's rows a second time.</summary>
    private bool DividesEarly(ITableCopy copy) => MayDivide && copy.RestartsLoads && _view is not SharedView;

    private bool NeedsRows(Migration migration) => _parts.Target.CopyReasonAfter(migration) is not null;

    private CopyPace NewPace() => new(cursor.Policy.CopyRate, _progress.Time, _progress);

    /// <summary>An open view holds back the source's vacuum and its migrations.</summary>
    private ValueTask CloseViewAsync() => Interlocked.Exchange(ref _view, null)?.DisposeAsync() ?? default;

    /// <summary>
    /// Makes the round atomic if it has a migration whose rows fit in memory. Returns false if a later view is needed.
    /// </summary>
    private async Task<bool> TryPrefetchAsync(ISourceSnapshot view, JournalPosition at, CancellationToken cancellation)
    {
        if (cursor.Atomic is not { } atomic || !atomic.MayTry(cursor)
            || !(atomic.IsAwaited || cursor.State.MustStandStill))
            return true;
        var plan = await PlanAsync(view, at, (it, entry) => it.Foresee(entry, NeedsRows), cancellation);
        if (!atomic.IsAwaited && !plan.Reshaped.Any())
            return true;
        var existing = view.Tables.Select(table => table.Names.FullName).Concat(view.Unfollowed).ToList();
        if (!await AgreesAsync(view, plan, at, cancellation))
            return false;
        var listed = view.Tables.Select(table => table.Names.FullName);

        // A table that the migration has created has no rows in the view until the capture follows it.
        if (existing.Except(listed).Intersect(plan.AtView.Due).Any())
            return !atomic.WaitsForTable(cursor.Position);
        var prefetched = new PrefetchedView(view, new PacedView(view, NewPace()), _progress);
        await NoteKeptRowsAsync(plan, cancellation);

        // An archive can be much larger than its source.
        var isArchive = _parts.Deletions.SkipsDeletes || plan.Names.Any(it => _parts.Kept?.Of(it)?.HasRows == true);
        if (!isArchive && await prefetched.TryFillAsync(
            [.. plan.Tables.IntersectBy(listed, table => table.Names.FullName)],
            _search.ReadAsync(cursor.Position, at, JournalContent.Rows, cancellation), cancellation))
            _prefetched = prefetched;
        else
            atomic.GiveUp(cursor.Position, "one transaction with so many rows would lock its readers out for too long");
        return true;
    }

    private async Task<bool> AgreesAsync(
        ISourceSnapshot view, CopyPlan plan, JournalPosition at, CancellationToken cancellation)
    {
        List<string>? covered = plan.AtView.CopiesAll is null ? [.. plan.Names, .. plan.Gone, .. plan.Ancestors] : null;
        return await view.AgreesAsync(await _parts.Journal.StateAtAsync(at, cancellation), covered, cancellation);
    }

    /// <summary>Follows the journal towards the view, as far as readers then see whole transactions.</summary>
    private Task ApproachAsync(JournalPosition at, CancellationToken cancellation)
    {
        var takesAll = _parts.Target.Abilities.KeepsHistory;

        // A history begins at its first view, so an interrupted first copy misses no change or migration after that.
        if (takesAll && cursor.State is { HasCopied: false, CopiesAll: not null, Tables.Count: 0 })
            return cursor.MoveAsync(at, hasNewState: true, cancellation).AsTask();
        return !takesAll && cursor.State.MustStandStill ? Task.CompletedTask : new Follower(cursor)
        {
            EndsAt = position => position.Offset >= at.Offset,
            EndsIn = state => !takesAll && state.MustStandStill,
            IsAtomic = IsAtomic,
        }.RunAsync(cancellation);
    }

    private Task<CopyPlan> PlanAsync(ISourceSnapshot view, JournalPosition at, CancellationToken cancellation) =>
        PlanAsync(view, at, (plan, entry) => plan.After(entry), cancellation);

    private async Task<CopyPlan> PlanAsync(
        ISourceSnapshot view, JournalPosition at, Func<CopyPlan, JournalEntry, CopyPlan> next, CancellationToken cancellation)
    {
        var known = cursor.State.NamesOf(_ => true).Union(view.Tables.Select(table => table.Names)).ToList();
        for (var conflicts = new HashSet<string>(); ;)
        {
            var plan = new CopyPlan(cursor.State)
            {
                CarriesRenames = _parts.Target.Abilities.CarriesRenames,
                MayCarry = it => MayCarry && !conflicts.Contains(it.Table.FullName) && !NeedsRows(it)
                    && (CarriesDdl || _parts.Target.PrecedenceOf(it) != Precedence.None),
            };
            await foreach (var read in _search.ReadAsync(cursor.Position, at, JournalContent.Definitions, cancellation))
                plan = read.Aggregate(plan, next);
            _progress.Await("the databases to describe their tables");
            var linked = await _parts.Target.LinkedAsync(known, cursor.State.Former, cancellation);
            plan = plan.Choose(view.Tables, linked);
            var found = plan.Conflicts.ToHashSet();
            if (found.Count == 0)
                found = await ChooseEarlyAsync(plan, at, cancellation);
            if (found.Count == 0)
                return plan;
            conflicts.UnionWith(found);
        }
    }

    /// <summary>Returns the tables that must join the copy, because their rows precede a migration.</summary>
    private async Task<HashSet<string>> ChooseEarlyAsync(
        CopyPlan plan, JournalPosition at, CancellationToken cancellation)
    {
        var early = new EarlyMigrations(_parts.Target.PrecedenceOf, CarriesDdl);
        if (plan.Carried.Exists(it => _parts.Target.PrecedenceOf(it) != Precedence.None))
        {
            var tables = plan.CarriedNames.ToHashSet();
            await foreach (var entries in _search.ReadAsync(cursor.Position, at, JournalContent.Rows, cancellation))
            {
                foreach (var change in entries.OfType<ChangeEntry>())
                {
                    if (change.Table is { } table && tables.Contains(table.FullName))
                        early.Take(change);
                }
            }
        }
        _early = early.Changes;
        return early.Conflicts;
    }

    private void Announce(CopyPlan plan)
    {
        var state = plan.AtView;
        foreach (var same in plan.Names.GroupBy(name => state.Tables[name].CopyReason))
            _progress.Note("copy", $"copying {NameList.Of(same)}: {same.Key?.Clause}", reasonCode: same.Key?.Code);
        if (state.CopiesAll is not null)
            _progress.Forget(it => !TableCheck.IsOfComparison(it)
                && it.Name != TableCheck.ViewsOutdated && it.Name != WrittenPseudonyms.EarlierValues);
        _parts.Kept?.Report();
    }

    private async Task<ITableCopy> BeginAsync(
        ISourceSnapshot view, CopyPlan plan, JournalPosition at, CancellationToken cancellation)
    {
        foreach (var table in plan.Names)
            _parts.RequireCopyable(table);
        if (_prefetched is { } prefetched && !plan.Tables.All(prefetched.Has))
            throw new IOException("the copy of a migration needs further tables");
        var state = plan.AtView;
        Announce(plan);
        var adopts = state.OwnsAll || cursor.Policy.Adopts;
        var pace = NewPace();
        var described = await view.DescribeAsync(plan.Tables, cancellation);
        var bounded = plan.Names.Where(name => state.BoundsOf(name) is not null && MayCopyPart(name)).ToHashSet();
        var behind = plan.Names.Where(name => plan.IsOnlyBehind(name) && IsTrusted(name)).ToHashSet();
        _progress.BeginCopy(described);
        await kept.ChooseAsync(
            cursor, plan, described, _search.ReadAsync(cursor.Position, at, JournalContent.Rows, cancellation));
        var from = cursor.Position;
        var order = new CopyOrder((ISourceSnapshot?)_prefetched ?? new PacedView(view, pace), described, _progress)
        {
            IsAtomic = IsAtomic,
            Pace = pace,
            Jobs = cursor.Policy.Jobs,
            Limit = await LimitAsync(plan, at, cancellation),
            Era = at.Era,
            CurrentAtMs = at.CurrentAtMs,
            ContinuesFirstCopy = !state.HasCopied && state.Tables.Keys.Any(state.Follows),
            HasLaterBatch = !plan.Postponed.IsEmpty,
            Foreign = adopts ? [] : plan.Foreign(),
            NewNames = adopts ? [] : plan.NamesWhere(table => table.HasNewName),
            Incomplete = plan.NamesWhere(table => !table.WasComplete),
            Current = CurrentAfter(plan),
            Former = state.Tables.Where(it => it.Value.Former is not null)
                .ToDictionary(it => it.Key, it => it.Value.Former ?? []),
            Missed = plan.Missed,
            Dropped = [.. plan.Dropped],
            IsAbsent = plan.Selects,
            KeepsExtraRows = table => kept.Includes(table) || _parts.Kept?.Of(table)?.HasRows == true,
            Archives = kept.Archives,
            MayHaveUsersRows = kept.WithUsersRows.Contains,
            ChangesOf = (table, token) => RowsAsync(from, at, name => name == table, token),
            MigrationsOf = (table, token) => MigrationsAsync(from, at, table, token),
            IsOnlyBehind = behind.Contains,
            MayHaveLostRows = table => state.Tables[table] is { KeepsUsersRows: false, IsRequested: false },
            HasConsent = table => state.Tables[table].HasConsent,
            AsksBeforeDeleting = table => state.Tables[table].AsksBeforeDeleting,
            MayBeOnlyCopy = table => state.Tables[table].MayBeOnlyCopy,
            DroppedPartitionOf = table => state.Tables[table].DroppedPartition,
            BoundsOf = table => bounded.Contains(table) ? state.BoundsOf(table) : null,
            AddedColumnsOf = table => state.Tables[table].AddedColumns ?? [],
            ChangedColumnsOf = table => state.Tables[table].ChangedColumns ?? [],
        };

        // The tables are due before the copy alters them, and owned only once it has found no foreign rows.
        cursor.State = plan.Ordered;
        await StoreAsync(_parts.Kept?.TruncatesOf(plan.Gone, cursor.Position) ?? [], cancellation);
        _progress.Await("the target to create and alter its tables");
        var copy = await _parts.Target.BeginCopyAsync(order, cancellation);
        try
        {
            cursor.State = plan.Begun.WithWatermarks(plan.Postponable, copy.WatermarkOf);
            await StoreAsync([], cancellation);
            return copy;
        }
        catch
        {
            await copy.DisposeAsync();
            throw;
        }
    }

    private static HashSet<string> CurrentAfter(CopyPlan plan) =>
    [
        .. plan.AtView.Tables.Where(it => it.Value.Phase == TablePhase.Following).Select(it => it.Key),
        .. plan.Names, .. plan.CarriedNames,
    ];

    /// <summary>A relational target's copy must know its archives before it begins. Other targets note their own.
    /// </summary>
    private async Task NoteKeptRowsAsync(CopyPlan plan, CancellationToken cancellation)
    {
        if (!_parts.Target.Abilities.ComparesRows || _parts.Kept is not { } data)
            return;
        foreach (var migration in plan.Missed)
            await data.KeepRowsAsync(migration, cancellation);
        foreach (var table in plan.NamesWhere(it => it.DroppedPartition is not null))
            await data.NoteDroppedPartitionAsync(table, cancellation);
    }

    private async Task<ViewLimit?> LimitAsync(CopyPlan plan, JournalPosition at, CancellationToken cancellation)
    {
        if (IsAtomic || cursor.Policy.MaxSnapshotAge() is null)
            return null;
        var tables = new Dictionary<string, Watermark?>();
        foreach (var name in plan.Postponable)
            tables[name] = plan.AtView.Tables[name].Watermark is { } mark && await IsValidAsync(mark) ? mark : null;
        return new ViewLimit(
            at, tables, batches.IsExpired, (start, token) => _search.ReadAsync(start, at, JournalContent.Rows, token));

        async Task<bool> IsValidAsync(Watermark stored) =>
            stored.View.Journal == at.Journal && stored.View.Era == at.Era && stored.View.Offset <= at.Offset
            && await _parts.Journal.ContainsAsync(stored.View, cancellation);
    }

    private async Task StoreWatermarksAsync(ITableCopy copy, CopyPlan plan, CancellationToken cancellation)
    {
        await copy.ConfirmAsync(cancellation);
        cursor.State = cursor.State.WithWatermarks(plan.Postponable, copy.WatermarkOf);
        await cursor.CommitAsync([], cancellation);
    }

    private bool MayCopyPart(string table) => !IsAtomic && IsTrusted(table);

    /// <summary>A copy ends all doubts about its table, so a table that may differ is copied whole.</summary>
    private bool IsTrusted(string table) => !kept.IsRefused(table)
        && _progress.Summary.CheckOf(table).SuspectedAtMs == 0
        && !_progress.Summary.Findings.Any(it => (it.Table ?? table) == table
            && (TableCheck.IsOfComparison(it) || TableCheck.IsSuspicion(it)));

    /// <summary>An atomic round leaves the commit to its switch.</summary>
    private Task StoreAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation) => IsAtomic
        ? cursor.WriteAsync(changes, mayOverlap: false, cancellation)
        : cursor.CommitAsync(changes, cancellation);

    private HashSet<string> OverwrittenOf(ITableCopy copy) => [.. copy.Overwritten.Where(it => !kept.IsRefused(it))];

    /// <summary>The commits keep the old position, at which the tables are due, so a crash repeats this.</summary>
    private async Task CatchUpOverwrittenAsync(ITableCopy copy, JournalPosition at, CancellationToken cancellation)
    {
        var tables = OverwrittenOf(copy);
        if (tables.Count == 0)
            return;
        try
        {
            await foreach (var rows in RowsAsync(cursor.Position, at, tables.Contains, cancellation))
                await StoreAsync(rows, cancellation);
        }
        catch (TableRefusedException refused) when (refused.Remedy is null && tables.Contains(refused.Table))
        {
            throw kept.Skip(refused);
        }
    }

    /// <summary>Returns whether the other tables continue from the view during the copy, or reports why not.</summary>
    private async Task<bool> TryReleaseOthersAsync(
        ITableCopy copy, CopyPlan plan, JournalPosition at, CancellationToken cancellation)
    {
        if (!copy.RunsBesideWrites || _parts.Target.Abilities.KeepsHistory)
            return StandStill("because the target takes no changes beside this copy");
        if (!mayFollow)
            return StandStill("because a migration or a request has interrupted the previous attempt");
        if (!IsAtomic && !cursor.State.MustStandStill && cursor.Position.Offset == at.Offset)
            return true;

        // After an interruption, an archive would lack the rows that were inserted and deleted meanwhile.
        if (IsAtomic || !plan.SparesOthers || kept.Archives.Count > 0)
            return StandStill(ForReaders);

        // A database whose DDL commits skips all changes before its last migration, so it cannot get those later.
        var keeping = ReplayedOf(copy).Union(OverwrittenOf(copy)).Intersect(kept.WithUsersRows).ToHashSet();
        if (keeping.Count > 0 && !CarriesDdl)
            return StandStill(ForReaders);
        if (!cursor.Policy.FlowsDuringCopy)
            return StandStill($"{ForReaders}. With --flow-during-copy they continue");
        await cursor.WriteAsync(_early, mayOverlap: false, cancellation);
        await CatchUpAsync(at, plan.Replays, ReplayedOf(copy), cancellation);
        cursor.State = plan.Flowing(at, keeping).WithWatermarks(plan.Names, copy.WatermarkOf);
        await cursor.MoveAsync(at, hasNewState: true, cancellation);
        await cursor.CommitAsync([], cancellation);
        return true;

        bool StandStill(string reason)
        {
            var text = $"the other tables wait for the copy of {NameList.Of(plan.Names.Concat(plan.Gone))}, {reason}";
            if (plan.AtView.Tables.Keys.Any(plan.AtView.Follows))
                _progress.Update(report => report with { Standstill = text });
            return false;
        }
    }

    /// <summary>Alternates a fill's steps with the journal. The tables stay due, so a further round follows.</summary>
    private async Task FillAsync(Func<CancellationToken, Task<bool>> step, CancellationToken cancellation)
    {
        await CloseViewAsync();
        var revision = cursor.State.Revision;
        do
        {
            var end = await _parts.Journal.EndAsync(cancellation) ?? cursor.Position;
            await new Follower(cursor) { EndsAt = at => at.Offset >= end.Offset }.RunAsync(cancellation);
            if (cursor.TakeRepairs())
                await cursor.CommitAsync([], cancellation);
            _progress.Await("the target to fill its old rows");
        }
        while (cursor.State.Revision == revision && await step(cancellation));
    }

    private async Task StageAsync(ITableCopy copy, CancellationToken cancellation)
    {
        await copy.StageAsync(cancellation);
        if (copy.IsPartial || !copy.DefersIndexes)
            _progress.EndStaging();
    }

    private async Task IndexAsync(ITableCopy copy, CancellationToken cancellation)
    {
        await copy.IndexAsync(cancellation);
        _progress.EndStaging();
    }

    private Task RunStepAsync(Func<CancellationToken, Task> step, bool follows, CancellationToken cancellation) =>
        follows ? RunBesideAsync(step, cancellation) : step(cancellation);

    /// <summary>Ends early, in a new revision, if the other tables meet something that the copy lacks.</summary>
    private async Task RunBesideAsync(Func<CancellationToken, Task> step, CancellationToken cancellation)
    {
        var revision = cursor.State.Revision;
        using var thwarted = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var staging = step(thwarted.Token);
        try
        {
            await new Follower(cursor) { EndsAt = _ => staging.IsCompleted, EndsIn = it => it.Revision != revision }
                .RunAsync(cancellation);
            if (cursor.State.Revision == revision)
                await staging;
        }
        finally
        {
            await thwarted.CancelAsync();
            await staging.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Whichever is behind, the copied tables or the others, gets the changes in between.</summary>
    private async Task SwitchAsync(
        ITableCopy copy, CopyPlan plan, JournalPosition at, bool hasFollowed, CancellationToken cancellation)
    {
        if (!hasFollowed)
            await cursor.WriteAsync(_early, mayOverlap: false, cancellation);

        // DDL locks readers out until the commit, so it comes after the copied rows.
        var hasDdl = !hasFollowed && plan.Carried.Count > _early.Count;
        if (!hasFollowed && (plan.AtView.CopiesAll is null || ReplayedOf(copy).Count > 0))
            await CatchUpAsync(at, it => !hasDdl && plan.Replays(it), ReplayedOf(copy), cancellation);
        await cursor.RequireWritableAsync([], cancellation);
        _progress.Await("the target to put the copied rows in place");
        await copy.SwitchAsync(cancellation);
        if (hasDdl)
            await CatchUpAsync(at, plan.Replays, copied: [], cancellation);
        cursor.State = plan.Switched(hasFollowed ? cursor.State : plan.AtView);
        if (hasFollowed)
            await ReplayAsync(at, cursor.Position, plan.Names.ToHashSet().Contains, cancellation);
        else
            await cursor.MoveAsync(at, hasNewState: true, cancellation);
    }

    /// <summary>The copied tables for whose changes up to the view the copied rows do not stand.</summary>
    private HashSet<string> ReplayedOf(ITableCopy copy) =>
        _parts.Target.Abilities.OverwritesKeptTables ? [.. copy.Bounded] : [.. copy.Bounded, .. kept.Replayed];

    /// <param name="isFollowed">Whether a table gets its rows' changes and its migrations.</param>
    /// <param name="copied">The tables that get only their rows' changes.</param>
    private async Task CatchUpAsync(
        JournalPosition at, Func<string, bool> isFollowed, HashSet<string> copied, CancellationToken cancellation)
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
            throw kept.Skip(refused);
        }
    }

    private bool IsEarly(ChangeEntry change) => change.Migration is not null
        && _early.Select(it => it.Offset).Contains(change.Offset);

    private async Task ReplayAsync(
        JournalPosition from, JournalPosition to, Func<string, bool> includes, CancellationToken cancellation)
    {
        await foreach (var rows in RowsAsync(from, to, includes, cancellation))
            await cursor.WriteAsync(rows, mayOverlap: false, cancellation);
    }

    private IAsyncEnumerable<List<ChangeEntry>> RowsAsync(
        JournalPosition from, JournalPosition to, Func<string, bool> includes, CancellationToken cancellation) =>
        _search.ReadAsync(from, to, JournalContent.Rows, cancellation).Select(entries => entries.OfType<ChangeEntry>()
            .Where(it => it is { Table: { } table, Migration: null } && includes(table.FullName)).ToList());

    private IAsyncEnumerable<ChangeEntry> MigrationsAsync(
        JournalPosition from, JournalPosition to, string table, CancellationToken cancellation) =>
        _search.ReadAsync(from, to, JournalContent.Rows, cancellation).SelectMany(entries => entries
            .OfType<ChangeEntry>().Where(it => it.Migration is not null && it.Table?.FullName == table));

    /// <param name="end">For a view that has seen later changes, the position at which its rows are consistent.</param>
    private async Task FinishAsync(ITableCopy copy, CopyPlan plan, LogPosition? end, CancellationToken cancellation)
    {
        var revision = cursor.State.Revision;
        if (end is not null)
        {
            await new Follower(cursor) { EndsAt = at => _parts.Source.Parse(at.Source).Covers(end), IsAtomic = true }
                .RunAsync(cancellation);
        }

        await cursor.CommitAsync([], cancellation);
        _prefetched = null;
        _progress.Await("the target to create indexes and constraints");
        foreach (var table in plan.Names)
            _progress.Index(table);
        kept.Finish();
        await copy.FinishAsync(cancellation);
        if (_parts.Kept is { } dropped)
            await dropped.CopiedAsync(plan.Names.Concat(plan.Gone), cancellation);
        if (cursor.State.Revision != revision)
            return;
        cursor.State = plan.Finished(cursor.State);
        _progress.Note("copied", cursor.State.HasCopied && !plan.Start.HasCopied ? "the initial copy is finished"
            : $"copied {NameList.Of(plan.Names.Concat(plan.Gone))}");
        _progress.Update(report => report with { EvidenceAtMs = _progress.NowMs, VerifiedAtMs = 0 });
        await cursor.CommitAsync([], cancellation);
    }
}
