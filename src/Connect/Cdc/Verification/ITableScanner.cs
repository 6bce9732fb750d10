using Millrace.Connect.Cdc.Model;

namespace Millrace.Connect.Cdc.Verification;

/// <summary>A connection that reads a connector's tables with plain scans. Owned by one task.</summary>
internal interface ITableScanner : IAsyncDisposable
{
    /// <summary>Connects, and lists the tables. No other member may be used before.</summary>
    /// <param name="added">The full names of tables that count as captured, whatever the properties say.</param>
    Task OpenAsync(IEnumerable<string> added, CancellationToken cancellation);

    Task OpenAsync(CancellationToken cancellation) => OpenAsync([], cancellation);

    /// <summary>
    /// Opens it for work that no user has requested: with as few sessions as it can, and with queries that give up
    /// rather than wait for a lock or run for long. Only one of its calls may run at a time.
    /// </summary>
    Task OpenAsGuestAsync(IEnumerable<string> added, CancellationToken cancellation);

    /// <summary>Runs SQL in a transaction of its own, for checksums.</summary>
    /// <param name="settings">A statement that sets the session up for this query alone.</param>
    Task<List<string?[]>> QueryAsync(string settings, string sql, CancellationToken cancellation);

    /// <summary>The captured tables.</summary>
    IReadOnlyCollection<string> Tables { get; }

    /// <summary>Writes the source block of scanned rows.</summary>
    ISourceBlock Source { get; }

    TopicAccess Access { get; }

    /// <summary>Whether an error concerns one table's rows or records, so that the others can still be compared.
    /// </summary>
    bool IsOfOneTable(Exception error);

    /// <summary>A position after every transaction that a scan has seen so far.</summary>
    Task<LogPosition> EndAsync(CancellationToken cancellation);

    /// <summary>A text that changes with the DDL that the log lacks; empty if the capture searches for none.</summary>
    Task<string> CatalogStampAsync(CancellationToken cancellation) => Task.FromResult("");

    /// <summary>Whether the server is too old to show a capture that DDL before its table's next change.</summary>
    bool HidesMigrations => false;

    /// <inheritdoc cref="IGuestDatabase.UptimeAsync"/>
    Task<TimeSpan?> UptimeAsync(CancellationToken cancellation) => Task.FromResult<TimeSpan?>(null);

    /// <summary>Whether the database sends only some rows of a table. Scans then read only those.</summary>
    bool FiltersRowsOf(string table) => false;

    /// <summary>Returns a table's schema; null if there is no such table.</summary>
    Task<TableSchema?> DescribeAsync(string table, CancellationToken cancellation);

    /// <param name="table">One of <see cref="Tables"/>.</param>
    /// <param name="take">Receives each row, which is valid during the call.</param>
    /// <param name="pause">Runs between blocks of rows, and the scan waits for it.</param>
    /// <param name="cancellation">Cancels the scan.</param>
    Task ScanAsync(
        string table, Action<TableSchema, RowChange> take, Func<Task> pause, CancellationToken cancellation);

    /// <summary>Reads the next rows of a table that has a key, in the key's order and in a transaction of their own.
    /// </summary>
    /// <param name="after">What the call before has returned; null for the first rows.</param>
    /// <returns>The last key; null if the table has no further rows.</returns>
    Task<IReadOnlyList<string>?> ScanAsync(string table, IReadOnlyList<string>? after, int rows,
        Action<TableSchema, RowChange> take, CancellationToken cancellation);
}
