using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Simulation.Tiering;

/// <summary>What clients and operators see of tiered storage, case by case.</summary>
public sealed class TieredNodeTests
{
    private const string NothingLocal = "local.retention.ms=0";
    private const long Earliest = -2;
    private const long MaxTimestamp = -3;
    private const long EarliestLocal = -4;
    private const long LatestTiered = -5;
    private const long EarliestPending = -6;

    private static readonly string[] Four = ["a=0", "b=1", "c=2", "d=3"];

    private static readonly string[] Compacted =
        ["cleanup.policy=compact", "segment.ms=1000", "min.cleanable.dirty.ratio=0", "delete.retention.ms=20000"];

    [Theory]
    [InlineData(true, "local.retention.ms=5", "retention.ms=5")]
    [InlineData(false, "local.retention.ms=6", "retention.ms=5")]
    [InlineData(false, "local.retention.ms=-1")]
    [InlineData(true, "local.retention.bytes=6")]
    [InlineData(false, "local.retention.bytes=6", "retention.bytes=5")]
    [InlineData(false, "local.retention.bytes=-1", "retention.bytes=5")]
    [InlineData(true, "remote.log.copy.disable=true")]
    [InlineData(false, "remote.log.copy.disable=true", "local.retention.ms=5")]
    [InlineData(false, "remote.log.copy.disable=true", "cleanup.policy=compact")]
    [InlineData(true, "remote.storage.enable=false", "local.retention.ms=6", "retention.ms=5")]
    public void SettingsAreValidatedTogether(bool isValid, params string[] configs) =>
        Assert.Equal(isValid ? ErrorCode.None : ErrorCode.InvalidConfig, new TieredNode().Create(configs));

    [Fact]
    public void LocalRetentionHasNoEffectUntilATopicIsTiered()
    {
        var node = new TieredNode("remote.log.storage.system.enable=false");
        Assert.Equal(ErrorCode.InvalidConfig, node.Create());
        node.Create("remote.storage.enable=false", NothingLocal);
        node.WriteSlowly(Four);
        node.Settings["remote.log.storage.system.enable"] = "true";
        node.Restart();
        node.Pass(seconds: 30);
        Assert.Equal(1, node.StoreCalls); // the list of deleted topics
        Assert.Equal((0, -1), (node.Find(EarliestLocal).Offset, node.Find(LatestTiered).Offset));

        node.Alter("remote.storage.enable=true");
        node.Pass(seconds: 3);
        Assert.Equal(4, node.Find(EarliestLocal).Offset);
        Assert.Equal(Four, node.Read());
    }

    [Fact]
    public void OffsetsAreFoundInBothTiers()
    {
        var node = NodeWith([]);
        var time = node.Loop.Now.Milliseconds - 1000;
        foreach (var later in (int[])[10, 30, 90, 20, 50])
        {
            node.Write("k=v", timestamp: time + later);
            node.Pass(seconds: 3);
        }

        node.Restart();
        node.Write("k=v", timestamp: time + 60);
        long[] wanted = [Earliest, EarliestLocal, LatestTiered, EarliestPending, MaxTimestamp, time + 11, time + 91];
        Assert.Equal([0, 5, 4, 5, 2, 1, -1], wanted.Select(it => node.Find(it).Offset));
        node.Write("k=v", timestamp: time + 95);
        Assert.Equal((6, 6), (node.Find(time + 91).Offset, node.Find(MaxTimestamp).Offset));
    }

    [Fact]
    public void OneFetchServesEveryPartitionFromTheStore()
    {
        var node = NodeWith([]);
        node.Write("other=0", partition: 1);
        node.WriteSlowly("a=0");

        // A fetch starts the downloads of all its partitions, and returns when the first has arrived.
        Assert.Contains(node.Fetch(0, partitions: 2), answer => answer.Records.Length > 0);
        node.IsStoreDown = true;
        Assert.All(node.Fetch(0, partitions: 2), answer => Assert.True(answer.Records.Length > 0));
    }

