using Millrace.Broker.Fetching;
using Millrace.Core.Model;
using Millrace.Protocol.Messages;
using Millrace.Unit.Core.Log;

namespace Millrace.Unit.Broker.Replication;

/// <summary>A leader sets a follower's idle partitions aside, and takes each back when it changes.</summary>
public sealed class IdlePartitionTests
{
    private const int Partitions = 20;

    /// <summary>Far below the wait of a follower's fetch, in simulated time.</summary>
    private const int PromptMs = 50;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void AWriteIsCommittedAtOnceAfterAnyPause(int seed)
    {
        var (topic, random) = (new ReplicatedTopic(partitions: Partitions), new Random(seed));
        for (var write = 0; write < 40; write++)
        {
            topic.Cluster.Run(random.Next(1500));

            var response = topic.BeginProduce(1, LogFixture.Batch(["a"]), partition: random.Next(Partitions));

            Assert.InRange(topic.Cluster.RunUntil(() => response() is not null), 0, PromptMs);
        }
    }

    [Fact]
    public void AnIdlePartitionIsSetAsideAndComesFirstWhenItChanges()
    {
        const int Follower = 9;
        var (topic, session) = (new ReplicatedTopic(partitions: 2), new FetchSession { UsesTopicIds = true });
        session.IsOfFollower = true;
        session.Update(new FetchRequest
        {
            Topics = [new() { TopicId = topic.Id, Partitions = [new() { Partition = 0 }, new() { Partition = 1 }] }],
        });
        session.Resolve(topic[1].Parts.Topics, default, default);
        session.Partitions[0].MarkSent(new() { HighWatermark = Offset.Zero, LogStartOffset = Offset.Zero });
        session.Partitions[0].IsReported = true;

        session.SetAsideIdle(Follower, new Instant(1)); // The first call is a review.
        session.SetAsideIdle(Follower, new Instant(2));
        Assert.Equal([1], session.Partitions.Select(partition => partition.Key.Partition));

        topic.Produce(1, "a");
        session.Resolve(topic[1].Parts.Topics, default, default);
        Assert.Equal([0, 1], session.Partitions.Select(partition => partition.Key.Partition));
    }

    [Fact]
    public void FollowersLearnOfALogStartThatNotifiesNobody()
    {
        var topic = new ReplicatedTopic();
        topic.Produce(1, "a", "b");
        topic.Cluster.Run(2000);

        topic.Replica(1).Log.AdvanceLogStartOffset(new Offset(1));

        topic.AwaitRecords("1:b");
    }
}
