using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Released;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Sinks;

/// <summary>
/// Tracks the <see cref="CheapestStep"/> of each migration for a keyed target that is not relational.
/// Owned by one session.
/// 1. A table that a migration has outdated gets no change until its copy begins.
/// 2. A table is dropped only after the commit of its drop, and after the copies that may take its place.
/// </summary>
/// <param name="limits">Null if the target's tables can be neither altered nor dropped.</param>
internal sealed class MigrationRules(TargetContext context, TableOwners owners, TargetLimits? limits, RowCounter count)
{
    private const string KeylessNote = "keyless";
    private const Alterations OfDefinition = Alterations.OfColumns | Alterations.RetypeColumn
        | Alterations.RefineColumn;

    /// <summary>Migrations often add a table's key in a later statement.</summary>
    private static readonly TimeSpan KeyTimeout = TimeSpan.FromSeconds(10);

    private readonly DeletionRule _rule = limits is not null ? context.Deletions
        : context.Deletions with { AllowsDrops = null, Policies = new(), PredatesDrops = true };
    private readonly Alterations _abilities =
        FollowedAlterations.OfStore(limits?.Alters ?? Alterations.Extensions, context.Deletions);
    private readonly Dictionary<string, CopyReason> _outdated = [];

    /// <summary>The outdated tables whose rows may have other keys, or may be gone without events.</summary>
    private readonly HashSet<string> _rekeyed = [];
    private bool _hasRetired;

    public KnownTables Known { get; } = new(context.Notes, owners);

    public Drops Drops => field ??= new(context, _rule, owners, Known, count);

    /// <summary>The <see cref="ITableCopy.Overwritten"/> tables of the copy that has begun.</summary>
    public HashSet<string> Overwritten { get; set; } = [];

    /// <summary>Why a table gets no change until its copy; null if it gets them.</summary>
    public CopyReason? WhyOutdated(string table) =>
        Overwritten.Contains(table) ? null : _outdated.GetValueOrDefault(table);

    /// <summary>Whether a table's next copy may delete nothing, and so cannot stand for the source's deletes.</summary>
    public bool MayKeepRows(JournalTable table) => MayKeepRowsIn(context, _rule, table);

    /// <inheritdoc cref="MayKeepRows"/>
    public static bool MayKeepRowsIn(TargetContext context, DeletionRule rule, JournalTable table) =>
        rule.Decide(Removal.ExtraRows) != Verdict.Delete || !rule.Defaults.CopyDeletesExtraRows
        || context.Kept.Of(table.FullName)?.HasRows == true
        || SnapshotLimits.Find(context.Capture, table.FullName, $"{table.Schema}.{table.Name}") is not null;

    /// <summary>Whether an outdated table's copy deletes nothing if it finds rows of the user.</summary>
    public bool MayKeepUsersRows(string table) => !_rekeyed.Contains(table);

    /// <summary>Whether rows in a table's place would be the user's, as under a name that a migration gives.</summary>
    public bool IsForeign(OwnedTable table, CopyOrder order) => !owners.IsKnown(table.Place)
        && (order.Foreign.Contains(table.Names.FullName) || order.NewNames.Contains(table.Names.FullName));

    /// <summary>The table that has a renamed table's rows until its copy; null if there is none.</summary>
    public OwnedTable? PredecessorOf(string table) => owners.Tables.LastOrDefault(
        it => it.Fate == TableFate.Renamed && Known.Of(table)?.FormerTables.Contains(it.Names.FullName) == true);

    /// <summary>The tables that had a name before they were renamed.</summary>
    public IEnumerable<OwnedTable> NamesakesOf(string table) =>
        owners.Tables.Where(it => Known.Of(it.Names.FullName)?.FormerTables.Contains(table) == true);

    /// <summary>A stop is waived for a table without rows, which is then copied.</summary>
    public CopyReason? CopyReasonAfter(Migration migration) => migration is not { After: not null, IsDeparture: false }
        ? null : StepOf(migration) is { Step: not TargetStep.Stop } chosen ? chosen.Reason : CopyReasons.NotInPlace;

