using Millrace.Shared.Simulated;
using Millrace.Simulation.Machine;
using Millrace.Simulation.Network;

namespace Millrace.Simulation.Cluster;

/// <summary>The cluster's store, and the supervisor that restarts each node some time after its process has ended.
/// </summary>
internal sealed class Members
{
    private readonly World _world;
    private readonly int _voters;

    public Members(World world, int voters)
    {
        (_world, _voters) = (world, voters);
        Store = new SimQuorum((ms, work) => world.Time.After(ms * 1000L, Lane.Nature, work), world.Chance.Next)
        {
            Reaches = node => world.Network.Reaches(node, SimNetwork.Store),
        };
        foreach (var node in world.Nodes)
            node.OnDied = () => OnDied(node);
    }

    public SimQuorum Store { get; }

    /// <summary>False leaves a node down for good.</summary>
    public bool Restarts { get; init; } = true;

    /// <summary>Whether a node that is down stays so for now.</summary>
    public Predicate<SimNode> IsHeld { get; set; } = _ => false;

    /// <summary>Called for a node that is down, just before it starts again.</summary>
    public event Action<SimNode>? Restarting;

    public void Start(SimNode node)
    {
        node.Say("starts");
        var broker = node.Boot();
        if (!_world.IsQuiet && _world.Chance.Next(8) == 0)
            node.Faults.StopAfter(_world.Chance.Next(1, 200));
        broker.Guard(() => broker.Join(Store.Connect(node.Id), _voters, failure => OnLeft(broker, failure)));
    }

    /// <summary>Ends a living process at once.</summary>
    public void Crash(SimNode node, bool cutsPower)
    {
        if (node.Broker!.IsDead)
            return;
        node.Broker.Die(isSilent: cutsPower);
        Bury(node, cutsPower);
    }

    /// <summary>Resets a live node's connections with others, and refuses theirs until the action ends that.</summary>
    public Action FeignCrash(SimNode node, List<SimNode> misled)
    {
        node.Say($"looks crashed to {string.Join(',', misled.Select(other => other.Id))}");
        _world.Sometimes.Count(Rare.CrashFeigned);
        var ends = misled.ConvertAll(other => _world.Network.Reject(other.Id, node.Id));
        misled.ForEach(other => node.Broker!.Sockets.BreakConnectionsWith(other.Id));
        return () => ends.ForEach(end => end());
    }

    private void OnDied(SimNode node)
    {
        node.Say($"dies: {node.Faults.StoppedAt}");
        Crash(node, cutsPower: _world.Scenario.HasPowerCuts && _world.Chance.Next(2) == 0);
    }

    /// <summary>A separate step, because a call of the dead process to its disk may still be on the stack.</summary>
    private void Bury(SimNode node, bool cutsPower) => _world.Time.After(0, Lane.Nature, () =>
    {
        if (cutsPower)
        {
            node.CutPower();
        }
        else
        {
            node.Say("the process has ended");
            node.Kill();
        }

        if (!Restarts)
            return;
        var downMs = _world.Chance.Next(_world.Chance.Next(2) == 0 ? 500 : 8000);
        RestartAfter(node, downMs);
    });

    private void RestartAfter(SimNode node, int downMs) => _world.Time.After(downMs * 1000L, Lane.Nature, () =>
    {
        if (IsHeld(node))
        {
            RestartAfter(node, downMs: 100);
            return;
        }

        Restarting?.Invoke(node);
        Start(node);
    });

    /// <summary>Follows the remedy for a replica that came back to another directory while its own was offline.
    /// </summary>
    private static void DeleteCopy(SimNode node, string partition, string path)
    {
        node.Say($"its operator deletes {path}/{partition}");
        var disk = path == SecondDirectory.Path ? node.Second!.Disk : node.Disk;
        disk.Before = null;
        disk.DeleteDirectory(partition);
        disk.FlushDirectory("");
    }

    private void OnLeft(SimBroker broker, string? failure) => _world.Time.After(0, Lane.Nature, () =>
    {
        var node = broker.Node;
        if (broker.IsDead)
            return;
        var isRebuilt = failure == Broker.Cluster.Quorum.Restarts.ToRejoin
            && _world.Sometimes[Rare.ControllersRestored] + _world.Sometimes[Rare.LogsAndControllersRestored] > 0;
        if (failure is null)
            _world.Sometimes.Count(Rare.ControlledShutdown);
        else if (failure.Split(' ') is [var partition, "is", "in", "two", "data", "directories,", var path, ..])
            DeleteCopy(node, partition, path);
        else if (node.Faults.HasFailed || node.Faults.WasFull || isRebuilt)
            node.Say($"leaves: {failure}");
        else
            _world.Fail($"node {node.Id} has left the cluster: {failure}");
        broker.Guard(broker.Close);
        Crash(node, cutsPower: false);
    });
}
