using System.Net;
using System.Net.Sockets;
using Millrace.Base;
using Millrace.Broker.Cluster;
using Millrace.Broker.Etcd.Tunnels;

namespace Millrace.Broker.Etcd.Members;

/// <summary>
/// Connects a member, which knows only unix sockets, with the other nodes. Each other voter has a socket in the
/// member's folder, whose connections go to that voter's controller listener.
/// <para>1. No peer traffic passes until the member's log exists and its state says so. The exception is a joining
/// member's request for the member list, which goes to its sponsor: another voter's list may name the removed member.
/// </para>
/// <para>2. Nothing passes between nodes that disagree about the voters or the cluster.</para>
/// </summary>
internal sealed class MemberTunnels(
    MemberFolder folder, KnownVoters voters, VoterDiscovery discovery, Func<Greeting> own, TunnelSecurity? security,
    Action<Notice> log) : IDisposable
{
    private const int MaxConnections = 2048;
    private const int MaxReportedRefusals = 100;

    private readonly CancellationTokenSource _peers = new();
    private readonly CancellationTokenSource _clients = new();
    private readonly Dictionary<int, Socket> _listeners = [];
    private readonly HashSet<string> _refusals = [];
    private volatile int _sponsor = -1;
    private int _connections;

    public void AllowSponsor(int voter) => _sponsor = voter;

    /// <summary>Creates the sockets that the present list of voters needs. Call from one thread at a time.</summary>
    /// <exception cref="SocketException">The folder cannot hold sockets.</exception>
    public void Listen(int ownId)
    {
        foreach (var id in voters.Newest.Members.Select(it => it.Id).Except([ownId, .. _listeners.Keys]))
        {
            var name = MemberFolder.PeerSocket(id);
            File.Delete(Path.Combine(folder.Path, name));
            var listener = _listeners[id] = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            listener.Bind(folder.Address(name));
            listener.Listen();
            _ = AcceptAsync(listener, id);
        }
    }

    /// <summary>Serves a connection from another node, and closes it at the end.</summary>
    public Task ServeAsync(Socket socket) => UseAsync(socket, async connection =>
    {
        using var deadline = new CancellationTokenSource(Tunnel.GreetingTimeout * 5);
        await using var remote = security is null ? connection
            : await security.AcceptAsync(connection, ((IPEndPoint)socket.RemoteEndPoint!).Address, deadline.Token);
        var (greeting, purpose) = await Greeting.ReadAsync(remote, deadline.Token);
        discovery.OnCall(own(), greeting);
        var mine = own();
        await using var local = Admits(mine, greeting) ? await ConnectAsync(mine.Node, purpose) : null;
        await mine.WriteAsync(remote, local is null ? Purpose.None : purpose, deadline.Token);
        if (local is not null)
            await Tunnel.RelayAsync(remote, local, purpose, (purpose == Purpose.Peer ? _peers : _clients).Token);
    });

    /// <summary>Ends the other nodes' calls, for which a stopping etcd would wait.</summary>
    public void CloseClients() => _clients.Cancel();

    public void Dispose()
    {
        _clients.Cancel();
        _peers.Cancel();
        foreach (var listener in _listeners.Values)
            listener.Dispose();
    }

    private bool Admits(Greeting mine, Greeting theirs)
    {
        if (mine.Disagreement(theirs) is not { } reason)
            return true;

        // A newcomer with another list takes this node's from the response.
        if (mine.HasData && theirs is { HasData: false, List: not null })
            return false;
        bool isNew;
        lock (_refusals)
            isNew = _refusals.Count < MaxReportedRefusals && _refusals.Add(reason);
        if (isNew)
            log($"Refused a node: {reason.As("reason")}.");
        return false;
    }

    private async Task<Stream?> ConnectAsync(int node, Purpose purpose)
    {
        if (purpose is not (Purpose.Peer or Purpose.Client) || folder.State.Phase != Phase.Member)
            return null;
        try
        {
            return purpose == Purpose.Peer
                ? await Tunnel.ConnectAsync(folder.Address(MemberFolder.PeerSocket(node)), _peers.Token)
                : await Tunnel.ConnectAsync(folder.Address(MemberFolder.ClientSocket), _clients.Token);
        }
        catch (IOException)
        {
            return null;
        }
    }

    private async Task AcceptAsync(Socket listener, int nodeId)
    {
        while (!_peers.IsCancellationRequested)
        {
            try
            {
                _ = UseAsync(await listener.AcceptAsync(_peers.Token), local => ForwardAsync(local, nodeId));
            }
            catch (Exception failure) when (Tunnel.IsOfConnection(failure))
            {
                // The process may be out of file descriptors.
                await Task.Delay(VoterSurvey.Interval);
            }
        }
    }

    private async Task ForwardAsync(Stream local, int nodeId)
    {
        var isOpen = folder.State.Phase == Phase.Member || (folder.State.Phase == Phase.Joining && nodeId == _sponsor);
        if (!isOpen || voters.Newest.Find(nodeId) is not { } voter)
            return;
        await using var remote = (await Tunnel.DialAsync(voter, own(), Purpose.Peer, security, _peers.Token)).Stream;
        await Tunnel.RelayAsync(local, remote, Purpose.Peer, _peers.Token);
    }

    private async Task UseAsync(Socket socket, Func<Stream, Task> use)
    {
        try
        {
            if (Interlocked.Increment(ref _connections) <= MaxConnections)
                await use(new NetworkStream(socket));
        }
        catch (Exception failure) when (Tunnel.IsOfConnection(failure))
        {
            // The other side sees the closed connection and makes a new one.
        }
        finally
        {
            socket.Dispose();
            Interlocked.Decrement(ref _connections);
        }
    }
}
