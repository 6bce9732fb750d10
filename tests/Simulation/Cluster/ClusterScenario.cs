using System.Globalization;

namespace Millrace.Simulation.Cluster;

/// <summary>What can go wrong in a cluster. Each seed enables a random subset.</summary>
internal enum ClusterFault
{
    Partition,
    Pause,
    Crash,
    CrashAll,
    LostDisk,
    ClockJump,
    ControlledShutdown,
    StoreAway,
    BrokenConnection,
    SlowDisk,
    FailingDisk,
    FullDisk,

    /// <summary>Each node has a second data directory, which fails, is unmounted or is replaced.</summary>
    FailingDirectory,
}

/// <summary>What a seed has drawn for its cluster.</summary>
internal sealed class ClusterScenario
{
    /// <summary>Draws the cluster and adds its broker settings.</summary>
    public ClusterScenario(Random random, Dictionary<string, string> settings)
    {
        Nodes = random.Next(2) == 0 ? 3 : random.Next(4, 6);
        Voters = Nodes == 5 && random.Next(2) == 0 ? 5 : 3;
        Faults =
        [
            .. Enum.GetValues<ClusterFault>()
                .Where(fault => random.Next(fault < ClusterFault.FailingDisk ? 2 : 5) == 0).DefaultIfEmpty(),
        ];
        MinIsr = Faults.Contains(ClusterFault.LostDisk) || random.Next(5) > 0 ? 2 : 1;
        Reassigns = random.Next(3) == 0;
        MaxFaultGapMs = 2000 << random.Next(3);
        settings["default.replication.factor"] = "3";
        settings["min.insync.replicas"] = settings["transaction.state.log.min.isr"] = Text(MinIsr);
        settings["replica.lag.time.max.ms"] = Text(random.Next(2) == 0 ? 2000 : 10_000);
        if (random.Next(2) == 0)
        {
            // The coordinators' topics are compacted within a run, so followers meet gaps.
            settings["log.roll.ms"] = Text(random.Next(2000, 10_000));
            settings["log.cleaner.backoff.ms"] = "2000";
        }

        settings["leader.imbalance.check.interval.seconds"] = Text(random.Next(5, 60));
    }

    public int Nodes { get; }

    /// <summary>The nodes with ids up to this one may become the active controller.</summary>
    public int Voters { get; }

    public IReadOnlyList<ClusterFault> Faults { get; }

    /// <summary>With 1, a committed record may be on one disk only, so no disk is lost or damaged.</summary>
    public int MinIsr { get; }

    public bool Reassigns { get; }

    /// <summary>Whether the controllers' metadata returns from backups. No disk is lost besides.</summary>
    public bool RestoresControllers => Faults.Count % 2 == 1 && !Faults.Contains(ClusterFault.LostDisk);

    /// <summary>Whether a node's disks return from snapshots. No disk is lost besides.</summary>
    public bool RestoresNode => !RestoresControllers && MinIsr > 1 && !Faults.Contains(ClusterFault.LostDisk);

    public int MaxFaultGapMs { get; }

    public override string ToString() => $"; {Nodes} nodes, {Voters} voters, min ISR {MinIsr}, "
        + $"{(Reassigns ? "reassignments, " : "")}{string.Join(", ", Faults)} at most {MaxFaultGapMs} ms apart";

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
