using Millrace.Streams.Catalogs;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Queries;

/// <summary>Writes a source's tables from its journal until it is cancelled, on the source's node.</summary>
/// <param name="open">Begins a session, once the store is restored. The previous one must have ended.</param>
internal delegate Task FeedSource(
    CatalogEntry source, Func<CancellationToken, Task<ISourceSession>> open, CancellationToken cancellation);

/// <summary>
/// A pipeline's session with the tables of a source. Its calls are not concurrent, and after an
/// <see cref="IOException"/> another session is opened. Disposing of it rolls back what it has not committed, which
/// costs as much as a restart.
/// </summary>
internal interface ISourceSession : IDisposable
{
    /// <summary>The last checkpoint that survives a crash; null if there is none.</summary>
    SourceCheckpoint? Durable { get; }

    /// <summary>The stored tables by their full names, with the definitions that were last written.</summary>
    IReadOnlyDictionary<string, CapturedTable> Tables { get; }

    /// <summary>Applies changes in the open epoch, or in a new one, and leaves it open.</summary>
    /// <exception cref="MissingRowException">A change needs a row that its table lacks.</exception>
    Task WriteAsync(IReadOnlyList<TableChange> changes, CancellationToken cancellation);

    /// <summary>Applies the last changes, and ends the epoch. A new position alone is seldom stored.</summary>
    /// <exception cref="MissingRowException">A change needs a row that its table lacks.</exception>
    Task CommitAsync(IReadOnlyList<TableChange> changes, SourceCheckpoint checkpoint, CancellationToken cancellation);

    /// <summary>Begins to collect the rows of a copy. Other tables can be written meanwhile.</summary>
    /// <param name="layout">Has the columns and the key of the rows.</param>
    IStagedTable Stage(CapturedTable table, Relation layout);
}

/// <summary>The rows of a copy, in a temporary store. Thread-safe.</summary>
internal interface IStagedTable : IDisposable
{
    void Add(Datum[] row);
}

/// <summary>Texts that only the pipeline reads.</summary>
/// <param name="State">A change makes the commit durable at once.</param>
internal sealed record SourceCheckpoint(string Position, string State);

/// <summary>A change of a source's table. A row has a value for each of the table's columns, in their order.</summary>
/// <param name="Table">The full name that the table has before the change.</param>
internal abstract record TableChange(string Table);

/// <summary>An insertion, an update or a deletion.</summary>
/// <param name="Before">The row to remove, or only its key. Null also for an update that keeps the key.</param>
/// <param name="After">The row to put. Its <see cref="Operators.Source.Unchanged"/> values are the old row's.</param>
internal sealed record RowChanged(string Table, Datum[]? Before, Datum[]? After) : TableChange(Table);

internal sealed record TableTruncated(string Table) : TableChange(Table);

/// <summary>Creates, renames or alters a table. Columns keep their values by their ids.</summary>
/// <param name="Definition">Null drops the table.</param>
internal sealed record TableDefined(string Table, CapturedTable? Definition) : TableChange(Table)
{
    /// <summary>With a definition, it has the columns and the key of the later rows.</summary>
    public Relation? Layout { get; init; }

    /// <summary>A row with the values that the stored rows get in the new columns; null if those are NULL.</summary>
    public Datum[]? Fill { get; init; }
}

/// <summary>Gives a table the definition and the rows of a copy. Views get only the difference.</summary>
internal sealed record TableCopied(string Table, IStagedTable Rows) : TableChange(Table);

/// <summary>A table lacks a row that a change refers to, so it must be copied.</summary>
internal sealed class MissingRowException(string table) : Exception($"table {table} lacks a row that has changed")
{
    public string Table => table;
}
