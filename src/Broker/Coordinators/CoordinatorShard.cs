using Millrace.Base;
using Millrace.Broker.Partitions;
using Millrace.Core.Controller;
using Millrace.Core.Coordinators;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Records;

namespace Millrace.Broker.Coordinators;

/// <summary>
/// The shell around one coordinator core during one leader epoch: calls the core, appends its records to the
/// coordinator's partition, replays them, and responds once they are committed. Owned by
/// <see cref="CoordinatorShards{TCore}"/>.
/// 1. The core is called under one lock, which is never held while waiting or responding.
/// 2. A record is replayed after it is appended and before the next call, so the core always matches the log's end.
/// 3. A response that depends on appended records is sent after they are committed, or with an error.
/// 4. After a failed append, all waiting requests fail and the core is reloaded from the log, unless the log is
/// offline.
/// 5. If the log cannot be read completely, nothing is served, because partial state may be wrong.
/// 6. On a full disk or with too few replicas, reads continue. Changes and expirations are retried once a second,
/// because each failed attempt costs a reload.
/// 7. Messages are sent after all earlier decisions are committed, however long that takes.
/// 8. A closed shard never serves again.
/// 9. One of the <see cref="FatalErrors"/> is sent only after the cluster has confirmed the shard's epoch.
/// </summary>
/// <param name="send">Routes the core's messages.</param>
internal sealed partial class CoordinatorShard<TCore>(
    Partition partition, LeaderEpoch epoch, Func<ClusterImage, TCore> newCore, ShardSetup setup,
    Action<CoordinatorShard<TCore>, CoordinatorMessage> send)
    where TCore : class, ICoordinatorCore
{
    private const int RetryMs = 1_000;

    private readonly Lock _lock = new();
    private readonly Effects _effects = new();
    private TCore? _core; // null while the shard is loading or unavailable
    private ITimer? _timer;
    private bool _isFull;
    private volatile bool _isClosed;
    private volatile int _generation;
    private Instant _wakeAt = Instant.Never;
    private Instant _pausedUntil = new(0);
    private Instant _expiresAgainAt = new(0);

    public Partition Partition => partition;

    /// <summary>The leader epoch that fences this shard's appends. It is also the coordinator epoch.</summary>
    public LeaderEpoch Epoch => epoch;

    /// <summary>Changes whenever a core is discarded, which makes its messages obsolete.</summary>
    public int Generation => _generation;

    /// <summary>The error for a request that this shard did not serve.</summary>
    public ErrorCode Unavailable => IsLoading ? ErrorCode.CoordinatorLoadInProgress : ErrorCode.NotCoordinator;

    /// <summary>
    /// Runs a decision on the core and applies its effects. Returns false, having done nothing, if the shard is
    /// loading, closed or unreadable, and during the backoff after a failed append.
    /// </summary>
    public bool Run(Action<TCore, Instant, Effects> decide)
    {
        Outbox due;
        lock (_lock)
        {
            var now = setup.Timers.Steady;
            if (_core is not { } core || _isClosed)
                return false;
            if (now < _pausedUntil)
            {
                Arm(_pausedUntil); // This call may come from the timer that was armed before.
                return false;
            }

            LogIfFull(core);
            Decide(decide, core, now);
            if (Apply(core, now) && !_isClosed)
                Expire(core, now);
            due = TakeDue();
        }

        Send(due);
        return true;
    }

    /// <summary>Reads the core, which must not be modified. Returns null if the shard is unavailable.</summary>
    public TResult? Read<TResult>(Func<TCore, TResult?> read)
        where TResult : class
    {
        lock (_lock)
            return _core is null ? null : read(_core);
    }

    /// <summary>Reads a count from the core. Returns 0 if the shard is unavailable.</summary>
    public long Count(Func<TCore, long> count)
    {
        lock (_lock)
            return _core is null ? 0 : count(_core);
    }

    /// <summary>
    /// Ends a producer's transaction in the partition, like <see cref="Partition.AppendMarker"/>. The transaction's
    /// records then take effect or are discarded. A loading shard refuses the marker, which its core would miss.
    /// </summary>
    public ErrorCode EndTransaction(
        ProducerIdAndEpoch producer, TransactionMarker marker, bool raisesEpoch, ICommitListener committed)
    {
        lock (_lock)
        {
            if (_isLoading || _isClosed)
                return IsLoading ? ErrorCode.CoordinatorLoadInProgress : ErrorCode.NotLeaderOrFollower;
            var error = partition.AppendMarker(producer, marker, raisesEpoch, setup.Timers.Now, committed);
            if (error == ErrorCode.None)
                _core?.ReplayEndTransaction(producer.Id, marker.IsCommit);
            return error;
        }
    }

    /// <summary>Stops serving, drops the state and fails all waiting requests with NOT_COORDINATOR.</summary>
    public void Close()
    {
        Outbox due;
        var isNested = _lock.IsHeldByCurrentThread;
        lock (_lock)
        {
            _isClosed = true;
            _generation++;
            _timer?.Cancel();
            if (isNested)
            {
                setup.Timers.Post(Close); // The core is in the middle of a call.
                return;
            }

            if (_core is not null)
                Resign(_core, ErrorCode.NotCoordinator);
            _core = null;
            due = TakeDue();
        }

        Send(due);
    }

    /// <summary>Logs when a limit is reached, because most responses have no field for the reason.</summary>
    private void LogIfFull(TCore core)
    {
        if (core.LimitReached is { } setting && !_isFull)
            setup.Log($"{partition.Id.As("partition_id")} has the maximum number of {TCore.Kept.As("t_core_kept")} "
                + $"that {setting.As("setting")} allows: new ones are refused.");
        _isFull = core.LimitReached is not null;
    }

    /// <summary>Runs the expirations that are due. If the append fails, retries after a backoff.</summary>
    private void Expire(TCore core, Instant now)
    {
        if (now < _expiresAgainAt)
        {
            Arm(_expiresAgainAt);
            return;
        }

        var deadline = core.Expire(now, _effects);
        if (Apply(core, now))
            Arm(deadline);
        else
            _expiresAgainAt = now + RetryMs;
    }

    /// <summary>Calls the core. If it throws, drops its partial effects so that no later call applies them.</summary>
    private void Decide(Action<TCore, Instant, Effects> decide, TCore core, Instant now)
    {
        Invariant.That(_effects.RecordCount == 0 && _effects.Replies.Count == 0);
        try
        {
            decide(core, now, _effects);
        }
        catch
        {
            _effects.Clear();
            throw;
        }
    }

    /// <summary>Applies the effects. Returns false if the append failed, in which case the core is discarded.</summary>
    private bool Apply(TCore core, Instant now)
    {
        var error = ErrorCode.None;
        var commit = Hold();
        if (_effects.RecordCount > 0)
            error = Append(commit);
        else if (commit is not null)
            AwaitCommit(commit);

        _due.Replies.AddRange(_effects.Replies.Where(reply => !reply.AfterCommit));
        if (error == ErrorCode.None)
        {
            var transactionOf = _effects.TransactionOf?.Id ?? ICoordinatorCore.NoProducerId;
            for (var i = 0; i < _effects.RecordCount; i++)
            {
                var record = _effects.Record(i);
                core.Replay(record.Key, record.Value, transactionOf);
            }

            _effects.Clear();
            return true;
        }

        _due.Replies.AddRange(commit?.Fail(error) ?? []);
        Resign(core, CoordinatorErrors.For(error));
        Recover(error, now);
        return false;
    }

    /// <summary>Fails the requests that wait in the core.</summary>
    private void Resign(TCore core, ErrorCode error)
    {
        _effects.Clear();
        core.Resign(error, _effects);
        _due.Replies.AddRange(_effects.Replies);
        _effects.Clear();
    }

    /// <summary>Reloads the core, whose state without records may have changed, if the log can still be used.</summary>
    private void Recover(ErrorCode error, Instant now)
    {
        _core = null;
        _generation++;
        if (partition.Log.IsOffline)
            return;
        if (error is ErrorCode.KafkaStorageError or ErrorCode.NotEnoughReplicas)
            _pausedUntil = now + RetryMs;
        BeginLoad();
    }

    private ErrorCode Append(Commit? commit)
    {
        using var builder = new RecordBatchBuilder();
        if (_effects.TransactionOf is { } producer)
            (builder.ProducerId, builder.ProducerEpoch, builder.IsTransactional) = (producer.Id, producer.Epoch, true);
        var timestamp = setup.Timers.Now;
        for (var i = 0; i < _effects.RecordCount; i++)
        {
            var record = _effects.Record(i);
            if (record.Value is { } value)
                builder.Append(timestamp.Milliseconds, record.Key.Span, value.Span);
            else
                builder.AppendTombstone(timestamp.Milliseconds, record.Key.Span);
        }

        return partition.Append(builder.Build(), AppendOrigin.Coordinator, timestamp, commit, epoch).Error;
    }

    private void Arm(Instant deadline)
    {
        if (deadline >= _wakeAt || _isClosed)
            return;
        _timer?.Cancel();
        _wakeAt = deadline;
        _timer = setup.Timers.Schedule(deadline, Tick);
    }

    private void Tick()
    {
        lock (_lock)
            _wakeAt = Instant.Never;
        Run((_, _, _) => { });
    }
}
