using Millrace.Broker.Network;
using Millrace.Broker.Partitions;
using Millrace.Core.Model;
using Millrace.Core.Replication;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Fetching;

/// <summary>
/// One Fetch request. It reads its session's partitions until there is enough data to respond. Owned by its
/// connection's loop.
/// 1. It responds once.
/// 2. Only the read attempt that responds changes the session.
/// 3. It does not update a session that a later request has advanced.
/// 4. A session that is not cached is recycled with it.
/// </summary>
internal sealed class Fetch : IRecyclable
{
    private const int MaxKeptPartitions = 256;
    private const short FirstVersionWithEndpoints = 16;

    private List<(FetchPartition Partition, FetchedPartition Found)> _found = [];
    private List<(FetchPartition Partition, Partition Leader, WantedRecords Wanted)> _unreported = [];
    private PendingRequest _pending = null!;
    private FetchRequest _request = null!;
    private FetchSetup _setup = null!;
    private FetchSession? _session;
    private FetchResponse? _response;
    private DelayedReply? _confirming; // set while the response waits for the leaders that it doubts
    private int _maxBytes;
    private int _epoch;
    private bool _isFull;
    private bool _isToKeep;

    /// <summary>Whether a follower sent the request.</summary>
    public bool IsFollower => FetchReader.ReplicaIdOf(_request) >= 0;

    /// <summary>Whether the last read found a high watermark that the follower does not know.</summary>
    public bool HasCommitNews { get; private set; }

    private LocalReplicas Topics => _setup.Topics;

    /// <summary>
    /// Initializes the fetch. Reads are capped at the quota's burst, or the client would never get data.
    /// </summary>
    public void Begin(PendingRequest pending, FetchRequest request, FetchSetup setup)
    {
        var burst = pending.Quota?.Fetched?.Burst ?? setup.MaxBytes;
        (_pending, _request, _setup, _maxBytes) = (pending, request, setup, (int)Math.Clamp(burst, 1, setup.MaxBytes));
    }

    public void Refuse(ErrorCode error) => _pending.Reply(new FetchResponse { ErrorCode = error });

    /// <summary>Starts a full fetch. The session is cached for the next request if wanted and there is space.</summary>
    public void Start(FetchSession session, bool isToKeep)
    {
        _isFull = true;
        _isToKeep = isToKeep;
        Run(session, session.Epoch);
    }

    /// <summary>Starts an incremental fetch in a session that has accepted the request.</summary>
    public void Continue(FetchSession session) => Run(session, FetchSession.Next(_request.SessionEpoch));

    /// <summary>Replies, or waits for more records.</summary>
    public void Serve()
    {
        if (CanReply(_request.MaxWaitMs <= 0))
        {
            Reply();
            return;
        }

        var delayed = _pending.Use<DelayedFetch>();
        lock (_session!.Gate)
        {
            Resolve(_session);
            _session.AddReplicas(delayed.Partitions);
            delayed.Idle = _session.Idle;
        }

        delayed.Wait(this, _pending, _pending.Loop.Steady + _request.MaxWaitMs);
    }

    /// <summary>
    /// Reads the partitions. Returns true if there is enough data or no reason to wait; the caller must then call
    /// <see cref="Reply"/>.
    /// </summary>
    public bool CanReply(bool isLast)
    {
        var session = _session!;
        lock (session.Gate)
        {
            _response = _epoch == session.Epoch
                ? Look(session, isLast)
                : new FetchResponse { ErrorCode = ErrorCode.InvalidFetchSessionEpoch };
        }

        return _response is not null;
    }

    /// <summary>Sends the response. The fetch must not be used afterwards.</summary>
    public void Reply()
    {
        if (_confirming is { } confirming)
            confirming.Seal();
        else
            _pending.Reply(_response!);
    }

    public void Clear()
    {
        if (_found.Count > MaxKeptPartitions)
            _found = [];
        else
            _found.Clear();
        if (_session is { Id: 0 } session)
            session.Recycle();
        (_pending, _request, _setup, _session, _response) = (null!, null!, null!, null, null);
        (_isFull, _isToKeep, _confirming) = (false, false, null);
    }

    public void Recycle()
    {
        Clear();
        Recycled<Fetch>.Give(this);
    }

    private void Resolve(FetchSession session) =>
        session.Resolve(Topics, FetchAccess.Of(_pending, _request), _pending.Header);

    private void Run(FetchSession session, int epoch)
    {
        (_session, _epoch) = (session, epoch);
        var hasReported = IsFollower && TryReportPositions(session);
        Prefetch? prefetch;
        lock (session.Gate)
        {
            Resolve(session);
            if (hasReported && !_isFull)
                session.SetAsideIdle(FetchReader.ReplicaIdOf(_request), _pending.Loop.Steady);
            prefetch = Prefetch.For(session, _pending, Math.Clamp(_request.MaxBytes, 0, _maxBytes));
        }

        if (prefetch is null)
            Serve();
        else
            prefetch.Start(this, _pending, _pending.Loop.Reader);
    }

