using System.Data.Common;
using System.Text.RegularExpressions;
using Millrace.Base;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Control;
using Millrace.Schemas.Tables;
using Npgsql;

namespace Millrace.Connect.Jdbc.Migrating;

/// <summary>
/// Applies migrations to a target, each exactly once. Owned by one task.
/// 1. A migration is part of the transaction that stores its offset, except in MySQL, which has its marks.
/// 2. No statement commits a part of a source transaction. One that would is run after a rollback, and the transaction
/// is written again.
/// 3. No data is dropped without the user's consent.
/// </summary>
/// <param name="marks">Holds the <see cref="MigrationMarks"/>.</param>
internal sealed partial class Migrator(
    Database database, IOriginStore marks, Action<Notice> log, Action<Finding>? found)
{
    private static readonly string Session = "SET LOCAL check_function_bodies = off; SET LOCAL lock_timeout = '60s'; "
        + $"{TextSettings.ForWriting}; SET CONSTRAINTS ALL IMMEDIATE";

    private readonly MigrationMarks _marks = new(database, marks);

    /// <summary>The table that the next migration renames.</summary>
    private TableName? _departed;

    /// <param name="record">The migration's event.</param>
    /// <param name="name">The table of the event's topic.</param>
    /// <exception cref="ConnectorException">The migration cannot be followed.</exception>
    public async Task ApplyAsync(SinkRecord record, Migration migration, TableName name, CancellationToken cancellation)
    {
        if (database.Settings.AwaitsIndexes)
            throw new SinkUnavailableException(PipelineProperties.MigrationWaits);
        var former = migration.RenamesTable ? _departed ?? name : name;
        _departed = migration.IsDeparture ? name : null;
        if (migration.IsDeparture || database.Settings.SkippedMigrations.Contains(record.Id))
            return;
        var run = new Run(record, migration, name);
        if (migration.Problem is { } problem)
            throw Stopped(run, problem, "make the change in the target yourself");
        if (migration is { FillsRows: true, IsBackfilled: false } && migration.Product != database.Dialect.Product)
            throw Stopped(run, $"{database.Dialect.Product} cannot derive what it does to the old rows",
                "set migrations.backfill=always in the source, make the change in the target, resync the table");
        if (!database.HasTransactionalDdl && await _marks.HasRunAsync(record, name, cancellation))
            return;
        var existing = await database.DescribeAsync(former, cancellation)
            ?? (former == name ? null : await database.DescribeAsync(name, cancellation));
        if (migration.Before is null && existing is not null && await database.HasRowsAsync(name, cancellation))
            throw Stopped(run, $"it creates the table, but the target's {name} has rows already",
                "rename or drop that table, and resume. Or accept that the source's rows replace its own");
        await RequireSameCascadesAsync(run, former, cancellation);
        await (database.Settings.Url.Product switch
        {
            Product.Postgres => InPostgresAsync(run, existing, cancellation),
            Product.MySql => InMySqlAsync(run, existing, cancellation),
            _ => FromEventAsync(run, existing, cancellation),
        });
    }

    private static bool IsDuplicate(DbException refusal) => refusal.SqlState is PostgresErrorCodes.DuplicateTable
        or PostgresErrorCodes.DuplicateObject or PostgresErrorCodes.DuplicateSchema;

    private static string Reason(DbException refusal) => (refusal as PostgresException)?.MessageText ?? refusal.Message;

    private static SinkUnavailableException Repeated(Run run) =>
        new($"a source transaction is written again, because the migration of {run.Name} needs a commit of its own");

    /// <summary>The sink repeats the cascades of the target's foreign keys, which another product cannot change.
    /// </summary>
    private async Task RequireSameCascadesAsync(Run run, TableName table, CancellationToken cancellation)
    {
        if (!database.Settings.AppliesCascades || run.Migration.Product == database.Dialect.Product
            || run.Migration.Statement is not { } sql)
            return;
        var mayDropOne = DroppedConstraint().IsMatch(sql)
            && (await database.CascadedTablesAsync(cancellation)).Contains(table.Name);
        if (mayDropOne || SchemaPlan.HasCascade(sql))
            throw Stopped(run, $"cascading foreign keys are not changed in {database.Dialect.Product}: {sql}",
                "make the whole change in the target yourself");
    }

    private async Task FromEventAsync(Run run, Table? existing, CancellationToken cancellation)
    {
        if (run.Record.ValueSchema?.Fields?.FirstOrDefault(it => it.Name == "after")?.Schema
            is not { Type: "struct", IsInferred: false } row)
            throw Stopped(run, "its event has no schema", "make the change in the target yourself");
        var table = new EventTable(database, run.Name, row, run.Migration.Table.Key);
        var plan = new EventPlan(run.Migration, run.Name, existing, database.Dialect, table);
        var steps = await StepsAsync(run, plan, existing, cancellation);
        RequireConsent(run, steps);
        if (!database.IsInTransaction)
            await database.BeginAsync(cancellation);
        foreach (var step in steps)
            await RunAsync(run, step, cancellation);
    }

    private async Task InPostgresAsync(Run run, Table? existing, CancellationToken cancellation)
    {
        var labels = await EnumLabels.StatementsAsync(database, run.Migration, cancellation);
        if (labels.Exists(EnumLabels.NeedsCommit))
        {
            var wasOpen = await database.AbortAsync(cancellation);
            foreach (var sql in labels)
                await RunAsync(run, new MigrationStep(sql), cancellation);
            if (wasOpen)
                throw Repeated(run);
            labels.Clear();
        }
        var steps = await StepsAsync(
            run, new PostgresPlan(run.Migration, run.Name, existing, database.Dialect), existing, cancellation);
        steps.InsertRange(0, labels.Select(sql => new MigrationStep(sql)));
        RequireConsent(run, steps);
        if (!database.IsInTransaction)
            await database.BeginAsync(cancellation);
        await database.QueryAsync($"{Session}; SET LOCAL application_name = '{database.Owner}'", cancellation);
        foreach (var step in steps)
            await RunAsync(run, step, cancellation);
    }

    private async Task InMySqlAsync(Run run, Table? existing, CancellationToken cancellation)
    {
        var plan = new MySqlPlan(run.Migration, run.Name, existing, database.Dialect);
        if (await StepsAsync(run, plan, existing, cancellation) is not [_, ..] steps)
            return;
        var wasOpen = await database.AbortAsync(cancellation);
        await _marks.MarkAsync(run.Record, run.Name, cancellation);
        RequireConsent(run, steps);
        try
        {
            foreach (var step in steps)
            {
                await database.QueryAsync(plan.SetMode(ofSource: plan.IsReplayed(step)), cancellation);
                await RunAsync(run, step, cancellation);
            }
        }
        catch (ConnectorException)
        {
            await database.QueryAsync(plan.SetMode(ofSource: false), cancellation);
            await _marks.MarkRefusedAsync(run.Record, run.Name, cancellation);
            throw;
        }
        await database.QueryAsync(plan.SetMode(ofSource: false), cancellation);
        await _marks.MarkDoneAsync(run.Record, cancellation);
        if (wasOpen)
            throw Repeated(run);
    }

    private async Task<List<MigrationStep>> StepsAsync(
        Run run, MigrationPlan plan, Table? existing, CancellationToken cancellation)
    {
        var steps = new List<MigrationStep>();
        if (run.Migration.ReplacesKeys && existing is not null && database.Dialect.Quote(existing.Name) is var table
            && await database.HasRowsAsync(existing.Name, cancellation))
            steps.Add(new($"DELETE FROM {table}") { Drops = "the rows, which follow again with their new keys" });
        foreach (var step in plan.Steps())
        {
            if (step.Table is null || await database.QueryAsync(
                $"SELECT to_regclass({database.Dialect.Literal(step.Table)})", cancellation) is [[not null]])
                steps.Add(step);
        }
        return steps;
    }

    private void RequireConsent(Run run, List<MigrationStep> steps)
    {
        if (database.Settings.AppliesDrops || steps.Find(step => step.Drops is not null) is not { } drop)
            return;
        throw new ConnectorException(
            $"a migration of {run.Migration.Table.FullName} would drop data in the target ({drop.Drops}): {drop.Sql}",
            "run that statement in the target yourself, and resume. To follow all such migrations, give replicate "
            + $"--allow-drops, or set {JdbcProperties.MigrationsDropEnabled.Name}=true in the sink");
    }

    private async Task RunAsync(Run run, MigrationStep step, CancellationToken cancellation)
    {
        var (sql, refusal) = (step.Sql, await database.TryAsync(step.Sql, cancellation));
        if (refusal is not null && step.Fallback is { } other && other != sql
            && await database.TryAsync(other, cancellation) is null)
            (sql, refusal) = (other, null);
        if (refusal is null)
            log.Info($"Changed the target's schema: {sql.As("sql")}");
        else if (!step.IsOptional)
            throw Stopped(run, $"the target refuses {sql}: {Reason(refusal)}",
                "remove the cause and resume. Or make the whole change in the target yourself");
        else if (!IsDuplicate(refusal))
            found?.Invoke(new Finding("migration_incomplete", $"the target refuses {sql}: {Reason(refusal)}",
                "its rows are not affected. Remove the cause, and run that statement in the target")
            { Severity = Severity.Hint });
    }

    private ConnectorException Stopped(Run run, string problem, string fix) => new(
        $"a migration of {run.Migration.Table.FullName} cannot be followed: {problem}",
        $"{fix}, and then give replicate --skip-migration {run.Record.Id}, or add that id to "
        + $"{JdbcProperties.MigrationsSkip.Name} of connector {database.Settings.Connector}");

    [GeneratedRegex(@"\bDROP\s+(FOREIGN\s+KEY|CONSTRAINT)\b", RegexOptions.IgnoreCase)]
    private static partial Regex DroppedConstraint();

    private sealed record Run(SinkRecord Record, Migration Migration, TableName Name);
}
