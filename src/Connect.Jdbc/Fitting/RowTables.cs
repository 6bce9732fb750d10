using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Pipelines.Rules;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Fitting;

/// <summary>The difference for a table that gets only columns and a key, from the schema of its rows. Pure.</summary>
internal static class RowTables
{
    /// <summary>
    /// Returns the tables without their outlines, whose types no target has. <see cref="VersionTables"/> needs a
    /// definition, so its tables get one with the types that the target gives their rows.
    /// </summary>
    public static List<DescribedTable> Of(Database database, IEnumerable<DescribedTable> tables) =>
    [
        .. tables.Select(table => table is { Creation: { IsOutline: true } outline, Row: { } row }
            && InTypesOf(database.Dialect, outline.Table, row) is var typed && VersionTables.Concerns(database, typed)
                ? table with { Creation = typed } : table.WithoutOutline()),
    ];

    /// <summary>A source without definitions counts as having the target's types.</summary>
    public static TableDefinition SourceOf(Database database, DescribedTable table, Schema row)
    {
        var columns = (row.Fields ?? []).Select((field, at) => new ColumnDefinition(
            at + 1, field.Name, database.Dialect.TypeOf(new RecordField(field.Name, field.Schema, _ => default))));
        return table.Creation?.Table ?? new(table.Table.Names.Schema, table.Table.Names.Name, [.. columns], table.Key);
    }

    /// <summary>A sink that follows no migrations keeps a dropped column, unless it may drop data.</summary>
    /// <param name="former">See <see cref="Lineage"/>.</param>
    public static Migration MigrationOf(
        Database database, TableDefinition former, TableDefinition source, Table? existing)
    {
        var present = (existing?.Columns ?? []).Select(column => column.Name).ToHashSet();
        var drops = database.Settings.FollowsMigrations || database.Settings.AppliesDrops;
        var columns = former.Columns.Where(column => former.Key.Contains(column.Name)
            || (present.Contains(database.Folded(column.Name)) && (drops || source.Find(column.Id) is not null)));
        return new(database.Dialect.Product, existing is null ? null : former with { Columns = [.. columns] }, source);
    }

    private static Migration InTypesOf(SqlDialect dialect, TableDefinition outline, Schema row)
    {
        var columns =
            from field in row.Fields ?? []
            join column in outline.Columns on field.Name equals column.Name
            let type = dialect.TypeOf(new RecordField(field.Name, field.Schema, _ => default))
            select ExtendedTable.IsAdded(column) ? column
                : column with { Type = Conversions.Normalized(type, dialect), BaseType = null };
        return new(dialect.Product, Before: null, outline with { Columns = [.. columns] });
    }
}