    /// <summary>
    /// Tells the leaders how far the follower is. That commits records, so no lock is held, and only the registered
    /// process counts: a tool that borrows a broker's id lacks its epoch.
    /// </summary>
    private bool TryReportPositions(FetchSession session)
    {
        var (id, brokerEpoch) = (FetchReader.ReplicaIdOf(_request), _request.ReplicaState.ReplicaEpoch);
        if (Topics.Image.Brokers.Find(id) is not { } broker || broker.Epoch != brokerEpoch)
            return false;
        lock (session.Gate)
        {
            Resolve(session);
            foreach (var partition in session.Partitions)
            {
                if (!partition.IsReported && partition.Replica is { } leader)
                    _unreported.Add((partition, leader, partition.Wanted));
                partition.IsReported = true;
            }
        }

        foreach (var (partition, leader, wanted) in _unreported)
        {
            // A stalled follower is up to date with an idle partition, and would hold up its next write.
            var mayJoin = broker.IsActive && (!_request.IsStalled || leader.IsUnderMinIsr);
            var position = new FollowerPosition(
                id, brokerEpoch, new Offset(wanted.FetchOffset), new Offset(wanted.LogStartOffset), mayJoin);
            var committed = wanted.HighWatermark == long.MaxValue ? Offset.None : new Offset(wanted.HighWatermark);
            if (!leader.OnFollowerFetch(
                position, new LeaderEpoch(wanted.CurrentLeaderEpoch), new LeaderEpoch(wanted.LastFetchedEpoch),
                committed))
                partition.IsReported = false;
        }

        _unreported = RecycledList.EmptiedValues(_unreported);
        return true;
    }

    private FetchResponse? Look(FetchSession session, bool isLast)
    {
        Resolve(session);
        var reader = new FetchReader(_request, _maxBytes, _setup, _pending.Loop);
        _found.Clear();
        var (hasFailed, isBehind, isFollower) = (false, false, IsFollower);
        HasCommitNews = false;
        foreach (var partition in session.Partitions)
        {
            var fetched = reader.Look(partition);
            hasFailed |= fetched.IsFailure;
            isBehind |= fetched.Slice.IsCutShort;
            HasCommitNews |= isFollower && partition.HasCommitNews(fetched);
            if (_isFull || partition.IsNews(fetched))
                _found.Add((partition, fetched));
        }

        // Waiting for fetch.min.bytes would only slow down a consumer that has more to read already.
        var minBytes = Math.Min(_request.MinBytes, isBehind ? 1 : _maxBytes);
        var isEnough = hasFailed || reader.Read >= minBytes || session.Count == 0;
        return isLast || isEnough ? BuildResponse(session, reader.Read) : null;
    }

    private FetchResponse BuildResponse(FetchSession session, long bytes)
    {
        var response = _pending.Use<FetchResponse>();
        if (_pending.Quota is { } quota)
        {
            var isAllowed = quota.TryFetch(bytes, _pending.Loop.Steady, out var waitMs);
            response.ThrottleTimeMs = waitMs;
            if (!isAllowed)
            {
                response.SessionId = session.Id;
                return response;
            }
        }

        FetchResponse.FetchableTopicResponse? topic = null;
        foreach (var (partition, found) in _found)
        {
            var key = partition.Key;
            if (topic is null || topic.Topic != key.Topic || topic.TopicId != key.TopicId)
            {
                topic = Recycled<FetchResponse.FetchableTopicResponse>.Take();
                (topic.Topic, topic.TopicId) = (key.Topic, key.TopicId);
                response.Responses.Add(topic);
            }

            topic.Partitions.Add(found.Response(key.Partition));
            if (found.Slice.Length > 0)
                CountSent(partition.Replica!, found.Slice.Length);
            else if (found.Error is ErrorCode.NotLeaderOrFollower or ErrorCode.FencedLeaderEpoch)
                NameLeader(partition, topic.Partitions[^1], response);
            else if (found.Error == ErrorCode.TopicAuthorizationFailed)
                FetchAccess.Of(_pending, _request).AuditDenial(_pending.Header, partition.NameIn(Topics));
            else if (found.Error == ErrorCode.OffsetOutOfRange && !IsFollower)
                ConfirmEnd(partition, topic.Partitions[^1], response);
            partition.MarkSent(found);
            partition.HasGot = !_isFull && found.Slice.Length > 0;
        }

        if (_isToKeep)
            _setup.Sessions.TryAdd(session, _pending.Loop.Steady);
        if (!_isFull)
            session.MoveBehind();
        response.SessionId = session.Id;
        return response;
    }

    /// <summary>A consumer that has read further at this leader's successor must not reset its position.</summary>
    private void ConfirmEnd(FetchPartition partition, FetchResponse.PartitionData answer, FetchResponse response)
    {
        if (partition.Replica is not { IsLeader: true } leader
            || (leader.IsOpen && partition.Wanted.FetchOffset < leader.Log.LogStartOffset.Value))
            return;
        _confirming ??= new DelayedReply(_pending, response);
        leader.ConfirmLeader(leader.LeaderEpoch, _confirming.Await(error => answer.ErrorCode = error).OnCommitted);
    }

    private void CountSent(Partition replica, int bytes)
    {
        if (!IsFollower)
            replica.OnFetched(bytes);
        else if (replica.ReplicaSettings.ThrottledAsLeader.Contains(replica.Id.Partition))
            Topics.LeaderThrottle.Record(bytes, _pending.Loop.Steady);
    }

    /// <summary>Adds the current leader and its address to an error (KIP-951).</summary>
    private void NameLeader(FetchPartition partition, FetchResponse.PartitionData answer, FetchResponse response)
    {
        var (topic, index) = (partition.TopicIn(Topics), partition.Key.Partition);
        if (_pending.Version < FirstVersionWithEndpoints || !LocalReplicas.Has(topic, index))
            return;
        var image = topic!.ImageOf(index);
        var brokers = new BrokerAddresses(Topics.Image.Brokers, _setup.Node, _pending.Connection);
        if (brokers.Find(image.Leader) is not { } leader)
            return;
        answer.CurrentLeader = new() { LeaderId = leader.NodeId, LeaderEpoch = image.LeaderEpoch.Value };
        if (!response.NodeEndpoints.Exists(endpoint => endpoint.NodeId == leader.NodeId))
        {
            response.NodeEndpoints.Add(
                new() { NodeId = leader.NodeId, Host = leader.Host, Port = leader.Port, Rack = leader.Rack });
        }
    }
}
