using Millrace.Bench.Compare;
using Millrace.Integration.Connect;
using Millrace.Load.Nexmark;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>
/// Measures <c>replicate --no-topics</c> beside itself: over a distance, with a second target and at ten times the
/// size.
/// </summary>
internal sealed class ScalingPart(PrivatePostgres source, PrivatePostgres target, Report report)
{
    private const string Title = "replicate --no-topics";
    private const string Rate = "transactions/s", Seconds = "s", Memory = "peak MB";

    public static async Task RunAsync(Report report)
    {
        await using var source = await PrivatePostgres.StartAsync(SourceDatabase.Settings);
        await using var target = await PrivatePostgres.StartAsync(SourceDatabase.Settings);
        var part = new ScalingPart(source, target, report);
        if (Plan.Has("replicate-backlogs"))
            await part.MeasureBacklogsAsync();
        if (!Plan.Has("replicate-growth"))
            return;
        var tables = Math.Max(10, Plan.Rows / 2000);
        part.AddGrowth($"{tables} tables", [(tables, 100), (tables / 10, 100)]);
        part.AddGrowth($"{10 * Plan.Rows} rows", [(1, 10 * Plan.Rows), (1, Plan.Rows)]);
    }

    private async Task MeasureBacklogsAsync()
    {
        await using var server = await MillraceServer.Start();
        var workload = Workload.OfApplication(Plan.Rows / 5);
        await using var database = await SourceDatabase.CreateAsync(source, target, workload);
        var pipeline = new Pipeline(source, target, server) { Options = [Pipeline.NoTopics] };
        await database.CopyAsync(pipeline);
        await database.CatchUpAsync(pipeline); // Lets the server compile the path.
        await MeasureSecondTargetAsync(database, pipeline, server);
        await database.EndAsync(pipeline);
        MeasureDistance(database, server, Pipeline.NoTopics);
        MeasureDistance(database, server);
        MeasureSessions(database, server);
    }

    private void MeasureDistance(SourceDatabase database, MillraceServer server, params string[] options)
    {
        int[] roundTripsMs = [20, 0];
        var pipeline = new Pipeline(source, target, server) { Options = options };
        var results = report.Alternate(roundTripsMs, ms => Report.Wait(async () =>
        {
            using var toSource = new DelayedPort(source.Port, TimeSpan.FromMilliseconds(ms));
            using var toTarget = new DelayedPort(target.Port, TimeSpan.FromMilliseconds(ms));
            var distant = new Pipeline(source, target, server)
            {
                Options = options,
                Ports = (toSource.Port, toTarget.Port),
            };
            await database.CopyAsync(distant);
            var seconds = await database.CatchUpAsync(distant);
            await database.EndAsync(distant);
            return [new(Rate, SourceDatabase.Transactions / seconds)];
        }));
        report.Add(Row.Of($"{pipeline}, backlog with round trips of 20 ms beside none, {Rate}", results, Rate) with
        {
            AtLeast = 0.7,
        });
    }

    private void MeasureSessions(SourceDatabase database, MillraceServer server)
    {
        int[] sessions = [4, 1];
        var results = report.Alternate(sessions, count => Report.Wait(async () =>
        {
            using var toTarget = new DelayedPort(target.Port, TimeSpan.FromMilliseconds(20));
            var distant = new Pipeline(source, target, server)
            {
                Options = [Pipeline.NoTopics, "--apply-sessions", $"{count}"],
                Ports = (source.Port, toTarget.Port),
            };
            await database.CopyAsync(distant);
            var seconds = await database.CatchUpAsync(distant);
            await database.EndAsync(distant);
            return [new(Rate, SourceDatabase.Transactions / seconds)];
        }));
        report.Add(Row.Of($"backlog with round trips of 20 ms, four sessions beside one, {Rate}", results, Rate));
    }

    /// <summary>The second target first works. Then it waits for a lock, so it takes no CPU time and falls behind.
    /// </summary>
    private async Task MeasureSecondTargetAsync(SourceDatabase database, Pipeline pipeline, MillraceServer server)
    {
        const string Second = "second";
        var alone = await database.CatchUpAsync(pipeline);
        await Replica.RunAsync(target, "postgres", $"CREATE DATABASE {Second}");
        await Pipeline.CommandAsync(server, "replicate", Replica.UrlOf(source.Port, database.Name),
            Replica.UrlOf(target.Port, Second), "--name", Second, Pipeline.NoTopics);
        Assert.Equal(1, await source.ScalarAsync<long>("postgres", "SELECT count(*) FROM pg_replication_slots"));
        Add("works", await database.CatchUpAsync(pipeline));
        await Replica.UntilAsync(target, Second, $"max(id) >= {await database.TickAsync()} FROM ticks");
        await using (await target.HoldAsync(Second, "BEGIN; LOCK TABLE orders"))
            Add("stands still", await database.CatchUpAsync(pipeline));
        await Pipeline.CommandAsync(server, "pipeline", "delete", Second);

        void Add(string state, double seconds) => report.Add(new Row(
            $"{Title}, backlog with a second target that {state} beside none, {Rate}",
            Spread.Of([SourceDatabase.Transactions / seconds]), Spread.Of([SourceDatabase.Transactions / alone])));
    }

    private void AddGrowth(string size, (int Tables, int Rows)[] sizes)
    {
        var results = report.Alternate(sizes, it => Report.Wait(() => CopyAsync(it.Tables, it.Rows)), maxRounds: 1);
        report.Add(Row.Of($"{Title}, first copy of {size} beside a tenth, s", results, Seconds) with { AtMost = 12 });
        report.Add(Row.Of($"{Title}, first copy of {size} beside a tenth, {Memory}", results, Memory));
    }

    private async Task<Figure[]> CopyAsync(int tables, int rows)
    {
        var names = Enumerable.Range(0, tables).Select(number => $"t{number}").ToList();
        var workload = new Workload(
            "growth",
            string.Concat(names.Select(name => $"CREATE TABLE {name} (id int PRIMARY KEY, c text);")),
            string.Concat(names.Select(
                name => $"INSERT INTO {name} SELECT n, repeat('x', 90) FROM generate_series(1, {rows}) n;")),
            Transaction: "", names);
        await using var server = await MillraceServer.Start();
        await using var database = await SourceDatabase.CreateAsync(source, target, workload);
        var pipeline = new Pipeline(source, target, server) { Options = [Pipeline.NoTopics] };
        var seconds = await database.CopyAsync(pipeline);
        var peak = new ProcessMeter(server.Process.Id).PeakMegabytes;
        await database.EndAsync(pipeline);
        return [new(Seconds, seconds), new(Memory, peak)];
    }
}
