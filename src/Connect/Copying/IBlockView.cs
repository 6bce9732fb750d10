using Millrace.Connect.Cdc;
using Millrace.Connect.Journal;

namespace Millrace.Connect.Copying;

/// <summary>Whole rows in a view's own encoding. The bytes are valid until the next block is requested, and their
/// reader may overwrite them.</summary>
internal readonly record struct RowBlock(TableSchema Schema, Memory<byte> Bytes, int Rows);

/// <summary>A view that separates the reading of rows from their decoding, so that one read can serve two copies.
/// </summary>
internal interface IBlockView : ISourceSnapshot
{
    /// <summary>False if the view has fewer sessions than were requested, so that one read may wait for another.
    /// </summary>
    bool HasAllReaders => true;

    /// <summary>Reads blocks of about 64 KiB, or of a larger row. The same rows give the same blocks.</summary>
    /// <param name="condition">Null for all rows.</param>
    IAsyncEnumerable<RowBlock> ReadBlocksAsync(ViewTable table, string? condition, CancellationToken cancellation);

    /// <summary>Turns blocks into what <see cref="ISourceSnapshot.ReadAsync"/> returns.</summary>
    IAsyncEnumerable<IReadOnlyList<ChangeEntry>> ToEventsAsync(
        ViewTable table, IAsyncEnumerable<RowBlock> blocks, CancellationToken cancellation);

    /// <summary>Turns blocks into what <see cref="IRawCopyView.CopyAsync"/> returns, for a table that allows it.
    /// </summary>
    IAsyncEnumerable<ReadOnlyMemory<byte>> ToLinesAsync(ViewTable table, IReadOnlyList<string> columns,
        IAsyncEnumerable<RowBlock> blocks, CancellationToken cancellation) => throw new NotSupportedException();
}
