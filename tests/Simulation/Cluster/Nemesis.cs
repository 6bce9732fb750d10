using Millrace.Simulation.Machine;
using Millrace.Simulation.Network;

namespace Millrace.Simulation.Cluster;

/// <summary>
/// Injects a cluster's faults at random times until the world is quiet. Faults overlap, and each ends by itself.
/// 1. Disks are lost or damaged only within a budget that leaves every committed record on another node.
/// </summary>
internal sealed class Nemesis
{
    /// <summary>The longest that a partition, a pause or a disk fault lasts.</summary>
    public const int MaxDurationMs = 12_000;

    private const int MaxClockJumpMs = 30 * 60_000;

    private readonly World _world;
    private readonly Members _members;
    private readonly ClusterScenario _scenario;

    /// <summary>The only node whose bits flip. Damage can stay unnoticed, so then no other loses its disk.</summary>
    private readonly SimNode? _rotting;

    /// <summary>The node that has lost or is about to lose its disk, until it is in sync again.</summary>
    private SimNode? _refilling;
    private bool _isLossDue;

    public Nemesis(World world, Members members)
    {
        (_world, _members, _scenario) = (world, members, world.Scenario.Cluster!);
        _rotting = world.Scenario.FlipsBits && _scenario.MinIsr > 1 ? AnyNode() : null;
        if (!JointRestores.Applies(world))
            members.Restarting += DamageDisk;
    }

    private Random Chance => _world.Chance;

    public void Start() => After(Chance.Next(_scenario.MaxFaultGapMs), () =>
    {
        if (_world.IsQuiet)
            return;
        CheckRefilled();
        Inject(_scenario.Faults[Chance.Next(_scenario.Faults.Count)], Chance.Next(3) == 0 ? Controller() : AnyNode());
        Start();
    });

    /// <summary>Ends the faults that do not end by themselves.</summary>
    public void Stop()
    {
        _world.IsQuiet = true;
        foreach (var node in _world.Nodes)
        {
            node.ClockOffsetMs = 0;
            node.Faults.StopAfter(int.MaxValue);
        }
    }

    private void Inject(ClusterFault fault, SimNode node)
    {
        switch (fault)
        {
            case ClusterFault.Partition when Chance.Next(4) == 0:
                StallLink(node, AnyNode());
                break;
            case ClusterFault.Partition:
                Partition(node);
                break;
            case ClusterFault.Pause:
                var pauseMs = Duration();
                node.Broker!.PausedUntil = _world.Time.Now + pauseMs;
                Note(Rare.Paused, node, $"is paused for {pauseMs} ms");
                break;
            case ClusterFault.Crash when Chance.Next(2) == 0:
                node.Faults.StopAfter(Chance.Next(1, 60));
                break;
            case ClusterFault.Crash:
                _members.Crash(node, cutsPower: Chance.Next(2) == 0);
                break;
            case ClusterFault.CrashAll when Chance.Next(2) == 0:
                _world.Sometimes.Count(Rare.AllLostPower);
                foreach (var each in _world.Nodes)
                    _members.Crash(each, cutsPower: true);
                break;
            case ClusterFault.LostDisk when _refilling is null && !(_rotting ?? node).Broker!.IsDead:
                (_refilling, _isLossDue) = (_rotting ?? node, true);
                _members.Crash(_refilling, cutsPower: true);
                break;
            case ClusterFault.ClockJump:
                node.ClockOffsetMs = Chance.Next(-MaxClockJumpMs, MaxClockJumpMs) >> Chance.Next(12);
                Note(Rare.ClockJumped, node, $"its clock is off by {node.ClockOffsetMs} ms");
                break;
            case ClusterFault.ControlledShutdown when node.Broker is { IsDead: false, IsLeaving: false }:
                node.Say("is asked to stop");
                node.Broker.Leave();
                break;
            case ClusterFault.StoreAway when Chance.Next(3) == 0:
                StallStore();
                break;
            case ClusterFault.StoreAway:
                DisturbStore();
                break;
            case ClusterFault.BrokenConnection when Chance.Next(3) > 0:
                FeignCrash(node);
                break;
            case ClusterFault.BrokenConnection:
                node.Broker!.Sockets.BreakAConnection();
                break;
            case ClusterFault.SlowDisk when Chance.Next(2) == 0:
                HangDisks(Chance.Next(4) == 0 ? _world.Nodes : [node]);
                break;
            case ClusterFault.SlowDisk:
                StallDisk(node);
                break;
            case ClusterFault.FailingDisk when !node.Broker!.IsDead:
                FailDisk(node, node.Broker);
                break;
            case ClusterFault.FullDisk when !node.Broker!.IsDead:
                FillDisk(node);
                break;
            case ClusterFault.FailingDirectory when !node.Broker!.IsDead:
                FailDirectory(node, node.Second!);
                break;
        }
    }

