using System.Net;

namespace Millrace.Broker.Cluster;

/// <summary>What makes a node a member of a cluster. A single node has none.</summary>
/// <param name="NodeId">node.id</param>
/// <param name="Seed">controller.quorum.voters. <see cref="Voters"/> is the list in force.</param>
internal sealed record ClusterSettings(int NodeId, IReadOnlyList<Voter> Seed)
{
    /// <summary>Whether process.roles has broker.</summary>
    public bool IsBroker { get; init; } = true;

    /// <summary>Whether the node has a controller listener, and so is a voter or can become one.</summary>
    public bool IsController { get; init; } = Seed.Any(voter => voter.Id == NodeId);

    /// <summary>controller.quorum.bootstrap.servers</summary>
    public IReadOnlyList<Voter> BootstrapServers { get; init; } = [];

    /// <summary>
    /// Whether nodes without any data may form a new cluster. It is false until that is known, and throws an
    /// <see cref="IOException"/> if they may not.
    /// </summary>
    public Func<bool> MayFormEmpty { get; init; } = () => true;

    public KnownVoters Known { get; } = new(Seed);

    /// <summary>The present voters, which can change at any time. Empty until a node without a seed has found them.
    /// </summary>
    public IReadOnlyList<Voter> Voters => Known.InForce.Voters;

    public bool IsVoter => IsController && Known.InForce.IsVoter(NodeId);

    /// <summary>Whether the node may be the active controller.</summary>
    public bool MayLead => IsVoter && !Known.InForce.IsLeaving(NodeId);

    /// <summary>metadata.etcd.endpoints; empty if each voter runs an etcd member of its own.</summary>
    public IReadOnlyList<string> EtcdEndpoints { get; init; } = [];

    public string? Rack { get; init; }

    /// <summary>controller.quorum.fetch.timeout.ms</summary>
    public int FetchTimeoutMs { get; init; } = 2000;

    public int HeartbeatIntervalMs { get; init; } = 500;

    public long SessionTimeoutMs { get; init; } = 3000;

    /// <summary>controlled.shutdown.enable</summary>
    public bool IsShutdownControlled { get; init; } = true;

    public string InterBrokerListenerName { get; init; } = BrokerListener.DefaultName;

    public SecurityProtocol InterBrokerProtocol { get; init; }

    public string ControllerListenerName { get; init; } = "CONTROLLER";

    public SecurityProtocol ControllerProtocol { get; init; }

    /// <summary>The address that the controller listener binds; null on a broker only and in simulations.</summary>
    public IPEndPoint? ControllerListener { get; init; }
}
