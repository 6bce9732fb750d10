using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.Migrating;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Npgsql;

namespace Millrace.Connect.Jdbc.Fitting;

/// <summary>Runs the DDL of a copy on one connection. A table is named as in the source.</summary>
internal sealed class SchemaEditor(Database database, TargetContext context)
{
    /// <summary>Among the migrations to skip: the indexes and constraints that the target refuses.</summary>
    private const string Indexes = "indexes";

    private readonly StepRunner _runner = new(database, context.Log, context.Found, context.Altered)
    {
        Deletions = context.Deletions,
    };

    /// <summary>By table, the view that has kept its old primary key from being dropped.</summary>
    private readonly Dictionary<string, UsersViewException> _keptKeys = [];

    /// <summary>The tables whose rows a copy cannot bring back.</summary>
    public IReadOnlySet<string> Archives { get; set; } = new HashSet<string>();

    /// <summary>The tables that keep their rows. One that cannot is copied whole instead.</summary>
    public IReadOnlySet<string> Partial { get; set; } = new HashSet<string>();

    public static TableRefusedException NeedsAllRows(string table) => TableRefusedException.CopyFirst(
        table, CopyReasons.LeftToCopy.Because("the target's rows do not fit its definition"));

    /// <summary>Makes a change in one transaction, where DDL has transactions.</summary>
    public async Task AtomicallyAsync(Func<Task> change, CancellationToken cancellation)
    {
        await _runner.BeginAsync(cancellation);
        await (database.IsHeld ? database.AtomicallyAsync(change, cancellation) : change());
        if (database.IsInTransaction)
            await database.EndAsync(cancellation);
    }

    /// <param name="name">The target's table. One without rows has no data to drop.</param>
    public async Task RequireConsentAsync(
        string table, TableName name, List<MigrationStep> steps, CancellationToken cancellation)
    {
        if (steps.Exists(step => step.Drops is not null) && !await database.MayHaveRowsAsync(name, cancellation))
            steps = steps.ConvertAll(step => step with { Drops = null });
        if (Partial.Contains(table) && steps.Exists(step => step.Drops is not null || step.NeedsSourceRows))
            throw NeedsAllRows(table);
        if (Archives.Contains(table) && steps.Exists(RemovesRows))
            throw await RefusedArchiveAsync(table, name, cancellation);
        await _runner.RequireConsentAsync(table, name, steps, cancellation);
    }

    /// <summary>Runs what a table needs before its rows.</summary>
    public async Task RunAsync(string table, TableName name, List<MigrationStep> steps, CancellationToken cancellation)
    {
        await RequireConsentAsync(table, name, steps, cancellation);
        if (Archives.Contains(table) && steps.Exists(step => step.FallbackNeedsSourceRows)
            && await database.MayHaveRowsAsync(name, cancellation))
            steps = steps.ConvertAll(step => step.FallbackNeedsSourceRows ? step with { Fallback = null } : step);
        foreach (var step in MigrationStep.Joined(steps))
        {
            if (await _runner.TryAsync(table, step, cancellation) is not { } refusal)
                continue;
            if (refusal is UsersViewException dependent)
                _keptKeys[table] = dependent;
            var meetsOldKey = refusal is UsersViewException or { SqlState: PostgresErrorCodes.InvalidTableDefinition };
            if (!step.IsOptional && meetsOldKey && _keptKeys.Remove(table, out var view))
                throw _runner.Stop(table, $"table {table} cannot be copied: {view.Message}",
                    $"{view.Cure}, and run " + Remedy.Resync(database.Settings.Connector, table), refusal);
            if (!step.IsOptional && await _runner.MissesCodeAsync(refusal, cancellation))
                throw _runner.StopAtCode(table, step.Sql);
            if (!step.IsOptional)
                throw _runner.Stop(table, $"table {table} cannot be copied: {StepRunner.Refusal(step, refusal)}",
                    "remove the cause, and run " + Remedy.Resync(database.Settings.Connector, table),
                    refusal);
            if (!StepRunner.IsDuplicate(refusal))
                _runner.Warn(table, step, refusal);
        }
    }

