using Millrace.Admin.Recovery;
using Millrace.Admin.Replication;

namespace Millrace.Unit.Admin;

/// <summary>What <c>millrace cluster recover</c> proposes for a partition without a leader.</summary>
public sealed class DataRecoveryTests
{
    private static readonly PartitionStatus Partition = new(new("t", 0), -1, [1, 2, 3], []);
    private static readonly ClusterStatus Status = new([], null, [Partition]);

    [Fact]
    public void TheStepShowsEachLogAndNamesTheNewLeader()
    {
        var offline = new OfflinePartition(
            Partition.Id, [new(1, true, null, null), new(2, false, -1, 0), new(3, true, 4, 70)], [1], Best: 3);

        var step = Assert.Single(new DataRecovery(Status, [offline]).Steps());

        Assert.Equal(
            "t-0 has no leader. Broker 1 was in sync, and has not reported its log. Broker 2 has no records. Broker 3 "
            + "was in sync, and ends at offset 70 in leader epoch 4. If you can, start broker 1, which may have the "
            + "most records.",
            step.Problem);
        Assert.Equal(("The replica on broker 3 becomes its leader.", true), (step.Action, step.IsExecutable));
    }

    [Fact]
    public void NothingIsForcedWithoutAReplicaThatCanLeadOrWithoutTheControllersReport()
    {
        var offline = new OfflinePartition(Partition.Id, [new(1, true, null, null)], [1], Best: null);

        Assert.False(Assert.Single(new DataRecovery(Status, [offline]).Steps()).IsExecutable);
        Assert.False(Assert.Single(new DataRecovery(Status, []).Steps()).IsExecutable);
    }
}
