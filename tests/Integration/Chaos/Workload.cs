using System.Collections.Concurrent;
using System.Diagnostics;
using Millrace.Integration.Broker;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Shared;

namespace Millrace.Integration.Chaos;

/// <summary>The clients that run during the faults. Their load is light, so that timings show the cluster's own.
/// </summary>
internal sealed class Workload : IAsyncDisposable
{
    private readonly ChaosCluster _cluster;
    private readonly SourceWriter[] _writers;
    private readonly GroupReader _reader;
    private readonly Copier _copier;
    private readonly CancellationTokenSource _drain = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _direct = [];
    private readonly List<Task> _running = [];

    public Workload(ChaosCluster cluster)
    {
        _cluster = cluster;
        var clients = new Clients(cluster.Network);
        _writers = [new("a", clients, Ledger), new("b", clients, Ledger)];
        _reader = new GroupReader(clients, Ledger, Errors.Enqueue);
        _copier = new Copier(clients, Ledger, Errors.Enqueue);
        Direct = Network.Nodes.ToDictionary(node => node, node => new DirectWriter(node, cluster.Network, Ledger));
    }

    public Ledger Ledger { get; } = new();

    public Dictionary<int, DirectWriter> Direct { get; }

    /// <summary>Errors that applications saw and recovered from. Only a clean restart may not cause any.</summary>
    public ConcurrentQueue<string> Errors { get; } = [];

    public int CopierHangs => _copier.Hangs;

    public async Task Start()
    {
        var request = new CreateTopicsRequest { Topics = [.. Ledger.Topics.Select(Topic)] };
        var response = await _cluster.Call<CreateTopicsResponse>(1, ApiKey.CreateTopics, 4, request);
        Assert.All(response.Topics, topic => Assert.Equal(ErrorCode.None, topic.ErrorCode));
        foreach (var node in Network.Nodes)
        {
            await Poll.Until(
                async () => (await _cluster.Metadata(node)).Topics.Count >= Ledger.Topics.Length,
                () => $"Node {node} does not report the new topics.");
        }

        _direct.AddRange(Direct.Values.Select(writer => writer.Run(_drain.Token, _stop.Token)));
        _running.AddRange(_writers.Select(writer => writer.Run(_drain.Token, _stop.Token)));
        foreach (var run in (Action<CancellationToken>[])[_reader.Run, _copier.Run])
        {
            _running.Add(Task.Factory.StartNew(
                () => run(_stop.Token), _stop.Token, TaskCreationOptions.LongRunning, TaskScheduler.Default));
        }
    }

    /// <summary>Waits until every producer has new records acknowledged in every partition.</summary>
    public Task Writes()
    {
        var now = Stopwatch.GetTimestamp();
        return Until(() => _writers.All(writer => writer.HasWrittenSince(now)), "Producers get no acknowledgements");
    }

    /// <summary>Waits until new records are acknowledged, copied and consumed.</summary>
    public async Task Progress()
    {
        await Writes();
        await CatchUp();
    }

    /// <summary>Stops writing, and waits until the other clients have processed everything.</summary>
    public async Task Finish()
    {
        await _drain.CancelAsync();
        await Task.WhenAll(_direct).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Until(() => _writers.All(writer => writer.InFlight == 0), "Records remain unacknowledged");
        await CatchUp();

        // The last commit is acknowledged before its markers are written.
        List<Entry> entries = [];
        await Until(
            () => (entries = ReadLogs().ConvertAll(it => it.Entry)).Count(it => it.Topic == Ledger.Copy)
                >= entries.Count(it => it.Topic == Ledger.Source),
            "The copy lacks records of committed transactions");
        foreach (var last in entries.GroupBy(it => (it.Topic, it.Partition), (_, partition) => partition.Last()))
        {
            await Until(
                () => _reader.HasPassed(last.Topic, last.Partition, last.Offset), $"The group does not pass {last}");
        }

        await Stop();
    }

    /// <summary>Ends all clients at once.</summary>
    public async Task Stop()
    {
        await _drain.CancelAsync();
        await _stop.CancelAsync();
        await Task.WhenAll([.. _direct, .. _running]).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>The committed records of all topics, as a new consumer reads them.</summary>
    public List<(Entry Entry, int Epoch)> ReadLogs() => _cluster.Network[Network.Clients].Enter(() => Ledger.Topics
        .SelectMany(topic => Logs.Read(Network.Bootstrap, topic, Ledger.Partitions).SelectMany(records => records))
        .Select(it => (new Entry(it.Topic, it.Partition, it.Offset, it.Message.Value), it.LeaderEpoch!.Value))
        .ToList());

    public async ValueTask DisposeAsync()
    {
        await Stop();
        _drain.Dispose();
        _stop.Dispose();
    }

    /// <summary>Node N is the preferred leader of partition N - 1. Small segments roll during a long run.</summary>
    private CreateTopicsRequest.CreatableTopic Topic(string name) => new()
    {
        Name = name,
        NumPartitions = -1,
        ReplicationFactor = -1,
        Assignments =
        [
            .. Enumerable.Range(0, Ledger.Partitions).Select(index => new CreateTopicsRequest.CreatableReplicaAssignment
            {
                PartitionIndex = index, BrokerIds = [.. Network.Nodes[index..], .. Network.Nodes[..index]],
            }),
        ],
        Configs =
        [
            new() { Name = "segment.bytes", Value = "1048576" },
            new() { Name = "message.timestamp.type", Value = name == Ledger.Direct ? "LogAppendTime" : "CreateTime" },
            .. from setting in ChaosStore.TopicSettings
               where _cluster.Store is not null && ChaosStore.Topics.Contains(name)
               select new CreateTopicsRequest.CreatableTopicConfig { Name = setting.Name, Value = setting.Value },
        ],
    };

    private async Task CatchUp()
    {
        var ends = Enumerable.Range(0, Ledger.Partitions)
            .Select(index => (Index: index, Offset: _writers.Max(writer => writer.Offsets[index]))).ToList();
        await Until(() => ends.TrueForAll(end => _copier.HasPassed(end.Index, end.Offset)), "The copier is stuck");
        await Until(
            () => ends.TrueForAll(end => _reader.HasPassed(Ledger.Source, end.Index, end.Offset)),
            "The group is stuck");
    }

    private Task Until(Func<bool> condition, string otherwise) => _cluster.Until(
        () =>
        {
            Ledger.ThrowIfFailed();
            return _running.Concat(_direct).FirstOrDefault(task => task.IsFaulted) is { } failed
                ? throw failed.Exception!
                : condition();
        },
        () => $"{otherwise}. {DirectProgress()} The clients' last errors: {string.Join("; ", Errors.TakeLast(3))}");

    /// <summary>Tells a stalled cluster from a stalled client library.</summary>
    private string DirectProgress()
    {
        var recently = Stopwatch.GetTimestamp() - (10 * Stopwatch.Frequency);
        var written = Enumerable.Range(0, Ledger.Partitions)
            .Count(partition => Direct.Values.Any(writer => writer.HasWrittenSince(partition, recently)));
        return $"In the last 10 s, {written} of {Ledger.Partitions} partitions acknowledged direct writes.";
    }
}
