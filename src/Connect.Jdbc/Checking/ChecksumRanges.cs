using Millrace.Connect.Jdbc.Copies;
using Millrace.Connect.Verifying;
using Millrace.Pipelines.Verifying;

namespace Millrace.Connect.Jdbc.Checking;

/// <summary>One table in both databases.</summary>
/// <param name="SortsAlike">Whether a range is likely to have the same keys in both. Only speed depends on it.</param>
internal sealed record CheckedPair(TableResult Result, CheckedTable Source, CheckedTable Target, bool SortsAlike);

/// <summary>
/// Finds suspects in two live databases. Each computes a checksum for a range of keys, and only a range that differs
/// is read row by row. Owned by one task.
/// </summary>
internal sealed class ChecksumRanges(VerificationPass pass)
{
    private const int RangeRows = 10_000;
    private const int KeysAtOnce = 500;
    private const int MaxSuspects = 20_000;

    /// <summary>One round could be misled by a value that has changed and changed back.</summary>
    private Comparison Comparison => field ??= new(RecheckAsync) { SteadyRounds = 2 };

    public Task SettleAsync(CancellationToken cancellation) => Comparison.SettleAsync(cancellation);

    /// <summary>The ranges cover all keys of the target too, in whatever order it has them.</summary>
    public async Task CompareAsync(CheckedPair table, CancellationToken cancellation)
    {
        string[]? after = null;
        do
        {
            var range = new KeyRange(
                after, table.SortsAlike ? await table.Source.BoundAsync(after, RangeRows, cancellation) : null);
            var sums = await Task.WhenAll(
                table.Source.ChecksumAsync(range, cancellation), table.Target.ChecksumAsync(range, cancellation));
            table.Result.Rows += sums[0].Rows;
            await pass.RestAsync(cancellation);
            if (sums[0] != sums[1])
            {
                await CompareRowsAsync(table, range, ofSource: true, cancellation);
                await CompareRowsAsync(table, range, ofSource: false, cancellation);
            }
            after = range.UpTo;
        }
        while (after is not null);
    }

    private static string? DifferenceOf(CheckedPair table, CheckedRow? own, CheckedRow? copy) => (own, copy) switch
    {
        (null, null) => null,
        (null, _) => Comparison.Extra,
        (_, null) => Comparison.Missing,
        _ => Comparison.DifferenceIn(table.Source.Differences(own, copy)),
    };

    /// <summary>Looks one side's rows up in the other. Of the target's, only those without a match count.</summary>
    private async Task CompareRowsAsync(
        CheckedPair table, KeyRange range, bool ofSource, CancellationToken cancellation)
    {
        var (side, other) = ofSource ? (table.Source, table.Target) : (table.Target, table.Source);
        while (await side.PageAsync(range, KeysAtOnce, cancellation) is [.., var last] page)
        {
            var matches = await other.FindAsync(page.ConvertAll(row => row.Key), cancellation);
            foreach (var row in page)
            {
                var match = matches.GetValueOrDefault(row.Id);
                if (match is null || (ofSource && side.Differences(row, match).Any()))
                    Comparison.Add(new SuspectRow(table, row) { Rows = ofSource ? (row, match) : (null, row) });
            }
            await pass.RestAsync(cancellation);
            if (Comparison.Count >= MaxSuspects)
                await SettleAsync(cancellation);
            if (page.Count < KeysAtOnce)
                return;
            range = range with { After = last.Key };
        }
    }

    /// <summary>The target is right if it has the source's row from before the wait, or that from after it.</summary>
    private async Task RecheckAsync(IReadOnlyList<Suspect> suspects, CancellationToken cancellation)
    {
        await pass.CatchUpAsync(cancellation);
        var byTable = suspects.Cast<SuspectRow>().GroupBy(row => row.Table);
        foreach (var some in byTable.SelectMany(rows => rows.Chunk(KeysAtOnce)))
        {
            var (table, keys) = (some[0].Pair, Array.ConvertAll(some, row => row.Key));
            var copies = await table.Target.FindAsync(keys, cancellation);
            var originals = await table.Source.FindAsync(keys, cancellation);
            foreach (var row in some)
            {
                var (own, copy) = (originals.GetValueOrDefault(row.Id), copies.GetValueOrDefault(row.Id));
                var hasEarlierRow = DifferenceOf(table, row.Rows.Own, copy) is null;
                row.Difference = hasEarlierRow ? null : DifferenceOf(table, own, copy);
                row.HasChanged = own?.Checksum != row.Rows.Own?.Checksum || copy?.Checksum != row.Rows.Copy?.Checksum;
                row.Rows = (own, copy);
            }
        }
    }

    private sealed class SuspectRow(CheckedPair pair, CheckedRow row)
        : Suspect(pair.Result, row.Id, $"key {string.Join(", ", row.Key)} of table {pair.Result.Name}")
    {
        public CheckedPair Pair => pair;

        public string[] Key => row.Key;

        /// <summary>As they were last read; null where there is none.</summary>
        public (CheckedRow? Own, CheckedRow? Copy) Rows { get; set; }
    }
}
