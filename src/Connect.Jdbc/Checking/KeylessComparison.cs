using Millrace.Connect.Jdbc.Copies;
using Millrace.Connect.Verifying;
using Millrace.Pipelines.Verifying;

namespace Millrace.Connect.Jdbc.Checking;

/// <summary>
/// Compares a table without a key in two live databases. A row's values stand for its key, and how often it occurs
/// stands for its values. Only the buckets whose checksums differ are read. Single use.
/// </summary>
internal sealed class KeylessComparison(CheckedPair table, VerificationPass pass)
{
    private const int RowsAtOnce = 200_000;

    public async Task RunAsync(CancellationToken cancellation)
    {
        var sides = await Task.WhenAll(
            table.Source.BucketsAsync(cancellation), table.Target.BucketsAsync(cancellation));
        table.Result.Rows += sides[0].Values.Sum(bucket => bucket.Rows);
        await pass.RestAsync(cancellation);
        var differing = sides[0].Except(sides[1]).UnionBy(sides[1].Except(sides[0]), bucket => bucket.Key).ToList();
        var scans = 1 + (int)(differing.Sum(bucket => bucket.Value.Rows) / RowsAtOnce);
        foreach (var some in differing.Select(bucket => bucket.Key).Chunk(1 + (differing.Count / scans)))
            await CompareRowsAsync(some, cancellation);
    }

    private async Task CompareRowsAsync(string[] buckets, CancellationToken cancellation)
    {
        var comparison = new Comparison(RecheckAsync) { SteadyRounds = 2, MaxShown = 3 };
        foreach (var (row, counts) in await CountsAsync(buckets, cancellation))
        {
            if (counts.Own != counts.Copy)
                comparison.Add(new SuspectRow(table.Result, row) { Counts = counts });
        }
        await comparison.SettleAsync(cancellation);
    }

    /// <summary>The target is right if it has the source's count from before the wait, or that from after it.</summary>
    private async Task RecheckAsync(IReadOnlyList<Suspect> suspects, CancellationToken cancellation)
    {
        await pass.CatchUpAsync(cancellation);
        var rows = suspects.Cast<SuspectRow>().ToList();
        var all = await CountsAsync([.. rows.Select(row => row.Content.Bucket).Distinct()], cancellation);
        foreach (var row in rows)
        {
            var (own, copy) = all.GetValueOrDefault(row.Content);
            row.Difference = copy == own || copy == row.Counts.Own ? null
                : copy < own ? Comparison.Missing : Comparison.Extra;
            row.HasChanged = (own, copy) != row.Counts;
            row.Counts = (own, copy);
        }
    }

    private async Task<Dictionary<RowContent, (int Own, int Copy)>> CountsAsync(
        string[] buckets, CancellationToken cancellation)
    {
        var copies = await table.Target.CountsAsync(buckets, cancellation);
        var originals = await table.Source.CountsAsync(buckets, cancellation);
        await pass.RestAsync(cancellation);
        return originals.Keys.Union(copies.Keys)
            .ToDictionary(row => row, row => (originals.GetValueOrDefault(row), copies.GetValueOrDefault(row)));
    }

    private sealed class SuspectRow(TableResult result, RowContent content)
        : Suspect(result, content.Digest, $"a row of table {result.Name}, which has no key,")
    {
        public RowContent Content => content;

        public (int Own, int Copy) Counts { get; set; }
    }
}
