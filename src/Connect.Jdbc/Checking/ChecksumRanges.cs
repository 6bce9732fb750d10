using Millrace.Connect.Jdbc.Copies;
using Millrace.Connect.Verifying;
using Millrace.Pipelines.Verifying;

namespace Millrace.Connect.Jdbc.Checking;

/// <summary>One table in both databases.</summary>
/// <param name="SortsAlike">Whether a range is likely to have the same keys in both. Only speed depends on it.</param>
internal sealed record CheckedPair(TableResult Result, CheckedTable Source, CheckedTable Target, bool SortsAlike);

/// <summary>
/// Reads a table in two live databases. Each computes a checksum for a range of keys, and only a range that differs
/// is read row by row. Owned by one task.
/// </summary>
internal sealed class ChecksumRanges(CheckedPair table, RowLookups<CheckedRow, CheckedRow?> rows, VerificationPass pass)
    : IRowLookup<CheckedRow, CheckedRow?>
{
    private const int RangeRows = 10_000;
    private const int KeysAtOnce = 500;
    private const int MaxSuspects = 20_000;

    public TableResult Result => table.Result;

    public string IdOf(CheckedRow key) => key.Id;

    public string SubjectOf(CheckedRow key) => $"key {string.Join(", ", key.Key)} of table {Result.Name}";

    public string? DifferenceOf(CheckedRow? own, CheckedRow? copy) =>
        Comparison.DifferenceOf(own, copy, table.Source.Differences);

    public async Task<List<RowPair<CheckedRow?>>> ReadAsync(
        IReadOnlyList<CheckedRow> keys, CancellationToken cancellation)
    {
        var pairs = new List<RowPair<CheckedRow?>>();
        foreach (var some in keys.Chunk(KeysAtOnce))
        {
            var wanted = Array.ConvertAll(some, row => row.Key);
            var copies = await table.Target.FindAsync(wanted, cancellation);
            var originals = await table.Source.FindAsync(wanted, cancellation);
            foreach (var row in some)
                pairs.Add(new(originals.GetValueOrDefault(row.Id), copies.GetValueOrDefault(row.Id)));
        }
        return pairs;
    }

    /// <summary>The ranges cover all keys of the target too, in whatever order it has them.</summary>
    public async Task CompareAsync(CancellationToken cancellation)
    {
        string[]? after = null;
        do
        {
            var range = new KeyRange(
                after, table.SortsAlike ? await table.Source.BoundAsync(after, RangeRows, cancellation) : null);
            await CompareAsync(range, seeksExtraRows: true, cancellation);
            after = range.UpTo;
        }
        while (after is not null);
    }

    /// <summary>Compares one range, of which neither database has many rows. Returns null after the last one.</summary>
    public async Task<SliceStart?> CompareSliceAsync(SliceStart start, CancellationToken cancellation)
    {
        var side = start.Stage == SliceStage.TargetKeys ? table.Target : table.Source;
        var after = start.After?.ToArray();
        var range = new KeyRange(after, await side.BoundAsync(after, start.Rows, cancellation));
        if (side == table.Target)
        {
            await CompareRowsAsync(range, ofSource: false, cancellation);
        }
        else if ((table.SortsAlike || range == default)
            && !await table.Target.HasMoreAsync(range, 2 * start.Rows, cancellation))
        {
            await CompareAsync(range, !start.IgnoresExtraRows, cancellation);
        }
        else
        {
            await CompareRowsAsync(range, ofSource: true, cancellation);
            start = start with { NeedsTargetKeys = true };
        }
        if (side == table.Target && start.IgnoresExtraRows)
            return null;
        return range.UpTo is not null ? start with { After = range.UpTo }
            : start is { Stage: SliceStage.Ranges, NeedsTargetKeys: true, IgnoresExtraRows: false }
                ? start.Begin(SliceStage.TargetKeys) : null;
    }

    private async Task CompareAsync(KeyRange range, bool seeksExtraRows, CancellationToken cancellation)
    {
        var sums = await Task.WhenAll(
            table.Source.ChecksumAsync(range, cancellation), table.Target.ChecksumAsync(range, cancellation));
        table.Result.Rows += sums[0].Rows;
        await pass.RestAsync(cancellation);
        if (sums[0] == sums[1])
            return;
        await CompareRowsAsync(range, ofSource: true, cancellation);
        if (seeksExtraRows)
            await CompareRowsAsync(range, ofSource: false, cancellation);
    }

    /// <summary>Looks one side's rows up in the other. Of the target's, only those without a match count.</summary>
    private async Task CompareRowsAsync(KeyRange range, bool ofSource, CancellationToken cancellation)
    {
        var (side, other) = ofSource ? (table.Source, table.Target) : (table.Target, table.Source);
        while (await side.PageAsync(range, KeysAtOnce, cancellation) is [.., var last] page)
        {
            var matches = await other.FindAsync(page.ConvertAll(row => row.Key), cancellation);
            foreach (var row in page)
            {
                var match = matches.GetValueOrDefault(row.Id);
                if (ofSource || match is null)
                    rows.Compare(this, row, ofSource ? new(row, match) : new(null, row));
            }
            await pass.RestAsync(cancellation);
            if (rows.Count >= MaxSuspects)
                await rows.SettleAsync(cancellation);
            if (page.Count < KeysAtOnce)
                return;
            range = range with { After = last.Key };
        }
    }
}
