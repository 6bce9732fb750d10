using Confluent.Kafka;
using Millrace.Bench.Compare;
using Millrace.Integration.Connect;
using Millrace.Integration.Monitoring;
using Millrace.Load.Nexmark;
using Millrace.Shared;
using Npgsql;

namespace Millrace.Load.Table;

/// <summary>Measures a stream's first copy, lone transactions and idle cost, with the defaults of 0.7.</summary>
internal sealed class StreamPart(PrivatePostgres source, MillraceServer server, Workload workload)
{
    private const string Rate = "rows/s", Cold = "a new server", Warm = "a later copy", Peer = "COPY";
    private const string Flushes = "millrace_log_flush_duration_seconds_count";
    private const int LonePerSecond = 20, LoneTransactions = 200;

    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(20);

    private string Url => Replica.UrlOf(source.Port, workload.Title);

    private ProcessMeter Meter => new(server.Process.Id);

    public static async Task RunAsync(Report report)
    {
        await using var source = await PrivatePostgres.StartAsync(SourceDatabase.Settings);
        await using var server = new SqlPort().NewServer(ProcessMeter.KeepsJitThread);
        await server.StartAgain();
        var workload = Workload.OfHelpDesk(Plan.Rows);
        await using var database = await SourceDatabase.CreateAsync(source, source, workload);
        var part = new StreamPart(source, server, workload);
        var results = report.Alternate([Cold, Warm, Peer], side => Report.Wait(() => part.CopyAsync(side)));
        foreach (var (index, side) in ((string[])[Cold, Warm]).Index())
        {
            report.Add(new Row($"stream, first copy, {side}, beside COPY as JSON, {Rate}",
                results[index][Rate], results[^1][Rate])
            { AtLeast = 0.4 });
        }
        await database.CheckpointAsync();
        await part.MeasureQuietAsync(report);
    }

    private static Row RowOf(string figure, double value, double goal) =>
        new($"stream, {figure}", Spread.Of([value]), null) { ValueAtMost = goal };

    private async Task<Figure[]> CopyAsync(string side)
    {
        if (side == Cold)
        {
            await server.Terminate();
            await server.StartAgain();
        }
        var seconds = await SourceDatabase.SecondsOfAsync(() => side == Peer ? CopyAsJsonAsync()
            : Pipeline.CommandAsync(server, "stream", Url, "--name", "copied", "--tables", "tickets"));
        if (side != Peer)
        {
            Assert.Equal(Plan.Rows, Count("copied.public.tickets"));
            await Pipeline.CommandAsync(server, "pipeline", "delete", "copied");
        }
        return [new(Rate, Plan.Rows / seconds)];
    }

    private Task CopyAsJsonAsync() => ChildProcess.Run("", Path.Combine(PrivatePostgres.Binaries()!, "psql"),
        ["-Xq", "-o", "/dev/null", "-c", "COPY (SELECT row_to_json(t) FROM tickets t) TO STDOUT", Url]);

    private async Task MeasureQuietAsync(Report report)
    {
        await Pipeline.CommandAsync(server, "stream", Url, "--name", "quiet", "--tables", "ticks");
        await WriteLoneAsync();
        await ChildProcess.Run("", "sync", []); // The broker shares no flush beside much unwritten data.
        var (flushes, cpu) = ((await Scrape.Of(server))[Flushes], Meter.CpuSecondsWithoutJit());
        await WriteLoneAsync();
        cpu = Meter.CpuSecondsWithoutJit() - cpu;
        flushes = (await Scrape.Of(server))[Flushes] - flushes;
        report.Add(RowOf("flushes of a lone transaction", flushes / LoneTransactions, goal: 4));
        report.Add(RowOf("CPU ms of a lone transaction, without the JIT", 1000 * cpu / LoneTransactions, goal: 2));
        await Pipeline.CommandAsync(server, "pipeline", "wait", "quiet");
        Assert.Equal(2 * LoneTransactions, Count("quiet.public.ticks"));

        await Task.Delay(IdleTime);
        cpu = Meter.CpuSecondsWithoutJit();
        await Task.Delay(IdleTime);
        cpu = Meter.CpuSecondsWithoutJit() - cpu;
        report.Add(RowOf("idle, % of a core without the JIT", 100 * cpu / IdleTime.TotalSeconds, goal: 0.3));
        await Pipeline.CommandAsync(server, "pipeline", "delete", "quiet");
    }

    /// <summary>The pauses are even, so that no two transactions share a commit.</summary>
    private async Task WriteLoneAsync()
    {
        await using var connection = new NpgsqlConnection(source.ConnectionString(workload.Title));
        await connection.OpenAsync();
        await using var command = new NpgsqlCommand("INSERT INTO ticks DEFAULT VALUES", connection);
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1.0 / LonePerSecond));
        for (var i = 0; i < LoneTransactions && await timer.WaitForNextTickAsync(); i++)
            await command.ExecuteNonQueryAsync();
    }

    /// <summary>librdkafka counts a topic's committed records.</summary>
    private int Count(string topic)
    {
        using var consumer = new ConsumerBuilder<Ignore, Ignore>(new ConsumerConfig
        {
            BootstrapServers = server.Bootstrap,
            GroupId = "count",
            EnableAutoCommit = false,
            EnablePartitionEof = true,
            FetchQueueBackoffMs = 10,
        }).Build();
        consumer.Assign(new TopicPartitionOffset(topic, 0, Offset.Beginning));
        using var deadline = ChildProcess.Deadline();
        var count = 0;
        while (!consumer.Consume(deadline.Token).IsPartitionEOF)
            count++;
        return count;
    }
}
