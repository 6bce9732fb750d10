using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Sinks;

/// <summary>
/// Decides how a keyed target that is not relational follows migrations: in place, by a copy, or after the user has
/// allowed a drop. Owned by one session.
/// 1. A table that a migration has outdated gets no change until its copy.
/// 2. A table is dropped only after the commit of its drop, and after the copies that may take its place.
/// </summary>
/// <param name="limits">Null if the target's tables can be neither altered nor dropped.</param>
internal sealed class MigrationRules(TargetContext context, TableOwners owners, TargetLimits? limits)
{
    private const string KeylessNote = "keyless", ColumnsNote = "columns";

    /// <summary>Migrations often add a table's key in a later statement.</summary>
    private static readonly TimeSpan KeyTimeout = TimeSpan.FromSeconds(10);

    private readonly bool? _drops = limits is null ? null : new PipelineSettings(context.Config.Given).AllowsDrops;
    private readonly Alterations _alters = limits?.Alters ?? Alterations.AddColumn | Alterations.WidenColumn;
    private readonly HashSet<string> _outdated = [];
    private Dictionary<string, KnownColumns>? _columns;
    private bool _hasRetired;

    /// <summary>Whether dropped tables and columns stay in the target, as in pipelines of earlier releases.</summary>
    public bool KeepsDropped => _drops is null;

    public bool IsOutdated(string table) => _outdated.Contains(table);

    /// <summary>Whether rows in a table's place would be the user's, as under a name that a migration gives.</summary>
    public bool IsForeign(OwnedTable table, CopyOrder order) => !owners.IsKnown(table.Place)
        && (order.Foreign.Contains(table.Names.FullName) || order.NewNames.Contains(table.Names.FullName));

    public bool NeedsRows(Migration migration)
    {
        if (migration is not { After: { } after, IsDeparture: false })
            return false;
        var keepsKeys = migration.Before?.HasKeysOf(after) == true && !migration.ChangesKey;
        var keepsValues = !migration.FillsRows
            && migration.Kept.All(column => ColumnTypes.KeepsValues(column.Old.Type, column.New.Type));
        var possible = !HasKeptColumns(migration) ? _alters
            : (_alters | Alterations.DropColumn) & ~Alterations.RenameColumn;
        return migration.RenamesTable || !keepsKeys || !keepsValues || !possible.HasFlag(AlterationsOf(migration));
    }

    /// <summary>Takes a migration of a followed table. Returns whether the table is to be altered now.</summary>
    /// <exception cref="TableRefusedException">It drops data without the user's consent.</exception>
    public async Task<bool> TakeAsync(Migration migration, CancellationToken cancellation)
    {
        if (migration.IsDeparture)
            return false;
        RequireConsent((migration.Before ?? migration.Table).FullName, DroppedBy(migration));
        if (migration is { Before: { } before } and ({ After: null } or { RenamesTable: true }))
        {
            Retire(before.FullName, migration.After is null ? TableFate.Dropped : TableFate.Renamed);
            _outdated.Remove(before.FullName);
            _hasRetired = true;
            await owners.StoreAsync(cancellation);
        }
        await NoteColumnsAsync(migration.After is { } after ? [after] : [], cancellation);
        if (NeedsRows(migration))
            _outdated.Add(migration.Table.FullName);
        return !IsOutdated(migration.Table.FullName) && !HasKeptColumns(migration)
            && AlterationsOf(migration) != Alterations.None;
    }

    /// <summary>Takes the migrations that a copy makes up for. Call it before the copy claims its places.</summary>
    /// <exception cref="TableRefusedException">The copy drops data without the user's consent.</exception>
    public async Task TakeAsync(CopyOrder order, CancellationToken cancellation)
    {
        var unwritten = order.Incomplete.Concat(order.Foreign).ToHashSet();
        foreach (var migration in order.Missed)
        {
            var name = migration.Table.FullName;
            if (migration.Before is null || unwritten.Contains(migration.Before.FullName))
                unwritten.Add(name);
            else
                RequireConsent(name, DroppedBy(migration));
        }
        var copied = order.Tables.Select(it => it.Creation?.After).OfType<TableDefinition>().ToList();
        await RequireColumnsAsync(copied.Where(it => !unwritten.Contains(it.FullName)), order, cancellation);
        var renamed = order.Missed.Where(it => it.RenamesTable).Select(it => it.Before?.FullName).OfType<string>();
        foreach (var table in renamed.Except(order.Current))
            Retire(table, TableFate.Renamed);

        // A target that has lost its position begins without tables, and so has missed no known drop.
        var forgotten = owners.Tables.Where(it => it.Fate == TableFate.Present && order.IsAbsent(it.Names.FullName)
            && order.Incomplete.IsSupersetOf(order.Current));
        foreach (var table in order.Dropped.Union(forgotten.Select(it => it.Names)).ToList())
        {
            RequireConsent(table.FullName, "the table");
            Retire(table.FullName, TableFate.Dropped);
        }
        await NoteColumnsAsync(copied, cancellation);
    }