    [Fact]
    public void AnIdlePartitionMakesNoRequests()
    {
        var node = NodeWith(Four);
        node.Pass(seconds: 30);
        var calls = node.StoreCalls;
        node.Pass(seconds: 100);

        Assert.Equal(calls, node.StoreCalls);
    }

    [Fact]
    public void AnOutageKeepsLocalRecordsAndIsReported()
    {
        var node = NodeWith(Four);
        node.IsStoreDown = true;
        node.Restart();
        node.WriteSlowly("e=4", "f=5");

        Assert.Equal(["e=4", "f=5"], node.Read(from: 4));
        Assert.Equal(0, node.Find(Earliest).Offset);
        Assert.Equal(ErrorCode.KafkaStorageError, node.Fetch(0)[0].ErrorCode);
        Assert.Equal(ErrorCode.KafkaStorageError, node.Find(timestamp: 1).ErrorCode);
        Assert.Equal("remote_storage_failing", Assert.Single(node.Problems).Kind);
        Assert.True(node.Partition.Remote!.Status!.PendingBytes > 0);

        node.IsStoreDown = false;
        node.Pass(seconds: 3);
        Assert.Empty(node.Problems);
        Assert.Equal((6, 6), (node.Find(EarliestLocal).Offset, node.Read().Count));
    }

    [Theory]
    [InlineData(".log", true, "offsets 0 to 0")]
    [InlineData(".log", false, "offsets 0 to 0")]
    [InlineData(".index", true, "offsets 0 to 0")]
    [InlineData(".index", false, "offsets 0 to 0")]
    [InlineData(".page", true, "offsets 0 to 2")]
    [InlineData(".page", false, "offsets 0 to 2")]
    public void ADamagedObjectIsReportedAndNeverSkipped(string suffix, bool isMissing, string range)
    {
        var node = NodeWith(Four);
        var (key, intact) = node.Objects.First(it => it.Key.EndsWith(suffix, StringComparison.Ordinal));
        node.Objects[key] = [.. intact];
        node.Objects[key][15] ^= 1; // in a batch, the leader epoch, which its checksum does not cover
        if (isMissing)
            node.Objects.Remove(key);
        node.Restart();

        Assert.Equal(ErrorCode.CorruptMessage, node.Fetch(0)[0].ErrorCode);
        Assert.Contains(node.Problems, it => it.Text.Contains($"{range} cannot be read: {key}"));
        node.WriteSlowly("e=4");
        Assert.Equal(5, node.Find(EarliestLocal).Offset);
        Assert.Equal(["d=3", "e=4"], node.Read(from: 3));

        node.Objects[key] = intact;
        node.Pass(seconds: 6);
        Assert.Equal([.. Four, "e=4"], node.Read());
        Assert.Empty(node.Problems);
    }

    [Fact]
    public void AnObjectThatVanishesIsUploadedAgainBeforeItsLocalCopyGoes()
    {
        var node = NodeWith(Four, "local.retention.ms=30000");
        node.Objects.Remove(node.Segments[1]);
        node.Pass(seconds: 40);

        Assert.Equal(4, node.Find(EarliestLocal).Offset);
        Assert.Equal(Four, node.Read());
        Assert.Empty(node.Problems);
    }

    [Theory]
    [InlineData(NothingLocal, "remote_log_damaged")]
    [InlineData("local.retention.ms=3600000", null)]
    public void ObjectsThatVanishAreFoundWithoutAReader(string retention, string? problem)
    {
        var node = NodeWith(Four, retention);
        node.Objects.Remove(node.Segments[2]);
        node.Objects.Remove(node.Segments[1]);
        node.Restart();
        node.Pass(seconds: 40);

        Assert.Equal(problem, node.Problems.SingleOrDefault()?.Kind);
        Assert.Equal(problem is null ? 4 : 2, node.Segments.Count);
    }

