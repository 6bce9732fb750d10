using Millrace.Base;
using Millrace.Core.Controller;
using Millrace.Protocol;
using Millrace.Protocol.Wire;

namespace Millrace.Unit.Core.Controller.Partitions;

/// <summary>ISR changes, and who may lead a partition of three replicas with a minimum ISR of two.</summary>
public sealed class ElectionTests
{
    private readonly TestCluster _cluster = TestCluster.Of(3, ("leader.imbalance.check.interval.seconds", "10"));

    public ElectionTests() => _cluster.Assign(1, 2, 3);

    [Fact]
    public void AnIsrChangeRaisesOnlyThePartitionEpochEvenIfTheIsrStays()
    {
        Assert.Equal(ErrorCode.None, _cluster.AlterIsr([1, 3]));
        Assert.Equal(ErrorCode.None, _cluster.AlterIsr([1, 3]));

        Assert.Equal("leader 1 replicas 123 isr 13", _cluster.State());
        Assert.Equal((0, 2), (_cluster.Partition().LeaderEpoch.Value, _cluster.Partition().PartitionEpoch));
    }

    [Theory]
    [InlineData(ErrorCode.StaleBrokerEpoch)]
    [InlineData(ErrorCode.FencedLeaderEpoch)]
    [InlineData(ErrorCode.InvalidUpdateVersion)]
    [InlineData(ErrorCode.NotController)]
    [InlineData(ErrorCode.IneligibleReplica)]
    [InlineData(ErrorCode.InvalidRequest)]
    [InlineData(ErrorCode.UnknownTopicId)]
    [InlineData(ErrorCode.UnknownTopicOrPartition)]
    public void AStaleOrInvalidIsrChangeIsRefused(ErrorCode expected)
    {
        _cluster.Start(1);

        var error = _cluster.AlterIsr([1, 2, 3], request =>
        {
            var change = request.Topics[0].Partitions[0];
            request.BrokerEpoch -= If(ErrorCode.StaleBrokerEpoch);
            change.LeaderEpoch += If(ErrorCode.NotController) - If(ErrorCode.FencedLeaderEpoch);
            change.PartitionEpoch -= If(ErrorCode.InvalidUpdateVersion);
            change.NewIsrWithEpochs[0].BrokerEpoch -= If(ErrorCode.IneligibleReplica);
            change.NewIsrWithEpochs[2].BrokerId += If(ErrorCode.InvalidRequest);
            change.PartitionIndex += If(ErrorCode.UnknownTopicOrPartition);
            if (expected == ErrorCode.UnknownTopicId)
                request.Topics[0].TopicId = new Uuid(9, 9);
        });

        Assert.Equal(expected, error);
        Assert.Equal("leader 2 replicas 123 isr 23", _cluster.State());
        int If(ErrorCode code) => expected == code ? 1 : 0;
    }

    [Fact]
    public void ALeaderCanResignUnlessItHasTheOnlyWholeReplica()
    {
        Assert.Equal(ErrorCode.NewLeaderElected, _cluster.AlterIsr([2]));
        Assert.Equal("leader 2 replicas 123 isr 2 elr 3", _cluster.State());
        Assert.Equal(ErrorCode.NewLeaderElected, _cluster.AlterIsr([]));
        Assert.Equal(ErrorCode.EligibleLeadersNotAvailable, _cluster.AlterIsr([]));
        Assert.Equal("leader 3 replicas 123 isr 3", _cluster.State());
    }

    [Fact]
    public void ALeaderThatHandsOverLeadsAgainIfItsSuccessorsAreDead()
    {
        Assert.Equal(ErrorCode.NewLeaderElected, HandOver([2, 3]));
        Assert.Equal(ErrorCode.NewLeaderElected, HandOver([1, 3]));
        Assert.Equal("leader 3 replicas 123 isr 123", _cluster.State());

        KillInTurn(3, 2);

        Assert.Equal(ErrorCode.EligibleLeadersNotAvailable, HandOver([]));
        Assert.Equal("leader 1 replicas 123 isr 1 elr 2", _cluster.State());
        ErrorCode HandOver(int[] others) =>
            _cluster.AlterIsr(others, request => request.Topics[0].Partitions[0].StaysInSync = true);
    }

    [Fact]
    public void OnlyAReplicaThatLeftTheIsrBelowItsMinimumIsElected()
    {
        KillInTurn(3, 2, 1);

        _cluster.Start(3);
        Assert.Equal("leader -1 replicas 123 elr 12", _cluster.State());
        _cluster.Start(2);
        Assert.Equal("leader 2 replicas 123 isr 2 elr 1", _cluster.State());
        _cluster.AlterIsr([2, 3]);
        Assert.Equal("leader 2 replicas 123 isr 23", _cluster.State());
    }

    [Fact]
    public void AWipedBrokerDoesNotLeadUntilItHasCaughtUp()
    {
        KillInTurn(3, 2, 1);

        _cluster.Start(1, it => it.LogDirs = [new Uuid(8, 1)]);
        Assert.Equal("leader -1 replicas 123 elr 2 lost 1", _cluster.State());
        _cluster.Start(2);
        _cluster.AlterIsr([2, 1]);
        _cluster.Start(2);

        Assert.Equal("leader 1 replicas 123 isr 1 elr 2", _cluster.State());
        Assert.Equal(new Uuid(8, 1), _cluster.Partition().DirectoryOf(1));
    }

