using Millrace.Simulation.Cluster;
using Millrace.Simulation.Machine;
using Millrace.Simulation.Network;

namespace Millrace.Simulation;

/// <summary>Disks, the store and links that are slow instead of dead. All times are virtual.</summary>
public sealed class StallTests
{
    private const int HangMs = 20_000;

    /// <summary>The timeout of a flush, and the time to act on it.</summary>
    private const int ReactionMs = 4700;

    /// <summary>Allows for the simulated clients' backoffs, and for a few requests that time out.</summary>
    private const int WriteMs = 10_000;

    [Theory, ClassData(typeof(DrillSeeds))]
    public void ALeaderWhoseDiskHangsIsReplaced(int seed) =>
        Drill.AssertHolds(seed, drill => HangOne(drill, drill.Leader));

    [Theory, ClassData(typeof(DrillSeeds))]
    public void AControllerWhoseDiskHangsIsReplaced(int seed) =>
        Drill.AssertHolds(seed, drill => HangOne(drill, drill.Controller));

    [Theory, ClassData(typeof(DrillSeeds))]
    public void NothingIsFencedWhenAllDisksHang(int seed) => Drill.AssertHolds(seed, HangAll);

    [Theory, ClassData(typeof(DrillSeeds))]
    public void TheLastInSyncReplicasStayWhenTheirDisksHang(int seed) => Drill.AssertHolds(seed, HangBesideADeadNode);

    [Theory, ClassData(typeof(DrillSeeds))]
    public void APauseIsNoStall(int seed) => Drill.AssertHolds(seed, drill =>
    {
        var broker = drill.Leader.Broker!;
        drill.WriteToAll();
        drill.Within(WriteMs, () => broker.IsFlushing, "no flush begins");
        broker.PausedUntil = drill.World.Time.Now + HangMs;

        // The node's loops resume before its flush does.
        broker.StalledUntil[Lane.Flushes] = broker.PausedUntil + 500;
        drill.Throughout(
            HangMs + ReactionMs, () => drill.World.Sometimes[Rare.StallReported] == 0, "a pause counts as a stall");
    });

    [Theory, ClassData(typeof(DrillSeeds))]
    public void ClientsAreServedWhileTheStoreStalls(int seed) => Drill.AssertHolds(seed, drill =>
    {
        var end = drill.Members.Store.Stall();
        drill.NothingIsFenced(HangMs);
        drill.TakesWrites(WriteMs);
        end();
        drill.NothingIsFenced(HangMs);
        Assert.Equal(0, drill.World.Sometimes[Rare.ClientsTurnedAway]);
    });

    [Theory, ClassData(typeof(DrillSeeds))]
    public void ANodeWhoseLinkToTheStoreStallsTurnsItsClientsAway(int seed) => Drill.AssertHolds(seed, CutFromStore);

    [Theory, ClassData(typeof(DrillSeeds))]
    public void WritesContinueWhileALinkBetweenTwoBrokersStalls(int seed) => Drill.AssertHolds(seed, drill =>
    {
        var (network, leader) = (drill.World.Network, drill.Leader);
        var other = drill.Others(leader).First(node => node != drill.Controller);
        List<Action> heals = [network.Cut(leader.Id, other.Id), network.Cut(other.Id, leader.Id)];
        drill.WriteToAll();
        drill.NothingIsFenced(HangMs);
        drill.TakesWrites(WriteMs);
        heals.ForEach(heal => heal());
    });

    [Fact]
    public void FlushesThatAreNotTimedAreFound() => Assert.Contains(
        "is not reported", Drill.Run(1, drill => HangOne(drill, drill.Leader), PlantedBug.FlushesAreNotTimed));

    [Fact]
    public void AStaleNodeThatKeepsItsClientsIsFound() =>
        Assert.Contains("keeps its clients", Drill.Run(1, CutFromStore, PlantedBug.StaleNodeKeepsClients));

    [Fact]
    public void FencingWhenAllDisksHangIsFound() =>
        Assert.Contains("fenced without need", Drill.Run(1, HangAll, PlantedBug.EveryStallIsFenced));

    [Fact]
    public void FencingTheLastInSyncReplicasIsFound() =>
        Assert.Contains("has lost", Drill.Run(1, HangBesideADeadNode, PlantedBug.EveryStallIsFenced));

    private static void HangOne(Drill drill, SimNode node)
    {
        var broker = node.Broker!;
        broker.HangDisk(2 * HangMs);
        drill.WriteToAll();
        drill.Within(WriteMs, () => broker.IsFlushing, "no flush begins");
        drill.Within(
            ReactionMs,
            () => broker.NotReady?.Contains("is stalled", StringComparison.Ordinal) == true && drill.IsReplaced(node)
                && !broker.Sockets.HasClients,
            $"the disk of node {node.Id} is not reported, or the node keeps partitions or clients,");
        drill.TakesWrites(WriteMs);
    }

    private static void HangAll(Drill drill)
    {
        foreach (var node in drill.World.Nodes)
            node.Broker!.HangDisk(HangMs);
        drill.WriteToAll();
        drill.NothingIsFenced(2 * HangMs);
    }

    /// <summary>With one replica dead, a partition needs the other two, or with a minimum of 1 either of them.
    /// </summary>
    private static void HangBesideADeadNode(Drill drill)
    {
        var (observer, dead) = (drill.Controller, drill.Leader);
        drill.Members.IsHeld = _ => true;
        drill.Members.Crash(dead, cutsPower: false);
        drill.Within(WriteMs, () => drill.IsReplaced(dead), "the killed node is not replaced");
        drill.World.Time.Run(1000);
        foreach (var node in drill.Others(dead).Where(node => node != observer))
            node.Broker!.HangDisk(HangMs);
        drill.WriteToAll();
        var minimum = drill.World.Scenario.Cluster!.MinIsr;
        drill.Throughout(
            Drill.MaxLagMs - 2000,
            () => Drill.Partitions(observer.Broker!.Image).All(partition => partition.Isr.Length >= minimum),
            "a partition has lost an in-sync replica that it needs");
        drill.Members.IsHeld = _ => false;
    }

    private static void CutFromStore(Drill drill)
    {
        var node = drill.Leader;
        var heal = drill.World.Network.Cut(node.Id, SimNetwork.Store);
        drill.Within(
            WriteMs,
            () => drill.IsReplaced(node) && node.Broker!.NotReady is not null && !node.Broker.Sockets.HasClients,
            $"node {node.Id} keeps its clients or its partitions");
        drill.TakesWrites(WriteMs);
        heal();
    }
}
