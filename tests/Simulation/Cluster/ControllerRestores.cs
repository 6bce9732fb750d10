using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Shared.Simulated;
using Millrace.Simulation.Machine;

namespace Millrace.Simulation.Cluster;

/// <summary>
/// The fault in which all nodes fail, and the controllers' metadata returns from an earlier time. The partitions' logs
/// stay, as if the metadata had disks of its own, so every acknowledged record must survive.
/// 1. One node keeps the newest metadata, unless the backup has the same topics, replicas and candidates for leader.
/// 2. If etcd's data returns too, the restored nodes start only after another has noticed. Otherwise they would serve
/// the old metadata, and an operator would have to give up one of two histories.
/// </summary>
internal sealed class ControllerRestores(World world, Members members)
{
    private const int PollMs = 50;
    private const int MaxGapMs = 8000;

    private Backup? _backup;
    private bool _isRestoring;

    /// <summary>Takes backups and restores them in turn, until the world is quiet.</summary>
    public void Start() => After(world.Chance.Next(MaxGapMs), () =>
    {
        if (world.IsQuiet)
            return;
        Inject();
        Start();
    });

    private void Inject()
    {
        if (_isRestoring || Cluster() is null)
            return;
        if (_backup is not { } backup)
        {
            world.Trace.Line("the metadata is backed up");
            _backup = new([.. world.Nodes.Select(node => node.Disk.Crash())], [.. members.Store.Entries]);
            return;
        }

        _isRestoring = true;
        members.IsHeld = _ => true;
        foreach (var node in world.Nodes)
            members.Crash(node, cutsPower: true);
        After(1, () => Restore(backup));
    }

    private static StoreState StateOf(IEnumerable<StoreEntry> entries) => new(new StoreRange([.. entries], 0));

    /// <summary>The files that make up a member's metadata.</summary>
    private static List<string> MetadataOf(SimDisk disk) =>
    [
        .. disk.Paths.Where(path => path == Membership.Path || Path.GetDirectoryName(path) == MetadataFiles.Folder),
    ];

    private ClusterRecord? Cluster() => StateOf(members.Store.Entries).Cluster;

    private void Restore(Backup backup)
    {
        var (store, older) = (StateOf(members.Store.Entries), StateOf(backup.Store));
        var newest = world.Nodes.LastOrDefault(node => Read(node, node.Disk).End == store.End);
        members.IsHeld = _ => false;
        if (newest is null)
        {
            _isRestoring = false;
            return;
        }

        var layout = Read(newest, newest.Disk).Layout;

        // If all nodes have forgotten what an earlier rebuild gave out, only correct clocks keep the epochs apart.
        var mayMisjudgeTime = world.Scenario.Cluster!.Faults.Contains(ClusterFault.ClockJump)
            && store[QuorumKeys.Rebuilt] is not null;
        var isSameLayout = !mayMisjudgeTime
            && world.Nodes.All(node => Read(node, backup.Disks[node.Id - 1]).Layout == layout);
        var restored = world.Nodes
            .Where(node => isSameLayout || (node != newest && node.Id <= world.Scenario.Cluster.Voters)).ToList();

        // Beyond a snapshot or a rebuild, the nodes may not see that etcd is unused, and wait for an operator.
        var isComparable = older.Cluster == store.Cluster && store[QuorumKeys.Snapshot] is null;
        var withEtcd = isSameLayout
            ? world.Bug == PlantedBug.RestoredEtcdIsTrusted
            : isComparable && older.End < store.End && world.Chance.Next(2) == 0;
        restored.ForEach(node => RestoreMetadata(node, backup.Disks[node.Id - 1]));
        members.Store.Restore(withEtcd ? backup.Store : []);
        world.Trace.Line($"the metadata of nodes {string.Join(',', restored.Select(node => node.Id))} is restored, "
            + (withEtcd ? "with etcd's" : "and etcd is empty"));
        world.Sometimes.Count(Rare.ControllersRestored);
        if (withEtcd && !isSameLayout)
            members.IsHeld = node => restored.Contains(node) && Cluster() == older.Cluster;
        AwaitRebuild();
    }

    private void AwaitRebuild() => After(PollMs, () =>
    {
        if (world.Nodes.All(node => node.Broker is { IsReady: true, IsDead: false }))
            (_isRestoring, _backup) = (false, world.Chance.Next(2) == 0 ? null : _backup);
        else
            AwaitRebuild();
    });

    private void RestoreMetadata(SimNode node, SimDisk from)
    {
        var present = node.Backup();
        var disk = present.First.Disk;
        MetadataOf(disk).ForEach(disk.Delete);
        foreach (var path in MetadataOf(from))
            disk.SetContent(path, [.. from.Content(path)]);
        disk.FlushDirectory(MetadataFiles.Folder);
        disk.FlushDirectory("");
        node.Restore(present);
        world.PowerCuts++;
    }

    /// <summary>The end of a disk's metadata, and which replicas it places where.</summary>
    private static (long End, string Layout) Read(SimNode node, SimDisk disk)
    {
        var stored = StoredMetadata.On(disk, node.Id);
        var partitions = stored.Image.Topics.InOrder().SelectMany(topic => topic.Partitions, (topic, it) =>
            $"{topic.Id} {string.Join(',', it.Replicas)} {string.Join(',', it.Directories)} {it.IsReassigning} "
            + string.Join(',', it.Replicas.Where(it.MayLead)));
        return (stored.End, string.Join('\n', partitions));
    }

    private void After(int ms, Action work) => world.Time.After(ms * 1000L, Lane.Nature, work);

    private sealed record Backup(List<SimDisk> Disks, List<StoreEntry> Store);
}
