using Millrace.Protocol.Config;
using static Millrace.Protocol.Config.ConfigRule;

namespace Millrace.Core.Configs;

/// <summary>The settings that make a node a member of a cluster.</summary>
internal static class QuorumConfigs
{
    public const string Roles = "process.roles";
    public const string Voters = "controller.quorum.voters";
    public const string BootstrapServers = "controller.quorum.bootstrap.servers";
    public const string EtcdEndpoints = "metadata.etcd.endpoints";
    public const string FetchTimeout = "controller.quorum.fetch.timeout.ms";
    public const string ControlledShutdown = "controlled.shutdown.enable";
    public const string Rack = "broker.rack";
    public const string Heartbeat = "broker.heartbeat.interval.ms";

    public static readonly ConfigDefinition[] OfBroker =
    [
        new(Roles, ConfigType.List, "broker,controller",
            "broker, controller or both. If not set, a node that is no voter is only a broker."),
        new(Voters, ConfigType.List, "",
            "The nodes that form a cluster and keep its metadata, as ID@HOST:PORT of their controller listeners. Once "
            + "a voter has been changed, the cluster's own list counts. A broker that is its only voter runs alone."),
        new(BootstrapServers, ConfigType.List, "",
            "HOST:PORT of controller listeners, at which a node finds the voters. In a new cluster without "
            + "controller.quorum.voters, these nodes are the first voters."),
        new(EtcdEndpoints, ConfigType.List, "",
            "The client URLs of an existing etcd for the metadata. If empty, each voter runs an etcd member."),
        new(FetchTimeout, ConfigType.Int, "2000",
            "How long the active controller may be silent before another voter takes over.", AtLeast(1)),
        new(ControlledShutdown, ConfigType.Boolean, "true",
            "Whether a stopping broker of a cluster first hands its partitions to other replicas."),
        new(Rack, ConfigType.String, null, "The broker's rack or zone. A partition's replicas are spread over racks."),
        new(Heartbeat, ConfigType.Int, "500", "Interval between a broker's heartbeats to the controller.", AtLeast(1)),
    ];
}
