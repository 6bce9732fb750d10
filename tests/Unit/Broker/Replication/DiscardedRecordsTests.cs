using Millrace.Base;
using Millrace.Protocol.Messages;
using Millrace.Unit.Core.Log;

namespace Millrace.Unit.Broker.Replication;

/// <summary>Which truncations leave a copy and an error.</summary>
public sealed class DiscardedRecordsTests
{
    private const string Kind = "records_discarded";
    private const int FirstBatchLength = 10;

    private readonly ReplicatedTopic _topic = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void AcknowledgedRecordsThatAForcedElectionLosesAreKeptAndReportedUntilTheCopyIsRemoved(bool isDamaged)
    {
        _topic.Produce(1, "a");
        _topic[3].Kill();
        _topic.AwaitIsr(1, 1, 2);
        _topic.Produce(1, "acknowledged");
        _topic.AwaitCheckpoints();
        _topic[1].Kill();
        if (isDamaged)
            _topic[1].Disk.Flip(ReplicatedTopic.FirstSegment, FirstBatchLength, 1);
        _topic[2].Wipe();
        _topic[2].Start();
        _topic.Restart(3);
        _topic.Cluster.RunUntil(() => _topic[2].IsReady && !_topic.Image(3).HasLeader);
        _topic.Cluster.Run(2000);
        _topic.Cluster.Ask<ElectLeadersResponse>(_topic[3], ApiKey.ElectLeaders, new ElectLeadersRequest
        {
            ElectionType = 1, TopicPartitions = [new() { Topic = ReplicatedTopic.Name, Partitions = [0] }],
        });
        _topic.AwaitIsr(3, 2, 3);
        _topic.Produce(3, "b");

        _topic.Restart(1);

        _topic.AwaitRecords("0:a 1:b");
        Assert.True(_topic[1].Disk.Content(Assert.Single(Copies())).AsSpan().IndexOf("acknowledged"u8) >= 0);
        Assert.Equal(ProblemSeverity.Error, Assert.Single(Problems()).Severity);
        _topic[1].Kill();
        _topic[1].Notices.Clear();
        _topic.Restart(1);
        Assert.Single(Problems());
        _topic[1].Disk.DeleteDirectory("discarded");
        _topic.Cluster.RunUntil(() => _topic[1].Notices.Exists(notice => notice.Resolved is not null));
    }

    [Fact]
    public void AFormerLeadersUncommittedRecordsAreDroppedWithoutACopyOrAnError()
    {
        _topic.Produce(1, "a");
        _topic[1].IsCutOff = true;
        _topic.BeginProduce(1, LogFixture.Batch(["unacknowledged"]));
        _topic.Cluster.Run(100);
        _topic[1].Kill();
        _topic[1].IsCutOff = false;
        _topic.AwaitIsr(2, 2, 3);
        _topic.Produce(2, "b");

        _topic.Restart(1);

        _topic.AwaitRecords("0:a 1:b");
        Assert.Equal(1, _topic.Replica(1).Log.Truncations);
        Assert.Empty(Copies());
        Assert.Empty(Problems());
    }

    private IEnumerable<string> Copies() =>
        _topic[1].Disk.Paths.Where(path => path.StartsWith("discarded/t-0/", StringComparison.Ordinal));

    private IEnumerable<Problem> Problems() =>
        _topic[1].Notices.Select(notice => notice.Problem).OfType<Problem>().Where(problem => problem.Kind == Kind);
}
