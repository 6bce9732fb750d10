using Millrace.Protocol.Messages;

namespace Millrace.Broker.Cluster.Control;

/// <summary>
/// Finds out whether another node's port refuses connections. Owned by its loop.
/// 1. Only a refusal is reported. A response or silence leaves the decision to the timeouts.
/// 2. An address has one probe at a time.
/// </summary>
internal sealed class PortProbe(ILoop loop, IPeers peers, int nodeId)
{
    /// <summary>The kernel closes a dead process's sockets one by one, so its port may accept a last connection.
    /// </summary>
    private const int MaxAttempts = 5;

    private const int TimeoutMs = 500;

    private readonly HashSet<PeerAddress> _probing = [];

    public void Check(PeerAddress address, Action onRefused)
    {
        if (_probing.Add(address))
            Attempt(peers.Open(loop, address, new PeerOptions($"node-{nodeId}-probe")), MaxAttempts, onRefused);
    }

    private void Attempt(IPeerChannel channel, int attemptsLeft, Action onRefused) => channel.Send(
        ApiKey.ApiVersions, version: 0, new ApiVersionsRequest(), new ApiVersionsResponse(), TimeoutMs, failure =>
        {
            if (failure is { IsRefused: false } && attemptsLeft > 1)
            {
                Attempt(channel, attemptsLeft - 1, onRefused);
                return;
            }

            channel.Dispose();
            _probing.Remove(channel.Address);
            if (failure is { IsRefused: true })
                onRefused();
        });
}
