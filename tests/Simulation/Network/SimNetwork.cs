using System.Net;
using Millrace.Shared.Simulated;

namespace Millrace.Simulation.Network;

/// <summary>
/// TCP between numbered machines. A link that is cut in one direction holds its bytes until it heals, as
/// retransmission would.
/// </summary>
internal sealed class SimNetwork(World world)
{
    /// <summary>The machine of all clients. Nodes have their ids.</summary>
    public const int Clients = 250;

    /// <summary>The machine of the quorum store.</summary>
    public const int Store = 251;

    public const string ClientsHost = "/10.0.0.250";

    private const int FirstClientPort = 20_000;
    private const int ClientPorts = 40_000;

    private readonly Dictionary<(int Machine, int Port), Func<SimPipe, IPEndPoint, IWireEnd>> _listeners = [];
    private readonly Dictionary<(int From, int To), int> _cuts = [];
    private readonly List<(int From, int To)> _rejections = [];
    private readonly HashSet<int> _poweredOff = [];
    private List<SimPipe> _held = [];
    private int _connections;

    /// <summary>The bytes that machines have sent to each other, without those from and to clients.</summary>
    public long BytesBetweenNodes { get; set; }

    public static IPAddress AddressOf(int machine) => new([10, 0, 0, (byte)machine]);

    public static int MachineOf(string host) => IPAddress.Parse(host).GetAddressBytes()[^1];

    public bool Reaches(int from, int to) => !_poweredOff.Contains(to) && _cuts.GetValueOrDefault((from, to)) == 0;

    /// <summary>Cuts one direction of a link until the returned action heals it. Cuts may overlap.</summary>
    public Action Cut(int from, int to)
    {
        _cuts[(from, to)] = _cuts.GetValueOrDefault((from, to)) + 1;
        return () =>
        {
            _cuts[(from, to)]--;
            Retransmit();
        };
    }

    public bool Rejects(int from, int to) => _rejections.Contains((from, to));

    /// <summary>Refuses a machine's new connections to a live one, as a firewall may, until the action ends that.
    /// </summary>
    public Action Reject(int from, int to)
    {
        _rejections.Add((from, to));
        return () => _rejections.Remove((from, to));
    }

    public void PowerOff(int machine) => _poweredOff.Add(machine);

    public void PowerOn(int machine)
    {
        if (_poweredOff.Remove(machine))
            Retransmit();
    }

    /// <param name="machine">The listening machine.</param>
    /// <param name="port">Its port.</param>
    /// <param name="accept">Gets the pipe to the client and its address, and returns the server's end.</param>
    public void Listen(int machine, int port, Func<SimPipe, IPEndPoint, IWireEnd> accept) =>
        _listeners.Add((machine, port), accept);

    public void Unlisten(int machine, int port) => _listeners.Remove((machine, port));

    /// <summary>Returns the pipe to the server, which takes bytes at once. A refusal arrives as a reset.</summary>
    public SimPipe Connect(int from, int to, int port, IWireEnd client, Action? established = null)
    {
        var address = new IPEndPoint(AddressOf(from), FirstClientPort + (_connections++ % ClientPorts));
        var pipe = new SimPipe(world, from, to, client);
        pipe.Send(() =>
        {
            if (!_listeners.TryGetValue((to, port), out var accept) || Rejects(from, to))
            {
                pipe.Opposite.Reset();
                return;
            }

            pipe.Receiver = accept(pipe.Opposite, address);
            if (established is not null)
                pipe.Opposite.Send(established);
        });
        return pipe;
    }

    public void Hold(SimPipe pipe) => _held.Add(pipe);

    private void Retransmit()
    {
        var held = _held;
        _held = [];
        held.ForEach(pipe => pipe.Retransmit());
    }
}
