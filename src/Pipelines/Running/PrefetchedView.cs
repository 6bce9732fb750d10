using Millrace.Connect.Copying;
using Millrace.Connect.Journal;

namespace Millrace.Pipelines.Running;

/// <summary>
/// A view with the rows of some tables in memory. A target writes them while its DDL locks readers out, so the limits
/// bound both the memory and that wait. Filled by one task, before any read.
/// </summary>
/// <param name="paced">The same view at the copy's rate, which applies only while the target holds no lock.</param>
internal sealed class PrefetchedView(ISourceSnapshot whole, ISourceSnapshot paced, RunProgress progress)
    : DelegatingView(whole)
{
    public const int MaxRows = 200_000;
    private const long MaxBytes = 64 << 20;

    private readonly Dictionary<(string Table, string? Parts), List<IReadOnlyList<ChangeEntry>>> _tables = [];
    private long _rows, _bytes;

    public override bool RunsQueries => false;

    public override bool CanCopy(ViewTable table) => false;

    public bool Has(ViewTable table) => _tables.ContainsKey(KeyOf(table));

    /// <summary>Returns false if the limits are exceeded.</summary>
    /// <param name="between">The journal's entries up to the view, which the same transaction writes.</param>
    public async Task<bool> TryFillAsync(
        IReadOnlyList<ViewTable> tables, IAsyncEnumerable<List<JournalEntry>> between, CancellationToken cancellation)
    {
        if (tables.Sum(table => table.EstimatedRows) > MaxRows)
            return false;
        await foreach (var entries in between.WithCancellation(cancellation))
        {
            if (!TryCount(entries.OfType<ChangeEntry>()))
                return false;
        }
        await DescribeAsync(tables, cancellation);
        foreach (var table in tables)
        {
            var batches = _tables[KeyOf(table)] = [];
            await foreach (var batch in paced.ReadAsync(table, null, cancellation))
            {
                if (!TryCount(batch))
                    return false;
                batches.Add(batch);
                progress.Await("the source to send the rows of a migration");
            }
        }
        return true;
    }

    public override Task<IReadOnlyList<string?>> SplitAsync(
        ViewTable table, int ranges, CancellationToken cancellation) => Task.FromResult<IReadOnlyList<string?>>([null]);

    /// <summary>Only the source can apply a row filter. Its table is known to be within the limits.</summary>
    public override IAsyncEnumerable<IReadOnlyList<ChangeEntry>> ReadAsync(
        ViewTable table, string? condition, CancellationToken cancellation) => condition is null
        ? _tables[KeyOf(table)].ToAsyncEnumerable()
        : base.ReadAsync(table, condition, cancellation);

    private static (string, string?) KeyOf(ViewTable table) =>
        (table.Names.FullName, table.Parts is { } parts ? string.Join('\n', parts) : null);

    private bool TryCount(IEnumerable<ChangeEntry> changes)
    {
        foreach (var change in changes)
            (_rows, _bytes) = (_rows + 1, _bytes + change.Bytes);
        return _rows <= MaxRows && _bytes <= MaxBytes;
    }
}