    /// <exception cref="TableRefusedException">A table has been without a key for some seconds.</exception>
    public async Task RequireKeysAsync(CopyOrder order, CancellationToken cancellation)
    {
        var tables = order.Tables.Where(it => it is { Row: not null, Key.Count: 0 } && limits?.TakesKeyless != true)
            .Select(it => it.Table.Names).ToList();
        var names = string.Join(',', tables.Select(it => NameList.Argument($"{it.Schema}.{it.Name}")));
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
            Remedy = $"give it a primary key and resume, or run {Alter($"--exclude {names}")}",
        };
    }

    /// <summary>Says that a copy has put all tables that were due in place.</summary>
    public void Switched()
    {
        _outdated.Clear();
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

    private static Alterations AlterationsOf(Migration migration)
    {
        var renames = migration.Kept.Any(it => it.Old.Name != it.New.Name);
        var widens = migration.Kept.Any(it => it.Old.Type != it.New.Type || (it.Old.NotNull && !it.New.NotNull));
        return (migration.Added.Any() ? Alterations.AddColumn : Alterations.None)
            | (migration.Dropped.Any() ? Alterations.DropColumn : Alterations.None)
            | (renames ? Alterations.RenameColumn : Alterations.None)
            | (widens ? Alterations.WidenColumn : Alterations.None);
    }

    /// <summary>Null if the target loses nothing. It has no columns that the events lack.</summary>
    private static string? DroppedBy(Migration migration) => migration.After is null ? "the table"
        : migration.Dropped.Where(it => it.Generated is null).Select(it => $"column {it.Name}").FirstOrDefault();

    /// <summary>The journal lacks the migrations of a gap. To exclude a column is consent to its drop.</summary>
    private async Task RequireColumnsAsync(
        IEnumerable<TableDefinition> tables, CopyOrder order, CancellationToken cancellation)
    {
        var known = await ColumnsAsync(cancellation);
        foreach (var table in tables.Where(it => known.ContainsKey(it.FullName)))
        {
            var dropped = known[table.FullName].DroppedIn(table, order.Missed)
                .Where(column => !new TableSelection(context.Capture).Omits(table.FullName, column));
            RequireConsent(table.FullName, dropped.Select(column => $"column {column}").FirstOrDefault());
        }
    }

    private async Task NoteColumnsAsync(List<TableDefinition> tables, CancellationToken cancellation)
    {
        if (KeepsDropped || tables.Count == 0)
            return;
        var known = await ColumnsAsync(cancellation);
        foreach (var gone in owners.Tables.Where(it => it.Fate == TableFate.Gone))
            known.Remove(gone.Names.FullName);
        foreach (var table in tables)
            known[table.FullName] = KnownColumns.Of(table);
        await context.Notes.WriteAsync(ColumnsNote, StoredJson.Write(known), cancellation);
    }

    private async Task<Dictionary<string, KnownColumns>> ColumnsAsync(CancellationToken cancellation) =>
        _columns ??= StoredJson.Read<Dictionary<string, KnownColumns>>(
            await context.Notes.ReadAsync(ColumnsNote, cancellation) ?? "{}");

    private bool HasKeptColumns(Migration migration) => KeepsDropped && migration.Dropped.Any();

    private void Retire(string table, TableFate fate)
    {
        if (!KeepsDropped)
            owners.Retire(table, fate);
    }

    private void RequireConsent(string table, string? dropped)
    {
        if (_drops == false && dropped is not null)
            throw new TableRefusedException(table, $"a migration of {table} would drop data in the target ({dropped})")
            {
                Remedy = $"save what you need of it. To follow all such migrations, run {Alter("--allow-drops")}",
            };
    }

    private string Alter(string option) => $"'millrace pipeline alter {context.Config.Name} {option}'";

    private sealed record KeylessTables(string Names, DateTimeOffset Since);
}
