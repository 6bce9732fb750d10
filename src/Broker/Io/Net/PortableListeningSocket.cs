using System.Net;
using System.Net.Sockets;

namespace Millrace.Broker.Io.Net;

/// <summary>A listening TCP socket through .NET's portable API.</summary>
internal sealed class PortableListeningSocket : IListeningSocket, ISelected
{
    private readonly Socket _socket;
    private IWatched? _watcher;

    public PortableListeningSocket(IPEndPoint address, bool isDualStack)
    {
        var bound = isDualStack ? new IPEndPoint(IPAddress.IPv6Any, address.Port) : address;
        _socket = new Socket(bound.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { Blocking = false };
        try
        {
            if (isDualStack)
                _socket.DualMode = true;
            _socket.Bind(bound);
            Address = new IPEndPoint(address.Address, ((IPEndPoint)_socket.LocalEndPoint!).Port);
        }
        catch
        {
            _socket.Dispose();
            throw;
        }
    }

    public IPEndPoint Address { get; }

    public bool WantsToRead { get; private set; } = true;

    public void SetBuffers(int sendBytes, int receiveBytes)
    {
        if (receiveBytes >= 0)
            _socket.ReceiveBufferSize = receiveBytes;
        if (sendBytes >= 0)
            _socket.SendBufferSize = sendBytes;
    }

    public void Listen(int backlog) => _socket.Listen(backlog);

    public void Watch(Loop loop, IWatched watcher)
    {
        _watcher = watcher;
        loop.Sockets.Watch(_socket, this);
    }

    public void SetPaused(Loop loop, bool isPaused) => WantsToRead = !isPaused;

    public void OnReady(uint ready) => _watcher!.OnReady(ready);

    public bool TryAccept(out Accepted accepted)
    {
        accepted = default;
        Socket? client = null;
        try
        {
            if (!_socket.Poll(0, SelectMode.SelectRead))
                return false;
            client = _socket.Accept();
            client.Blocking = false;
            client.NoDelay = true;
            client.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            accepted = new Accepted(
                (int)client.Handle, TcpSocket.Unmapped(client.RemoteEndPoint!),
                TcpSocket.Unmapped(client.LocalEndPoint!), client);
            return true;
        }
        catch (SocketException failure) when (client is not null || !LacksResources(failure))
        {
            client?.Dispose();
            return false;
        }
    }

    public void Dispose() => _socket.Dispose();

    private static bool LacksResources(SocketException failure) =>
        failure.SocketErrorCode is SocketError.TooManyOpenSockets or SocketError.NoBufferSpaceAvailable;
}
