using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Client.Tables;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Connect.Sources;

namespace Millrace.Pipelines.Topics;

/// <summary>
/// Where a capture and its topics ended when it got its journal. The topics' target stores this in its first Kafka
/// transaction, so that a sink which has read the topics finds the same place at any later time.
/// </summary>
/// <param name="Position">The last position that the capture stored without a journal.</param>
/// <param name="Offsets">For each topic, the ends of its partitions.</param>
internal sealed record PlainEnd(string Position, Dictionary<string, long[]> Offsets)
{
    /// <summary>Returns null if the capture never had a plain position. Its plain producer must be fenced.</summary>
    public static async Task<PlainEnd?> FindAsync(
        RequestRouter router, TopicAccess capture, CancellationToken cancellation)
    {
        // The ends come first: if they have committed records of the topics' target, the scan finds its record too.
        var offsets = await EndsAsync(router, capture.Config, cancellation);
        var key = KeyOf(capture.Config);
        byte[]? stored = null;
        byte[]? position = null;
        await new TableScan(router, capture.Config[KafkaProperties.OffsetStorageTopic]).ReadAsync(record =>
        {
            if (record.Key.AsSpan().SequenceEqual(key))
                stored = record.Value;
            else if (record.Key.AsSpan().SequenceEqual(capture.PositionKey))
                position = record.Value;
        }, cancellation);
        if (position is null)
            return null;
        var known = stored is null ? null : JsonSerializer.Deserialize<PlainEnd>(stored);
        var text = Encoding.UTF8.GetString(position);

        // A record with another plain position is from an earlier capture of this name.
        return TopicsOffset.IsPlain(position) && known?.Position != text ? new PlainEnd(text, offsets) : known;
    }

    public long OffsetOf(TopicPartition partition) =>
        Offsets.GetValueOrDefault(partition.Topic, []).ElementAtOrDefault(partition.Partition);

    public SourceRecord ToRecord(ConnectorConfig capture) => new(
        capture[KafkaProperties.OffsetStorageTopic], KeyOf(capture), JsonSerializer.SerializeToUtf8Bytes(this));

    private static byte[] KeyOf(ConnectorConfig capture) => JsonSerializer.SerializeToUtf8Bytes(new JsonArray(
        capture.Name, new JsonObject { ["server"] = capture[CaptureProperties.TopicPrefix], ["journal"] = "origin" }));

    private static async Task<Dictionary<string, long[]>> EndsAsync(
        RequestRouter router, ConnectorConfig capture, CancellationToken cancellation)
    {
        var prefix = new TopicNaming(capture).TablePrefix;
        var partitions = from topic in (await router.MetadataAsync(null, cancellation)).Topics
                         where topic.Name!.StartsWith(prefix, StringComparison.Ordinal)
                         from partition in topic.Partitions
                         select new TopicPartition(topic.Name!, partition.PartitionIndex);
        var ends = await router.AllOffsetsAsync([.. partitions], OffsetSpec.LastStable, cancellation);
        return ends.OrderBy(end => end.Key).GroupBy(end => end.Key.Topic, end => end.Value)
            .ToDictionary(topic => topic.Key, topic => topic.ToArray());
    }
}
