using Millrace.Streams.Catalogs;
using Millrace.Streams.Moments;

namespace Millrace.Streams.Queries;

/// <summary>A session in a source's PostgreSQL database, with the login of its connector.</summary>
/// <exception cref="Values.SqlException">Any call. A statement that the database refuses has 0A000.</exception>
internal interface ISourceDatabase : IAsyncDisposable
{
    /// <summary>Runs statements, and returns the last result as text.</summary>
    Task<List<string?[]>> QueryAsync(string sql, CancellationToken cancellation);

    /// <summary>Begins a read-only transaction, and returns the moment at which some tables equal its.</summary>
    /// <returns>Null, without a transaction, if no such moment was found this time.</returns>
    Task<Moment?> BeginAsync(IReadOnlyList<CatalogEntry> tables, CancellationToken cancellation);

    /// <summary>How the source reads a table of that transaction.</summary>
    Task<TableOrigin> OriginOfAsync(CatalogEntry table, CancellationToken cancellation);
}

/// <param name="Name">Quoted, and with its schema.</param>
/// <param name="Masked">The columns whose values the source does not get as they are.</param>
/// <param name="Filter">The condition for the rows that it gets; null for all.</param>
internal sealed record TableOrigin(string Name, IReadOnlyList<string> Masked, string? Filter);
