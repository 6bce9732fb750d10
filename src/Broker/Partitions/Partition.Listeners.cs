using Millrace.Core.Model;

namespace Millrace.Broker.Partitions;

/// <content>The readers that wait for the replica to change.</content>
internal sealed partial class Partition
{
    private readonly Lock _readersLock = new();
    private readonly HashSet<IAppendListener> _listeners = [];
    private Dictionary<int, IAppendListener>? _listenerOfFollower;

    /// <summary>Registers <paramref name="listener"/> to be notified whenever records become visible.</summary>
    public void Listen(IAppendListener listener)
    {
        lock (_readersLock)
            _listeners.Add(listener);
    }

    public void Unlisten(IAppendListener listener)
    {
        lock (_readersLock)
            _listeners.Remove(listener);
    }

    /// <summary>
    /// Registers a follower's one lasting listener. That of its former session is notified a last time, so an evicted
    /// session need not unregister.
    /// </summary>
    public void ListenFor(int follower, IAppendListener listener)
    {
        lock (_readersLock)
        {
            _listenerOfFollower ??= [];
            if (_listenerOfFollower.TryGetValue(follower, out var former) && former != listener)
            {
                _listeners.Remove(former);
                former.OnAppended();
            }

            _listenerOfFollower[follower] = listener;
            _listeners.Add(listener);
        }

        Interlocked.MemoryBarrier(); // The caller must see each append that has not seen the listener.
    }

    /// <summary>Whether this replica leads, has these offsets, and has committed all its records.</summary>
    public bool IsIdleAt(Offset start, Offset end) => IsLeader && EndIfOpen == end
        && Volatile.Read(ref _highWatermark) == end.Value && (_log?.LogStartOffset ?? Offset.Zero) == start;

    public void NotifyListeners(bool onlyFollowers = false)
    {
        // A listener that registers too late to be seen here must see the new high watermark.
        Interlocked.MemoryBarrier();
        if (_listeners.Count == 0)
            return;
        lock (_readersLock)
        {
            foreach (var listener in _listeners)
            {
                if (!onlyFollowers || listener.IsFollower)
                    listener.OnAppended();
            }
        }
    }

    /// <summary>No new session replaces the listener of a node that no longer follows this replica.</summary>
    private void DropFormerFollowers()
    {
        lock (_readersLock)
        {
            if (_listenerOfFollower is null)
                return;
            foreach (var (follower, listener) in _listenerOfFollower)
            {
                if (Follower(follower) is not null)
                    continue;
                _listenerOfFollower.Remove(follower);
                _listeners.Remove(listener);
                listener.OnAppended();
            }
        }
    }
}
