using Millrace.Base;
using Millrace.Broker.Partitions;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Replication;

/// <summary>
/// Copies partitions from one leader, in rounds: fetch, append, flush all logs in parallel, and fetch again. The next
/// request's offsets acknowledge the flush. Owned by its loop, which never waits for a flush.
/// 1. One request is outstanding at a time.
/// 2. A request has only partitions whose whole log is on stable storage.
/// 3. A slow partition delays the others by at most <see cref="HoldMs"/>; it then leaves the session until it is ready.
/// 4. The leader may keep a request only as long as no partition can become ready here, unless many are opening.
/// </summary>
internal sealed partial class ReplicaFetcher
{
    /// <summary>How long a round waits for its flushes before it continues without the slow ones.</summary>
    private const int HoldMs = 20;

    /// <summary>The wait at the leader while disk work here may finish at any moment.</summary>
    private const int ShortWaitMs = 5;

    /// <summary>
    /// More logs than this take long to open, so no round waits for them, and they join the session in groups. Each
    /// addition costs the leader time for every partition of the session.
    /// </summary>
    private const int FewOpening = 64;

    private const int OpeningWaitMs = 200;

    private const int FirstBackoffMs = 10;
    private const int ThrottledMs = 100;

    private readonly ReplicationSetup _setup;
    private readonly int _leader;
    private readonly FollowerSession _session;
    private readonly FetchResponse _response = new();
    private readonly Dictionary<(Uuid, int), FollowedPartition> _partitions = [];
    private readonly int[] _counts = new int[(int)FollowState.Removed + 1]; // of the partitions in each state
    private readonly PriorityQueue<FollowedPartition, Instant> _delayed = new();
    private readonly Action<PeerFailure?> _onResponse;
    private List<FollowedPartition> _unsaved = []; // their log start offsets await a checkpoint
    private IPeerChannel? _channel;
    private ITimer? _timer;
    private bool _isFetching;
    private Instant _holdUntil;
    private bool _isSaving;
    private int _failures;

    public ReplicaFetcher(ReplicationSetup setup, int leader, ILoop loop)
    {
        (_setup, _leader, Loop) = (setup, leader, loop);
        _session = new FollowerSession(setup);
        _onResponse = OnResponse;
    }

    public ILoop Loop { get; }

    /// <summary>Starts and stops following replicas, in the given order. The epoch None stops.</summary>
    public void Change(List<(Partition Replica, LeaderEpoch Epoch)> changes)
    {
        foreach (var (replica, epoch) in changes)
        {
            var key = (replica.TopicId, replica.Id.Partition);
            if (_partitions.Remove(key, out var former))
                SetState(former, FollowState.Removed);
            if (epoch == LeaderEpoch.None)
                continue;
            var added = _partitions[key] = new FollowedPartition(replica, epoch, Loop, Resume);
            _counts[(int)added.State]++;
            Prepare(added);
        }

        _session.Reset();

        // The leader might keep an outstanding request for long, although it lacks the new partitions.
        if (_isFetching || _partitions.Count == 0 || _channel?.Address != _setup.AddressOf(_leader))
            Disconnect();
        Continue();
    }

    private void Disconnect()
    {
        _channel?.Dispose();
        (_channel, _isFetching) = (null, false);
    }

    /// <summary>Sends the next request if it is due, and otherwise sets the timer.</summary>
    private void Continue()
    {
        if (_isFetching)
            return;
        var now = Loop.Steady;
        for (var left = _delayed.Count; left > 0 && _delayed.TryPeek(out _, out var due) && due <= now; left--)
        {
            if (_delayed.Dequeue() is { State: FollowState.Delayed } partition)
                Prepare(partition);
        }

        SaveStarts();
        var opening = _counts[(int)FollowState.Opening];
        var isBusy = _counts[(int)FollowState.Busy] > 0 || opening is > 0 and <= FewOpening;
        var retryAt = _delayed.TryPeek(out _, out var next) ? next : Instant.Never;
        if (opening > FewOpening && now + OpeningWaitMs < retryAt)
            retryAt = now + OpeningWaitMs;
        if (_counts[(int)FollowState.Ready] == 0)
            WakeAt(retryAt);
        else if (isBusy && now < _holdUntil)
            WakeAt(_holdUntil);
        else
            Send(isBusy || _isSaving ? now + ShortWaitMs : retryAt, now);
    }

