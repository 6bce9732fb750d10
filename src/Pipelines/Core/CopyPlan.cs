using System.Collections.Immutable;
using Millrace.Base;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Core;

/// <summary>
/// Decides what one copy covers, from the journal's entries between the target's position and the view's. A table with
/// a migration in between joins the copy, unless the switch can apply that migration. Immutable and pure.
/// </summary>
/// <param name="Start">The state at the target's position.</param>
internal sealed record CopyPlan(TargetState Start)
{
    /// <summary>The state at the view's position, without the copy.</summary>
    public TargetState AtView { get; private init; } = Start;

    /// <summary>Each name that a table has had between the two positions, if the copy migrates it.</summary>
    public ImmutableHashSet<string> Migrated { get; private init; } = [];

    /// <summary>Whether the target can apply a migration in the transaction of a switch, without the source's rows.
    /// </summary>
    public Func<Migration, bool> MayCarry { get; init; } = _ => false;

    /// <summary>Whether such a migration leaves <see cref="TableProgress.LacksDetails"/>.</summary>
    public Func<Migration, bool> LacksDetailsAfter { get; init; } = _ => false;

    /// <summary>Whether such a migration may be the rename of a table.</summary>
    public bool CarriesRenames { get; init; }

    /// <summary>The migrations in between that the switch applies, among the changes of their tables.</summary>
    public ImmutableList<Migration> Carried { get; private init; } = [];

    /// <summary>The names that the tables of the carried migrations have before and after them.</summary>
    public IEnumerable<string> CarriedNames => Carried.SelectMany(NamesOf);

    /// <summary>The tables whose carried migrations are the copy's after all. A plan with any must be made again.
    /// </summary>
    public IEnumerable<string> Conflicts => Carried
        .Where(it => !NamesOf(it).All(Replays) || MayFreeCopiedName(it)
            || AtView.Missed.Exists(old => CarriedMigrations.DependsOn(it, old)))
        .Select(it => it.Table.FullName);

    public IReadOnlyList<ViewTable> Tables { get; private init; } = [];

    /// <summary>The tables that need a copy, and that the view lacks.</summary>
    public IReadOnlyList<string> Gone { get; private init; } = [];

    /// <summary>The tables that need a copy, and that are left to a later view.</summary>
    public ImmutableHashSet<string> Postponed { get; private init; } = [];

    /// <summary>The estimated size of the copy, to which each table adds something.</summary>
    public long Rows => Tables.Sum(RowsOf);

    /// <summary>Whether a later attempt could postpone some of the tables.</summary>
    public bool IsDivisible => Tables.Count > 1 && Postponable.Any();

    /// <summary>The tables whose rows, or some of them, may be left to a later view.</summary>
    public IEnumerable<string> Postponable => Names.Where(MayPostpone);

    public IEnumerable<string> Names => Tables.Select(table => table.Names.FullName);

    /// <summary>The tables of which only attached partitions are read.</summary>
    public IEnumerable<string> Partial => Tables.Where(table => table.IsPartial).Select(table => table.Names.FullName);

    /// <summary>The followed parents of migrated tables. The journal must have their migrations up to the view too.
    /// </summary>
    public IEnumerable<string> Ancestors => Missed.SelectMany(it => it.Table.Ancestors ?? []).Where(AtView.Follows);

    /// <summary>Whether the capture selects a name. A table that has only left the selection is not dropped.</summary>
    public Func<string, bool> Selects { get; init; } = _ => true;

    public IEnumerable<JournalTable> Dropped => Gone.Where(Selects)
        .Select(name => AtView.Tables[name]).Where(it => it.IsOwned).Select(it => it.Names).OfType<JournalTable>();

    /// <summary>The missed migrations of the tables that need a copy, also under their earlier names.</summary>
    public List<Migration> Missed
    {
        get
        {
            var (names, found) = (AtView.Due.ToHashSet(), new List<Migration>());
            foreach (var migration in AtView.Missed.Reverse().Where(it => names.Contains(it.Table.FullName)))
            {
                names.Add((migration.Before ?? migration.Table).FullName);
                found.Insert(0, migration);
            }

            return found;
        }
    }

