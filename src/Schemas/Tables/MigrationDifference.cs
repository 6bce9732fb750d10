using System.Text.RegularExpressions;

namespace Millrace.Schemas.Tables;

/// <summary>Classifies the difference between a table's definitions before and after a migration. Pure.</summary>
internal static partial class MigrationDifference
{
    public static Alterations Of(Migration migration) =>
        InSource(migration) | If(HidesOtherColumnsByName(migration), Alterations.RewriteRows);

    /// <summary>The same without what a new name means for masks and excluded columns.</summary>
    public static Alterations InSource(Migration migration)
    {
        var found = OfTable(migration) | OfRows(migration);
        foreach (var column in migration.Added)
            found |= Alterations.AddColumn | If(column.IsFilled, FillOf(column));
        foreach (var column in migration.Dropped)
            found |= column.Generated is null ? Alterations.DropColumn : Alterations.DropGeneratedColumn;
        foreach (var (old, now) in migration.Kept)
            found |= OfColumn(old, now);
        return found;
    }

    public static bool HasAny(this Alterations alterations, Alterations wanted) =>
        (alterations & wanted) != Alterations.None;

    private static Alterations OfTable(Migration migration)
    {
        if (migration is not { Before: { } before, After: { } after })
            return migration.Before is null ? Alterations.CreateTable : Alterations.DropTable;
        return If(migration.RenamesTable, Alterations.RenameTable)
            | If(migration.ChangesKey, Alterations.ChangeKey)
            | If(!before.KeyIds.SequenceEqual(after.KeyIds), Alterations.RearrangeKey)
            | If(!before.HasKeysOf(after), Alterations.RespellKey);
    }

    private static Alterations OfRows(Migration migration)
    {
        var ofPartitions = migration.RemovedRows switch
        {
            null => Alterations.None,
            var rows when ReplacingClause().IsMatch(rows) => Alterations.ReplacePartition,
            _ => Alterations.DropPartition,
        };
        return ofPartitions
            | If(migration.RenamedLabels.Any(), Alterations.RenameLabel)
            | If(migration.ReplacesColumn, Alterations.DeriveColumn)
            | If(migration.RewritesRows, Alterations.RewriteRows);
    }

    /// <summary>Masks and exclusions go by names, and a definition does not show which mask a column has.</summary>
    private static bool HidesOtherColumnsByName(Migration migration)
    {
        // MySQL's plain rename changes no column, and the capture orders a copy after any other.
        var changesExclusions = migration is { RenamesTable: true, Product: "MySQL" or "MariaDB" }
            && migration.Added.Concat(migration.Dropped).Any();
        var masked = migration.Kept.Where(it => (it.Old.IsMasked || it.New.IsMasked) && it.New.Generated is null);

        // Only PostgreSQL's capture notices when the rules of the former name have changed since its rows were written.
        var keepsMasks = migration is { KeepsMasks: true, Product: "PostgreSQL" };
        return changesExclusions
            || (!keepsMasks && masked.Any(it => migration.RenamesTable || it.Old.Name != it.New.Name));
    }

    private static Alterations OfColumn(ColumnDefinition old, ColumnDefinition now)
    {
        var ofType = ColumnTypes.KeepsValues(old.Type, now.Type) ? Alterations.WidenColumn
            : !now.HoldsOldValues ? Alterations.RetypeColumn
            : ColumnTypes.FitsInto(old.Type, now.Type, isKey: false) ? Alterations.RefineColumn
            : Alterations.WidenColumn;
        return If(old.Type != now.Type, ofType)
            | If(old.Name != now.Name, Alterations.RenameColumn)
            | If(old.NotNull && !now.NotNull, Alterations.AllowNull);
    }

    private static Alterations FillOf(ColumnDefinition column) =>
        column.FillJson is null ? Alterations.DeriveColumn : Alterations.FillColumn;

    private static Alterations If(bool condition, Alterations alteration) => condition ? alteration : Alterations.None;

    [GeneratedRegex(@"\Arows of (TRUNCATE|REORGANIZE|CONVERT TABLE)")]
    private static partial Regex ReplacingClause();
}
