using Millrace.Broker.Io;
using Millrace.Core.Controller;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Shared.Simulated;
using Millrace.Unit.Broker.Cluster.Quorum;
using Millrace.Unit.Core.Log;

namespace Millrace.Unit.Broker.Replication;

/// <summary>Brokers with two data directories: partition 0 is in the first of each, and partition 1 in the second.
/// </summary>
public sealed class DirectoryFailureTests
{
    [Fact]
    public void AFailedDirectoryMovesOnlyItsOwnPartitions()
    {
        var topic = Topic([1, 2, 3]);
        topic[1].Second!.Value.Disk.FailFlushes = true;

        Assert.NotEqual(ErrorCode.None, Produce(topic, 1));
        topic.Cluster.Run(1000);

        var partitions = topic.Cluster.Ask<MetadataResponse>(
            topic[3], ApiKey.Metadata, new MetadataRequest { Topics = null }).Topics[0].Partitions;
        Assert.Equal([1, 2], partitions.Select(it => it.LeaderId));
        Assert.Equal([[1, 2, 3], [2, 3]], partitions.Select(it => it.IsrNodes));
        Assert.Equal([[], [1]], partitions.Select(it => it.OfflineReplicas));
        Assert.Equal(ErrorCode.None, Produce(topic, 2));
        topic.Produce(1, "first directory");

        topic[1].Kill();
        topic.Restart(1);
        AwaitInSync(topic, 1);
    }

    [Fact]
    public void AFollowerWhoseDirectoryFailsLeavesTheIsrWithoutWaitingForTheLagLimit()
    {
        var topic = Topic([1, 2, 3]);
        topic[3].Second!.Value.Disk.FailWrites = true;
        var start = topic.Cluster.Now;

        Assert.Equal(ErrorCode.None, Produce(topic, 1));

        Assert.True(topic.Cluster.Now < start + (ReplicatedTopic.LagMs / 2));
        Assert.Equal([1, 2], Second(topic).Isr);
    }

    [Fact]
    public void TheOnlyReplicaDoesNotLeadUntilItsDirectoryReturnsOrIsGivenUp()
    {
        var topic = Topic([1]);
        topic[1].IsSecondAbsent = true;
        Restart(topic, 1);
        Assert.Equal([1, PartitionImage.NoLeader], [topic.Image(2).Leader, Second(topic).Leader]);
        Assert.Equal(ErrorCode.KafkaStorageError, Produce(topic, 1));

        topic[1].IsSecondAbsent = false;
        Restart(topic, 1);
        Assert.Equal(ErrorCode.None, Produce(topic, 1));
        Assert.Equal(2, End(topic, 1));

        Replace(topic[1]);
        Restart(topic, 1);
        Assert.Equal(ErrorCode.None, Produce(topic, 1));
        Assert.Equal(1, End(topic, 1));
        Assert.Equal(topic[1].Second!.Value.Id, Second(topic).DirectoryOf(1));
    }

    [Fact]
    public void AReplacedDirectoryIsCopiedAgainAndDoesNotLeadBefore()
    {
        var topic = Topic([1, 2]);
        topic[2].Kill();
        topic.AwaitIsr(1, 1);
        Replace(topic[1]);
        topic[1].Kill();
        topic[2].IsSecondAbsent = true;
        topic[2].Start();
        topic.Restart(1);
        topic.Cluster.Run(3000);
        Assert.Equal([true, false], [topic.Image(3).HasLeader, Second(topic).HasLeader]);

        topic[2].IsSecondAbsent = false;
        Restart(topic, 2);

        AwaitInSync(topic, 1);
        Assert.Equal((2, 1), (Second(topic).Leader, End(topic, 1)));
        Assert.True(topic[1].Second!.Value.Disk.Exists("t-1"));
    }

    [Fact]
    public void AMemberThatLosesTheDirectoryWithTheMetadataKeepsTheReplicasInTheOther()
    {
        var topic = Topic([1]);
        var clusterId = topic[1].ClusterId;
        topic[1].Removed!.Add(topic.Image(1).DirectoryOf(1));
        topic[1].Wipe();
        topic[1].ClusterId = clusterId;
        Restart(topic, 1);

        Assert.Equal(ErrorCode.None, Produce(topic, 1));
        Assert.Equal(2, End(topic, 1));
    }

    [Fact]
    public void AnOutdatedCopyOfADirectoryMakesNoOtherReplicaDropCommittedRecords()
    {
        var topic = Topic([1, 2]);
        var copy = topic[1].Second!.Value.Disk.Crash();
        Restart(topic, 1);
        AwaitInSync(topic, 1);
        Assert.Equal(ErrorCode.None, Produce(topic, Second(topic).Leader));
        topic[2].IsSecondAbsent = true;
        Restart(topic, 2);
        Assert.Equal([1], Second(topic).Isr);

        topic[1].Second = (topic[1].Second!.Value.Id, copy);
        Restart(topic, 1);
        Assert.False(Second(topic).HasLeader);

        topic[2].IsSecondAbsent = false;
        Restart(topic, 2);
        AwaitInSync(topic, 1);
        Assert.Equal(2, End(topic, 1));
        Restart(topic, 1);
        Assert.Single(
            topic.Cluster.Nodes.SelectMany(node => node.Log),
            line => line.Contains("/data2 is an outdated copy", StringComparison.Ordinal));
    }

    /// <summary>Partition 1 has one record.</summary>
    private static ReplicatedTopic Topic(int[] replicas)
    {
        var topic = new ReplicatedTopic(
            node => (node.Second, node.Removed) = ((Randomness.Machine.NewUuid(), new SimDisk()), []), replicas, 2,
            "min.insync.replicas=2");
        Assert.Equal(ErrorCode.None, Produce(topic, 1));
        return topic;
    }

    private static void Replace(SimMember node)
    {
        node.Removed!.Add(node.Second!.Value.Id);
        node.Second = (Randomness.Machine.NewUuid(), new SimDisk());
    }

    private static void Restart(ReplicatedTopic topic, int node)
    {
        topic[node].Kill();
        topic.Restart(node);
        topic.Cluster.Run(500);
    }

    private static void AwaitInSync(ReplicatedTopic topic, int node)
    {
        topic.Cluster.RunUntil(() => Second(topic).Isr.Contains(node));
        Assert.Equal(End(topic, Second(topic).Leader), End(topic, node));
    }

    private static PartitionImage Second(ReplicatedTopic topic) => topic[3].Image.Find(topic.Id)!.Partitions[1];

    private static long End(ReplicatedTopic topic, int node) =>
        topic[node].Parts.Topics.Find(ReplicatedTopic.Name, 1)!.Log.LogEndOffset.Value;

    private static ErrorCode Produce(ReplicatedTopic topic, int node) =>
        topic.Await(topic.BeginProduce(node, LogFixture.Batch(["v"]), partition: 1)).ErrorCode;
}
