using Millrace.Broker.Cluster.Quorum;
using Millrace.Protocol;

namespace Millrace.Unit.Broker.Cluster.Quorum;

/// <summary>Which data a cluster starts from, and which nodes it refuses.</summary>
public sealed class ClusterFormationTests
{
    private const string Id = "MkU3OEVBNTcwNTJENDM2Qk";

    private readonly SimCluster _cluster = new();

    [Fact]
    public void TheClusterIdIsTheOneThatAnyVoterWasGiven()
    {
        _cluster[3].Settings["cluster.id"] = Id;

        Assert.All(_cluster.Form().Nodes, node => Assert.Equal(Id, node.ClusterId));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void AnEmptyMajorityWaitsForASingleNodeAndItsData(int id)
    {
        var single = WithTopic(id, "orders");
        var (clusterId, topicId) = (single.ClusterId, single.Image.Find("orders")!.Id);
        var empty = _cluster.Nodes.FindAll(node => node != single);
        empty.ForEach(node => node.Start());
        _cluster.Run(30_000);
        Assert.Contains($"waiting for node {id} to start", empty[0].Member.NotReady, StringComparison.Ordinal);

        _cluster.Form().Run(100);

        Assert.All(_cluster.Nodes, node => Assert.Equal(
            (clusterId, topicId, id),
            (node.ClusterId, node.Image.Find("orders")!.Id, node.Image.Find("orders")!.Partitions[0].Leader)));
    }

    /// <summary>The founder is killed after each step of the formation in turn.</summary>
    [Fact]
    public void AFounderThatCrashesKeepsItsData()
    {
        for (var afterMs = 0; afterMs < 700; afterMs += 30)
        {
            var cluster = new SimCluster();
            cluster[1].StartAlone();
            cluster.Create(cluster[1], "orders");
            cluster[1].Kill();
            cluster.Nodes.ForEach(node => node.Start());
            cluster.Run(afterMs);
            cluster[1].Kill();

            Assert.NotNull(cluster.Form()[2].Image.Find("orders"));
        }
    }

    [Theory]
    [InlineData(null, "belongs to cluster")]
    [InlineData(Id, "was formed without the data of node")]
    public void OfTwoSingleNodesOneIsRefusedAndStillRunsAlone(string? sharedId, string message)
    {
        (_cluster[1].ClusterId, _cluster[2].ClusterId) = (sharedId, sharedId);
        WithTopic(1, "a").Start();
        _cluster[3].Start();
        _cluster.RunUntil(() => _cluster[1].IsReady);

        AssertRefused(WithTopic(2, "b"), message);

        _cluster[2].Kill();
        _cluster[2].StartAlone();
        Assert.Equal(["b"], _cluster[2].Image.Topics.Names);
        Assert.Equal(["a"], _cluster[1].Image.Topics.Names);
    }

    [Fact]
    public void OtherVotersAndADuplicateNodeIdAreRefusedAndTheClusterIsUnharmed()
    {
        var epochs = _cluster.Form()[1].Image.Brokers.Brokers.Values.Select(it => it.Epoch).ToList();

        AssertRefused(Added(4), "names the nodes 1,2,4, but the voters of cluster", 1, 2, 4);
        AssertRefused(Added(2), "Another running node has node.id 2");

        Assert.All(_cluster.Nodes[..3], node => Assert.True(node.IsReady));
        Assert.Equal(epochs, _cluster[1].Image.Brokers.Brokers.Values.Select(it => it.Epoch));
    }

    [Fact]
    public void AMembersDirectoryDoesNotStartAsASingleNode()
    {
        _cluster.Form()[2].Kill();

        var refusal = Assert.Throws<IOException>(_cluster[2].StartAlone);

        Assert.Contains("quorum.voters=1@node1:9093,2@node2:9093", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void ALostStoreIsRebuiltFromTheNewestCopy()
    {
        _cluster.Form()[1].Kill();
        _cluster[2].Kill();
        Assert.Equal(ErrorCode.None, _cluster.Create(_cluster[3], "newest", replicas: 1));

        _cluster.Store.Wipe();
        _cluster.RunUntil(() => !_cluster[3].IsRunning);
        Assert.Equal(Restarts.ToRejoin, _cluster[3].Failure);
        _cluster[3].Kill();
        _cluster[1].Start();
        _cluster[2].Start();
        _cluster.Run(20_000);
        Assert.DoesNotContain(_cluster.Store.Entries, entry => entry.Key == QuorumKeys.Cluster);

        Assert.All(_cluster.Form().Nodes, node => Assert.Equal(["newest"], node.Image.Topics.Names));
    }

    [Fact]
    public void PartitionsWithoutMetadataAreNotGivenUp()
    {
        _cluster[1].Disk.CreateDirectory("orders-0");

        AssertRefused(_cluster[1], "has partitions but no metadata");
    }

    private SimMember Added(int id)
    {
        _cluster.Nodes.Add(new SimMember(_cluster, id) { Host = "other" });
        return _cluster.Nodes[^1];
    }

    private void AssertRefused(SimMember node, string message, params int[] voters)
    {
        node.Start(voters);
        _cluster.RunUntil(() => !node.IsRunning || node.IsReady);
        Assert.Contains(message, node.Failure, StringComparison.Ordinal);
    }

    private SimMember WithTopic(int id, string topic)
    {
        var node = _cluster[id];
        node.StartAlone();
        Assert.Equal(ErrorCode.None, _cluster.Create(node, topic));
        node.Kill();
        return node;
    }
}
