using Millrace.Broker.Network;
using Millrace.Broker.Partitions;
using Millrace.Core.Model;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Fetching;

/// <summary>
/// A Fetch that waits for enough bytes. It is notified of appends to its partitions and reads again on its own loop.
/// Owned by its connection's loop; only <see cref="OnAppended"/> is called from other threads.
/// 1. The fetch completes once, on enough bytes, an error or its deadline; or never, if the client disconnects.
/// 2. At most one read attempt is posted at a time, however many appends arrive.
/// 3. It is reused only when no attempt is posted, and partitions do not call it after it has unregistered.
/// </summary>
internal sealed class DelayedFetch : IAppendListener, IAbandonable, IRecyclable
{
    private const int MaxKeptPartitions = 256;

    /// <summary>How long a new high watermark waits for records that could take it to the follower.</summary>
    private const int LingerMs = 5;

    private readonly Action _look;
    private readonly Action _lookLast;
    private List<Partition> _partitions = [];
    private Fetch? _fetch;
    private ILoop? _loop;
    private ITimer? _timer;
    private Instant _deadline;
    private int _isPosted;

    public DelayedFetch()
    {
        _look = () => Look(isLast: false);
        _lookLast = () => Look(isLast: true);
    }

    /// <summary>The partitions to watch. Fill the list before <see cref="Wait"/>.</summary>
    public List<Partition> Partitions => _partitions;

    /// <summary>The session's other partitions, if it has set any aside. Set it before <see cref="Wait"/>.</summary>
    public IdlePartitions? Idle { get; set; }

    public bool IsFollower { get; private set; }

    public void Wait(Fetch fetch, PendingRequest pending, Instant deadline)
    {
        (_fetch, _deadline, IsFollower) = (fetch, deadline, fetch.IsFollower);
        pending.Waiter = this;
        if (_timer is null || _loop != pending.Loop)
            _timer = pending.Loop.Schedule(deadline, _lookLast);
        else
            _timer.Restart(deadline);
        _loop = pending.Loop;
        foreach (var partition in _partitions)
            partition.Listen(this); // It may call back at once, from another thread.
        Idle?.Listen(this);

        // Read again to catch appends between the first read and the registration.
        Look(isLast: false);
    }

    public void OnAppended()
    {
        if (Interlocked.Exchange(ref _isPosted, 1) == 0)
            _loop!.Post(_look);
    }

    public void Abandon()
    {
        if (_fetch is null)
            return;
        _fetch = null;
        _timer!.Cancel();
        foreach (var partition in _partitions)
            partition.Unlisten(this);
        Idle?.Unlisten(this);
    }

    public void Clear()
    {
        Abandon();
        Idle = null;
        if (_partitions.Count > MaxKeptPartitions)
            _partitions = [];
        else
            _partitions.Clear();
    }

    public void Recycle()
    {
        Clear();
        if (Volatile.Read(ref _isPosted) == 0)
            Recycled<DelayedFetch>.Give(this);
    }

    private void Look(bool isLast)
    {
        Volatile.Write(ref _isPosted, 0);
        if (_fetch is not { } fetch)
            return;
        if (fetch.CanReply(isLast))
        {
            Abandon();
            fetch.Reply();
        }
        else if (fetch.HasCommitNews && _loop!.Steady + LingerMs is var soon && soon < _deadline)
        {
            _timer!.Restart(_deadline = soon);
        }
    }
}
