using Millrace.Broker.Cluster;
using Millrace.Broker.Io;
using Millrace.Broker.Partitions;
using Millrace.Core.Controller;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;
using Millrace.Shared.Simulated;
using Millrace.Unit.Broker.Cluster.Quorum;
using Millrace.Unit.Core.Log;

namespace Millrace.Unit.Broker.Cluster;

/// <summary>A single node with two data directories. Partition 0 is in the first, and partition 1 in the second.
/// </summary>
public sealed class SeveralDirectoriesTests
{
    private readonly SimCluster _cluster = new() { Replicates = true };
    private readonly Uuid _secondId = Randomness.Machine.NewUuid();

    public SeveralDirectoriesTests()
    {
        (Node.Second, Node.Removed) = ((_secondId, new SimDisk()), []);
        Node.StartAlone();
        Assert.Equal(ErrorCode.None, _cluster.Create(Node, "t", 2));
        Assert.Equal([ErrorCode.None, ErrorCode.None], [Produce(0, "a"), Produce(1, "b")]);
    }

    private SimMember Node => _cluster[1];

    private SimDisk Second => Node.Second!.Value.Disk;

    [Fact]
    public void NewReplicasGoToTheDirectoryWithTheFewest()
    {
        _cluster.Create(Node, "u", 1);
        Restart();
        _cluster.Create(Node, "v", 3);

        Assert.Equal(["/data None t-0 u-0 v-1", "/data2 None t-1 v-0 v-2"], Directories());
        Assert.Equal([true, false], [Node.Disk.Exists("t-0"), Node.Disk.Exists("t-1")]);
        Assert.Equal([1, 1], [Replica(0).Log.LogEndOffset.Value, Replica(1).Log.LogEndOffset.Value]);
    }

