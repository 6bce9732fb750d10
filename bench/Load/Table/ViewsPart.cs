using System.Globalization;
using Millrace.Bench.Compare;
using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>
/// Measures views over a source, beside the release that BENCH_RELEASE names and beside PostgreSQL. Each measurement
/// has a new server, so that no other's views run meanwhile.
/// </summary>
internal static class ViewsPart
{
    private const int Views = 50, TransactionsPerSecond = 20, Changes = 60, WarmUpRounds = 3;

    private const string Fill = "CPU s to fill", Busy = "CPU ms per transaction", Idle = "% of a core when idle";
    private const string Disk = "MB of state and results", AllDisk = "MB in all";
    private const string One = "ms through one view", Three = "ms through three", Flush = "ms with FLUSH";

    private const string Spent = "CREATE MATERIALIZED VIEW spent AS "
        + "SELECT customer, sum(cents) AS cents, count(*) FROM orders GROUP BY customer";

    /// <summary>Long enough for an idle source's periodic work to occur.</summary>
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(10);

    private static readonly string[] Protocols = ["prepared", "simple"];

    public static async Task RunAsync(Report report)
    {
        await using var postgres = await PrivatePostgres.StartAsync("max_replication_slots=100");
        string[] programs = Environment.GetEnvironmentVariable("BENCH_RELEASE") is { Length: > 0 } release
            ? [MillraceServer.Program, release] : [MillraceServer.Program];
        var results = report.Alternate(programs, program => Wait(() => MeasureAsync(postgres, program)));
        var many = $"{Views} views beside 0.3.0";
        report.Add(Row.Of($"{many}, {Busy}", results, Busy) with { AtMost = 0.25 });
        report.Add(Row.Of($"{many}, {Fill}", results, Fill));
        report.Add(Row.Of($"{many}, {Disk}", results, Disk) with { AtMost = 0.25 });
        report.Add(Row.Of($"{many}, {AllDisk}", results, AllDisk));
        report.Add(Row.Of($"{many}, {Idle}", results, Idle) with { ValueAtMost = 2 });
        foreach (var latency in new[] { One, Three, Flush })
            report.Add(Row.Of($"A change beside 0.3.0, {latency}", results, latency));
        var ours = results[0];
        report.Add(new Row("A change through three layers of views beside one, ms", ours[Three], ours[One])
        {
            AtMost = 1.5,
        });
        report.Add(new Row("A change and FLUSH beside its latency, ms", ours[Flush], ours[One]));
        await CompareLookupsAsync(report, postgres);
    }

    private static T Wait<T>(Func<Task<T>> run) => Task.Run(run).GetAwaiter().GetResult();

    private static Figure Median(string name, IEnumerable<double> values) => new(name, Spread.Of(values).Median);

    /// <summary>Filters, aggregates and joins in turn, each for one shop.</summary>
    private static string QueryOf(int shop) => (shop % 3) switch
    {
        0 => $"SELECT id, customer, cents FROM orders WHERE shop = {shop}",
        1 => $"SELECT customer, sum(cents) AS cents FROM orders WHERE shop = {shop} GROUP BY customer",
        _ => "SELECT region, sum(cents) AS cents FROM orders JOIN customers c ON c.id = customer "
            + $"WHERE shop = {shop} GROUP BY region",
    };

    private static async Task<Figure[]> MeasureAsync(PrivatePostgres postgres, string program)
    {
        await using var server = new ViewServer(postgres, program);
        await server.StartAsync();
        Figure[] figures = [.. await MeasureLatencyAsync(server), .. await MeasureCpuAsync(server)];
        for (var shop = 0; shop < Views; shop++)
            Assert.Equal(await server.WriteAsync($"SELECT sum(cents) FROM ({QueryOf(shop)}) v"),
                await server.RunAsync($"SELECT sum(cents) FROM shop_{shop}"));
        await server.StopAsync();
        return [.. figures, new(Disk, server.Megabytes(IsOfViews)), new(AllDisk, server.Megabytes(_ => true))];

        static bool IsOfViews(string folder) => folder.Split('-', '_') is ["sql"] or ["shop", ..] or [_, "sql", ..];
    }

