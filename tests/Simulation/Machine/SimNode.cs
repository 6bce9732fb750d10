using Millrace.Broker.Cluster;
using Millrace.Core.Configs;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;
using Millrace.Shared.Simulated;
using Millrace.Simulation.Network;

namespace Millrace.Simulation.Machine;

/// <summary>A machine with a disk and a wall clock, which runs one broker process after another.</summary>
internal sealed class SimNode(World world, int id)
{
    /// <summary>A batch's offset, length, leader epoch and magic come before its checksum.</summary>
    private const int UncheckedBytes = 17;

    private static readonly string[] FlippedSuffixes = [".log", ".log", ".index", ".timeindex", ".snapshot"];

    public int Id => id;

    public SimDisk Disk { get; private set; } = new();

    public DiskFaults Faults => field ??= new DiskFaults(world, this);

    /// <summary>This and <see cref="ClusterId"/> stand for the disk's meta.properties.</summary>
    public Uuid DirectoryId { get; private set; } = new(3, (ulong)id);

    /// <summary>Null unless the scenario gives each node two data directories.</summary>
    public SecondDirectory? Second { get; set; }

    public string? ClusterId { get; set; }

    /// <summary>How often the data directory was replaced by a copy of its files, which a node can tell.</summary>
    public int Copies { get; set; }

    /// <summary>The latest process, which may be dead.</summary>
    public SimBroker? Broker { get; private set; }

    public BrokerSettings Settings => field ??= new([.. world.Scenario.Settings, new("node.id", $"{id}")])
    {
        MasterKeys = Protocol.Encryption.MasterKeys.Parse($"{(world.Tiering is null ? id : 1):x64}"),
    };

    /// <summary>Called when the process has died in its work. A single node's run catches the exception.</summary>
    public Action OnDied { get; set; } = () => throw new ProcessDiedException();

    /// <summary>How far the wall clock is ahead of the true time.</summary>
    public long ClockOffsetMs { get; set; }

    public bool IsCutOffFromBucket { get; set; }

    /// <param name="voters">The nodes with ids up to this one are voters.</param>
    public ClusterSettings ClusterOf(int voters) => new(id, [.. Enumerable.Range(1, voters).Select(
        voter => new Voter(voter, SimNetwork.AddressOf(voter).ToString(), SimBroker.ControllerPort))])
    {
        IsController = id <= voters || Cluster.VoterChanges.Applies(world),
    };

    /// <summary>Creates the next process, on a repaired disk. The caller starts it.</summary>
    public SimBroker Boot()
    {
        world.Starts++;
        world.Network.PowerOn(id);
        Faults.Renew();
        Disk.Capacity = long.MaxValue;
        Disk.IsCold = world.Starts % 3 == 0;
        Disk.Before = Faults.Before;
        Disk.HasWindowsRules = world.IsOnWindows;
        Disk.OnWindowsRefusal = world.Fail;
        Second?.Disk.Before = Faults.Before;
        return Broker = new SimBroker(world, this);
    }

    /// <summary>Ends the process. The page cache survives.</summary>
    public void Kill()
    {
        Broker!.Die();
        Disk = Disk.Kill();
        Second?.Disk = Second.Disk.Kill();
    }

    /// <summary>In a cluster the machine falls silent. A single node's clients notice at once.</summary>
    public void CutPower()
    {
        Broker!.Die(isSilent: world.IsCluster);
        if (world.IsCluster)
            world.Network.PowerOff(id);
        world.PowerCuts++;
        world.Sometimes.Count(Rare.PowerCut);
        Say("the power fails");
        Disk = Disk.PowerCut(world.Chance, (loss, path) =>
        {
            Say($"lost {loss} of {path}");
            CountLoss(loss, path);
        });
        Second?.Disk = Second.Disk.PowerCut(world.Chance, (loss, path) => Say($"lost {loss} of /data2/{path}"));
    }

