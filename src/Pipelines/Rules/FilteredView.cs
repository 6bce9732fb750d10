using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;

namespace Millrace.Pipelines.Rules;

/// <summary>A view whose reads return only the rows of the filters. It does not own the whole view.</summary>
/// <param name="filters">Conditions in the source's SQL, by the tables' full names.</param>
internal sealed class FilteredView(ICopyView whole, IReadOnlyDictionary<string, string> filters) : IRawCopyView
{
    public LogPosition Position => whole.Position;

    public IReadOnlyList<ViewTable> Tables => whole.Tables;

    public IAsyncEnumerable<IReadOnlyList<ChangeEntry>> ReadAsync(
        ViewTable table, string? condition, CancellationToken cancellation) =>
        whole.ReadAsync(table, Narrowed(table, condition), cancellation);

    public bool CanCopy(ViewTable table) => whole is IRawCopyView raw && raw.CanCopy(table);

    public IAsyncEnumerable<RowBatch> ReadRowsAsync(
        ViewTable table, string? condition, CancellationToken cancellation) =>
        ((IRawCopyView)whole).ReadRowsAsync(table, Narrowed(table, condition), cancellation);

    public IAsyncEnumerable<ReadOnlyMemory<byte>> CopyAsync(
        ViewTable table, IReadOnlyList<string> columns, string? condition, CancellationToken cancellation) =>
        ((IRawCopyView)whole).CopyAsync(table, columns, Narrowed(table, condition), cancellation);

    public Task<bool> AgreesAsync(string? state, IReadOnlyCollection<string>? tables, CancellationToken cancellation) =>
        whole.AgreesAsync(state, tables, cancellation);

    public Task<IReadOnlyList<DescribedTable>> DescribeAsync(
        IReadOnlyList<ViewTable> tables, CancellationToken cancellation) => whole.DescribeAsync(tables, cancellation);

    public Task<IReadOnlyList<string?>> SplitAsync(ViewTable table, int ranges, CancellationToken cancellation) =>
        whole.SplitAsync(table, ranges, cancellation);

    public Task<List<string?[]>> QueryAsync(string settings, string sql, CancellationToken cancellation) =>
        whole.QueryAsync(settings, sql, cancellation);

    public Task<LogPosition> EndAsync(CancellationToken cancellation) => whole.EndAsync(cancellation);

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private string? Narrowed(ViewTable table, string? condition) =>
        filters.TryGetValue(table.Names.FullName, out var filter) ? $"({condition ?? "TRUE"}) AND {filter}" : condition;
}
