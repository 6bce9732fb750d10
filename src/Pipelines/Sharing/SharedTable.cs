using System.Runtime.CompilerServices;
using Millrace.Connect.Copying;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Sharing;

/// <summary>A table of a shared view, in the same ranges for both readers. Thread-safe.</summary>
/// <param name="jobs">The number of the target's jobs.</param>
internal sealed class SharedTable(IBlockView view, DescribedTable table, int jobs, BlockSpool spool)
{
    private readonly Lock _lock = new();
    private readonly ReaderNumbers _splits = new(1);
    private readonly HashSet<CopyReader> _declined = [];
    private List<(string? Condition, SharedRange Range)> _ranges = [];

    public DescribedTable Described => table;

    public async Task<IReadOnlyList<string?>> SplitAsync(CancellationToken cancellation) =>
        (await RangesAsync(cancellation)).ConvertAll(range => range.Condition);

    /// <summary>Keeps no more ranges for a reader.</summary>
    public void Decline(CopyReader reader)
    {
        lock (_lock)
        {
            _declined.Add(reader);
            _ranges.ForEach(it => it.Range.Decline(reader));
        }
    }

    /// <param name="condition">Only a range's condition, or null for all ranges, shares its rows.</param>
    public async IAsyncEnumerable<RowBlock> ReadAsync(
        ViewRequest request, string? condition, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var left = (await RangesAsync(cancellation))
            .Where(it => condition is null || it.Condition == condition).Select(it => it.Range).ToList();
        if (left.Count == 0)
        {
            Decline(request.Reader); // It filters the table, or reads only the keys that differ.
            await foreach (var block in view.ReadBlocksAsync(table.Table, condition, cancellation))
                yield return block;
        }
        while (left.Count > 0)
        {
            // The ranges that the spool could not keep come last, so that it has space for further ones sooner.
            var range = left.Find(it => !it.Excludes(request.Reader)) ?? left[0];
            left.Remove(range);
            await foreach (var block in range.ReadAsync(request.Reader, request.Skipped, cancellation))
                yield return block;
        }
    }

    private async Task<List<(string? Condition, SharedRange Range)>> RangesAsync(CancellationToken cancellation)
    {
        using var turn = await _splits.AcquireAsync(cancellation);
        if (_ranges.Count > 0)
            return _ranges;
        var conditions = await CopyRanges.OfAsync(view, table, jobs, cancellation);
        lock (_lock)
        {
            _ranges = [.. conditions.Select(condition => (condition, RangeOf(condition)))];
            foreach (var reader in _declined)
                _ranges.ForEach(it => it.Range.Decline(reader));
            return _ranges;
        }
    }

    private SharedRange RangeOf(string? condition) =>
        new(token => view.ReadBlocksAsync(table.Table, condition, token), spool);
}
