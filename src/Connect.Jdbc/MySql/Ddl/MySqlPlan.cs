using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.MySql.Ddl;

/// <summary>
/// A migration for MySQL or MariaDB, as one statement, because each commits. From the same product that is the source's
/// own, with its indexes, constraints and defaults. Only the <see cref="FinalDefaults"/> follow it.
/// </summary>
internal sealed class MySqlPlan(Migration migration, TableName name, Table? existing, SqlDialect dialect)
    : MigrationPlan(migration, name, existing, dialect)
{
    /// <summary>Null unless the target's table has the names that the source's statement uses.</summary>
    private string? Replayed => IsSameProduct && Migration.Statement is { } statement
        && Name == new TableName(null, Migration.Table.Name)
        && (Existing is null ? Migration.Before is null : Existing.Name.Name == Migration.Before?.Name)
            ? statement : null;

    /// <summary>Whether the definitions have all that SHOW CREATE TABLE prints, which streamed ones do not.</summary>
    private bool IsWhole => IsSameProduct && Migration.Table.Options is not null;

    private string Repartitioning => !IsWhole || Migration.Before?.PartitionKey == Migration.Table.PartitionKey ? ""
        : $" {Migration.Table.PartitionKey ?? "REMOVE PARTITIONING"}";

    /// <summary>Whether a step is the source's statement, which needs the source's sql_mode.</summary>
    public bool IsReplayed(MigrationStep step) => step.Sql == Replayed;

    public string SetMode(bool ofSource) =>
        $"SET SESSION sql_mode = {Dialect.Literal(ofSource ? Migration.SqlMode ?? "" : MySqlDialect.Mode)}, "
        + $"time_zone = {Dialect.Literal((ofSource ? Migration.TimeZone : null) ?? "+00:00")}";

    /// <summary>Replaces the defaults that have only filled the old rows. These steps can be repeated.</summary>
    public IEnumerable<MigrationStep> FinalDefaults() =>
        from column in Migration.Added
        join translated in Translated on column.Id equals translated.Id
        where translated.Default != translated.Fill
        let declared = Dialect.Declare(Bare(column) with { NotNull = column.NotNull, Default = translated.Default })
        select new MigrationStep($"ALTER TABLE {Dialect.Quote(Name)} MODIFY {declared}");

    protected override IEnumerable<MigrationStep> Create()
    {
        var table = Migration.Table;
        var columns = table.Columns.Where(IsCopied).Select(column => InTarget(column, column.NotNull));

        // A whole definition has its key among its parts.
        var created = IsWhole ? table with { Key = [] }
            : new(table.Schema, table.Name, [.. columns], table.Key) { Options = TypeMapping.TableOptions(Dialect) };
        yield return new MigrationStep(Replayed ?? Dialect.CreateTable(Name, created, isIndented: true));
    }

    protected override IEnumerable<MigrationStep> Drop() =>
        [new($"DROP TABLE {Dialect.Quote(Name)}") { Drops = "the table", Removals = [Removal.DroppedTable] }];

    protected override IEnumerable<MigrationStep> Alter()
    {
        var mayRound = Migration.Kept.Any(it => MayRound(it.Old, it.New));
        if (Replayed is { } statement)
        {
            var drops = ColumnsNamed(Dropped) ?? Migration.RemovedRows;
            var removal = ColumnsNamed(Dropped) is null ? Removal.DroppedPartition : Removal.DroppedColumn;
            return [new(statement) { Drops = drops, Removals = [removal], MayRound = mayRound }];
        }
        if (!Clauses(convertsValues: true).Any() && Repartitioning.Length == 0)
            return [];
        var step = new MigrationStep(Altered(convertsValues: true))
        {
            Drops = ColumnsNamed(Dropped),
            Removals = [Removal.DroppedColumn],
            MayRound = mayRound,
            Fallback = Altered(convertsValues: false),
            FallbackNeedsSourceRows = true,
        };
        return [step, .. FinalDefaults()];

        string Altered(bool convertsValues) =>
            $"ALTER TABLE {Dialect.Quote(Existing!.Name)} {string.Join(", ", Clauses(convertsValues))}"
            + Repartitioning;
    }

    /// <summary>The server applies them at once: each names a column as it was before the statement.</summary>
    /// <param name="convertsValues">False to empty the retyped columns whose values a backfill brings.</param>
    private IEnumerable<string> Clauses(bool convertsValues)
    {
        var (before, after) = (Migration.Before!, Migration.Table);
        foreach (var part in PartsOnlyOf(before, after))
            yield return $"DROP {(part.Role == PartRole.ForeignKey ? "FOREIGN KEY" : part.Kind)} {part.Name}";
        foreach (var column in Dropped)
            yield return $"DROP COLUMN {Dialect.Quote(column.Name)}";
        var waiting = Migration.Kept.Select(it => it.Old.Id).ToList();
        var place = " FIRST";
        foreach (var now in after.Columns)
        {
            var (old, isMoved) = (before.Find(now.Id), IsWhole && waiting.FirstOrDefault() != now.Id);
            if (old is null && IsCopied(now) && IsMissing(now))
                yield return $"ADD COLUMN {Definition(now, isRequired: false)}{(IsWhole ? place : "")}";
            else if (old is not null && Has(old.Name) && Changed(old, now, isMoved, convertsValues) is { } clause)
                yield return clause + (isMoved || (IsWhole && old.Clause != now.Clause) ? place : "");
            waiting.Remove(now.Id);
            place = $" AFTER {Dialect.Quote(now.Name)}";
        }
        foreach (var part in PartsOnlyOf(after, before))
            yield return $"ADD {part.Sql}";
        if (IsWhole && before.Options != after.Options)
            yield return $"{after.Options}";
        if (Migration.ChangesKey && !Existing!.IsUniqueKey(Migration.Table.Key))
            yield return (Migration.Before!.Key.Count > 0 ? "DROP PRIMARY KEY, " : "")
                + $"ADD PRIMARY KEY ({KeyColumns})";
        if (Existing!.Name != Name)
            yield return $"RENAME TO {Dialect.Quote(Name)}";
    }

    private IEnumerable<PartDefinition> PartsOnlyOf(TableDefinition table, TableDefinition other) =>
        IsWhole ? table.AllParts.ExceptBy(other.AllParts.Select(part => part.Id), part => part.Id) : [];

    private string? Changed(ColumnDefinition old, ColumnDefinition now, bool isMoved, bool convertsValues)
    {
        var isRetyped = TypeOf(old, Migration.Before!) != TypeOf(now, Migration.Table);
        var allowsNull = old.NotNull && !now.NotNull;
        var forbidsNull = !old.NotNull && TranslationOf(now) is { NotNull: true };
        if (isRetyped && !convertsValues && now.IsRewritten && !Migration.Table.Key.Contains(now.Name))
            return $"DROP COLUMN {Dialect.Quote(old.Name)}, ADD COLUMN {Definition(now, isRequired: false)}";
        if (isRetyped || allowsNull || forbidsNull || isMoved || old.Clause != now.Clause)
            return $"CHANGE {Dialect.Quote(old.Name)} {Definition(now, old.NotNull && now.NotNull)}";
        return old.Name == now.Name ? null : $"RENAME COLUMN {Dialect.Quote(old.Name)} TO {Dialect.Quote(now.Name)}";
    }

    private string Definition(ColumnDefinition column, bool isRequired) =>
        Dialect.Declare(TranslationOf(column) ?? InTarget(column, isRequired));

    private ColumnDefinition InTarget(ColumnDefinition column, bool isRequired) =>
        IsWhole ? column : Bare(column) with { NotNull = isRequired || Migration.Table.Key.Contains(column.Name) };
}
