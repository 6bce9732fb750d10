using Millrace.Core.Log;
using Millrace.Protocol;
using Millrace.Protocol.Encryption;
using Millrace.Protocol.Records;
using Millrace.Unit.Core.Log;

namespace Millrace.Unit.Broker.Replication;

/// <summary>The background scrub finds damage and differences that no client reads, and has them repaired.</summary>
public sealed class ScrubTests
{
    private const int InARecord = 66;

    private static readonly int BatchBytes = LogFixture.Batch(["a"]).Length;

    [Theory]
    [InlineData(1, InARecord)]
    [InlineData(3, InARecord)]
    [InlineData(3, 7)] // the base offset
    [InlineData(3, 10)] // the length
    [InlineData(3, 15)] // the leader epoch
    public void DamageThatNoClientReadsIsRepaired(int node, int position)
    {
        var topic = Scrubbed();
        topic.Produce(1, "a", "b", "c");
        var intact = Bytes(topic, node);

        topic[node].Disk.Flip(ReplicatedTopic.FirstSegment, BatchBytes + position, 1);

        topic.Cluster.RunUntil(() => Bytes(topic, node).SequenceEqual(intact));
        Assert.InRange(topic.Replica(node).Directory!.Scrubbed.DamagedRanges, 1, 3); // once for each replica's scrub
        Assert.Empty(topic.Replica(node).Log.KnownDamage);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void AReplicaThatTheOthersOutvoteIsCopiedAgain(int node)
    {
        var topic = Scrubbed();
        topic.Produce(1, "a", "b", "c");

        ChangeSecondRecord(topic, node);

        Assert.Equal("0:a 1:x 2:c", topic.Records(node));
        var changed = Bytes(topic, node)[..(3 * BatchBytes)];
        topic.AwaitRecords("0:a 1:b 2:c");
        Assert.Equal([node], Enumerable.Range(1, 3).Where(id => topic.Replica(id).Log.Truncations > 0));
        AwaitLine(topic, node, "(records_discarded)");
        var folder = $"discarded/t-0/{Assert.Single(topic[node].Disk.List("discarded/t-0"))}";
        byte[] kept = [.. topic[node].Disk.Content($"{folder}/{Path.GetFileName(ReplicatedTopic.FirstSegment)}")];
        Assert.Equal(changed, kept);
    }

    [Fact]
    public void TwoReplicasThatDifferAreReportedAndKept()
    {
        var topic = Scrubbed([1, 2]);
        topic.Produce(1, "a", "b", "c");

        ChangeSecondRecord(topic, 2);

        AwaitLine(topic, 2, "(replicas_differ)");
        AwaitPasses(topic, 2);
        Assert.Equal(("0:a 1:b 2:c", "0:a 1:x 2:c"), (topic.Records(1), topic.Records(2)));
    }

    [Fact]
    public void ADifferenceIsReportedAgainAfterARestartWhileTheOtherReplicaWasAway()
    {
        var topic = new ReplicatedTopic([1, 2]);
        topic.Produce(1, "a", "b", "c");
        ChangeSecondRecord(topic, 2);
        AwaitLine(topic, 2, "(replicas_differ)");
        topic[1].Stop();
        topic[2].Stop();
        topic[2].Log.Clear();

        topic.Restart(2);
        topic.Cluster.Run(70_000);
        topic.Restart(1);

        AwaitLine(topic, 2, "(replicas_differ)");
    }

    [Fact]
    public void DamageThatAConsumerFindsBetweenPassesIsReportedAgainAfterARestart()
    {
        var topic = new ReplicatedTopic([1]);
        topic.Produce(1, "a", "b", new string('c', 10_000), "d");
        AwaitPasses(topic, 1);
        topic[1].Stop();
        topic[1].Disk.Flip(ReplicatedTopic.FirstSegment, BatchBytes + InARecord, 1);
        topic.Restart(1);
        topic.Fetch(1, offset: 1);
        AwaitLine(topic, 1, "(damaged_records)");
        topic.Cluster.Run(100);
        topic[1].Stop();
        topic[1].Log.Clear();

        topic.Restart(1);

        AwaitLine(topic, 1, "(damaged_records)");
    }

    [Fact]
    public void AnOutvotedReplicaLeavesTheReserveAloneAndIsReported()
    {
        const int Reserved = 100_000;
        var topic = new ReplicatedTopic(node => node.Settings["log.dirs.reserved.bytes"] = $"{Reserved}", null, 1);
        topic.Produce(1, "a", "b", new string('c', 80_000));
        ChangeSecondRecord(topic, 3);
        topic[3].Disk.Capacity = topic[3].Disk.Used + Reserved + 20_000;

        AwaitLine(topic, 3, "(replicas_differ)");

        Assert.DoesNotContain(topic[3].Disk.Paths, path => path.StartsWith("discarded/", StringComparison.Ordinal));
        Assert.Equal(0, topic.Replica(3).Log.Truncations);
    }

    [Fact]
    public void EncryptionCompactionAndRetentionAreNoDifference()
    {
        var topic = new ReplicatedTopic(
            node =>
            {
                node.Settings["log.scrub.interval.ms"] = "1000";
                node.Settings["log.cleaner.enable"] = node.Id == 2 ? "true" : "false";
                node.MasterKeys = MasterKeys.Parse($"{node.Id:x64}");
            },
            null, 1, "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0", "encryption.enable=true");
        foreach (var i in Enumerable.Range(0, 6))
            topic.Await(topic.BeginProduce(1, LogFixture.Batch([$"v{i}"], LogFixture.Now.Milliseconds + (10 * i))));
        topic.Replica(3).Log.AdvanceLogStartOffset(new(1));

        AwaitPasses(topic, 2);
        AwaitPasses(topic, 2);

        Assert.Equal("4:v4 5:v5", topic.Records(2));
        Assert.All([1, 2, 3], node =>
            Assert.True(topic.Replica(node).Directory!.Scrubbed is { Bytes: > 0, Differences: 0, DamagedRanges: 0 }));
    }

    [Fact]
    public void TheDamageOfASoleReplicaIsReportedUntilItIsGone()
    {
        var topic = Scrubbed([1]);
        topic.Produce(1, "a", "b", "c");

        topic[1].Disk.Flip(ReplicatedTopic.FirstSegment, BatchBytes + InARecord, 1);

        AwaitLine(topic, 1, "t-0 cannot be read from offset 1 to 1");
        Assert.Equal("0:a ?", topic.Records(1));
        topic.Replica(1).DeleteRecords(new(2));
        AwaitLine(topic, 1, "The problem damaged_records of t-0 is resolved.");
    }

    [Fact]
    public void APassKeepsItsRateAndContinuesAfterARestart()
    {
        var topic = new ReplicatedTopic(node => node.Settings["log.scrub.io.max.bytes.per.second"] = "4096", [1], 1);
        topic.Produce(1, [.. Enumerable.Repeat(new string('x', 40_000), 10)]);
        topic.Cluster.Run(50_000);
        Assert.Equal(0, topic.Replica(1).Directory!.Scrubbed.Bytes);

        topic.Cluster.RunUntil(() => topic[1].Disk.Exists(ScrubCheckpoint.FileName));

        Assert.InRange(topic.Replica(1).Directory!.Scrubbed.Bytes, 60 * 4096, (60 * 4096) + 200_000);
        var saved = ScrubCheckpoint.Read(topic[1].Disk)!;
        Assert.InRange(saved.Offset.Value, 1, 9);
        topic[1].Kill();
        topic[1].Settings.Remove("log.scrub.io.max.bytes.per.second");
        topic.Restart(1);
        AwaitPasses(topic, 1);
        Assert.Equal(saved.Began, topic.Replica(1).Directory!.Scrubbed.LastPass);
        Assert.InRange(topic.Replica(1).Directory!.Scrubbed.Bytes, 1, (11 - saved.Offset.Value) * 41_000);
    }

    [Fact]
    public void ALeaderVerifiesAgainTheBatchThatAFollowerRefuses()
    {
        var topic = new ReplicatedTopic();
        topic[3].Kill();
        topic.AwaitIsr(1, 1, 2);
        topic.Produce(1, "a", "b", "c");
        topic[1].Disk.Flip(ReplicatedTopic.FirstSegment, BatchBytes + InARecord, 1);

        topic.Restart(3);

        Assert.InRange(topic.AwaitIsr(1, 1, 2, 3), 0, 5000);
        topic.AwaitRecords("0:a 1:b 2:c");
    }

    [Fact]
    public void AFollowerKeepsItsLogUntilTheLeaderHasRepairedItsOwn()
    {
        var topic = new ReplicatedTopic([1, 3]);
        topic.Produce(1, "a", "b", "c", "d");
        topic.AwaitCheckpoints();
        topic[3].Kill();
        topic[3].Disk.Flip(ReplicatedTopic.FirstSegment, 16, 0); // the first batch's format
        topic[1].Disk.Flip(ReplicatedTopic.FirstSegment, (2 * BatchBytes) + InARecord, 1);

        topic.Restart(3);

        AwaitLine(topic, 3, "t-0 keeps its log instead of copying it again");
        topic.Cluster.RunUntil(() => topic.Replica(3).Log is { Truncations: 1, IsIncomplete: false });
        Assert.Equal(("0:a 1:b 2:c 3:d", "0:a 1:b 2:c 3:d"), (topic.Records(1), topic.Records(3)));
    }

    [Fact]
    public void AFollowerPassesARangeThatIsDamagedEverywhereAndRepairsItLater()
    {
        var topic = Scrubbed();
        topic.Produce(1, "a", "b", "c");
        topic[3].Wipe();
        topic.AwaitIsr(1, 1, 2);
        topic[1].Disk.Flip(ReplicatedTopic.FirstSegment, BatchBytes + InARecord, 1);
        topic[2].Disk.Flip(ReplicatedTopic.FirstSegment, BatchBytes + InARecord, 1);

        topic.Restart(3);

        topic.AwaitIsr(1, 1, 2, 3);
        topic.Produce(1, "d");
        Assert.Equal(("0:a ?", 4), (topic.Records(3), topic.Replica(3).Log.LogEndOffset.Value));
        Assert.Equal(ErrorCode.None, topic.Replica(3).Log.Read(new(2), 0, new(4), true).Error);

        topic[2].Disk.Flip(ReplicatedTopic.FirstSegment, BatchBytes + InARecord, 1);
        topic.Cluster.RunUntil(() => topic.Records(3) == "0:a 1:b 2:c 3:d");
        topic.AwaitRecords("0:a 1:b 2:c 3:d");
    }

    private static ReplicatedTopic Scrubbed(int[]? replicas = null) =>
        new(node => node.Settings["log.scrub.interval.ms"] = "1000", replicas, 1);

    private static byte[] Bytes(ReplicatedTopic topic, int node) =>
        [.. topic[node].Disk.Content(ReplicatedTopic.FirstSegment)];

    /// <summary>The batch keeps its size and gets a valid checksum.</summary>
    private static void ChangeSecondRecord(ReplicatedTopic topic, int node)
    {
        var batch = LogFixture.Batch(["x"]);
        RecordBatchHeader.SetBaseOffset(batch, 1);
        RecordBatchHeader.SetPartitionLeaderEpoch(batch, 0);
        using var file = topic[node].Disk.Open(ReplicatedTopic.FirstSegment);
        file.Write(BatchBytes, batch);
    }

    private static void AwaitLine(ReplicatedTopic topic, int node, string text) =>
        topic.Cluster.RunUntil(() => topic[node].Log.Exists(line => line.Contains(text, StringComparison.Ordinal)));

    private static void AwaitPasses(ReplicatedTopic topic, int node)
    {
        var counts = topic.Replica(node).Directory!.Scrubbed;
        var before = counts.Passes;
        topic.Cluster.RunUntil(() => counts.Passes > before);
    }
}
