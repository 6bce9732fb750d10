using Millrace.Protocol.Wire;

namespace Millrace.Client.Groups;

/// <summary>Version 0 of the subscriptions and assignments of Kafka's consumers, and a round-robin assignor.</summary>
internal static class ConsumerProtocol
{
    public static byte[] Subscription(IReadOnlyCollection<string> topics, byte[]? userData = null) =>
        Write(topics, (_, _) => { }, userData);

    public static byte[] Assignment(IEnumerable<TopicPartition> partitions)
    {
        var topics = partitions.ToLookup(id => id.Topic, id => id.Partition);
        return Write([.. topics.Select(topic => topic.Key)], (writer, topic) =>
        {
            writer.Int32(topics[topic].Count());
            foreach (var partition in topics[topic])
                writer.Int32(partition);
        });
    }

    public static List<TopicPartition> ReadAssignment(ReadOnlyMemory<byte> bytes)
    {
        var partitions = new List<TopicPartition>();
        var reader = new WireReader(bytes.ToArray());
        for (var topics = Open(ref reader, bytes); topics > 0; topics--)
        {
            var topic = reader.String(flexible: false);
            for (var count = reader.ArrayCount(flexible: false, allowNull: false); count > 0; count--)
                partitions.Add(new TopicPartition(topic, reader.Int32()));
        }
        return partitions;
    }

    /// <summary>Deals the partitions of all topics, in their order, to the members that subscribe to them.</summary>
    public static ILookup<string, TopicPartition> Assign(
        IEnumerable<(string Id, ReadOnlyMemory<byte> Subscription)> members, IEnumerable<TopicPartition> partitions)
    {
        var sorted = members.OrderBy(member => member.Id, StringComparer.Ordinal)
            .Select(member => (member.Id, Topics: ReadSubscription(member.Subscription))).ToList();
        return partitions.Order().Select((partition, turn) => (Partition: partition, Owner: Enumerable
                .Range(turn, sorted.Count).Select(i => sorted[i % sorted.Count])
                .FirstOrDefault(member => member.Topics.Contains(partition.Topic)).Id ?? ""))
            .ToLookup(pair => pair.Owner, pair => pair.Partition);
    }

    private static HashSet<string> ReadSubscription(ReadOnlyMemory<byte> bytes)
    {
        var topics = new HashSet<string>();
        var reader = new WireReader(bytes.ToArray());
        for (var count = Open(ref reader, bytes); count > 0; count--)
            topics.Add(reader.String(flexible: false));
        return topics;
    }

    /// <summary>Skips the version, and returns the number of topics.</summary>
    private static int Open(ref WireReader reader, ReadOnlyMemory<byte> bytes)
    {
        if (bytes.IsEmpty)
            return 0;
        reader.Int16();
        return reader.ArrayCount(flexible: false, allowNull: false);
    }

    private static byte[] Write(
        IReadOnlyCollection<string> topics, Action<WireWriter, string> afterTopic, byte[]? userData = null)
    {
        using var writer = new WireWriter();
        writer.Int16(0);
        writer.Int32(topics.Count);
        foreach (var topic in topics)
        {
            writer.String(topic, flexible: false);
            afterTopic(writer, topic);
        }
        writer.NullableBytes(userData is null ? default(ReadOnlyMemory<byte>?) : userData, flexible: false);
        return writer.WrittenSpan.ToArray();
    }
}
