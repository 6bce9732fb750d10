using System.Diagnostics;
using Millrace.Bench.Compare;
using Millrace.Integration.Connect;
using Millrace.Load.Nexmark;
using Millrace.Shared;
using Npgsql;

namespace Millrace.Load.Table;

/// <summary>
/// Measures <c>millrace replicate</c> beside PostgreSQL's own subscription, between the same two servers. Each
/// measurement has databases of its own, and ends with a comparison of their rows.
/// </summary>
internal sealed class ReplicatePart(PrivatePostgres source, PrivatePostgres target, MillraceServer server)
{
    private const string Title = "replicate beside CREATE SUBSCRIPTION";
    private const string Copied = "copied rows/s";
    private const string Applied = "transactions/s";
    private const string Large = "rows/s of one transaction";
    private const string Memory = "peak MB";
    private const string Seconds = "s";
    private const int AccountsPerBranch = 100_000;

    /// <summary>pgbench's tables, with a key for the history, and one for the latency.</summary>
    private const string Tables = """
        CREATE TABLE pgbench_branches (bid int PRIMARY KEY, bbalance int, filler char(88));
        CREATE TABLE pgbench_tellers (tid int PRIMARY KEY, bid int, tbalance int, filler char(84));
        CREATE TABLE pgbench_accounts (aid int PRIMARY KEY, bid int, abalance int, filler char(84));
        CREATE TABLE pgbench_history (id bigserial PRIMARY KEY, tid int, bid int, aid int, delta int, mtime timestamp,
            filler char(22));
        CREATE TABLE ticks (id bigserial PRIMARY KEY, at timestamptz DEFAULT clock_timestamp())
        """;

    private const string Digest = "SELECT (SELECT count(*) || ' ' || coalesce(sum(hashtext(a::text)), 0) "
        + "FROM pgbench_accounts a) || ' ' || (SELECT coalesce(sum(hashtext(h::text)), 0) FROM pgbench_history h)";

    private int _databases;

    private static int Branches => Math.Max(1, Plan.Rows / AccountsPerBranch);

    public static async Task RunAsync(Report report)
    {
        const string Settings = "max_wal_size=8GB wal_retrieve_retry_interval=50ms";
        await using var source = await PrivatePostgres.StartAsync(Settings);
        await using var target = await PrivatePostgres.StartAsync(Settings);
        await using var server = await MillraceServer.Start();
        new ReplicatePart(source, target, server).Measure(report);
    }

    private static Figure[] Wait(Func<Task<Figure[]>> measure) => Task.Run(measure).GetAwaiter().GetResult();

    private static async Task<double> SecondsOfAsync(Func<Task> run)
    {
        var began = Stopwatch.GetTimestamp();
        await run();
        return Stopwatch.GetElapsedTime(began).TotalSeconds;
    }

    private void Measure(Report report)
    {
        var pipeline = new Pipeline(source, target, server) { Options = Plan.PipelineOptions };
        Replica[] sides = [pipeline, new Subscription(source, target)];
        report.WarmUp($"{pipeline}", [server.Process.Id], Plan.WarmUp, () => Wait(() => FollowAsync(pipeline, 1)));
        var results = report.Alternate(sides, side => Wait(() => FollowAsync(side, Branches)));
        report.Add(Row.Of($"{Title}, initial copy, rows/s", results, Copied) with { AtLeast = 0.7 });
        report.Add(Row.Of($"{Title}, catching up on pgbench, transactions/s", results, Applied) with { AtLeast = 1 });
        report.AddLatency($"{Title}, commit to visible at 1,000 transactions/s", results);
        report.Add(new Row("replicate, commit to visible, p50, ms", results[0][Results.P50], null)
        {
            ValueAtMost = 15,
        });

        var large = report.Alternate(sides, side => Wait(() => LargeAsync(side)), maxRounds: 1);
        report.Add(Row.Of($"{Title}, one transaction of {5 * Plan.Rows} rows, rows/s", large, Large));
        report.Add(new Row("replicate, memory during that transaction, MB", large[0][Memory], null)
        {
            ValueAtMost = 300,
        });

        var tables = Math.Max(10, Plan.Rows / 2000);
        AddGrowth($"{tables} tables beside a tenth", [(tables, 100), (tables / 10, 100)]);
        AddGrowth($"{Plan.Rows} rows beside a tenth", [(1, Plan.Rows), (1, Plan.Rows / 10)]);

        void AddGrowth(string title, (int Tables, int Rows)[] sizes)
        {
            var times = report.Alternate(sizes, it =>
                Wait(() => CopyAsync(pipeline, it.Tables, it.Rows)), maxRounds: 1);
            report.Add(Row.Of($"replicate, initial copy of {title}, s", times, Seconds) with { AtMost = 12 });
        }
    }