    [Fact]
    public void AFailedDirectoryTakesOnlyItsOwnReplicasOffline()
    {
        Second.FailFlushes = true;
        Assert.Equal(ErrorCode.KafkaStorageError, Produce(1, "refused"));
        _cluster.Run(1000);

        AssertSecondIsOffline();
        Assert.Single(Node.Log, line => line.StartsWith(
            "The data directory /data2 is offline, with 1 replicas", StringComparison.Ordinal));
        _cluster.Create(Node, "u", 2);
        Assert.Equal(["/data None t-0 u-0 u-1", "/data2 KafkaStorageError"], Directories());

        Restart();
        Assert.Equal(ErrorCode.None, Produce(1, "c"));
        Assert.Equal(2, Replica(1).Log.LogEndOffset.Value);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void AReplicaWhoseDirectoryIsMissingStaysOfflineUntilItReturns(bool isInLogDirs)
    {
        Node.Kill();
        var second = Node.Second;
        (Node.IsSecondAbsent, Node.Second) = (isInLogDirs, isInLogDirs ? second : null);
        Restart();
        Restart();

        AssertSecondIsOffline();
        Assert.False(Node.Disk.Exists("t-1"));
        Assert.Contains(Node.Log, line => line.Contains($"log.dirs.removed={_secondId}", StringComparison.Ordinal));

        (Node.IsSecondAbsent, Node.Second) = (false, second);
        Restart();
        Assert.Equal(ErrorCode.None, Produce(1, "c"));
        Assert.Equal(2, Replica(1).Log.LogEndOffset.Value);
    }

    [Fact]
    public void TheReplicasOfARemovedDirectoryStartEmptyAndSaySo()
    {
        (Node.Second, Node.Removed) = ((Randomness.Machine.NewUuid(), new SimDisk()), [_secondId]);
        Restart();

        Assert.Contains(Node.Log, line => line.Contains("such as t-1, were in a directory", StringComparison.Ordinal));
        Assert.Equal(ErrorCode.None, Produce(1, "c"));
        Assert.Equal(1, Replica(1).Log.LogEndOffset.Value);
        Assert.Equal(["/data None t-0", "/data2 None t-1"], Directories());
    }

    [Fact]
    public void TheWarningAboutARemovedDirectoryNamesUserPartitionsAndLostCoordinatorState()
    {
        foreach (var type in (sbyte[])[0, 1])
        {
            _cluster.Ask<FindCoordinatorResponse>(
                Node, ApiKey.FindCoordinator, new FindCoordinatorRequest { KeyType = type, CoordinatorKeys = ["k"] });
        }

        _cluster.Run(500);
        (Node.Second, Node.Removed) = ((Randomness.Machine.NewUuid(), new SimDisk()), [_secondId]);
        Restart();

        Assert.Contains(Node.Log, line => line.Contains("such as t-1, were in a directory", StringComparison.Ordinal)
            && line.Contains("committed offsets", StringComparison.Ordinal)
            && line.Contains("transaction find-hanging", StringComparison.Ordinal));
    }

    [Fact]
    public void APartitionInTwoDirectoriesIsRefused()
    {
        Node.Kill();
        CopyFolder(Second, Node.Disk, "t-1");

        var refusal = Assert.Throws<IOException>(Node.StartAlone);

        Assert.Contains("move /data/t-1 out of the data directories", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void AMovedFolderKeepsItsRecordsAndItsLogStartOffset()
    {
        Produce(1, "c");
        var deleted = _cluster.Ask<DeleteRecordsResponse>(Node, ApiKey.DeleteRecords, new DeleteRecordsRequest
        {
            Topics = [new() { Name = "t", Partitions = [new() { PartitionIndex = 1, Offset = 1 }] }],
        });
        Assert.Equal(ErrorCode.None, deleted.Topics[0].Partitions[0].ErrorCode);
        Node.Kill();
        CopyFolder(Second, Node.Disk, "t-1");
        Second.DeleteDirectory("t-1");
        Second.FlushDirectory("");
        Restart();
        Node.Second = null;
        Restart();

        Assert.Equal(["/data None t-0 t-1"], Directories());
        Assert.Equal((1, 2), (Replica(1).Log.LogStartOffset.Value, Replica(1).Log.LogEndOffset.Value));
    }

    [Fact]
    public void ACopyDoesNotReplaceAReplicaWhoseDirectoryIsAbsent()
    {
        Node.Kill();
        CopyFolder(Second, Node.Disk, "t-1");
        Node.IsSecondAbsent = true;
        Restart();

        AssertSecondIsOffline();
    }

    [Theory]
    [InlineData("/data2", false)]
    [InlineData("/data2", true)]
    [InlineData("/data", false)]
    public void AnOutdatedCopyOfADirectoryIsRefusedUntilItIsAccepted(string path, bool isOfLastRun)
    {
        var copy = (path == "/data" ? Node.Disk : Second).Crash();
        if (!isOfLastRun)
            Restart();
        Assert.Equal(ErrorCode.None, Produce(1, "c"));
        if (isOfLastRun)
            Node.Parts.Close();
        Node.IsSecondAbsent = true;
        Restart();
        Node.Kill();
        Node.IsSecondAbsent = false;
        (Node.Disk, Node.Second) = path == "/data" ? (copy, Node.Second) : (Node.Disk, (_secondId, copy));

        var refusal = Assert.Throws<IOException>(Node.StartAlone);
        Assert.Contains($"delete {path}/{DirectoryGenerations.FileName}", refusal.Message, StringComparison.Ordinal);

        copy.Delete(DirectoryGenerations.FileName);
        Node.StartAlone();
        Restart();
        Assert.Single(Node.Log, line => line.Contains($"{path} is an outdated copy", StringComparison.Ordinal));
        Assert.Equal(ErrorCode.None, Produce(1, "d"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void ACrashBetweenTheWritesOfAGenerationOutdatesNoDirectory(int fatalWrite)
    {
        Node.Kill();
        Node.Disk.Before = Second.Before = (call, path) =>
        {
            if (call == DiskCall.Rename && path == DirectoryGenerations.FileName && --fatalWrite == 0)
                throw new OperationCanceledException();
        };
        Assert.Throws<OperationCanceledException>(Node.StartAlone);

        Restart();

        Assert.False(Node.Parts.Directories.HasOutdated);
    }

    [Fact]
    public void ADirectoryThatWasFullAtAStartIsNotOutdated()
    {
        Node.Kill();
        Second.IsFull = true;
        Node.StartAlone();
        Second.IsFull = false;

        Restart();

        Assert.False(Node.Parts.Directories.HasOutdated);
    }

    [Fact]
    public void ACoordinatorLogThatCannotBeOpenedStopsOnlyTheGroupsOfItsDirectory()
    {
        List<string> groups = [.. Enumerable.Range(0, 10).Select(i => $"g{i}")];
        var find = new FindCoordinatorRequest { CoordinatorKeys = groups };
        _cluster.Ask<FindCoordinatorResponse>(Node, ApiKey.FindCoordinator, find);
        _cluster.Run(500);
        Node.Kill();
        Second.Refuses = path => path.StartsWith("__consumer_offsets-7/0", StringComparison.Ordinal);
        Node.StartAlone();
        _cluster.Run(1000);

        var found = _cluster.Ask<FindCoordinatorResponse>(Node, ApiKey.FindCoordinator, find).Coordinators;
        Assert.Equal(
            [ErrorCode.None, ErrorCode.CoordinatorNotAvailable], found.Select(it => it.ErrorCode).Distinct().Order());
        var offsets = _cluster.Ask<OffsetFetchResponse>(Node, ApiKey.OffsetFetch, new OffsetFetchRequest
        {
            Groups = [new() { GroupId = found.First(it => it.ErrorCode == ErrorCode.None).Key }],
        });
        Assert.Equal(ErrorCode.None, offsets.Groups[0].ErrorCode);
        AssertSecondIsOffline();
    }

    [Fact]
    public void ATopicThatWasDeletedWhileItsDirectoryWasAbsentDoesNotReturn()
    {
        Node.IsSecondAbsent = true;
        Restart();
        _cluster.Ask<DeleteTopicsResponse>(
            Node, ApiKey.DeleteTopics, new DeleteTopicsRequest { Topics = [new() { Name = "t" }], TimeoutMs = 1000 });
        _cluster.Create(Node, "t", 2);
        Node.IsSecondAbsent = false;
        Restart();

        Assert.Equal(0, Replica(1).Log.LogEndOffset.Value);
        Assert.False(Second.Exists("t-1"));
    }

    [Fact]
    public void AFullDirectoryRejectsOnlyItsOwnWrites()
    {
        Second.IsFull = true;
        Assert.Equal([ErrorCode.None, ErrorCode.KafkaStorageError], [Produce(0, "c"), Produce(1, "d")]);
        Assert.Equal(ErrorCode.KafkaStorageError, _cluster.Create(Node, "u", 2));

        Second.IsFull = false;
        Assert.Equal(ErrorCode.None, Produce(1, "d"));
    }

    [Theory]
    [InlineData("/data2", ErrorCode.None)]
    [InlineData("/data", ErrorCode.PolicyViolation)]
    [InlineData("/other", ErrorCode.LogDirNotFound)]
    public void ARunningNodeMovesNoReplica(string path, ErrorCode expected)
    {
        var response = _cluster.Ask<AlterReplicaLogDirsResponse>(
            Node, ApiKey.AlterReplicaLogDirs, new AlterReplicaLogDirsRequest
            {
                Dirs = [new() { Path = path, Topics = [new() { Name = "t", Partitions = [1] }] }],
            });

        Assert.Equal(expected, response.Results[0].Partitions[0].ErrorCode);
    }

    [Fact]
    public void TheDataKeysSurviveTheLossOfTheFirstDirectory()
    {
        var master = Millrace.Protocol.Encryption.MasterKeys.Parse(new string('1', 64));
        var key = DataKeys.New(LogFixture.Now, Randomness.Machine);
        SimDisk first = new(), second = new(), replacement = new();
        DataKeys.Write(first, [key], master, Randomness.Machine);

        BatchCipher.Open(first, master, Randomness.Machine, long.MaxValue, [second]);
        BatchCipher.Open(replacement, master, Randomness.Machine, long.MaxValue, [second.Crash()]);

        Assert.Equal(key.Bytes, Assert.Single(DataKeys.Read(replacement.Crash(), master, out _)).Bytes);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void ADataKeyThatCannotBeStoredTakesNoLogOfAnotherDirectoryOffline(bool hasKey)
    {
        var master = Millrace.Protocol.Encryption.MasterKeys.Parse(new string('1', 64));
        SimDisk first = new(), second = new();
        var cipher = BatchCipher.Open(first, master, Randomness.Machine, rotationMs: 1000, [second]);
        var log = PartitionLog.Open(
            second, new TopicPartition("t", 0), LogSettings.Default with { Encrypts = true, Cipher = cipher },
            LogFixture.Now, new LogOpening(false, Offset.Zero, Offset.Zero));
        ErrorCode Append(long afterMs) => log.Append(
            LogFixture.Batch(["v"]), new LeaderEpoch(0), LogFixture.Now + afterMs, AppendOrigin.Client).Error;
        if (hasKey)
            Append(0);

        first.FailWrites = true;
        Assert.Equal(hasKey ? ErrorCode.None : ErrorCode.KafkaStorageError, Append(2000));
        Assert.False(log.IsOffline);

        first.FailWrites = false;
        Assert.Equal(ErrorCode.None, Append(100_000));
        Assert.Equal(hasKey ? 2 : 1, DataKeys.Read(second, master, out _).Length);
    }

    private void AssertSecondIsOffline()
    {
        Assert.Equal([ErrorCode.None, ErrorCode.KafkaStorageError], [Produce(0, "x"), Produce(1, "y")]);
        var partitions = _cluster.Ask<MetadataResponse>(
            Node, ApiKey.Metadata, new MetadataRequest { Topics = [new() { Name = "t" }] }).Topics[0].Partitions;
        Assert.Equal([1, PartitionImage.NoLeader], partitions.Select(it => it.LeaderId));
        Assert.Equal([[], [1]], partitions.Select(it => it.OfflineReplicas));
    }

    private static void CopyFolder(SimDisk from, SimDisk to, string folder)
    {
        to.CreateDirectory(folder);
        to.FlushDirectory("");
        foreach (var path in from.List(folder).Select(name => $"{folder}/{name}"))
            to.SetContent(path, from.Content(path));
    }

    private Partition Replica(int index) => Node.Parts.Topics.Find("t", index)!;

    private void Restart()
    {
        Node.Kill();
        Node.StartAlone();
        _cluster.Run(500);
    }

    private ErrorCode Produce(int partition, string value) =>
        _cluster.Ask<ProduceResponse>(Node, ApiKey.Produce, new ProduceRequest
        {
            Acks = -1,
            TopicData =
            [
                new()
                {
                    TopicId = Node.Image.Find("t")!.Id,
                    PartitionData = [new() { Index = partition, Records = new(LogFixture.Batch([value])) }],
                },
            ],
        }).Responses[0].PartitionResponses[0].ErrorCode;

    /// <summary>The response to DescribeLogDirs, as "PATH ERROR PARTITION...".</summary>
    private IEnumerable<string> Directories() => _cluster
        .Ask<DescribeLogDirsResponse>(Node, ApiKey.DescribeLogDirs, new DescribeLogDirsRequest { Topics = null })
        .Results.Select(dir => $"{dir.LogDir} {dir.ErrorCode}" + string.Concat(
            dir.Topics.SelectMany(topic => topic.Partitions, (topic, it) => $" {topic.Name}-{it.PartitionIndex}")));
}
