using Millrace.Simulation.Machine;

namespace Millrace.Simulation.Cluster;

/// <summary>
/// The fault in which a node's disks return from a snapshot, of its last run or of an earlier one. Often the others
/// fail too and return later, so that the restored node is the first that could lead.
/// 1. Only one node is behind at a time, and the minimum ISR is two. So another disk holds every acknowledged record,
/// and the ledgers allow no loss.
/// </summary>
internal sealed class NodeRestores(World world, Members members)
{
    private const int MaxGapMs = 6000;

    private readonly SimNode _node = world.Nodes[world.Chance.Next(world.Nodes.Count)];
    private NodeBackup? _backup;

    /// <summary>The process that the restore has ended, until its successor is in sync.</summary>
    private SimBroker? _ended;

    /// <summary>Takes snapshots and restores them in turn, until the world is quiet.</summary>
    public void Start() => After(world.Chance.Next(MaxGapMs), () =>
    {
        if (world.IsQuiet)
            return;
        Inject();
        Start();
    });

    private void Inject()
    {
        if (_node.Broker is not { IsReady: true, IsDead: false } broker || broker == _ended)
            return;
        if (_ended is not null && broker.Topics.All.Any(replica => !replica.Image.Isr.Contains(_node.Id)))
            return;
        _ended = null;
        if (_backup is not { } backup)
        {
            _node.Say("is backed up");
            _backup = _node.Backup();
            return;
        }

        _ended = broker;
        members.Restarting += Restore;
        members.Crash(_node, cutsPower: true);
        if (world.Chance.Next(4) > 0)
            CrashOthers();

        void Restore(SimNode node)
        {
            if (node != _node)
                return;
            members.Restarting -= Restore;
            node.Restore(backup);
            node.Say("is restored from its backup");
            world.Sometimes.Count(Rare.NodeRestored);
            _backup = world.Chance.Next(2) == 0 ? null : backup;
        }
    }

    private void CrashOthers()
    {
        var heldUntil = world.Time.Now + world.Chance.Next(Nemesis.MaxDurationMs);
        members.IsHeld = node => node != _node && world.Time.Now < heldUntil;
        foreach (var node in world.Nodes)
            members.Crash(node, cutsPower: true);
    }

    private void After(int ms, Action work) => world.Time.After(ms * 1000L, Lane.Nature, work);
}