    private static async Task<Figure[]> MeasureLatencyAsync(ViewServer server)
    {
        const string Shallow = "UPDATE shallow SET n = n + 1", Deep = "UPDATE deep SET n = n + 1";
        (string View, string Input)[] layers = [("a1", "shallow"), ("b1", "deep"), ("b2", "b1"), ("b3", "b2")];
        foreach (var (view, input) in layers)
            await server.RunAsync(
                $"CREATE MATERIALIZED VIEW {view} AS SELECT id, sum(n) AS n FROM {input} GROUP BY id");
        await server.LatenciesAsync(Deep, "b3", Changes); // Lets the server compile the path.
        Figure[] figures =
        [
            Median(One, await server.LatenciesAsync(Shallow, "a1", Changes)),
            Median(Three, await server.LatenciesAsync(Deep, "b3", Changes)),
            Median(Flush, await server.TimeAsync(Shallow, () => server.RunAsync("FLUSH"), Changes / 3)),
        ];
        await server.RunAsync("DROP MATERIALIZED VIEW a1; DROP MATERIALIZED VIEW b1 CASCADE");
        return figures;
    }

    private static async Task<Figure[]> MeasureCpuAsync(ViewServer server)
    {
        var cancellation = TestContext.Current.CancellationToken;
        var transactions = (int)Math.Ceiling(Plan.Duration.TotalSeconds * TransactionsPerSecond);
        var fill = await CpuOfAsync(async () =>
        {
            for (var shop = 0; shop < Views; shop++)
                await server.RunAsync($"CREATE MATERIALIZED VIEW shop_{shop} AS {QueryOf(shop)}");
        });
        await WriteAsync();
        var busy = await CpuOfAsync(WriteAsync);
        await Task.Delay(IdleTime / 2, cancellation);
        var idle = await CpuOfAsync(() => Task.Delay(IdleTime, cancellation)) / IdleTime.TotalSeconds;
        return [new(Fill, fill), new(Busy, 1000 * busy / transactions), new(Idle, 100 * idle)];

        async Task<double> CpuOfAsync(Func<Task> run)
        {
            var before = server.CpuSeconds;
            await run();
            return server.CpuSeconds - before;
        }

        async Task WriteAsync()
        {
            using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1.0 / TransactionsPerSecond));
            for (var id = 1; id <= transactions && await timer.WaitForNextTickAsync(cancellation); id++)
                await server.WriteAsync($"UPDATE orders SET cents = cents + 1 WHERE id = {id}");
            await server.RunAsync("FLUSH");
        }
    }

    private static async Task CompareLookupsAsync(Report report, PrivatePostgres postgres)
    {
        await using var server = new ViewServer(postgres, MillraceServer.Program);
        await server.StartAsync();
        await server.RunAsync(Spent);
        await server.WriteAsync($"{Spent}; CREATE UNIQUE INDEX ON spent (customer); ANALYZE spent");
        for (var round = 0; round < WarmUpRounds; round++)
            LookUp(server.Url); // Lets the server compile the path.
        var results = report.Alternate([server.Url, server.SourceUrl], LookUp);
        foreach (var protocol in Protocols)
            report.Add(Row.Of($"Lookups by key beside PostgreSQL, {protocol}, per second", results, protocol) with
            {
                AtLeast = 0.5,
            });
    }

    private static Figure[] LookUp(string url) => Array.ConvertAll(Protocols, protocol =>
    {
        var output = Wait(() => ChildProcess.Run(
            $"\\set id random(1, {ViewServer.Customers})\nSELECT * FROM spent WHERE customer = :id;\n",
            Path.Combine(PrivatePostgres.Binaries()!, "pgbench"), "-n", "-f", "-", "-M", protocol, "-c", "4",
            "-T", $"{Math.Ceiling(Plan.Duration.TotalSeconds)}", url));
        var rate = output.Split("tps = ")[1].Split(' ')[0];
        return new Figure(protocol, double.Parse(rate, CultureInfo.InvariantCulture));
    });
}
