using System.Net;
using System.Net.Sockets;
using Millrace.Broker;
using Millrace.Broker.Io;
using Millrace.Broker.Io.Net;
using Millrace.Core.Model;
using ITimer = Millrace.Broker.ITimer;

namespace Millrace.Testing.Machine;

/// <summary>
/// The single thread of a test broker: it serves the clients and does all the work that the server spreads over several
/// threads. It uses no platform-specific API. Owned by <see cref="MillraceBroker"/>.
/// 1. Clients, timers and all parts of the broker are accessed only on this thread; other threads only post work.
/// 2. Time comes from the test's clock; the loop wakes when the test advances it.
/// 3. A failure is logged and closes at most one connection. It never ends the test's process.
/// </summary>
internal sealed class SelectLoop : ILoop, ISelected, IDisposable
{
    private const int MaxWaitMs = 60_000;

    private readonly Socket _listener;
    private readonly SelectPoller _poller = new();
    private readonly TimeProvider _time;
    private readonly System.Threading.ITimer _alarm;
    private readonly long _startedAt;
    private readonly long _startedTicks;
    private readonly Action<string> _log;
    private readonly TimerWheel _timers;
    private readonly Lock _lock = new();
    private readonly Thread _thread;
    private List<Action> _posted = [];
    private List<Action> _running = [];
    private bool _isEnding;

    /// <param name="listener">The listening socket. The loop does not own it, and leaves it open.</param>
    /// <param name="time">The test's clock.</param>
    /// <param name="log">Receives failure messages.</param>
    public SelectLoop(Socket listener, TimeProvider time, Action<string> log)
    {
        _listener = listener;
        _time = time;
        _log = log;
        _startedAt = time.GetUtcNow().ToUnixTimeMilliseconds();
        _startedTicks = time.GetTimestamp();
        _timers = new TimerWheel(this);
        _alarm = time.CreateTimer(_ => Wake(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _poller.Watch(listener, this);
        _thread = new Thread(Run) { Name = "millrace", IsBackground = true };
        _thread.Start();
    }

    /// <summary>Serves an accepted client; while null, clients wait. Loop thread only.</summary>
    public Action<SocketTransport>? Accept { get; set; }

    public bool WantsToRead => Accept is not null;

    public bool IsCurrent => Thread.CurrentThread == _thread;

    public Instant Now => new(_time.GetUtcNow().ToUnixTimeMilliseconds());

    public Instant Steady => new(_startedAt + (long)_time.GetElapsedTime(_startedTicks).TotalMilliseconds);

    public void Post(Action work)
    {
        lock (_lock)
            _posted.Add(work);
        if (!IsCurrent)
            Wake();
    }

    public ITimer Schedule(Instant deadline, Action work) => _timers.Add(deadline, work);

    /// <summary>Runs the work on the loop; the task has its result, or what it throws.</summary>
    public Task<T> Do<T>(Func<T> work)
    {
        var done = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(() =>
        {
            try
            {
                done.SetResult(work());
            }
            catch (Exception failure)
            {
                done.SetException(failure);
            }
        });
        return done.Task;
    }

    /// <summary>Accepts a client.</summary>
    public void OnReady(uint ready)
    {
        var client = _listener.Accept();
        client.Blocking = false;
        client.NoDelay = true;
        Accept!(new SocketTransport(
            client, _poller, (IPEndPoint)client.RemoteEndPoint!, (IPEndPoint)client.LocalEndPoint!));
    }

    /// <summary>Stops the thread after the work posted so far, and closes every connection.</summary>
    public void Dispose()
    {
        Post(() => _isEnding = true);
        _thread.Join();
        foreach (var watched in _poller.Watched.ToArray())
            watched.OnLoopStopped();
        _alarm.Dispose();
        _poller.Dispose();
    }

    private void Run()
    {
        while (!_isEnding)
        {
            var count = _poller.Wait(MillisecondsToWait());
            for (var i = 0; i < count; i++)
            {
                if (_poller.EventAt(i, out var ready) is { } watched)
                    Guard(() => watched.OnReady(ready));
            }

            RunPosted();
            RunTimers();
        }
    }

    /// <summary>
    /// The time until the next timer on the test's clock. If that clock is stopped, the thread harmlessly checks again
    /// after the same real time; if it jumps, the alarm wakes the thread.
    /// </summary>
    private int MillisecondsToWait()
    {
        lock (_lock)
        {
            if (_posted.Count > 0)
                return 0;
        }

        if (_timers.Next is not { } deadline)
            return -1;
        var wait = (int)Math.Clamp(deadline.Milliseconds - Steady.Milliseconds, 0, MaxWaitMs);
        if (_time != TimeProvider.System)
            _alarm.Change(TimeSpan.FromMilliseconds(wait), Timeout.InfiniteTimeSpan);
        return wait;
    }

    private void RunPosted()
    {
        lock (_lock)
            (_posted, _running) = (_running, _posted);
        _running.ForEach(Guard);
        _running.Clear();
    }

    private void RunTimers()
    {
        var now = Steady;
        while (_timers.TakeDue(now) is { } work)
            Guard(work);
    }

    private void Guard(Action work)
    {
        try
        {
            work();
        }
        catch (Exception failure)
        {
            _log($"The broker in this test failed: {failure}");
        }
    }

    private void Wake()
    {
        try
        {
            _poller.Wake();
        }
        catch (ObjectDisposedException)
        {
            // The loop has stopped, so there is nothing to wake.
        }
    }
}
