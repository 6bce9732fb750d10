using Millrace.Base;
using Millrace.Broker.Partitions;
using Millrace.Core.Controller;
using Millrace.Protocol;

namespace Millrace.Broker.Coordinators;

/// <content>
/// Loading the core from the log. In a cluster the log is read on the loader's loop, without the lock, and the core
/// serves only once the log's end is committed: the last leader may have left records that no client has seen.
/// </content>
internal sealed partial class CoordinatorShard<TCore>
{
    private const int ReloadMs = 5_000;

    private ClusterImage? _image; // null until the first load begins
    private volatile bool _isLoading = true;
    private bool _isFailureLogged;

    public bool IsLoading => _isLoading && !_isClosed;

    /// <summary>Passes an image to the core, even while changes are rejected. The first starts the load.</summary>
    public void Publish(ClusterImage image)
    {
        lock (_lock)
        {
            var isFirst = _image is null;
            _image = image;
            if (isFirst)
            {
                BeginLoad();
                return;
            }

            _core?.OnMetadata(image, setup.Timers.Steady);
        }

        Run((_, _, _) => { });
    }

    private void BeginLoad()
    {
        _isLoading = true;
        if (setup.Loader is { } loader)
            (partition.Directory?.Maintenance ?? loader).Post(LoadInBackground);
        else
            Install(Load());
    }

    private void LoadInBackground()
    {
        if (_isClosed)
            return;
        if (Load() is { } core)
        {
            AwaitCommit(new Loaded(this, core));
            return;
        }

        // Another replica may repair the log. Meanwhile markers are accepted, which the next load replays.
        Install(null);
        setup.Timers.Schedule(setup.Timers.Steady + ReloadMs, () =>
        {
            lock (_lock)
                BeginLoad();
        });
    }

    /// <summary>Replays the log into a new core. Returns null if the log cannot be read.</summary>
    private TCore? Load()
    {
        var core = newCore(_image!);
        try
        {
            LogRecords.Replay(
                partition.Log,
                record => Replay(core, record),
                marker => core.ReplayEndTransaction(marker.Batch.ProducerId, marker.IsCommit));
            return core;
        }
        catch (IOException failure)
        {
            // A former leader's log may be truncated or deleted while it is read.
            if (!_isClosed && !_isFailureLogged)
                setup.Log.Error(
                    $"Cannot load the {TCore.Kept.As("t_core_kept")} of {partition.Id.As("partition_id")}, which are "
                    + $"unavailable until the log is repaired: {failure.Message.As("failure_message")}");
            _isFailureLogged = true;
            return null;
        }
    }

    private void Install(TCore? core)
    {
        lock (_lock)
        {
            Invariant.That(_isLoading && _core is null);
            _isLoading = false;
            if (core is null || _isClosed)
                return;
            var now = setup.Timers.Steady;
            core.Start(now);
            core.OnMetadata(_image!, now);
            _core = core;
            Arm(now < _pausedUntil ? _pausedUntil : now);
        }
    }

    private static void Replay(TCore core, in LogRecord record)
    {
        if (record.Key is not { } key)
            return;
        if (record.Batch.IsTransactional)
            core.Replay(key, record.Value, record.Batch.ProducerId);
        else
            core.Replay(key, record.Value);
    }

    /// <summary>Installs a loaded core once all that it has replayed is committed.</summary>
    private sealed class Loaded(CoordinatorShard<TCore> shard, TCore core) : ICommitListener
    {
        public void OnCommitted(ErrorCode error)
        {
            if (error == ErrorCode.None)
                shard.Install(core);
            else if (IsRetriable(error))
                shard.AwaitCommitLater(this);
            else
                shard.Close();
        }
    }
}