    private void Send(Instant respondBy, Instant now)
    {
        if (_channel is null && _setup.AddressOf(_leader) is { } address)
            _channel = _setup.Open(Loop, address, "fetcher");
        if (_channel is null)
        {
            OnFailure("it has not registered this node's inter-broker listener");
            WakeAt(now + _setup.Settings.MaxBackoffMs);
            return;
        }

        _isFetching = true;
        var waitMs = (int)Math.Clamp(respondBy.Milliseconds - now.Milliseconds, 0, _setup.Settings.MaxWaitMs);
        _response.Clear();
        _channel.Send(
            ApiKey.Fetch, ReplicationSetup.FetchVersion, _session.Next(_partitions.Values, waitMs), _response,
            (int)Math.Min((long)waitMs + _setup.Settings.TimeoutMs, int.MaxValue), _onResponse);
    }

    private void OnResponse(PeerFailure? failure)
    {
        _isFetching = false;
        try
        {
            if (failure is not null || _response.ErrorCode != ErrorCode.None)
            {
                OnFailure(failure?.Reason ?? $"it responded with {_response.ErrorCode}");
                return;
            }

            _failures = 0;
            _session.OnResponse(_response.SessionId);
            foreach (var topic in _response.Responses)
            {
                foreach (var data in topic.Partitions)
                {
                    if (_partitions.TryGetValue((topic.TopicId, data.PartitionIndex), out var partition)
                        && partition is { IsInSession: true, State: FollowState.Ready })
                        Apply(partition, data);
                }
            }
        }
        finally
        {
            Continue();
        }
    }

    /// <summary>The channel backs off by itself. A few failures are normal while a leader is being replaced.</summary>
    private void OnFailure(string reason)
    {
        const int logged = 12;
        _session.Reset();
        if (_channel?.Address != _setup.AddressOf(_leader))
            Disconnect();
        if (++_failures == logged)
        {
            _setup.Log($"Cannot replicate from node {_leader.As("leader")}: {reason.As("reason")}. Check that it runs "
                + $"and that this node can reach its advertised inter-broker listener.");
        }
    }

    /// <summary>Makes a partition ready, or starts the work that it needs first.</summary>
    private void Prepare(FollowedPartition partition)
    {
        var replica = partition.Replica;
        var log = replica.IsOpen ? replica.Log : null;
        partition.IsUnwritable |= log?.IsOffline == true;
        if (partition.IsUnwritable)
        {
            SetState(partition, FollowState.Ready);
        }
        else if (log is null && !replica.IsUnused)
        {
            SetState(partition, FollowState.Opening);
            _setup.DiskWork.Open(partition);
        }
        else if (log is not null && log.LostFrom != Offset.None && CheckLeader(partition) != LeaderCopy.Damaged)
        {
            RefillOnceChecked(partition);
        }
        else if (log is not null && replica.DurableOffset < log.LogEndOffset)
        {
            SetState(partition, FollowState.Busy);
            _holdUntil = Loop.Steady + HoldMs;
            replica.AwaitProgress(partition);
        }
        else if (partition.IsThrottled && !replica.IsInIsr && _setup.Throttle.IsExceeded(Loop.Steady))
        {
            Delay(partition, ThrottledMs);
        }
        else
        {
            SetState(partition, FollowState.Ready);
            if (log?.LogStartOffset > log?.DurableStartOffset)
                _unsaved.Add(partition);
        }
    }

    private void Resume(FollowedPartition partition)
    {
        if (partition.State is not (FollowState.Busy or FollowState.Opening))
            return;
        Prepare(partition);
        Continue();
    }

    private void Delay(FollowedPartition partition, long delayMs)
    {
        SetState(partition, FollowState.Delayed);
        _delayed.Enqueue(partition, Loop.Steady + delayMs);
    }

    private void SetState(FollowedPartition partition, FollowState state)
    {
        _counts[(int)partition.State]--;
        _counts[(int)state]++;
        partition.State = state;
        _session.OnChanged(partition);
    }

    /// <summary>Checkpoints new log start offsets and then reports them, since DeleteRecords waits for that.</summary>
    private void SaveStarts()
    {
        if (_unsaved.Count == 0 || _isSaving)
            return;
        var saved = _unsaved;
        (_unsaved, _isSaving) = ([], true);
        _setup.DiskWork.SaveCheckpoints(saved, () => Loop.Post(() =>
        {
            _isSaving = false;
            saved.ForEach(_session.OnChanged);
            Continue();
        }));
    }

    private void WakeAt(Instant deadline)
    {
        if (deadline == Instant.Never)
            return;
        if (_timer is null)
            _timer = Loop.Schedule(deadline, Continue);
        else
            _timer.Restart(deadline);
    }
}
