using System.Globalization;
using Millrace.Base;
using Millrace.Broker.Cluster;
using Millrace.Core.Configs;
using Millrace.Core.Replication;

namespace Millrace.Broker.Replication;

/// <summary>What all fetchers and repairs of a node share.</summary>
/// <param name="Throttle">Limits what this node copies as a follower.</param>
internal sealed record ReplicationSetup(
    int NodeId, FetchSettings Settings, NodeMetadata Metadata, IPeers Peers, ReplicationThrottle Throttle,
    FollowerDiskWork DiskWork, Action<Notice> Log)
{
    public const short FetchVersion = 18;

    /// <summary>
    /// The address of a broker's inter-broker listener, which is the first that this node registers; null if the broker
    /// has none of that name.
    /// </summary>
    public PeerAddress? AddressOf(int broker)
    {
        var brokers = Metadata.Image.Brokers;
        var name = brokers.Find(NodeId)?.Registration.EndPoints.FirstOrDefault()?.Name;
        return brokers.Find(broker)?.Registration.EndPoints.Find(it => it.Name == name) is { } endpoint
            ? new PeerAddress(endpoint.Host, endpoint.Port)
            : null;
    }

    /// <summary>Opens a channel for Fetch requests. A response may exceed its limit by one batch of any size.</summary>
    public IPeerChannel Open(ILoop loop, PeerAddress address, string purpose) => Peers.Open(
        loop, address,
        new PeerOptions(string.Create(CultureInfo.InvariantCulture, $"broker-{NodeId}-{purpose}"))
        {
            MaxResponseBytes = int.MaxValue,
        });
}

/// <summary>Kafka's settings for follower fetches.</summary>
internal sealed class FetchSettings(BrokerSettings settings)
{
    public int MaxPartitionBytes { get; } = settings.Given.ContainsKey(ReplicationConfigs.FetchMaxBytes)
        ? Math.Max(settings[ReplicationConfigs.FetchMaxBytes], 1)
        : 8 << 20;

    public int MaxResponseBytes { get; } = Math.Max(settings[ReplicationConfigs.FetchResponseMaxBytes], 1);

    public int MinBytes { get; } = settings[ReplicationConfigs.FetchMinBytes];

    public int MaxWaitMs { get; } = Math.Max(settings[ReplicationConfigs.FetchWaitMaxMs], 1);

    public int MaxBackoffMs { get; } = Math.Max(settings[ReplicationConfigs.FetchBackoffMs], 10);

    public int TimeoutMs { get; } = settings[ReplicationConfigs.SocketTimeoutMs];
}
