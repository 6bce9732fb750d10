using System.ComponentModel;
using System.Net;
using System.Net.Sockets;
using Millrace.Base;
using Millrace.Broker.Io.Tls;
using Millrace.Broker.Network;
using Millrace.Core.Model;

namespace Millrace.Broker.Io.Net;

/// <summary>A listener's address cannot be bound.</summary>
public sealed class ListenerException(BrokerListener listener, SocketException cause)
    : SocketException((int)cause.SocketErrorCode, cause.Message)
{
    public BrokerListener Listener { get; } = listener;
}

/// <summary>
/// The Kafka ports: accepts connections within their limits, on a thread of its own, and deals them out to the loops.
/// </summary>
/// <remarks>
/// <para>As in Kafka, connections beyond max.connections or the creation rate wait in the backlog, and those beyond
/// the limit of their address are closed. So are those for which open files are too scarce.</para>
/// </remarks>
internal sealed class Acceptor : IDisposable
{
    private const int Backlog = 1024;

    /// <summary>A flood on one listener must not starve the others.</summary>
    private const int AcceptsPerTurn = 64;

    private const int PauseMs = 25;
    private const int ExcessCheckMs = 1000;
    private const int LogIntervalMs = 60_000;
    private const int MaxDelayed = 256;

    private readonly List<Port> _ports = [];
    private readonly Dictionary<string, Instant> _quietUntil = [];
    private readonly Queue<Accepted> _delayed = new();
    private readonly CrowdMemory _memory = new();
    private readonly Action<Notice> _log;
    private readonly bool _isPortable;
    private Loop? _loop;
    private NetworkLoops? _network;
    private ConnectionSetup? _setup;
    private ConnectionQuotas? _quotas;
    private NodeTls? _tls;
    private long _accepted;
    private long _refused;
    private long _pauses;

    /// <summary>Binds the addresses; connections are refused until <see cref="Start"/>.</summary>
    /// <exception cref="ListenerException">An address cannot be bound.</exception>
    public Acceptor(IEnumerable<BrokerListener> listeners, Action<Notice> log, bool isPortable = false)
    {
        _log = log;
        _isPortable = isPortable;
        var inProcess = new BrokerListener(BrokerListener.InProcessName, new IPEndPoint(IPAddress.Loopback, 0))
        {
            IsInProcess = true,
        };
        foreach (var listener in listeners.Append(inProcess))
        {
            try
            {
                var socket = IListeningSocket.Bind(listener.Address, listener.IsDualStack, isPortable, log);
                _ports.Add(new Port(this, socket, listener with { Address = socket.Address }));
            }
            catch (SocketException failure)
            {
                Dispose();
                throw new ListenerException(listener, failure);
            }
        }

        Listeners = [.. _ports.SkipLast(1).Select(port => port.Listener)];
    }

    /// <summary>The configured listeners, with their bound ports.</summary>
    public IReadOnlyList<BrokerListener> Listeners { get; }

    public IPEndPoint InProcessAddress => _ports[^1].Listener.Address;

    /// <summary>Connections that were served since the start. This and the other counters are for any thread.</summary>
    public long Accepted => Volatile.Read(ref _accepted);

    /// <summary>Connections that were closed because of a limit.</summary>
    public long Refused => Volatile.Read(ref _refused);

    /// <summary>How long listeners have left connections waiting.</summary>
    public double BlockedSeconds => Volatile.Read(ref _pauses) * PauseMs / 1000.0;

    public ConnectionQuotas Quotas => _quotas!;

    /// <summary>Begins to accept connections. A buffer size of -1 is the system's default.</summary>
    public void Start(
        NetworkLoops network, ConnectionSetup setup, ConnectionQuotas quotas, NodeTls tls, int sendBufferBytes,
        int receiveBufferBytes)
    {
        (_network, _setup, _quotas, _tls) = (network, setup, quotas, tls);
        foreach (var port in _ports)
        {
            port.Socket.SetBuffers(sendBufferBytes, receiveBufferBytes);
            port.Socket.Listen(Backlog);
        }

        var loop = _loop = new Loop("acceptor", _log, _isPortable);
        loop.Post(() => _ports.ForEach(port => port.Socket.Watch(loop, port)));
        loop.Post(CloseExcessPeriodically);
    }

    public void Dispose()
    {
        _loop?.Dispose();
        foreach (var port in _ports)
            port.Socket.Dispose();
        while (_delayed.TryDequeue(out var accepted))
            accepted.Close();
    }

