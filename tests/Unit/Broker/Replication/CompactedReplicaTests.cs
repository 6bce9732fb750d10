using System.Text;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;

namespace Millrace.Unit.Broker.Replication;

/// <summary>A replica of a compacted topic never misses a tombstone or a transaction marker.</summary>
public sealed class CompactedReplicaTests
{
    private const string CopiedAgain = "t-0 is copied again from its leader, because compaction";

    private static readonly ProducerIdAndEpoch Producer = new(7, 0);

    private readonly ReplicatedTopic _topic = new(
        null, 1, "cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0", "delete.retention.ms=1000");

    [Fact]
    public void ATombstoneAndAMarkerWaitForAReplicaThatIsAway()
    {
        WriteDoomedRecords();
        _topic[3].Kill();
        _topic.AwaitIsr(1, 1, 2);
        EndDoomedRecords();
        Compact();

        Assert.Equal(["kept=v", "deleted=", "marker"], Stored(1));

        _topic.Restart(3);
        _topic.AwaitIsr(1, 1, 2, 3);
        Compact();
        AssertAllHoldOnlyTheKeptRecord();
        Assert.Equal(0, _topic.Replica(3).Log.Truncations);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void AReplicaFromAnOldSnapshotCopiesTheLogAgain(bool restartsTheOthers)
    {
        WriteDoomedRecords();
        _topic[3].Kill();
        var snapshot = _topic[3].Disk.Crash();
        _topic.Restart(3);
        _topic.AwaitIsr(1, 1, 2, 3);
        EndDoomedRecords();
        Compact();
        AssertAllHoldOnlyTheKeptRecord();
        foreach (var node in restartsTheOthers ? [1, 2] : Array.Empty<int>())
        {
            _topic[node].Kill();
            _topic.Restart(node);
            _topic.AwaitIsr(3, 1, 2, 3);
        }

        _topic[3].Kill();
        _topic[3].Disk = snapshot;
        _topic.Restart(3);
        AwaitCopy(3);

        AssertAllHoldOnlyTheKeptRecord();
        Assert.Single(_topic[3].Log, line => line.StartsWith(CopiedAgain, StringComparison.Ordinal));
    }

    /// <summary>Node 1 never compacts, so it has the aborted record whose marker node 2 has removed.</summary>
    [Fact]
    public void ASlowCopyStartsAgainWhenItsNewLeaderHasRemovedMore()
    {
        RestartWith(1, "log.cleaner.enable", "false");
        WriteDoomedRecords();
        Write("filler", "v");
        EndDoomedRecords();
        Compact();
        ElectPreferredLeader();
        _topic[3].Wipe();
        _topic[3].Settings["replica.fetch.max.bytes"] = "1";
        _topic[3].Start();
        _topic.Cluster.RunUntil(() => _topic[3].Parts.Topics.Open.Any(it => it.Log.LogEndOffset.Value >= 3));
        _topic[3].IsCutOff = true;
        Assert.Equal(["kept=v", "deleted=v", "aborted=v"], Stored(3));

        _topic[1].Kill();
        _topic.Cluster.RunUntil(() => _topic.Image(3).Leader == 2);
        _topic[3].IsCutOff = false;
        AwaitCopy(3);

        Assert.Equal(["kept=v"], Stored(3));
        Assert.Equal(_topic.Replica(3).HighWatermark, _topic.Replica(3).LastStableOffset);
    }

    [Fact]
    public void ACopyRemembersWhatItsSourceHadRemoved()
    {
        WriteDoomedRecords();
        EndDoomedRecords();
        Compact();
        var removedBelow = _topic.Replica(1).Log.RemovedBelow;
        _topic[3].Wipe();
        _topic[3].Settings["log.cleaner.enable"] = "false";
        _topic[3].Settings["replica.fetch.max.bytes"] = "1";
        _topic.Restart(3);
        AwaitCopy(3);
        Assert.Equal(0, _topic.Replica(3).Log.Truncations);

        _topic[3].Kill();
        _topic.Restart(3);

        Assert.Equal((5, 5), (removedBelow.Value, _topic.Replica(3).Log.RemovedBelow.Value));
    }

    [Fact]
    public void EveryGapOfALogThatAnEarlierReleaseCompactedCountsAsARemoval()
    {
        WriteDoomedRecords();
        EndDoomedRecords();
        Compact();
        _topic[3].Kill();
        _topic[3].Disk.Delete(OffsetCheckpoint.Removals);
        _topic.Restart(3);

        var log = _topic.Replica(3).Log;
        Assert.InRange(log.RemovedBelow.Value, 6, log.LogEndOffset.Value);
    }

    private void WriteDoomedRecords()
    {
        Write("kept", "v");
        Write("deleted", "v");
        using var builder = new RecordBatchBuilder
        {
            ProducerId = Producer.Id,
            ProducerEpoch = Producer.Epoch,
            BaseSequence = 0,
            IsTransactional = true,
        };
        builder.Append(_topic.Cluster.Now.Milliseconds, "aborted"u8, "v"u8);
        Append(builder.Build().ToArray(), AppendOrigin.VerifiedClient);
    }

    private void EndDoomedRecords()
    {
        Write("deleted", null);
        var fenced = new ProducerIdAndEpoch(Producer.Id, 1); // The cleaner keeps the last batch of the current epoch.
        Append(new TransactionMarker(false, 0).Encode(fenced, _topic.Cluster.Now), AppendOrigin.Coordinator);
    }

    /// <summary>Keeps the cleaners busy for much longer than delete.retention.ms.</summary>
    private void Compact()
    {
        for (var i = 0; i < 8; i++)
        {
            Write("filler", "v");
            _topic.Cluster.Run(600);
        }
    }

    private void Write(string key, string? value)
    {
        using var builder = new RecordBatchBuilder();
        if (value is null)
            builder.AppendTombstone(_topic.Cluster.Now.Milliseconds, Encoding.UTF8.GetBytes(key));
        else
            builder.Append(_topic.Cluster.Now.Milliseconds, Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value));
        Append(builder.Build().ToArray(), AppendOrigin.Client);
    }

