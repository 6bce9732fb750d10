using System.Globalization;
using Millrace.Broker.Partitions;
using static Millrace.Broker.Metrics.MetricType;

namespace Millrace.Broker.Metrics;

/// <summary>The topic and partition metrics, named as in kafka_exporter and Kafka.</summary>
internal static class TopicMetrics
{
    public static readonly MetricTable<HostedTopic> Topics = new("Topics", ["topic"], it => [it.Name])
    {
        { Gauge, "kafka_topic_partitions", "Partitions of the topic.", it => it.PartitionCount },
        {
            Gauge, "millrace_topic_size_bytes", "Size of the topic's logs on this node, excluding indexes.",
            it => Open(it).Sum(partition => partition.Log.SizeInBytes)
        },
        {
            Counter, "kafka_server_brokertopicmetrics_messagesin_total",
            "Records appended since startup, including transaction markers.",
            it => Open(it).Sum(partition => partition.Log.AppendedRecords)
        },
        {
            Counter, "kafka_server_brokertopicmetrics_bytesin_total", "Bytes appended since startup.",
            it => Open(it).Sum(partition => partition.Log.AppendedBytes)
        },
        {
            Counter, "kafka_server_brokertopicmetrics_bytesout_total", "Bytes sent to consumers since startup.",
            it => Open(it).Sum(partition => partition.FetchedBytes)
        },
    };

    /// <summary>
    /// Metrics of partitions with an open log: soon after startup, all except new ones without records.
    /// </summary>
    public static readonly MetricTable<Partition> Partitions = new(
        "Partitions", ["topic", "partition"],
        it => [it.Id.Topic, it.Id.Partition.ToString(CultureInfo.InvariantCulture)])
    {
        {
            Gauge, "kafka_topic_partition_current_offset", "The high watermark: consumers can read below this offset.",
            it => it.HighWatermark.Value
        },
        { Gauge, "kafka_topic_partition_oldest_offset", "The log start offset.", it => it.Log.LogStartOffset.Value },
        {
            Gauge, "kafka_cluster_partition_laststableoffsetlag", "Records below the high watermark that "
            + "an open transaction hides from read_committed consumers.",
            it => it.HighWatermark - it.LastStableOffset
        },
        { Gauge, "kafka_topic_partition_replicas", "Number of replicas.", it => it.Image.Replicas.Length },
        { Gauge, "kafka_topic_partition_in_sync_replica", "Number of in-sync replicas.", it => it.Image.Isr.Length },
        {
            Gauge, "kafka_topic_partition_under_replicated_partition", "1 if under-replicated.",
            it => it.Image.IsUnderReplicated ? 1 : 0
        },
        { Gauge, "kafka_log_log_size", "Log size in bytes, excluding indexes.", it => it.Log.SizeInBytes },
        { Gauge, "kafka_log_log_numlogsegments", "Number of log segments.", it => it.Log.Segments.Count },
    };

    /// <summary>Leader metrics of the partitions with an open log.</summary>
    public static readonly MetricTable<Partition> Leaders = new(
        "Partitions, by leader", ["topic", "partition"],
        it => [it.Id.Topic, it.Id.Partition.ToString(CultureInfo.InvariantCulture)])
    {
        { Gauge, "kafka_topic_partition_leader", "Node id of the leader.", it => it.Image.Leader },
        {
            Gauge, "kafka_topic_partition_leader_is_preferred", "1 if the leader is the preferred replica.",
            it => it.Image.Replicas.IndexOf(it.Image.Leader) == 0 ? 1 : 0
        },
        {
            Gauge, "millrace_partition_follower_lag_records",
            "On the leader: the records that the slowest follower has not flushed.", it => it.FollowerLag
        },
    };

    public static readonly MetricTable<int> Omitted = new("Partitions, in total")
    {
        {
            Gauge, "millrace_metrics_omitted_partitions",
            "Partitions whose own metrics are left out because of metrics.max.partitions.", count => count
        },
    };

    /// <param name="maxPartitions">The value of metrics.max.partitions.</param>
    public static IEnumerable<MetricFamily> Read(LocalReplicas replicas, int maxPartitions)
    {
        List<Partition> open = [.. replicas.Open];
        var isOverLimit = maxPartitions >= 0 && open.Count > maxPartitions;
        var shown = isOverLimit ? [.. open.Where(NeedsAttention).Take(maxPartitions)] : open;
        return
        [
            .. Topics.Read(replicas.Topics), .. Partitions.Read(shown), .. Leaders.Read(shown),
            .. Omitted.Read([open.Count - shown.Count]),
        ];
    }

    private static bool NeedsAttention(Partition partition) =>
        partition.Image.IsUnderReplicated || partition.LastStableOffset < partition.HighWatermark;

    private static IEnumerable<Partition> Open(HostedTopic topic) => topic.Partitions.Where(it => it.IsOpen);
}
