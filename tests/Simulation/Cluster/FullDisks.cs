using Millrace.Shared.Simulated;
using Millrace.Simulation.Machine;

namespace Millrace.Simulation.Cluster;

/// <summary>
/// The fault in which the disks of all nodes fill at once, as equal disks do. The logs must leave a part of the reserve
/// to etcd and the metadata.
/// </summary>
internal sealed class FullDisks
{
    private const int ReservedBytes = 64 << 10;
    private const int MaxGapMs = 5000;

    private readonly World _world;

    private FullDisks(World world)
    {
        _world = world;
        world.Scenario.Settings["log.dirs.reserved.bytes"] = $"{ReservedBytes}";
    }

    /// <summary>Whether the nodes can measure their free space. Otherwise they learn of a full disk from writes.
    /// </summary>
    public static bool Applies(World world) => world.IsCluster && world.Seed % 5 == 0;

    /// <summary>Null for the seeds without this fault. Call it before the nodes start.</summary>
    public static FullDisks? Of(World world) => Applies(world) ? new FullDisks(world) : null;

    public void Start() => After(_world.Chance.Next(MaxGapMs), () =>
    {
        if (_world.IsQuiet)
            return;
        _world.Trace.Line("all disks are full");
        List<Volume> volumes = [];
        foreach (var node in _world.Nodes.Where(it => !it.Broker!.IsDead))
        {
            node.Faults.WasFull = true;
            node.Disk.Capacity = node.Disk.Used + ReservedBytes + _world.Chance.Next(5000);
            volumes.Add(new Volume(node.Id, node.Disk, node.Disk.Capacity));
        }

        After(_world.Chance.Next(Nemesis.MaxDurationMs), () =>
        {
            volumes.ForEach(Enlarge);
            Start();
        });
    });

    private void Enlarge(Volume volume)
    {
        var free = volume.Capacity - volume.Disk.Used;
        var isUndisturbed = volume.Disk.Capacity == volume.Capacity;
        if (isUndisturbed && free < ReservedBytes / 8)
            _world.Fail($"the logs have taken the reserve: node {volume.Node} has {free} bytes free");
        if (free < ReservedBytes)
            _world.Sometimes.Count(Rare.ReserveReached);
        volume.Disk.Capacity = long.MaxValue;
    }

    private void After(int ms, Action work) => _world.Time.After(ms * 1000L, Lane.Nature, work);

    private sealed record Volume(int Node, SimDisk Disk, long Capacity);
}
