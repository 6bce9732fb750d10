using Millrace.Broker.Fetching;
using Millrace.Core.Model;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Replication;

/// <summary>
/// The follower's side of a fetch session (KIP-227): it builds requests that carry only what has changed. Owned by a
/// <see cref="ReplicaFetcher"/>.
/// 1. After a request, exactly the partitions that were ready are in the session.
/// </summary>
internal sealed class FollowerSession(ReplicationSetup setup)
{
    private readonly FetchRequest _request = new();
    private readonly List<FollowedPartition> _changed = [];
    private int _id;
    private int _epoch; // 0 asks for a new session
    private bool _isReset; // since the last request was built

    /// <summary>Makes the next request list all partitions, and replace the leader's session.</summary>
    public void Reset() => (_epoch, _isReset) = (0, true);

    /// <summary>Makes the next request mention the partition.</summary>
    public void OnChanged(FollowedPartition partition)
    {
        if (!partition.IsChanged)
            _changed.Add(partition);
        partition.IsChanged = true;
    }

    public void OnResponse(int sessionId) =>
        (_id, _epoch) = (sessionId, sessionId == 0 || _isReset ? 0 : FetchSession.Next(_epoch));

    /// <summary>Builds the next request. It is valid until the next call.</summary>
    public FetchRequest Next(IEnumerable<FollowedPartition> all, int maxWaitMs)
    {
        _request.Clear();
        _isReset = false;
        (_request.ReplicaState.ReplicaId, _request.ReplicaState.ReplicaEpoch) =
            (setup.NodeId, setup.Metadata.BrokerEpoch);
        _request.IsStalled = setup.Metadata.Responsiveness >= Responsiveness.Recovering;
        (_request.MaxWaitMs, _request.MinBytes, _request.MaxBytes) =
            (maxWaitMs, setup.Settings.MinBytes, setup.Settings.MaxResponseBytes);
        (_request.SessionId, _request.SessionEpoch) = (_id, _epoch);
        if (_epoch == 0)
        {
            foreach (var partition in all)
                OnChanged(partition);
        }

        foreach (var partition in _changed)
        {
            var isReady = partition.State == FollowState.Ready;
            if (isReady)
                Add(partition);
            else if (partition.IsInSession && _epoch != 0)
                Forget(partition);
            (partition.IsInSession, partition.IsChanged) = (isReady, false);
        }

        _changed.Clear();
        return _request;
    }

    private void Add(FollowedPartition partition)
    {
        var replica = partition.Replica;
        if (_request.Topics.Count == 0 || _request.Topics[^1].TopicId != replica.TopicId)
        {
            _request.Topics.Add(Recycled<FetchRequest.FetchTopic>.Take());
            _request.Topics[^1].TopicId = replica.TopicId;
        }

        var wanted = Recycled<FetchRequest.FetchPartition>.Take();
        (wanted.Partition, wanted.CurrentLeaderEpoch) = (replica.Id.Partition, partition.Epoch.Value);
        wanted.PartitionMaxBytes = partition.IsThrottled && !replica.IsInIsr
            ? Math.Min(setup.Settings.MaxPartitionBytes, setup.Throttle.MaxBytes)
            : setup.Settings.MaxPartitionBytes;
        (wanted.FetchOffset, wanted.LogStartOffset, wanted.HighWatermark) = (0, 0, 0);
        wanted.WasCorrupt = partition.WasCorrupt;
        if (partition.IsUnwritable)
        {
            wanted.FetchOffset = Offset.None.Value;
        }
        else if (replica.IsOpen)
        {
            var log = replica.Log;
            (wanted.FetchOffset, wanted.LastFetchedEpoch) = (replica.DurableOffset.Value, log.LatestEpoch.Value);
            (wanted.LogStartOffset, wanted.HighWatermark) = (log.DurableStartOffset.Value, replica.HighWatermark.Value);
        }

        partition.FetchedAt = new Offset(wanted.FetchOffset);
        _request.Topics[^1].Partitions.Add(wanted);
    }

    private void Forget(FollowedPartition partition)
    {
        var forgotten = _request.ForgottenTopicsData;
        if (forgotten.Count == 0 || forgotten[^1].TopicId != partition.Replica.TopicId)
        {
            forgotten.Add(Recycled<FetchRequest.ForgottenTopic>.Take());
            forgotten[^1].TopicId = partition.Replica.TopicId;
        }

        forgotten[^1].Partitions.Add(partition.Replica.Id.Partition);
    }
}
