using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Core;

/// <summary>What a migration is certain to leave of a table's rows. Pure.</summary>
internal static class MigratedRows
{
    /// <summary>Whether each row stays, under the same key, until an event removes it.</summary>
    public static bool KeepKeys(Migration migration) => HasSameKeys(migration) && !migration.MayHideDeletes;

    /// <summary>Whether each column stays as it is, so that earlier changes still fit the table.</summary>
    public static bool KeepColumns(Migration migration) => HasSameKeys(migration) && HasSameColumns(migration);

    /// <summary>Whether its rows and columns stay as they are, as after a new partition or index.</summary>
    public static bool KeepAll(Migration migration) => IsSameTable(migration) && HasSameColumns(migration)
        && !migration.MayHideDeletes && migration.Changes == Alterations.None;

    /// <summary>Whether it only removes rows. A target that leaves that to a copy shows nothing of it before.</summary>
    public static bool OnlyLoseRows(Migration migration) =>
        migration.Changes is Alterations.DropPartition or Alterations.ReplacePartition;

    /// <summary>Whether a reader gets other rows or columns afterwards, unlike after an index or a default.</summary>
    public static bool Change(Migration migration) => migration.FillsRows || migration.OutdatesEvents;

    /// <summary>The former names of the stored columns that are dropped, renamed, retyped or made nullable.</summary>
    public static IEnumerable<string> ChangedColumns(Migration migration) => migration.Kept
        .Where(it => (it.Old.Name, it.Old.Type) != (it.New.Name, it.New.Type) || (it.Old.NotNull && !it.New.NotNull))
        .Select(it => it.Old).Concat(migration.Dropped).Where(it => it.Generated is null).Select(it => it.Name);

    private static bool HasSameKeys(Migration migration) => migration.Table.Key.Count > 0 && IsSameTable(migration);

    private static bool HasSameColumns(Migration migration) =>
        !migration.Dropped.Any() && migration.Kept.All(it => IsSame(it.Old, it.New));

    private static bool IsSameTable(Migration migration) =>
        migration is { Before: { } before, After: { } after, RenamesTable: false, Problem: null, RemovedRows: null }
        && before.Id == after.Id && before.Key.SequenceEqual(after.Key)
        && !migration.MayRemoveKeys && !migration.RenamedLabels.Any()
        && migration.KeptUses.All(it => it.Old.Shape == it.New.Shape)
        && migration.Kept.Where(it => after.Key.Contains(it.New.Name)).All(it => IsSame(it.Old, it.New));

    private static bool IsSame(ColumnDefinition old, ColumnDefinition now) =>
        (old.Name, old.Type, old.IsMasked) == (now.Name, now.Type, now.IsMasked) && !now.IsRewritten;
}
