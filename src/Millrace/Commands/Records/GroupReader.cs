using System.Runtime.CompilerServices;
using Confluent.Kafka;
using Millrace.Admin;
using IsolationLevel = Confluent.Kafka.IsolationLevel;
using TopicPartition = Confluent.Kafka.TopicPartition;

namespace Millrace.Commands.Records;

/// <summary>Reads a topic as a member of a group, which remembers what was read.</summary>
internal static class GroupReader
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// Ends, and leaves the group, when no more is wanted or <paramref name="stop"/> is cancelled. A record counts as
    /// read when the next is asked for.
    /// </summary>
    public static async IAsyncEnumerable<ReadRecord> ReadAsync(KafkaCluster cluster, RecordQuery query, string group,
        Func<bool> wantsMore, [EnumeratorCancellation] CancellationToken stop)
    {
        await cluster.Topics.DescribeAsync(query.Topic, stop); // says at once what a member would wait for
        var config = new ConsumerConfig(cluster.ClientConfig())
        {
            GroupId = group,
            AutoOffsetReset = query.From == Position.Earliest ? AutoOffsetReset.Earliest : AutoOffsetReset.Latest,
            EnablePartitionEof = true,
            EnableAutoOffsetStore = false,
            IsolationLevel = (IsolationLevel)query.IsolationLevel,
        };
        using var consumer = new ConsumerBuilder<byte[]?, byte[]?>(config).SetLogHandler((_, _) => { }).Build();
        consumer.Subscribe(query.Topic);
        try
        {
            HashSet<TopicPartition> begun = [], ended = [];
            while (!stop.IsCancellationRequested && wantsMore())
            {
                var record = consumer.Consume(TimeSpan.Zero)
                    ?? await Task.Run(() => consumer.Consume(Poll), CancellationToken.None);
                if (record is null)
                    continue;
                if (record.IsPartitionEOF)
                {
                    ended.Add(record.TopicPartition);
                    if (begun.Contains(record.TopicPartition))
                        Store(consumer, record.TopicPartitionOffset); // behind the markers of transactions
                    if (!query.Follow && ended.Count == consumer.Assignment.Count)
                        yield break;
                    continue;
                }

                ended.Remove(record.TopicPartition);
                yield return await cluster.Schemas.OpenAsync(query.Topic, Read(record), CancellationToken.None);
                begun.Add(record.TopicPartition);
                Store(consumer, new TopicPartitionOffset(record.TopicPartition, record.Offset + 1));
            }
        }
        finally
        {
            consumer.Close();
        }
    }

    private static void Store(IConsumer<byte[]?, byte[]?> consumer, TopicPartitionOffset next)
    {
        try
        {
            consumer.StoreOffset(next);
        }
        catch (KafkaException lost) when (lost.Error.Code == ErrorCode.Local_State)
        {
            // The partition has gone to another member, who reads the record again.
        }
    }

    private static ReadRecord Read(ConsumeResult<byte[]?, byte[]?> record) => new(record.Partition.Value,
        record.Offset.Value, Timestamps.Of(record.Message.Timestamp.UnixTimestampMs), record.Message.Key,
        record.Message.Value, [.. record.Message.Headers.Select(header =>
            new KeyValuePair<string, byte[]?>(header.Key, header.GetValueBytes()))]);
}
