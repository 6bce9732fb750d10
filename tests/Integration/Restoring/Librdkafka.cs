using Confluent.Kafka;

namespace Millrace.Integration.Restoring;

/// <summary>The independent client that writes before a restore, and reads after it.</summary>
internal static class Librdkafka
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    public static IProducer<string, string> Transactional(string bootstrap, string id, int timeoutMs = 600_000)
    {
        var config = new ProducerConfig
        {
            BootstrapServers = bootstrap,
            TransactionalId = id,
            TransactionTimeoutMs = timeoutMs,
            LingerMs = 0,
            ReconnectBackoffMaxMs = 200,
        };
        var producer = new ProducerBuilder<string, string>(config).SetLogHandler((_, _) => { }).Build();
        producer.InitTransactions(Timeout);
        return producer;
    }

    public static Task SendAsync(this IProducer<string, string> producer, string value, params string[] topics) =>
        Task.WhenAll(topics.Select(topic => producer.ProduceAsync(topic, new() { Key = "key", Value = value })));

    public static async Task CommitAsync(this IProducer<string, string> producer, string value, params string[] topics)
    {
        producer.BeginTransaction();
        await producer.SendAsync(value, topics);
        producer.CommitTransaction(Timeout);
    }

    /// <summary>The committed records of a topic's first partition.</summary>
    public static List<ConsumeResult<string, string>> Read(string bootstrap, string topic)
    {
        using var consumer = Consumer(bootstrap, "reader");
        consumer.Assign(new TopicPartitionOffset(topic, 0, Offset.Beginning));
        List<ConsumeResult<string, string>> records = [];
        while ((consumer.Consume(Timeout) ?? throw new TimeoutException(topic)) is { IsPartitionEOF: false } record)
            records.Add(record);
        return records;
    }

    public static string[] Values(string bootstrap, string topic) =>
        [.. Read(bootstrap, topic).Select(record => record.Message.Value)];

    public static long Committed(string bootstrap, string group, string topic)
    {
        using var consumer = Consumer(bootstrap, group);
        return consumer.Committed([new TopicPartition(topic, 0)], Timeout)[0].Offset;
    }

    public static IConsumer<string, string> Consumer(string bootstrap, string group) =>
        new ConsumerBuilder<string, string>(new ConsumerConfig
        {
            BootstrapServers = bootstrap,
            GroupId = group,
            EnableAutoCommit = false,
            EnablePartitionEof = true,
            FetchWaitMaxMs = 50,
            CheckCrcs = true,
            IsolationLevel = IsolationLevel.ReadCommitted,
        }).SetLogHandler((_, _) => { }).Build();
}
