using System.Net;
using System.Net.Sockets;
using Millrace.Broker;
using Millrace.Broker.Io;
using Millrace.Core.Model;
using ITimer = Millrace.Broker.ITimer;

namespace Millrace.Testing.Machine;

/// <summary>
/// The one thread of a broker in a test: it serves the clients and does everything that a server has several threads
/// for. Nothing in it is of one operating system.
/// </summary>
/// <remarks>
/// <para>Owned by <see cref="MillraceBroker"/>. 1. Clients, timers and all parts of the broker are touched on this
/// thread alone; other threads only post. 2. Time is that of the test; when it moves it by hand the loop wakes up.
/// 3. Whatever fails is told and ends a connection at most, never the process, which is the test's.</para>
/// </remarks>
internal sealed class SelectLoop : ILoop, IDisposable
{
    private const int LongestWaitMs = 60_000;

    private readonly Socket _listener;
    private readonly Socket _alarmBell = Bell();
    private readonly TimeProvider _time;
    private readonly System.Threading.ITimer _alarm;
    private readonly long _startedAt;
    private readonly long _startedTicks;
    private readonly Action<string> _log;
    private readonly TimerWheel _timers;
    private readonly Dictionary<Socket, ClientConnection> _clients = [];
    private readonly Lock _lock = new();
    private readonly Thread _thread;
    private List<Action> _posted = [];
    private List<Action> _running = [];
    private bool _isEnding;

    /// <param name="listener">Lent: it goes on listening when the loop has ended.</param>
    /// <param name="time">The test's.</param>
    /// <param name="log">Hears what fails.</param>
    public SelectLoop(Socket listener, TimeProvider time, Action<string> log)
    {
        _listener = listener;
        _time = time;
        _log = log;
        _startedAt = time.GetUtcNow().ToUnixTimeMilliseconds();
        _startedTicks = time.GetTimestamp();
        _timers = new TimerWheel(this);
        _alarm = time.CreateTimer(_ => Wake(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _thread = new Thread(Run) { Name = "millrace", IsBackground = true };
        _thread.Start();
    }

    /// <summary>Makes a connection of a socket that was accepted; null lets clients wait. On the loop.</summary>
    public Func<Socket, ClientConnection>? Accept { get; set; }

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

    /// <summary>The connection is closed. On the loop.</summary>
    public void Forget(Socket client) => _clients.Remove(client);

    /// <summary>Ends the thread after the work that is posted by now, and every connection.</summary>
    public void Dispose()
    {
        Post(() => _isEnding = true);
        _thread.Join();
        foreach (var client in _clients.Keys)
            client.Dispose();
        _alarm.Dispose();
        _alarmBell.Dispose();
    }

    private void Run()
    {
        var readable = new List<Socket>();
        var writable = new List<Socket>();
        while (!_isEnding)
        {
            readable.Clear();
            writable.Clear();
            readable.Add(_alarmBell);
            if (Accept is not null)
                readable.Add(_listener);
            readable.AddRange(_clients.Keys);
            writable.AddRange(_clients.Where(client => client.Value.HasUnsent).Select(client => client.Key));
            Socket.Select(readable, writable, null, MicrosecondsToWait());
            writable.ForEach(socket => Guard(() => _clients.GetValueOrDefault(socket)?.Send()));
            readable.ForEach(socket => Guard(() => OnReadable(socket)));
            RunPosted();
            RunTimers();
        }
    }

    private void OnReadable(Socket socket)
    {
        if (socket == _alarmBell)
            socket.Receive(stackalloc byte[1]);
        else if (socket != _listener)
            _clients.GetValueOrDefault(socket)?.Receive();
        else if (Accept is not null)
            Serve(Accept, socket.Accept());
    }

    private void Serve(Func<Socket, ClientConnection> accept, Socket client)
    {
        client.Blocking = false;
        client.NoDelay = true;
        _clients.Add(client, accept(client));
    }

    /// <summary>
    /// Until the next timer by the test's clock. If that stands still the thread looks again after as long in real
    /// time, which does no harm; if it jumps, the alarm goes off.
    /// </summary>
    private int MicrosecondsToWait()
    {
        lock (_lock)
        {
            if (_posted.Count > 0)
                return 0;
        }

        if (_timers.Next is not { } deadline)
            return -1;
        var wait = (int)Math.Clamp(deadline.Milliseconds - Steady.Milliseconds, 0, LongestWaitMs);
        if (_time != TimeProvider.System)
            _alarm.Change(TimeSpan.FromMilliseconds(wait), Timeout.InfiniteTimeSpan);
        return wait * 1000;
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
            _alarmBell.Send([1]);
        }
        catch (ObjectDisposedException)
        {
            // The loop has ended: what was to wake it up has no meaning any more.
        }
    }

    /// <summary>A socket that hears what it says.</summary>
    private static Socket Bell()
    {
        var bell = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        bell.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        bell.Connect(bell.LocalEndPoint!);
        return bell;
    }
}