    /// <summary>The tables that readers rely on, and whose definitions the copy changes before it has their rows.
    /// </summary>
    public IEnumerable<string> Reshaped => Missed
        .Where(it => Start.HasCopied && (it.Before is null || it.RenamesTable || MigratedRows.Change(it)))
        .Where(it => it.Table.Partitions is not null || !MigratedRows.OnlyLoseRows(it))
        .Select(it => it.Table.FullName).Distinct()
        .Where(name => AtView.Tables.GetValueOrDefault(name)?.Phase == TablePhase.Stale);

    /// <summary>
    /// The state to store at the target's position before the copy changes its tables. It says where the copy must
    /// delete, because a later attempt no longer sees the cascades of a foreign key that this one drops.
    /// </summary>
    public TargetState Ordered => Names.Union(Migrated).Union(Retired)
        .GroupBy(name => AtView.Tables.GetValueOrDefault(name)?.CopyReason ?? CopyReasons.DuringCopy)
        .Aggregate(Start, (state, same) => state.Order(same, same.Key, keepsRows: true, isConsent: false))
        .Change(NamesWhere(table => !table.KeepsUsersRows), table => table with { KeepsUsersRows = false })
        .Change(Reshaped, table => table with { IsHalfMigrated = true })
        .WithPartitions(Partial, AtView.PartitionsOf)
        .WithWatermarks(Postponable, name => AtView.Tables[name].Watermark);

    /// <summary>The state to store there once the target has accepted the copy.</summary>
    public TargetState Begun => Tables.Aggregate(
        Ordered, (state, table) => state.Change([table.Names.FullName], it => Owned(it, table)));

    /// <summary>Whether some tables are followed, and the copy takes no name away that they could get.</summary>
    public bool SparesOthers => AtView.CopiesAll is null && AtView.Tables.Keys.Any(AtView.Follows) && Gone.Count == 0
        && !Missed.Exists(it => it.RenamesTable || it.After is null);

    /// <summary>The tables that are followed at the target's position, and that the copy may drop or rename.</summary>
    private IEnumerable<string> Retired => Missed.Where(it => it.RenamesTable).Select(it => it.Before?.FullName)
        .Concat(Dropped.Select(it => it.FullName)).OfType<string>()
        .Where(name => Start.Follows(name) && !AtView.Follows(name));

    /// <summary>The migrated children whose parents need no copy, unless those have migrations of their own.</summary>
    private IEnumerable<string> MigratedLeaves => Missed.GroupBy(it => it.Table.FullName)
        .Where(same => same.All(it => ChildMigrations.IsOfLeaf(it) && (it.Table.Ancestors ?? []).All(AtView.Follows)))
        .Select(same => same.Key);

    /// <summary>The tables that cascades or missed migrations may tie to others.</summary>
    private ImmutableHashSet<string> Tied { get; init; } = [];

    /// <summary>For <see cref="Foresee"/>: whether the target has followed the journal as far as it can.</summary>
    private bool StandsStill { get; init; } = Start.MustStandStill;

    /// <summary>Like <see cref="After"/>, for a target that first follows the journal until it must stand still.
    /// </summary>
    /// <param name="needsRows">Whether that target needs a copy after a migration.</param>
    public CopyPlan Foresee(JournalEntry entry, Func<Migration, bool> needsRows) => entry switch
    {
        CommitEntry when !StandsStill => this with { StandsStill = AtView.MustStandStill },
        ChangeEntry { Migration: { } migration, Table: { } names } when !StandsStill && !needsRows(migration)
            && !AtView.Due.Any(name => name == names.FullName || name == migration.Before?.FullName) =>
            this with { AtView = AtView.Apply(migration, names) },
        _ => After(entry),
    };

    public CopyPlan After(JournalEntry entry) => entry switch
    {
        CopyEntry copy => this with { AtView = AtView.Order(copy) },
        DeselectEntry left => this with { AtView = AtView.Deselect(left.Tables) },
        ChangeEntry { Migration: { } migration } when AtView.Follows(migration.Table.FullName)
            && CarriedMigrations.IsLocal(migration) && MayCarry(migration) => Carry(migration),
        ChangeEntry { Migration.IsDeparture: true } when CarriesRenames => this, // The rename comes next.
        ChangeEntry { Migration: { } migration, Table: { } names } when MayCarryRename(migration) =>
            (this with { AtView = AtView.Apply(migration, names) }).Carry(migration),
        ChangeEntry { Migration: { } migration, Table: { } names } => this with
        {
            AtView = AtView.PassOver(migration, names),
            Migrated = Migrated.Add(names.FullName).Add((migration.Before ?? migration.Table).FullName),
        },
        _ => this,
    };

