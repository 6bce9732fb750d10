using System.Text;
using Millrace.Base;
using Millrace.Broker;
using Millrace.Broker.Cluster;
using Millrace.Broker.Hosting;
using Millrace.Broker.Network;
using Millrace.Broker.Partitions;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Log;
using Millrace.Core.Tiering;
using Millrace.Protocol;
using Millrace.Protocol.Encryption;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;
using Millrace.Shared.Simulated;

namespace Millrace.Simulation.Tiering;

/// <summary>A single node with one topic and a store in memory, whose faults and time a test controls.</summary>
internal sealed class TieredNode : IFlushQueue, IRemoteStore
{
    public const string Topic = "history";

    private const int StepMs = 100;
    private static readonly RemoteFailure Down = new(RemoteError.Unavailable, "connection refused");

    private readonly SeededIds _ids = new(new Random(1));
    private readonly MemoryRemoteStore _store = new();
    private BrokerParts _parts = null!;
    private NodeProblems _problems = null!;
    private Dictionary<ApiKey, RequestHandler> _handlers = [];

    public TieredNode(params string[] settings)
    {
        SynchronizationContext.SetSynchronizationContext(null); // Continuations must stay on the simulated loop.
        foreach (var (name, value) in Pairs(settings))
            Settings[name] = value;
        Start();
    }

    public Dictionary<string, string> Settings { get; } = new()
    {
        ["remote.log.storage.system.enable"] = "true",
        ["remote.log.manager.task.interval.ms"] = "1000",
        ["remote.log.upload.interval.ms"] = "0",
        ["log.segment.delete.delay.ms"] = "0",
        ["log.retention.check.interval.ms"] = "1000",
    };

    public string MasterKey { get; set; } = $"{1:x64}";

    public SimDisk Disk { get; private set; } = new();

    public SimLoop Loop { get; private set; } = new();

    public SortedDictionary<string, byte[]> Objects => _store.Objects;

    public List<string> Segments => [.. Objects.Keys.Where(key => key.EndsWith(".log", StringComparison.Ordinal))];

    public bool IsStoreDown { get; set; }

    public int StoreCalls { get; private set; }

    public IReadOnlyList<Problem> Problems => _problems.Current;

    public Partition Partition => _parts.Topics.Find(Topic, 0)!;

    public string Url => _store.Url;

    /// <summary>Kills the process and starts another, on the same disk or on the given one.</summary>
    public void Restart(SimDisk? disk = null)
    {
        var next = new SimLoop();
        next.Advance(Loop.Now.Milliseconds - next.Now.Milliseconds);
        (Disk, Loop) = (disk ?? Disk.Kill(), next);
        Start();
    }

    public void Pass(int seconds)
    {
        for (var ms = 0; ms < seconds * 1000; ms += StepMs)
            Loop.Advance(StepMs);
    }

    public T Call<T>(ApiKey key, short version, IMessage request)
        where T : IMessage, new()
    {
        var connection = new SimConnection(Loop);
        var pending = connection.Send(_handlers[key], key, version, request);
        Loop.RunPosted();
        for (var i = 0; i < 1000 && !connection.IsAnswered(pending); i++)
            Loop.Advance(StepMs);
        return connection.Answer<T>(pending);
    }

    /// <summary>Creates the tiered topic, with two partitions.</summary>
    public ErrorCode Create(params string[] configs)
    {
        var topic = new CreateTopicsRequest.CreatableTopic { Name = Topic, NumPartitions = 2, ReplicationFactor = 1 };
        foreach (var (name, value) in Pairs(["remote.storage.enable=true", .. configs]))
            topic.Configs.Add(new() { Name = name, Value = value });
        return Call<CreateTopicsResponse>(ApiKey.CreateTopics, 7, new CreateTopicsRequest { Topics = [topic] })
            .Topics[0].ErrorCode;
    }

    public void Delete() => Call<DeleteTopicsResponse>(
        ApiKey.DeleteTopics, 6, new DeleteTopicsRequest { Topics = [new() { Name = Topic }] });

    public ErrorCode Alter(params string[] configs)
    {
        var request = new IncrementalAlterConfigsRequest();
        request.Resources.Add(new() { ResourceType = 2, ResourceName = Topic });
        foreach (var (name, value) in Pairs(configs))
            request.Resources[0].Configs.Add(new() { Name = name, Value = value });
        return Call<IncrementalAlterConfigsResponse>(ApiKey.IncrementalAlterConfigs, 1, request).Responses[0].ErrorCode;
    }

    /// <summary>Appends a record "key=value", or a tombstone "key", as a batch of its own.</summary>
    /// <param name="producer">The producer of whose transaction it is part.</param>
    public void Write(string record, int partition = 0, long? producer = null, long? timestamp = null)
    {
        using var builder = producer is { } id
            ? new RecordBatchBuilder { ProducerId = id, ProducerEpoch = 0, BaseSequence = 0, IsTransactional = true }
            : new RecordBatchBuilder();
        var parts = Array.ConvertAll(record.Split('='), Encoding.UTF8.GetBytes);
        if (parts.Length == 1)
            builder.AppendTombstone(Loop.Now.Milliseconds, parts[0]);
        else
            builder.Append(timestamp ?? Loop.Now.Milliseconds, parts[0], parts[1]);
        Append(builder.Build(), partition);
    }

    /// <summary>Writes the records so slowly that each becomes a remote segment.</summary>
    public void WriteSlowly(params string[] records)
    {
        foreach (var record in records)
        {
            Write(record);
            Pass(seconds: 3);
        }
    }

