namespace Millrace.Connect.Copying;

/// <summary>A view that also has its rows in PostgreSQL's COPY text format, for a target that loads them as they are.
/// </summary>
internal interface IRawCopyView : ISourceSnapshot
{
    /// <summary>Begins a read-only transaction with the view's rows in another session, which ends with the view.
    /// </summary>
    string BeginSql => throw new NotSupportedException();

    /// <summary>Whether the raw rows of a described table have the values of its events: no rule changes them.
    /// </summary>
    bool CanCopy(ViewTable table);

    /// <summary>Reads blocks of whole lines. Each block is valid until the next is requested.</summary>
    /// <param name="columns">The names of captured columns.</param>
    /// <param name="condition">Null for all rows.</param>
    IAsyncEnumerable<ReadOnlyMemory<byte>> CopyAsync(
        ViewTable table, IReadOnlyList<string> columns, string? condition, CancellationToken cancellation);
}
