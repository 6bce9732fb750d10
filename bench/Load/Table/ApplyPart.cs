using System.Globalization;
using Millrace.Bench.Compare;
using Millrace.Integration.Connect;
using Millrace.Load.Nexmark;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>
/// Measures what one transaction of an application costs each stage of a pipeline, beside a subscription. CPU time and
/// allocations are steadier than the clock, so this short part is the one to work by.
/// </summary>
internal sealed class ApplyPart(
    PrivatePostgres source, PrivatePostgres target, MillraceServer server, SourceDatabase database, Report report)
{
    private const string Cpu = "CPU µs per transaction", Allocated = "allocated bytes per transaction";
    private const string AllocationMetric = "dotnet_gc_heap_total_allocated_bytes_total ";

    /// <summary>The check of the source's history does not read this far into a backlog.</summary>
    private const int FirstBytes = 500_000;

    private readonly ProcessMeter _meter = new(server.Process.Id);

    public static async Task RunAsync(Report report)
    {
        await using var source = await PrivatePostgres.StartAsync(SourceDatabase.Settings);
        await using var target = await PrivatePostgres.StartAsync(SourceDatabase.Settings);
        await using var server = await MillraceServer.Start();
        var workload = Workload.OfApplication(Plan.Rows / 10);
        await using var database = await SourceDatabase.CreateAsync(source, target, workload);
        database.Backlog = SourceDatabase.Transactions / 2;
        var part = new ApplyPart(source, target, server, database, report);

        var subscription = await part.MeasureAsync(new Subscription(source, target));
        await part.MeasureAsync(new Pipeline(source, target, server) { Options = [Pipeline.NoTopics] }, subscription);
        await part.MeasureAsync(new Pipeline(source, target, server), subscription);
    }

    /// <summary>The CPU seconds of the busiest of some processes of a server, since it began.</summary>
    private static async Task<double> CpuOfAsync(PrivatePostgres server, string database, string kind) =>
        (await server.ScalarAsync<int[]>("postgres",
            $"SELECT array_agg(pid) FROM pg_stat_activity WHERE datname = '{database}' AND backend_type = '{kind}'"))
        .Where(pid => Directory.Exists($"/proc/{pid}")).Max(pid => new ProcessMeter(pid).CpuSeconds);

    private async Task<Following> MeasureAsync(Subscription subscription)
    {
        await database.CopyAsync(subscription);
        await database.CatchUpAsync(subscription); // The pipeline also has an earlier backlog.
        var rate = await RateAsync(subscription, await database.WriteBacklogAsync(subscription));
        var sender = await CpuOfAsync(source, database.Name, "walsender");
        var worker = await CpuOfAsync(target, database.Name, "logical replication worker");
        var delays = await database.DelaysAsync();
        await database.EndAsync(subscription);
        return new Following(rate, Each(sender), Each(worker), delays);
    }

    private async Task MeasureAsync(Pipeline pipeline, Following peer)
    {
        var isAlone = pipeline.Options.Contains(Pipeline.NoTopics);
        await database.CopyAsync(pipeline);
        await database.CatchUpAsync(pipeline); // Lets the server compile the path.
        if (isAlone)
            await MeasureStagesAsync(pipeline, peer);

        var end = await database.WriteBacklogAsync(pipeline);
        var rate = 0.0;
        var cost = await CostOfAsync(async () => rate = await RateAsync(pipeline, end));
        Add($"{pipeline}, backlog beside a subscription, transactions/s", rate, peer.Rate);
        Add($"{pipeline}, our process beside a subscription's worker, {Cpu}", cost.Micros, peer.WorkerMicros);
        Add($"{pipeline}, our process, {Allocated}", cost.Bytes);

        AddDelays($"{pipeline}, commit to visible beside a subscription", await database.DelaysAsync(), peer.Delays);
        if (!isAlone)
        {
            var delays = new TopicDelays(source, server, database.Name);
            AddDelays($"{pipeline}, commit to consumer beside a plain connector",
                await delays.OfPipelineAsync(), await delays.OfPlainConnectorAsync());
        }
        await database.UntilAsync(await database.TickAsync());
        await database.EndAsync(pipeline);
    }

    /// <summary>The capture takes the backlog while the target is stopped, and then the target takes it alone.
    /// </summary>
    private async Task MeasureStagesAsync(Pipeline pipeline, Following peer)
    {
        var name = database.Name;
        var end = await database.WriteBacklogAsync(pipeline);
        await pipeline.SetTargetEnabledAsync(name, false);

        var capture = await CostOfAsync(async () =>
        {
            await pipeline.SetEnabledAsync(name, true);
            await source.ConfirmedAsync(
                await source.ScalarAsync<string>(name, "SELECT slot_name::text FROM pg_replication_slots"),
                () => server.Errors);
        });
        var sender = await CpuOfAsync(source, name, "walsender");
        var apply = await CostOfAsync(async () =>
        {
            await pipeline.SetTargetEnabledAsync(name, true);
            await database.UntilAsync(end);
        });
        var session = await CpuOfAsync(target, name, "client backend");

        Add($"{pipeline}, the source's WAL sender beside a subscription's, {Cpu}", Each(sender), peer.SenderMicros);
        Add($"{pipeline}, capture and journal, {Cpu}", capture.Micros);
        Add($"{pipeline}, capture and journal, {Allocated}", capture.Bytes);
        Add($"{pipeline}, journal to statements, {Cpu}", apply.Micros);
        Add($"{pipeline}, journal to statements, {Allocated}", apply.Bytes);
        Add($"{pipeline}, the target's session beside a subscription's, {Cpu}", Each(session), peer.WorkerMicros);
    }

    /// <summary>The clock starts when the WAL sender has passed the earlier backlog, which it reads again.</summary>
    private async Task<double> RateAsync(Replica side, long end)
    {
        await side.SetEnabledAsync(database.Name, true);
        await Replica.UntilAsync(source, "postgres",
            $"bool_or(sent_lsn > pg_lsn '{database.BacklogStart}' + {FirstBytes}) FROM pg_stat_replication");
        return database.Backlog / await SourceDatabase.SecondsOfAsync(async () =>
        {
            await database.UntilAsync(end);
            await side.AwaitOthersAsync(database.Name);
        });
    }

    private async Task<Cost> CostOfAsync(Func<Task> backlog)
    {
        var (bytes, cpu) = (await AllocatedAsync(), _meter.CpuSeconds);
        await backlog();
        cpu = _meter.CpuSeconds - cpu;
        return new Cost(Each(cpu), (await AllocatedAsync() - bytes) / database.Backlog);
    }

    private async Task<double> AllocatedAsync()
    {
        using var http = new HttpClient();
        var metrics = await http.GetStringAsync(new Uri($"http://{server.Http}/metrics"));
        var line = metrics.Split('\n').Single(line => line.StartsWith(AllocationMetric, StringComparison.Ordinal));
        return double.Parse(line[AllocationMetric.Length..], CultureInfo.InvariantCulture);
    }

    /// <summary>The microseconds for each transaction of a backlog.</summary>
    private double Each(double seconds) => 1e6 * seconds / database.Backlog;

    private void AddDelays(string title, List<double> own, List<double> peer)
    {
        Add($"{title}, {Results.P50}", own[own.Count / 2], peer[peer.Count / 2]);
        Add($"{title}, {Results.P99}", own[own.Count * 99 / 100], peer[peer.Count * 99 / 100]);
    }

    private void Add(string title, double value, double? peer = null) =>
        report.Add(new Row(title, Spread.Of([value]), peer is { } other ? Spread.Of([other]) : null));

    /// <summary>How a subscription follows: its backlog's rate and CPU time, and its sorted delays.</summary>
    private sealed record Following(double Rate, double SenderMicros, double WorkerMicros, List<double> Delays);

    /// <summary>What our process takes for each transaction.</summary>
    private sealed record Cost(double Micros, double Bytes);
}
