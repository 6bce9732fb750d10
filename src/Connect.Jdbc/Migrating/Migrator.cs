using System.Data.Common;
using Millrace.Base;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Migrating;

/// <summary>
/// Applies migrations to a target, each exactly once. A product with plans of its own has a subclass.
/// Owned by one task.
/// 1. A migration is part of the transaction that stores its offset, except in MySQL, which has its marks.
/// 2. No statement commits a part of a source transaction. One that would is run after a rollback, and the transaction
/// is written again.
/// 3. No data is dropped without the user's consent.
/// 4. In a pipeline, a copy takes the place of a migration that cannot be derived or is refused.
/// </summary>
/// <param name="pipeline">Null for a plain sink.</param>
internal class Migrator(Database database, Action<Notice> log, Action<Finding>? found, StreamedTables? pipeline)
{
    private readonly StepRunner _runner = new(database, log, found, pipeline?.Altered)
    {
        Deletions = pipeline?.Deletions ?? new(),
    };

    /// <summary>The table that the next migration renames.</summary>
    private TableName? _departed;

    protected Database Database => database;

    protected StreamedTables? Pipeline => pipeline;

    protected StepRunner Runner => _runner;

    /// <param name="record">The migration's event.</param>
    /// <param name="name">The table of the event's topic.</param>
    /// <exception cref="ConnectorException">
    /// The migration cannot be followed. In a pipeline it is a TableRefusedException.
    /// </exception>
    public async Task ApplyAsync(SinkRecord record, Migration migration, TableName name, CancellationToken cancellation)
    {
        if (pipeline is not null)
            name = await pipeline.QualifiedAsync(name, cancellation);
        if (database.Settings.LowersNames)
            migration = LowerCase.Of(migration);
        var former = migration.RenamesTable ? _departed ?? name : name;
        _departed = migration.IsDeparture ? name : null;
        if (migration.IsDeparture || database.Settings.SkippedMigrations.Contains(record.Id))
            return;
        var run = new Run(record, migration, former, name, pipeline?.TranslatedBy(migration) ?? [])
        {
            RetainedColumns = pipeline?.Kept.ColumnsOf(migration) ?? [],
        };
        if (pipeline is not null)
            await pipeline.Kept.NoteRowsAsync(migration, cancellation);
        if (pipeline?.ObstacleOf(migration) is { } obstacle)
            throw TableRefusedException.CopyFirst(migration.Table.FullName, obstacle);
        if (migration.Problem is { } problem)
            throw Stopped(run, problem, "make the change in the target yourself");
        if (pipeline is null && !migration.IsBackfilled && migration.Product != database.Dialect.Product
            && MigrationDifference.InSource(migration).HasAny(Alterations.OfOldRows))
            throw Stopped(run, $"{database.Dialect.Product} cannot derive what it does to the old rows",
                "set migrations.backfill=always in the source, make the change in the target, resync the table");
        if (await HasRunAsync(run, cancellation))
            return;
        var existing = await database.DescribeAsync(former, cancellation)
            ?? (former == name ? null : await database.DescribeAsync(name, cancellation));
        if (migration.Before is null && existing is not null && await database.HasRowsAsync(name, cancellation))
            throw Stopped(run, $"it creates the table, but the target's {name} has rows already",
                "rename or drop that table, and resume. Or accept that the source's rows replace its own");
        if (pipeline is null)
            await RequireSameCascadesAsync(run, former, cancellation);
        else if (existing is not null)
            await RespectUsersColumnsAsync(run, pipeline, existing, cancellation);
        if (pipeline is not null && existing is not null && pipeline.Kept.Concerns(migration))
        {
            // The source's statement, which MySQL repeats, would drop the data.
            if (!database.HasTransactionalDdl)
                throw TableRefusedException.CopyFirst(migration.Table.FullName, CopyReasons.KeptDrop);
            if (await TryKeepTableAsync(run, pipeline.Kept, cancellation))
                return;
        }
        await ChangeAsync(run, existing, cancellation);
    }

    private async Task ChangeAsync(Run run, Table? existing, CancellationToken cancellation)
    {
        var migration = run.Migration;
        var work = pipeline is null ? null : await pipeline.WorkAtRiskAsync(migration, run.Former, cancellation);
        if (work is not null && migration is { After: null, IsAttached: false }
            && _runner.Deletions.Decide(Removal.DroppedTable) == Verdict.Delete)
            throw LeftToCopy(run, "the table has additions of yours, which stay if the source only replaces it");
        run = run with { Work = work };
        if (pipeline is not null && await pipeline.KeepsActiveConstraintAsync(migration, run.Former, cancellation))
            throw LeftToCopy(run, "it may drop a constraint that changes rows");
        await AlterAsync(run, existing, cancellation);
        pipeline?.Kept.ReportColumns(migration.Table.FullName, run.RetainedColumns);
    }

