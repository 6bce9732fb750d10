using Millrace.Broker.Network;
using Millrace.Broker.Partitions;
using Millrace.Broker.Requests.Groups;
using Millrace.Core.Controller;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;
using Millrace.Shared.Simulated;
using Millrace.Unit.Broker.Partitions;
using Millrace.Unit.Core.Log;

namespace Millrace.Unit.Broker.Coordinators;

/// <summary>A group coordinator on node 1, whose follower on node 2 fetches when the test says so.</summary>
public sealed class ElectedCoordinatorTests : ILeaderWatch
{
    private readonly PartitionFixture _fixture = new();
    private readonly CoordinatorNode _node;
    private readonly SimConnection _connection;
    private readonly Partition _offsets;
    private ClusterImage _image;
    private int _epoch;

    public ElectedCoordinatorTests()
    {
        _connection = new SimConnection(_fixture.Loop);
        _node = new CoordinatorNode(_fixture.Loop, _fixture.Topics, peers: Peers.None);
        var id = new TopicPartition(TopicName.ConsumerOffsets, 0);
        var log = PartitionLog.Open(
            _fixture.Disk, id, LogSettings.Default, LogFixture.Now, new LogOpening(true, Offset.Zero, Offset.Zero));
        _offsets = new Partition(id, new Uuid(9, 9), log, _fixture) { Leaders = this };
        _image = CoordinatorNode.ImageOf(_fixture.Topics);
        Elect();
        Replicate();
    }

    Instant ILeaderWatch.Steady => _fixture.Loop.Steady;

    [Fact]
    public void ACommitWaitsForTheFollowerAndFailsWhenThatTakesTooLong()
    {
        var first = Commit(7);
        _fixture.Flush();
        Assert.False(_connection.IsAnswered(first));
        Replicate();
        Assert.Equal(ErrorCode.None, Error(first));

        var second = Commit(8);
        _offsets.Tick(_fixture.Loop.Steady + 5_000, 0, long.MaxValue);
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, Error(second));

        Replicate();
        Assert.Equal((ErrorCode.None, 8), Fetch());
    }

    [Fact]
    public void ANewCoordinatorServesOnlyOnceTheEndOfItsLogIsCommitted()
    {
        var pending = Commit(7);
        Resign();
        Assert.Equal(ErrorCode.NotCoordinator, Error(pending));
        Assert.Equal(ErrorCode.NotCoordinator, Fetch().Error);

        Elect();
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, Error(Commit(8)));
        _fixture.Loop.Advance(0);
        _fixture.Flush();
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, Fetch().Error);
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, _node.Parts.Groups.ListingError);

        Replicate();
        Assert.Equal((ErrorCode.None, 7), Fetch());
    }

    [Fact]
    public void ACommitWithTooFewReplicasIsRefusedAndLeavesNoTrace()
    {
        _offsets.Assign(Led(1) with { Isr = [1], PartitionEpoch = 1 }, new(1, 2));
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, Error(Commit(7)));

        _offsets.Assign(Led(1) with { PartitionEpoch = 2 }, new(1, 2));
        _fixture.Loop.Advance(1_000);
        Replicate();

        Assert.Equal((ErrorCode.None, -1), Fetch());
        Assert.Equal(Offset.Zero, _offsets.Log.LogEndOffset);
    }

    [Fact]
    public void AShardDoesNotAppendInAnotherEpoch()
    {
        _epoch++;
        _offsets.Assign(Led(1), new(1, 2));

        Assert.Equal(ErrorCode.NotCoordinator, Error(Commit(7)));
        Assert.Equal(Offset.Zero, _offsets.Log.LogEndOffset);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void TheOffsetsOfADeletedTopicAreDeleted(bool isBetweenCoordinators)
    {
        Commit(7);
        Replicate();
        _image = _image.Without(_image.Find("orders")!);

        if (isBetweenCoordinators)
            Resign();
        else
            _node.Publish(_node.Metadata.Image.Without(_node.Metadata.Image.Find("orders")!));
        if (isBetweenCoordinators)
            Elect();
        Replicate();
        Replicate();

        Assert.Equal((ErrorCode.None, -1), Fetch());
        Assert.Equal(new Offset(2), _offsets.Log.LogEndOffset);
    }

    void ILeaderWatch.Watch(Partition leader)
    {
    }

    void ILeaderWatch.Propose(Partition leader)
    {
    }

    void ILeaderWatch.CatchUp(Action<bool> done) => done(true);

    private PartitionImage Led(int leader) => new(leader, new LeaderEpoch(_epoch), [1, 2], [1, 2]);

    private void Elect()
    {
        _epoch++;
        _offsets.Assign(Led(1), new(1, 2));
        _node.Lead(_node.Parts.Groups, [_offsets], _image);
    }

    private void Resign()
    {
        _epoch++;
        _offsets.Assign(Led(2), new(1, 2));
        _node.Parts.Groups.OnResigned(0);
    }

    private void Replicate()
    {
        _fixture.Loop.Advance(0);
        _fixture.Flush();
        var end = _offsets.Log.LogEndOffset;
        _offsets.OnFollowerFetch(
            new(2, 0, end, Offset.Zero, IsEligible: true), _offsets.LeaderEpoch, LeaderEpoch.None, Offset.Zero);
        _fixture.Loop.Advance(0);
    }

    private PendingRequest Commit(long offset) => _connection.Send(
        new OffsetCommitHandler(_node.Parts.Groups), ApiKey.OffsetCommit, 8, new OffsetCommitRequest
        {
            GroupId = "g",
            Topics = [new() { Name = "orders", Partitions = [new() { CommittedOffset = offset }] }],
        });

    private ErrorCode Error(PendingRequest commit) =>
        _connection.Answer<OffsetCommitResponse>(commit).Topics[0].Partitions[0].ErrorCode;

    private (ErrorCode Error, long Offset) Fetch()
    {
        var response = _connection.Answer<OffsetFetchResponse>(_connection.Send(
            new OffsetFetchHandler(_node.Parts.Groups), ApiKey.OffsetFetch, 7,
            new OffsetFetchRequest { GroupId = "g", Topics = [new() { Name = "orders", PartitionIndexes = [0] }] }));
        return (response.ErrorCode, response.Topics.FirstOrDefault()?.Partitions[0].CommittedOffset ?? -1);
    }
}
