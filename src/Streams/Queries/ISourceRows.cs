using Millrace.Streams.Catalogs;
using Millrace.Streams.Moments;
using Millrace.Streams.Values;

namespace Millrace.Streams.Queries;

/// <summary>Reads the tables of a source's database as a copy does, in any product. Not thread-safe.</summary>
internal interface ISourceRows : IAsyncDisposable
{
    /// <summary>The full names of the database's tables that the source selects, in that snapshot.</summary>
    IEnumerable<string> Tables { get; }

    /// <summary>Takes a snapshot, and returns the moment at which some tables equal its; null if none was found.
    /// </summary>
    Task<Moment?> BeginAsync(IReadOnlyList<CatalogEntry> tables, CancellationToken cancellation);

    /// <summary>Reads a table's rows in the layout of its definition, with the source's masks and row filter.</summary>
    /// <returns>Why the source cannot hold the table as it is; null if it can.</returns>
    Task<string?> ReadAsync(CapturedTable table, Action<Datum[]> take, CancellationToken cancellation);

    /// <summary>Whether the reads may have seen changes after the snapshot, as where none can be kept.</summary>
    Task<bool> HasReadLaterChangesAsync(CancellationToken cancellation);
}