    private async Task<Figure[]> FollowAsync(Replica side, int branches)
    {
        var (rows, transactions) = (branches * AccountsPerBranch, Math.Max(1000, Plan.Rows / 10));
        var name = await CreateAsync($"""
            {Tables};
            INSERT INTO pgbench_branches SELECT n, 0 FROM generate_series(1, {branches}) n;
            INSERT INTO pgbench_tellers SELECT n, (n + 9) / 10, 0 FROM generate_series(1, {10 * branches}) n;
            INSERT INTO pgbench_accounts SELECT n, (n - 1) / {AccountsPerBranch} + 1, 0, ''
                FROM generate_series(1, {rows}) n
            """);
        var copy = await SecondsOfAsync(() => side.CopyAsync(name, Tables));

        // A topic's first record starts the sink again, which is no part of the steady state.
        await Replica.RunAsync(source, name, "INSERT INTO ticks DEFAULT VALUES");
        await PgbenchAsync(name, "", "-t", "1");
        await Replica.UntilAsync(target, name, "max(id) = 1 FROM pgbench_history");
        await side.SetEnabledAsync(name, false);
        await Replica.UntilAsync(source, name, "NOT bool_or(active) FROM pg_replication_slots");
        await PgbenchAsync(name, "", "-t", $"{transactions}");
        var catchUp = await SecondsOfAsync(async () =>
        {
            await side.SetEnabledAsync(name, true);
            await Replica.UntilAsync(target, name, $"max(id) > {transactions} FROM pgbench_history");
        });
        var delays = await DelaysAsync(name);
        await EndAsync(side, name, Digest);
        return
        [
            new(Copied, rows / copy), new(Applied, transactions / catchUp),
            new(Results.P50, delays[delays.Count / 2]), new(Results.P99, delays[delays.Count * 99 / 100]),
        ];
    }

    /// <summary>The milliseconds from each insert until a reader of the target sees it, in ascending order.</summary>
    private async Task<List<double>> DelaysAsync(string name)
    {
        var count = (int)(2000 * Plan.Duration.TotalSeconds);
        var writing = PgbenchAsync(name, "INSERT INTO ticks DEFAULT VALUES", "-f", "-", "-R", "1000", "-t", $"{count}");
        var delays = new List<double>();
        await using var connection = new NpgsqlConnection(target.ConnectionString(name));
        await connection.OpenAsync();
        await using var command = new NpgsqlCommand(
            "SELECT 1000 * date_part('epoch', clock_timestamp() - at) FROM ticks WHERE id > $1", connection);
        var last = new NpgsqlParameter<long>();
        command.Parameters.Add(last);
        for (var began = Stopwatch.GetTimestamp(); delays.Count < count && !writing.IsFaulted; Thread.Sleep(1))
        {
            Assert.True(Stopwatch.GetElapsedTime(began) < TimeSpan.FromMinutes(5), server.Errors);
            last.TypedValue = 1 + delays.Count;
            await using var reader = await command.ExecuteReaderAsync();
            while (await reader.ReadAsync())
                delays.Add(reader.GetDouble(0));
        }
        await writing;
        delays.Sort();
        return delays;
    }

    private async Task<Figure[]> LargeAsync(Replica side)
    {
        var rows = 5 * Plan.Rows;
        var name = await CreateAsync($"{Tables}; INSERT INTO pgbench_accounts VALUES (0)");
        await side.CopyAsync(name, Tables);
        var meter = new ProcessMeter(server.Process.Id);
        meter.ResetPeak();
        var seconds = await SecondsOfAsync(async () =>
        {
            await Replica.RunAsync(
                source, name, $"INSERT INTO pgbench_accounts SELECT n, 1, 0, '' FROM generate_series(1, {rows}) n");
            await Replica.UntilAsync(target, name, $"EXISTS (SELECT FROM pgbench_accounts WHERE aid = {rows})");
        });
        var peak = meter.PeakMegabytes;
        await EndAsync(side, name, Digest);
        return side is Pipeline ? [new(Large, rows / seconds), new(Memory, peak)] : [new(Large, rows / seconds)];
    }

    private async Task<Figure[]> CopyAsync(Pipeline pipeline, int tables, int rows)
    {
        var numbers = Enumerable.Range(0, tables).ToList();
        var name = await CreateAsync(string.Concat(numbers.Select(n =>
            $"CREATE TABLE t{n} (id int PRIMARY KEY, c text); "
            + $"INSERT INTO t{n} SELECT n, repeat('x', 90) FROM generate_series(1, {rows}) n; ")));
        var seconds = await SecondsOfAsync(() => pipeline.CopyAsync(name, ""));
        await EndAsync(pipeline, name,
            $"SELECT sum(id)::text FROM ({string.Join(" UNION ALL ", numbers.Select(n => $"TABLE t{n}"))}) t");
        return [new(Seconds, seconds)];
    }

    private async Task<string> CreateAsync(string contents)
    {
        var name = $"bench{++_databases}";
        await source.CreateDatabaseAsync(name);
        await target.CreateDatabaseAsync(name);
        await Replica.RunAsync(source, name, contents);
        await Replica.RunAsync(source, name, "VACUUM ANALYZE");
        return name;
    }

    private async Task EndAsync(Replica side, string name, string digest)
    {
        Assert.Equal(await source.ScalarAsync<string>(name, digest), await target.ScalarAsync<string>(name, digest));
        await side.DeleteAsync(name);
        await Replica.RunAsync(source, "postgres", $"DROP DATABASE {name} WITH (FORCE)");
        await Replica.RunAsync(target, "postgres", $"DROP DATABASE {name} WITH (FORCE)");
    }

    private Task<string> PgbenchAsync(string name, string script, params string[] options) => ChildProcess.Run(script,
        Path.Combine(PrivatePostgres.Binaries()!, "pgbench"),
        ["-n", "-M", "prepared", "-h", "127.0.0.1", "-p", $"{source.Port}", "-U", "postgres", .. options, name]);
}
