using Millrace.Core.Log;
using Millrace.Protocol;
using Millrace.Shared.Simulated;
using Millrace.Unit.Core.Log;

namespace Millrace.Unit.Broker.Replication;

/// <summary>Replicas whose disk fails, fills up, or damages or loses records.</summary>
public sealed class RepairTests
{
    private readonly ReplicatedTopic _topic = new();

    public RepairTests()
    {
        _topic.Produce(1, "a", "b", "c");
        _topic.AwaitCheckpoints();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void ALeaderThatCannotWriteGivesUpThePartition(bool isFull)
    {
        var disk = _topic[1].Disk;
        disk.Before = (_, path) => (disk.IsFull, disk.FailWrites) =
            path == ReplicatedTopic.FirstSegment ? (isFull, !isFull) : (false, false);

        var failed = _topic.Await(_topic.BeginProduce(1, LogFixture.Batch(["lost"])));

        Assert.Equal(ErrorCode.KafkaStorageError, failed.ErrorCode);
        Assert.InRange(_topic.Cluster.RunUntil(() => _topic.Replica(2).IsLeader), 0, 300);
        var written = _topic.BeginProduce(2, LogFixture.Batch(["d"]));
        Assert.InRange(_topic.Cluster.RunUntil(() => written() is not null), 0, 500);
        Assert.Equal(3, _topic.Await(written).BaseOffset);
    }

    [Fact]
    public void AFollowerThatCannotWriteLeavesTheIsrAtOnceAndReturnsWhenItCan()
    {
        _topic[3].Disk.Before = (_, path) => _topic[3].Disk.IsFull = path == ReplicatedTopic.FirstSegment;

        var written = _topic.BeginProduce(1, LogFixture.Batch(["d"]));

        Assert.InRange(_topic.Cluster.RunUntil(() => written() is not null), 0, 300);
        (_topic[3].Disk.Before, _topic[3].Disk.IsFull) = (null, false);
        _topic.AwaitRecords("0:a 1:b 2:c 3:d");
    }

    [Theory]
    [InlineData(66)] // a record
    [InlineData(12)] // the leader epoch, which no checksum covers
    public void ADamagedBatchIsNeverServedAndIsRepairedInPlace(int position)
    {
        var size = LogFixture.Batch(["a"]).Length;
        RestartWith3AsLeader(disk => disk.Flip(ReplicatedTopic.FirstSegment, size + position, 0));
        _topic.Cluster.Form();
        _topic.AwaitIsr(3, 1, 2, 3);

        Assert.Equal(ErrorCode.KafkaStorageError, _topic.Fetch(3, 1).Responses[0].Partitions[0].ErrorCode);

        _topic.AwaitRecords("0:a 1:b 2:c");
        Assert.Equal((0, true), (_topic.Replica(3).Log.Truncations, _topic.Replica(3).IsLeader));
        Assert.Contains(
            _topic[3].Log, it => it.StartsWith("t-0: offsets 1 to 1 were repaired", StringComparison.Ordinal));
    }

    [Fact]
    public void AWrongEpochFileIsRepairedByFetchingAgain()
    {
        _topic[3].Kill();
        _topic[3].Disk.SetContent("t-0/leader-epoch-checkpoint", "0\n2\n0 0\n8 1\n"u8.ToArray());
        _topic.Restart(3);

        Assert.Equal("0:a ?", _topic.Records(3));

        _topic.AwaitRecords("0:a 1:b 2:c");
        Assert.Equal(0, _topic.Replica(3).Log.LatestEpoch.Value);
    }

    [Fact]
    public void ALeaderWithASegmentMissingStepsDownAndIsRefilled()
    {
        foreach (var value in (string[])["d", "e", "f"])
        {
            _topic.Cluster.Nodes.ForEach(node => _topic.Replica(node.Id).Log.Roll(node.Loop.Now));
            _topic.Produce(1, value);
        }

        _topic.AwaitCheckpoints();
        RestartWith3AsLeader(disk => disk.Delete("t-0/00000000000000000003.log"));
        _topic.Cluster.Form();
        _topic.AwaitIsr(3, 1, 2, 3);
        Assert.True(_topic.Replica(3).IsLeader);

        Assert.Equal("0:a 1:b 2:c ?", _topic.Records(3));

        _topic.AwaitRecords("0:a 1:b 2:c 3:d 4:e 5:f");
        Assert.False(_topic.Replica(3).IsLeader);
    }

    [Fact]
    public void AReplicaThatLostItsFolderLeavesThePartitionOfflineUntilAWholeOneReturns()
    {
        RestartWith3AsLeader(disk => disk.DeleteDirectory("t-0"));

        Assert.Equal(ErrorCode.NotLeaderOrFollower, _topic.Latest(3).ErrorCode);
        _topic.Cluster.RunUntil(() => _topic.Image(3).Leader == -1);

        _topic.Cluster.Form();
        _topic.AwaitRecords("0:a 1:b 2:c");
        Assert.All([1, 2], node => Assert.Equal(0, _topic.Replica(node).Log.Truncations));
    }

    [Fact]
    public void ALeaderThatLostRecordsWithoutTraceStepsDownWhenAWholeReplicaFetches()
    {
        RestartWith3AsLeader(disk =>
        {
            disk.DeleteDirectory("t-0");
            disk.Delete(LogCheckpoints.RecoveryPointPath);
        });
        Assert.True(_topic.Replica(3).IsLeader);

        _topic.Restart(2);
        _topic.Cluster.Run(1000);
        _topic.Restart(1);

        _topic.AwaitRecords("0:a 1:b 2:c");
    }

    [Fact]
    public void AHalfRefilledReplicaStaysIncompleteThroughACrash()
    {
        _topic[3].Kill();
        _topic[3].Disk.SetContent(ReplicatedTopic.FirstSegment, []);
        _topic[3].IsCutOff = true;
        _topic.Restart(3);
        _topic.Cluster.RunUntil(() => _topic.Replica(3).Log.Truncations == 1);
        _topic.Cluster.Run(1500);
        _topic[3].Kill();
        _topic.Restart(3);

        Assert.True(_topic.Replica(3).Log.IsIncomplete);

        _topic[3].IsCutOff = false;
        _topic.AwaitRecords("0:a 1:b 2:c");
        Assert.False(_topic.Replica(3).Log.IsIncomplete);
    }

    /// <summary>Stops the nodes in turn, so that 2 and 3 may lead. Changes the disk of 3 and starts it alone.</summary>
    private void RestartWith3AsLeader(Action<SimDisk> change)
    {
        _topic[1].Kill();
        _topic.AwaitIsr(3, 2, 3);
        _topic[2].Kill();
        _topic.AwaitIsr(3, 3);
        _topic[3].Stop(); // After a crash it would not lead alone.
        change(_topic[3].Disk);
        _topic.Restart(3);
    }
}
