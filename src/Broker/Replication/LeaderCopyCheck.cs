using Millrace.Base;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Replication;

/// <summary>
/// Has the leader verify its copy of what a follower is about to discard and fetch again, because the follower may have
/// the last good copy of some of it, or records that the leader has never had. Runs on the fetcher's loop until it
/// passes or the partition is removed.
/// </summary>
/// <param name="onChanged">Is called when <see cref="State"/> changes.</param>
internal sealed class LeaderCopyCheck(
    ReplicationSetup setup, ILoop loop, int leader, FollowedPartition partition, Action onChanged)
{
    private const short EpochRequestVersion = 4;
    private const long RetryMs = 200;
    private const long DamagedRetryMs = 5000;

    private IPeerChannel? _channel;
    private Offset _next;

    /// <summary>The first offset that the follower would discard.</summary>
    public Offset From { get; private set; }

    public LeaderCopy State { get; private set; }

    /// <summary>Where to copy the log from before it is discarded; None if the leader has every acknowledged record.
    /// </summary>
    public Offset KeepFrom { get; private set; } = Offset.None;

    private PartitionLog Log => partition.Replica.Log;

    public void Start()
    {
        From = Log.LostFrom;
        _next = From;
        if (Log.HasBytesFrom(From))
            Request();
        else
            State = LeaderCopy.Intact;
    }

    private void Request()
    {
        if (partition.State == FollowState.Removed || partition.LeaderCheck != this)
        {
            _channel?.Dispose();
            return;
        }

        if (_channel is null && setup.AddressOf(leader) is { } address)
            _channel = setup.Open(loop, address, "repair");
        if (_channel is null)
            Retry(RetryMs);
        else
            Verification.Request(_channel, setup, partition.Replica, _next, Log.LogEndOffset, OnResponse);
    }

    private void OnResponse(Verification? found)
    {
        if (found is null)
        {
            Retry(RetryMs);
        }
        else if (found.DamageEnd != Offset.None)
        {
            OnDamage(found.End, found.DamageEnd);
        }
        else if (found.End == Offset.None || found.End >= Offset.Min(Log.LogEndOffset, found.HighWatermark))
        {
            RequestEndOfEpoch();
        }
        else if (found.End > _next)
        {
            _next = found.End;
            Request();
        }
        else
        {
            Retry(RetryMs);
        }
    }

    /// <summary>A refill comes before the first fetch, which would otherwise show that the logs diverge.</summary>
    private void RequestEndOfEpoch()
    {
        var (id, latest) = (partition.Replica.Id, Log.LatestEpoch);
        var wanted = new OffsetForLeaderEpochRequest.OffsetForLeaderPartition
        {
            Partition = id.Partition, CurrentLeaderEpoch = partition.Epoch.Value, LeaderEpoch = latest.Value,
        };
        var request = new OffsetForLeaderEpochRequest { Topics = [new() { Topic = id.Topic, Partitions = [wanted] }] };
        var response = new OffsetForLeaderEpochResponse();
        _channel!.Send(
            ApiKey.OffsetForLeaderEpoch, EpochRequestVersion, request, response, setup.Settings.TimeoutMs, failure =>
            {
                if (failure is null && response.Topics is [{ Partitions: [{ ErrorCode: ErrorCode.None } found] }])
                    OnEndOfEpoch(new LeaderEpoch(found.LeaderEpoch), new Offset(found.EndOffset));
                else
                    Retry(RetryMs);
            });
    }

    /// <summary>If the leader lacks the follower's last epoch, the logs may diverge even before that offset.</summary>
    private void OnEndOfEpoch(LeaderEpoch common, Offset leaderEnd)
    {
        var ownEnd = Log.EndOffsetForEpoch(common).EndOffset;
        var agreed = ownEnd == Offset.None ? leaderEnd : Offset.Min(leaderEnd, ownEnd);
        if (leaderEnd != Offset.None && partition.Replica.MayDiscardAcknowledged(agreed) && Log.HasBytesFrom(agreed))
            KeepFrom = common == Log.LatestEpoch ? Offset.Max(From, agreed) : From;
        _channel!.Dispose();
        Become(LeaderCopy.Intact);
    }

    /// <summary>The follower waits if it can read more of the range, or if the leader lacks what it needs.</summary>
    private void OnDamage(Offset from, Offset end)
    {
        var own = end <= Log.LocalStartOffset ? null : Log.DamageAt(Offset.Max(from, Log.LocalStartOffset), out _);
        var isLostHereToo = end <= Log.LocalStartOffset || (own is not null && own.End >= end);
        var isAllItNeeds = own is not null && own.From <= From && own.End <= end;
        if (isLostHereToo && !isAllItNeeds)
        {
            _next = end;
            Request();
            return;
        }

        _next = from;
        if (State != LeaderCopy.Damaged)
        {
            setup.Log($"{partition.Replica.Id.As("partition")} keeps its log instead of copying it again, until node "
                + $"{leader.As("leader")} has repaired its offsets {from.As("from")} to {(end + -1).As("to")}.");
            Become(LeaderCopy.Damaged);
        }

        Retry(DamagedRetryMs);
    }

    private void Become(LeaderCopy state)
    {
        State = state;
        onChanged();
    }

    private void Retry(long delayMs)
    {
        _channel?.Dispose();
        _channel = null;
        loop.Schedule(loop.Steady + delayMs, Request);
    }
}

/// <summary>What is known of the leader's copy.</summary>
internal enum LeaderCopy
{
    Unknown,

    /// <summary>The follower keeps its log and follows, so that the leader can repair from it.</summary>
    Damaged,

    Intact,
}
