using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Control;
using Millrace.Broker.Cluster.Lifecycle;
using Millrace.Broker.Io;
using Millrace.Broker.Network;
using Millrace.Broker.Partitions;
using Millrace.Broker.Requests.Cluster;
using Millrace.Broker.Requests.Topics;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Core.Quotas;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;
using Millrace.Shared.Simulated;
using Millrace.Unit.Broker.Coordinators;
using Millrace.Unit.Broker.Partitions;
using Millrace.Unit.Core.Log;

namespace Millrace.Unit.Broker.Cluster;

/// <summary>What the controller decides is stored or refused, and then in force.</summary>
public sealed class ActiveControllerTests
{
    private readonly PartitionFixture _fixture = new();
    private readonly FewRecords _log = new();
    private readonly List<string> _told = [];
    private readonly List<string> _audited = [];
    private readonly NodeMetadata _metadata = new(1);
    private readonly SimConnection _client;
    private readonly ControllerChannel _controller;
    private readonly ClientQuotas _quotas = new(new QuotaWindows(1, 1000));
    private readonly LogCheckpoints _checkpoints;

    public ActiveControllerTests()
    {
        var settings = new BrokerSettings([]);
        var directories = _fixture.NewDirectories();
        _checkpoints = directories.Metadata.Checkpoints;
        _fixture.Topics.Remove(_fixture.Topics.Find("orders")!);
        var publisher = new MetadataPublisher(
            directories, _fixture.Topics, new CoordinatorNode(_fixture.Loop, _fixture.Topics).Parts.All, settings,
            _fixture.Loop)
        {
            Log = _ => { },
        };
        _client = new SimConnection(_fixture.Loop);
        var (loop, core) = (_fixture.Loop, new Millrace.Core.Controller.Controller(settings, Randomness.Machine));
        var active = new ActiveController(loop, core, _log, new LocalDiskCheck(directories, _told.Add), _told.Add);
        var requests = new ControllerRequests(loop, active, _log, new QuorumProgress(null), _quotas, _audited.Add);
        _controller = new ControllerChannel(loop, loop, _log, requests, remote: null);
        var queue = new PublishingQueue(loop, _metadata, publisher, directories, _told.Add);
        new SingleNode(core, _log, new MetadataListener(1, core, _log, queue), directories, _told.Add)
            .Start(new NodeState(new Uuid(1, 1), new Uuid(2, 2)) { IsLogEmpty = true });
    }

    /// <summary>Any pass over all topics allocates for each, so the allocated bytes show one without a clock.</summary>
    [Fact]
    public void CreatingATopicCostsTheSameBesideManyAsBesideFew()
    {
        var count = 0;

        Assert.InRange((double)CostBeside(100) / CostBeside(3000), 0.7, 1.4);
        Assert.Equal(ErrorCode.InvalidTopic, Create("shop.table.7").ErrorCode);
        Assert.Equal(ErrorCode.None, Delete("shop.table_7"));
        Assert.Null(_fixture.Topics.Find("shop.table_7"));
        Assert.Equal(ErrorCode.None, Create("shop.table.7").ErrorCode);

        long CostBeside(int topics)
        {
            var request = new CreateTopicsRequest { TimeoutMs = 1000 };
            while (count < topics)
                request.Topics.Add(new() { Name = $"shop.table_{count++}", NumPartitions = 1, ReplicationFactor = 1 });
            Ask<CreateTopicsResponse>(ApiKey.CreateTopics, 7, request);
            return Enumerable.Range(0, 5).Min(_ =>
            {
                var before = GC.GetAllocatedBytesForCurrentThread();
                Assert.Equal(ErrorCode.None, Create($"shop.table_{count++}").ErrorCode);
                return GC.GetAllocatedBytesForCurrentThread() - before;
            });
        }
    }

    [Fact]
    public void ASettingIsInForceWhenItsChangeIsAnswered()
    {
        Create("t");

        Assert.Equal(ErrorCode.None, Alter("t", "retention.ms", "5").ErrorCode);

        Assert.Equal(5, _fixture.Topics.Find("t", 0)!.Log.Settings.RetentionMs);
    }

    [Fact]
    public void WhatIsStoredAndNothingElseIsAudited()
    {
        Create("t");
        Alter("t", "retention.ms", "5");
        Alter("t", "retention.ms", "five");
        _log.IsFull = true;
        Create("u");
        Delete("t");

        string[] changes = ["created topic t", "set retention.ms=5 of topic t", "deleted topic t"];
        Assert.Equal(changes.Select(change => $"/127.0.0.1 \"test\" {change}"), _audited);
    }

    /// <summary>The metadata log may have room of its own, where there is none for a topic's files.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void AFullDiskRefusesAllButDeletionsAndRetention(bool isLogFull)
    {
        Create("t");
        (_log.IsFull, _fixture.Disk.IsFull) = (isLogFull, !isLogFull);

        Assert.Equal(ErrorCode.KafkaStorageError, Create("u").ErrorCode);
        Assert.Equal(ErrorCode.KafkaStorageError, Alter("t", "segment.ms", "5").ErrorCode);
        Assert.Equal(ErrorCode.None, Alter("t", "retention.ms", "5").ErrorCode);
        Assert.Null(_fixture.Topics.Find("u"));
        var id = 0L;
        new ProducerIds(_controller, _metadata).Next((next, _) => id = next);
        _fixture.Loop.RunPosted();
        Assert.Equal(-1, id);
        Assert.Equal(ErrorCode.None, Delete("t"));
        Assert.Null(_fixture.Topics.Find("t"));
        Assert.True(_controller.IsDiskFull);

        (_log.IsFull, _fixture.Disk.IsFull) = (false, false);
        Assert.Equal(ErrorCode.None, Create("u").ErrorCode);
        Assert.False(_controller.IsDiskFull);
        Assert.Equal(
            [
                "The disk is full: metadata changes are rejected, except topic deletions and retention.",
                "Metadata changes are accepted again.",
            ],
            _told);
    }