    /// <summary>Cuts a node or two off from some or all other machines, in one direction or in both.</summary>
    private void Partition(SimNode node)
    {
        int[] inside = Chance.Next(4) == 0 ? [node.Id, AnyNode().Id] : [node.Id];
        var isTotal = Chance.Next(2) == 0;
        var outside = _world.Nodes.Select(it => it.Id).Append(SimNetwork.Store).Except(inside)
            .Where(_ => isTotal || Chance.Next(2) == 0).ToList();
        if (Chance.Next(4) == 0)
            outside.Add(SimNetwork.Clients);
        var direction = Chance.Next(4);
        var (cutsOut, cutsIn) = (direction != 0, direction != 1);
        var what = $"{string.Join(',', inside)} {(cutsIn ? "<" : "")}-{(cutsOut ? ">" : "")} "
            + string.Join(',', outside);
        _world.Sometimes.Count(cutsIn && cutsOut ? Rare.Partitioned : Rare.PartitionedOneWay);
        var links = inside.SelectMany(_ => outside, (from, to) => (from, to)).ToList();
        Cut(what, [.. links.Where(_ => cutsOut), .. links.Where(_ => cutsIn).Select(link => (link.to, link.from))]);
    }

    /// <summary>One link holds its bytes, while both nodes reach everything else.</summary>
    private void StallLink(SimNode from, SimNode to)
    {
        _world.Sometimes.Count(Rare.LinkStalled);
        Cut($"{from.Id} <-> {to.Id}", [(from.Id, to.Id), (to.Id, from.Id)]);
    }

    private void StallStore()
    {
        var stallMs = Duration();
        _world.Sometimes.Count(Rare.StoreStalled);
        _world.Trace.Line($"store: stalls for {stallMs} ms");
        After(stallMs, _members.Store.Stall());
    }

    private void Cut(string what, List<(int From, int To)> links)
    {
        _world.Trace.Line($"network: cuts {what}");
        var heals = links.ConvertAll(link => _world.Network.Cut(link.From, link.To));
        After(Duration(), () =>
        {
            _world.Trace.Line($"network: heals {what}");
            heals.ForEach(heal => heal());
        });
    }

    /// <summary>A live node looks crashed to some or all others. Its clients and the store still reach it.</summary>
    private void FeignCrash(SimNode node)
    {
        var isTotal = Chance.Next(2) == 0;
        var misled = _world.Nodes.Where(other => other != node && (isTotal || Chance.Next(2) == 0)).ToList();
        After(Duration(), _members.FeignCrash(node, misled));
    }

    private void DisturbStore()
    {
        _world.Sometimes.Count(Rare.StoreAway);
        if (Chance.Next(2) == 0)
        {
            Cut("the store", [.. _world.Nodes.Select(node => (node.Id, SimNetwork.Store))]);
            return;
        }

        var store = _members.Store;
        (store.LossPercent, store.MaxDelayMs) = (Chance.Next(40), 1 << Chance.Next(10));
        _world.Trace.Line($"store: loses {store.LossPercent} % and delays by up to {store.MaxDelayMs} ms");
        After(Duration(), () => (store.LossPercent, store.MaxDelayMs) = (0, 3));
    }

    /// <summary>The node falls behind with its logs and its metadata, while it still answers and sends heartbeats.
    /// </summary>
    private void StallDisk(SimNode node)
    {
        var lane = Chance.GetItems([Lane.Background, Lane.Maintenance, Lane.Flushes], 1)[0];
        var stallMs = Duration();
        node.Broker!.StalledUntil[lane] = _world.Time.Now + stallMs;
        Note(Rare.DiskStalled, node, $"its {lane} work waits {stallMs} ms for the disk");
    }

