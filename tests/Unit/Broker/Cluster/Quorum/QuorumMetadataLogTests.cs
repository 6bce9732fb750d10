using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Core.Controller;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;

namespace Millrace.Unit.Broker.Cluster.Quorum;

/// <summary>A cluster's metadata log keeps what was acknowledged, on every node, whatever the store does.</summary>
public sealed class QuorumMetadataLogTests
{
    private readonly SimCluster _cluster = new();

    [Fact]
    public void ADeposedControllerWritesNothing()
    {
        var former = _cluster.Form().Controller;
        former.IsFrozen = true;
        var active = _cluster.Controller;
        var outcome = (AppendOutcome?)null;
        former.Parts.Controller.Run((core, records) => core.CreateTopic("stale", 1, 1, records), it => outcome = it);
        _cluster.Run(100);
        former.IsFrozen = false;
        _cluster.RunUntil(() => outcome is not null);

        Assert.Equal(AppendOutcome.NotLeader, outcome);
        Assert.DoesNotContain(Batches(), batch => batch.AsSpan().IndexOf("stale"u8) >= 0);
        Assert.Equal(ErrorCode.None, _cluster.Create(former, "fresh", replicas: 1));
        Assert.Same(active, _cluster.Controller);
        Assert.All(_cluster.Nodes, node => Assert.Equal(["fresh"], node.Image.Topics.Names));
    }

