using Millrace.Connect.Copying;
using Millrace.Connect.Journal;

namespace Millrace.Pipelines.Rules;

/// <summary>A view whose tables and rows have passed a rule.</summary>
/// <param name="newRewriter">Returns what rewrites the rows of one read; null if a table's rows stay.</param>
internal sealed class RewrittenView(ISourceSnapshot source, Func<DescribedTable, DescribedTable> describe,
    Func<JournalTable, Func<ChangeEntry, ChangeEntry>?> newRewriter) : DelegatingView(source)
{
    public override bool RunsQueries => false;

    public override bool CanCopy(ViewTable table) => false;

    public override async Task<IReadOnlyList<DescribedTable>> DescribeAsync(
        IReadOnlyList<ViewTable> tables, CancellationToken cancellation) =>
        [.. (await base.DescribeAsync(tables, cancellation)).Select(describe)];

    public override IAsyncEnumerable<IReadOnlyList<ChangeEntry>> ReadAsync(
        ViewTable table, string? condition, CancellationToken cancellation)
    {
        var read = base.ReadAsync(table, condition, cancellation);
        return newRewriter(table.Names) is not { } rewrite ? read
            : read.Select(rows => (IReadOnlyList<ChangeEntry>)[.. rows.Select(rewrite)]);
    }
}