    /// <summary>Each disk hangs for its own time, mostly beyond the timeout of a flush.</summary>
    private void HangDisks(IEnumerable<SimNode> nodes)
    {
        foreach (var node in nodes)
        {
            var hangMs = Chance.Next(2000, MaxDurationMs);
            node.Broker!.HangDisk(hangMs);
            Note(Rare.DiskStalled, node, $"its disk hangs for {hangMs} ms");
        }
    }

    /// <summary>The disk returns errors until an operator restarts the node.</summary>
    private void FailDisk(SimNode node, SimBroker broker)
    {
        Action<bool>[] faults = [node.Faults.FailFlush, node.Faults.FailWrite, node.Faults.FailRead];
        node.Faults.AreOn = true;
        faults[Chance.Next(faults.Length)](Chance.Next(2) == 0);
        After(Duration(), () =>
        {
            if (!broker.IsDead)
                _members.Crash(node, cutsPower: Chance.Next(2) == 0);
        });
    }

    /// <summary>The second directory fails or is missing at a restart, until an operator restarts the node.</summary>
    private void FailDirectory(SimNode node, SecondDirectory second)
    {
        var disk = second.Disk;
        if (Chance.Next(2) == 0)
        {
            node.Faults.HasFailed = disk.FailFlushes = true;
            Note(Rare.DirectoryFailed, node, "its second directory fails");
        }
        else
        {
            second.IsAbsent = true;
            Note(Rare.DirectoryAbsent, node, "its second directory is unmounted");
            _members.Crash(node, cutsPower: Chance.Next(2) == 0);
        }

        After(Duration(), () =>
        {
            second.IsAbsent = disk.FailFlushes = false;
            if (node.Broker!.HasOfflineDirectory || node.Faults.HasFailed)
                _members.Crash(node, cutsPower: Chance.Next(2) == 0);
        });
    }

    private void FillDisk(SimNode node)
    {
        var disk = node.Disk;
        (node.Faults.AreOn, node.Faults.WasFull) = (true, true);
        disk.Capacity = disk.Used + Chance.Next(3000);
        node.Say("its disk is full");
        After(Duration(), () => disk.Capacity = long.MaxValue);
    }

    private void DamageDisk(SimNode node)
    {
        var isSpare = _world.Leaders.HasOtherCandidates(node.Id);
        if (node == _refilling && _isLossDue)
        {
            _isLossDue = false;
            if (!isSpare)
                return;
            if (node.Second is { } second && Chance.Next(2) == 0)
            {
                second.Replace(_world.Ids.NewUuid());
                Note(Rare.DirectoryReplaced, node, "gets an empty second disk");
                return;
            }

            node.ReplaceDisk();
            Note(Rare.DiskLost, node, "gets an empty disk");
        }
        else if (node == _rotting && isSpare && !_world.IsQuiet && _world.Ledger.StableTopics.Count > 0)
        {
            node.FlipBits();
        }
    }

    private void CheckRefilled()
    {
        if (_isLossDue || _refilling is not { Broker: { IsReady: true, IsDead: false } broker }
            || broker.Topics.All.Any(replica => !replica.Image.Isr.Contains(_refilling.Id)))
            return;
        Note(Rare.DiskRefilled, _refilling, "is in sync again");
        _refilling = null;
    }

    private void Note(Rare path, SimNode node, string what)
    {
        _world.Sometimes.Count(path);
        node.Say(what);
    }

    private SimNode AnyNode() => _world.Nodes[Chance.Next(_world.Nodes.Count)];

    private SimNode Controller() =>
        _world.Nodes.FirstOrDefault(node => node.Broker!.ControllerId == node.Id) ?? AnyNode();

    /// <summary>Milliseconds on either side of the session timeouts.</summary>
    private int Duration() => Chance.Next(100, MaxDurationMs >> Chance.Next(4));

    private void After(int ms, Action work) => _world.Time.After(ms * 1000L, Lane.Nature, work);
}
