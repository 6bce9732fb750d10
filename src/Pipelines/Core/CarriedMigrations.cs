using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Core;

/// <summary>
/// Decides which migrations the switch of other tables' copy can apply. That copy has changed its own tables and their
/// types by then, so a migration qualifies only if its order among those changes does not matter. Pure.
/// </summary>
internal static class CarriedMigrations
{
    private const Alterations Local =
        Alterations.OfColumns | Alterations.FillColumn | Alterations.DeriveColumn | Alterations.RefineColumn;

    /// <summary>Whether it keeps the table's name, key, partitions and shared types.</summary>
    public static bool IsLocal(Migration migration) =>
        migration is { IsDeparture: false, Before: { } before, After: { } after }
        && Local.HasFlag(migration.Changes) && before.Id == after.Id && !migration.MayHideDeletes
        && !ChildMigrations.MayConcernRelatives(migration)
        && !PartitionsOf(before).Except(PartitionsOf(after)).Any()
        && migration.KeptUses.All(it => it.Old == it.New || IsSameEnum(it.Old, it.New));

    /// <summary>Whether a foreign key of its table ties it to a migration that the copy makes up for.</summary>
    public static bool DependsOn(Migration migration, Migration missed)
    {
        var dropped = PartsOf(migration.Before).ExceptBy(PartsOf(migration.After).Select(it => it.Id), it => it.Id);
        var keepsParent = missed.Before is null || MigratedRows.KeepKeys(missed);
        var concerned = keepsParent ? dropped : PartsOf(migration.Before).Concat(PartsOf(migration.After));
        return concerned.Any(part => part.Parent is { FullName: var parent }
            && (parent == missed.Table.FullName || parent == missed.Before?.FullName));
    }

    private static bool IsSameEnum(UsedObject old, UsedObject now) => now.Kind == UsedKind.Enum && old.Name == now.Name;

    private static IReadOnlyList<PartDefinition> PartsOf(TableDefinition? table) => table?.AllParts ?? [];

    private static IEnumerable<string> PartitionsOf(TableDefinition table) =>
        (table.Partitions ?? []).Select(partition => partition.Name);
}
