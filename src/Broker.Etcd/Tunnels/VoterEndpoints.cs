using System.Collections.Concurrent;
using Millrace.Broker.Cluster;
using Millrace.Broker.Etcd.Gateway;

namespace Millrace.Broker.Etcd.Tunnels;

/// <summary>
/// The other voters' etcd members, each through its node's controller listener. Thread-safe.
/// <para>1. Only members of this node's etcd cluster are used, whatever else runs at a voter's address.</para>
/// </summary>
internal sealed class VoterEndpoints(
    ClusterSettings settings, VoterDiscovery discovery, Func<Greeting> own, TunnelSecurity? security) : IDisposable
{
    private readonly ConcurrentDictionary<Voter, EtcdEndpoint> _endpoints = [];

    public IEnumerable<EtcdEndpoint> All =>
        settings.Known.Newest.Voters.Where(voter => voter.Id != settings.NodeId).Select(Of);

    public EtcdEndpoint Of(Voter voter) =>
        _endpoints.GetOrAdd(voter, _ => EtcdEndpoint.Through(stop => ConnectAsync(voter, stop)));

    public void Dispose()
    {
        foreach (var endpoint in _endpoints.Values)
            endpoint.Dispose();
    }

    private async Task<Stream> ConnectAsync(Voter voter, CancellationToken stop)
    {
        var mine = own();
        var (stream, theirs) = await Tunnel.DialAsync(voter, mine, Purpose.Client, security, stop);
        if (theirs.Founders == (mine.HasData ? mine.Founders : discovery.Founders))
            return stream;
        await stream.DisposeAsync();
        throw new IOException("it is not known to be of this node's cluster");
    }
}
