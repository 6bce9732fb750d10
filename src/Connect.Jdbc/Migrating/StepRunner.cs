using System.Data.Common;
using Millrace.Base;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Postgres.Ddl;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;
using Npgsql;

namespace Millrace.Connect.Jdbc.Migrating;

/// <summary>Runs and reports the DDL of migrations and copies. Owned by one session.</summary>
/// <param name="altered">Receives each statement that has run; null outside a pipeline.</param>
internal sealed class StepRunner(
    Database database, Action<Notice> log, Action<Finding>? found, Action<string>? altered)
{
    /// <summary>The code of the finding of an index, constraint or default that the target has refused.</summary>
    public const string Incomplete = "migration_incomplete";

    private static readonly string Session = "SET LOCAL check_function_bodies = off; SET LOCAL lock_timeout = '60s'; "
        + $"{TextSettings.ForWriting}; SET CONSTRAINTS ALL IMMEDIATE";

    private readonly SourceCode _code = new(database);

    /// <summary>A step that drops data stops without consent. What is kept has no such step.</summary>
    public DeletionRule Deletions { get => field with { AllowsDrops = database.Settings.AppliesDrops }; init; } = new();

    /// <summary>Receives each statement that is left out because of its code.</summary>
    public Action<string>? LeftOut { get; init; }

    private bool IsArchive => Deletions.Decide(Removal.ExtraRows) != Verdict.Delete;

    public static bool IsDuplicate(DbException refusal) => refusal.SqlState is PostgresErrorCodes.DuplicateTable
        or PostgresErrorCodes.DuplicateObject or PostgresErrorCodes.DuplicateSchema;

    /// <summary>A statement that would drop the user's view is not shown, so that nobody runs it by hand.</summary>
    public static string Refusal(MigrationStep step, DbException refusal) => refusal is UsersViewException
        ? refusal.Message
        : $"the target refuses {Brief(step.Sql)}: {(refusal as PostgresException)?.MessageText ?? refusal.Message}";

    /// <summary>Why a statement that <see cref="SourceCode"/> has found does not run.</summary>
    public static string CodeProblem(string sql) =>
        $"code from the source would run with the rights of the target's superuser: {Brief(sql)}";

    /// <summary>Npgsql would split a function at the semicolons of a body that has no quotation marks.</summary>
    public static string AsOne(Database database, string sql) =>
        database.Settings.Url.Product == Product.Postgres && sql.Contains("BEGIN ATOMIC", StringComparison.Ordinal)
            ? $"DO {database.Dialect.Literal($"BEGIN EXECUTE {database.Dialect.Literal(sql)}; END")}"
            : sql;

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
    /// <param name="name">The target's table before the steps.</param>
    public async Task RequireConsentAsync(
        string table, TableName name, List<MigrationStep> steps, CancellationToken cancellation)
    {
        await RequireNoCodeAsync(table, steps, cancellation);
        var quoted = database.Dialect.Quote(name);
        if (steps.Select(IrreplaceableOf).OfType<string>().FirstOrDefault() is { } data
            && await database.MayHaveRowsAsync(name, cancellation))
            throw Stop(table, $"{await SizeAsync(name, cancellation)}a migration of {table} would remove {data}",
                $"save what you need of them, run DELETE FROM {quoted} in the target, and resume");
        if (IsArchive && steps.Find(step => step.MayRound) is { } rounding
            && await database.MayHaveRowsAsync(name, cancellation))
            throw Stop(table, $"{await SizeAsync(name, cancellation)}a migration of {table} would round values of the "
                + $"rows that the target keeps after their deletes: {rounding.Sql}",
                "save what you need of them, give the column that type yourself, and resume");
        if (steps.Find(step => step.Drops is not null && step.Removals.Any(NeedsConsent)) is { } drop)
            throw Stop(table, await SizeAsync(NameOf(drop), cancellation)
                + $"a migration of {table} would drop data in the target ({drop.Drops}): {drop.Sql}",
                "run that statement in the target yourself, and resume. To follow all such migrations, "
                + ConsentTo(drop.Removals.First(NeedsConsent)));

        TableName NameOf(MigrationStep step) => step.Table is { } other ? TableName.Of(SqlNames.Split(other)) : name;

        bool NeedsConsent(Removal removal) => Deletions.Decide(removal) != Verdict.Delete;
    }

    /// <summary>A pipeline leaves out the code that its rows do not need, and a plain sink stops at any.</summary>
    public async Task RequireNoCodeAsync(string table, List<MigrationStep> steps, CancellationToken cancellation)
    {
        var needed = database.Settings.IsPipeline ? steps.SelectMany(SourceCode.NeededOf) : steps.Select(it => it.Sql);
        if (await _code.FindAsync(needed, cancellation) is { } code)
            throw StopAtCode(table, code);
    }

    /// <inheritdoc cref="SourceCode.IsMissedAsync"/>
    public Task<bool> MissesCodeAsync(DbException refusal, CancellationToken cancellation) =>
        _code.IsMissedAsync(refusal, cancellation);

    public Exception StopAtCode(string table, string sql) =>
        Stop(table, $"table {table} is not changed, because {CodeProblem(sql)}",
            "give the target a user who is no superuser. Or, if you trust all who own tables in the source, "
            + Allow("--allow-source-code", JdbcProperties.MigrationsCodeEnabled.Name));

    /// <summary>Returns the target's refusal; null if the step or what takes its place has run.</summary>
    /// <param name="table">The full name of the source's table, for findings; null for another object.</param>
    public async Task<DbException?> TryAsync(string? table, MigrationStep step, CancellationToken cancellation)
    {
        if (step.WithoutCode is not { } parts || !database.Settings.IsPipeline)
            return await TryWholeAsync(table, step, cancellation);
        if (await _code.FindAsync([step.Sql], cancellation) is null
            && await TryWholeAsync(table, step, cancellation) is var outcome
            && !await _code.IsMissedAsync(outcome, cancellation))
            return outcome;
        if (parts.Count == 0)
            ReportLeftOut(table, step.Sql);
        foreach (var part in parts)
        {
            // An extension of the same migration may have brought the function since the consent was checked.
            if (part.WithoutCode is null && await _code.FindAsync([part.Sql], cancellation) is not null)
                return new PostgresException(
                    "it calls code of the source", "ERROR", "ERROR", PostgresErrorCodes.UndefinedFunction);
            if (await TryAsync(table, part, cancellation) is { } refusal)
                return refusal;
        }
        return null;
    }

    /// <summary>
    /// Sends steps on which nothing in the target depends in one request. Returns false if none has taken effect, and
    /// they must be tried one by one.
    /// </summary>
    public async Task<bool> TryTogetherAsync(List<MigrationStep> steps, CancellationToken cancellation)
    {
        var statements = steps.ConvertAll(step => step.Sql);
        var canBeUndone = database is { HasTransactionalDdl: true, IsInTransaction: true };
        if (!canBeUndone || steps.Count < 2 || await _code.FindAsync(statements, cancellation) is not null
            || await database.TryAsync(string.Join(";\n", statements), cancellation) is not null)
            return false;
        statements.ForEach(Report);
        return true;
    }

    public void Warn(string table, MigrationStep step, DbException refusal) => found?.Invoke(
        new Finding(Incomplete, Refusal(step, refusal), refusal is UsersViewException view
            ? $"{view.Cure}, and run " + Remedy.Resync(database.Settings.Connector, table)
            : "its rows are not affected. Remove the cause, and run that statement in the target")
        { Severity = Severity.Hint, Table = table });

    public Exception Stop(string table, string problem, Remedy remedy, Exception? cause = null) => altered is null
        ? new ConnectorException(problem, remedy, cause)
        : new TableRefusedException(table, problem, cause) { Remedy = remedy };

    private Remedy ConsentTo(Removal removal) =>
        Deletions.Policies.Command(database.Settings.Connector, removal, DropPolicies.Follow) is { } command
            ? "run " + command
            : Allow("--allow-drops", JdbcProperties.MigrationsDropEnabled.Name);

    private Remedy Allow(string option, string property) => altered is null
        ? $"set {property}=true in the sink"
        : "run " + Remedy.Alter(database.Settings.Connector, option);

    /// <summary>The data that a step removes although the source has not, and that no copy brings back.</summary>
    private string? IrreplaceableOf(MigrationStep step) => step switch
    {
        { NeedsSourceRows: true } when IsArchive => "values of the rows that the target keeps after their deletes",
        { OwnColumns: [_, ..] own } when Deletions.Decide(Removal.ForeignData) != Verdict.Delete =>
            $"the values of the target's own columns {string.Join(", ", own)}",
        _ => null,
    };

    /// <summary>How a message about a table's data begins. It is empty without rows that the user may read.</summary>
    private async Task<string> SizeAsync(TableName name, CancellationToken cancellation)
    {
        try
        {
            return !await database.HasRowsAsync(name, cancellation) ? ""
                : $"the target's {name} has rows ({await database.CountRowsAsync(name, cancellation)}), and ";
        }
        catch (ConnectorException)
        {
            return "";
        }
    }

    /// <summary>The warning about the source's objects names the functions.</summary>
    private void ReportLeftOut(string? table, string sql)
    {
        _code.Note(sql);
        LeftOut?.Invoke(sql);
        if (!SourceCode.IsFunction(sql))
            found?.Invoke(new Finding("source_code_left_out", $"a statement is left out, because {CodeProblem(sql)}",
                "the rows are not affected. The cutover runs it if the target has a user who is no superuser, or after "
                + Remedy.Alter(database.Settings.Connector, "--allow-source-code"))
            { Severity = Severity.Hint, Table = table });
    }

    private async Task<DbException?> TryWholeAsync(string? table, MigrationStep step, CancellationToken cancellation)
    {
        _code.Note(step.Sql);
        var sql = step.Sql;
        if (await database.TryMigration(AsOne(database, sql), cancellation) is { } refusal)
        {
            if (step.Fallback is not { } other || other == sql
                || await database.TryMigration(other, cancellation) is not null)
                return refusal;
            if (step.IsFallbackReported)
                found?.Invoke(new Finding(Incomplete, $"{Refusal(step, refusal)}. It is now NOT VALID, "
                    + "so it holds for new rows", "correct the rows in the source, and run ALTER TABLE ... VALIDATE "
                    + "CONSTRAINT in the target after the cutover")
                { Severity = Severity.Hint, Table = table });
            sql = other;
        }
        Report(sql);
        return null;
    }

    private void Report(string sql)
    {
        log.Info($"Changed the target's schema: {sql.As("sql")}");
        altered?.Invoke(sql);
    }

    /// <summary>A table's columns and a function's body follow on further lines.</summary>
    private static string Brief(string sql) =>
        sql.StartsWith("CREATE ", StringComparison.Ordinal) ? sql.Split('\n')[0].TrimEnd('(', ' ') : sql;
}