    public void EndTransaction(long producer, bool commits) =>
        Append(new TransactionMarker(commits, 0).Encode(new(producer, 0), Loop.Now), partition: 0);

    public List<FetchResponse.PartitionData> Fetch(long offset, int partitions = 1)
    {
        var request = new FetchRequest { MinBytes = 1, MaxWaitMs = 500, IsolationLevel = 1 };
        request.Topics.Add(new() { Topic = Topic });
        for (var i = 0; i < partitions; i++)
            request.Topics[0].Partitions.Add(new() { Partition = i, FetchOffset = offset, PartitionMaxBytes = 9999 });
        return Call<FetchResponse>(ApiKey.Fetch, 12, request).Responses[0].Partitions;
    }

    /// <summary>The records that a read_committed consumer gets.</summary>
    public List<string> Read(long from = 0)
    {
        List<string> read = [];
        for (var fetches = 0; from < Partition.LastStableOffset.Value; fetches++)
        {
            var answer = Fetch(from)[0];
            Assert.Equal(ErrorCode.None, answer.ErrorCode);
            Assert.True(fetches < 1000, $"The consumer stays at offset {from}.");
            var bytes = new byte[answer.Records.Length];
            answer.Records.CopyTo(bytes);
            foreach (var batch in RecordBatch.Enumerate(bytes))
            {
                var (producer, offset) = (batch.ProducerId, batch.BaseOffset);
                var aborted = answer.AbortedTransactions!
                    .Find(it => it.ProducerId == producer && it.FirstOffset <= offset);
                if (batch.IsControl)
                    answer.AbortedTransactions.Remove(aborted!);
                var records = batch.Records(batch.RecordBytes);
                while (!batch.IsControl && aborted is null && records.MoveNext())
                {
                    var value = records.Current.HasValue ? "=" + Encoding.UTF8.GetString(records.Current.Value) : "";
                    read.Add(Encoding.UTF8.GetString(records.Current.Key) + value);
                }

                from = batch.LastOffset + 1;
            }
        }

        return read;
    }

    public ListOffsetsResponse.ListOffsetsPartitionResponse Find(long timestamp) => Call<ListOffsetsResponse>(
        ApiKey.ListOffsets, 11,
        new ListOffsetsRequest { Topics = [new() { Name = Topic, Partitions = [new() { Timestamp = timestamp }] }] })
        .Topics[0].Partitions[0];

    void IFlushQueue.Enqueue(Partition partition) => Loop.Post(partition.Flush);

    void IRemoteStore.Put(string key, IRemoteContent content, Action<RemoteFailure?> done) =>
        Serve(() => _store.Put(key, content, done), () => done(Down));

    void IRemoteStore.Create(string key, IRemoteContent content, Action<RemoteFailure?> done) =>
        Serve(() => _store.Create(key, content, done), () => done(Down));

    void IRemoteStore.Get(string key, Action<RemoteResult<byte[]>> done) =>
        Serve(() => _store.Get(key, done), () => done(Down));

    void IRemoteStore.Read(string key, long position, Memory<byte> destination, Action<RemoteResult<int>> done) =>
        Serve(() => _store.Read(key, position, destination, done), () => done(Down));

    void IRemoteStore.List(string prefix, string? page, int limit, Action<RemoteResult<RemotePage>> done) =>
        Serve(() => _store.List(prefix, page, limit, done), () => done(Down));

    void IRemoteStore.Delete(string key, Action<RemoteFailure?> done) =>
        Serve(() => _store.Delete(key, done), () => done(Down));

    void IDisposable.Dispose() => _store.Dispose();

    private static Dictionary<string, string> Pairs(string[] lines) =>
        lines.Select(line => line.Split('=')).GroupBy(it => it[0]).ToDictionary(it => it.Key, it => it.Last()[1]);

    private void Serve(Action call, Action fail)
    {
        StoreCalls++;
        (IsStoreDown ? fail : call)();
    }

    private void Append(Span<byte> batch, int partition) => Assert.Equal(
        ErrorCode.None,
        _parts.Topics.Find(Topic, partition)!.Append(batch, AppendOrigin.Coordinator, Loop.Now, null).Error);

    private void Start()
    {
        var settings = new BrokerSettings(Settings) { MasterKeys = MasterKeys.Parse(MasterKey) };
        _problems = new NodeProblems();
        var machine = new BrokerMachine
        {
            Disk = Disk,
            FlushQueue = this,
            Background = Loop,
            Maintenance = Loop,
            Cleaner = Loop,
            Tiering = settings[TieringConfigs.SystemEnable] ? new(this, Loop) { ChunkBytes = 900, PageSize = 3 } : null,
            Peers = Peers.None,
            Randomness = _ids,
            MemberIds = _ids,
            LogDirectory = new SimLogDirectory { Disk = Disk },
            Log = _problems.Watch(notice => TestContext.Current.TestOutputHelper?.WriteLine(notice.Text)),
        };
        _parts = new BrokerParts(machine, settings, wereLogsClosed: false);
        _parts.Recover(new NodeState(new Uuid(2, 2), _ids.NewUuid())
        {
            Endpoints = [(BrokerListener.DefaultName, "127.0.0.1", 9092, 0)],
        });
        _parts.StartTasks();
        _handlers = _parts.Apis(new NodeIdentity(new Uuid(1, 1).ToString(), settings.NodeId)).Handlers();
        Loop.RunPosted();
    }
}
