using System.Globalization;
using Millrace.Protocol.Wire;

namespace Millrace.Connect.Sinks;

/// <summary>What the offsets or versions in a target are positions in.</summary>
/// <param name="Cluster">The cluster's id.</param>
/// <param name="TopicId">The topic's id, which brokers before Kafka 2.8 report as zero.</param>
/// <param name="Partitions">The topic's number of partitions.</param>
/// <param name="Epoch">The connector's version.epoch.</param>
internal sealed record TopicOrigin(string Cluster, string TopicId, int Partitions, int Epoch)
{
    private static readonly string NoId = $"{Uuid.Zero}";

    /// <summary>Returns null for any text that is not the result of <see cref="ToString"/>.</summary>
    public static TopicOrigin? Parse(string? text) =>
        text?.Split(' ', 8) is ["topic", var id, "partitions", var count, "epoch", var epoch, "cluster", var cluster]
        && int.TryParse(count, CultureInfo.InvariantCulture, out var partitions)
        && int.TryParse(epoch, CultureInfo.InvariantCulture, out var number)
            ? new TopicOrigin(cluster, id, partitions, number)
            : null;

    /// <summary>A restored topic keeps its id in a new cluster, where its last offsets have other records.</summary>
    public bool IsSameTopic(TopicOrigin other) =>
        Cluster == other.Cluster && (TopicId == other.TopicId || TopicId == NoId || other.TopicId == NoId);

    public bool IsRestoredAs(TopicOrigin now) => TopicId != NoId && TopicId == now.TopicId && Cluster != now.Cluster;

    public override string ToString() => $"topic {TopicId} partitions {Partitions} epoch {Epoch} cluster {Cluster}";
}