    /// <summary>A crash would give it the former one's recovery point.</summary>
    [Fact]
    public void ATopicIsNotCreatedWhileTheCheckpointsNameAFormerOne()
    {
        Create("t");
        Partition partition = _fixture.Topics.Find("t", 0)!;
        partition.Append(LogFixture.Batch(["v"]), AppendOrigin.Client, LogFixture.Now, new Heard([]));
        partition.Flush();
        _checkpoints.Note(partition.Log, partition.HighWatermark);
        _checkpoints.Write();
        _fixture.Disk.Refuses = path => path.Contains("checkpoint", StringComparison.Ordinal);
        Assert.Equal(ErrorCode.None, Delete("t"));

        Assert.Equal(ErrorCode.KafkaStorageError, Create("t").ErrorCode);

        _fixture.Disk.Refuses = _ => false;
        Assert.Equal(ErrorCode.None, Create("t").ErrorCode);
        Assert.Equal(Offset.None, new LogCheckpoints(_fixture.Disk.Crash()).RecoveryPointOf(partition.Id));
    }

    [Fact]
    public void WhoHasCreatedAndDeletedTooMuchIsRefusedUntilItHasWaited()
    {
        LimitMutations();
        Assert.Equal(ErrorCode.None, Create("t").ErrorCode);
        Assert.Equal(ErrorCode.None, Delete("t")); // which leaves a debt

        Assert.Equal(ErrorCode.ThrottlingQuotaExceeded, Create("u").ErrorCode);
        Assert.Null(_fixture.Topics.Find("u"));

        _fixture.Loop.Advance(1000);
        Assert.Equal(ErrorCode.None, Create("u").ErrorCode);
    }

    [Fact]
    public void TopicsThatAreCreatedWhenTheyAreAskedForCountToo()
    {
        LimitMutations();
        var metadata = new MetadataHandler(
            _fixture.Topics, new TopicCreator(_controller), new NodeMetadata(1), new NodeIdentity("cluster", 1),
            new BrokerSettings([]));
        var request = new MetadataRequest
        {
            Topics = [.. "tuv".Select(name => new MetadataRequest.Topic { Name = $"{name}" })],
        };
        _client.Send(metadata, ApiKey.Metadata, 1, request);
        _fixture.Loop.RunPosted();

        Assert.NotNull(_fixture.Topics.Find("u")); // which leaves a debt
        Assert.Null(_fixture.Topics.Find("v"));

        _fixture.Loop.Advance(1000);
        _client.Send(metadata, ApiKey.Metadata, 1, request);
        _fixture.Loop.RunPosted();
        Assert.NotNull(_fixture.Topics.Find("v"));
    }

    private void LimitMutations() => _quotas.Set(ClientQuotasImage.Empty.Replay(new ClientQuotaRecord
    {
        Entity = [new() { EntityType = "client-id", EntityName = "test" }],
        Key = "controller_mutation_rate",
        Value = 1,
    }));

    private CreateTopicsResponse.CreatableTopicResult Create(string name)
    {
        var request = new CreateTopicsRequest
        {
            Topics = [new() { Name = name, NumPartitions = 1, ReplicationFactor = 1 }],
            TimeoutMs = 1000,
        };
        return Ask<CreateTopicsResponse>(ApiKey.CreateTopics, 7, request)
            .Topics[0];
    }

    private ErrorCode Delete(string name)
    {
        var request = new DeleteTopicsRequest { TopicNames = [name] };
        return Ask<DeleteTopicsResponse>(
            ApiKey.DeleteTopics, 5, request).Responses[0].ErrorCode;
    }

    private IncrementalAlterConfigsResponse.AlterConfigsResourceResponse Alter(string topic, string name, string value)
    {
        var resource = new IncrementalAlterConfigsRequest.AlterConfigsResource
        {
            ResourceType = (sbyte)ConfigResource.Topic,
            ResourceName = topic,
            Configs = [new() { Name = name, Value = value }],
        };
        var request = new IncrementalAlterConfigsRequest { Resources = [resource] };
        return Ask<IncrementalAlterConfigsResponse>(
            ApiKey.IncrementalAlterConfigs, 1, request).Responses[0];
    }

    private T Ask<T>(ApiKey key, short version, IMessage request)
        where T : IMessage
    {
        PendingRequest pending = _client.Send(new ForwardingHandler(_controller), key, version, request);
        _fixture.Loop.RunPosted();
        return _client.Answer<T>(pending);
    }

    /// <summary>A log without a disk that can say that it is full.</summary>
    private sealed class FewRecords : IMetadataLog
    {
        private IMetadataFeed? _feed;

        public bool IsFull { get; set; }

        public MetadataLeader Leader { get; } = new(1, LeaderEpoch.Zero, null);

        public Offset EndOffset { get; private set; } = Offset.Zero;

        public void Start(IMetadataFeed feed) => _feed = feed;

        public void Append(IReadOnlyList<IMessage> records, bool isUrgent, Action<AppendOutcome> done)
        {
            var isStored = isUrgent || !IsFull;
            EndOffset += isStored ? records.Count : 0;
            _feed!.OnCommitted(isStored ? records : []);
            done(isStored ? AppendOutcome.Stored : AppendOutcome.DiskFull);
        }

        public void CatchUp(Action done) => done();

        public void SnapshotIfDue(ClusterImage image)
        {
        }
    }
}
