using Millrace.Core.Model;

namespace Millrace.Broker.Cluster.Quorum;

/// <summary>What a node's data directory holds, as it says while the store has no cluster.</summary>
/// <remarks>Release 0.2.0 writes and reads only the first five words.</remarks>
internal sealed record Announcement(DirectoryKind Kind, int Epoch, long End, bool HasClusterId, string VoterIds)
{
    public const int Words = 12;

    private const int WordsOfRelease = 5;

    /// <summary>The <see cref="ClusterRecord.Lineage"/>; empty unless the directory has followed a quorum.</summary>
    public string Lineage { get; init; } = "";

    /// <summary>Whether the copy only repeats a store that was abandoned because another node has more.</summary>
    public bool IsSuperseded { get; init; }

    /// <summary>The time of the copy's last record.</summary>
    public Instant ChangedAt { get; init; }

    /// <summary>The highest leader epoch or partition epoch.</summary>
    public int HighestEpoch { get; init; }

    public long NextProducerId { get; init; }

    public int Topics { get; init; }

    /// <summary>The registered brokers, each of which may have a newer copy.</summary>
    public IReadOnlyList<int> Brokers { get; init; } = [];

    public byte[] Bytes => QuorumKeys.Encode(
        (int)Kind, Epoch, End, HasClusterId ? 1 : 0, VoterIds, Lineage, IsSuperseded ? 1 : 0, ChangedAt.Milliseconds,
        HighestEpoch, NextProducerId, Topics, string.Join(',', Brokers));

    /// <summary>The node with the highest rank forms the cluster.</summary>
    public (DirectoryKind, bool, int, long, bool) Rank =>
        (Kind, !IsSuperseded && End > 0, Epoch, End, HasClusterId);

    public static Announcement Of(byte[] value)
    {
        var it = QuorumKeys.Decode(value, WordsOfRelease);
        var announcement = new Announcement(
            (DirectoryKind)QuorumKeys.Number(it[0]), (int)QuorumKeys.Number(it[1]), QuorumKeys.Number(it[2]),
            it[3] == "1", it[4]);
        return it.Length < Words ? announcement : announcement with
        {
            Lineage = it[5],
            IsSuperseded = it[6] == "1",
            ChangedAt = new Instant(QuorumKeys.Number(it[7])),
            HighestEpoch = (int)QuorumKeys.Number(it[8]),
            NextProducerId = QuorumKeys.Number(it[9]),
            Topics = (int)QuorumKeys.Number(it[10]),
            Brokers = QuorumKeys.Ids(it[11]),
        };
    }
}

internal enum DirectoryKind
{
    WithoutTopics,

    /// <summary>The topics of a single node.</summary>
    Single,

    /// <summary>A member's copy of a cluster's metadata, from Millrace or from Kafka.</summary>
    Member,
}
