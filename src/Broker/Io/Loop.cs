using Millrace.Base;
using Millrace.Broker.Io.Linux;
using Millrace.Core.Model;

namespace Millrace.Broker.Io;

/// <summary>Something that a loop watches: a listening socket or a connection.</summary>
internal interface IWatched
{
    /// <summary>Called on the loop with <see cref="Epoll"/>'s bits.</summary>
    void OnReady(uint ready);

    /// <summary>Called once the loop's thread has ended, to release what only the loop would have released.</summary>
    void OnLoopStopped()
    {
    }
}

/// <summary>
/// An event loop thread that serves its connections: it receives, parses, handles and responds inline. Owned by the
/// node.
/// 1. Only this thread touches watched objects and timers; other threads post work.
/// 2. A connection's loop never flushes, and its fetches never read records that are not in the page cache.
/// 3. Posted work runs once, in posting order.
/// </summary>
internal sealed class Loop : ILoop, IDisposable
{
    private const int MaxEvents = 256;

    private readonly Clock _clock = Clock.Machine;
    private readonly Epoll _epoll = new();
    private readonly Dictionary<int, IWatched> _watched = [];
    private readonly TimerWheel _timers;
    private readonly Lock _lock = new();
    private readonly Thread _thread;
    private readonly Action<Notice> _log;
    private List<Action> _posted = [];
    private List<Action> _running = [];
    private Loop? _reader;
    private int _wakers; // threads that may still write to the eventfd; once closed, a file may reuse its number
    private bool _isSleeping;
    private bool _stopping;

    public Loop(string name, Action<Notice> log)
    {
        _log = log;
        _timers = new TimerWheel(this);
        _thread = new Thread(Run) { Name = name, IsBackground = true };
        _thread.Start();
    }

    public bool IsCurrent => Thread.CurrentThread == _thread;

    /// <summary>The loop for blocking disk reads, started on first use. Call on this loop.</summary>
    public ILoop Reader => _reader ??= new Loop($"{_thread.Name}-reader", _log);

    public Instant Now => _clock.Now;

    public Instant Steady => _clock.Steady;

    public TimeSpan Elapsed => _clock.Elapsed;

    public void Watch(int descriptor, IWatched watched, uint interest)
    {
        _epoll.Watch(descriptor, interest);
        _watched[descriptor] = watched;
    }

    public void Change(int descriptor, uint interest) => _epoll.Change(descriptor, interest);

    public void Forget(int descriptor)
    {
        _watched.Remove(descriptor);
        _epoll.Forget(descriptor);
    }

    public void Post(Action work)
    {
        lock (_lock)
            _posted.Add(work);
        Wake();
    }

    public ITimer Schedule(Instant deadline, Action work) => _timers.Add(deadline, work);

    /// <summary>Stops the thread after the work posted so far.</summary>
    public void Dispose()
    {
        Post(() => _stopping = true);
        _thread.Join();
        _reader?.Dispose();
        foreach (var watched in _watched.Values.ToArray())
            watched.OnLoopStopped();
        SpinWait.SpinUntil(() => Volatile.Read(ref _wakers) == 0);
        _epoll.Dispose();
    }

    private void Run()
    {
        TimeSlice.RequestShort();
        var ready = new Epoll.PackedEvent[MaxEvents];
        while (!_stopping)
        {
            var count = _epoll.Wait(ready, FallAsleep() ? MillisecondsToNextTimer() : 0);
            Volatile.Write(ref _isSleeping, false);
            for (var i = 0; i < count; i++)
            {
                if (!_epoll.IsWake(ready[i].Descriptor) && _watched.TryGetValue(ready[i].Descriptor, out var watched))
                    Guard(watched, ready[i].Ready);
            }

            RunPosted();
            RunTimers();
        }
    }

    /// <summary>Wakes the loop. Runs without the lock, which the loop needs first if it preempts this thread.</summary>
    private void Wake()
    {
        Interlocked.Increment(ref _wakers);
        if (Interlocked.Exchange(ref _isSleeping, false))
            _epoll.Wake();
        Interlocked.Decrement(ref _wakers);
    }

    /// <summary>Returns false if work is pending. Otherwise marks the loop as sleeping, so a post wakes it.</summary>
    private bool FallAsleep()
    {
        lock (_lock)
            return _isSleeping = _posted.Count == 0;
    }

    private int MillisecondsToNextTimer() => _timers.Next is { } deadline
        ? (int)Math.Clamp(deadline.Milliseconds - Steady.Milliseconds, 0, int.MaxValue)
        : -1;

    private void RunPosted()
    {
        lock (_lock)
            (_posted, _running) = (_running, _posted);
        foreach (var work in _running)
            Guard(work);
        _running.Clear();
    }

    private void RunTimers()
    {
        if (_timers.Next is null)
            return;
        var now = Steady;
        while (_timers.TakeDue(now) is { } work)
            Guard(work);
    }

    private void Guard(IWatched watched, uint ready)
    {
        try
        {
            watched.OnReady(ready);
        }
        catch (Exception exception) when (exception is not InvariantBrokenException)
        {
            _log.Error($"A connection failed: {exception.As("exception")}");
        }
    }

    private void Guard(Action work)
    {
        try
        {
            work();
        }
        catch (Exception exception) when (exception is not InvariantBrokenException)
        {
            _log.Error($"A task on an event loop failed: {exception.As("exception")}");
        }
    }
}
