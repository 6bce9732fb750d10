using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Fitting;

/// <summary>The difference for a table that gets only columns and a key, from the schema of its rows. Pure.</summary>
internal static class RowTables
{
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
}