    [Fact]
    public void ALostReplicaLeadsOnlyIfAllAreLost()
    {
        _cluster.ReportLost(1);
        _cluster.ReportLost(2);
        Assert.Equal("leader 3 replicas 123 isr 3 lost 12", _cluster.State());

        _cluster.ReportLost(3);

        Assert.Equal("leader 1 replicas 123 isr 1 lost 23", _cluster.State());
    }

    [Theory]
    [InlineData(false, 2)]
    [InlineData(true, 1)]
    public void AReplicaOnAReplacedDiskIsTheLastChoiceUntilItHasBeenInSync(bool hasCaughtUp, int leader)
    {
        _cluster.Kill(2);
        ReplaceDisk(1);
        _cluster.AlterIsr(hasCaughtUp ? [3, 1] : [3]);
        _cluster.Configure(ConfigResource.Topic, "t", "min.insync.replicas", "1");
        _cluster.AlterIsr([3]);
        _cluster.Kill(3);
        _cluster.FailOver();
        _cluster.Heartbeat(1);
        _cluster.Start(2);

        Assert.Equal(ErrorCode.None, _cluster.Elect(isUnclean: true));

        Assert.Equal(leader, _cluster.Partition().Leader);
    }

    [Fact]
    public void APartitionWhoseDisksAreAllReplacedInTurnGetsALeader()
    {
        ReplaceDisk(1);
        ReplaceDisk(2);
        ReplaceDisk(3);

        Assert.Equal("leader 1 replicas 123 isr 1", _cluster.State());
    }

    [Fact]
    public void AReplicaThatMayHaveLostItsTailLeadsOnlyIfNoneIsKnownToBeWhole()
    {
        KillInTurn(3, 2, 1);

        _cluster.Start(1, it => it.PreviousBrokerEpoch = -1);
        Assert.Equal("leader -1 replicas 123 elr 2 known 1", _cluster.State());
        _cluster.Start(2, it => it.PreviousBrokerEpoch = -1);
        Assert.Equal("leader 1 replicas 123 isr 1 known 2", _cluster.State());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void AnUncleanElectionHappensWhenAskedAndIsLogged(bool isByConfig)
    {
        Assert.Equal(ErrorCode.ElectionNotNeeded, _cluster.Elect(isUnclean: true));
        KillInTurn(3, 2, 1);
        Assert.Equal(ErrorCode.EligibleLeadersNotAvailable, _cluster.Elect(isUnclean: true));
        _cluster.Start(3);
        var (before, length) = (_cluster.Image, _cluster.Log.Count);

        Assert.Equal(ErrorCode.None, isByConfig
            ? _cluster.Configure(ConfigResource.Topic, "t", "unclean.leader.election.enable", "true")
            : _cluster.Elect(isUnclean: true));

        Assert.Equal("leader 3 replicas 123 isr 3", _cluster.State());
        List<Notice> logged = [];
        ClusterEvents.Log(before, _cluster.Image, _cluster.Log[length..], logged.Add);
        Assert.Contains("t-0, got a leader that was not known to be in sync", Assert.Single(logged).Text);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void LoweringTheMinimumIsrEndsTheElr(bool isClusterWide)
    {
        _cluster.AlterIsr([1]);

        _cluster.Configure(
            isClusterWide ? ConfigResource.Broker : ConfigResource.Topic, isClusterWide ? "" : "t",
            "min.insync.replicas", "1");

        Assert.Equal("leader 1 replicas 123 isr 1", _cluster.State());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ThePreferredLeaderReturnsOnceItIsInSync(bool isAutomatic)
    {
        Assert.Equal(ErrorCode.ElectionNotNeeded, _cluster.Elect(isUnclean: false));
        _cluster.Start(1);
        Assert.Equal(ErrorCode.PreferredLeaderNotAvailable, _cluster.Elect(isUnclean: false));
        _cluster.AlterIsr([1, 2, 3]);
        _cluster.Pass(9900);
        Assert.Equal(2, _cluster.Partition().Leader);

        if (isAutomatic)
            _cluster.Pass(100);
        else
            Assert.Equal(ErrorCode.None, _cluster.Elect(isUnclean: false));

        Assert.Equal(1, _cluster.Partition().Leader);
    }

    /// <summary>Restarts a broker with two directories, neither of which has its replica.</summary>
    private void ReplaceDisk(int broker)
    {
        Uuid[] directories = [new(8, (ulong)broker), new(9, (ulong)broker)];
        _cluster.Kill(broker);
        _cluster.Start(broker, it => it.LogDirs = [.. directories, PartitionImage.UnassignedDirectory]);
        _cluster.ReportLost(broker);
        _cluster.Report(broker, directories[0]);
    }

    private void KillInTurn(params int[] brokers)
    {
        foreach (var broker in brokers)
            _cluster.Kill(broker);
    }
}