    /// <summary>Chooses among the view's tables, after the last entry.</summary>
    /// <param name="linked">The groups of tables that change each other in the target.</param>
    public CopyPlan Choose(IReadOnlyList<ViewTable> all, IReadOnlyList<IReadOnlyList<string>> linked)
    {
        var names = all.Select(table => table.Names.FullName).ToHashSet();
        var state = CopyReasons.Stored(AtView.CopiesAllCode, AtView.CopiesAll) is { } reason
            ? AtView.Order(names.Except(AtView.Due), reason) : AtView;
        var due = state.Due.Union(Migrated).ToHashSet();
        due.ExceptWith(MigratedLeaves);
        foreach (var group in linked.Where(due.Overlaps))
        {
            state = state.Order(group.Where(names.Contains), CopyReasons.LinkedByCascade,
                isConsent: group.Any(name => state.Tables.GetValueOrDefault(name)?.HasConsent == true));
        }

        return this with
        {
            AtView = state,
            Tables = [.. all.Where(table => state.Tables.GetValueOrDefault(table.Names.FullName)?.IsDue == true)],
            Gone = [.. state.Due.Where(name => !names.Contains(name))],
            Tied = Migrated.Union(linked.SelectMany(group => group))
                .Union(state.Missed.SelectMany(it => new[] { it.Table.FullName, (it.Before ?? it.Table).FullName })),
        };
    }

    /// <summary>Takes the chosen tables as the view has narrowed them. Any other is copied whole, also later.</summary>
    public CopyPlan Narrowed(IReadOnlyList<ViewTable> tables) => this with
    {
        Tables = tables,
        AtView = AtView.WithPartitions(tables.Where(it => !it.IsPartial).Select(it => it.Names.FullName), _ => null),
    };

    /// <summary>Postpones the largest tables that an earlier attempt has begun, but never all tables.</summary>
    public CopyPlan Within(long maxRows)
    {
        var rows = Rows;
        var postponed = Postponed;
        foreach (var table in Tables.OrderByDescending(RowsOf))
        {
            var name = table.Names.FullName;
            if (rows <= maxRows || rows == RowsOf(table) || !MayPostpone(name) || !AtView.Tables[name].IsOwned)
                continue;
            postponed = postponed.Add(name);
            rows -= RowsOf(table);
        }

        List<ViewTable> batch = [.. Tables.ExceptBy(postponed, it => it.Names.FullName)];
        Invariant.That(batch.Count > 0 || Tables.Count == 0);
        return this with { Tables = batch, Postponed = postponed };
    }

    /// <summary>The names, also earlier ones, under which the target may have tables of its user.</summary>
    public HashSet<string> Foreign()
    {
        var names = AtView.Due.Where(name => !AtView.Tables[name].IsOwned).ToHashSet();
        foreach (var migration in Enumerable.Reverse(Missed).Where(it => names.Contains(it.Table.FullName)))
            names.Add((migration.Before ?? migration.Table).FullName);
        return names;
    }

    public HashSet<string> NamesWhere(Func<TableProgress, bool> selects) =>
        [.. Names.Where(name => selects(AtView.Tables[name]))];

    /// <summary>Whether a copied table lacks only the changes and migrations between the two positions.</summary>
    public bool IsOnlyBehind(string table) => AtView.CopiesAll is null
        && Start.Tables.GetValueOrDefault(table) is { WasComplete: true, AddedColumns: null }
        && AtView.Tables[table] is { Phase: TablePhase.Stale, KeepsUsersRows: true, HasConsent: false, Former: null };

    /// <summary>Whether the target gets a table's changes between the two positions from the journal.</summary>
    public bool Replays(string table) => AtView.CopiesAll is null && !Migrated.Contains(table)
        && AtView.Tables.GetValueOrDefault(table)?.Phase is null or TablePhase.Following;

