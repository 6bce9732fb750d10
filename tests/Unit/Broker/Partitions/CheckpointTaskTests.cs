using Millrace.Broker.Partitions;
using Millrace.Broker.Partitions.Tasks;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol.Wire;
using Millrace.Unit.Core.Log;

namespace Millrace.Unit.Broker.Partitions;

/// <summary>What is noted of the partitions, and which are looked at.</summary>
public sealed class CheckpointTaskTests
{
    private const long Second = 1_000;

    private readonly PartitionFixture _fixture = new();
    private readonly CheckpointTask _task;
    private Action<string> _tell = Assert.Fail;

    public CheckpointTaskTests()
    {
        _task = new CheckpointTask(
            _fixture.Topics, () => Offset.None, new LogCheckpoints(_fixture.Disk), _fixture.Loop,
            notice => _tell(notice.Text));
        _task.Start();
    }

    [Fact]
    public void WhatIsAppendedIsFlushedAndNotedInTheEnd()
    {
        _fixture.Append();
        Pass(15 * Second);

        Assert.Equal(new Offset(1), NotedPoint());
        Assert.Equal(new Offset(1), _fixture.Partition.Log.FlushedOffset);
    }

    [Fact]
    public void APartitionThatHasSettledIsNotLookedAt()
    {
        _fixture.Append();
        Pass(15 * Second);
        _fixture.Partition.Log.AdvanceLogStartOffset(new Offset(1)); // nobody says so

        Pass(15 * Second);

        Assert.NotEqual(new Offset(1), NotedStart());
    }

    [Fact]
    public void AChangeAfterItHasSettledIsNoted()
    {
        _fixture.Append();
        Pass(15 * Second);

        _fixture.Partition.DeleteRecords(new Offset(1));
        Pass(2 * Second);

        Assert.Equal(new Offset(1), NotedStart());
    }

    [Fact]
    public void ADeletedTopicIsLetGo()
    {
        _fixture.Append();
        _fixture.Topics.Remove(_fixture.Topics.Find("orders")!);

        Pass(15 * Second);

        Assert.Equal(Offset.None, NotedPoint());
    }

    [Fact]
    public void AFullDiskIsToldOnceAndThatThereIsRoomAgain()
    {
        List<string> told = [];
        _tell = told.Add;
        _fixture.Append();
        _fixture.Disk.IsFull = true;
        Pass(15 * Second);
        Assert.StartsWith("The checkpoint files can't be written: ", told[0], StringComparison.Ordinal);
        Assert.StartsWith("orders-0 can't be checkpointed: ", told[1], StringComparison.Ordinal);
        Assert.Equal(2, told.Count);

        _fixture.Disk.IsFull = false;
        Pass(15 * Second);

        Assert.Equal(
            ["The checkpoint files are written again.", "orders-0 is checkpointed again."], told[2..]);
    }

    [Fact]
    public void AmongManyChangedLogsOnlyALargeChangeGetsASnapshot()
    {
        var partitions = Enumerable.Range(0, 250).Select(NewPartition).ToArray();
        _fixture.Topics.Set(PartitionFixture.Topic("many", new Uuid(2, 2), partitions));
        foreach (var partition in partitions)
        {
            var value = new string('v', partition == partitions[7] ? 20_000 : 1);
            partition.Append(LogFixture.Batch([value]), AppendOrigin.Client, _fixture.Loop.Now, null);
        }

        Pass(60 * Second);

        var snapshots = _fixture.Disk.Paths.Where(path => path.EndsWith(".snapshot", StringComparison.Ordinal));
        Assert.StartsWith("many-7/", Assert.Single(snapshots), StringComparison.Ordinal);
        var left = _fixture.Disk.Crash();
        var points = new OffsetCheckpoint(left, LogCheckpoints.RecoveryPointPath);
        Assert.All(partitions, partition =>
        {
            Assert.Equal(new Offset(1), points.Of(partition.Id));
            var recovered = PartitionLog.Open(
                left, partition.Id, LogSettings.Default, LogFixture.Now,
                new LogOpening(false, new Offset(1), Offset.Zero) { Report = notice => Assert.Fail(notice.Text) });
            Assert.Equal((new Offset(1), LeaderEpoch.Zero), (recovered.LogEndOffset, recovered.LatestEpoch));
        });
    }

    private Partition NewPartition(int index)
    {
        var id = new TopicPartition("many", index);
        var log = PartitionLog.Open(
            _fixture.Disk, id, LogSettings.Default, LogFixture.Now, new LogOpening(true, Offset.Zero, Offset.Zero));
        return new Partition(id, new Uuid(2, 2), log, _fixture) { Unsettled = _fixture.Topics.Unsettled };
    }

    private Offset NotedPoint() => Noted(LogCheckpoints.RecoveryPointPath);

    private Offset NotedStart() => Noted(OffsetCheckpoint.LogStart);

    private Offset Noted(string file) => new OffsetCheckpoint(_fixture.Disk, file).Of(_fixture.Partition.Id);

    private void Pass(long milliseconds)
    {
        for (var passed = 0L; passed < milliseconds; passed += Second)
        {
            _fixture.Loop.Advance(Second);
            _fixture.Flush();
        }
    }
}
