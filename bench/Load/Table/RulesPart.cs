using System.Diagnostics;
using Millrace.Bench.Compare;
using Millrace.Integration.Connect;
using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>
/// Measures a backlog from PostgreSQL with rules on its largest table, beside the same backlog without rules. The
/// journal has the whole backlog, and the time runs from the resumption until the target has the last commit.
/// </summary>
internal sealed class RulesPart(PrivatePostgres source, MillraceServer server)
{
    private const string Rate = "rows/s";
    private const int AccountsPerCommit = 9;

    private static readonly string[] Pseudonym =
        ["--pseudonym", "*_accounts.email:hmac", "--pseudonym-key", "${env:BENCH_PSEUDONYM_KEY}"];

    private readonly int _commits = Plan.Rows / 5 / (AccountsPerCommit + 1);
    private int _round;

    public static async Task RunAsync(Report report)
    {
        Environment.SetEnvironmentVariable("BENCH_PSEUDONYM_KEY", new string('k', 32));
        await using var clickHouse = await StoreTarget.StartAsync(new ClickHouseTarget());
        await using var source = await PrivatePostgres.StartAsync("max_wal_size=8GB synchronous_commit=off");
        await using var server = await MillraceServer.Start(
            "--set", "config.providers=env", "--set", "config.providers.env.param.allowlist.pattern=BENCH_.*");
        var part = new RulesPart(source, server);
        await part.CompareAsync(report, "a pseudonym and a cast to ClickHouse", "analytic",
            [.. Pseudonym, "--cast", "column *_accounts.balance to double"],
            name => Task.FromResult(new Target(clickHouse.UrlOf(), sql => clickHouse.QueryAsync(sql))));
        await part.CompareAsync(report, "a pseudonym to PostgreSQL", "relational", Pseudonym, async name =>
        {
            await source.CreateDatabaseAsync($"{name}_copy");
            return new Target(part.UrlOf($"{name}_copy"), sql => part.ScalarAsync($"{name}_copy", sql));
        });
    }

    /// <param name="kind">Begins the names of the two databases, pipelines and sets of tables.</param>
    private async Task CompareAsync(
        Report report, string subject, string kind, string[] rules, Func<string, Task<Target>> open)
    {
        var (ruled, plain) = ($"{kind}_ruled", $"{kind}_plain");
        var targets = new Dictionary<string, Target> { [ruled] = await open(ruled), [plain] = await open(plain) };
        await ReplicateAsync(ruled, targets[ruled], rules);
        await ReplicateAsync(plain, targets[plain], []);
        var results = report.Alternate(
            [ruled, plain], side => Task.Run(() => ApplyAsync(side, targets[side])).GetAwaiter().GetResult());
        var title = $"A backlog with {subject} beside one without, rows/s";
        report.Add(Row.Of(title, results, Rate) with { AtLeast = 0.8 });
        await Pipeline.CommandAsync(server, ["pipeline", "pause", ruled]);
        await Pipeline.CommandAsync(server, ["pipeline", "pause", plain]);
    }

    private async Task ReplicateAsync(string name, Target target, string[] rules)
    {
        await source.CreateDatabaseAsync(name);
        await Replica.RunAsync(source, name, $"""
            CREATE TABLE {name}_accounts (id int PRIMARY KEY, email text, balance numeric(12, 2), note text);
            INSERT INTO {name}_accounts SELECT n, 'user' || n || '@example.com', n / 100.0, repeat('b', 84)
            FROM generate_series(0, {_commits * AccountsPerCommit} - 1) n;
            CREATE TABLE {name}_events (id int PRIMARY KEY, at timestamptz DEFAULT now());
            """);
        await Pipeline.CommandAsync(server,
            ["replicate", UrlOf(name), target.Url, "--name", name, "--no-topics", "--compare", "off", .. rules]);
        await ApplyAsync(name, target);
    }

    private async Task<Figure[]> ApplyAsync(string name, Target target)
    {
        await Pipeline.CommandAsync(server, ["pipeline", "pause", name]);
        var first = ++_round * _commits;
        await Replica.RunAsync(source, name, $"""
            DO $$ BEGIN FOR n IN 0..{_commits - 1} LOOP
                UPDATE {name}_accounts SET balance = balance + 1
                WHERE id BETWEEN n * {AccountsPerCommit} AND (n + 1) * {AccountsPerCommit} - 1;
                INSERT INTO {name}_events VALUES ({first} + n);
                COMMIT;
            END LOOP; END $$
            """);
        var end = await source.EndAsync();
        await Replica.UntilAsync(source, name,
            $"confirmed_flush_lsn >= '{end}' FROM pg_replication_slots WHERE database = '{name}'");
        await Pipeline.CommandAsync(server, ["pipeline", "resume", name]);
        var began = Stopwatch.GetTimestamp();
        await UntilAsync($"{first + _commits - 1}", () => target.Query($"SELECT max(id) FROM {name}_events"));
        return [new Figure(Rate, _commits * (AccountsPerCommit + 1) / Stopwatch.GetElapsedTime(began).TotalSeconds)];
    }

    private static async Task UntilAsync(string expected, Func<Task<string>> read)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(10));
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        while (await read() != expected)
            await pace.WaitForNextTickAsync(timeout.Token);
    }

    private string UrlOf(string database) => Replica.UrlOf(source.Port, database);

    private async Task<string> ScalarAsync(string database, string sql) =>
        $"{await source.ScalarAsync<object>(database, sql)}";

    private sealed record Target(string Url, Func<string, Task<string>> Query);
}
