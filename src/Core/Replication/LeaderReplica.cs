using Millrace.Base;
using Millrace.Core.Controller;
using Millrace.Core.Model;

namespace Millrace.Core.Replication;

/// <summary>
/// The decisions of a partition's leader: the high watermark, and which ISR to propose to the controller. It has no
/// clock and no I/O. Owned by its partition and used under that lock.
/// 1. The high watermark is the lowest flushed offset of the maximal ISR: the members that the metadata has, and every
/// follower that was proposed in the current partition epoch. So the fate of a proposal need not be known.
/// 2. The ISR changes only with the metadata, never with a response.
/// 3. The high watermark does not move while the ISR is smaller than the minimum (KIP-966).
/// </summary>
internal sealed class LeaderReplica(int nodeId)
{
    /// <summary>The leader of any partition with one replica. It never changes, so all of them share it.</summary>
    public static readonly LeaderReplica Sole = new(-1);

    private FollowerProgress[] _followers = [];
    private PartitionImage _image = PartitionImage.Unknown;
    private volatile Resignation _resignation;

    public bool IsSole => this == Sole;

    /// <summary>The log end offset at the election. An earlier leader may have committed all that is below.</summary>
    public Offset ElectedAt { get; set; }

    public bool IsUnderMinIsr { get; private set; }

    /// <summary>Whether the leader serves nothing, because another replica may have records that it lacks.</summary>
    public bool IsWithheld => _resignation == Resignation.Incomplete;

    public IReadOnlyList<FollowerProgress> Followers => _followers;

    public bool NeedsProposal
    {
        get
        {
            bool isNeeded = _resignation != Resignation.None;
            foreach (FollowerProgress follower in _followers)
                isNeeded |= follower.NeedsProposal;
            return isNeeded;
        }
    }

    /// <summary>Takes the partition's metadata and the topic's min.insync.replicas.</summary>
    public void Update(PartitionImage image, int minInSyncReplicas)
    {
        Invariant.That(!IsSole && image.Leader == nodeId && image.PartitionEpoch >= _image.PartitionEpoch);
        IsUnderMinIsr = image.Isr.Length < image.MinIsr(minInSyncReplicas);
        bool isKnown = _image != PartitionImage.Unknown && image.PartitionEpoch == _image.PartitionEpoch;
        _image = image;
        if (isKnown)
            return;
        _followers = [.. image.Replicas.Where(id => id != nodeId).Select(id => Find(id) ?? new FollowerProgress(id))];
        foreach (FollowerProgress follower in _followers)
            follower.SetMembership(image.Isr.Contains(follower.Id));
        if (_resignation == Resignation.DiskFull && image.Isr.Length == 1)
            _resignation = Resignation.None;
    }

    public FollowerProgress? Find(int replica)
    {
        foreach (FollowerProgress follower in _followers)
        {
            if (follower.Id == replica)
                return follower;
        }

        return null;
    }

    /// <summary>The offset that the high watermark may rise to; None if it must not move.</summary>
    /// <param name="flushed">The offset below which the leader's own log is on stable storage.</param>
    public Offset HighWatermark(Offset flushed)
    {
        foreach (FollowerProgress follower in _followers)
        {
            if (follower.HoldsHighWatermark)
                flushed = Offset.Min(flushed, follower.Flushed);
        }

        return IsUnderMinIsr || IsWithheld ? Offset.None : flushed;
    }

    /// <summary>
    /// The lowest log start offset of the replicas that may be elected, for DeleteRecords. Below the minimum ISR these
    /// include replicas outside it.
    /// </summary>
    public Offset LowWatermark(Offset logStart) => _followers
        .Where(follower => follower.IsInIsr || follower.IsJoining || IsUnderMinIsr)
        .Select(follower => follower.LogStart).Aggregate(logStart, Offset.Min);

    /// <summary>Takes the position of a follower whose log is a prefix of the leader's.</summary>
    public void OnFetch(in FollowerPosition position, Offset highWatermark, Offset logEnd)
    {
        Invariant.That(position.Flushed <= logEnd);
        Find(position.Replica)?.OnFetch(position, highWatermark, Offset.Max(highWatermark, ElectedAt), logEnd);
    }

    /// <summary>Accounts for elapsed time. Returns true if no follower is awaited, so that time may stop.</summary>
    public bool Tick(Offset logEnd, long elapsedMs, long maxLagMs)
    {
        bool isIdle = true;
        foreach (FollowerProgress follower in _followers)
        {
            follower.Tick(logEnd, elapsedMs, maxLagMs);
            isIdle &= !follower.HoldsHighWatermark || follower.Flushed >= logEnd;
        }

        return isIdle && !NeedsProposal;
    }

    /// <summary>Gives up leadership. With a full disk it does so only if another replica is in sync.</summary>
    public void Resign(Resignation reason)
    {
        if (!IsSole && reason > _resignation && (reason != Resignation.DiskFull || _image.Isr.Length > 1))
            _resignation = reason;
    }

    /// <summary>The ISR to ask for; null if it should stay as it is.</summary>
    public IsrProposal? Proposal()
    {
        if (!NeedsProposal)
            return null;
        IEnumerable<(int, long)> members = _resignation != Resignation.None
            ? _followers.Where(it => it.IsInIsr).Select(it => (it.Id, -1L))
            : _followers.Where(it => it.IsProposed).Select(it => (it.Id, it.IsInIsr ? -1 : it.BrokerEpoch))
                .Prepend((nodeId, -1L));
        return new IsrProposal(_image.LeaderEpoch, _image.PartitionEpoch, [.. members], _resignation);
    }

    /// <summary>
    /// The controller refused a proposal. Refused followers stay in the maximal ISR until a proposal without them has
    /// ended the partition epoch, because a copy of the first may still be under way. A leader that could not resign
    /// is the best replica that is left, and continues.
    /// </summary>
    public void OnRefused(IsrProposal proposal)
    {
        if (proposal.PartitionEpoch != _image.PartitionEpoch)
            return;
        if (proposal.Resignation == _resignation)
            _resignation = Resignation.None;
        foreach (FollowerProgress follower in _followers)
            follower.Refuse();
    }
}

/// <summary>Why a leader gives up its partition, in rising order of urgency.</summary>
internal enum Resignation
{
    None,
    DiskFull,

    /// <summary>The log is offline, or has a damaged range that only a follower can refill.</summary>
    StorageFailed,

    /// <summary>The log lacks committed records.</summary>
    Incomplete,
}

/// <summary>An ISR for AlterPartition. Members with the broker epoch -1 are in the ISR already.</summary>
internal sealed record IsrProposal(
    LeaderEpoch LeaderEpoch, int PartitionEpoch, IReadOnlyList<(int Id, long BrokerEpoch)> Isr,
    Resignation Resignation);
