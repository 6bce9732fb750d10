using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Sources;

namespace Millrace.Connect.Cdc.Kinds;

/// <summary>
/// How an initial or blocking snapshot divides one consistent view into ranges, and what remains of them. It owns the
/// view. One task uses it, except that the readers call <see cref="ReadAsync"/> and <see cref="NewSourceBlock"/>.
/// </summary>
internal abstract class RangePlan : IAsyncDisposable
{
    /// <summary>Whether the rows are published in the order of the ranges; otherwise as the readers bring them.
    /// </summary>
    public virtual bool IsOrdered => false;

    /// <summary>The time of the rows' events, in microseconds since the Unix epoch.</summary>
    public virtual long TakenMicros => CaptureContext.NowMicros;

    /// <summary>Creates the source block of the view's rows.</summary>
    public abstract ISourceBlock NewSourceBlock();

    /// <summary>Returns the ranges, in the order in which readers start them. Called once, and first.</summary>
    public abstract Task<IReadOnlyList<SnapshotRange>> DivideAsync(CancellationToken cancellation);

    /// <param name="reader">The reader's number, from 0. Each runs on a task of its own.</param>
    /// <param name="range">The rows to read.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <exception cref="UnreadableTableException">DDL has changed the table, so the view no longer shows it.
    /// </exception>
    public abstract Task<ITableReader> ReadAsync(int reader, SnapshotRange range, CancellationToken cancellation);

    /// <summary>Takes a batch's rows out of what remains.</summary>
    public abstract void Advance(RowBatch batch);

    /// <summary>The position to store after the batches so far; null to keep the Kafka transaction open.</summary>
    /// <param name="within">The range of the last batch, unless that has ended it.</param>
    public abstract CaptureOffset? Checkpoint(SnapshotRange? within);

    /// <summary>The position after all ranges. Its queue has the tables that could not be read.</summary>
    public abstract CaptureOffset Finish();

    public abstract ValueTask DisposeAsync();
}

/// <summary>A part of a table that one reader reads. The ranges of a table share the instance that describes it.
/// </summary>
internal abstract class SnapshotRange(IRuleTable table)
{
    public IRuleTable Table => table;

    /// <summary>Whether the rows come in the order of a key, so that the last key says what remains.</summary>
    public virtual bool HasKeyOrder => false;

    /// <summary>Whether it is known to have enough rows for record batches of its own.</summary>
    public bool IsLarge { get; init; }
}

/// <summary>Consecutive rows of a range: perhaps its first row, then records, then perhaps its last row.</summary>
internal sealed record RowBatch(SnapshotRange Range, TableSchema? Schema, TransactionPart Records)
{
    public const int MaxRows = 2000;

    public RowChange? First { get; init; }

    public RowChange? Last { get; init; }

    public int Rows { get; init; }

    public IReadOnlyList<string>? LastKey { get; init; }

    /// <summary>Whether no batch of the range follows.</summary>
    public bool IsEnd { get; init; }

    /// <summary>Why the rest of the range cannot be read.</summary>
    public UnreadableTableException? Error { get; init; }
}
