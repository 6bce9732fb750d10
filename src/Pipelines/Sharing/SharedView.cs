using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;

namespace Millrace.Pipelines.Sharing;

/// <summary>A <see cref="SharedCopy"/> as one of its readers sees it. It reads only tables that are described.
/// </summary>
internal sealed class SharedView(SharedCopy copy, IBlockView view, ViewRequest request) : DelegatingView(view)
{
    private IReadOnlyList<ViewTable> _tables = copy.Listed;

    /// <summary>The journal's end before the view was opened.</summary>
    public JournalPosition Before => copy.Before;

    /// <summary>The other reader's <see cref="AgreesAsync"/> does not change these.</summary>
    public override IReadOnlyList<ViewTable> Tables => _tables;

    private IBlockView Blocks { get; } = view;

    /// <summary>Says which tables the reader copies, by their full names.</summary>
    public void Choose(IEnumerable<string> tables) => copy.Choose(request.Reader, [.. tables]);

    public override async Task<bool> AgreesAsync(
        string? state, IReadOnlyCollection<string>? tables, CancellationToken cancellation)
    {
        var agrees = await copy.AgreesAsync(state, tables, cancellation);
        _tables = base.Tables;
        return agrees;
    }

    public override async Task<IReadOnlyList<DescribedTable>> DescribeAsync(
        IReadOnlyList<ViewTable> tables, CancellationToken cancellation) =>
        [.. (await copy.DescribeAsync(tables, cancellation)).Zip(tables, (it, table) => it with { Table = table })];

    /// <summary>The other reader may need all rows, so the whole table is described, and parts are not shared.
    /// </summary>
    public override async Task<ViewTable?> NarrowAsync(
        ViewTable table, IReadOnlyList<string> partitions, CancellationToken cancellation)
    {
        await copy.DescribeAsync([table], cancellation);
        return await base.NarrowAsync(table, partitions, cancellation);
    }

    public override Task<IReadOnlyList<string?>> SplitAsync(
        ViewTable table, int ranges, CancellationToken cancellation) => copy.TableOf(table).SplitAsync(cancellation);

    public override IAsyncEnumerable<IReadOnlyList<ChangeEntry>> ReadAsync(
        ViewTable table, string? condition, CancellationToken cancellation) =>
        table.IsPartial ? base.ReadAsync(table, condition, cancellation)
        : Blocks.ToEventsAsync(table, copy.TableOf(table).ReadAsync(request, condition, cancellation), cancellation);

    public override IAsyncEnumerable<ReadOnlyMemory<byte>> CopyAsync(
        ViewTable table, IReadOnlyList<string> columns, string? condition, CancellationToken cancellation) =>
        Blocks.ToLinesAsync(
            table, columns, copy.TableOf(table).ReadAsync(request, condition, cancellation), cancellation);

    public override Task<LogPosition> EndAsync(CancellationToken cancellation) => copy.EndAsync(cancellation);

    public override ValueTask DisposeAsync() => copy.LeaveAsync(request.Reader);
}
