using System.Text;
using Millrace.Base;
using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Shared.Simulated;

namespace Millrace.Unit.Broker.Cluster.Quorum;

/// <summary>Directories that return from a backup or are lost. Node 1 is the only controller, 2 and 3 are brokers.
/// </summary>
public sealed class RestoreTests
{
    private readonly SimCluster _cluster = new();

    public RestoreTests()
    {
        _cluster[1].Settings["process.roles"] = "controller";
        foreach (var node in _cluster.Nodes)
            node.Settings["transaction.state.log.replication.factor"] = "1";
        Serve(1, 2, 3);
        Create("early");
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public void ARestoredControllerGetsTheBrokersMetadata(bool withEtcd, bool doBrokersRun)
    {
        var backup = Backup();
        Create("later");
        var used = Counters();
        Stop(doBrokersRun ? [1] : [1, 2, 3]);
        _cluster[2].IsFrozen = _cluster[3].IsFrozen = doBrokersRun;
        Restore(backup, withEtcd, 1);

        // Each start raises the epoch and the end of the restored log, until they pass those of the brokers.
        for (var start = 0; start < 20; start++)
        {
            _cluster[1].Start(1);
            _cluster.Run(500);
            Stop(1);
        }

        _cluster[2].IsFrozen = _cluster[3].IsFrozen = false;
        RunUntil(() => _cluster[1].IsReady && _cluster[1].Image.Find("later") is not null, 1, 2, 3);
        Serve(1, 2, 3);

        Assert.All(_cluster.Nodes, node => Assert.Equal(["early", "later"], Topics(node)));
        AssertAbove(used);
    }

    [Fact]
    public void NothingIsGivenOutTwiceWhenEveryNodeIsRestored()
    {
        var backup = Backup();
        for (var round = 0; round < 3; round++)
        {
            for (var restart = 0; restart < 3; restart++)
            {
                Stop(1, 2, 3);
                Serve(1, 2, 3);
            }

            var used = Counters();
            Stop(1, 2, 3);
            Restore(backup, withEtcd: false, 1, 2, 3);
            Serve(1, 2, 3);

            AssertAbove(used);
        }
    }

    [Fact]
    public void NothingIsGivenOutTwiceWhenEveryNodeReturnsFromBeforeOtherRebuilds()
    {
        var backup = Backup();
        for (var rebuild = 0; rebuild < 3; rebuild++)
        {
            Stop(1, 2, 3);
            _cluster.Store.Wipe();
            Serve(1, 2, 3);
            _cluster.Run(3000);
        }

        var used = Counters();
        Stop(1, 2, 3);
        Restore(backup, withEtcd: false, 1, 2, 3);
        Serve(1, 2, 3);

        AssertAbove(used);
    }

    [Fact]
    public void ARebuildSkipsTheEpochsOfLogsThatAreNewerThanTheMetadataAndTheClock()
    {
        const int Written = 1_000_000_000;
        Stop(1, 2, 3);
        var disk = _cluster[3].Disk;
        disk.CreateDirectory("early-0");
        disk.SetContent("early-0/leader-epoch-checkpoint", Encoding.ASCII.GetBytes($"0\n1\n{Written} 0\n"));
        disk.FlushDirectory("");
        _cluster.Store.Wipe();

        Serve(1, 2, 3);

        Assert.True(Counters().LeaderEpoch > Written);
    }

    [Fact]
    public void ProducerIdsAreNewEvenIfNoNodeCanTellThatItWasRestored()
    {
        var backup = Backup();
        var used = Counters().ProducerId;
        Stop(1, 2, 3);
        Restore(backup, withEtcd: true, 1, 2, 3);
        Serve(1, 2, 3);

        Assert.True(Counters().ProducerId > used);
    }

    [Fact]
    public void ARestoredSingleNodeGivesOutNewProducerIds()
    {
        var single = new SimCluster();
        var node = single[1];
        node.StartAlone();
        node.Kill();
        var backup = node.Disk.Crash();
        var ids = new List<long>();
        for (var round = 0; round < 2; round++)
        {
            node.Disk = backup.Crash();
            node.StartAlone();
            ids.Add(single.Ask<InitProducerIdResponse>(node, ApiKey.InitProducerId, Init(null)).ProducerId);
            single.Run(100);
            node.Kill();
        }

        Assert.True(ids[0] >= 0 && ids[1] > ids[0]);
    }

    [Fact]
    public void ATransactionalIdGetsAnotherProducerIdOnACopyOfASingleNode()
    {
        var single = new SimCluster();
        var node = single[1];
        node.Fingerprint = "original";
        var first = InOneRun();
        var backup = node.Disk.Crash();
        var forgotten = InOneRun();
        node.Disk = backup;
        node.Fingerprint = "copy";
        node.StartAlone();
        node.Kill();

        var restored = InOneRun();

        Assert.Equal((first.Id, first.Epoch + 1), forgotten);
        Assert.True(restored.Id > forgotten.Id);
        Assert.Equal((restored.Id, restored.Epoch + 1), InOneRun());

        (long Id, int Epoch) InOneRun()
        {
            node.StartAlone();
            var given = Transactional(single, node);
            node.Kill();
            return given;
        }
    }

    [Fact]
    public void ATransactionalIdGetsAnotherProducerIdAfterARebuild()
    {
        Transactional();
        var backup = Backup();
        var forgotten = Transactional();
        Stop(1, 2, 3);
        Restore(backup, withEtcd: false, 1, 2, 3);
        Serve(1, 2, 3);

        var first = Transactional();

        Assert.True(first.Id > forgotten.Id);
        Assert.Equal((first.Id, first.Epoch + 1), Transactional());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ALostControllerIsRebuiltFromTheBrokers(bool startsFirst)
    {
        var clusterId = _cluster[2].ClusterId;
        Stop(1, 2, 3);
        _cluster[1].Wipe();
        _cluster.Store.Wipe();
        if (startsFirst)
            Serve(1);

        RunUntil(() => _cluster[2].IsReady, 1, 2, 3);
        Serve(1, 2, 3);

        Assert.All(_cluster.Nodes, node => Assert.Equal(["early"], Topics(node)));
        Assert.All(_cluster.Nodes, node => Assert.Equal(clusterId, node.Parts.Metadata.ClusterId));
    }

    [Fact]
    public void ARebuildWaitsForEveryBrokerUntilAnOperatorGivesItUp()
    {
        var backup = Backup();
        Create("later");
        Stop(1, 2, 3);
        Restore(backup, withEtcd: false, 1, 2);
        RunUntil(() => WaitsFor(1, "node 3 to start"), 1, 2);
        _cluster.Run(30_000);
        Assert.Contains("millrace cluster recover", _cluster[1].Member.NotReady, StringComparison.Ordinal);

        Assert.Equal([3], Recover(RecoveryAction.GiveUpMissing).Missing);
        Serve(1, 2);

        Assert.Equal(["early"], Topics(_cluster[1]));
        AssertObjects(3);
        Send(RecoveryAction.UseSource, 3);
        RunUntil(() => _cluster[3].IsReady, 1, 2, 3);
        Serve(1, 2, 3);
        Assert.All(_cluster.Nodes, node => Assert.Equal(["early", "later"], Topics(node)));
    }

    [Theory]
    [InlineData(1, 3, "other", "later")]
    [InlineData(3, 2, "later", "other")]
    public void OfTwoUsedHistoriesAnOperatorChoosesOneAndTheOtherIsKept(int source, int loser, string kept, string lost)
    {
        var backup = Backup();
        Create("later");
        Stop(1, 2, 3);
        Restore(backup, withEtcd: true, 1, 2);
        Serve(1, 2);
        Assert.Equal(ErrorCode.None, _cluster.Create(_cluster[2], "other", replicas: 1));
        _cluster[loser].Disk.CreateDirectory("early-0");
        _cluster[loser].Disk.SetContent("early-0/mark", [1]);
        _cluster[loser].Disk.FlushDirectory("");
        AssertObjects(3);

        Send(RecoveryAction.UseSource, source);
        RunUntil(() => _cluster[3].IsReady, 1, 2, 3);
        Serve(1, 2, 3);

        Assert.All(_cluster.Nodes, node => Assert.Equal(["early", kept], Topics(node)));
        var disk = _cluster[loser].Disk;
        Assert.Contains(disk.Paths, path => path.EndsWith("-stray/mark", StringComparison.Ordinal));
        Assert.Contains(
            disk.Paths.Where(path => path.StartsWith($"{MetadataFiles.Folder}/replaced-1/", StringComparison.Ordinal)),
            path => disk.Content(path).AsSpan().IndexOf(Encoding.ASCII.GetBytes(lost)) >= 0);
    }

    [Fact]
    public void ABrokerThatWasDecommissionedWhileItWasDownDoesNotRegisterAgain()
    {
        Stop(3);
        _cluster.RunUntil(() => !_cluster[2].Image.Brokers.IsActive(3));
        var response = _cluster.Ask<UnregisterBrokerResponse>(
            _cluster[2], ApiKey.UnregisterBroker, new UnregisterBrokerRequest { BrokerId = 3 });
        Assert.Equal(ErrorCode.None, response.ErrorCode);

        _cluster[3].Start(1);
        _cluster.RunUntil(() => _cluster[3] is { IsRunning: false } or { IsReady: true });

        Assert.Contains("was unregistered", _cluster[3].Failure, StringComparison.Ordinal);
        Assert.Null(_cluster[2].Image.Brokers.Find(3));
    }

    [Theory]
    [InlineData(RecoveryAction.ResetEtcd)]
    [InlineData(RecoveryAction.GiveUpMissing)]
    [InlineData(RecoveryAction.UseSource)]
    [InlineData((RecoveryAction)99)]
    public void AHealthyQuorumRefusesEveryAction(RecoveryAction action)
    {
        Assert.Equal(ErrorCode.InvalidRequest, Ask(action, 1).ErrorCode);
        _cluster.Run(3000);

        Assert.All(_cluster.Nodes, node => Assert.True(node.IsReady));
    }

    private static string[] Topics(SimMember node) => [.. node.Image.Topics.Names.Order(StringComparer.Ordinal)];

    private static InitProducerIdRequest Init(string? name) =>
        new() { TransactionalId = name, TransactionTimeoutMs = 60_000, ProducerId = -1, ProducerEpoch = -1 };

    private bool WaitsFor(int node, string what) =>
        _cluster[node].Member.NotReady?.Contains(what, StringComparison.Ordinal) == true;

    private void AssertObjects(int node)
    {
        RunUntil(() => WaitsFor(node, "an operator"), node);
        var waiting = Assert.Single(Recover(RecoveryAction.Inspect).Waiting);
        Assert.Equal((node, true), (waiting.Node, waiting.Objects));
        Assert.Equal(["early", "later"], waiting.FirstTopics.Select(topic => topic.Name));
        Assert.True(_cluster[2].IsReady);
    }

    private VoterReport Recover(RecoveryAction action)
    {
        var response = Ask(action, source: 0);
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        return VoterReport.FromJson(response.Recovery.Span)!;
    }

    private DescribeClusterResponse Ask(RecoveryAction action, int source)
    {
        var response = Send(action, source);
        _cluster.RunUntil(() => response() is not null);
        return response()!;
    }

    /// <summary>A voter that accepts a source may leave before it responds.</summary>
    private Func<DescribeClusterResponse?> Send(RecoveryAction action, int source) =>
        SimCluster.Begin<DescribeClusterResponse>(
            _cluster[1].ControllerApis!, _cluster[1].Loop, ApiKey.DescribeCluster,
            new DescribeClusterRequest { EndpointType = 2, RecoveryAction = (sbyte)action, RecoverySource = source });

    private (long Id, int Epoch) Transactional() => Transactional(_cluster, _cluster[2]);

    private static (long Id, int Epoch) Transactional(SimCluster cluster, SimMember broker)
    {
        var find = new FindCoordinatorRequest { KeyType = 1, CoordinatorKeys = ["payments"] };
        for (var attempt = 0; attempt < 100; attempt++)
        {
            cluster.Run(200);
            var found = cluster.Ask<FindCoordinatorResponse>(broker, ApiKey.FindCoordinator, find).Coordinators[0];
            if (found.ErrorCode == ErrorCode.None && cluster.Ask<InitProducerIdResponse>(
                cluster[found.NodeId], ApiKey.InitProducerId, Init("payments")) is { ErrorCode: ErrorCode.None } given)
                return (given.ProducerId, given.ProducerEpoch);
        }

        throw new InvalidOperationException("The transaction coordinator is not available.");
    }

    private void Create(string topic)
    {
        Assert.Equal(ErrorCode.None, _cluster.Create(_cluster[2], topic, replicas: 2));
        _cluster.Run(200);
    }

    private Used Counters()
    {
        var id = _cluster.Ask<InitProducerIdResponse>(_cluster[2], ApiKey.InitProducerId, Init(null)).ProducerId;
        var image = _cluster[2].Image;
        var partition = image.Find("early")!.Partitions[0];
        var leader = LeaderRecord.Of(_cluster.Store.Entries.Single(entry => entry.Key == QuorumKeys.Leader).Value);
        return new Used(
            id, partition.LeaderEpoch.Value, partition.PartitionEpoch, leader.Epoch.Value,
            [.. image.Brokers.Brokers.Values.Select(broker => broker.Epoch)]);
    }

    /// <summary>The margin shows that the first new epoch, too, is above the used ones.</summary>
    private void AssertAbove(Used used)
    {
        const int Margin = 5;
        var now = Counters();
        Assert.True(now.ProducerId > used.ProducerId);
        Assert.True(now.LeaderEpoch > used.LeaderEpoch + Margin);
        Assert.True(now.PartitionEpoch > used.PartitionEpoch + Margin);
        Assert.True(now.ControllerEpoch > used.ControllerEpoch + Margin);
        Assert.True(now.BrokerEpochs.Min() > used.BrokerEpochs.Max());
    }

    private ClusterBackup Backup() =>
        new(_cluster.Nodes.ConvertAll(node => node.Disk.Crash()), [.. _cluster.Store.Entries]);

    private void Restore(ClusterBackup backup, bool withEtcd, params int[] nodes)
    {
        _cluster.Store.Restore(withEtcd ? backup.Store : []);
        foreach (var id in nodes)
            _cluster[id].Disk = backup.Disks[id - 1].Crash();
    }

    private void Stop(params int[] nodes) => Array.ForEach(nodes, id => _cluster[id].Kill());

    private void Serve(params int[] nodes) => RunUntil(() => nodes.All(id => _cluster[id].IsReady), nodes);

    /// <summary>Starts the nodes, and again whenever one leaves in order to rejoin.</summary>
    private void RunUntil(Func<bool> condition, params int[] nodes) => _cluster.RunUntil(() =>
    {
        foreach (var node in nodes.Select(id => _cluster[id]).Where(node => !node.IsRunning))
        {
            Assert.True(node.Failure is null or Restarts.ToRejoin, node.Failure);
            node.Kill();
            node.Start(1);
        }

        return condition();
    });

    private sealed record ClusterBackup(List<SimDisk> Disks, List<StoreEntry> Store);

    private sealed record Used(
        long ProducerId, int LeaderEpoch, int PartitionEpoch, int ControllerEpoch, List<long> BrokerEpochs);
}
