using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Unit.Core.Controller.Partitions;

/// <summary>Who leads after brokers have returned from crashes and from backups. The minimum ISR is two.</summary>
public sealed class LogComparisonTests
{
    private readonly TestCluster _cluster = TestCluster.Of(3);
    private readonly Dictionary<int, long> _ends = [];

    public LogComparisonTests()
    {
        _cluster.Assign(1, 2, 3);
        _cluster.OnHeartbeat = ReportLog;
    }

    [Theory]
    [InlineData(5, 9, 2)]
    [InlineData(9, 5, 1)]
    public void TheLongerLogOfTwoCrashedReplicasLeads(long first, long second, int leader)
    {
        _cluster.Kill(1, 2, 3);

        Return(1, first);
        Assert.False(_cluster.Partition().HasLeader);
        Return(2, second);

        Assert.Equal(leader, _cluster.Partition().Leader);
    }

    [Fact]
    public void AfterARestoreTheControllerWaitsForEveryReplicaAndTheLongestLogLeads()
    {
        _cluster.Kill(1, 2, 3);

        Return(1, end: 3, isRestored: true);
        Return(2, end: 5);
        var offline = Offline();
        Assert.Equal([3], offline.WaitsFor);
        Assert.Equal([3L, 5L, -1L], offline.Replicas.Select(replica => replica.EndOffset));
        Return(3, end: 9);

        Assert.Equal(3, _cluster.Partition().Leader);
    }

    [Fact]
    public void AReplicaThatHadLeftTheIsrLeadsIfTheRestoredOnesHaveLess()
    {
        _cluster.Kill(3);
        _cluster.Kill(1, 2);

        Return(1, end: 3, isRestored: true);
        Return(2, end: 4, isRestored: true);
        Assert.False(_cluster.Partition().HasLeader);
        Return(3, end: 7);

        Assert.Equal(3, _cluster.Partition().Leader);
    }

    [Fact]
    public void AnOperatorCanEndTheWaitAndGetsTheBestRunningReplica()
    {
        _cluster.Kill(1, 2, 3);
        Return(1, end: 3, isRestored: true);
        Return(2, end: 5);
        _cluster.Pass(60_000);
        Assert.Equal(2, Offline().BestReplica);

        Assert.Equal(ErrorCode.None, _cluster.Elect(isUnclean: true));

        Assert.Equal("leader 2 replicas 123 isr 2", _cluster.State());
        Assert.Equal(_cluster.Partition().LeaderEpoch, _cluster.Partition().UncleanEpoch);
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, -1)]
    public void ACleanShutdownIsTrustedOnlyIfItEndedTheLastRun(bool isRestored, int leader)
    {
        _cluster.Kill(1, 2, 3);

        Return(1, end: 3, isRestored, wasClean: true);

        Assert.Equal(leader, _cluster.Partition().Leader);
    }

    private void Return(int broker, long end, bool isRestored = false, bool wasClean = false)
    {
        _ends[broker] = end;
        var last = _cluster.Image.Brokers.Find(broker)!.Registration.IncarnationId;
        _cluster.Start(broker, request =>
        {
            request.FormerIncarnations = isRestored ? [] : [last];
            request.WasCleanShutdown = wasClean;
            request.StoredMetadataOffset = _cluster.Log.Count - 1;
        });
        _cluster.Pass(500);
    }

    private void ReportLog(BrokerHeartbeatRequest heartbeat)
    {
        heartbeat.ReplicaLogs = [];
        if (_cluster.Partition().HasLeader || !_ends.TryGetValue(heartbeat.BrokerId, out var end))
            return;
        heartbeat.ReplicaLogs.Add(new()
        {
            TopicId = _cluster.Image.Find("t")!.Id,
            LeaderEpoch = _cluster.Partition().LeaderEpoch.Value,
            EndOffset = end,
            Epochs = [new() { Epoch = 0, EndOffset = end }],
        });
    }

    private ListPartitionReassignmentsResponse.LeaderlessPartition Offline() =>
        Assert.Single(_cluster.Core.ListReassignments(new() { Topics = [], IncludeLeaderless = true }).Leaderless);
}
