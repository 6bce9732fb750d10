using System.Data.Common;
using Millrace.Base;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Pipelines.Targets;
using Npgsql;

namespace Millrace.Connect.Jdbc.Migrating;

/// <summary>Runs and reports the DDL of migrations and copies. Owned by one session.</summary>
/// <param name="altered">Receives each statement that has run; null outside a pipeline.</param>
internal sealed class StepRunner(
    Database database, Action<Notice> log, Action<Finding>? found, Action<string>? altered)
{
    private static readonly string Session = "SET LOCAL check_function_bodies = off; SET LOCAL lock_timeout = '60s'; "
        + $"{TextSettings.ForWriting}; SET CONSTRAINTS ALL IMMEDIATE";

    private readonly SourceCode _code = new(database);

    public static bool IsDuplicate(DbException refusal) => refusal.SqlState is PostgresErrorCodes.DuplicateTable
        or PostgresErrorCodes.DuplicateObject or PostgresErrorCodes.DuplicateSchema;

    public static string Refusal(MigrationStep step, DbException refusal) =>
        $"the target refuses {Brief(step.Sql)}: {(refusal as PostgresException)?.MessageText ?? refusal.Message}";

    /// <summary>Why a statement that <see cref="SourceCode"/> has found does not run.</summary>
    public static string CodeProblem(string sql) =>
        $"code from the source would run with the rights of the target's superuser: {Brief(sql)}";

    /// <summary>Npgsql would split a function at the semicolons of a body that has no quotation marks.</summary>
    public static string AsOne(Database database, string sql) =>
        database.Settings.Url.Product == Product.Postgres && sql.Contains("BEGIN ATOMIC", StringComparison.Ordinal)
            ? $"DO {database.Dialect.Literal($"BEGIN EXECUTE {database.Dialect.Literal(sql)}; END")}"
            : sql;

    /// <summary>A command for this pipeline, as a message names it.</summary>
    public string Command(string verb, string options) =>
        $"'millrace pipeline {verb} {database.Settings.Connector} {options}'";

    /// <summary>Opens a transaction for DDL, or sets the open one up. It does nothing in MySQL.</summary>
    public async Task BeginAsync(CancellationToken cancellation)
    {
        if (database.HasTransactionalDdl && !database.IsInTransaction)
            await database.BeginAsync(cancellation);
        if (database.Settings.Url.Product == Product.Postgres)
            await database.QueryAsync($"{Session}; SET LOCAL application_name = '{database.Owner}'", cancellation);
    }

    /// <summary>Throws if a step would drop data or install code, unless the user allows that.</summary>
    /// <param name="table">The full name of the source's table.</param>
    public async Task RequireConsentAsync(string table, List<MigrationStep> steps, CancellationToken cancellation)
    {
        if (await _code.FindAsync(steps.Select(step => step.Sql), cancellation) is { } code)
            throw Stop(table, $"table {table} is not changed, because {CodeProblem(code)}",
                "give the target a user who is no superuser. Or, if you trust all who own tables in the source, "
                + Allow("--allow-source-code", JdbcProperties.MigrationsCodeEnabled.Name));
        if (!database.Settings.AppliesDrops && steps.Find(step => step.Drops is not null) is { } drop)
            throw Stop(table, $"a migration of {table} would drop data in the target ({drop.Drops}): {drop.Sql}",
                "run that statement in the target yourself, and resume. To follow all such migrations, "
                + Allow("--allow-drops", JdbcProperties.MigrationsDropEnabled.Name));

        string Allow(string option, string property) =>
            altered is null ? $"set {property}=true in the sink" : $"run {Command("alter", option)}";
    }

    /// <summary>Returns the target's refusal; null if the step or its fallback has run.</summary>
    public async Task<DbException?> TryAsync(MigrationStep step, CancellationToken cancellation)
    {
        var sql = step.Sql;
        if (await database.TryMigration(AsOne(database, sql), cancellation) is { } refusal)
        {
            if (step.Fallback is not { } other || other == sql
                || await database.TryMigration(other, cancellation) is not null)
                return refusal;
            if (step.IsFallbackReported)
                found?.Invoke(new Finding("migration_incomplete", $"{Refusal(step, refusal)}. It is now NOT VALID, "
                    + "so it holds for new rows", "correct the rows in the source, and run ALTER TABLE ... VALIDATE "
                    + "CONSTRAINT in the target after the cutover")
                { Severity = Severity.Hint });
            sql = other;
        }
        log.Info($"Changed the target's schema: {sql.As("sql")}");
        altered?.Invoke(sql);
        return null;
    }

    public void Warn(MigrationStep step, DbException refusal) => found?.Invoke(
        new Finding("migration_incomplete", Refusal(step, refusal),
            "its rows are not affected. Remove the cause, and run that statement in the target")
        { Severity = Severity.Hint });

    public Exception Stop(string table, string problem, string remedy, Exception? cause = null) => altered is null
        ? new ConnectorException(problem, remedy, cause)
        : new TableRefusedException(table, problem, cause) { Remedy = remedy };

    /// <summary>A table's columns and a function's body follow on further lines.</summary>
    private static string Brief(string sql) =>
        sql.StartsWith("CREATE ", StringComparison.Ordinal) ? sql.Split('\n')[0].TrimEnd('(', ' ') : sql;
}
