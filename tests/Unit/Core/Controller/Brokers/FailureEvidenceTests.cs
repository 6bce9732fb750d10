using Millrace.Core.Model;

namespace Millrace.Unit.Core.Controller.Brokers;

/// <summary>What the controller does about the signs of a crash, and about brokers that report a stall.</summary>
public sealed class FailureEvidenceTests
{
    private readonly TestCluster _cluster = TestCluster.Of(3);
    private readonly Dictionary<int, Responsiveness> _reported = [];

    public FailureEvidenceTests()
    {
        _cluster.OnHeartbeat = request =>
            request.Responsiveness = (sbyte)_reported.GetValueOrDefault(request.BrokerId);
        _cluster.Assign(1, 2, 3);
    }

    [Fact]
    public void BrokersThatCrashTogetherLeaveTheIsrTogetherAndStayEligible()
    {
        _cluster.Running.ExceptWith([1, 2]);
        _cluster.Core.SuspectCrash(1, _cluster.Epoch(1), _cluster.Now);
        _cluster.Now += 40;
        _cluster.Core.SuspectCrash(2, _cluster.Epoch(2), _cluster.Now);
        _cluster.Now += 20;
        Assert.Equal(0, _cluster.Tick());

        _cluster.Pass(100);
        Assert.Equal("leader 3 replicas 123 isr 3 elr 12", _cluster.State());
    }

    [Fact]
    public void AHeartbeatOrANewerEpochEndsASuspicion()
    {
        _cluster.Running.Remove(2);
        _cluster.Core.SuspectCrash(1, _cluster.Epoch(1), _cluster.Now);
        _cluster.Core.SuspectCrash(2, _cluster.Epoch(2) - 1, _cluster.Now);
        _cluster.Pass(500);

        Assert.Equal([1, 2, 3], _cluster.Image.Brokers.Unfenced);
    }

    [Fact]
    public void AStalledBrokerIsFencedUntilItHasRecovered()
    {
        Report(1, Responsiveness.Stalled);
        Assert.Equal("leader 2 replicas 123 isr 23", _cluster.State());
        Assert.Equal([2, 3], _cluster.Image.Brokers.Unfenced);

        Report(1, Responsiveness.Recovering);
        Assert.Equal([2, 3], _cluster.Image.Brokers.Unfenced);
        Report(1, Responsiveness.Slow);
        Assert.Equal([1, 2, 3], _cluster.Image.Brokers.Unfenced);
    }

    [Fact]
    public void AStalledLeaderThatWritesNeedHandsOverAndStaysInSync()
    {
        Report(2, Responsiveness.Slow);
        Report(1, Responsiveness.Stalled);

        Assert.Equal("leader 3 replicas 123 isr 123", _cluster.State());
        Assert.Equal([1, 2, 3], _cluster.Image.Brokers.Unfenced);
    }

    [Fact]
    public void ASilentBrokerIsNoSuccessor()
    {
        _cluster.Running.ExceptWith([2, 3]);
        _cluster.Pass(1500);
        Report(1, Responsiveness.Stalled);

        Assert.Equal("leader 1 replicas 123 isr 123", _cluster.State());
    }

    [Fact]
    public void AFencedStalledBrokerReturnsForAPartitionWithoutALeader()
    {
        _cluster.Create("sole", partitions: 3, factor: 1);
        _cluster.Kill(1);
        _cluster.Running.Add(1);
        Report(1, Responsiveness.Stalled);

        Assert.All(_cluster.Image.Find("sole")!.Partitions, partition => Assert.True(partition.HasLeader));
    }

    private void Report(int broker, Responsiveness responsiveness)
    {
        _reported[broker] = responsiveness;
        _cluster.Pass(200);
    }
}
