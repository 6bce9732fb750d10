using System.Text.Json;

namespace Millrace.Base;

/// <summary>What <c>millrace cluster recover</c> asks of a voter, in a tagged field of DescribeCluster.</summary>
public enum RecoveryAction : sbyte
{
    None,
    Inspect,

    /// <summary>Moves the data of the voter's etcd member aside, unless there is a quorum.</summary>
    ResetEtcd,

    /// <summary>Lets a rebuild continue without the nodes that it waits for.</summary>
    GiveUpMissing,

    /// <summary>Rebuilds the quorum from one node's metadata, whatever the others have.</summary>
    UseSource,
}

public enum QuorumPhase
{
    /// <summary>The voter cannot read the quorum's store.</summary>
    NoQuorum,

    /// <summary>The store has no cluster, and the nodes announce what they have.</summary>
    Forming,

    Formed,
}

/// <summary>A node's copy of the metadata.</summary>
/// <param name="Node">The node's id.</param>
/// <param name="Epoch">The controller epoch of its last record.</param>
/// <param name="EndOffset">The offset after that record; 0 if the node has no metadata.</param>
/// <param name="ChangedAtMs">The time of that record.</param>
/// <param name="Topics">The number of its topics.</param>
public sealed record MetadataOfNode(int Node, int Epoch, long EndOffset, long ChangedAtMs, int Topics)
{
    /// <summary>The most entries of <see cref="FirstTopics"/>.</summary>
    public const int MaxTopics = 1000;

    /// <summary>The first topics by name; empty if the node has only announced their number.</summary>
    public IReadOnlyList<TopicIdentity> FirstTopics { get; init; } = [];

    /// <summary>Whether the node has what the quorum lacks, and waits for an operator's choice.</summary>
    public bool Objects { get; init; }
}

/// <summary>A topic of one history. A client may have created the same name in another history, with another id.
/// </summary>
public sealed record TopicIdentity(string Name, string Id);

/// <summary>What a voter knows about the quorum. A response carries it as JSON in a tagged field.</summary>
/// <param name="Own">The voter's own copy.</param>
/// <param name="Phase">The state of the store.</param>
/// <param name="RunsEtcd">False if the cluster uses an operator's etcd.</param>
public sealed record VoterReport(MetadataOfNode Own, QuorumPhase Phase, bool RunsEtcd)
{
    /// <summary>The nodes that have announced their copies or that object, brokers included.</summary>
    public IReadOnlyList<MetadataOfNode> Waiting { get; init; } = [];

    /// <summary>The nodes for which the formation waits.</summary>
    public IReadOnlyList<int> Missing { get; init; } = [];

    /// <summary>The node from whose copy the quorum will be rebuilt; null unless a rebuild is under way.</summary>
    public int? Source { get; init; }

    public byte[] ToJson() => JsonSerializer.SerializeToUtf8Bytes(this);

    /// <summary>Returns null for the empty field of Kafka or of an earlier release.</summary>
    public static VoterReport? FromJson(ReadOnlySpan<byte> json) =>
        json.IsEmpty ? null : JsonSerializer.Deserialize<VoterReport>(json);
}