    /// <summary>
    /// The state at the view from which the other tables continue during the copy. The copied tables' deletes are then
    /// passed over, so a later attempt must replay them to tell those rows from the user's.
    /// </summary>
    /// <param name="keeping">The tables that keep their user's rows, and have their changes up to the view.</param>
    public TargetState Flowing(JournalPosition view, IReadOnlySet<string> keeping) => Tables.Aggregate(
        AtView.Change(Reshaped, table => table with { IsHalfMigrated = true }),
        (state, table) => state.Change([table.Names.FullName], it => Owned(it, table) with
        {
            Phase = TablePhase.Waiting,
            KeepsUsersRows = false,
            PassedFrom = keeping.Contains(table.Names.FullName) ? view : null,
            AsksBeforeDeleting = it.AsksBeforeDeleting || keeping.Contains(table.Names.FullName),
        }));

    /// <summary>The state to store with the switch. The tables stay due, so that a crash repeats the finish.</summary>
    /// <param name="state"><see cref="AtView"/>, or a later one that has ordered nothing more.</param>
    public TargetState Switched(TargetState state)
    {
        Invariant.That(state.Due.ToHashSet().SetEquals(Names.Concat(Gone).Concat(Postponed)));
        foreach (var table in Tables)
        {
            state = state.Change([table.Names.FullName], it => Owned(it, table) with
            {
                Phase = TablePhase.Stale,
                WasComplete = true,
                KeepsUsersRows = it.KeepsUsersRows || it.PassedFrom is not null || it.Watermark is not null,
                PassedFrom = null,
                AsksBeforeDeleting = false,
                MayBeOnlyCopy = false,
                Watermark = null,
                Former = null,
                DroppedPartition = null,
                IsHalfMigrated = false,
            });
        }

        var forgotten = Gone.Where(name => !state.Tables[name].IsOwned).Union(Dropped.Select(it => it.FullName));
        return state with
        {
            Tables = state.Deselect(Gone).Tables.RemoveRange(forgotten),
            Missed = state.Missed.RemoveRange(Missed, ReferenceEqualityComparer.Instance),
            CopiesAll = null,
            CopiesAllCode = null,
            OwnsAll = false,
            MayRewind = false,
        };
    }

    /// <summary>The state once the tables have their indexes and constraints.</summary>
    public TargetState Finished(TargetState switched) =>
        (switched with { HasCopied = switched.HasCopied || Postponed.IsEmpty }).Change(Names, table => table with
        {
            Phase = TablePhase.Following,
            Reason = null,
            ReasonCode = null,
            IsRequested = false,
            KeepsUsersRows = false,
            HasConsent = false,
            Partitions = null,
            LacksDetails = false,
            AddedColumns = null,
            ChangedColumns = null,
        });

    private CopyPlan Carry(Migration migration) => this with
    {
        AtView = LacksDetailsAfter(migration) ? AtView.WithoutDetailsOf(migration.Table.FullName) : AtView,
        Carried = Carried.Add(migration),
    };

    /// <summary>No reader relies on such a table, and it needs only its rows.</summary>
    private bool MayPostpone(string name) => !Tied.Contains(name)
        && AtView.Tables[name] is { Phase: TablePhase.Waiting, WasComplete: false, Former: null };

    /// <summary>Whether a followed table only gets a free name, and no other rename concerns either name.</summary>
    private bool MayCarryRename(Migration migration) => CarriesRenames
        && migration is { Changes: Alterations.RenameTable, Before: { Ancestors: null, HasChildren: false } before }
        && AtView.Follows(before.FullName) && !AtView.Tables.ContainsKey(migration.Table.FullName)
        && !Carried.Exists(it => it.RenamesTable && NamesOf(it).Intersect(NamesOf(migration)).Any())
        && MayCarry(migration);

    /// <summary>A target may ignore schemas and case, so that a copied table needs a renamed one's name.</summary>
    private bool MayFreeCopiedName(Migration migration) => migration is { RenamesTable: true, Before.Name: var former }
        && Tables.Any(table => table.Names.Name.Equals(former, StringComparison.OrdinalIgnoreCase));

    private static IEnumerable<string> NamesOf(Migration migration) =>
        [(migration.Before ?? migration.Table).FullName, migration.Table.FullName];

    private static long RowsOf(ViewTable table) => Math.Max(1, table.EstimatedRows);

    private static TableProgress Owned(TableProgress progress, ViewTable table) =>
        progress with { Names = table.Names, IsOwned = true, HasNewName = false };
}
