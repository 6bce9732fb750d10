using Millrace.Base.Config;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Core.Configs;

/// <summary>The settings that make a node a member of a cluster.</summary>
internal static class QuorumConfigs
{
    public static readonly SettingList OfBroker = new();

    public static readonly ListSetting Roles = new(OfBroker, "process.roles", "broker,controller",
        "broker, controller or both. If not set, a node that is no voter is only a broker.");
    public static readonly ListSetting Voters = new(OfBroker, "controller.quorum.voters", "",
        "The nodes that form a cluster and keep its metadata, as ID@HOST:PORT of their controller listeners. Once a "
        + "voter has been changed, the cluster's own list counts. A broker that is its only voter runs alone.");
    public static readonly ListSetting BootstrapServers = new(OfBroker, "controller.quorum.bootstrap.servers", "",
        "HOST:PORT of controller listeners, at which a node finds the voters. In a new cluster without "
        + "controller.quorum.voters, these nodes are the first voters.");
    public static readonly ListSetting EtcdEndpoints = new(OfBroker, "metadata.etcd.endpoints", "",
        "The client URLs of an existing etcd for the metadata. If empty, each voter runs an etcd member.");
    public static readonly IntSetting FetchTimeout = new(OfBroker, "controller.quorum.fetch.timeout.ms", 2000,
        "How long the active controller may be silent before another voter takes over.", AtLeast(1));
    public static readonly BoolSetting ControlledShutdown = new(OfBroker, "controlled.shutdown.enable", true,
        "Whether a stopping broker of a cluster first hands its partitions to other replicas.");
    public static readonly StringSetting Rack = new(OfBroker, "broker.rack", null,
        "The broker's rack or zone. A partition's replicas are spread over racks.");
    public static readonly IntSetting Heartbeat = new(OfBroker, "broker.heartbeat.interval.ms", 500,
        "Interval between a broker's heartbeats to the controller.", AtLeast(1));
}
