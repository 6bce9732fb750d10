using Millrace.Broker.Partitions;
using Millrace.Broker.Requests;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Fetching;

/// <summary>One request for records: it reads its session's partitions until there is enough to reply.</summary>
/// <remarks>
/// <para>Owned by the loop of its connection. 1. It replies once. 2. The session is changed only by the look that
/// replies. 3. A session that another request has moved on from is not told anything. 4. A session that is not kept is
/// recycled with it.</para>
/// </remarks>
internal sealed class Fetch : IRecyclable
{
    private const int MostKeptPartitions = 256;

    private List<(FetchPartition Partition, FetchedPartition Found)> _found = [];
    private PendingRequest _pending = null!;
    private FetchRequest _request = null!;
    private FetchSession? _session;
    private FetchResponse? _response;
    private int _mostBytes;
    private int _epoch;
    private bool _isFull;
    private bool _isToKeep;

    public TopicPartitions Topics { get; set; } = null!;

    public FetchSessions Sessions { get; set; } = null!;

    /// <summary>No more is read at once than the client's quota ever allows: it would get nothing.</summary>
    public void Begin(PendingRequest pending, FetchRequest request, int mostBytes)
    {
        var burst = pending.Quota?.Fetched?.Burst ?? mostBytes;
        (_pending, _request, _mostBytes) = (pending, request, (int)Math.Clamp(burst, 1, mostBytes));
    }

    public void Refuse(ErrorCode error) => _pending.Reply(new FetchResponse { ErrorCode = error });

    /// <summary>Fetches all that the request names; the session is kept for the next if there is room.</summary>
    public void Start(FetchSession session, bool isToKeep)
    {
        _isFull = true;
        _isToKeep = isToKeep;
        Run(session, session.Epoch);
    }

    /// <summary>Fetches what is new in a session that took the request.</summary>
    public void GoOn(FetchSession session) => Run(session, FetchSession.Next(_request.SessionEpoch));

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
            _session.AddLeaders(Topics, delayed.Partitions);
        delayed.Wait(this, _pending, _pending.Loop.Steady + _request.MaxWaitMs);
    }

    /// <summary>
    /// Reads; true if there is enough, or nothing more is to be waited for: then <see cref="Reply"/> is due.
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

    /// <summary>Replies what was read. The fetch must not be used afterwards.</summary>
    public void Reply() => _pending.Reply(_response!);

    public void Clear()
    {
        if (_found.Count > MostKeptPartitions)
            _found = [];
        else
            _found.Clear();
        if (_session is { Id: 0 } session)
            session.Recycle();
        (_pending, _request, _session, _response) = (null!, null!, null, null);
        (_isFull, _isToKeep) = (false, false);
    }

    public void Recycle()
    {
        Clear();
        Recycled<Fetch>.Give(this);
    }

    private void Run(FetchSession session, int epoch)
    {
        (_session, _epoch) = (session, epoch);
        Prefetch? prefetch;
        lock (session.Gate)
        {
            session.Resolve(Topics);
            prefetch = Prefetch.For(session, _pending, Math.Clamp(_request.MaxBytes, 0, _mostBytes));
        }

        if (prefetch is null)
            Serve();
        else
            prefetch.Start(this, _pending, _pending.Loop.Reader);
    }

    private FetchResponse? Look(FetchSession session, bool isLast)
    {
        session.Resolve(Topics);
        var reader = new FetchReader(_request, _mostBytes);
        _found.Clear();
        var (hasFailed, isBehind) = (false, false);
        foreach (var partition in session.Partitions)
        {
            var fetched = reader.Look(partition);
            hasFailed |= fetched.IsFailure;
            isBehind |= fetched.Slice.IsCutShort;
            if (_isFull || partition.IsNews(fetched))
                _found.Add((partition, fetched));
        }

        // Waiting for fetch.min.bytes would only slow down a consumer that has more to read already.
        var minBytes = Math.Min(_request.MinBytes, isBehind ? 1 : _mostBytes);
        var isEnough = hasFailed || reader.Read >= minBytes || session.Count == 0;
        return isLast || isEnough ? Tell(session, reader.Read) : null;
    }

    private FetchResponse Tell(FetchSession session, long bytes)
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
                partition.Leader!.OnFetched(found.Slice.Length);
            partition.Tell(found);
            partition.HasGot = !_isFull && found.Slice.Length > 0;
        }

        if (_isToKeep)
            Sessions.TryAdd(session, _pending.Loop.Steady);
        if (!_isFull)
            session.MoveBehind();
        response.SessionId = session.Id;
        return response;
    }
}
