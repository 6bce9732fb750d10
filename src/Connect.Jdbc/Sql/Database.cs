using System.Data.Common;
using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Sql;

/// <summary>The statement that stores a batch's offsets. It changes fewer rows if the task has been fenced.</summary>
/// <param name="Table">The offsets table, quoted.</param>
/// <param name="Assignment">What follows SET.</param>
/// <param name="Condition">What follows WHERE.</param>
/// <param name="Rows">The number of rows that must match.</param>
internal sealed record OffsetUpdate(string Table, string Assignment, string Condition, int Rows)
{
    public string Sql => $"UPDATE {Table} SET {Assignment} WHERE {Condition}";

    /// <summary>The same in a form that PostgreSQL can prepare; null if there is none.</summary>
    public ParameterizedSql? Parameterized { get; init; }
}

/// <param name="Values">The texts of $1 and the following parameters.</param>
internal sealed record ParameterizedSql(string Sql, string?[] Values);

/// <summary>The statements for one savepoint.</summary>
internal sealed record Savepoint(string Set, string Undo, string Release);

/// <summary>What an error of the database means for the task.</summary>
internal enum FailureKind
{
    Transient,

    /// <summary>A row's values are refused.</summary>
    Poison,
    Login,
    Privilege,
    Fatal,
}

/// <summary>An error of the database or its driver.</summary>
/// <param name="Column">The column that the error names.</param>
internal sealed record Failure(FailureKind Kind, string Message, string? Column = null)
{
    /// <summary>Whether the column is NOT NULL and got no value.</summary>
    public bool ViolatesNotNull { get; init; }

    public bool ViolatesForeignKey { get; init; }

    public bool ViolatesUniqueKey { get; init; }
}

/// <summary>
/// One session with a target database. Its public methods throw the exceptions of the sink framework in place of the
/// driver's. Calls are never concurrent, and no transaction stays open between them, except from
/// <see cref="BeginAsync"/> to <see cref="EndAsync"/>. There each call is a savepoint, so a failure undoes only itself.
/// </summary>
internal abstract partial class Database(JdbcSettings settings) : IAsyncDisposable
{
    private long _calledAt;

    /// <summary>
    /// The tables whose columns were checked within <see cref="AtomicallyAsync"/>. The writes' locks keep other
    /// sessions from altering them. Null outside that call, and where the transaction itself can have DDL.
    /// </summary>
    private HashSet<(TableName Name, string Version)>? _checkedTables;

    public JdbcSettings Settings => settings;

    /// <summary>Identifies this session in the offsets table, and to a successor that has to end it.</summary>
    public string Owner { get; } = OwnerPrefix(settings) + Guid.NewGuid().ToString("N");

    /// <summary>Whether the session only reads the catalog, so that MySQL need not lock its name.</summary>
    public bool IsProbe { get; set; }

    /// <summary>Receives the DDL that records have made necessary.</summary>
    public Action<string>? Altered { get; set; }

    /// <summary>Runs the DDL of a migration. A pipeline sets one that moves dependent views out of the way.</summary>
    public Func<string, CancellationToken, Task<DbException?>> TryMigration { get => field ?? TryAsync; set; }

    /// <summary>The schema of the pipelines' table, if the search path no longer leads to it.</summary>
    public string? SchemaOfStore { get; protected set; }

    /// <summary>Gives the columns of a pipeline's table their <see cref="Column.Origin"/>.</summary>
    public Func<Table, CancellationToken, Task<Table>> WithOriginsAsync { get; set; } =
        (table, _) => Task.FromResult(table);

    /// <summary>Adds names to the stored <see cref="Table.Fields"/> of a pipeline's table.</summary>
    public Func<Table, IReadOnlyList<string>, CancellationToken, Task> ClaimFieldsAsync { get; set; } =
        (_, _, _) => Task.CompletedTask;

    /// <summary>How long the current call has taken; null between calls. Any thread may read it.</summary>
    public TimeSpan? BusyFor => Volatile.Read(ref _calledAt) is > 0 and var at ? Stopwatch.GetElapsedTime(at) : null;

    /// <summary>Valid once the session is open.</summary>
    public abstract SqlDialect Dialect { get; }

    /// <summary>Whether names of tables that differ only in case mean the same table, although they are quoted.
    /// </summary>
    public bool IgnoresCaseOfTables { get; protected set; }

    /// <summary>How to keep foreign keys and triggers from acting on the sink's writes.</summary>
    public virtual string ReactionsRemedy => "disable the target's foreign keys and triggers";

    public bool IsInTransaction { get; private set; }