    /// <summary>After the steps: restores the user's indexes of replaced columns, and reports all else.</summary>
    protected async Task AccountForWorkAsync(Run run, CancellationToken cancellation)
    {
        if (run is not { Work: { } work, Migration: { Before: { } before } migration })
            return;
        if (migration.After is null || run.Former != run.Name)
            found?.Invoke(work.Moved(before.FullName, migration.After?.FullName));
        var lost = new List<string>();
        foreach (var part in work.PartsOn(migration.Dropped.Select(it => it.Name).Except(run.RetainedColumns)))
        {
            // A constraint could refuse the rows that are still to come.
            var mayFit = database.HasTransactionalDdl && part.Role == PartRole.Index && run.Former == run.Name;
            if (!mayFit || await _runner.TryAsync(before.FullName, new(part.Sql), cancellation) is not null)
                lost.Add(part.Sql);
        }
        if (lost.Count > 0)
            found?.Invoke(UsersWork.Lost(migration.Table.FullName, lost));
    }

    /// <param name="problem">What the target has refused, or what only its catalog shows.</param>
    protected static TableRefusedException LeftToCopy(Run run, string problem) =>
        TableRefusedException.CopyFirst(run.Migration.Table.FullName, CopyReasons.LeftToCopy.Because(problem));

    /// <summary>Whether the step may only have come too early or too late among those of other tables.</summary>
    protected virtual bool IsOutOfOrder(MigrationStep step, DbException refusal) => false;

    /// <summary>Whether a foreign key is refused because its parent lacks rows or a key.</summary>
    protected virtual bool IsAboutParent(DbException refusal) => false;

    /// <summary>Whether an earlier attempt has committed the migration without its offset.</summary>
    protected virtual Task<bool> HasRunAsync(Run run, CancellationToken cancellation) => Task.FromResult(false);

    protected static SinkUnavailableException Repeated(Run run) =>
        new($"a source transaction is written again, because the migration of {run.Name} needs a commit of its own");

    /// <summary>The sink repeats the cascades of the target's foreign keys, which another product cannot change.
    /// </summary>
    private async Task RequireSameCascadesAsync(Run run, TableName table, CancellationToken cancellation)
    {
        if (!database.Settings.AppliesCascades || run.Migration.Product == database.Dialect.Product
            || run.Migration.Statement is not { } sql)
            return;
        if (await new ProductPair(database).MayChangeCascadesAsync(run.Migration, table, cancellation))
            throw Stopped(run, $"cascading foreign keys are not changed in {database.Dialect.Product}: {sql}",
                "make the whole change in the target yourself");
    }

    private async Task RespectUsersColumnsAsync(
        Run run, StreamedTables tables, Table existing, CancellationToken cancellation)
    {
        var (migration, taken) = (run.Migration, await tables.TakenByAsync(run.Migration, existing, cancellation));
        foreach (var column in taken)
        {
            if (await column.CheckAsync(cancellation) is { } conflict)
                throw _runner.Stop(migration.Table.FullName, conflict.Problem, $"{conflict.Cure}, and resume");
        }
        if (await tables.MeetsUsersTypeAsync(migration, existing, cancellation))
            throw LeftToCopy(run, "the target has a type of its own for a column");
        if (taken.Exists(column => !HasSourcesFill(column.Definition)))
            throw LeftToCopy(run, "the target has a new column already, but not its values");
        if (!await tables.FitsTranslationAsync(migration, existing.Name, cancellation))
            throw LeftToCopy(run, "a column's definition in the target must be compared with the source's");

        bool HasSourcesFill(ColumnDefinition own) => migration.Table.Find(own.Name) is { } added
            && (own.Default is null ? !added.IsFilled : added.IsFilled && own.Default == added.Default);
    }

    private async Task<bool> TryKeepTableAsync(Run run, KeptObjects kept, CancellationToken cancellation)
    {
        if (!await kept.KeepsTableAsync(run.Migration, run.Name, cancellation))
            return false;
        var steps = await new TargetDefinitions(database).UnlinkingAsync(run.Name, cancellation);
        await InTransactionAsync(run, steps, cancellation);
        await kept.NoteTableAsync(run.Migration.Table.FullName, run.Name, cancellation);
        return true;
    }

