using Confluent.Kafka;

namespace Millrace.Integration.Chaos;

/// <summary>Creates librdkafka clients in the clients' namespace, with short backoffs.</summary>
internal sealed class Clients(Network network)
{
    public IProducer<Null, string> Producer(string? transactionalId = null) => Producer<Null>(transactionalId);

    public IProducer<TKey, string> Producer<TKey>(string? transactionalId = null)
    {
        var config = new ProducerConfig(Common())
        {
            EnableIdempotence = true, Acks = Acks.All, LingerMs = 2, TransactionalId = transactionalId,
        };
        var builder = new ProducerBuilder<TKey, string>(config).SetLogHandler((_, _) => { });
        return network[Network.Clients].Enter(builder.Build);
    }

    public WatchedConsumer Consumer(string group, Action<CommittedOffsets>? onAutoCommit = null)
    {
        var config = new ConsumerConfig(Common())
        {
            GroupId = group,
            IsolationLevel = IsolationLevel.ReadCommitted,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            EnableAutoCommit = onAutoCommit is not null,
            AutoCommitIntervalMs = 400,
            SessionTimeoutMs = 10_000,
            HeartbeatIntervalMs = 1000,
            FetchErrorBackoffMs = 100,
            FetchMinBytes = 4096,
            FetchWaitMaxMs = 200,
            CheckCrcs = true,
            StatisticsIntervalMs = WatchedConsumer.StatisticsIntervalMs,
        };
        var builder = new ConsumerBuilder<Ignore, string>(config).SetLogHandler((_, _) => { });
        if (onAutoCommit is not null)
            builder.SetOffsetsCommittedHandler((_, offsets) => onAutoCommit(offsets));
        return network[Network.Clients].Enter(() => new WatchedConsumer(builder));
    }

    private static ClientConfig Common() => new()
    {
        BootstrapServers = Network.Bootstrap,
        ReconnectBackoffMs = 50,
        ReconnectBackoffMaxMs = 250,
        RetryBackoffMs = 50,
        RetryBackoffMaxMs = 250,
        TopicMetadataRefreshIntervalMs = 500,
    };
}
