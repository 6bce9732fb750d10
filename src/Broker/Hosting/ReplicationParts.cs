using Millrace.Broker.Cluster;
using Millrace.Broker.Partitions;
using Millrace.Broker.Partitions.Tasks;
using Millrace.Broker.Replication;
using Millrace.Core.Configs;
using Millrace.Core.Replication;

namespace Millrace.Broker.Hosting;

/// <summary>Composes the replication of a cluster member.</summary>
internal static class ReplicationParts
{
    /// <summary>Returns null for a single node.</summary>
    public static IReplication? Create(
        BrokerMachine machine, BrokerSettings settings, LocalReplicas replicas, ControlParts control,
        LogDirTasks tasks)
    {
        if (machine.Cluster is not { } cluster)
            return null;
        var setup = new ReplicationSetup(
            settings.NodeId, new FetchSettings(settings), control.Metadata, machine.Peers, new ReplicationThrottle(),
            new FollowerDiskWork(machine.Maintenance, tasks, machine.Log), machine.Log);
        var loops = new ReplicationLoops(machine.Background, cluster.Fetchers ?? [machine.Background]);
        var replicator = new Replicator(setup, loops, replicas, control.Channel, settings);
        tasks.ServeCluster(replicator.NewComparison);
        return replicator;
    }
}