    private void Append(byte[] batch, AppendOrigin origin)
    {
        var leader = _topic.Replica(_topic.Image(2).Leader);
        var result = leader.Append(batch, origin, _topic.Cluster.Now, committed: null);
        Assert.Equal(ErrorCode.None, result.Error);
        _topic.Cluster.RunUntil(() => leader.HighWatermark >= result.NextOffset);
    }

    private void RestartWith(int node, string setting, string value)
    {
        _topic[node].Kill();
        _topic[node].Settings[setting] = value;
        _topic.Restart(node);
        _topic.AwaitIsr(2, 1, 2, 3);
    }

    private void ElectPreferredLeader()
    {
        _topic.Cluster.Ask<ElectLeadersResponse>(
            _topic.Cluster.Controller, ApiKey.ElectLeaders, new ElectLeadersRequest { TopicPartitions = null });
        _topic.Cluster.RunUntil(() => _topic.Replica(1).IsLeader);
    }

    private void AwaitCopy(int node) => _topic.Cluster.RunUntil(() => _topic.Replica(node).IsInIsr
        && _topic.Replica(node).HighWatermark == _topic.Replica(2).Log.LogEndOffset);

    private void AssertAllHoldOnlyTheKeptRecord() =>
        Assert.All([1, 2, 3], node => Assert.Equal(["kept=v"], Stored(node)));

    /// <summary>The records and markers of a replica, but for the fillers.</summary>
    private List<string> Stored(int node)
    {
        var log = _topic.Replica(node).Log;
        List<string> stored = [];
        for (var at = log.LogStartOffset; log.Read(at, 0, log.LogEndOffset, true) is { Length: > 0 } slice;)
        {
            var bytes = new byte[slice.Length];
            slice.CopyTo(bytes);
            RecordBatch.TryRead(bytes, out var batch);
            var records = batch.Records(batch.RecordBytes);
            while (records.MoveNext())
            {
                var (key, value) = (Encoding.UTF8.GetString(records.Current.Key), records.Current.Value.ToArray());
                stored.Add(batch.IsControl ? "marker" : $"{key}={Encoding.UTF8.GetString(value)}");
            }

            at = slice.EndOffset;
        }

        return stored.FindAll(record => record != "filler=v");
    }
}
