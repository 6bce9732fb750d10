using System.Diagnostics;
using Millrace.Bench.Compare;
using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>
/// Measures the pause of <c>pipeline cutover --wait</c>, from the application's last write to the verdict. The target's
/// user is a plain owner, so the pause includes the activation of a foreign key.
/// </summary>
internal sealed class CutoverPart(PrivatePostgres source, PrivatePostgres target, MillraceServer server)
{
    private const string Pause = "s of pause", Comparison = "s of comparison";
    private const string Digest = "SELECT count(*) || ' ' || sum(id::bigint * n) FROM items";

    public static async Task RunAsync(Report report)
    {
        await using var source = await PrivatePostgres.StartAsync();
        await using var target = await PrivatePostgres.StartAsync();
        await using var server = await MillraceServer.Start();
        await Replica.RunAsync(source, "postgres", "CREATE ROLE loader");
        await Replica.RunAsync(target, "postgres", "CREATE ROLE loader LOGIN");
        var part = new CutoverPart(source, target, server);
        int[] sizes = [Plan.Rows, 10 * Plan.Rows];
        var results = report.Alternate(sizes, part.Measure, maxRounds: 1);
        foreach (var (rows, result) in sizes.Zip(results))
        {
            report.Add(new Row($"cutover of {rows} rows, comparison under writes, s", result[Comparison], null));
            report.Add(new Row($"cutover of {rows} rows, pause, s", result[Pause], null) { ValueAtMost = 10 });
        }
    }

    private Figure[] Measure(int rows) => Task.Run(() => MeasureAsync(rows)).GetAwaiter().GetResult();

    private async Task<Figure[]> MeasureAsync(int rows)
    {
        var name = $"cutover{rows}";
        await source.CreateDatabaseAsync(name);
        await Replica.RunAsync(target, "postgres", $"CREATE DATABASE {name} OWNER loader");
        await Replica.RunAsync(source, name, $"""
            ALTER DATABASE {name} OWNER TO loader; SET LOCAL ROLE loader;
            CREATE TABLE kinds (id serial PRIMARY KEY); INSERT INTO kinds DEFAULT VALUES;
            CREATE TABLE items AS SELECT generate_series(1, {rows}) id, 1 kind, 0 n;
            ALTER TABLE items ADD PRIMARY KEY (id), ADD FOREIGN KEY (kind) REFERENCES kinds; ANALYZE items
            """);
        var pipeline = new Pipeline(source, target, server) { Options = ["--no-topics"], TargetUser = "loader" };
        await pipeline.CopyAsync(name, "");

        var clock = Stopwatch.StartNew();
        await using var command =
            MillraceServer.Run("pipeline", "cutover", name, "--wait", "5m", "--http", server.Http);
        var verdict = command.Output.ReadLineAsync();
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        var random = new Random(1);
        while (!verdict.IsCompleted && !command.Errors.Contains("Stop the writers", StringComparison.Ordinal)
            && await pace.WaitForNextTickAsync())
            await Replica.RunAsync(source, name, $"UPDATE items SET n = n + 1 WHERE id = {random.Next(rows) + 1}");
        var stopped = clock.Elapsed;
        var output = await verdict;
        var pause = clock.Elapsed - stopped;

        output += await command.Output.ReadToEndAsync();
        Assert.True(await command.Exit(CancellationToken.None) == 0, output + command.Errors);
        Assert.Equal(await source.ScalarAsync<string>(name, Digest), await target.ScalarAsync<string>(name, Digest));
        await pipeline.DeleteAsync(name);
        return [new(Comparison, stopped.TotalSeconds), new(Pause, pause.TotalSeconds)];
    }
}
