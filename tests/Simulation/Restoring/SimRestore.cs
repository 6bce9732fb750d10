using Millrace.Backups.Restoring;
using Millrace.Backups.Stored;
using Millrace.Broker.Cluster;
using Millrace.Simulation.Machine;
using Millrace.Simulation.Tiering;

namespace Millrace.Simulation.Restoring;

/// <summary>An operator repeats the real restore of one node until it succeeds.</summary>
/// <param name="world">The world of the former cluster, which may still run.</param>
internal sealed class SimRestore(World world, World next, SimNode node, SimRemoteStore store) : IRestoreTarget
{
    public int NodeId => node.Id;

    public ClusterSettings Cluster { get; } = node.ClusterOf(next.Scenario.Cluster!.Voters);

    public async Task RunAsync()
    {
        while (true)
        {
            await world.Time.Delay(world.Chance.Next(2000));
            try
            {
                if ((await NewRestore().RunAsync()).Moved is [var moved, ..])
                    world.Fail($"a restored position is beyond its data: {moved}");
                return;
            }
            catch (Exception failure) when (failure is IOException or RefusedException)
            {
                world.Trace.Line($"restore of node {node.Id}: {failure.Message}");
            }
        }
    }

    public void RequireEmpty() => Assert.Null(node.ClusterId);

    public void Begin() => world.Trace.Line($"restore of node {node.Id} begins");

    public void Write(RestoredMetadata metadata, Dictionary<string, List<TableRow>> tables)
    {
        new RestoredFiles(node.Settings, Cluster, next.Ids).Write([node.Disk], node.Disk, metadata, tables);
        node.Disk.FlushDirectory("");
        node.ClusterId = metadata.ClusterId;
    }

    private ClusterRestore NewRestore()
    {
        var backup = new BackupStore(new(store), node.Settings.MasterKeys)
        {
            Time = new VirtualClock(world.Time, () => false),
            Random = world.Ids,
        };
        return new ClusterRestore(backup, this, new RestoreOptions(IsDryRun: false, AllowsMissing: false))
        {
            Brokers = [.. next.Nodes.Select(it => it.Id)],
            Point = PointChoice.Complete,
            OpenFolder = _ => new SimRemoteStore(world, new Bucket(world) { IsChecked = false }),
            Services = (_, _, _) => new RestoredServices([], [], []),
            Progress = world.Trace.Line,
        };
    }
}
