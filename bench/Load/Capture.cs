using System.Diagnostics;
using Confluent.Kafka;
using Millrace.Shared;

namespace Millrace.Load;

/// <summary>
/// A program that captures <see cref="SpeedTable"/>, watched from outside: by the end of its topic and by /proc. What
/// it is given to read waits while it is stopped, so that nobody writes while it is measured and it stays warm.
/// </summary>
internal sealed class Capture : IDisposable
{
    private const int RowsPerTransaction = 1000;
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(2);
    private readonly string _bootstrap;
    private readonly TopicPartition _topic;
    private readonly Func<ChildProcess> _process;
    private readonly Func<Task> _startAgain;
    private readonly int? _broker;
    private readonly IConsumer<byte[], Ignore> _consumer;

    /// <param name="bootstrap">The broker.</param>
    /// <param name="topic">Where the rows come; one partition.</param>
    /// <param name="process">The program that reads PostgreSQL.</param>
    /// <param name="startAgain">Starts it after a kill.</param>
    /// <param name="broker">The broker's process, if that is another.</param>
    public Capture(
        string bootstrap, string topic, Func<ChildProcess> process, Func<Task> startAgain, int? broker = null)
    {
        _bootstrap = bootstrap;
        _topic = new TopicPartition(topic, 0);
        _process = process;
        _startAgain = startAgain;
        _broker = broker;
        _consumer = new ConsumerBuilder<byte[], Ignore>(new ConsumerConfig
        {
            BootstrapServers = bootstrap,
            GroupId = "capture",
            EnableAutoCommit = false,
            EnablePartitionEof = true,
            IsolationLevel = IsolationLevel.ReadCommitted,
            ReconnectBackoffMaxMs = 100,
        }).SetLogHandler((_, _) => { }).Build(); // it tells each try to reach a broker that was killed
    }

    /// <summary>Takes all figures; the table holds as many rows as are to be read in each part.</summary>
    public async Task<CaptureFigures> MeasureAsync(SpeedTable table, int rows)
    {
        var (snapshot, _) = await GrowthAsync(0, rows);
        await table.SettleAsync();
        var (_, p50, p99) = await table.CommitToConsumerAsync(_bootstrap, _topic.Topic, End());
        var from = await BacklogAsync(table, 2 * SpeedTable.Apart, rows);
        var (stream, cpu) = await GrowthAsync(from, rows);
        var memory = Processes().Sum(process => process.PeakWorkingSet64) / 1e6;
        return new CaptureFigures(stream, cpu, snapshot, p50, p99, memory, await TwiceAsync(table, rows / 2));
    }

    public void Dispose() => _consumer.Dispose();

    /// <summary>Writes rows while the program is stopped; where the topic ends.</summary>
    private async Task<long> BacklogAsync(SpeedTable table, long after, int rows)
    {
        var end = End();
        await _process().Freeze();
        await table.FillAsync(after, rows, RowsPerTransaction);
        _process().Thaw();
        return end;
    }

    /// <summary>Rows per second and CPU-seconds per million of them, while the topic grows by so many; the first third
    /// does not count.</summary>
    private async Task<(double RowsPerSecond, double CpuPerMillion)> GrowthAsync(long from, int rows)
    {
        var begin = await UntilAsync(from + rows / 3);
        var clock = Stopwatch.StartNew();
        var cpu = Cpu();
        var grown = await UntilAsync(from + rows) - begin;
        return (grown / clock.Elapsed.TotalSeconds, (Cpu() - cpu) / grown * 1e6);
    }

    /// <summary>How many rows come more than once when the program is killed three times on its way.</summary>
    private async Task<int> TwiceAsync(SpeedTable table, int rows)
    {
        var from = await BacklogAsync(table, 3 * SpeedTable.Apart, rows);
        for (var kill = 0; kill < 3; kill++)
        {
            await UntilAsync(End() + rows / 5);
            await _process().Kill();
            await _startAgain();
        }
        _consumer.Assign(new TopicPartitionOffset(_topic, from));
        var ids = new HashSet<long>();
        for (var twice = 0; ;)
        {
            var record = _consumer.Consume(WaitTimeout)
                ?? throw new TimeoutException($"{ids.Count} of {rows} rows came");
            if (!record.IsPartitionEOF)
                twice += ids.Add(SpeedTable.Id(record.Message.Key)) ? 0 : 1;
            else if (ids.Count(id => id > 3 * SpeedTable.Apart) == rows)
                return twice;
        }
    }

    private async Task<long> UntilAsync(long end)
    {
        var reached = 0L;
        await Poll.Often(() => Task.FromResult((reached = End()) >= end),
            () => $"{_topic} ends at {reached}, not {end}: {_process().Errors}", WaitTimeout);
        return reached;
    }

    private long End()
    {
        try
        {
            return _consumer.QueryWatermarkOffsets(_topic, WaitTimeout).High.Value;
        }
        catch (KafkaException)
        {
            return 0; // nothing has come yet: there is no topic
        }
    }

    private double Cpu() => Processes().Sum(process => process.TotalProcessorTime.TotalSeconds);

    private IEnumerable<Process> Processes()
    {
        yield return Process.GetProcessById(_process().Id);
        if (_broker is { } broker)
            yield return Process.GetProcessById(broker);
    }
}

/// <summary>CPU in seconds, memory in MB, the program with its broker; latencies in milliseconds.</summary>
internal sealed record CaptureFigures(
    double RowsPerSecond, double CpuPerMillion, double SnapshotPerSecond, double P50, double P99, double Memory,
    int Twice)
{
    public double[] All => [RowsPerSecond, CpuPerMillion, SnapshotPerSecond, P50, P99, Memory, Twice];
}
