using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Integration.Connect;
using Millrace.Integration.Faults;
using Millrace.Shared;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;

namespace Millrace.Integration.Sql.Tpc;

/// <summary>
/// The time from the commit of one changed order in PostgreSQL until a view of TPC-H has committed it, beside
/// REFRESH MATERIALIZED VIEW of the same query. One view runs at a time. <c>./dev bench-views</c> runs this.
/// </summary>
public sealed class RefreshBenchmark(Servers servers)
{
    private const int Refreshes = 3, WarmUpOrders = 3, Orders = 10;

    [Fact(Explicit = true)]
    public async Task OneChangedOrder()
    {
        servers.Require();
        await using var database = await TpcDatabase.LoadAsync(servers.Postgres, "h");
        await using var captured = new CapturedTpc(servers.Postgres, database);
        await captured.StartAsync();
        var ratios = new List<double>();
        FaultRun.Report("| Query | REFRESH, ms | Commit to view, ms | Ratio |");
        foreach (var query in database.Queries)
        {
            if (!query.Sql.Contains("orders", StringComparison.Ordinal)
                && !query.Sql.Contains("lineitem", StringComparison.Ordinal))
            {
                FaultRun.Report($"| {query.Name} | reads no orders | | |");
                continue;
            }
            var definition = await QueryRows.CreateViewAsync(database.Connection, query);
            await captured.RunAsync(definition);
            var latency = Median(await LatenciesAsync(database, captured, query));
            await database.RunAsync(definition);
            var refresh = Median(await RefreshesAsync(database, query));
            Assert.Equal(await QueryRows.ReadAsync(database.Connection, $"TABLE {query.Name}"),
                await captured.RunAsync($"TABLE {query.Name}"));
            await captured.RunAsync($"DROP MATERIALIZED VIEW {query.Name}");
            ratios.Add(refresh / latency);
            FaultRun.Report($"| {query.Name} | {refresh:F1} | {latency:F1} | {ratios[^1]:F1} |");
        }
        FaultRun.Report($"The geometric mean of {ratios.Count} ratios is {Math.Exp(ratios.Average(Math.Log)):F1}.");
    }

    private static double Median(List<double> values) => values.Order().ElementAt(values.Count / 2);

    private static async Task<List<double>> RefreshesAsync(TpcDatabase database, TpcQuery query)
    {
        var times = new List<double>();
        while (times.Count < Refreshes)
        {
            var began = Stopwatch.GetTimestamp();
            await database.RunAsync($"REFRESH MATERIALIZED VIEW {query.Name}");
            times.Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
        }
        return times;
    }

    /// <summary>
    /// Deletes orders with their lines, and inserts them again. Most orders do not change a query's result, so the
    /// clock stops at the view's changelog, which commits in one transaction with the result.
    /// </summary>
    private static async Task<List<double>> LatenciesAsync(TpcDatabase database, CapturedTpc captured, TpcQuery query)
    {
        using var deadline = ChildProcess.Deadline();
        using var router = new RequestRouter(new ClientSettings(captured.Server.Bootstrap));
        var changelog = await ChangelogOfAsync(captured, query.Name);
        var keys = await QueryRows.ReadAsync(database.Connection,
            $"SELECT o_orderkey FROM orders ORDER BY md5('{query.Name}' || o_orderkey) LIMIT {WarmUpOrders + Orders}");
        var times = new List<double>();
        foreach (var key in keys)
        {
            await database.RunAsync($"""
                DROP TABLE IF EXISTS one_order, its_lines;
                CREATE TEMPORARY TABLE one_order AS SELECT * FROM orders WHERE o_orderkey = {key};
                CREATE TEMPORARY TABLE its_lines AS SELECT * FROM lineitem WHERE l_orderkey = {key}
                """);
            await TimeAsync(
                $"DELETE FROM lineitem WHERE l_orderkey = {key}; DELETE FROM orders WHERE o_orderkey = {key}");
            await TimeAsync("INSERT INTO orders TABLE one_order; INSERT INTO lineitem TABLE its_lines");
        }
        return times[(2 * WarmUpOrders)..];

        async Task TimeAsync(string change)
        {
            using var fetches = new PartitionFetches(router, IsolationLevel.ReadCommitted);
            var end = await router.AwaitEndAsync(changelog, deadline.Token);
            fetches.Add(changelog, new() { [0] = new OffsetRange(end, null) });
            var arrival = ArrivalAsync(fetches, deadline.Token);
            await database.RunAsync(change);
            var committed = Stopwatch.GetTimestamp();
            times.Add(Stopwatch.GetElapsedTime(committed, await arrival).TotalMilliseconds);
            await captured.RunAsync("FLUSH");
        }
    }

    private static async Task<long> ArrivalAsync(PartitionFetches fetches, CancellationToken cancellation)
    {
        while (true)
        {
            if ((await fetches.NextAsync(cancellation) ?? []).Any(data => data.Records.Any()))
                return Stopwatch.GetTimestamp();
        }
    }

    private static async Task<string> ChangelogOfAsync(CapturedTpc captured, string view)
    {
        var entries = await SqlClient.ReadAsync(captured.Server.Bootstrap, CatalogTopic.Name);
        var entry = entries.Last(record => Encoding.UTF8.GetString(record.Key!) == view);
        return JsonSerializer.Deserialize<CatalogEntry>(entry.Value, JsonSerializerOptions.Web)!.Changelog;
    }
}
