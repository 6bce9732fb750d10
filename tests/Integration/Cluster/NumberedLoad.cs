using Confluent.Kafka;
using Millrace.Shared;

namespace Millrace.Integration.Cluster;

/// <summary>An idempotent producer that writes 0, 1, 2 and so on to each partition. Any failed write fails the test.
/// </summary>
internal sealed class NumberedLoad : IDisposable
{
    private readonly IProducer<Null, string> _producer;
    private readonly string _topic;
    private readonly int[] _acknowledged;
    private readonly Task _writers;
    private volatile bool _isStopping;

    public NumberedLoad(string bootstrap, string topic, int partitions)
    {
        var config = new ProducerConfig
        {
            BootstrapServers = bootstrap,
            EnableIdempotence = true,
            LingerMs = 20,
            MessageTimeoutMs = 60_000,
        };
        _producer = new ProducerBuilder<Null, string>(config).SetLogHandler((_, _) => { }).Build();
        (_topic, _acknowledged) = (topic, new int[partitions]);
        _writers = Task.WhenAll(Enumerable.Range(0, partitions).Select(Write));
    }

    /// <summary>Creates a topic with these replicas for its partitions. The first of each leads.</summary>
    public static async Task CreateTopic(string bootstrap, string topic, params List<int>[] replicas)
    {
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = bootstrap })
            .SetLogHandler((_, _) => { }).Build();
        var assignments = replicas.Index().ToDictionary(it => it.Index, it => it.Item);
        await admin.CreateTopicsAsync(
            [new() { Name = topic, NumPartitions = replicas.Length, ReplicasAssignments = assignments }]);
    }

    /// <summary>Reads the values of each partition up to its end.</summary>
    public static List<string>[] Read(string bootstrap, string topic, int partitions)
    {
        var config = new ConsumerConfig
        {
            BootstrapServers = bootstrap,
            GroupId = "unused",
            EnablePartitionEof = true,
            EnableAutoCommit = false,
            FetchWaitMaxMs = 20,
        };
        using var consumer = new ConsumerBuilder<Ignore, string>(config).SetLogHandler((_, _) => { }).Build();
        var open = Enumerable.Range(0, partitions).ToHashSet();
        var values = open.Select(_ => new List<string>()).ToArray();
        consumer.Assign(open.Select(partition => new TopicPartitionOffset(topic, partition, Offset.Beginning)));
        using var deadline = ChildProcess.Deadline();
        while (open.Count > 0 && consumer.Consume(deadline.Token) is var record)
        {
            if (record.IsPartitionEOF)
                open.Remove(record.Partition);
            else
                values[record.Partition].Add(record.Message.Value);
        }

        return values;
    }

    /// <summary>Waits until every partition has acknowledged a write that began after this call.</summary>
    public async Task Advance()
    {
        var before = _acknowledged.ToArray();
        await Poll.Until(
            () => _writers.IsCompleted || before.Index().All(it => _acknowledged[it.Index] > it.Item + 1),
            () => $"The partitions stand at {string.Join(", ", _acknowledged)}.");
        if (_writers.IsCompleted)
            await _writers;
    }

    /// <summary>Also closes the producer, whose requests for metadata would create a topic that is missing.</summary>
    public async Task Stop()
    {
        _isStopping = true;
        await _writers;
        _producer.Dispose();
    }

    public void AssertAllAreIn(string bootstrap) => Assert.Equal(
        _acknowledged.Select(count => Enumerable.Range(0, count).Select(number => $"{number}").ToList()),
        Read(bootstrap, _topic, _acknowledged.Length));

    public void Dispose()
    {
        _isStopping = true;
        _producer.Dispose();
    }

    private async Task Write(int partition)
    {
        try
        {
            for (; !_isStopping; _acknowledged[partition]++)
            {
                await _producer.ProduceAsync(
                    new TopicPartition(_topic, partition), new() { Value = $"{_acknowledged[partition]}" });
            }
        }
        finally
        {
            _isStopping = true;
        }
    }
}
