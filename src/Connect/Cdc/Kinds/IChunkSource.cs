using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Sources;

namespace Millrace.Connect.Cdc.Kinds;

/// <summary>
/// Reads tables while the stream runs, and knows which rows of a query the stream has overtaken. One task uses it,
/// except that the stream calls <see cref="Changed"/>. Members that say so are called during a turn at the head.
/// </summary>
internal interface IChunkSource : IAsyncDisposable
{
    /// <summary>During a turn: notes a change that the stream is publishing.</summary>
    void Changed(TableSchema table, RowChange change);

    /// <summary>During a turn: starts to watch the stream for the next chunk or key scan of a table.</summary>
    void Open(TableSnapshot read);

    /// <summary>During a turn: nothing is to be read for now.</summary>
    void Close();

    /// <summary>Follows <see cref="Close"/>, outside the turn.</summary>
    ValueTask IdleAsync() => default;

    /// <summary>Reads the rows after those that are in the topic.</summary>
    /// <exception cref="UnreadableTableException">The table is gone, or the query fails for it alone.</exception>
    Task<Chunk> ReadAsync(TableSnapshot read, CancellationToken cancellation);

    /// <summary>The tables whose records may share a topic with those of this one, and itself.</summary>
    Task<List<TableNames>> NeighboursAsync(TableSnapshot read, CancellationToken cancellation);

    /// <summary>Passes on the topic and the record key of each row. Returns null if the table is gone.</summary>
    Task<KeyScan?> ScanKeysAsync(TableSnapshot read, Action<string, Payload> present, CancellationToken cancellation);

    /// <summary>During a turn: whether the scans saw everything that was published before <see cref="Open"/>.</summary>
    bool AreScansCurrent();

    /// <summary>The error to report for a failed read; null if DDL has caused it, so that the read is repeated.
    /// </summary>
    Task<UnreadableTableException?> DiagnoseAsync(
        TableSnapshot read, UnreadableTableException error, CancellationToken cancellation) =>
        Task.FromResult<UnreadableTableException?>(error);
}

/// <summary>The rows of one query, which wait until the stream has reached <paramref name="high"/>.</summary>
/// <param name="progress">The table's progress before this chunk, with its order and its highest key.</param>
/// <param name="high">A position after every transaction that the query saw.</param>
internal abstract class Chunk(TableSnapshot progress, LogPosition high)
{
    /// <summary>A chunk ends with the row that reaches this size.</summary>
    public const long MaxBytes = 32 << 20;

    public LogPosition High => high;

    /// <summary>The number of rows read, including those that the stream has overtaken.</summary>
    public long Count { get; protected set; }

    /// <summary>The key after which the next chunk starts; null if there are no rows.</summary>
    public IReadOnlyList<string>? Last { get; init; }

    public bool IsLast { get; init; }

    /// <summary>The table's progress with this chunk in the topic.</summary>
    public TableSnapshot Progress => progress with
    {
        Last = Last ?? progress.Last,
        Rows = progress.Rows + Count,
        Chunks = progress.Chunks + 1,
    };

    /// <summary>During the first turn after the query. Returns false if it must be repeated after a pause.</summary>
    public virtual bool TryHold() => true;

    /// <summary>
    /// During a turn at <see cref="High"/> or later: publishes the rows that the stream has not overtaken. Returns
    /// false, having published nothing, if the query must be repeated.
    /// </summary>
    /// <param name="position">Marks the rows as those of an incremental snapshot.</param>
    /// <param name="cancellation">Cancels the wait for queue space.</param>
    public abstract Task<bool> TryPublishAsync(SourcePosition position, CancellationToken cancellation);
}