    [Fact]
    public void AWriteWithoutAResponseIsStoredIfTheLogHasItAndOtherwiseUnknown()
    {
        var active = _cluster.Form().Controller;
        var outcomes = new List<AppendOutcome>();
        _cluster.Store.Reaches = _ => !_cluster.Store.Entries.Any(it => it.Value.AsSpan().IndexOf("first"u8) >= 0);
        active.Parts.Controller.Run((core, records) => core.CreateTopic("first", 1, 1, records), outcomes.Add);
        _cluster.Run(1500);
        Assert.Empty(outcomes);
        _cluster.Store.Reaches = _ => true;
        _cluster.RunUntil(() => outcomes.Count == 1);

        _cluster.Store.Reaches = _ => false;
        _cluster.Controller.Parts.Controller.Run(
            (core, records) => core.CreateTopic("second", 1, 1, records), outcomes.Add);
        _cluster.RunUntil(() => outcomes.Count == 2);

        Assert.Equal([AppendOutcome.Stored, AppendOutcome.Unknown], outcomes);
        Assert.Equal(-1, active.Parts.Metadata.ControllerId);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void AllNodesAgreeOnTheAcknowledgedTopicsAlthoughCallsAreLostAndNodesCrash(int seed)
    {
        var cluster = new SimCluster(seed);
        cluster.Nodes.ForEach(node => node.Settings["metadata.log.max.record.bytes.between.snapshots"] = "1000");
        cluster.Form();
        (cluster.Store.LossPercent, cluster.Store.MaxDelayMs) = (20, 60);
        var acknowledged = new List<string>();
        for (var i = 0; i < 30; i++)
        {
            var node = cluster[1 + (i % 3)];
            cluster.RunUntil(() => node.IsReady);
            if (cluster.Create(node, $"t{i}", replicas: 1) == ErrorCode.None)
                acknowledged.Add($"t{i}");
            if (i % 7 != 0)
                continue;
            var killed = cluster.Controller;
            killed.Kill();
            killed.Start();
        }

        cluster.Store.LossPercent = 0;
        cluster.Form().Run(10_000);

        Assert.InRange(acknowledged.Count, 20, 30);
        Assert.Empty(acknowledged.Except(cluster[1].Image.Topics.Names));
        Assert.Single(cluster.Nodes.Select(node => Convert.ToHexString(Bytes(node.Image))).Distinct());
    }

    [Fact]
    public void AChangeLargerThanAWriteIsStoredInBatchesThatTakeEffectTogether()
    {
        var node = _cluster.Form().Follower;
        var before = Batches().Count;
        var seen = new HashSet<int?>();
        var response = SimCluster.Begin<CreateTopicsResponse>(
            node.ClientApis!, node.Loop, ApiKey.CreateTopics, SimCluster.Topic("wide", 9000));
        _cluster.Store.MaxDelayMs = 30;
        _cluster.RunUntil(() =>
        {
            seen.Add(node.Image.Find("wide")?.Partitions.Length);
            return response() is not null;
        });

        Assert.Equal([null, 9000], seen);
        Assert.InRange(Batches().Count - before, 2, 4);
    }

    [Fact]
    public void SnapshotsTrimTheStoreAndServeANodeThatWasAway()
    {
        _cluster.Nodes.ForEach(node => node.Settings["metadata.log.max.record.bytes.between.snapshots"] = "2000");
        var away = _cluster.Form().Follower;
        _cluster.Store.Reaches = id => id != away.Id;
        var active = _cluster[away.Parts.Metadata.ControllerId];
        for (var i = 0; i < 80; i++)
            Assert.Equal(ErrorCode.None, _cluster.Create(active, $"t{i}", replicas: 1));
        _cluster.Run(500);

        Assert.InRange(Batches().Count, 0, 20);
        Assert.Single(_cluster.Store.Entries, it => it.Key.StartsWith(QuorumKeys.Snapshots, StringComparison.Ordinal));
        _cluster.Store.Reaches = _ => true;
        _cluster.RunUntil(() => away.Image.Topics.Names.Count() == 80);
        Assert.Equal(80, Stored(away).Topics.Names.Count());
    }

    [Fact]
    public void ARestartedNodeReadsItsOwnCopyAndFetchesOnlyTheRest()
    {
        var node = _cluster.Form().Follower;
        var request = SimCluster.Topic("wide", partitions: -1);
        for (var i = 0; i < 300; i++) // on another node, so that the restart changes no partition
            request.Topics[0].Assignments.Add(new() { PartitionIndex = i, BrokerIds = [_cluster.Controller.Id] });
        _cluster.Ask<CreateTopicsResponse>(node, ApiKey.CreateTopics, request);
        _cluster.Create(node, "last"); // The last batch is read again, to compare it with the node's.
        var logBytes = Batches().Sum(batch => batch.Length);
        Assert.Equal(300, Stored(node).Find("wide")!.Partitions.Length);
        var before = _cluster.Store.Traffic.Delivered;

        node.Kill();
        node.Start();
        _cluster.RunUntil(() => node.IsReady);

        Assert.InRange(_cluster.Store.Traffic.Delivered - before, 1, logBytes / 2);
    }

    [Fact]
    public void ADamagedOrUnwritableCopyIsReplacedFromTheQuorum()
    {
        var node = _cluster.Form().Follower;
        _cluster.Create(node, "a");
        node.Kill();
        using (var file = node.Disk.Open($"{MetadataFiles.Folder}/{0:D20}.log"))
            file.Write(RecordBatch.HeaderSize + 5, "damage"u8);
        _cluster.Form();
        Assert.Contains(node.Log, line => line.Contains("will be fetched from the quorum", StringComparison.Ordinal));

        node.Disk.IsFull = true;
        Assert.Equal(ErrorCode.None, _cluster.Create(node, "b", 200));
        Assert.NotNull(node.Image.Find("b"));
        node.Disk.IsFull = false;
        _cluster.Run(5000);
        _cluster.Create(node, "c");

        Assert.Equal(["a", "b", "c"], Stored(node).Topics.Names.Order());
    }

    private List<byte[]> Batches() => [.. _cluster.Store.Entries
        .Where(it => it.Key.StartsWith(QuorumKeys.Log, StringComparison.Ordinal)).Select(it => it.Value)];

    /// <summary>The image in the files that would survive a power cut.</summary>
    private ClusterImage Stored(SimMember node)
    {
        node.Kill();
        using var files = MetadataFiles.OpenCopy(node.Disk, new(node.Id) { Log = _ => { } }, _cluster.Now);
        var replay = new MetadataReplay();
        foreach (var record in files.ReadAll())
            replay.Replay(record);
        return replay.Image;
    }

    private static byte[] Bytes(ClusterImage image) =>
        MetadataSnapshot.Encode(default, image.Records(), new(), default);
}
