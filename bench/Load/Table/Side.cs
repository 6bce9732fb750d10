using Millrace.Bench.Compare;
using Millrace.Bench.Load;
using Millrace.Bench.Measurements;
using Millrace.Bench.Scenarios;
using Millrace.Bench.Wire;
using Millrace.Client.Connections;

namespace Millrace.Load.Table;

/// <summary>A running broker or cluster, and the generator's loads on it. Each load has a new topic.</summary>
/// <param name="pids">The processes whose CPU time counts.</param>
/// <param name="replicas">The replication factor of the topics.</param>
internal sealed class Side(string name, BrokerEndpoint bootstrap, IReadOnlyList<int> pids, short replicas = 1)
    : IDisposable
{
    public const short All = -1;

    public static readonly BatchSpec Small = new(100, 16 << 10);
    public static readonly BatchSpec Large = new(1 << 10, 64 << 10);

    public Cluster Cluster { get; } = new(bootstrap);

    public IReadOnlyList<int> Pids => pids;

    public double CpuSeconds => pids.Sum(pid => ProcessUsage.Of(pid)!.CpuSeconds);

    /// <summary>A produce load of the planned length, with five requests in flight on each connection.</summary>
    public static ProduceOptions Load(BatchSpec batch, int connections, short acks) =>
        new(batch, connections, InFlight: 5, acks) { WarmUp = TimeSpan.Zero, Duration = Plan.Duration };

    /// <summary>The figures of a throughput, from what the servers and the client used meanwhile.</summary>
    public static Figure[] Throughput(double bytes, double seconds, double serverCpu, double clientCpu) =>
    [
        new(Results.Rate, bytes / seconds / 1e6), new(Results.Cpu, serverCpu / (bytes / 1e9)),
        new(Results.ServerCores, serverCpu / seconds), new(Results.ClientCores, clientCpu / seconds),
    ];

    public Figure[] Produce(ProduceOptions options, int partitions = 1, (string, string)[]? configs = null)
    {
        using var topic = Topic(partitions, 8 << 20, configs ?? []);
        return Measure(() => ProduceLoad.Run(Cluster, topic.Topic, options, brokerPid: null));
    }

    /// <summary>Reads the same bytes from the page cache again and again, in fetches of 1 MiB.</summary>
    public Figure[] Fetch(long bytes, TimeSpan duration)
    {
        using var topic = Topic(1, 1);
        FetchScenario.Fill(Cluster, topic.Topic, Large, bytes);
        var options = new FetchOptions(Connections: 1, 1 << 20) { WarmUp = TimeSpan.Zero, Duration = duration };
        return Measure(() => FetchLoad.Run(Cluster, topic.Topic, options, brokerPid: null));
    }

    /// <summary>Sends single records of 100 B with acks=all to a waiting consumer.</summary>
    public Figure[] EndToEnd(int perSecond, TimeSpan duration)
    {
        using var topic = Topic(1, 1);
        var load = new EndToEndLoad(RecordBytes: 100, perSecond, All) { WarmUp = duration / 8, Duration = duration };
        return Latency(load.Run(Cluster, topic.Topic, brokerPid: null).EndToEnd);
    }

    public void Dispose() => Cluster.Dispose();

    public override string ToString() => name;

    private static Figure[] Latency(LatencyReport micros) =>
        [new(Results.P50, micros.P50 / 1000), new(Results.P99, micros.P99 / 1000)];

    /// <summary>A new topic with committed records in each partition, so that its files exist and followers fetch.
    /// </summary>
    private BenchTopic Topic(int partitions, long bytes, params (string, string)[] configs)
    {
        var topic = BenchTopic.Open(Cluster, null, partitions, replicas, configs);
        var first = Load(Small with { IsKeyed = true }, Math.Min(partitions, replicas), All) with
        {
            Bytes = Math.Max(bytes, (long)partitions * Small.BatchBytes),
        };
        ProduceLoad.Run(Cluster, topic.Topic, first, brokerPid: null);
        return topic;
    }

    private Figure[] Measure(Func<LoadResult> load)
    {
        var before = CpuSeconds;
        var result = load();
        return
        [
            .. Throughput(
                result.Counters.Bytes, result.Seconds, CpuSeconds - before, result.Client!.CpuCores * result.Seconds),
            .. Latency(LatencyReport.Of(result.Counters.Latency)!),
        ];
    }
}
