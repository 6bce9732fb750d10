using System.ComponentModel;
using System.Net;
using Millrace.Base;
using Millrace.Broker.Io.Linux;
using Millrace.Broker.Io.Net;
using Millrace.Broker.Network;
using Millrace.Core.Controller;
using Millrace.Protocol.Sasl;

namespace Millrace.Broker.Io.Logins;

/// <summary>
/// Lets the clients in this process reach the other brokers of a secured cluster. Each broker has a port on 127.0.0.1
/// here, which refuses other processes. A connection to it continues to that broker with the node's own TLS and login,
/// so a client needs no certificate, and logs in there as it does on the private listener.
/// 1. A relayed connection learns the ports when it opens, so all are closed when a broker is added.
/// 2. A broker keeps its port for the life of the process.
/// </summary>
internal sealed class Relays : IRelayPorts, IDisposable
{
    private const int Backlog = 128;
    private const int CheckMs = 500;

    private readonly Loop _loop;
    private readonly Func<BrokersImage> _brokers;
    private readonly Action<Notice> _log;
    private readonly List<ListeningSocket> _sockets = [];
    private readonly HashSet<RelayPipe> _pipes = [];
    private volatile Dictionary<int, int> _ports;
    private IDialer? _dialer;

    /// <param name="nodeId">This node.</param>
    /// <param name="ownPort">The port of this node's private listener.</param>
    /// <param name="brokers">Returns the registered brokers.</param>
    /// <param name="log">The server log.</param>
    public Relays(int nodeId, int ownPort, Func<BrokersImage> brokers, Action<Notice> log)
    {
        (_brokers, _log) = (brokers, log);
        _ports = new Dictionary<int, int> { [nodeId] = ownPort };
        _loop = new Loop("relay", log);
    }

    /// <param name="toBrokers">Connects and logs in as the node.</param>
    /// <param name="handOver">Returns the login that gives a connection to a client, for the ports by node.</param>
    public void Start(IDialer toBrokers, Func<IEnumerable<KeyValuePair<int, int>>, SaslClient> handOver)
    {
        _dialer = new LoginDialer(toBrokers, () => Task.FromResult(handOver(_ports)), _log);
        _loop.Post(CheckPeriodically);
    }

    public int? PortOf(int nodeId)
    {
        if (_ports.TryGetValue(nodeId, out var port))
            return port;
        _loop.Post(AddBrokers);
        return null;
    }

    public void Dispose()
    {
        _loop.Dispose();
        foreach (var socket in _sockets)
            socket.Dispose();
    }

    private void CheckPeriodically()
    {
        _loop.Schedule(_loop.Steady + CheckMs, CheckPeriodically);
        AddBrokers();
    }

    private void AddBrokers()
    {
        foreach (var id in _brokers().Brokers.Keys.Where(id => !_ports.ContainsKey(id)))
        {
            try
            {
                var socket = new ListeningSocket(new IPEndPoint(IPAddress.Loopback, 0), isDualStack: false);
                _sockets.Add(socket);
                socket.Listen(Backlog);
                _loop.Watch(socket.Descriptor, new Port(this, socket, id), Epoll.Readable);
                _ports = new Dictionary<int, int>(_ports) { [id] = socket.Address.Port };
            }
            catch (Win32Exception failure)
            {
                _log($"Connectors and the console cannot reach broker {id.As("node_id")} yet, because no local port "
                    + $"can be opened: {failure.Message.As("reason")}");
                return;
            }

            foreach (var pipe in _pipes.ToList())
                pipe.Close();
        }
    }

    private void Accept(Port port)
    {
        try
        {
            if (!port.Socket.TryAccept(out var accepted))
                return;
            if (!OwnConnections.Include(accepted)
                || _brokers().Find(port.NodeId)?.Registration.EndPoints is not [var endpoint, ..])
            {
                TcpSocket.Close(accepted.Descriptor);
                return;
            }

            var client = new TcpTransport(_loop, accepted.Descriptor, accepted.Client, accepted.Local);
            var pipe = new RelayPipe(client, closed => _pipes.Remove(closed));
            _pipes.Add(pipe);
            pipe.Open(_loop, _dialer!, new PeerAddress(endpoint.Host, endpoint.Port));
        }
        catch (Win32Exception failure)
        {
            _log($"Cannot accept a connection from a connector or the console: {failure.Message.As("reason")}. "
                + $"{ListeningSocket.RemedyFor(failure).As("remedy")}");
            _loop.Change(port.Socket.Descriptor, 0);
            _loop.Schedule(_loop.Steady + CheckMs, () => _loop.Change(port.Socket.Descriptor, Epoll.Readable));
        }
    }

    private sealed record Port(Relays Relays, ListeningSocket Socket, int NodeId) : IWatched
    {
        public void OnReady(uint ready) => Relays.Accept(this);
    }
}
