using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Unit.Core.Log;

namespace Millrace.Unit.Broker.Replication;

/// <summary>Producers fill the disks of all nodes at once.</summary>
public sealed class FullDisksTests
{
    private const int Reserved = 100_000;

    private static readonly string Value = new('x', 5000);

    private readonly ReplicatedTopic _topic =
        new(node => node.Settings["log.dirs.reserved.bytes"] = $"{Reserved}", null, 1);

    public FullDisksTests()
    {
        _topic.Produce(1, "a");
        foreach (var node in _topic.Cluster.Nodes)
            node.Disk.Capacity = node.Disk.Used + (2 * Reserved);
        for (var i = 0; i < 60; i++)
            TryProduce();
        _topic.AwaitIsr(1, 1, 2, 3);
    }

    [Fact]
    public void AppendsStopAtTheReserveAndTheReplicasStayInSync()
    {
        Assert.Equal(ErrorCode.KafkaStorageError, TryProduce());
        Assert.All(_topic.Cluster.Nodes, node =>
        {
            Assert.InRange(node.Disk.Capacity - node.Disk.Used, Reserved / 2, Reserved + (2 * Value.Length));
            Assert.Equal(_topic.Replica(1).Log.LogEndOffset, _topic.Replica(node.Id).HighWatermark);
        });
        Assert.Contains(_topic[1].Log, line => line.EndsWith("(disk_full)", StringComparison.Ordinal));
        Assert.InRange(_topic.Image(1).LeaderEpoch.Value, 1, 3);
    }

    [Fact]
    public void TheProblemSaysWhenOtherFilesHaveTakenTheReserve()
    {
        Assert.DoesNotContain(_topic[1].Log, BlamesOtherFiles);

        _topic[1].Disk.Capacity = _topic[1].Disk.Used + (Reserved / 8);

        _topic.Cluster.RunUntil(() => _topic[1].Log.Exists(BlamesOtherFiles));

        static bool BlamesOtherFiles(string line) => line.Contains("files other than", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("retention.ms", false)]
    [InlineData("retention.bytes", false)]
    [InlineData("retention.ms", true)]
    public void LoweringRetentionFreesTheSpaceAtOnce(string setting, bool restarts)
    {
        if (restarts)
            RestartAll();

        var altered = _topic.Cluster.Ask<IncrementalAlterConfigsResponse>(
            _topic[1], ApiKey.IncrementalAlterConfigs, new IncrementalAlterConfigsRequest
            {
                Resources =
                [
                    new()
                    {
                        ResourceType = 2,
                        ResourceName = ReplicatedTopic.Name,
                        Configs = [new() { Name = setting, Value = "0" }],
                    },
                ],
            });

        Assert.Equal(ErrorCode.None, altered.Responses[0].ErrorCode);
        AssertFreedSoon();
    }

    [Fact]
    public void DeletingAllRecordsFreesTheActiveSegment()
    {
        Assert.Equal(ErrorCode.None, _topic.Replica(_topic.Image(1).Leader).DeleteRecords(new(-1)));

        AssertFreedSoon();
    }

    private void RestartAll()
    {
        foreach (var node in _topic.Cluster.Nodes)
        {
            var capacity = node.Disk.Capacity;
            node.Kill();
            node.Disk.Capacity = capacity;
        }

        _topic.Cluster.Form();
        _topic.AwaitIsr(1, 1, 2, 3);
    }

    private void AssertFreedSoon()
    {
        var waitedMs = _topic.Cluster.RunUntil(() => _topic.Cluster.Nodes.TrueForAll(
            node => node.Disk.Capacity - node.Disk.Used > 3 * Reserved / 2));
        Assert.InRange(waitedMs, 0, 5000);
        Assert.Equal(ErrorCode.None, TryProduce());
    }

    private ErrorCode TryProduce()
    {
        var error = _topic.Await(_topic.BeginProduce(_topic.Image(1).Leader, LogFixture.Batch([Value]))).ErrorCode;
        _topic.Cluster.Run(100);
        return error;
    }
}
