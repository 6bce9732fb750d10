using Millrace.Connect.Jdbc.Copies;
using Millrace.Connect.Verifying;
using Millrace.Pipelines.Verifying;

namespace Millrace.Connect.Jdbc.Checking;

/// <summary>
/// Reads a table without a key in two live databases. A row's values stand for its key, and how often it occurs
/// stands for its values. Only the buckets whose checksums differ are read. Single use.
/// </summary>
internal sealed class ChecksumBuckets(CheckedPair table, VerificationPass pass) : IRowLookup<RowContent, int>
{
    private const int RowsAtOnce = 200_000;

    public TableResult Result => table.Result;

    public string IdOf(RowContent key) => key.Digest;

    public string SubjectOf(RowContent key) => $"a row of table {Result.Name}, which has no key,";

    public string? DifferenceOf(int own, int copy) =>
        copy == own ? null : copy < own ? Comparison.Missing : Comparison.Extra;

    public async Task<List<RowPair<int>>> ReadAsync(IReadOnlyList<RowContent> keys, CancellationToken cancellation)
    {
        var all = await CountsAsync([.. keys.Select(row => row.Bucket).Distinct()], cancellation);
        return [.. keys.Select(row => all.GetValueOrDefault(row))];
    }

    public async Task CompareAsync(CancellationToken cancellation)
    {
        var sides = await Task.WhenAll(
            table.Source.BucketsAsync(cancellation), table.Target.BucketsAsync(cancellation));
        Result.Rows += sides[0].Values.Sum(bucket => bucket.Rows);
        await pass.RestAsync(cancellation);
        var differing = sides[0].Except(sides[1]).UnionBy(sides[1].Except(sides[0]), bucket => bucket.Key).ToList();
        var scans = 1 + (int)(differing.Sum(bucket => bucket.Value.Rows) / RowsAtOnce);
        using var rows = new RowLookups<RowContent, int>(pass.CatchUpAsync, maxShown: 3);
        foreach (var some in differing.Select(bucket => bucket.Key).Chunk(1 + (differing.Count / scans)))
        {
            foreach (var (row, counts) in await CountsAsync(some, cancellation))
                rows.Compare(this, row, counts);
            await rows.SettleAsync(cancellation);
        }
    }

    private async Task<Dictionary<RowContent, RowPair<int>>> CountsAsync(
        string[] buckets, CancellationToken cancellation)
    {
        var copies = await table.Target.CountsAsync(buckets, cancellation);
        var originals = await table.Source.CountsAsync(buckets, cancellation);
        await pass.RestAsync(cancellation);
        return originals.Keys.Union(copies.Keys).ToDictionary(
            row => row, row => new RowPair<int>(originals.GetValueOrDefault(row), copies.GetValueOrDefault(row)));
    }
}
