using System.ComponentModel;
using System.Net;
using System.Net.Sockets;
using Millrace.Base;
using Millrace.Broker.Network;

namespace Millrace.Broker.Io.Net;

/// <summary>An accepted, non-blocking connection. The owner must close it, or give it to a transport.</summary>
/// <param name="Socket">Owns the descriptor on the portable back end; otherwise null.</param>
internal readonly record struct Accepted(int Descriptor, IPEndPoint Client, IPEndPoint Local, Socket? Socket = null)
{
    public ITransport TransportOn(Loop loop) => Socket is null
        ? new TcpTransport(loop, Descriptor, Client, Local)
        : new SocketTransport(Socket, loop.Sockets, Client, Local);

    public void Close()
    {
        if (Socket is null)
            TcpSocket.Close(Descriptor);
        else
            Socket.Dispose();
    }
}

/// <summary>A bound TCP socket, which refuses connections until <see cref="Listen"/>.</summary>
internal interface IListeningSocket : IDisposable
{
    /// <summary>The bound address, with the assigned port if 0 was requested.</summary>
    IPEndPoint Address { get; }

    /// <summary>
    /// With <paramref name="isDualStack"/>, a wildcard address serves IPv4 and IPv6, as in Java, or only its own family
    /// where the other is unavailable.
    /// </summary>
    /// <exception cref="SocketException">The address cannot be bound.</exception>
    static IListeningSocket Bind(IPEndPoint address, bool isDualStack, bool isPortable, Action<Notice> log)
    {
        if (!isDualStack || !BrokerListener.IsWildcard(address.Address))
            return Create(servesBoth: false);
        try
        {
            return Create(servesBoth: true);
        }
        catch (SocketException failure)
        {
            var socket = Create(servesBoth: false);
            if (failure.SocketErrorCode == SocketError.AddressAlreadyInUse)
                log($"{address.As("address")} serves only its own IP version: the other version's port is in use.");
            return socket;
        }

        IListeningSocket Create(bool servesBoth) =>
            isPortable ? new PortableListeningSocket(address, servesBoth) : new ListeningSocket(address, servesBoth);
    }

    /// <summary>
    /// Sets the buffer sizes of accepted sockets; -1 keeps the system's. Call before <see cref="Listen"/>, because the
    /// TCP handshake bounds them.
    /// </summary>
    void SetBuffers(int sendBytes, int receiveBytes);

    void Listen(int backlog);

    /// <summary>Notifies the watcher while a connection waits. Call on the loop.</summary>
    void Watch(Loop loop, IWatched watcher);

    /// <summary>Suspends or resumes those notifications. Call on the loop.</summary>
    void SetPaused(Loop loop, bool isPaused);

    /// <summary>False when no connection waits, or the next one has failed already.</summary>
    /// <exception cref="Win32Exception">The process or the system lacks resources.</exception>
    bool TryAccept(out Accepted accepted);
}
