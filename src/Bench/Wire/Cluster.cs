using Millrace.Base.Config;
using Millrace.Client;
using Millrace.Client.Connections;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Bench.Wire;

/// <summary>The cluster that a benchmark measures: its topics, leaders and offsets. Calls block.</summary>
internal sealed class Cluster(BrokerEndpoint bootstrap) : IDisposable
{
    public const string ClientId = "millrace-bench";
    private const int ReceiveBufferBytes = 1 << 20;
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(5);

    private readonly RequestRouter _router = new(bootstrap.Settings);

    public BrokerEndpoint Bootstrap => bootstrap;

    /// <summary>A broker with the client settings of a benchmark: plaintext, unless settings are given.</summary>
    public static BrokerEndpoint Endpoint(HostPort address, ClientSettings? settings = null) => new(address,
        (settings ?? new ClientSettings($"{address}")) with
        {
            ClientId = ClientId,
            ReceiveBufferBytes = ReceiveBufferBytes,
        });

    /// <summary>Creates a topic and waits until each partition has a leader.</summary>
    /// <exception cref="BenchException">The topic exists, or the cluster refuses it.</exception>
    public TopicPartitions CreateTopic(
        string name, int partitions, short replicationFactor,
        params IReadOnlyList<(string Name, string Value)> configs)
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = name,
            NumPartitions = partitions,
            ReplicationFactor = replicationFactor,
            Configs = [.. configs.Select(
                config => new CreateTopicsRequest.CreatableTopicConfig { Name = config.Name, Value = config.Value })],
        };
        var created = Wait(_router.ControllerAsync(new Request<CreateTopicsResponse>(ApiKey.CreateTopics,
            new CreateTopicsRequest { TimeoutMs = (int)WaitTimeout.TotalMilliseconds, Topics = [topic] }, 7,
            response => response.Topics[0].ErrorCode), CancellationToken.None)).Topics[0];
        if (created.ErrorCode != ErrorCode.None)
            throw new BenchException($"Topic {name} can't be created: {created.ErrorCode} {created.ErrorMessage}");
        return Find(name, partitions)
            ?? throw new BenchException($"Topic {name} has no leaders after {WaitTimeout.TotalSeconds:0} s.");
    }

    /// <summary>Finds a topic with at least this many partitions; it waits longer for many.</summary>
    public TopicPartitions FindTopic(string name, int partitions = 1) => Find(name, partitions)
        ?? throw new BenchException($"There is no topic '{name}' whose partitions all have leaders.")
        {
            Kind = BenchFailure.NotFound,
        };

    public void DeleteTopic(string name)
    {
        var error = Wait(_router.ControllerAsync(new Request<DeleteTopicsResponse>(ApiKey.DeleteTopics,
            new DeleteTopicsRequest { TopicNames = [name], TimeoutMs = RequestRouter.ControllerTimeoutMs }, 5,
            response => response.Responses[0].ErrorCode), CancellationToken.None)).Responses[0].ErrorCode;
        if (error is not (ErrorCode.None or ErrorCode.UnknownTopicOrPartition))
            throw new BenchException($"Topic {name} can't be deleted: {error}.");
    }

    public long StartOffset(TopicPartitions topic, PartitionLeader partition) =>
        Offsets(topic.Name, [partition], OffsetSpec.Earliest)[partition.Index];

    public long EndOffset(TopicPartitions topic, PartitionLeader partition) =>
        Offsets(topic.Name, [partition], OffsetSpec.Latest)[partition.Index];

    /// <summary>End offsets by partition.</summary>
    public Dictionary<int, long> EndOffsets(TopicPartitions topic) =>
        Offsets(topic.Name, topic.Partitions, OffsetSpec.Latest);

    public void Dispose() => _router.Dispose();

    private static T Wait<T>(Task<T> task) => task.GetAwaiter().GetResult();

    /// <summary>Waits for a topic with this many partitions that have leaders; null after the timeout.</summary>
    private TopicPartitions? Find(string name, int partitions)
    {
        var backoff = new Backoff(Pause, Pause, partitions == 1 ? WaitTimeout / 12 : WaitTimeout);
        for (; !backoff.IsExpired; backoff.Wait(CancellationToken.None))
        {
            var metadata = Wait(_router.MetadataAsync([name], CancellationToken.None));
            var brokers = metadata.Brokers.ToDictionary(b => b.NodeId, b => bootstrap.At(b.Host, b.Port));
            var topic = metadata.Topics[0];
            if (topic.ErrorCode == ErrorCode.None && topic.Partitions.Count >= partitions
                && topic.Partitions.TrueForAll(partition => brokers.ContainsKey(partition.LeaderId)))
                return new TopicPartitions(name, topic.TopicId, [.. topic.Partitions.OrderBy(p => p.PartitionIndex)
                    .Select(p => new PartitionLeader(p.PartitionIndex, brokers[p.LeaderId]))]);
            if (topic.ErrorCode == ErrorCode.InvalidTopic)
                break;
            if (!Retriable.Is(topic.ErrorCode))
                ClusterException.Check(topic.ErrorCode, name);
        }
        return null;
    }

    private Dictionary<int, long> Offsets(string topic, IReadOnlyList<PartitionLeader> partitions, OffsetSpec spec) =>
        Wait(Backoff.RetryAsync(bootstrap.Settings, async () =>
        {
            var found = await _router.OffsetsAsync(
                partitions.Select(partition => new TopicPartition(topic, partition.Index)), spec, default);
            return found.Count == partitions.Count ? found.ToDictionary(it => it.Key.Partition, it => it.Value)
                : throw ClusterException.Of(ErrorCode.LeaderNotAvailable, topic);
        }, CancellationToken.None));
}
