using System.Diagnostics;
using Millrace.Bench.Compare;
using Millrace.Integration.Connect;
using Millrace.Integration.Sinks;
using Millrace.Integration.Sinks.Stores;
using Millrace.Load.Nexmark;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>
/// Measures a pipeline's first copy from PostgreSQL beside its store's own bulk load of the same rows, which are
/// prepared in memory. The copy's time is that of <c>millrace replicate</c>, less the same time for one row.
/// </summary>
internal sealed class TargetsPart(StoreLoad load, StoreTarget target, PrivatePostgres source, MillraceServer server)
{
    private const string Rate = "rows/s", Memory = "peak MB";
    private const string Copy = "the copy", Bulk = "the bulk load";

    private int _runs;

    public static async Task RunAsync(Report report, StoreLoad load)
    {
        await using var target = (StoreTarget)await load.StartTargetAsync();
        await using var source = await PrivatePostgres.StartAsync("max_wal_size=8GB");
        await using var server = await MillraceServer.Start();
        await new TargetsPart(load, target, source, server).MeasureAsync(report);
    }

    private async Task MeasureAsync(Report report)
    {
        await CopyAsync(load.Rows);
        await BulkLoadAsync();
        var (startUp, _) = await CopyAsync(1);
        var results = report.Alternate([Copy, Bulk], side => Task.Run(() => RoundAsync(side)).GetAwaiter().GetResult());
        report.Add(Row.Of($"First copy to {load.Title}, rows/s", results, Rate) with { AtLeast = 0.7 });

        var (time, peak) = await CopyAsync(10 * load.Rows);
        var larger = $"First copy of {10 * load.Rows} rows to {load.Title.Split(' ')[0]} beside a tenth";
        Results[] sizes = [new([RateOf(10 * load.Rows, time - startUp), peak]), results[0]];
        report.Add(Row.Of($"{larger}, rows/s", sizes, Rate));
        report.Add(Row.Of($"{larger}, peak MB", sizes, Memory) with { ValueAtMost = 400 });

        async Task<Figure[]> RoundAsync(string side)
        {
            if (side == Bulk)
                return [RateOf(load.Rows, await BulkLoadAsync())];
            var copy = await CopyAsync(load.Rows);
            return [RateOf(load.Rows, copy.Time - startUp), copy.Peak];
        }

        static Figure RateOf(int rows, TimeSpan time) => new(Rate, rows / time.TotalSeconds);
    }

    private Task<TimeSpan> BulkLoadAsync()
    {
        var first = ++_runs * load.Rows;
        return load.BulkLoadAsync(target, "orders", [.. Enumerable.Range(first, load.Rows).Select(n => new ContractRow(
            $"order-{n:D9}", n, $"customer {n % 9973}", $"{n} {new string('b', 100)}", $"customer {n % 9973}"))]);
    }

    private async Task<(TimeSpan Time, Figure Peak)> CopyAsync(int rows)
    {
        var name = $"orders{++_runs}";
        await source.CreateDatabaseAsync(name);
        await Replica.RunAsync(source, name, $"""
            CREATE TABLE {name} AS SELECT 'order-' || lpad(n::text, 9, '0') COLLATE "C" AS id, n::bigint AS seq,
                'customer ' || n % 9973 AS name, n || ' ' || repeat('b', 100) AS body, 'customer ' || n % 9973 AS odd
            FROM generate_series(1, {rows}) n;
            ALTER TABLE {name} ADD PRIMARY KEY (id)
            """);
        var meter = new ProcessMeter(server.Process.Id);
        meter.ResetPeak();
        var began = Stopwatch.GetTimestamp();
        await Pipeline.CommandAsync(server,
            "replicate", $"postgresql://postgres@127.0.0.1:{source.Port}/{name}", load.UrlOf(target), "--no-topics");
        var result = (Stopwatch.GetElapsedTime(began), new Figure(Memory, meter.PeakMegabytes));
        await Pipeline.CommandAsync(server, "pipeline", "delete", name);
        Assert.Equal(rows, await load.CountAsync(target, name));
        await Replica.RunAsync(source, "postgres", $"DROP DATABASE {name} WITH (FORCE)");
        return result;
    }
}
