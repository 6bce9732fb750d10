using Millrace.Base;
using Millrace.Broker.Io.Linux;
using Millrace.Core.Model;

namespace Millrace.Broker.Io;

/// <summary>
/// An event loop thread that serves its connections: it receives, parses, handles and responds inline. Owned by the
/// node.
/// 1. Only this thread touches watched objects and timers; other threads post work.
/// 2. A connection's loop never flushes, and its fetches never read records that are not in the page cache.
/// 3. Posted work runs once, in posting order.
/// </summary>
internal sealed class Loop : ILoop, IDisposable
{
    private readonly Clock _clock = Clock.Machine;
    private readonly IPoller _poller;
    private readonly TimerWheel _timers;
    private readonly Lock _lock = new();
    private readonly Thread _thread;
    private readonly Action<Notice> _log;
    private List<Action> _posted = [];
    private List<Action> _running = [];
    private Loop? _reader;
    private int _wakers; // threads that may still wake the poller; once it is closed, a file may reuse its number
    private bool _isSleeping;
    private bool _stopping;

    /// <param name="isPortable">Whether to do without epoll also on Linux.</param>
    public Loop(string name, Action<Notice> log, bool isPortable = false)
    {
        _poller = isPortable || !OperatingSystem.IsLinux() ? new SelectPoller() : new EpollPoller();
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

    /// <summary>Watches sockets on a portable loop. Any other loop watches descriptors.</summary>
    public SelectPoller Sockets => (SelectPoller)_poller;

    private EpollPoller Descriptors => (EpollPoller)_poller;

    public void Watch(int descriptor, IWatched watched, uint interest) =>
        Descriptors.Watch(descriptor, watched, interest);

    public void Change(int descriptor, uint interest) => Descriptors.Change(descriptor, interest);

    public void Forget(int descriptor) => Descriptors.Forget(descriptor);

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
        foreach (var watched in _poller.Watched.ToArray())
            watched.OnLoopStopped();
        SpinWait.SpinUntil(() => Volatile.Read(ref _wakers) == 0);
        _poller.Dispose();
    }

    private void Run()
    {
        TimeSlice.RequestShort();
        while (!_stopping)
        {
            var count = _poller.Wait(FallAsleep() ? MillisecondsToNextTimer() : 0);
            Volatile.Write(ref _isSleeping, false);
            for (var i = 0; i < count; i++)
            {
                if (_poller.EventAt(i, out var ready) is { } watched)
                    Guard(watched, ready);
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
            _poller.Wake();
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
