using System.Net;
using Millrace.Broker;
using Millrace.Broker.Network;
using Millrace.Shared.Simulated;
using Millrace.Simulation.Machine;

namespace Millrace.Simulation.Network;

/// <summary>The sockets of one broker process.</summary>
internal sealed class SimHost(World world, int machine) : IDialer
{
    private readonly List<SimPipe> _pipes = [];
    private readonly List<int> _ports = [];

    public bool HasClients => _pipes.Exists(pipe => !pipe.IsClosed && pipe.To == SimNetwork.Clients);

    private bool ReportsRefusals => world.Bug != PlantedBug.RefusalsAreIgnored;

    /// <summary>Serves the listener's clients with real connections, on the loops in turn.</summary>
    public void Listen(BrokerListener listener, IReadOnlyList<LoopResources> loops, ConnectionSetup setup)
    {
        var accepted = 0;
        _ports.Add(listener.Address.Port);
        world.Network.Listen(machine, listener.Address.Port, (pipe, client) =>
        {
            var shared = loops[accepted++ % loops.Count];
            var transport = TransportOn(pipe, shared.Loop, client, listener.Address);
            Keep(pipe);
            shared.Loop.Post(new Connection(transport, listener, shared, setup).Start);
            return transport;
        });
    }

    public IDisposable Dial(ILoop loop, PeerAddress address, int attempt, IDialListener listener) =>
        new Dialing(this, loop, new IPEndPoint(IPAddress.Parse(address.Host), address.Port), listener);

    /// <summary>The process ends. Its kernel closes the sockets, unless the power is gone.</summary>
    /// <remarks>A single node's ledger relies on no response arriving after the end of its process.</remarks>
    public void Close(bool isSilent)
    {
        _ports.ForEach(port => world.Network.Unlisten(machine, port));
        _pipes.ForEach(
            !world.IsCluster ? pipe => pipe.Break() : isSilent ? pipe => pipe.Vanish() : pipe => pipe.Close());
        _ports.Clear();
        _pipes.Clear();
    }

    /// <summary>Resets one open connection, as a firewall may.</summary>
    public void BreakAConnection()
    {
        _pipes.RemoveAll(pipe => pipe.IsClosed);
        if (_pipes.Count > 0)
            _pipes[world.Chance.Next(_pipes.Count)].Break();
    }

    /// <summary>Resets every connection to and from another machine.</summary>
    public void BreakConnectionsWith(int other)
    {
        foreach (var pipe in _pipes.FindAll(pipe => !pipe.IsClosed && pipe.To == other))
            pipe.Break();
    }

    private SimPipe Connect(IPEndPoint server, IWireEnd end, Action established) => Keep(world.Network.Connect(
        machine, server.Address.GetAddressBytes()[^1], server.Port, end, established));

    private SimPipe Keep(SimPipe pipe)
    {
        if (_pipes.Count == _pipes.Capacity)
            _pipes.RemoveAll(old => old.IsClosed);
        _pipes.Add(pipe);
        return pipe;
    }

    private MemoryTransport TransportOn(SimPipe pipe, ILoop loop, IPEndPoint remote, IPEndPoint? local)
    {
        var transport = new MemoryTransport(loop, pipe)
        {
            Remote = remote,
            Local = local ?? new IPEndPoint(SimNetwork.AddressOf(machine), 0),
            Window = world.Scenario.WindowBytes,
        };
        pipe.Acknowledged = bytes => transport.Window += bytes;
        return transport;
    }

    private sealed class Dialing : IWireEnd, IDisposable
    {
        private readonly ILoop _loop;
        private readonly IDialListener _listener;
        private readonly SimPipe _pipe;
        private readonly bool _reportsRefusal;
        private bool _isOver;

        public Dialing(SimHost host, ILoop loop, IPEndPoint server, IDialListener listener)
        {
            (_loop, _listener, _reportsRefusal) = (loop, listener, host.ReportsRefusals);
            _pipe = host.Connect(server, this, () =>
            {
                if (_pipe!.IsClosed)
                    return;
                var transport = host.TransportOn(_pipe, loop, server, null);
                _pipe.Opposite.Receiver = transport;
                Finish(() => listener.OnConnected(transport));
            });
        }

        public void Deliver(ReadOnlyMemory<byte> bytes) => throw new InvalidOperationException("Not yet connected.");

        public void DeliverEnd(bool isReset)
        {
            _pipe.Vanish();
            Finish(() => _listener.OnDialFailed("cannot connect (Connection refused)", _reportsRefusal));
        }

        public void Dispose()
        {
            if (!_isOver)
                _pipe.Close();
            _isOver = true;
        }

        private void Finish(Action report) => _loop.Post(() =>
        {
            if (_isOver)
                return;
            _isOver = true;
            report();
        });
    }
}
