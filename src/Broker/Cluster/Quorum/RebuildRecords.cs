using Millrace.Base;
using Millrace.Core.Controller;

namespace Millrace.Broker.Cluster.Quorum;

/// <summary>Abandons the cluster that the store holds, so that it is formed again from the nodes' copies.</summary>
/// <param name="Generation">The abandoned generation; empty if the store held none.</param>
/// <param name="Node">The node that has more than the store.</param>
/// <param name="IsChosen">Whether an operator has chosen that node's copy, whatever the others have.</param>
/// <param name="SetAside">See <see cref="RebuiltRecord.SetAside"/>.</param>
internal sealed record RebuildOrder(string Generation, int Node, bool IsChosen, IReadOnlyList<int> SetAside)
{
    public byte[] Bytes => QuorumKeys.Encode(Generation, Node, IsChosen ? 1 : 0, string.Join(',', SetAside));

    public static RebuildOrder? In(StoreState state)
    {
        if (state[QuorumKeys.Rebuild] is not { } value)
            return null;
        var it = QuorumKeys.Decode(value, 4);
        return new(it[0], (int)QuorumKeys.Number(it[1]), it[2] == "1", QuorumKeys.Ids(it[3]));
    }

    /// <summary>
    /// The write that stops the controller and sends every node back to the formation, unless the store has changed.
    /// The log stays until then, so that each node can tell whether it has more.
    /// </summary>
    public StoreWrite Abandon(StoreState state) => new()
    {
        Conditions = [.. state.Unchanged(QuorumKeys.Cluster, QuorumKeys.End)],
        Puts = [new(QuorumKeys.Rebuild, Bytes)],
        Deletes =
        [
            QuorumKeys.Only(QuorumKeys.Cluster), QuorumKeys.Only(QuorumKeys.Founder),
            QuorumKeys.Only(QuorumKeys.Leader), QuorumKeys.Only(QuorumKeys.Pulse),
            QuorumKeys.Below(QuorumKeys.Announcements), QuorumKeys.Below(QuorumKeys.Objections),
        ],
    };
}

/// <summary>What a rebuilt store has started from.</summary>
/// <param name="Replaces">The generation that was abandoned for it; empty if the store was lost.</param>
/// <param name="SourceEpoch">The last epoch of the copy that it has started from.</param>
/// <param name="SourceEnd">The end of that copy.</param>
/// <param name="FirstProducerId">Lower ids may have had epochs that the cluster no longer knows.</param>
/// <param name="SetAside">The brokers that have served the other of two histories with the same leader epochs. Their
/// logs cannot be compared with those of the rest.</param>
internal sealed record RebuiltRecord(
    string Replaces, int SourceEpoch, long SourceEnd, long FirstProducerId, IReadOnlyList<int> SetAside)
{
    public byte[] Bytes =>
        QuorumKeys.Encode(Replaces, SourceEpoch, SourceEnd, FirstProducerId, string.Join(',', SetAside));

    public static RebuiltRecord? In(StoreState state)
    {
        if (state[QuorumKeys.Rebuilt] is not { } value)
            return null;
        var it = QuorumKeys.Decode(value, 5);
        return new(
            it[0], (int)QuorumKeys.Number(it[1]), QuorumKeys.Number(it[2]), QuorumKeys.Number(it[3]),
            QuorumKeys.Ids(it[4]));
    }

    public bool IsOlderThan(SnapshotId copy) =>
        (SourceEpoch, SourceEnd).CompareTo((copy.Epoch.Value, copy.EndOffset.Value)) < 0;
}

/// <summary>
/// A node has metadata that the store lacks, and the store has changes that the node lacks. Only an operator can
/// choose.
/// </summary>
/// <param name="Copy">What the node has.</param>
/// <param name="SharesEpochs">Whether both histories may have given out the same leader epochs.</param>
/// <param name="Served">The brokers that have served in the store's history.</param>
/// <param name="Topics">The node's first topics.</param>
internal sealed record Objection(
    Announcement Copy, bool SharesEpochs, IReadOnlyList<int> Served, IReadOnlyList<TopicIdentity> Topics)
{
    public byte[] Bytes =>
    [
        .. Copy.Bytes,
        .. QuorumKeys.Encode(
            "", SharesEpochs ? 1 : 0, string.Join(',', Served),
            string.Join(',', Topics.Select(topic => $"{topic.Name}:{topic.Id}"))),
    ];

    public static Objection Of(byte[] value)
    {
        var it = QuorumKeys.Decode(value, Announcement.Words + 3)[Announcement.Words..];
        var topics = it[2].Split(',', StringSplitOptions.RemoveEmptyEntries)
            .Select(entry => entry.Split(':')).Select(parts => new TopicIdentity(parts[0], parts[^1]));
        return new(Announcement.Of(value), it[0] == "1", QuorumKeys.Ids(it[1]), [.. topics]);
    }

    public static List<TopicIdentity> FirstOf(TopicsImage topics) =>
    [
        .. topics.InOrder().Take(MetadataOfNode.MaxTopics)
            .Select(topic => new TopicIdentity(topic.Name, topic.Id.ToString())),
    ];
}