    private void Accept(Port port)
    {
        var listener = port.Listener;
        try
        {
            for (var i = 0; i < AcceptsPerTurn; i++)
            {
                if (!listener.IsInProcess && Quotas.Blocker(listener, _loop!.Steady) is var (setting, max))
                {
                    if (i == 0) // Only the first round knows that a connection waits.
                        Block(port, setting, max);
                    return;
                }

                if (!port.Socket.TryAccept(out var accepted))
                    return;
                if (!(listener.IsInProcess ? OwnConnections.Include(accepted) : Admits(accepted)))
                    accepted.Close();
                else if (IsOfClients(listener)
                    && Quotas.Rates.ExceededBy(accepted.Client.Address, _loop!.Steady) is { } rate)
                    Throttle(accepted, rate);
                else
                    Route(accepted, listener);
            }
        }
        catch (Win32Exception failure)
        {
            Pause(port);
            if (IsLogDue("accept"))
            {
                _log($"Listener {listener.Name.As("listener")} cannot accept connections: "
                    + $"{failure.Message.As("reason")}. {ListeningSocket.RemedyFor(failure)}");
            }
        }
    }

    private bool Admits(Accepted accepted)
    {
        var client = accepted.Client.Address;
        if (Quotas.ExceededBy(client) is var (setting, max))
        {
            if (IsLogDue(setting))
            {
                _log($"Refused a connection from {client.As("client_host")}: the address has reached its limit of "
                    + $"{max.As("limit")} connections. Close some, or raise {setting.As("setting")}.");
            }
        }
        else if (!Quotas.LacksDescriptors(accepted))
        {
            return true;
        }
        else if (IsLogDue("open files"))
        {
            _log($"Refused a connection from {client.As("client_host")}: the process may open "
                + $"{OpenFiles.Limit.As("open_files")} files, which leaves at most {Quotas.Descriptors.As("limit")} "
                + $"for clients. Raise the limit (ulimit -n, or LimitNOFILE of the service).");
        }

        _refused++;
        return false;
    }

    /// <summary>A default quota for all addresses must not cut the nodes off from each other.</summary>
    private static bool IsOfClients(BrokerListener listener) =>
        listener is { IsInProcess: false, IsProtected: false, Divert: null };

    /// <summary>Closes the connection after a delay, as Kafka does, which slows a client that reconnects at once.
    /// </summary>
    private void Throttle(Accepted accepted, int rate)
    {
        _refused++;
        if (IsLogDue(AddressRates.Quota))
        {
            _log($"Refused a connection from {accepted.Client.Address.As("client_host")}: the address has exceeded its "
                + $"quota {AddressRates.Quota.As("setting")}={rate.As("limit")}. Reuse connections, or raise it.");
        }

        if (_delayed.Count == MaxDelayed)
        {
            accepted.Close();
            return;
        }

        _delayed.Enqueue(accepted);
        _loop!.Schedule(_loop.Steady + AddressRates.WindowMs, () => _delayed.Dequeue().Close());
    }

    private void Route(Accepted accepted, BrokerListener listener)
    {
        if (listener.Divert is not { } divert)
        {
            Serve(accepted, listener);
            return;
        }

        new FirstByte(_loop!, accepted.Descriptor, isKafka =>
        {
            if (isKafka)
                Serve(accepted, listener);
            else
                divert(accepted.Descriptor);
        }).Start();
    }

    private void Serve(Accepted accepted, BrokerListener listener)
    {
        var index = (int)(_accepted++ % _network!.Loops.Count);
        var loop = _network.Loops[index];
        var tcp = accepted.TransportOn(loop);
        var connection = new Connection(
            listener.Protocol.UsesTls ? _tls!.Accept(tcp, loop, listener) : tcp, listener, _network.Resources[index],
            _setup!);
        if (!listener.IsInProcess)
            Quotas.Add(connection);
        loop.Post(connection.Start);
        CloseExcess();
    }

    private void Block(Port port, string setting, int max)
    {
        Pause(port);
        if (IsLogDue(setting))
        {
            _log($"New connections to listener {port.Listener.Name.As("listener")} wait: {setting.As("setting")}="
                + $"{max.As("limit")} is reached. Raise it if the clients need more.");
        }
    }

    /// <summary>Leaves new connections in the backlog for a moment.</summary>
    private void Pause(Port port)
    {
        _pauses++;
        port.Socket.SetPaused(_loop!, isPaused: true);
        _loop!.Schedule(_loop.Steady + PauseMs, () => port.Socket.SetPaused(_loop, isPaused: false));
    }

    private void CloseExcessPeriodically()
    {
        _loop!.Schedule(_loop.Steady + ExcessCheckMs, CloseExcessPeriodically);
        CloseExcess();
        _memory.Observe(Quotas.Count);
    }

    private void CloseExcess()
    {
        var count = Quotas.CloseExcess();
        _refused += count;
        if (count > 0 && IsLogDue("excess"))
            _log($"Closed the {count.As("count")} least recently used connections: max.connections is exceeded.");
    }

    /// <summary>Allows one log line a minute for each cause. The metrics count every event.</summary>
    private bool IsLogDue(string cause)
    {
        var now = _loop!.Steady;
        if (_quietUntil.TryGetValue(cause, out var end) && now < end)
            return false;
        _quietUntil[cause] = now + LogIntervalMs;
        return true;
    }

    private sealed record Port(Acceptor Acceptor, IListeningSocket Socket, BrokerListener Listener) : IWatched
    {
        public void OnReady(uint ready) => Acceptor.Accept(this);
    }
}
