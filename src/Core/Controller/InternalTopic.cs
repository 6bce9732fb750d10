using Millrace.Base.Config;
using Millrace.Core.Configs;

namespace Millrace.Core.Controller;

/// <summary>The definition of a coordinator's internal topic, with Kafka's values.</summary>
/// <param name="PartitionsSetting">The broker setting that gives the topic's partitions.</param>
/// <param name="FactorSetting">The broker setting that gives its replication factor.</param>
/// <param name="Configs">The topic's configs.</param>
internal sealed record InternalTopic(
    IntSetting PartitionsSetting, IntSetting FactorSetting, (string Name, string Value)[] Configs)
{
    private const string SegmentBytes = "104857600";

    /// <summary>The broker setting that gives the topic's minimum ISR; null if it has none of its own.</summary>
    public IntSetting? MinIsrSetting { get; init; }

    /// <exception cref="KeyNotFoundException">There is no such internal topic.</exception>
    public static InternalTopic Of(string name) => name switch
    {
        TopicName.ConsumerOffsets => new(
            BrokerConfigs.OffsetsTopicNumPartitions, BrokerConfigs.OffsetsTopicReplicationFactor,
            [("cleanup.policy", "compact"), ("compression.type", "producer"), ("segment.bytes", SegmentBytes)]),
        TopicName.TransactionState => new(
            BrokerConfigs.TransactionStateLogNumPartitions, BrokerConfigs.TransactionStateLogReplicationFactor,
        [
            ("cleanup.policy", "compact"), ("compression.type", "uncompressed"), ("min.insync.replicas", "1"),
            ("segment.bytes", SegmentBytes), ("unclean.leader.election.enable", "false"),
        ])
        { MinIsrSetting = BrokerConfigs.TransactionStateLogMinIsr },
        TopicName.ShareGroupState => new(
            ShareConfigs.StateTopicNumPartitions, ShareConfigs.StateTopicReplicationFactor,
        [
            ("cleanup.policy", "delete"), ("compression.type", "producer"), ("retention.ms", "-1"),
            ("segment.bytes", SegmentBytes),
        ])
        { MinIsrSetting = ShareConfigs.StateTopicMinIsr },
        _ => throw new KeyNotFoundException($"{name} is not an internal topic."),
    };
}
