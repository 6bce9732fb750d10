using Millrace.Streams.Catalogs;

namespace Millrace.Streams.Queries;

/// <summary>The databases behind the server's CDC connectors, reached with the connectors' own logins.</summary>
public interface ICaptures
{
    /// <summary>Why a source's stored tables may be out of date; null if nothing is known. It does no I/O.</summary>
    /// <param name="table">The full name of one of them, whose own problems count too.</param>
    SourceDelay? DelayOf(CatalogEntry source, string? table);

    /// <summary>Waits until a source's stored tables have all that its database has committed so far.</summary>
    /// <param name="report">Receives what it is waiting for, if that takes long.</param>
    /// <returns>Why it has stopped waiting before that; null if it has not.</returns>
    Task<SourceDelay?> AwaitTablesAsync(
        CatalogEntry source, SourceGoal goal, Action<string> report, CancellationToken cancellation);

    /// <summary>The same for the topics of a source connector. It returns at once if that reads no database's log.
    /// </summary>
    Task<SourceDelay?> AwaitTopicsAsync(string connector, Action<string> report, CancellationToken cancellation);

    /// <summary>Requests a repair of a table, given by its full name, which also gives its topic whole rows.</summary>
    Task ResyncAsync(CatalogEntry source, string table);

    /// <exception cref="Values.SqlException">The database cannot be reached.</exception>
    internal Task<ISourceDatabase> OpenDatabaseAsync(CatalogEntry source, CancellationToken cancellation);

    internal Task<ISourceRows> OpenRowsAsync(CatalogEntry source, CancellationToken cancellation);
}

/// <summary>What a statement needs of a source.</summary>
public enum SourceGoal
{
    /// <summary>What the database's log shows.</summary>
    Rows,

    /// <summary>Also the migrations that the log does not show, which is slow.</summary>
    Definitions,

    /// <summary>Those migrations only if the database's catalog has changed.</summary>
    Names,

    /// <summary>The same, and also the tables' topics.</summary>
    Flush,
}

/// <param name="Cause">A clause that every reader may see.</param>
/// <param name="Detail">An error and its fix. It can name the database's host and user.</param>
public sealed record SourceDelay(string Cause, string? Detail = null);

/// <summary>A capture that has passed its checks.</summary>
/// <param name="Database">The URL without its login.</param>
/// <param name="IsShared">Whether the connector exists already, for a pipeline or another source.</param>
public sealed record PlannedCapture(SourceCapture Capture, string Database, bool IsShared)
{
    public required IReadOnlyList<CapturedTable> Tables { get; init; }

    public required IReadOnlyList<string> Warnings { get; init; }

    /// <summary>Creates the connector, or claims the one that exists, for the source with an id.</summary>
    public required Func<string, Task> Start { get; init; }
}
