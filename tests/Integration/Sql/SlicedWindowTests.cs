using Millrace.Streams.Catalogs;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Integration.Sql;

/// <summary>
/// Which rows are late depends on the epochs, so no batch query can judge it. A view that shares slices must publish
/// and drop, in each epoch, what a view of the earlier rules does with a group for each window.
/// </summary>
public sealed class SlicedWindowTests
{
    private const string Stream = """
        CREATE STREAM e (x int, y int, n numeric, t timestamp, WATERMARK FOR t AS t - INTERVAL '1' SECOND)
            WITH (idle_timeout = 0)
        """;

    [Theory]
    [InlineData("x, window_start, count(*), sum(y), avg(y), min(y), max(y::text)", "x, window_start", "")]
    [InlineData("window_time, sum(n), avg(n), count(y) FILTER (WHERE x > 0)", "window_time", "GRACE PERIOD '3 s'")]
    [InlineData("window_end, x, window_start", "x, window_end, window_start", "")]
    public async Task LateRowsCountInTheirOpenWindows(string results, string groups, string grace)
    {
        var sql = $"{Stream}; CREATE MATERIALIZED VIEW v AS SELECT {results} FROM HOP(e, t, '2 s', '8 s') "
            + $"GROUP BY {groups} EMIT ON WINDOW CLOSE {grace}";
        var sliced = SimulatedView.CatalogOf(sql, CatalogEntry.SliceRules);
        Assert.Contains("slices", string.Concat(Explain.Lines(sliced.RelationOf(sliced.Entries["v"]).Plan!)),
            StringComparison.Ordinal);
        for (var seed = 0; seed < 4; seed++)
        {
            var expected = await EpochsAsync(SimulatedView.CatalogOf(sql, CatalogEntry.JoinOrderRules), seed);

            Assert.Equal(expected, await EpochsAsync(sliced, seed));
            Assert.Contains("behind the watermark", expected[^1], StringComparison.Ordinal);
        }
    }

    private static async Task<List<string>> EpochsAsync(Catalog catalog, int seed)
    {
        var random = new Random(seed);
        var topics = new MemoryTopics(random, maxFetch: 8);

        // The times begin before 1970, and have gaps that are longer than a window.
        for (var i = 0; i < 150; i++)
        {
            var halfSeconds = i - 40 + (i / 50 * 60) - (random.Next(3) == 0 ? random.Next(40) : 0);
            var time = i % 37 == 36 ? "null" : $"\"{Times.FormatTimestamp(halfSeconds * Times.Second / 2)}\"";
            var y = random.Next(4) == 0 ? "null" : $"{random.Next(-5, 20)}";
            var n = random.GetItems(["1", "2.50", "-0.125", "null"], 1)[0];
            topics.Add("e", 0, null, $$"""{"x":{{random.Next(3)}},"y":{{y}},"n":{{n}},"t":{{time}}}""");
        }
        using var view = new SimulatedView(catalog, topics, random, spills: seed == 0, null);
        var epochs = new List<string>();
        do
        {
            await view.EpochAsync(crashes: random.Next(5) == 0);
            epochs.Add(string.Join('\n', view.Rows.Concat(view.Dropped.Order(StringComparer.Ordinal))));
        }
        while (!view.IsCaughtUp);
        return epochs;
    }
}