    /// <summary>Runs what a table gets after its rows. Each step commits, so an interruption loses only one.</summary>
    public async Task CompleteAsync(string table, List<MigrationStep> steps, CancellationToken cancellation)
    {
        await _runner.RequireNoCodeAsync(table, steps, cancellation);
        foreach (var step in steps)
            await AtomicallyAsync(() => AddAsync(table, step, cancellation), cancellation);
    }

    /// <summary>The same in one transaction, for new tables whose steps cost less than their commits.</summary>
    public async Task CompleteAtOnceAsync(
        (string Table, List<MigrationStep> Steps)[] tables, CancellationToken cancellation)
    {
        foreach (var (table, steps) in tables)
            await _runner.RequireNoCodeAsync(table, steps, cancellation);
        await AtomicallyAsync(async () =>
        {
            if (await _runner.TryTogetherAsync([.. tables.SelectMany(it => it.Steps)], cancellation))
                return;
            foreach (var (table, steps) in tables)
            {
                foreach (var step in steps)
                    await AddAsync(table, step, cancellation);
            }
        }, cancellation);
    }

    /// <summary>Stops if a table that is new to the pipeline has rows in the target.</summary>
    public async Task RequireUnusedAsync(string table, TableName name, CancellationToken cancellation)
    {
        if (await database.DescribeAsync(name, cancellation) is null)
            return;
        if (await database.HasRowsAsync(name, cancellation))
            throw Refused(table, $"table {table} is new to the pipeline, but the target's {name} has rows already "
                + $"({await database.CountRowsAsync(name, cancellation)})",
                "rename or drop that table, and resume. To replace its rows with those of the source,", "--adopt");
    }

    /// <summary>Stops with all findings at once, if there are any.</summary>
    public void RequireNone(string table, IEnumerable<Finding> findings)
    {
        if (findings.ToList() is [_, ..] all)
            throw _runner.Stop(table, string.Join("; ", all.Select(it => it.Problem)),
                all.Select(it => it.Remedy).Distinct().Aggregate((one, next) => one + "; " + next) + ". Then run "
                + Remedy.Resume(database.Settings.Connector));
    }

    public void ReportDisplaced(WantedTable table, IEnumerable<string> definitions)
    {
        if (string.Join("; ", definitions) is { Length: > 0 } list)
            context.Found(new Finding("definition_replaced",
                $"table {table.Name} follows the source's definition, and no longer has its own: {list}",
                "add what you need of that again after the cutover")
            { Severity = Severity.Hint, Table = table.FullName });
    }

    /// <param name="advice">What precedes the command.</param>
    /// <param name="option">One of <c>pipeline alter</c>.</param>
    public Exception Refused(string table, string problem, string advice, string option, string? value = null) =>
        _runner.Stop(table, problem, $"{advice} run " + Remedy.Alter(database.Settings.Connector, option, value));

    public async Task<Exception> RefusedArchiveAsync(string table, TableName name, CancellationToken cancellation) =>
        _runner.Stop(table, $"the copy of {table} must rebuild the target's {name}, but its rows "
            + $"({await database.CountRowsAsync(name, cancellation)}) may include some that only the target has",
            "copy the rows to another table, empty this one, and "
            + "run " + Remedy.Resume(database.Settings.Connector));

    private async Task AddAsync(string table, MigrationStep step, CancellationToken cancellation)
    {
        if (await _runner.TryAsync(table, step, cancellation) is not { } refusal)
            return;
        var mayLackIt = step.IsOptional || StepRunner.IsDuplicate(refusal)
            || database.Settings.SkippedMigrations.Contains(Indexes);
        if (!mayLackIt)
            throw _runner.Stop(table, $"table {table} has its rows, but {StepRunner.Refusal(step, refusal)}",
                "remove the cause and resume. To continue without what the target refuses, run "
                + Remedy.Alter(database.Settings.Connector, "--skip-migration", Indexes), refusal);
        _runner.Warn(table, step, refusal);
    }

    private static bool RemovesRows(MigrationStep step) =>
        step.Drops is not null && step.Sql.Split(' ') is ["DELETE", ..] or ["DROP", "TABLE", ..];
}
