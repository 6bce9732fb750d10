using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.MySql;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Migrating;

/// <summary>
/// A migration for MySQL or MariaDB, as one statement, because each commits. From the same product that is the source's
/// own, with its indexes, constraints and defaults.
/// </summary>
internal sealed class MySqlPlan(Migration migration, TableName name, Table? existing, SqlDialect dialect)
    : MigrationPlan(migration, name, existing, dialect)
{
    /// <summary>Null unless the target's table has the names that the source's statement uses.</summary>
    private string? Replayed => IsSameProduct && Migration.Statement is { } statement
        && Name == new TableName(null, Migration.Table.Name)
        && (Existing is null ? Migration.Before is null : Existing.Name.Name == Migration.Before?.Name)
            ? statement : null;

    /// <summary>Whether a step is the source's statement, which needs the source's sql_mode.</summary>
    public bool IsReplayed(MigrationStep step) => step.Sql == Replayed;

    public string SetMode(bool ofSource) =>
        $"SET SESSION sql_mode = {Dialect.Literal(ofSource ? Migration.SqlMode ?? "" : MySqlDialect.Mode)}, "
        + $"time_zone = {Dialect.Literal((ofSource ? Migration.TimeZone : null) ?? "+00:00")}";

    protected override IEnumerable<MigrationStep> Create()
    {
        var table = Migration.Table;
        var columns = table.Columns.Where(IsCopied).Select(column => Definition(column, column.NotNull));
        yield return new MigrationStep(Replayed ?? $"CREATE TABLE {Dialect.Quote(Name)} ({string.Join(", ", columns)}"
            + (table.Key.Count > 0 ? $", PRIMARY KEY ({KeyColumns})" : "") + $"){TypeMapping.TableOptions(Dialect)}");
    }

    protected override IEnumerable<MigrationStep> Drop() =>
        [new($"DROP TABLE {Dialect.Quote(Name)}") { Drops = "the table" }];

    protected override IEnumerable<MigrationStep> Alter()
    {
        if (Replayed is { } statement)
            return [new(statement) { Drops = ColumnsNamed(Dropped) ?? Migration.RemovedRows }];
        if (!Clauses(convertsValues: true).Any())
            return [];
        return [new(Altered(convertsValues: true)) { Drops = ColumnsNamed(Dropped), Fallback = Altered(false) }];

        string Altered(bool convertsValues) =>
            $"ALTER TABLE {Dialect.Quote(Existing!.Name)} {string.Join(", ", Clauses(convertsValues))}";
    }

    /// <summary>The server applies them at once: each names a column as it was before the statement.</summary>
    /// <param name="convertsValues">False to empty the retyped columns whose values a backfill brings.</param>
    private IEnumerable<string> Clauses(bool convertsValues)
    {
        foreach (var column in Dropped)
            yield return $"DROP COLUMN {Dialect.Quote(column.Name)}";
        foreach (var (old, now) in Migration.Kept.Where(it => Has(it.Old.Name)))
        {
            var isRetyped = TypeOf(old, Migration.Before!) != TypeOf(now, Migration.Table);
            var allowsNull = old.NotNull && !now.NotNull;
            if (isRetyped && !convertsValues && now.IsRewritten && !Migration.Table.Key.Contains(now.Name))
                yield return $"DROP COLUMN {Dialect.Quote(old.Name)}, ADD COLUMN {Definition(now, isRequired: false)}";
            else if (isRetyped || allowsNull)
                yield return $"CHANGE {Dialect.Quote(old.Name)} {Definition(now, old.NotNull && now.NotNull)}";
            else if (old.Name != now.Name)
                yield return $"RENAME COLUMN {Dialect.Quote(old.Name)} TO {Dialect.Quote(now.Name)}";
        }
        foreach (var column in Migration.Added.Where(IsCopied).Where(IsMissing))
            yield return $"ADD COLUMN {Definition(column, isRequired: false)}";
        if (Migration.ChangesKey && !Existing!.IsUniqueKey(Migration.Table.Key))
            yield return (Migration.Before!.Key.Count > 0 ? "DROP PRIMARY KEY, " : "")
                + $"ADD PRIMARY KEY ({KeyColumns})";
        if (Existing!.Name != Name)
            yield return $"RENAME TO {Dialect.Quote(Name)}";
    }

    private string Definition(ColumnDefinition column, bool isRequired) =>
        $"{Dialect.Quote(column.Name)} {TypeOf(column, Migration.Table)} "
        + (isRequired || Migration.Table.Key.Contains(column.Name) ? "NOT NULL" : "NULL");
}
