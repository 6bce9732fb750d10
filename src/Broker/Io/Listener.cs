using System.Net;
using System.Net.Sockets;
using Millrace.Broker.Io.Linux;
using Millrace.Broker.Requests;
using Millrace.Protocol;

namespace Millrace.Broker.Io;

/// <summary>The Kafka port: accepts connections and deals them out to the loops in turn.</summary>
internal sealed class Listener : IWatched, IDisposable
{
    private const int Backlog = 1024;

    private const int PauseMs = 100;

    private readonly ListeningSocket _socket;
    private readonly Action<Notice> _log;
    private Loop[] _loops = [];
    private RequestDispatcher? _dispatcher;
    private ConnectionLimits? _limits;
    private long _accepted;

    /// <summary>Takes the address; connections are refused until <see cref="Start"/>.</summary>
    /// <exception cref="SocketException">The address can't be had.</exception>
    public Listener(IPEndPoint address, Action<Notice> log)
    {
        _log = log;
        _socket = new ListeningSocket(address);
    }

    /// <summary>What the requests of its connections are told to; null for nothing.</summary>
    public RequestTrace? Trace { get; init; }

    /// <summary>Of the sockets of clients, in bytes; -1 leaves it to the system.</summary>
    public int SendBufferBytes { get; init; } = -1;

    public int ReceiveBufferBytes { get; init; } = -1;

    /// <summary>Where it listens, with the port that was given for 0.</summary>
    public IPEndPoint Address => _socket.Address;

    /// <summary>Connections since the start. From any thread.</summary>
    public long Accepted => Volatile.Read(ref _accepted);

    /// <summary>Begins to accept connections; the first loop accepts for all.</summary>
    public void Start(Loop[] loops, RequestDispatcher dispatcher, ConnectionLimits limits)
    {
        _loops = loops;
        _dispatcher = dispatcher;
        _limits = limits;
        _socket.SetBuffers(SendBufferBytes, ReceiveBufferBytes);
        _socket.Listen(Backlog);
        _loops[0].Post(() => _loops[0].Watch(Descriptor, this, Epoll.Readable));
    }

    public void OnReady(uint ready)
    {
        try
        {
            while (_socket.TryAccept(out var accepted))
                Serve(accepted);
        }
        catch (SocketException refused)
        {
            Pause(refused.Message);
        }
    }

    public void Dispose()
    {
        if (_loops.Length == 0)
        {
            _socket.Dispose();
            return;
        }

        using var forgotten = new ManualResetEventSlim();
        _loops[0].Post(() =>
        {
            _loops[0].Forget(Descriptor);
            _socket.Dispose();
            forgotten.Set();
        });
        forgotten.Wait();
    }

    private void Serve(Accepted accepted)
    {
        var loop = _loops[(int)(_accepted++ % _loops.Length)];
        loop.Post(() => Connection.Start(accepted, loop, _dispatcher!, _limits!, _log, Trace));
    }

    /// <summary>
    /// Lets a moment pass, most likely for want of file descriptors: the connection waits in the backlog.
    /// </summary>
    private void Pause(string reason)
    {
        _log($"A connection could not be accepted: {reason.As("reason")}. Raise the limit of open files (ulimit -n).");
        _loops[0].Change(Descriptor, 0);
        _loops[0].Schedule(
            _loops[0].Steady + PauseMs, () => _loops[0].Change(Descriptor, Epoll.Readable));
    }

    private int Descriptor => _socket.Descriptor;
}