    /// <summary>Before a migration is taken: whether the target is to rename its table.</summary>
    public bool RenamesInPlace(Migration migration) =>
        migration is { RenamesTable: true, IsDeparture: false, Before.FullName: var former }
        && CopyReasonAfter(migration) is null && !_outdated.ContainsKey(former);

    /// <summary>Whether the stored rows have their columns' names, and the table's own key among them.</summary>
    public bool HasPlainRecords(Migration migration) => HasPlainRecordsIn(context.Capture, migration);

    /// <inheritdoc cref="HasPlainRecords"/>
    public static bool HasPlainRecordsIn(ConnectorConfig capture, Migration migration)
    {
        var table = migration.Before ?? migration.Table;
        return capture[CaptureProperties.FieldNameAdjustmentMode] == "none"
            && capture.All.GetValueOrDefault(CaptureProperties.MessageKeyColumns.Name, "").Length == 0
            && !table.Key.Any(column => table.Find(column)?.IsMasked == true);
    }

    /// <summary>Whether the target is to give a table's old rows a migration's constants.</summary>
    /// <exception cref="TableRefusedException">The table keeps rows that never had them, so it is copied.</exception>
    public bool Fills(JournalTable table, Migration migration)
    {
        var fills = StepOf(migration).Step == TargetStep.Fill;
        if (fills && MayKeepRows(table))
            throw TableRefusedException.CopyFirst(table.FullName, CopyReasons.KeptRows);
        return fills;
    }

    /// <summary>Takes a migration of a followed table. Returns whether the table is to be altered now.</summary>
    /// <exception cref="TableRefusedException">It drops data without the user's consent.</exception>
    public async Task<bool> TakeAsync(Migration migration, CancellationToken cancellation)
    {
        if (migration.IsDeparture)
            return false;
        var name = migration.Table.FullName;
        if (migration.IsAttached && await Drops.CountAsync(name, cancellation) == 0)
            owners.Retire(name, TableFate.Dropped); // An empty table that becomes a partition needs no consent.
        else
            await Drops.TakeAsync(new(migration.Before?.FullName ?? name), migration, cancellation);
        if (migration.After is { } after && CopyReasonAfter(migration) is null && Drops.ReusesName(after))
            throw TableRefusedException.CopyFirst(name, CopyReasons.ReusedName);
        var isCopiedToNewName = migration.RenamesTable && !RenamesInPlace(migration);
        if (migration.Before is { } before && (migration.After is null || isCopiedToNewName))
        {
            Retire(before.FullName, migration.After is null ? TableFate.Dropped : TableFate.Renamed);
            _outdated.Remove(before.FullName);
            _hasRetired = true;
            await owners.StoreAsync(cancellation);
        }
        await Known.NoteAsync([migration], copied: [], cancellation);
        if ((CopyReasonAfter(migration) ?? (isCopiedToNewName ? CopyReasons.NotRenamed : null)) is { } reason)
        {
            _outdated.TryAdd(name, reason);
            if (!MigratedRows.KeepKeys(migration))
                _rekeyed.Add(name);
        }
        return WhyOutdated(name) is null && Drops.Followed(migration).Changes.HasAny(OfDefinition);
    }

    /// <summary>Takes the migrations that a copy makes up for. Call it before the copy claims its places.</summary>
    /// <exception cref="TableRefusedException">The copy drops data without the user's consent.</exception>
    public async Task TakeAsync(CopyOrder order, CancellationToken cancellation)
    {
        var unwritten = order.Incomplete.Concat(order.Foreign).ToHashSet();
        var firstNames = new Dictionary<string, string>();
        foreach (var migration in order.Missed)
        {
            var name = migration.Table.FullName;
            if (migration.Before is not { FullName: var before } || unwritten.Contains(before))
            {
                unwritten.Add(name);
                continue;
            }
            firstNames[name] = firstNames.GetValueOrDefault(before, before);
            await Drops.TakeAsync(new(name, firstNames[name]), migration, cancellation);
        }
        var copied = order.Tables.Select(it => it.WithoutOutline().Creation?.After).OfType<TableDefinition>().ToList();
        foreach (var table in copied.Where(it => !unwritten.Contains(it.FullName)))
            await Drops.TakeUnannouncedAsync(table, order, cancellation);
        var renamed = order.Missed.Where(it => it.RenamesTable).Select(it => it.Before?.FullName).OfType<string>();
        foreach (var table in renamed.Except(order.Current))
            Retire(table, TableFate.Renamed);

        // A target that has lost its position begins without tables, and so has missed no known drop.
        var forgotten = owners.Tables.Where(it => it.Fate == TableFate.Present && order.IsAbsent(it.Names.FullName)
            && order.Incomplete.IsSupersetOf(order.Current));
        var dropped = order.Dropped.Union(forgotten.Select(it => it.Names)).Select(it => it.FullName)
            .Union(context.Kept.Released.Keys.Where(order.IsAbsent));
        foreach (var table in dropped.Where(table => !IsDroppedCollection(table)).ToList())
        {
            await Drops.TakeTableAsync(new(table), cancellation);
            Retire(table, TableFate.Dropped);
        }
        await Known.NoteAsync(order.Missed, copied, cancellation);
    }

