using Millrace.Base;
using Millrace.Core.Controller;
using Millrace.Core.Log;
using Millrace.Core.Model;

namespace Millrace.Broker.Cluster.Quorum;

/// <summary>What a starting node knows about the cluster that it belongs to.</summary>
/// <param name="Membership">Null if the data directory has not been a member's.</param>
/// <param name="ClusterId">From meta.properties, else from the settings; null if neither has one.</param>
internal sealed record KnownCluster(Membership? Membership, string? ClusterId);

/// <summary>How a node's copy of the metadata relates to the store.</summary>
internal enum Standing
{
    /// <summary>The store continues the copy, or replaces it.</summary>
    Behind,

    /// <summary>The copy is of this store, unless the store was restored from a backup.</summary>
    SameGeneration,

    /// <summary>The store was formed without this copy, which has more than what it started from.</summary>
    Ahead,
}

/// <summary>
/// The data directory of a node that has yet to join: what it holds, whether it fits a cluster, and its change to
/// that cluster. It is used on the controller's loop.
/// 1. A member's copy of the metadata is never deleted, only moved aside.
/// </summary>
internal sealed class MemberDirectory(
    ClusterSettings settings, LogDirs directories, MetadataCopy copy, KnownCluster known, Action<Notice> log)
{
    private Membership? _membership = known.Membership;
    private ClusterImage? _image;

    public MetadataCopy Copy => copy;

    public Action<Notice> Log => log;

    public bool HasJoined { get; private set; }

    /// <summary>The store of which the metadata is a copy; empty if it is none yet.</summary>
    public string Generation => _membership?.Generation ?? "";

    /// <summary>The voters that the directory has recorded; null if it is no member's.</summary>
    public VoterList? Voters => _membership?.Voters;

    /// <summary>The stored metadata, until <see cref="Join"/>.</summary>
    public ClusterImage Image => _image ??= Replayed();

    public Announcement Announcement => field ??= new(
        Kind, copy.End.Epoch.Value, copy.End.EndOffset.Value, ClusterId is not null, RollCall.VoterIds(settings))
    {
        Lineage = Generation.Length > 0 ? _membership!.Lineage : "",
        ChangedAt = copy.ChangedAt,
        HighestEpoch = Math.Max(Rebuild.HighestEpoch(Image), Generation.Length > 0 ? HighestEpochOfLogs() : 0),
        NextProducerId = Image.NextProducerId,
        Topics = Image.Topics.ByName.Count,
        Brokers = Generation.Length > 0 ? [.. Image.Brokers.Brokers.Keys] : [],
    };

    private IDisk Disk => directories.Metadata.Disk;

    private string? ClusterId => _membership?.ClusterId ?? known.ClusterId;

    private DirectoryKind Kind => _membership is not null || copy.HasOtherVoters ? DirectoryKind.Member
        : Image.Topics.Values.Any() ? DirectoryKind.Single
        : DirectoryKind.WithoutTopics;

    public List<TopicIdentity> FirstTopics() => Objection.FirstOf(Image.Topics);

    /// <exception cref="IOException">The directory has partitions, and has never had metadata.</exception>
    public void RefusePartitionsWithoutMetadata()
    {
        if (_membership is null && copy.End.EndOffset == Offset.Zero && HasPartitions())
        {
            throw new IOException("The data directory has partitions but no metadata. Start it once as a single node, "
                + "without controller.quorum.voters, so that it adopts them; or give another directory.");
        }
    }

    /// <summary>Call before a cluster is formed without metadata, in which the partitions would be unknown.</summary>
    /// <exception cref="IOException">The directory has partitions.</exception>
    public void RefusePartitionsWithoutCopy()
    {
        if (HasPartitions())
        {
            throw new IOException("The quorum has no metadata, and no node that has started has a readable copy. Start "
                + $"the other nodes. If none has one, keep the data directories, and add only {MetadataFiles.Folder} "
                + "from a backup to one of them.");
        }
    }

    public ClusterRecord NewCluster(IRandomness randomness)
    {
        var id = ClusterId ?? $"{randomness.NewUuid()}";
        var lineage = _membership?.Lineage ?? (copy.HasOtherVoters ? id : $"{randomness.NewUuid()}");
        var isNew = lineage != id && (Generation.Length == 0 || copy.End.EndOffset == Offset.Zero);
        return new ClusterRecord(
            id, lineage, $"{randomness.NewUuid()}", isNew ? copy.End.EndOffset.Value : -1, RollCall.VoterIds(settings));
    }

    /// <exception cref="IOException">The node does not belong in the cluster.</exception>
    public Standing StandingIn(ClusterRecord cluster, RebuiltRecord? rebuilt, long storeEnd)
    {
        if (Generation == cluster.Generation)
            return Standing.SameGeneration;
        var hasFollowed = Generation.Length > 0 && copy.End.EndOffset > Offset.Zero;
        var isAbandoned = Generation.Length > 0 && Generation == rebuilt?.Replaces;
        if (isAbandoned)
            return Standing.Behind;
        if (Refusal(cluster) is not { } refusal)
        {
            // A store that was never rebuilt and has another generation than a member's copy is from before that copy.
            var isAhead = rebuilt?.IsOlderThan(copy.End)
                ?? (cluster.SeedEnd >= 0 || storeEnd < copy.End.EndOffset.Value);
            return hasFollowed && isAhead ? Standing.Ahead : Standing.Behind;
        }

        // The voters that this node has followed have lost their disks, and have formed a new cluster.
        var hasSameVoters = Voters is { } own && (own.HasVotersOf(settings.Voters)
            || (own.Epoch > 0 && own.Voters.Intersect(settings.Voters).Count() * 2 > own.Voters.Count));
        return hasFollowed && hasSameVoters ? Standing.Ahead : throw new IOException(refusal);
    }

    private string Setting => new VoterList(0, settings.Seed).Setting;

    /// <summary>Records the voters of the cluster that the node has joined.</summary>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public void Remember(VoterList voters)
    {
        if ($"{voters}" == $"{Voters}" && _membership!.Setting == Setting)
            return;
        var membership = _membership! with { Voters = voters, Setting = Setting };
        membership.Write(Disk);
        _membership = membership;
    }

    /// <summary>Marks the directory as a member's, so that it no longer runs alone.</summary>
    public void Mark(ClusterRecord cluster)
    {
        if (_membership is null)
            Store(cluster, generation: "");
    }

    /// <summary>Makes the copy a prefix of the cluster's log.</summary>
    public void Join(ClusterRecord cluster, RebuiltRecord? rebuilt)
    {
        if (Generation != cluster.Generation || !copy.IsReadable)
        {
            if (Generation.Length > 0 && Generation == rebuilt?.Replaces && rebuilt.SetAside.Contains(settings.NodeId))
                SetReplicasAside(rebuilt.SetAside);
            if (Generation.Length > 0 && (copy.End.EndOffset > Offset.Zero || !copy.IsReadable))
            {
                log.Info($"This node's copy of the metadata is replaced by the quorum's. The former one is kept in "
                    + $"{copy.MoveAside().As("path")}.");
            }

            Mark(cluster);
            copy.Clear(settings.Voters.Select(voter => voter.Id));
            Store(cluster, cluster.Generation);
        }

        _image = ClusterImage.Empty;
        HasJoined = true;
    }

    private string? Refusal(ClusterRecord cluster)
    {
        if (ClusterId is { } own && own != cluster.ClusterId)
        {
            return $"Node {settings.NodeId} belongs to cluster {own}, by its data directory or by cluster.id, but its "
                + $"voters are those of cluster {cluster.ClusterId}. Correct controller.quorum.voters, or give the "
                + "node another data directory and no other cluster.id.";
        }

        var isRelated = _membership is not null ? _membership.Lineage == cluster.Lineage
            : Kind == DirectoryKind.WithoutTopics
                || (Kind == DirectoryKind.Member && cluster.Lineage == cluster.ClusterId);
        return isRelated ? null
            : $"Cluster {cluster.ClusterId} was formed without the data of node {settings.NodeId}, so the node cannot "
                + "join it with this data directory, which is unchanged. Give it another directory to join. To bring "
                + "its topics along, run this one apart and copy them with a mirror.";
    }

    /// <summary>Renames the replicas that have a peer in the history that the cluster continues.</summary>
    private void SetReplicasAside(IReadOnlyList<int> brokers)
    {
        foreach (var dir in directories.Online)
            dir.Checkpoints.Forget(directories.FoldersOf(dir).SetAside(HasPeer));

        bool HasPeer(TopicPartition id) => Image.Find(id.Topic) is { } topic && topic.Has(id.Partition)
            && !topic.Partitions[id.Partition].Replicas.All(brokers.Contains);
    }

    /// <summary>The logs are newer than the metadata if only that was restored.</summary>
    private int HighestEpochOfLogs()
    {
        var highest = 0;
        foreach (var dir in directories.Online)
            dir.Guard(() => highest = Math.Max(highest, directories.FoldersOf(dir).HighestEpoch()));
        return highest;
    }

    private bool HasPartitions() => directories.FoldersOf(directories.Metadata).Find().Count > 0;

    private void Store(ClusterRecord cluster, string generation)
    {
        _membership = new Membership(cluster.ClusterId, cluster.Lineage, generation, settings.Known.InForce)
        {
            Setting = Setting,
        };
        _membership.Write(Disk);
    }

    private ClusterImage Replayed()
    {
        var replay = new MetadataReplay();
        foreach (var record in copy.Records)
            replay.Replay(record);
        return replay.Image;
    }
}
