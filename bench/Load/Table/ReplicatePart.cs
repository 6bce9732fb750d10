using Millrace.Bench.Compare;
using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>
/// Measures <c>millrace replicate</c>, without and with the tables' topics, beside PostgreSQL's own subscription
/// between the same two servers. Each measurement ends with a comparison of the rows.
/// </summary>
internal sealed class ReplicatePart(
    PrivatePostgres source, PrivatePostgres target, MillraceServer server, Report report)
{
    private const string Copied = "first copy, rows/s", Applied = "backlog, transactions/s", Large = "rows/s";

    private readonly Replica[] _sides =
    [
        new Pipeline(source, target, server) { Options = [Pipeline.NoTopics] }, new Pipeline(source, target, server),
        new Subscription(source, target),
    ];

    public static async Task RunAsync(Report report)
    {
        await using var source = await PrivatePostgres.StartAsync(SourceDatabase.Settings);
        await using var target = await PrivatePostgres.StartAsync(SourceDatabase.Settings);
        await using var server = await MillraceServer.Start();
        var part = new ReplicatePart(source, target, server, report);
        await part.WarmUpAsync();
        if (Plan.Has("replicate") || Plan.Has("replicate-application"))
            await part.MeasureAsync(Workload.OfApplication(Plan.Rows), copyGoals: (1.3, 0.9), measuresLatency: true);
        if (Plan.Has("replicate"))
            await part.MeasureAsync(Workload.OfPgbench(Plan.Rows), copyGoals: (0.9, 0.5), measuresLatency: false);
    }

    public static async Task RunLargeAsync(Report report)
    {
        await using var source = await PrivatePostgres.StartAsync(SourceDatabase.Settings);
        await using var target = await PrivatePostgres.StartAsync(SourceDatabase.Settings);
        await using var server = await MillraceServer.Start();
        var part = new ReplicatePart(source, target, server, report);
        await part.WarmUpAsync();
        part.MeasureLarge();
    }

    private async Task WarmUpAsync()
    {
        // Fills the target's 1 GB of buffers once, or the first side alone would pay for their page faults.
        await Replica.RunAsync(target, "postgres", "CREATE UNLOGGED TABLE warm (n int) WITH (fillfactor = 10); "
            + "INSERT INTO warm SELECT generate_series(1, 3000000); DROP TABLE warm");
        await using var database = await SourceDatabase.CreateAsync(source, target, Workload.OfApplication(20_000));
        report.WarmUp("millrace replicate", [server.Process.Id], Plan.WarmUp, () => Report.Wait(async () =>
        {
            await database.CopyAsync(_sides[1]);
            await Replica.RunAsync(source, database.Name, Workload.OfApplication(20_000).Backlog(20_000));
            await database.DelaysAsync();
            await database.EndAsync(_sides[1]);
            return [];
        }));
    }

    private async Task MeasureAsync(Workload workload, (double Alone, double Topics) copyGoals, bool measuresLatency)
    {
        await using var database = await SourceDatabase.CreateAsync(source, target, workload);
        var results = report.Alternate(_sides, side => Report.Wait(() => FollowAsync(side)));
        Add($"{workload.Title}, {Copied}", results, Copied, copyGoals);
        Add($"{workload.Title}, {Applied}", results, Applied, (1.2, 0.8));
        foreach (var figure in measuresLatency ? [Results.P50, Results.P99] : Array.Empty<string>())
        {
            Add($"commit to visible at 1,000 transactions/s, {figure}", results, figure,
                figure == Results.P50 ? (5, 6) : (3, 4), isLimit: true);
        }

        async Task<Figure[]> FollowAsync(Replica side)
        {
            var counts = workload.Names.Select(table => $"(SELECT count(*) FROM {table})");
            var rows = await source.ScalarAsync<long>(database.Name, $"SELECT {string.Join(" + ", counts)}");
            List<Figure> figures =
            [
                new(Copied, rows / await database.CopyAsync(side)),
                new(Applied, SourceDatabase.Transactions / await database.CatchUpAsync(side)),
            ];
            if (measuresLatency && await database.DelaysAsync() is var delays)
                figures.AddRange(
                    new(Results.P50, delays[delays.Count / 2]), new(Results.P99, delays[delays.Count * 99 / 100]));
            await database.EndAsync(side);
            return [.. figures];
        }
    }

    /// <summary>The time includes the source's own work, because a replica may begin before the commit.</summary>
    private void MeasureLarge()
    {
        var rows = 5 * Plan.Rows;
        var workload = Workload.OfPgbench(rows) with { Fill = "INSERT INTO accounts VALUES (0)" };
        var results = report.Alternate(_sides, side => Report.Wait(async () =>
        {
            await using var database = await SourceDatabase.CreateAsync(source, target, workload);
            await database.CopyAsync(side);
            var seconds = await SourceDatabase.SecondsOfAsync(async () =>
            {
                await Replica.RunAsync(source, database.Name,
                    $"INSERT INTO accounts SELECT n, 1, 0, '' FROM generate_series(1, {rows}) n");
                await database.UntilAsync(await database.TickAsync());
                await side.AwaitOthersAsync(database.Name);
            });
            await database.EndAsync(side);
            return [new(Large, rows / seconds)];
        }), maxRounds: 1);
        Add($"one transaction of {rows} rows, {Large}", results, Large, (1.2, 0.8));
    }

    private void Add(
        string title, List<Results> results, string figure, (double Alone, double Topics) goals, bool isLimit = false)
    {
        foreach (var (side, goal) in new[] { goals.Alone, goals.Topics }.Index())
            report.Add(new Row(
                $"{_sides[side]} beside {_sides[^1]}, {title}", results[side][figure], results[^1][figure])
            {
                AtLeast = isLimit ? null : goal,
                AtMost = isLimit ? goal : null,
            });
    }
}
