using System.Net;
using System.Net.Sockets;
using Millrace.Base.Config;
using Millrace.Bench.Wire;
using Millrace.Broker.Io.Net;
using Millrace.Client.Connections;

namespace Millrace.Bench.Limits;

/// <summary>
/// An in-process broker that stores nothing: it counts produced records and returns the same batches to every fetch. It
/// shows the highest throughput that a client can reach here. It uses one thread per connection.
/// </summary>
internal sealed class NullBroker : IDisposable
{
    private const int SocketBufferBytes = 1 << 20;
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly NullLog _log;
    private readonly List<FrameSocket> _connections = [];

    /// <param name="partitions">The number of partitions of each topic.</param>
    /// <param name="batch">The batch that fetches return; null for none.</param>
    public NullBroker(int partitions, byte[]? batch = null)
    {
        TcpSocket.SendUnpaced((int)_listener.Server.Handle);
        _listener.Start();
        Address = Cluster.Endpoint(new HostPort("127.0.0.1", ((IPEndPoint)_listener.LocalEndpoint).Port));
        _log = new NullLog(Address.Address, partitions, batch);
        new Thread(Accept) { IsBackground = true, Name = "null-broker" }.Start();
    }

    public BrokerEndpoint Address { get; }

    public void Dispose()
    {
        _listener.Stop();
        lock (_connections)
            _connections.ForEach(connection => connection.Abort());
    }

    private void Accept()
    {
        try
        {
            while (true)
            {
                var socket = _listener.AcceptSocket();
                socket.NoDelay = true;
                socket.SendBufferSize = socket.ReceiveBufferSize = SocketBufferBytes;
                var connection = new FrameSocket(socket);
                lock (_connections)
                    _connections.Add(connection);
                new Thread(() => Serve(connection)) { IsBackground = true, Name = "null-connection" }.Start();
            }
        }
        catch (Exception stopped) when (stopped is SocketException or InvalidOperationException)
        {
            // The listener is closed, or was before the first call.
        }
    }

    private void Serve(FrameSocket connection)
    {
        using (connection)
        using (var replies = new NullReplies(_log))
        {
            try
            {
                while (true)
                {
                    do
                        replies.Add(connection.Receive());
                    while (connection.HasFrame);
                    connection.Send(replies.Take());
                }
            }
            catch (Exception closed) when (closed is BenchException or IOException or SocketException
                or ObjectDisposedException)
            {
                // The client disconnected, or the broker was disposed.
            }
        }
    }
}