    /// <summary>Gives a stopped node empty disks.</summary>
    public void ReplaceDisk()
    {
        Second?.Removed.Add(DirectoryId);
        Second?.Replace(world.Ids.NewUuid());
        (Disk, DirectoryId, ClusterId) = (new SimDisk(), world.Ids.NewUuid(), null);
    }

    /// <summary>Takes a snapshot of the disks, whether the node runs or not.</summary>
    public NodeBackup Backup() => new(
        new(DirectoryId, Disk.Crash()), Second is null ? null : new(Second.Id, Second.Disk.Crash()), ClusterId);

    /// <summary>Returns all disks of a stopped node to a backup.</summary>
    public void Restore(NodeBackup backup)
    {
        DirectoryId = backup.First.Id;
        Disk = backup.First.Disk.Copy();
        ClusterId = backup.ClusterId;
        Second?.Restore(backup.Second!);
    }

    /// <summary>Damages a stopped node's logs of topics, or the files that can be rebuilt from them.</summary>
    public void FlipBits()
    {
        for (var count = world.Chance.Next(1, 3); count > 0; count--)
        {
            var partitions = world.Ledger.StableTopics.SelectMany(topic => topic.Partitions).ToList();
            var partition = partitions[world.Chance.Next(partitions.Count)];
            var files = Disk.Paths.Where(path => path.StartsWith(partition.Name + "/", StringComparison.Ordinal)
                && path.EndsWith(
                    FlippedSuffixes[world.Chance.Next(FlippedSuffixes.Length)], StringComparison.Ordinal)).ToList();
            if (files.Count == 0)
                continue;
            var path = files[world.Chance.Next(files.Count)];
            var isLog = path.EndsWith(".log", StringComparison.Ordinal);
            var position = isLog && world.IsCluster ? PickInReplica(partition.Name, path)
                : Disk.LengthOf(path) > 0 ? world.Chance.Next(Disk.LengthOf(path))
                : -1;
            if (position < 0)
                continue;
            Disk.Flip(path, position, world.Chance.Next(8));
            Say($"a bit of {path} at {position} is flipped");
            world.Sometimes.Count(Rare.BitFlipped);
            if (isLog)
                partition.Flips++;
        }
    }

    public void Say(string text) => world.Trace.Line($"node {id}: {text}");

    /// <summary>
    /// A position below the recovery point, often one that no checksum covers; -1 if there is none. Damage above that
    /// point looks like a torn write, so a replica cuts it off and does not know that it has lost committed records.
    /// </summary>
    private int PickInReplica(string partition, string path)
    {
        var dash = partition.LastIndexOf('-');
        var point = new LogCheckpoints(Disk).RecoveryPointOf(
            new TopicPartition(partition[..dash], int.Parse(partition[(dash + 1)..], null)));
        List<int> starts = [0];
        foreach (var batch in RecordBatch.Enumerate(Disk.Content(path)))
        {
            if (!batch.IsCrcValid || batch.LastOffset >= point.Value)
                break;
            starts.Add(starts[^1] + batch.SizeInBytes);
        }

        return starts.Count == 1 ? -1
            : world.Chance.Next(3) > 0 ? world.Chance.Next(starts[^1])
            : starts[world.Chance.Next(starts.Count - 1)] + world.Chance.Next(UncheckedBytes);
    }

    private void CountLoss(DiskLoss loss, string path)
    {
        if (loss == DiskLoss.Rename)
            world.Sometimes.Count(Rare.RenameLost);
        if (loss == DiskLoss.Creation)
            world.Sometimes.Count(Rare.CreationLost);
        if (loss == DiskLoss.Hole && path.EndsWith(".log", StringComparison.Ordinal))
            world.Sometimes.Count(Rare.HoleInUnflushedBytes);
        if (loss is DiskLoss.Creation or DiskLoss.Write && path.EndsWith("index", StringComparison.Ordinal))
            world.Sometimes.Count(Rare.IndexLost);
        if (loss is DiskLoss.Creation or DiskLoss.Write && path.EndsWith(".snapshot", StringComparison.Ordinal))
            world.Sometimes.Count(Rare.SnapshotLost);
    }
}