    /// <exception cref="TableRefusedException">A table has been without a key for some seconds.</exception>
    public async Task RequireKeysAsync(CopyOrder order, CancellationToken cancellation)
    {
        var tables = order.Tables.Where(it => it is { Row: not null, Key.Count: 0 } && limits?.TakesKeyless != true)
            .Select(it => it.Table.Names).ToList();
        var names = string.Join(',', tables.Select(it => CommandOption.PatternOf($"{it.Schema}.{it.Name}")));
        var seen = await context.Notes.ReadAsync(KeylessNote, cancellation) is { } note
            ? StoredJson.Read<KeylessTables>(note) : new("", default);
        if (seen.Names != names)
        {
            seen = new KeylessTables(names, DateTimeOffset.UtcNow);
            await context.Notes.WriteAsync(KeylessNote, StoredJson.Write(seen), cancellation);
        }
        if (tables is not [{ FullName: var first }, ..])
            return;
        var problem = $"table {first} has no primary key, or only a deferrable one, so its changes cannot be applied";
        if (DateTimeOffset.UtcNow - seen.Since < KeyTimeout)
            throw new SinkUnavailableException(problem);
        throw new TableRefusedException(first, problem)
        {
            Remedy = "give it a primary key and resume, or run "
                + Remedy.Alter(context.Config.Name, "--exclude", names),
        };
    }

    /// <summary>Says that a copy has put all tables that were due in place.</summary>
    public void Switched()
    {
        _outdated.Clear();
        _rekeyed.Clear();
        Overwritten.Clear();
        _hasRetired = true;
    }

    /// <summary>After a durable commit: returns the tables to drop now.</summary>
    public List<OwnedTable> TakeRetired()
    {
        if (!_hasRetired || _outdated.Count > 0)
            return [];
        _hasRetired = false;
        return [.. owners.Tables.Where(table => table.Fate is TableFate.Dropped or TableFate.Renamed)];
    }

    /// <summary>Settings choose keys by names, so a rename may give the stored rows other ones.</summary>
    public static ChosenStep StepIn(
        ConnectorConfig capture, Migration migration, Alterations abilities, DeletionRule rule)
    {
        var mayChangeRows = migration.RenamesTable && !HasPlainRecordsIn(capture, migration);

        // The text of a decimal shows its scale.
        if (capture.All.GetValueOrDefault("decimal.handling.mode") == "string")
            abilities &= ~Alterations.RefineColumn;
        return CheapestStep.For(migration.Changes, mayChangeRows ? Alterations.None : abilities, rule);
    }

    private ChosenStep StepOf(Migration migration) => StepIn(context.Capture, migration, _abilities, _rule);

    /// <summary>Its truncate has been decided already, and leaves an empty table.</summary>
    private bool IsDroppedCollection(string table) =>
        (context.Kept.Of(table) ?? context.Kept.Released.GetValueOrDefault(table))?.Truncate is not null;

    private void Retire(string table, TableFate fate)
    {
        var isRenamed = fate == TableFate.Renamed;
        if (_rule.Decide(isRenamed ? Removal.RenamedTable : Removal.DroppedTable) == Verdict.Delete)
            owners.Retire(table, fate);
        else if (isRenamed)
            Drops.ReportRenamed(table, reason: "");
    }

    private sealed record KeylessTables(string Names, DateTimeOffset Since);
}
