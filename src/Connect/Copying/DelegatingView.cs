using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Journal;

namespace Millrace.Connect.Copying;

/// <summary>A view that changes how another's rows are read. It does not own the other.</summary>
internal abstract class DelegatingView(ISourceSnapshot inner) : IRawCopyView
{
    public LogPosition Position => inner.Position;

    public virtual IReadOnlyList<ViewTable> Tables => inner.Tables;

    public IReadOnlyList<string> Unfollowed => inner.Unfollowed;

    public virtual bool RunsQueries => inner.RunsQueries;

    public virtual bool CanCopy(ViewTable table) => inner is IRawCopyView raw && raw.CanCopy(table);

    public virtual IAsyncEnumerable<IReadOnlyList<ChangeEntry>> ReadAsync(
        ViewTable table, string? condition, CancellationToken cancellation) =>
        inner.ReadAsync(table, condition, cancellation);

    public virtual IAsyncEnumerable<ReadOnlyMemory<byte>> CopyAsync(
        ViewTable table, IReadOnlyList<string> columns, string? condition, CancellationToken cancellation) =>
        ((IRawCopyView)inner).CopyAsync(table, columns, condition, cancellation);

    public virtual Task<bool> AgreesAsync(
        string? state, IReadOnlyCollection<string>? tables, CancellationToken cancellation) =>
        inner.AgreesAsync(state, tables, cancellation);

    public virtual Task<IReadOnlyList<DescribedTable>> DescribeAsync(
        IReadOnlyList<ViewTable> tables, CancellationToken cancellation) => inner.DescribeAsync(tables, cancellation);

    public virtual Task<ViewTable?> NarrowAsync(
        ViewTable table, IReadOnlyList<string> partitions, CancellationToken cancellation) =>
        inner.NarrowAsync(table, partitions, cancellation);

    public virtual Task<IReadOnlyList<string?>> SplitAsync(
        ViewTable table, int ranges, CancellationToken cancellation) => inner.SplitAsync(table, ranges, cancellation);

    public Task<byte[]> SourceBlockAsync(ViewTable table, CancellationToken cancellation) =>
        inner.SourceBlockAsync(table, cancellation);

    public Task<List<string?[]>> QueryAsync(string settings, string sql, CancellationToken cancellation) =>
        inner.QueryAsync(settings, sql, cancellation);

    public virtual Task<LogPosition> EndAsync(CancellationToken cancellation) => inner.EndAsync(cancellation);

    public virtual ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
