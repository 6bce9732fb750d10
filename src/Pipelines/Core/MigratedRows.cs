using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Core;

/// <summary>What a migration is certain to leave of a table's rows. Pure.</summary>
internal static class MigratedRows
{
    /// <summary>Whether each row stays, under the same key, until an event removes it.</summary>
    public static bool KeepKeys(Migration migration) => HasSameKeys(migration) && !migration.MayHideDeletes;

    /// <summary>Whether each column stays as it is, so that earlier changes still fit the table.</summary>
    public static bool KeepColumns(Migration migration) =>
        HasSameKeys(migration) && !migration.Dropped.Any() && migration.Kept.All(it => IsSame(it.Old, it.New));

    private static bool HasSameKeys(Migration migration) =>
        migration is { Before: { } before, After: { } after, RenamesTable: false, Problem: null, RemovedRows: null }
        && before.Id == after.Id && after.Key.Count > 0 && before.Key.SequenceEqual(after.Key)
        && !migration.MayRemoveKeys && !migration.RenamedLabels.Any()
        && migration.KeptUses.All(it => it.Old.Shape == it.New.Shape)
        && migration.Kept.Where(it => after.Key.Contains(it.New.Name)).All(it => IsSame(it.Old, it.New));

    private static bool IsSame(ColumnDefinition old, ColumnDefinition now) =>
        (old.Name, old.Type, old.IsMasked) == (now.Name, now.Type, now.IsMasked) && !now.IsRewritten;
}
