using System.Net;
using System.Net.Sockets;
using Millrace.Broker.Network;

namespace Millrace.Broker.Io;

/// <summary>A socket's owner, which a <see cref="SelectPoller"/> asks for its interest before each wait.</summary>
internal interface ISelected : IWatched
{
    bool WantsToRead { get; }

    bool WantsToWrite => false;
}

/// <summary>Waits for .NET's sockets, on any system. Each wait takes time for every watched socket.</summary>
internal sealed class SelectPoller : IPoller
{
    /// <summary>A timeout in microseconds must fit in 32 bits.</summary>
    private const int MaxWaitMs = 60_000;

    /// <summary>A UDP socket that is connected to itself, and so receives from no other.</summary>
    private readonly Socket _wake = new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);

    private readonly Dictionary<Socket, ISelected> _watched = [];
    private readonly List<Socket> _readable = [];
    private readonly List<Socket> _writable = [];

    public SelectPoller()
    {
        _wake.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _wake.Connect(_wake.LocalEndPoint!);
        _wake.Blocking = false;
    }

    public IEnumerable<IWatched> Watched => _watched.Values;

    public void Watch(Socket socket, ISelected owner) => _watched[socket] = owner;

    public void Forget(Socket socket) => _watched.Remove(socket);

    public int Wait(int milliseconds)
    {
        _readable.Clear();
        _writable.Clear();
        _readable.Add(_wake);
        foreach (var (socket, owner) in _watched)
        {
            if (owner.WantsToRead)
                _readable.Add(socket);
            if (owner.WantsToWrite)
                _writable.Add(socket);
        }

        Socket.Select(_readable, _writable, null, milliseconds < 0 ? -1 : Math.Min(milliseconds, MaxWaitMs) * 1000);
        if (_readable.Remove(_wake))
            _wake.Receive(stackalloc byte[1], SocketFlags.None, out _);
        return _writable.Count + _readable.Count;
    }

    public IWatched? EventAt(int index, out uint ready)
    {
        var isWritable = index < _writable.Count;
        ready = (uint)(isWritable ? Readiness.Writable : Readiness.Readable);
        return _watched.GetValueOrDefault(isWritable ? _writable[index] : _readable[index - _writable.Count]);
    }

    /// <summary>A send fails only if the buffer is full of earlier wake-ups.</summary>
    public void Wake() => _wake.Send([1], SocketFlags.None, out _);

    public void Dispose() => _wake.Dispose();
}
