using Millrace.Connect.Copying;
using Millrace.Connect.Journal;

namespace Millrace.Pipelines.Rules.Filters;

/// <summary>A view whose reads return only the rows of the filters.</summary>
/// <param name="filters">Conditions in the source's SQL, by the tables' full names.</param>
internal sealed class FilteredView(ISourceSnapshot whole, IReadOnlyDictionary<string, string> filters)
    : DelegatingView(whole)
{
    public override IAsyncEnumerable<IReadOnlyList<ChangeEntry>> ReadAsync(
        ViewTable table, string? condition, CancellationToken cancellation) =>
        base.ReadAsync(table, Narrowed(table, condition), cancellation);

    public override IAsyncEnumerable<ReadOnlyMemory<byte>> CopyAsync(
        ViewTable table, IReadOnlyList<string> columns, string? condition, CancellationToken cancellation) =>
        base.CopyAsync(table, columns, Narrowed(table, condition), cancellation);

    private string? Narrowed(ViewTable table, string? condition) =>
        filters.TryGetValue(table.Names.FullName, out var filter) ? $"({condition ?? "TRUE"}) AND {filter}" : condition;
}
