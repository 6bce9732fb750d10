using Millrace.Simulation.Cluster;
using Millrace.Simulation.Machine;

namespace Millrace.Simulation;

/// <summary>A closed connection and a refused port replace the timeouts. All times are virtual.</summary>
public sealed class CrashTests
{
    /// <summary>Leaves half of a second to the clients' backoffs.</summary>
    private const int FailoverMs = 500;

    [Theory, ClassData(typeof(DrillSeeds))]
    public void AKilledLeaderIsReplacedAtOnce(int seed) =>
        Drill.AssertHolds(seed, drill => Kill(drill, drill.Leader));

    [Theory, ClassData(typeof(DrillSeeds))]
    public void AKilledControllerIsReplacedAtOnce(int seed) =>
        Drill.AssertHolds(seed, drill => Kill(drill, drill.Controller));

    [Theory, ClassData(typeof(DrillSeeds))]
    public void ResetConnectionsAloneMoveNothing(int seed) => Drill.AssertHolds(seed, drill =>
    {
        var controller = drill.Controller;
        foreach (var other in drill.Others(controller))
            controller.Broker!.Sockets.BreakConnectionsWith(other.Id);
        drill.NothingIsFenced(5000);
        Assert.Equal(controller, drill.Controller);
    });

    [Theory, ClassData(typeof(DrillSeeds))]
    public void ARefusedPortAloneMovesNothing(int seed) => Drill.AssertHolds(seed, drill =>
    {
        var end = drill.World.Network.Reject(drill.Controller.Id, drill.Leader.Id);
        drill.NothingIsFenced(5000);
        end();
    });

    [Theory, ClassData(typeof(DrillSeeds))]
    public void AWrongSuspicionCostsAnElectionAndNoRecord(int seed) => Drill.AssertHolds(seed, SuspectWrongly);

    [Fact]
    public void IgnoredRefusalsAreFound() => Assert.Contains(
        "is not replaced", Drill.Run(1, drill => Kill(drill, drill.Leader), PlantedBug.RefusalsAreIgnored));

    [Fact]
    public void ASuspicionThatReplacesTheElectionIsFound() =>
        Assert.Contains("two leaders", Drill.Run(1, SuspectWrongly, PlantedBug.RefusalReplacesElection));

    private static void Kill(Drill drill, SimNode node)
    {
        drill.Members.IsHeld = _ => true;
        drill.Members.Crash(node, cutsPower: false);
        drill.Within(FailoverMs, () => drill.IsReplaced(node), $"the killed node {node.Id} is not replaced");
        drill.Members.IsHeld = _ => false;
    }

    private static void SuspectWrongly(Drill drill)
    {
        var (controller, leader) = (drill.Controller, drill.Leader);
        foreach (var node in (SimNode[])[leader, controller])
        {
            var end = drill.Members.FeignCrash(node, drill.Others(node));
            drill.World.Time.Run(1000);
            end();
            drill.World.Time.Run(2000);
        }

        drill.Within(1000, () => drill.Controller != controller, "the suspected controller is not replaced");
    }
}