    [Fact]
    public void TheLocalRestOfACorruptObjectIsKept()
    {
        var node = NodeWith([], "local.retention.ms=20000", "segment.ms=1000");
        node.IsStoreDown = true;
        node.Write("a=0");
        node.Pass(seconds: 10);
        node.Write("b=1");
        node.IsStoreDown = false;
        node.Pass(seconds: 15);
        node.Objects[Assert.Single(node.Segments)][^1] ^= 1;
        Assert.Equal(ErrorCode.CorruptMessage, node.Fetch(0)[0].ErrorCode);
        node.Pass(seconds: 20);

        Assert.Contains(node.Problems, it => it.Kind == "remote_log_damaged");
        Assert.Equal(["b=1"], node.Read(from: 1));
    }

    [Fact]
    public void AnotherBucketIsNotTakenForAnEmptyHistory()
    {
        var node = NodeWith(Four);
        node.Objects.Clear();
        node.Restart();
        node.WriteSlowly("e=4", "f=5");

        Assert.Contains("offsets 0 to 3 are neither", Assert.Single(node.Problems).Text);
        Assert.Equal(ErrorCode.CorruptMessage, node.Fetch(0)[0].ErrorCode);
        Assert.Empty(node.Segments);
    }

    [Fact]
    public void TheHistoryOutlivesTheLossOfTheTopicsSettings()
    {
        var node = NodeWith(Four);
        node.Disk.DeleteDirectory("__cluster_metadata-0");
        node.Disk.Delete("recovery-point-offset-checkpoint");
        node.Restart();
        node.Pass(seconds: 5);
        Assert.Equal(ErrorCode.KafkaStorageError, node.Fetch(0)[0].ErrorCode);

        node.Alter("remote.storage.enable=true");
        node.Pass(seconds: 5);
        Assert.Equal(Four, node.Read());
    }

    [Fact]
    public void ANodeWithoutItsStoreSaysSo()
    {
        var node = NodeWith(Four);
        node.Settings["remote.log.storage.system.enable"] = "false";
        node.Restart();

        Assert.Equal("remote_storage_missing", Assert.Single(node.Problems).Kind);
        Assert.Equal(ErrorCode.KafkaStorageError, node.Fetch(0)[0].ErrorCode);
    }

