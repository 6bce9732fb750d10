using System.Globalization;
using Millrace.Base;
using Millrace.Client;
using Millrace.Client.Producing;
using Millrace.Client.Routing;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// Moves a target's offsets back after the cluster was restored. New records reuse the offsets that the restore lost,
/// so the sink would skip them. The restore leaves the ends of each topic in the <see cref="TopicHistory"/>.
/// </summary>
public static class RestoredOffsets
{
    public const string Topic = TopicHistory.Topic;

    /// <summary>The record that says up to which offsets a topic has the records of a former cluster.</summary>
    public static PlainRecord RecordOf(string formerCluster, string topic, IReadOnlyList<long> ends) =>
        TopicHistory.RecordOf(topic, GroupOf(formerCluster), new TopicIdentity(0, string.Join(',', ends), ends.Count));

    /// <summary>The task with a topic's first partition moves all of its offsets, and the others wait for that.
    /// </summary>
    /// <returns>The topic's origin in the target afterwards.</returns>
    internal static async Task<string> MoveBackAsync(ISink sink, SinkContext context, RequestRouter router,
        string topic, string origin, CancellationToken cancellation)
    {
        if (context.Origins!.RestoredFrom(topic, origin) is not { } former)
            return origin;
        var history = new TopicHistory(router, context.Config, context.Log, GroupOf(former));
        if ((await history.ReadAsync(cancellation)).GetValueOrDefault(topic) is not { } restored)
            return origin;
        if (!context.Partitions.Contains(new TopicPartition(topic, 0)))
            throw new SinkUnavailableException($"another task is moving the offsets of restored topic {topic}");
        var ends = restored.Id.Split(',').Index().ToDictionary(
            it => new TopicPartition(topic, it.Index), it => long.Parse(it.Item, CultureInfo.InvariantCulture));
        await MoveBackAsync(sink, context, topic, ends, cancellation);
        return context.Origins.Of(topic);
    }

    private static string GroupOf(string formerCluster) => $"/restored/{formerCluster}";

    private static async Task MoveBackAsync(ISink sink, SinkContext context, string topic,
        Dictionary<TopicPartition, long> ends, CancellationToken cancellation)
    {
        Dictionary<TopicPartition, long> beyond;
        await using (var reader = await sink.OpenAsync(context with { Partitions = [.. ends.Keys] }, cancellation))
        {
            var stored = await reader.StoredOffsetsAsync(cancellation);
            beyond = stored.Where(it => it.Value > ends.GetValueOrDefault(it.Key, long.MaxValue)).ToDictionary();
        }

        await using var writer = await sink.OpenAsync(context with { Partitions = [], Origins = null }, cancellation);
        if (beyond.Count > 0)
            await writer.SetOffsetsAsync(beyond.ToDictionary(it => it.Key, it => (long?)ends[it.Key]), cancellation);
        await writer.Origins!.WriteOriginAsync(topic, context.Origins!.Of(topic), cancellation);
        foreach (var (id, offset) in beyond)
        {
            context.Log($"the target's offset of {id.ToString().As("partition")} is moved back from "
                + $"{offset.As("offset")} to {ends[id].As("end")}, where the restored records end. The target keeps "
                + $"what it got from the lost ones; 'millrace connector verify' shows the differences");
        }
    }
}
