using Millrace.Core.Controller;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Unit.Core.Controller.Brokers;

/// <summary>Registration, sessions, fencing and controlled shutdown.</summary>
public sealed class BrokerLifecycleTests
{
    private readonly TestCluster _cluster = TestCluster.Of(3);

    public BrokerLifecycleTests() => _cluster.Assign(1, 2, 3);

    [Fact]
    public void ABrokerIsFencedUntilItHasAppliedItsRegistration()
    {
        var epoch = _cluster.Register(_cluster.Registration(4)).BrokerEpoch;

        Assert.IsType<RegisterBrokerRecord>(_cluster.Log[(int)epoch]);
        Assert.True(_cluster.Heartbeat(4, it => it.CurrentMetadataOffset = epoch - 1).IsFenced);
        Assert.True(_cluster.Heartbeat(4, it => it.WantFence = true).IsFenced);
        Assert.False(_cluster.Heartbeat(4).IsFenced);
    }

    [Theory]
    [InlineData("cluster", ErrorCode.InconsistentClusterId)]
    [InlineData("directory", ErrorCode.DuplicateBrokerRegistration)]
    [InlineData("address", ErrorCode.DuplicateBrokerRegistration)]
    [InlineData("feature", ErrorCode.UnsupportedVersion)]
    [InlineData("listener", ErrorCode.InvalidRegistration)]
    public void AForeignOrDuplicateNodeIsRefusedAndChangesNothing(string difference, ErrorCode expected)
    {
        var request = _cluster.Registration(1);
        request.ClusterId += difference == "cluster" ? "2" : "";
        request.Listeners[0].Host += difference == "address" ? "2" : "";
        if (difference == "directory")
            request.LogDirs = [new Uuid(8, 8)];
        if (difference == "feature")
            request.Features.Add(new() { Name = FeaturesImage.MetadataVersion, MaxSupportedVersion = 8 });
        if (difference == "listener")
            request.Listeners.Clear();
        var length = _cluster.Log.Count;

        Assert.Equal(expected, _cluster.Register(request).ErrorCode);
        Assert.Equal(length, _cluster.Log.Count);
    }

    [Fact]
    public void ARestartedBrokerGetsInAtOnceAndGivesUpItsPartitions()
    {
        var former = _cluster.Epoch(1);
        var request = _cluster.Registration(1);

        var epoch = _cluster.Register(request).BrokerEpoch;

        Assert.True(epoch > former);
        Assert.Equal(epoch, _cluster.Register(request).BrokerEpoch);
        Assert.Equal("leader 2 replicas 123 isr 23", _cluster.State());
        Assert.Equal(ErrorCode.StaleBrokerEpoch, _cluster.Heartbeat(1, it => it.BrokerEpoch = former).ErrorCode);
    }

    [Fact]
    public void ASilentBrokerIsFencedWhenItsSessionEnds()
    {
        _cluster.Running.Remove(1);

        _cluster.Pass(2900);
        Assert.Equal("leader 1 replicas 123 isr 123", _cluster.State());
        _cluster.Pass(100);

        Assert.Equal("leader 2 replicas 123 isr 23", _cluster.State());
        Assert.Equal(1, _cluster.Partition().LeaderEpoch.Value);
    }

    [Fact]
    public void BrokersThatExpireTogetherDoNotElectEachOther()
    {
        _cluster.Pass(100);
        _cluster.Kill(1, 2);

        Assert.Equal("leader 3 replicas 123 isr 3 elr 12", _cluster.State());
        Assert.Equal(1, _cluster.Partition().LeaderEpoch.Value);
    }

    [Fact]
    public void APausedControllerFencesNobody()
    {
        _cluster.Now += 60_000;

        Assert.Equal(0, _cluster.Tick());
    }

    [Fact]
    public void ANewControllerGivesItsSilentPredecessorOnlyAShortSession()
    {
        _cluster.Running.Remove(1);
        _cluster.FailOver(former: 1);

        _cluster.Pass(1000);

        Assert.Equal([2, 3], _cluster.Image.Brokers.Unfenced);
    }

    [Fact]
    public void AStoppingBrokerMayGoWhenAllKnowTheNewLeaders()
    {
        Assert.False(_cluster.Heartbeat(1, it => it.WantShutDown = true).ShouldShutDown);
        Assert.Equal("leader 2 replicas 123 isr 23", _cluster.State());
        Assert.Equal(ErrorCode.IneligibleReplica, _cluster.AlterIsr([1, 2, 3]));
        _cluster.Heartbeat(2);
        Assert.False(_cluster.Heartbeat(1, it => it.WantShutDown = true).ShouldShutDown);
        _cluster.Heartbeat(3);

        var response = _cluster.Heartbeat(1, it => it.WantShutDown = true);

        Assert.True(response is { ShouldShutDown: true, IsFenced: true });
    }

    [Fact]
    public void AStoppingLeaderWithoutASuccessorLeadsUntilItHasOne()
    {
        _cluster.AlterIsr([1]);
        _cluster.Heartbeat(1, it => it.WantShutDown = true);
        Assert.Equal("leader 1 replicas 123 isr 1 elr 23", _cluster.State());

        Assert.Equal(ErrorCode.NewLeaderElected, _cluster.AlterIsr([1, 3]));
        Assert.Equal("leader 3 replicas 123 isr 3 elr 12", _cluster.State());
    }

    [Fact]
    public void AnUnregisteredBrokerLosesItsPartitionsAndItsId()
    {
        _cluster.Decide((core, records) => core.UnregisterBroker(new() { BrokerId = 1 }, records));

        Assert.Equal("leader 2 replicas 123 isr 23", _cluster.State());
        Assert.Equal(ErrorCode.BrokerIdNotRegistered, _cluster.Heartbeat(1).ErrorCode);
    }

    [Fact]
    public void EachBrokerGetsItsOwnProducerIds()
    {
        Assert.Equal((ErrorCode.None, 0, 1000), Allocate(2, _cluster.Epoch(2)));
        Assert.Equal((ErrorCode.StaleBrokerEpoch, 0, 0), Allocate(3, _cluster.Epoch(2)));
        _cluster.FailOver();
        Assert.Equal((ErrorCode.None, 1000, 1000), Allocate(3, _cluster.Epoch(3)));

        (ErrorCode, long, int) Allocate(int broker, long epoch)
        {
            var request = new AllocateProducerIdsRequest { BrokerId = broker, BrokerEpoch = epoch };
            var response = _cluster.Decide((core, records) => core.AllocateProducerIds(request, records));
            return (response.ErrorCode, response.ProducerIdStart, response.ProducerIdLen);
        }
    }

    [Theory]
    [InlineData("3", "leader.replication.throttled.rate", "1000", ErrorCode.None)]
    [InlineData("4", "leader.replication.throttled.rate", "1000", ErrorCode.BrokerIdNotRegistered)]
    [InlineData("3", "min.insync.replicas", "1", ErrorCode.InvalidConfig)]
    [InlineData("", "min.insync.replicas", null, ErrorCode.InvalidConfig)]
    public void AnyRegisteredBrokerCanBeConfiguredExceptForItsMinimumIsr(
        string broker, string name, string? value, ErrorCode expected) =>
        Assert.Equal(expected, _cluster.Configure(ConfigResource.Broker, broker, name, value));
}
