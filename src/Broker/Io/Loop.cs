using System.Net;
using Millrace.Broker.Io.Linux;
using Millrace.Broker.Metrics;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Io;

/// <summary>Something that a loop watches: a listening socket or a connection.</summary>
internal interface IWatched
{
    /// <summary>Called on the loop with <see cref="Epoll"/>'s bits.</summary>
    void OnReady(uint ready);
}

/// <summary>
/// A thread that serves the connections it was given: receives, parses, handles and replies inline.
/// </summary>
/// <remarks>
/// <para>Owned by the node. 1. Watched objects, timers and the receive buffer are touched on this
/// thread alone; other threads only post. 2. No flush runs on a connection's loop, nor a fetch's read of records that
/// are not in memory. 3. A posted piece of work runs once, in the order of posting.</para>
/// </remarks>
internal sealed class Loop : ILoop, IDisposable
{
    /// <summary>Shared by all connections of the loop: an idle connection holds no memory for receiving.</summary>
    public const int ReceiveBytes = 256 * 1024;

    private const int MostEvents = 256;
    private const int PooledOutgoing = 32;
    private const int LeastLentBytes = 32 * 1024;

    [ThreadStatic]
    private static HashSet<Loop>? s_unwoken;

    private readonly Clock _clock = Clock.Machine;
    private readonly Epoll _epoll = new();
    private readonly Dictionary<int, IWatched> _watched = [];
    private readonly TimerWheel _timers;
    private readonly FileLoans _loans = new(OpenFiles.ToLendPerLoop, LeastLentBytes);
    private readonly Stack<Outgoing> _outgoing = new();
    private readonly Lock _lock = new();
    private readonly Thread _thread;
    private readonly Action<Notice> _log;
    private List<Action> _posted = [];
    private List<Action> _running = [];
    private Loop? _reader;
    private int _wakers; // who may still write to the descriptor: once it is closed, its number may be a file's
    private bool _isSleeping;
    private bool _stopping;

    public Loop(string name, Action<Notice> log)
    {
        _log = log;
        _timers = new TimerWheel(this);
        _thread = new Thread(Run) { Name = name, IsBackground = true };
        _thread.Start();
    }

    public Memory<byte> ReceiveBuffer { get; } = GC.AllocateUninitializedArray<byte>(ReceiveBytes, pinned: true);

    /// <summary>For frames that are not whole yet.</summary>
    public ReceiveBuffers ReceiveBuffers { get; } = new();

    public StringCache Strings { get; } = new();

    /// <summary>Of requests that have not come whole, or wait for their answers.</summary>
    public MemoryBudget Requests { get; init; } = MemoryBudget.Of(-1, 1);

    /// <summary>Of responses that clients have not taken.</summary>
    public MemoryBudget Responses { get; init; } = MemoryBudget.Of(-1, 1);

    /// <summary>What it has answered.</summary>
    public RequestFigures Figures { get; } = new();

    /// <summary>The number of its connections. Other threads may read a stale value.</summary>
    public int Watched => _watched.Count;

    public bool IsCurrent => Thread.CurrentThread == _thread;

    /// <summary>On the loop. Its thread begins when it is first needed.</summary>
    public ILoop Reader => _reader ??= new Loop($"{_thread.Name}-reader", _log);

    public Instant Now => _clock.Now;

    public Instant Steady => _clock.Steady;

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

    public Outgoing RentOutgoing() => _outgoing.TryPop(out var outgoing) ? outgoing : new Outgoing(_loans);

    public void ReturnOutgoing(Outgoing outgoing)
    {
        outgoing.Clear();
        if (_outgoing.Count < PooledOutgoing && outgoing.Capacity <= ReceiveBytes)
            _outgoing.Push(outgoing);
        else
            outgoing.Dispose();
    }

    public void Post(Action work)
    {
        lock (_lock)
            _posted.Add(work);
        if (s_unwoken is null)
            Wake();
        else
            s_unwoken.Add(this);
    }

    /// <summary>
    /// From now on what this thread posts wakes no loop before <see cref="WakeAll"/>, which must come before the thread
    /// waits for anything. A loop that is woken may take the thread's processor, once for each piece.
    /// </summary>
    public static void DeferWakes() => s_unwoken = [];

    /// <summary>Wakes the loops that this thread has posted to, behind <see cref="DeferWakes"/>.</summary>
    public static void WakeAll()
    {
        foreach (var loop in s_unwoken!)
            loop.Wake();
        s_unwoken.Clear();
    }

    /// <summary>The connection between two addresses; null if there is none. Waits for the loop.</summary>
    public Connection? Find(IPEndPoint client, IPEndPoint server)
    {
        var found = new TaskCompletionSource<Connection?>();
        Post(() => found.SetResult(
            _watched.Values.OfType<Connection>().FirstOrDefault(connection => connection.IsBetween(client, server))));
        return WaitFor(found.Task) ? found.Task.Result : null;
    }

    /// <summary>Waits for what this loop is to bring to its end; false if the loop itself has ended before.</summary>
    public bool WaitFor(Task task)
    {
        const int LookMs = 1000;
        while (!task.Wait(LookMs))
        {
            if (!_thread.IsAlive)
                return task.IsCompleted;
        }

        return true;
    }

    public ITimer Schedule(Instant deadline, Action work) => _timers.Add(deadline, work);

    /// <summary>Ends the thread after the work that is posted by now.</summary>
    public void Dispose()
    {
        Post(() => _stopping = true);
        _thread.Join();
        _reader?.Dispose();
        foreach (var connection in _watched.Where(it => it.Value is Connection))
            ListeningSocket.Close(connection.Key);
        SpinWait.SpinUntil(() => Volatile.Read(ref _wakers) == 0);
        _epoll.Dispose();
        ReceiveBuffers.Dispose();
    }

    private void Run()
    {
        TimeSlice.AskForShort();
        var ready = new Epoll.PackedEvent[MostEvents];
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

    /// <summary>Without the lock: the loop may take this thread's processor, and wants the lock first of all.</summary>
    private void Wake()
    {
        Interlocked.Increment(ref _wakers);
        if (Interlocked.Exchange(ref _isSleeping, false))
            _epoll.Wake();
        Interlocked.Decrement(ref _wakers);
    }

    /// <summary>False if there is work. Else who posts some must wake the loop.</summary>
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
            _log.Error($"A piece of work failed: {exception.As("exception")}");
        }
    }
}