    /// <summary>Whether the open transaction must stay whole: <see cref="EndAsync"/> then leaves it open.</summary>
    public bool IsHeld { get; set; }

    /// <inheritdoc cref="SqlDialect.HasTransactionalDdl"/>
    public bool HasTransactionalDdl => Dialect.HasTransactionalDdl;

    /// <summary>Whether the sink can write a change of a row's primary key as an update.</summary>
    public virtual bool MovesKeys => false;

    /// <summary>Whether the session can write <see cref="Operation.Renumber"/>.</summary>
    public virtual bool RenumbersRows => false;

    /// <summary>Whether a pipeline may reduce a batch to each key's net change.</summary>
    public virtual bool TakesNetChanges => false;

    /// <summary>Whether a pipeline may prepare its next write while the server runs one.</summary>
    public virtual bool WritesAhead => false;

    /// <summary>Whether a migration and the copy that it needs can be one transaction.</summary>
    public virtual bool CopiesAtomically => false;

    protected virtual string BeginStatement => "BEGIN";

    private string Place => $"{Dialect.Product} at {settings.Url}";

    public Task OpenAsync(CancellationToken cancellation) => GuardAsync(async () =>
    {
        await ConnectAsync(cancellation);
        return 0;
    });

    /// <summary>Gives a pipeline's open session its settings once, if each transaction would set them.</summary>
    public virtual Task KeepSettingsAsync(CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>Runs a statement, and returns its rows as text.</summary>
    public Task<List<string?[]>> QueryAsync(string sql, CancellationToken cancellation) =>
        GuardAsync(() => InSavepointAsync(() => RunAsync(Labeled(sql), cancellation), cancellation));

    /// <summary>Runs a statement that prints stored values, which the server's settings must not change.</summary>
    public virtual Task<List<string?[]>> ReadValuesAsync(string sql, CancellationToken cancellation) =>
        QueryAsync(sql, cancellation);

    /// <summary>Opens a transaction for several batches.</summary>
    public async Task BeginAsync(CancellationToken cancellation)
    {
        await GuardAsync(() => RunBeginAsync(cancellation));
        IsInTransaction = true;
    }

    public async Task EndAsync(CancellationToken cancellation)
    {
        if (IsHeld)
            return;
        await GuardAsync(() => RunAsync("COMMIT", cancellation));
        IsInTransaction = false;
    }

    /// <summary>Runs several calls in the open transaction, so that a failure undoes them all.</summary>
    public Task AtomicallyAsync(Func<Task> calls, CancellationToken cancellation) => GuardAsync(() => InSavepointAsync(
        "whole", async () =>
        {
            _checkedTables = IsInTransaction && !HasTransactionalDdl ? [] : null;
            try
            {
                await calls();
                return 0;
            }
            finally
            {
                _checkedTables = null;
            }
        }, cancellation));

    /// <summary>
    /// A query for the foreign keys that refer to a table and change their own rows with it. Each column has
    /// a row: schema, table, constraint, column, the column that it refers to, and the actions on delete and on update.
    /// </summary>
    /// <param name="inEffect">Whether to find those that act in this session, or those that it has turned off.</param>
    public virtual string CascadeQuery(TableName name, bool inEffect) => throw new NotSupportedException();

    /// <summary>Rolls back the open transaction. Returns false if there is none.</summary>
    /// <exception cref="ConnectorException">It <see cref="IsHeld"/>, so no caller may continue without it.</exception>
    public async Task<bool> AbortAsync(CancellationToken cancellation)
    {
        if (IsHeld)
            throw new ConnectorException($"{Place} refuses a part of a transaction", "remove the cause, and resume");
        if (!IsInTransaction)
            return false;
        await GuardAsync(() => RunAsync("ROLLBACK", cancellation));
        IsInTransaction = false;
        return true;
    }

    /// <summary>Runs DDL, and returns the database's refusal; null if it has run. Only passing failures throw.
    /// </summary>
    public Task<DbException?> TryAsync(string sql, CancellationToken cancellation) => GuardAsync(async () =>
    {
        var point = IsInTransaction ? SavepointOf("ddl") : null;
        try
        {
            await RunAsync(point is null ? Labeled(sql) : $"{point.Set}; {sql}; {point.Release}", cancellation);
            return null;
        }
        catch (DbException e) when (e.SqlState is ['4', '2', ..] || Classify(e)?.Kind != FailureKind.Transient)
        {
            if (point is not null)
                await RunAsync(point.Undo, cancellation);
            return (DbException?)e;
        }
    });

    /// <exception cref="SinkUnavailableException">The schema is changed, but the open transaction had to end.
    /// </exception>
    public async Task ChangeSchemaAsync(string sql, CancellationToken cancellation)
    {
        if (!IsInTransaction || HasTransactionalDdl)
        {
            await QueryAsync(sql, cancellation);
            return;
        }
        await GuardAsync(() => RunAsync("ROLLBACK", cancellation));
        try
        {
            await GuardAsync(() => RunAsync(sql, cancellation));
        }
        catch (ConnectorException e)
        {
            throw new SinkUnavailableException(e.Message, e); // no caller may go on without the earlier batches
        }
        throw new SinkUnavailableException(
            $"a source transaction is written again, because {Dialect.Product} would commit a part of it at: {sql}");
    }

    /// <summary>The target's name for one of the source.</summary>
    public string Folded(string name) =>
        settings.LowersNames || (!settings.KeepsCase && Dialect.FoldsNames) ? SqlNames.Lower(name) : name;

    public Task<bool> HasRowsAsync(TableName name, CancellationToken cancellation) =>
        HasRowsAsync(new Table(name, []) { Version = "" }, cancellation);

    public async Task<bool> HasRowsAsync(Table table, CancellationToken cancellation) => await QueryAsync(
        $"SELECT CASE WHEN EXISTS (SELECT 1 FROM {Dialect.RowsOf(table)}) THEN 1 ELSE 0 END", cancellation) is [["1"]];

    /// <summary>The number of a table's rows for a message. It reads only the beginning of a large table.</summary>
    public async Task<string> CountRowsAsync(TableName name, CancellationToken cancellation)
    {
        const int Limit = 1_000_000;
        var rows = Dialect.SelectFirst(Limit, $"1 AS n FROM {Dialect.Quote(name)}");
        var count = (await QueryAsync($"SELECT COUNT(*) FROM ({rows}) counted", cancellation))[0][0];
        return count == $"{Limit}" ? $"at least {count}" : $"{count} in all";
    }

    /// <summary>Reads a table from the catalog; null if it does not exist.</summary>
    public abstract Task<Table?> DescribeAsync(TableName name, CancellationToken cancellation);

    /// <summary>Reads the foreign keys and triggers of a table, or with null those of the default schema.</summary>
    public async Task<List<Reaction>> ReactionsAsync(TableName? name, CancellationToken cancellation)
    {
        var found = new List<Reaction>();
        foreach (var query in ReactionQueries(name))
            found.AddRange((await QueryAsync(query, cancellation))
                .Select(row => new Reaction($"{row[0]} {row[1]} of {row[2]}",
                    IsForeignKey: row[0] == "foreign key", SeesEachRow: row[3] is "t" or "1")));
        return found;
    }

    /// <summary>Reads what <see cref="Table.Version"/> is now.</summary>
    public async Task<string> VersionAsync(TableName name, CancellationToken cancellation) =>
        VersionOf(await QueryAsync(VersionQuery(name), cancellation));

    /// <summary>The statement that changes one thing about a column; null if the product has none.</summary>
    /// <param name="type">The column's new type; null to allow NULL instead.</param>
    public virtual Task<string?> AlterStatementAsync(
        TableName table, Column column, string? type, CancellationToken cancellation) =>
        Task.FromResult(type is null ? Dialect.DropNotNull(table, column) : null);

    /// <summary>Applies the steps and the offsets in one transaction, or nothing.</summary>
    /// <exception cref="SinkRecordException">A row is refused, or a table is no longer as the steps know it.
    /// </exception>
    public Task CommitAsync(IReadOnlyList<Step> steps, OffsetUpdate? offsets, CancellationToken cancellation) =>
        CommitAsync(() => TransactAsync(steps, offsets, cancellation), steps, cancellation);

    /// <summary>
    /// Ends the sessions of earlier owners, whose locks would block this one for as long as their process is frozen.
    /// Products that get a whole transaction in one request need not.
    /// </summary>
    public virtual Task EvictAsync(IReadOnlyList<string> owners, CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>
    /// Ends the open transactions of this pipeline's other sessions, where <see cref="EvictAsync"/> cannot find an idle
    /// one. Such a session can still take locks after it is fenced, and no row names it any longer.
    /// </summary>
    public virtual Task EvictFencedAsync(CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>Whether <see cref="Operation.Upsert"/> finds the rows of a table by just these columns.</summary>
    public virtual bool CanUpsert(Table table, IReadOnlyList<string> keys) => true;

    /// <summary>False if the user is known to be unable to create the table.</summary>
    public virtual Task<bool> MayCreateAsync(TableName name, CancellationToken cancellation) => Task.FromResult(true);

    /// <summary>The findings of the product's own checks.</summary>
    public abstract Task<IReadOnlyList<Finding>> CheckAsync(CancellationToken cancellation);

    /// <summary>Whether a query failed because the database refuses a value in it.</summary>
    public bool IsAboutValues(ConnectorException error) =>
        error.InnerException is { } cause && Classify(cause)?.Kind == FailureKind.Poison;

    /// <summary>Whether a domain, an enum or a composite type has refused a value.</summary>
    public virtual bool IsAboutType(Exception refusal) => false;

    /// <summary>Whether the user has lost a privilege that the next session does without.</summary>
    public virtual bool IsAboutOptionalPrivilege(Exception refusal) => false;

    public bool ViolatesNotNull(SinkRecordException refusal) =>
        refusal.InnerException is { } cause && Classify(cause)?.ViolatesNotNull == true;

    /// <summary>The database's error behind an exception of this class; null if there is none.</summary>
    public Failure? FailureOf(Exception error) => error.InnerException is { } cause ? Classify(cause) : null;

    /// <summary>The columns that a refusal is about, if its error names none. No transaction may be open.</summary>
    public virtual Task<List<string>> RefusedColumnsAsync(Row row, Exception? cause, CancellationToken cancellation) =>
        Task.FromResult<List<string>>([]);

    public abstract ValueTask DisposeAsync();

    /// <param name="transact">As <see cref="TransactAsync"/>.</param>
    /// <param name="steps">Name the table and the field of a refusal.</param>
    protected Task CommitAsync(Func<Task<bool>> transact, IReadOnlyList<Step> steps, CancellationToken cancellation) =>
        GuardAsync(async () => await InSavepointAsync(transact, cancellation) ? 0
            : throw new SinkUnavailableException(settings.IsPipeline
                ? $"the pipeline's position in {Place} has changed: another session writes, or commits were lost"
                : $"another task has taken over the partitions in {Place}"), steps);

    protected virtual Task<List<string?[]>> RunBeginAsync(CancellationToken cancellation) =>
        RunAsync(BeginStatement, cancellation);

    /// <summary>Makes a statement recognizable as the <see cref="Owner"/>'s while it runs.</summary>
    protected virtual string Labeled(string sql) => sql;

    /// <summary>A query whose result changes with the names and types of a table's columns.</summary>
    protected abstract string VersionQuery(TableName name);

    /// <summary>Queries for the kind, name, table and <see cref="Reaction.SeesEachRow"/> of reactions.</summary>
    protected virtual IEnumerable<string> ReactionQueries(TableName? name) => [];

    /// <summary>In one database, the sessions of a pipeline have a prefix of their own.</summary>
    protected static string OwnerPrefix(JdbcSettings settings)
    {
        if (!settings.IsPipeline)
            return "millrace-";
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes($"{settings.Driver.DefaultSchema}/{settings.Connector}"));
        return $"millrace-{Convert.ToHexStringLower(hash, 0, 6)}-";
    }

    protected static string VersionOf(List<string?[]> rows) => string.Join('\0', rows.SelectMany(row => row));

    protected static IEnumerable<Table> TablesOf(IReadOnlyList<Step> steps) =>
        steps.Select(step => step.Table).DistinctBy(table => (table.Name, table.Version));

    /// <summary>The values were checked against the columns as they were described. Other types may change them.
    /// </summary>
    protected async Task RequireSameColumnsAsync(IReadOnlyList<Step> steps, CancellationToken cancellation)
    {
        foreach (var table in TablesOf(steps).Where(it => _checkedTables?.Contains((it.Name, it.Version)) != true))
        {
            if (VersionOf(await RunAsync(VersionQuery(table.Name), cancellation)) != table.Version)
                throw new SinkRecordException($"the columns of table {table.Name} changed during the write");
        }

        // Only now, because the rollback after a refusal may release the locks of all these tables.
        _checkedTables?.UnionWith(TablesOf(steps).Select(it => (it.Name, it.Version)));
    }

    /// <summary>Returns null if the product has no savepoints, so that any error ends the transaction.</summary>
    protected virtual Savepoint? SavepointOf(string name) => new(
        $"SAVEPOINT {name}", $"ROLLBACK TO SAVEPOINT {name}; RELEASE SAVEPOINT {name}", $"RELEASE SAVEPOINT {name}");

    protected abstract Task ConnectAsync(CancellationToken cancellation);

    protected abstract Task<List<string?[]>> RunAsync(string sql, CancellationToken cancellation);

    /// <summary>Returns false, with nothing applied, if the offsets do not match. Rolls back when it throws. With
    /// <see cref="IsInTransaction"/> it neither begins, commits nor rolls back.</summary>
    protected abstract Task<bool> TransactAsync(
        IReadOnlyList<Step> steps, OffsetUpdate? offsets, CancellationToken cancellation);

    /// <summary>Null for an exception that is not the database's or the driver's.</summary>
    protected abstract Failure? Classify(Exception error);

    protected static int? NumberOf(string? text) => int.TryParse(text, out var number) ? number : null;

    protected Finding ReadOnly() => new("target_read_only", $"{Place} is read-only, as a replica is",
        "set connection.url to the primary server")
    { Severity = Severity.Wait };

    private Task<T> InSavepointAsync<T>(Func<Task<T>> action, CancellationToken cancellation) =>
        InSavepointAsync("part", action, cancellation);

    private async Task<T> InSavepointAsync<T>(string name, Func<Task<T>> action, CancellationToken cancellation)
    {
        if (!IsInTransaction)
            return await action();
        if (SavepointOf(name) is not { } point)
            return await WithoutSavepointAsync(action);
        await RunAsync(point.Set, cancellation);
        try
        {
            var result = await action();
            await RunAsync(point.Release, cancellation);
            return result;
        }
        catch (Exception e) when (e is not (OperationCanceledException or SinkUnavailableException)
            && Classify(e)?.Kind != FailureKind.Transient)
        {
            Task undoing = RunAsync(point.Undo, cancellation);
            await undoing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (undoing.IsCompletedSuccessfully)
                throw;
            throw Ended(e);
        }
    }

    /// <summary>A value that the sink itself refuses is found before anything is written, so that needs no undoing.
    /// </summary>
    private async Task<T> WithoutSavepointAsync<T>(Func<Task<T>> action)
    {
        try
        {
            return await action();
        }
        catch (Exception e) when (Classify(e) is { Kind: not FailureKind.Transient })
        {
            throw Ended(e);
        }
    }

    private ConnectorException Ended(Exception cause) => new(
        $"{Place} ended the transaction at an error: {cause.Message}",
        "remove the cause and restart the connector", cause);

    protected async Task<T> GuardAsync<T>(Func<Task<T>> action, IReadOnlyList<Step>? steps = null)
    {
        Volatile.Write(ref _calledAt, Stopwatch.GetTimestamp());
        try
        {
            return await action();
        }
        catch (Exception e) when (Classify(e) is { } failure)
        {
            var message = string.Join(' ', failure.Message.Split('\n', StringSplitOptions.TrimEntries));
            throw failure.Kind switch
            {
                FailureKind.Transient => new SinkUnavailableException($"{Place} is not available: {message}", e),
                FailureKind.Poison when steps is { Count: > 0 } => new SinkRecordException(
                    $"{Dialect.Product} refuses the row: {message}", FieldOf(failure.Column, steps), cause: e)
                {
                    Remedy = RemedyFor(failure, steps[^1].Table),
                },
                FailureKind.Login => new ConnectorException($"cannot log in to {Place}: {message}",
                    "check the user, the password, and the database and TLS parameters in connection.url. If the "
                    + "database does not exist, create it", e),
                FailureKind.Privilege => new ConnectorException($"the user lacks a privilege in {Place}: {message}",
                    "GRANT SELECT, INSERT, UPDATE, DELETE on the target tables and on offsets.table, and the right to "
                    + "create and alter tables if the connector is to do so", e),
                _ => new ConnectorException($"{Place} reported an error: {message}",
                    "remove the cause and restart the connector", e),
            };
        }
        finally
        {
            Volatile.Write(ref _calledAt, 0);
        }
    }

    private string? RemedyFor(Failure failure, Table table) => failure switch
    {
        { ViolatesNotNull: true } => NotNullRemedy(failure.Column, table),
        { ViolatesForeignKey: true } =>
            $"topics have no common order, so a row may arrive before the row that it refers to: {ReactionsRemedy},",
        { ViolatesUniqueKey: true } when settings.IsKeyed => "give the table the source's primary key with a "
            + "collation that tells its keys apart. After a reset of the offsets, drop its other unique indexes,",
        _ => null,
    };

    private string? NotNullRemedy(string? name, Table table) =>
        table.Columns.FirstOrDefault(column => column.Name == name) is { } found
        && Dialect.DropNotNull(table.Name, found) is { } sql
            ? $"if the source has dropped the column or allows NULL in it, run {sql};" : null;

    private static string? FieldOf(string? column, IReadOnlyList<Step> steps) => steps
        .SelectMany(step => step.Columns.Zip(step.Layout.Fields)).FirstOrDefault(pair => pair.First.Name == column)
        .Second?.Name ?? column;
}