    /// <summary>Plans and runs the statements. By default, columns get the types of the event's fields.</summary>
    protected virtual async Task AlterAsync(Run run, Table? existing, CancellationToken cancellation)
    {
        if (run.Record.ValueSchema?.Fields?.FirstOrDefault(it => it.Name == "after")?.Schema
            is not { Type: "struct", IsInferred: false } row)
            throw Stopped(run, "its event has no schema", "make the change in the target yourself");
        var plan = new RowPlan(run.Migration, run.Name, existing, database, row)
        {
            RetainedColumns = run.RetainedColumns,
        };
        await InTransactionAsync(run, await StepsAsync(run, plan, existing, cancellation), cancellation);
    }

    protected async Task<List<MigrationStep>> StepsAsync(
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

        // A job that creates an empty table and then attaches it drops no data.
        if (pipeline is not null && run.Migration.IsAttached && existing is not null
            && !await database.MayHaveRowsAsync(existing.Name, cancellation))
            steps = steps.ConvertAll(step => step with { Drops = null });

        // Only a copy reads the capture's settings again, which may have made the target an archive.
        if (pipeline is not null && steps.Exists(it => it.MayRound || it.NeedsSourceRows))
            throw LeftToCopy(run, "it does not keep the values of the old rows");
        return pipeline is null ? steps
            : await pipeline.Kept.SparingAsync(run.Migration, run.Name, steps, cancellation);
    }

    protected Task RequireConsentAsync(Run run, List<MigrationStep> steps, CancellationToken cancellation) =>
        _runner.RequireConsentAsync(run.Migration.Table.FullName, run.Former, steps, cancellation);

    protected async Task InTransactionAsync(Run run, List<MigrationStep> steps, CancellationToken cancellation)
    {
        await RequireConsentAsync(run, steps, cancellation);
        await _runner.BeginAsync(cancellation);
        await RecordAsync(run, null, cancellation);
        foreach (var step in MigrationStep.Joined(steps))
            await RunAsync(run, step, cancellation);
        await AccountForWorkAsync(run, cancellation);
    }

    protected Task RecordAsync(Run run, TableDefinition? shown, CancellationToken cancellation) =>
        pipeline?.RecordAsync(run.Migration, (run.Former, run.Name), shown, cancellation) ?? Task.CompletedTask;

    protected async Task RunAsync(Run run, MigrationStep step, CancellationToken cancellation)
    {
        // Only a copy knows whether the target keeps rows that the source no longer has.
        if (pipeline is not null && step.FallbackNeedsSourceRows)
            step = step with { Fallback = null };
        if (await _runner.TryAsync(run.Migration.Table.FullName, step, cancellation) is not { } refusal)
            return;
        if (pipeline is not null && step.Parent is { } parent
            && await pipeline.TryAwaitParentAsync(parent, cancellation))
            return;
        if (pipeline is not null && (!step.IsOptional || IsOutOfOrder(step, refusal)))
            throw LeftToCopy(run, StepRunner.Refusal(step, refusal));
        if (!step.IsOptional)
            throw Stopped(run, StepRunner.Refusal(step, refusal),
                "remove the cause and resume. Or make the whole change in the target yourself");
        if (!StepRunner.IsDuplicate(refusal) && !await IsLeftToCopyAsync(run, refusal, cancellation))
            _runner.Warn(run.Migration.Table.FullName, step, refusal);
    }

    /// <summary>A copy adds all that its table lacks, and the foreign keys that refer to that table.</summary>
    private async Task<bool> IsLeftToCopyAsync(Run run, DbException refusal, CancellationToken cancellation) =>
        pipeline is not null && (await pipeline.AwaitsCopyAsync(run.Name, cancellation) || IsAboutParent(refusal));

    private Exception Stopped(Run run, string problem, string fix)
    {
        var (table, id) = (run.Migration.Table.FullName, run.Record.Id);
        var command = Remedy.Alter(database.Settings.Connector, "--skip-migration", id);
        // A pipeline of release 0.3.0 stops as a plain sink does, and also takes the command.
        var skip = pipeline is not null ? "run " + command : command with
        {
            Text = $"add {id} to {JdbcProperties.MigrationsSkip.Name} of connector {database.Settings.Connector}",
        };
        return _runner.Stop(table, $"a migration of {table} cannot be followed: {problem}", $"{fix}, and then " + skip);
    }

    protected sealed record Run(
        SinkRecord Record, Migration Migration, TableName Former, TableName Name, List<TranslatedColumn> Translated)
    {
        public required List<string> RetainedColumns { get; init; }

        public UsersWork? Work { get; init; }
    }
}
