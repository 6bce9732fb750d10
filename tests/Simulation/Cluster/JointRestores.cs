using Millrace.Broker.Cluster.Quorum;
using Millrace.Core.Controller;
using Millrace.Simulation.Machine;

namespace Millrace.Simulation.Cluster;

/// <summary>
/// The fault in which all nodes fail, and several return first, from copies of their files that were taken at different
/// times. If those are a majority of the voters, etcd's data is often gone too, and the quorum is rebuilt.
/// 1. Each partition keeps one replica that has every acknowledged record, and a rebuild keeps one node that has the
/// newest metadata. No operator forces anything, so the ledgers allow no loss.
/// </summary>
internal sealed class JointRestores(World world, Members members)
{
    /// <summary>
    /// In one seed of so many, the copies are so recent that they lack records but no metadata, and the other nodes
    /// return late. Only the copies' fingerprints then tell them from crashes.
    /// </summary>
    public const int RecentPeriod = 120;

    private const int RecentMs = 400;
    private const int MaxGapMs = 2500;

    private readonly Dictionary<SimNode, NodeBackup> _backups = [];

    /// <summary>The nodes of the last restore, until they are in sync again.</summary>
    private List<SimNode> _restored = [];

    private bool _isCrashDue;

    private bool AreCopiesRecent => world.Seed % RecentPeriod == RecentPeriod - 2;

    /// <summary>Whether the seed has this fault. It then has no other that takes records from a disk.</summary>
    public static bool Applies(World world) => world.Seed % 6 == 4;

    /// <summary>Takes backups and restores them in turn, until the world is quiet.</summary>
    public void Start() => After(world.Chance.Next(MaxGapMs), () =>
    {
        if (world.IsQuiet)
            return;
        if (AreCopiesRecent)
            InjectRecent();
        else
            Inject();
        Start();
    });

    private static bool IsInSync(SimNode node) => node.Broker is { IsReady: true, IsDead: false } broker
        && broker.Topics.All.All(replica => replica.Image.Isr.Contains(node.Id));

    private static bool KeepsAWholeReplica(ClusterImage image, List<SimNode> restored) =>
        image.Topics.InOrder().SelectMany(topic => topic.Partitions).All(partition =>
            partition.Isr.Concat(partition.EligibleLeaderReplicas).Except(restored.Select(node => node.Id)).Any());

    private void Inject()
    {
        if (!_restored.TrueForAll(IsInSync))
            return;
        _restored = [];
        foreach (var node in world.Nodes.Where(node => !_backups.ContainsKey(node) && world.Chance.Next(2) == 0))
        {
            node.Say("is backed up");
            _backups[node] = node.Backup();
        }

        if (_backups.Count < 2 || world.Chance.Next(2) == 0)
            return;
        CrashAll();
    }

    private void InjectRecent()
    {
        if (_isCrashDue || !world.Nodes.All(IsInSync))
            return;
        foreach (var node in world.Nodes)
        {
            node.Say("is backed up");
            _backups[node] = node.Backup();
        }

        _isCrashDue = true;
        After(RecentMs, () =>
        {
            _isCrashDue = false;
            if (!world.IsQuiet)
                CrashAll();
        });
    }

    private void CrashAll()
    {
        members.IsHeld = _ => true;
        foreach (var node in world.Nodes)
            members.Crash(node, cutsPower: true);
        _restored = [.. world.Nodes];
        After(1, Restore);
    }

    private void Restore()
    {
        var end = new StoreState(new StoreRange([.. members.Store.Entries], 0)).End;
        var newest = world.Nodes.Select(node => (Node: node, Metadata: StoredMetadata.On(node.Disk, node.Id)))
            .Where(it => it.Metadata.End == end).ToList();
        var restored = newest.Count > 0 ? Choose(newest[0].Metadata.Image) : [];
        foreach (var node in restored)
        {
            node.Restore(_backups[node]);
            node.Copies++;
            node.Say("is restored from a copy of its files");
            if (world.Chance.Next(2) == 0)
                _backups.Remove(node);
        }

        if (restored.Count > 1)
            world.Sometimes.Count(Rare.SeveralNodesRestored);
        var voters = world.Scenario.Cluster!.Voters;
        var isMajority = 2 * restored.Count(node => node.Id <= voters) > voters;
        var mayRebuild = isMajority && !AreCopiesRecent;
        if (mayRebuild && newest.Exists(it => !restored.Contains(it.Node)) && world.Chance.Next(3) > 0)
        {
            members.Store.Restore([]);
            world.Trace.Line("etcd is empty");
            world.Sometimes.Count(Rare.LogsAndControllersRestored);
        }

        var heldUntil = world.Time.Now
            + (AreCopiesRecent ? Nemesis.MaxDurationMs : world.Chance.Next(Nemesis.MaxDurationMs));
        members.IsHeld = node => !restored.Contains(node) && world.Time.Now < heldUntil;
    }

    /// <summary>As many nodes with a backup as the invariant allows.</summary>
    private List<SimNode> Choose(ClusterImage image)
    {
        var candidates = world.Nodes.Where(_backups.ContainsKey).ToArray();
        world.Chance.Shuffle(candidates);
        List<SimNode> chosen = [];
        foreach (var node in candidates)
        {
            if (KeepsAWholeReplica(image, [.. chosen, node]))
                chosen.Add(node);
        }

        return chosen;
    }

    private void After(int ms, Action work) => world.Time.After(ms * 1000L, Lane.Nature, work);
}