    [Fact]
    public void AnOlderDataDirectoryDoesNotChangeTheStore()
    {
        var node = NodeWith(Four);
        var backup = node.Disk.Crash();
        node.Restart();
        node.WriteSlowly("e=first");
        var stored = node.Segments;
        node.IsStoreDown = true;
        node.Restart(backup);
        node.WriteSlowly("e=second", "f=5");
        node.IsStoreDown = false;
        node.Pass(seconds: 30);

        Assert.Contains(node.Problems, it => it.Kind == "remote_log_conflict");
        Assert.Equal(stored, node.Segments);
        Assert.Equal([.. Four, "e=second", "f=5"], node.Read());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void ALostLogContinuesFromTheStoreAndEndsItsTransactions(bool commits)
    {
        var node = NodeWith(Four);
        node.Write("decided=1", producer: 1);
        node.Write("open=1", producer: 2); // keeps the marker out of the store
        node.EndTransaction(1, commits);
        node.Pass(seconds: 3);
        node.Disk.DeleteDirectory($"{TieredNode.Topic}-0");
        node.Restart();
        node.WriteSlowly("e=4");

        Assert.Equal(commits ? [.. Four, "decided=1", "e=4"] : [.. Four, "e=4"], node.Read());
    }

    [Fact]
    public void ACrashBetweenTwoMarkersLeavesNoTransactionOpen()
    {
        var node = NodeWith(Four);
        WriteTwoTransactionsWithoutUploadingTheirMarkers(node);
        node.Disk.DeleteDirectory($"{TieredNode.Topic}-0");
        node.Restart();
        node.Pass(seconds: 1);

        CrashLosing(node, markers: 1);
        node.WriteSlowly("e=4");

        Assert.Equal([.. Four, "committed=1", "e=4"], node.Read());
    }

    [Fact]
    public void AnUncleanLeaderWithMoreThanTheStoreEndsItsTransactions()
    {
        var node = NodeWith(Four, "local.retention.ms=-2");
        WriteTwoTransactionsWithoutUploadingTheirMarkers(node);
        node.IsStoreDown = true;
        CrashLosing(node, markers: 2);
        node.EndTransaction(3, commits: false);

        ElectUncleanly(node);

        Assert.Equal([.. Four, "committed=1"], node.Read());
    }

    [Fact]
    public void ALeaderThatStartsFromTheStoreKeepsWhatTheStoreHasLost()
    {
        var node = NodeWith(["a=only here"], "local.retention.ms=-2");
        var behind = node.Disk.Crash();
        node.WriteSlowly("b=1");
        node.Objects.Remove(node.Segments[0]);
        node.IsStoreDown = true;
        node.Restart(behind);

        ElectUncleanly(node);

        Assert.Equal(["b=1"], node.Read(from: 1));
        Assert.Contains(node.Disk.Paths.Select(node.Disk.Content), it => it.AsSpan().IndexOf("only here"u8) >= 0);
    }

    [Fact]
    public void DeletionsReachTheStore()
    {
        var node = NodeWith(Four);
        node.Call<DeleteRecordsResponse>(ApiKey.DeleteRecords, 2, new DeleteRecordsRequest
        {
            Topics = [new() { Name = TieredNode.Topic, Partitions = [new() { Offset = 1 }] }],
        });
        Assert.Equal(ErrorCode.OffsetOutOfRange, node.Fetch(0)[0].ErrorCode);
        node.Pass(seconds: 2);
        Assert.Equal(3, node.Segments.Count);

        node.Alter($"retention.bytes={2 * node.Objects[node.Segments[0]].Length}");
        node.Pass(seconds: 2);
        Assert.Equal((2, 2), (node.Find(Earliest).Offset, node.Segments.Count));

        node.Alter("retention.ms=9000");
        Assert.Equal((3, 1), (node.Find(Earliest).Offset, node.Segments.Count));

        node.IsStoreDown = true;
        node.Delete();
        node.Settings["remote.log.deleted.retention.ms"] = "0";
        node.Restart();
        node.IsStoreDown = false;
        node.Pass(seconds: 2);
        Assert.Empty(node.Objects);
    }

    [Fact]
    public void TieringIsPausedTurnedOffAndOnAgain()
    {
        var node = NodeWith(Four);
        node.Alter("remote.log.copy.disable=true", "local.retention.ms=-2");
        node.WriteSlowly("e=4");
        Assert.Equal((4, 5), (node.Segments.Count, node.Read().Count));

        Assert.Equal(ErrorCode.InvalidConfig, node.Alter("remote.storage.enable=false"));
        node.Alter("remote.storage.enable=false", "remote.log.delete.on.disable=true");
        node.Pass(seconds: 2);
        Assert.Equal((0, 4), (node.Segments.Count, node.Find(Earliest).Offset));

        node.Alter("remote.storage.enable=true", "remote.log.copy.disable=false", NothingLocal);
        node.Pass(seconds: 3);
        Assert.Equal(5, node.Find(EarliestLocal).Offset);
        Assert.Equal(["e=4"], node.Read(from: 4));
    }

    [Theory]
    [InlineData("encryption.enable=false")]
    [InlineData("encryption.enable=true")]
    public void ACompactedTopicStaysCompacted(string encryption)
    {
        var node = NodeWith(["a=old", "b=old", "c=kept"], [.. Compacted, "local.retention.ms=-2", encryption]);
        node.Write("c=aborted", producer: 1);
        node.EndTransaction(1, commits: false);
        node.Write("a=new", producer: 1);
        node.EndTransaction(1, commits: true);
        node.WriteSlowly("b", "z=1", "y=1");
        Assert.Equal(["c=kept", "a=new", "b", "z=1", "y=1"], node.Read());

        node.Pass(seconds: 30);
        node.WriteSlowly("z=2", "x=1");
        Assert.Equal(["c=kept", "a=new", "y=1", "z=2", "x=1"], node.Read());
        Assert.DoesNotContain(node.Segments, key => node.Objects[key].AsSpan().IndexOf("old"u8) >= 0);
        Assert.Equal(2, node.Segments.Count);
    }

    [Fact]
    public void EncryptedRecordsNeedOnlyTheMasterKey()
    {
        var node = NodeWith(["a=confidential"], "encryption.enable=true");
        node.MasterKey = $"{2:x64}\n{1:x64}";
        node.Restart();
        node.MasterKey = $"{2:x64}";
        node.Disk.Delete("encryption.keys");
        node.Disk.Delete("encryption.keys.copy");
        node.Restart();

        Assert.Equal(["a=confidential"], node.Read());
        Assert.DoesNotContain(
            node.Objects.Values.Concat(node.Disk.Paths.Select(node.Disk.Content)),
            bytes => bytes.AsSpan().IndexOf("confidential"u8) >= 0);

        node.MasterKey = $"{3:x64}";
        node.Restart();
        Assert.Equal(ErrorCode.KafkaStorageError, node.Fetch(0)[0].ErrorCode);
    }

    [Fact]
    public void QuotasAndTheCacheLimitHold()
    {
        const int megabyte = 1_000_000;
        const int cacheBytes = 16 << 20;
        var node = new TieredNode(
            $"remote.log.manager.copy.max.bytes.per.second={2 * megabyte}",
            $"remote.log.manager.fetch.max.bytes.per.second={megabyte}", $"remote.log.cache.bytes={cacheBytes}");
        node.Create(NothingLocal, "segment.bytes=1048576");
        for (var i = 0; i < 24; i++)
            node.Write("k=" + new string('v', megabyte));
        node.Pass(seconds: 6);
        Assert.InRange(node.Find(EarliestPending).Offset, 8, 15);

        node.Pass(seconds: 10);
        var began = node.Loop.Now.Milliseconds;
        Assert.Equal(24, node.Read().Count);
        Assert.InRange(node.Loop.Now.Milliseconds - began, 21_000, 27_000); // simulated time
        Assert.InRange(node.Disk.Paths.Where(it => it.Contains("cache")).Sum(node.Disk.LengthOf), 1, cacheBytes);
    }

    private static void WriteTwoTransactionsWithoutUploadingTheirMarkers(TieredNode node)
    {
        node.Write("committed=1", producer: 1);
        node.Write("aborted=1", producer: 2);
        node.Write("open=1", producer: 3);
        node.EndTransaction(1, commits: true);
        node.EndTransaction(2, commits: false);
        node.Pass(seconds: 3);
        node.Alter("remote.log.copy.disable=true", "local.retention.ms=-2");
    }

    /// <summary>Kills the node, whose log loses its last markers.</summary>
    private static void CrashLosing(TieredNode node, int markers)
    {
        const int markerBytes = 78;
        var disk = node.Disk.Kill();
        var folder = $"{TieredNode.Topic}-0/";
        var segment = disk.Paths.Where(path => path.Contains(folder) && Path.GetExtension(path) == ".log").Max()!;
        using (var file = disk.Open(segment))
            file.Truncate(node.Partition.Log.Segments[^1].Size - (markers * markerBytes));
        disk.Delete("recovery-point-offset-checkpoint");
        node.Restart(disk);
    }

    /// <summary>Also ends the store's outage, during which the node has not compared its log with the store.</summary>
    private static void ElectUncleanly(TieredNode node)
    {
        var (replica, epoch) = (node.Partition, new LeaderEpoch(node.Partition.LeaderEpoch.Value + 1));
        replica.Assign(replica.Image with { LeaderEpoch = epoch, UncleanEpoch = epoch }, replica.ReplicaSettings);
        node.IsStoreDown = false;
        node.Pass(seconds: 3);
    }

    private static TieredNode NodeWith(string[] records, params string[] configs)
    {
        var node = new TieredNode();
        Assert.Equal(ErrorCode.None, node.Create([NothingLocal, .. configs]));
        node.WriteSlowly(records);
        return node;
    }
}
