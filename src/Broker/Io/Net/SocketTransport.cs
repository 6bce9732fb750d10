using System.Net;
using System.Net.Sockets;
using Millrace.Broker.Network;

namespace Millrace.Broker.Io.Net;

/// <summary>A connected, non-blocking socket through .NET's portable API. Owned by the poller's loop.</summary>
internal sealed class SocketTransport(Socket socket, SelectPoller poller, IPEndPoint remote, IPEndPoint local)
    : ITransport, ISelected
{
    private ITransportListener? _listener;
    private Readiness _interest = Readiness.Readable;
    private bool _staysReadable;

    public IPEndPoint Remote => remote;

    public IPEndPoint Local => local;

    /// <summary>While set, nothing is sent, as if the socket's buffer were full.</summary>
    public bool IsHeld { get; set; }

    /// <summary>A paused connection is still polled to notice its end, until it has unread bytes or ends.</summary>
    public bool WantsToRead => _interest.HasFlag(Readiness.Readable) || !_staysReadable;

    public bool WantsToWrite => _interest.HasFlag(Readiness.Writable) && !IsHeld;

    public void Start(ITransportListener listener)
    {
        _listener = listener;
        poller.Watch(socket, this);
    }

    public void Watch(Readiness interest)
    {
        if (interest != _interest)
            _staysReadable = false;
        _interest = interest;
    }

    public int Receive(Span<byte> first, Span<byte> second = default) =>
        Result(socket.Receive(first.IsEmpty ? second : first, SocketFlags.None, out var error), error);

    public int Send(ReadOnlySpan<byte> bytes, bool more) =>
        IsHeld ? ITransport.WouldBlock : Result(socket.Send(bytes, SocketFlags.None, out var error), error);

    public void Close()
    {
        poller.Forget(socket);
        socket.Dispose();
    }

    public void OnReady(uint ready)
    {
        if (_interest.HasFlag((Readiness)ready))
            _listener!.OnReady((Readiness)ready);
        else if ((Readiness)ready == Readiness.Readable)
            CheckForEnd();
    }

    public void OnLoopStopped() => Close();

    private void CheckForEnd()
    {
        var next = Result(socket.Receive(stackalloc byte[1], SocketFlags.Peek, out var error), error);
        _staysReadable = next != ITransport.WouldBlock;
        if (next == ITransport.Failed)
            _listener!.OnReady(Readiness.Gone);
        else if (next == 0 && _interest.HasFlag(Readiness.Hangup))
            _listener!.OnReady(Readiness.Hangup);
    }

    private static int Result(int count, SocketError error) => count > 0 ? count : error switch
    {
        SocketError.Success => 0,
        SocketError.WouldBlock => ITransport.WouldBlock,
        _ => ITransport.Failed,
    };
}
