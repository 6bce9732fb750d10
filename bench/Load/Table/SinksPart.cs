using System.Diagnostics;
using Millrace.Bench.Compare;
using Millrace.Integration.Sinks;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>
/// Measures a sink beside its target's own bulk load of like rows. One task reads Debezium's envelopes, without
/// schemas, from a filled topic. Its time runs from the request to resume until the group has committed the end, less
/// the same time for one row. Both sides are warmed up, and the target is compared with the topic at the end.
/// </summary>
internal sealed class SinksPart(SinkLoad load, SinkScene scene, ChangeTopic topic)
{
    private const string Rate = "rows/s";
    private const string Sink = "the sink";
    private const string Bulk = "the bulk load";
    private const int RowsPerFlush = 10_000;
    private int _bulkRows;

    /// <summary>The targets by the names that select them.</summary>
    public static OrderedDictionary<string, SinkLoad> Loads() => new()
    {
        ["postgresql"] = new PostgresLoad(),
        ["mysql"] = new MySqlLoad("mysql"),
        ["mysql-inserts"] = new MySqlInserts(),
        ["mariadb"] = new MySqlLoad("mariadb"),
        ["mongodb"] = new MongoLoad(),
        ["s3"] = new S3Load(),
        ["redis"] = new RedisLoad(),
        ["opensearch"] = new SearchLoad(),
        ["clickhouse"] = new ClickHouseLoad(),
        ["mirror"] = new MirrorLoad(),
        ["pubsub"] = new PubSubLoad(),
    };

    public static async Task RunAsync(Report report, SinkLoad load)
    {
        try
        {
            await using var target = await load.StartTargetAsync();
            await using var server = await MillraceServer.Start("--set", "group.min.session.timeout.ms=100");
            await using var scene = new SinkScene(server.Bootstrap, target);
            var topic = await scene.CreateTopicAsync("orders", partitions: 1, withSchemas: false);
            await scene.StartAsync(("tasks.max", "1"));
            await new SinksPart(load, scene, topic).MeasureAsync(report);
            Assert.Empty(TargetComparison.Differences(topic, target, await target.ReadAsync(topic.Name)).Take(10));
        }
        catch (Xunit.Sdk.SkipException)
        {
            report.Note($"The sink for {load.Title} is left out: run tools/install-servers.");
        }
    }

    private async Task MeasureAsync(Report report)
    {
        var warmUp = load.Rows / 5;
        await FillAsync(warmUp);
        await ResumeAsync();
        await FillAsync(1);
        var startUp = await ResumeAsync();
        await BulkLoadAsync(warmUp);

        // The topic is filled ahead of its round, so that the machine settles in between.
        await FillAsync(load.Rows);
        var rounds = 0;
        var results = report.Alternate([Sink, Bulk], side =>
        {
            var time = Task.Run(() => side == Sink ? SinkAsync() : BulkLoadAsync(load.Rows)).GetAwaiter().GetResult();
            return [new Figure(Rate, load.Rows / time.TotalSeconds)];
        });
        report.Add(Row.Of($"Sink for {load.Title}, rows/s", results, Rate) with { AtLeast = 0.7 });

        async Task<TimeSpan> SinkAsync()
        {
            var time = await ResumeAsync() - startUp;
            if (++rounds < Plan.Rounds)
                await FillAsync(load.Rows);
            return time;
        }
    }

    private async Task<TimeSpan> ResumeAsync()
    {
        var start = Stopwatch.GetTimestamp();
        await scene.SendAsync(HttpMethod.Put, "/resume");
        await scene.CaughtUpAsync("the load", intervalMs: 20);
        return Stopwatch.GetElapsedTime(start);
    }

    /// <summary>Stops the sink, and adds new rows to its topic.</summary>
    private async Task FillAsync(int count)
    {
        await scene.StopAsync();
        foreach (var some in Enumerable.Range(topic.Upserts.Count, count).Chunk(RowsPerFlush))
        {
            foreach (var number in some)
                topic.Upsert(RowOf(number));
            await topic.FlushAsync();
        }
    }

    private Task<TimeSpan> BulkLoadAsync(int count)
    {
        List<ContractRow> rows = [.. Enumerable.Range(_bulkRows, count).Select(RowOf)];
        _bulkRows += count;
        return load.BulkLoadAsync(scene.Target, topic.Name, rows);
    }

    private ContractRow RowOf(int number) =>
        topic.NewRow($"order-{number:D9}", $"customer {number % 9973}", $"{number} " + new string('b', 100));
}
