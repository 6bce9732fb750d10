using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Migrating;

/// <summary>
/// A migration for SQL Server or Redshift, as statements of one transaction. Their types come from the events, and a
/// backfill follows every change of a type or a key.
/// </summary>
/// <param name="table">The table after the migration.</param>
internal sealed class EventPlan(
    Migration migration, TableName name, Table? existing, SqlDialect dialect, EventTable table)
    : MigrationPlan(migration, name, existing, dialect)
{
    private const string Former = "millrace_former";

    /// <summary>The columns whose type in the target does not hold their new values.</summary>
    private IEnumerable<(Column Stored, string Field)> Retyped =>
        from kept in Migration.Kept
        where kept.Old.Type != kept.New.Type && table.Has(kept.New.Name)
        from stored in Existing!.Columns
        where stored.Name == ColumnOf(kept.Old.Name) && !stored.Logical.Covers(table.TypeOf(kept.New.Name))
        select (stored, kept.New.Name);

    protected override string ColumnOf(string sourceColumn) => table.ColumnOf(sourceColumn);

    protected override IEnumerable<MigrationStep> Create() => [new(table.Create())];

    protected override IEnumerable<MigrationStep> Drop() =>
        [new($"DROP TABLE {Dialect.Quote(Existing!.Name)}") { Drops = "the table" }];

    protected override IEnumerable<MigrationStep> Alter()
    {
        // Neither product can alter a column of the primary key.
        if (Migration.ChangesKey || Retyped.Any(column => Migration.Table.Key.Contains(column.Field)))
            return [Drop().Single() with { Drops = "the table, which follows again with its new key" }, .. Create()];
        MigrationStep[] renamed = Existing!.Name == Name ? [] : [new(Dialect.RenameTable(Existing.Name, Name.Name))];
        return
        [
            .. renamed,
            .. Dropped.Select(column => DropColumn(ColumnOf(column.Name)) with { Drops = ColumnsNamed([column]) }),
            .. RenamedColumns(),
            .. Retyped.SelectMany(column => Replace(column.Stored, column.Field)),
            .. Migration.Added.Where(column => table.Has(column.Name) && IsMissing(column))
                .Select(column => new MigrationStep(table.AddColumn(column.Name))),
        ];
    }

    /// <summary>Redshift cannot change a column's type in a transaction, so a new column takes its place.</summary>
    private IEnumerable<MigrationStep> Replace(Column stored, string field)
    {
        yield return new(Dialect.RenameColumn(Name, ColumnOf(field), Former));
        yield return new(table.AddColumn(field));
        if (table.TypeOf(field).Covers(stored.Logical))
            yield return new($"UPDATE {Dialect.Quote(Name)} SET {Dialect.Quote(ColumnOf(field))} = {Former}");
        yield return DropColumn(Former);
    }

    private MigrationStep DropColumn(string column) =>
        new($"ALTER TABLE {Dialect.Quote(Name)} DROP COLUMN {Dialect.Quote(column)}");
}
