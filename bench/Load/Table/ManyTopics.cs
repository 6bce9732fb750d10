using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Shared;
using OffsetSpec = Millrace.Client.Consuming.OffsetSpec;

namespace Millrace.Load.Table;

/// <summary>Topics of ten partitions, with a replica on each node of a cluster.</summary>
internal sealed class ManyTopics(MillraceCluster cluster, int partitions) : IDisposable
{
    private const int PerTopic = 10;
    private const int TopicsPerRequest = 100, TopicsPerProducer = 1000;
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);

    private readonly string[] _names =
        [.. Enumerable.Range(0, partitions / PerTopic).Select(index => $"of-{partitions}-{index}")];

    /// <summary>librdkafka's time for a request grows with its partitions, so each has only some of the topics.
    /// </summary>
    private readonly List<IProducer<Null, byte[]>> _producers = [];

    private long _written;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async Task CreateAsync()
    {
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = cluster.Bootstrap })
            .SetLogHandler((_, _) => { }).Build();
        foreach (var names in _names.Chunk(TopicsPerRequest))
        {
            await admin.CreateTopicsAsync(names.Select(name => new TopicSpecification
            {
                Name = name,
                NumPartitions = PerTopic,
                ReplicationFactor = (short)cluster.Nodes.Count,
            }));
        }

        await AwaitEndsAsync();
    }

    /// <summary>Writes one record of 100 bytes to each partition, with acks=all.</summary>
    public async Task WriteAsync()
    {
        var message = new Message<Null, byte[]> { Value = new byte[100] };
        foreach (var (turn, names) in _names.Chunk(TopicsPerProducer).Index())
        {
            if (turn == _producers.Count)
                _producers.Add(NewProducer());
            var results = await Task.WhenAll(
                from name in names
                from index in Enumerable.Range(0, PerTopic)
                select _producers[turn].ProduceAsync(
                    new Confluent.Kafka.TopicPartition(name, index), message, Cancellation));
            Assert.All(results, result => Assert.Equal(_written, result.Offset.Value));
        }

        _written++;
    }

    /// <summary>Waits until each partition's leader reports all records that were written.</summary>
    public async Task AwaitEndsAsync()
    {
        using var router = new RequestRouter(new ClientSettings(cluster.Bootstrap));
        var open = _names
            .SelectMany(name => Enumerable.Range(0, PerTopic).Select(index => new Client.TopicPartition(name, index)))
            .ToHashSet();
        await Poll.Until(
            async () =>
            {
                try
                {
                    var ends = await router.OffsetsAsync(open, OffsetSpec.Latest, Cancellation);
                    open.ExceptWith(ends.Where(end => end.Value == _written).Select(end => end.Key));
                }
                catch (ClusterException e) when (e.IsRetriable)
                {
                    // The node is still loading its logs.
                }

                return open.Count == 0;
            },
            () => $"{open.Count} partitions do not end at {_written}", Limit);
    }

    /// <summary>Waits until each partition has a leader and an ISR of this size, as a running node reports.</summary>
    public async Task AwaitIsrAsync(ClusterNode witness, int size)
    {
        using var router = new RequestRouter(new ClientSettings(witness.Bootstrap));
        await Poll.Until(
            async () => await HoldsAsync(_names[^1..]) && await HoldsAsync(_names), () => cluster.Errors, Limit);

        async Task<bool> HoldsAsync(string[] names) => (await router.MetadataAsync(names, Cancellation)).Topics
            .SelectMany(topic => topic.Partitions)
            .Count(it => it.LeaderId >= 0 && it.IsrNodes.Count == size) == names.Length * PerTopic;
    }

    public void Dispose() => _producers.ForEach(producer => producer.Dispose());

    private IProducer<Null, byte[]> NewProducer() => new ProducerBuilder<Null, byte[]>(new ProducerConfig
    {
        BootstrapServers = cluster.Bootstrap,
        EnableIdempotence = true,
        QueueBufferingMaxMessages = 0,
    }).SetLogHandler((_, _) => { }).Build();
}
