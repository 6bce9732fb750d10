using Millrace.Core.Model;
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
    public void FollowersLearnOfALogStartThatNotifiesNobody()
    {
        var topic = new ReplicatedTopic();
        topic.Produce(1, "a", "b");
        topic.Cluster.Run(2000);

        topic.Replica(1).Log.AdvanceLogStartOffset(new Offset(1));

        topic.AwaitRecords("1:b");
    }
}
