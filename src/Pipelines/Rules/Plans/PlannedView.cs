using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Rules.Plans;

/// <summary>A snapshot whose tables and rows have passed their plans.</summary>
/// <param name="order">Has the source's snapshot, the copied tables and their filters.</param>
/// <param name="planOf">By a table's names. Reads call it on other threads.</param>
internal sealed class PlannedView(CopyOrder order, Func<JournalTable, TablePlan> planOf) : DelegatingView(order.View)
{
    /// <summary>A query would name columns and types that the source lacks. Pseudonyms mark their own columns.
    /// </summary>
    public override bool RunsQueries { get; } = order.View.RunsQueries
        && order.Tables.All(table => planOf(table.Table.Names) is { Casts: null, Layout: null });

    public override bool CanCopy(ViewTable table) => planOf(table.Names).KeepsSourceValues && base.CanCopy(table);

    public override async Task<IReadOnlyList<DescribedTable>> DescribeAsync(
        IReadOnlyList<ViewTable> tables, CancellationToken cancellation) =>
        [.. (await base.DescribeAsync(tables, cancellation)).Select(it => planOf(it.Table.Names).Describe(it))];

    public override IAsyncEnumerable<IReadOnlyList<ChangeEntry>> ReadAsync(
        ViewTable table, string? condition, CancellationToken cancellation)
    {
        var plan = planOf(table.Names);
        if (new PlanRunner().LoaderOf(plan) is not { } load)
            return AsyncEnumerable.Empty<IReadOnlyList<ChangeEntry>>();
        var read = base.ReadAsync(table, Narrowed(table, condition), cancellation);
        return plan is { Pseudonyms: null, KeepsSourceValues: true } ? read
            : read.Select(rows => (IReadOnlyList<ChangeEntry>)[.. rows.Select(load)]);
    }

    public override IAsyncEnumerable<ReadOnlyMemory<byte>> CopyAsync(
        ViewTable table, IReadOnlyList<string> columns, string? condition, CancellationToken cancellation) =>
        planOf(table.Names).KeepsSourceValues ? base.CopyAsync(table, columns, Narrowed(table, condition), cancellation)
            : throw new InvalidOperationException($"the raw rows of {table.Names.FullName} would escape its rules");

    private string? Narrowed(ViewTable table, string? condition) =>
        order.Filters.TryGetValue(table.Names.FullName, out var filter)
            ? (condition is null ? filter : $"({condition}) AND {filter}") : condition;
}
