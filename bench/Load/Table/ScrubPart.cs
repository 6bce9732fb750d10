using System.Diagnostics;
using System.Globalization;
using Millrace.Base.Config;
using Millrace.Bench.Compare;
using Millrace.Bench.Scenarios;
using Millrace.Bench.Wire;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>
/// Measures producers on a node whose scrub never rests, beside one without a scrub. The node that waits for its turn
/// is frozen, so that its scrub does not slow the other.
/// </summary>
internal static class ScrubPart
{
    private const string Scrubbed = "MB/s scrubbed";
    private const long StoredBytes = 256 << 20;

    public static async Task RunAsync(Report report)
    {
        await using var scrubbing = await MillraceServer.Start("--set", "log.scrub.interval.ms=1000");
        await using var resting = await MillraceServer.Start("--set", "log.scrub.interval.ms=-1");
        using var with = Prepare(report, "with the scrub", scrubbing);
        using var without = Prepare(report, "without the scrub", resting);
        using var http = new HttpClient();
        var results = report.Alternate([with, without], side => side == with
            ? Measure(with, scrubbing, resting, http).GetAwaiter().GetResult()
            : Measure(without, resting, scrubbing, http).GetAwaiter().GetResult());
        Assert.True(results[0][Scrubbed].Min > 0, "The scrub did not run during a measurement.");
        const string title = "Generator, acks=all, during a scrub, beside Millrace without";
        report.Add(Row.Throughput(title, results) with { AtLeast = 0.95 });
        report.Add(Row.Of($"{title}, p99, ms", results, Results.P99));
        report.Note($"The scrub read {results[0][Scrubbed].Median:0.0} MB/s while producers were measured.");
    }

    private static Side Prepare(Report report, string name, MillraceServer server)
    {
        var side = new Side(name, Cluster.Endpoint(new HostPort("127.0.0.1", server.Port)), [server.Process.Id]);
        FetchScenario.Fill(side.Cluster, side.Cluster.CreateTopic("stored", 1, 1, []), Side.Large, StoredBytes);
        report.WarmUp($"Millrace {name}", side.Pids, Plan.WarmUp / 4, () =>
            side.Produce(Side.Load(Side.Small, 4, Side.All) with { Duration = TimeSpan.FromSeconds(1) }));
        return side;
    }

    private static async Task<Figure[]> Measure(Side side, MillraceServer server, MillraceServer other, HttpClient http)
    {
        await other.Process.Freeze();
        try
        {
            var before = await ScrubbedBytes(server, http);
            var watch = Stopwatch.StartNew();
            var figures = side.Produce(Side.Load(Side.Small, 4, Side.All));
            var bytes = await ScrubbedBytes(server, http) - before;
            return [.. figures, new(Scrubbed, bytes / 1e6 / watch.Elapsed.TotalSeconds)];
        }
        finally
        {
            other.Process.Thaw();
        }
    }

    private static async Task<double> ScrubbedBytes(MillraceServer server, HttpClient http)
    {
        var metrics = await http.GetStringAsync(
            new Uri($"http://{server.Http}/metrics"), TestContext.Current.CancellationToken);
        return metrics.Split('\n')
            .Where(line => line.StartsWith("millrace_scrub_bytes_total", StringComparison.Ordinal))
            .Sum(line => double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));
    }
}
