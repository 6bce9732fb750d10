using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;

namespace Millrace.Admin;

/// <summary>What one fetch brought of a partition: batches, of which the range counts, or an error.</summary>
internal sealed record FetchedData(
    int Partition, OffsetRange Range, ErrorCode Error, ReadOnlyMemory<byte> Batches,
    List<FetchResponse.AbortedTransaction> Aborted)
{
    public string Topic { get; init; } = "";
}

/// <summary>
/// The fetches of one reader: each leader is asked for all of its partitions at once, and leaders do not wait for each
/// other. The connections are its own, since a fetch may wait for records. Owned by one reader.
/// </summary>
internal sealed class PartitionFetches(RequestRouter router, IsolationLevel isolation) : IDisposable
{
    private const int WaitMs = 500;
    private const int MostBytes = 32 << 20;
    private const int MostBytesOfPartition = 4 << 20;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly CancellationTokenSource _stop = new();
    private readonly Dictionary<string, BrokerLink> _links = [];
    private readonly Dictionary<TopicPartition, OffsetRange> _ranges = [];
    private readonly Dictionary<TopicPartition, BrokerLink> _leaders = [];
    private readonly Dictionary<TopicPartition, int> _turns = [];
    private readonly Dictionary<BrokerLink, Task<FetchResponse>> _running = [];
    private long _troubleSince = long.MaxValue;
    private int _turn;

    public void Add(string topic, Dictionary<int, OffsetRange> ranges)
    {
        foreach (var (partition, range) in ranges)
            _ranges[new TopicPartition(topic, partition)] = range;
    }

    public void Remove(Topic topic)
    {
        foreach (var partition in topic.TopicPartitions)
        {
            _ranges.Remove(partition);
            _leaders.Remove(partition);
            _turns.Remove(partition);
        }
    }

    /// <summary>What comes next, in the order of partitions; empty if nothing came in a while, null at the end of all.
    /// </summary>
    /// <exception cref="ClusterException">A partition can't be read, or had no leader for a minute.</exception>
    public async Task<IReadOnlyList<FetchedData>?> NextAsync(CancellationToken cancellation)
    {
        var open = _ranges.Where(range => !range.Value.IsDone).Select(range => range.Key).ToList();
        if (open.Count == 0)
            return null;
        try
        {
            if (open.Exists(partition => !_leaders.ContainsKey(partition)))
                await FindLeadersAsync(open, cancellation);
        }
        catch (ClusterUnreachableException away)
        {
            return await TroubleAsync(away, cancellation);
        }

        foreach (var leader in open.Where(_leaders.ContainsKey).GroupBy(partition => _leaders[partition]))
        {
            if (!_running.ContainsKey(leader.Key))
                _running[leader.Key] = leader.Key.CallAsync(RequestFor(leader), _stop.Token);
        }

        if (_running.Count == 0)
            return await TroubleAsync(ClusterException.Of(ErrorCode.LeaderNotAvailable, open[0].Topic), cancellation);
        var done = await Task.WhenAny(_running.Values).WaitAsync(cancellation);
        var link = _running.First(pair => pair.Value == done).Key;
        _running.Remove(link);
        try
        {
            var answer = await done;
            ClusterException.Check(answer.ErrorCode, open[0].Topic);
            return await TakeAsync(answer, cancellation);
        }
        catch (ClusterUnreachableException gone)
        {
            foreach (var partition in open.Where(p => _leaders.GetValueOrDefault(p) == link))
                _leaders.Remove(partition);
            return await TroubleAsync(gone, cancellation);
        }
    }

    public void Dispose()
    {
        _stop.Cancel();
        foreach (var link in _links.Values)
            link.Dispose();
        _stop.Dispose();
    }

    /// <summary>Those that got something last stand behind the others: only the first is sure to get a large batch.
    /// </summary>
    private Request<FetchResponse> RequestFor(IEnumerable<TopicPartition> open) => new(ApiKey.Fetch, new FetchRequest
    {
        ReplicaState = new() { ReplicaId = -1 },
        ReplicaId = -1,
        MaxWaitMs = WaitMs,
        MinBytes = 1,
        MaxBytes = MostBytes,
        IsolationLevel = (sbyte)isolation,
        SessionEpoch = -1,
        Topics =
        [
            .. open.OrderBy(partition => _turns.GetValueOrDefault(partition)).GroupBy(partition => partition.Topic)
                .Select(topic => new FetchRequest.FetchTopic
                {
                    Topic = topic.Key,
                    Partitions = [.. topic.Select(partition => new FetchRequest.FetchPartition
                    {
                        Partition = partition.Partition,
                        FetchOffset = _ranges[partition].Next,
                        PartitionMaxBytes = MostBytesOfPartition,
                    })],
                }),
        ],
    }, 12, _ => ErrorCode.None);

    private async Task<IReadOnlyList<FetchedData>> TakeAsync(FetchResponse answer, CancellationToken cancellation)
    {
        var fetched = new List<FetchedData>();
        ClusterException? trouble = null;
        var partitions = answer.Responses.SelectMany(topic => topic.Partitions, (topic, data) =>
            (Id: new TopicPartition(topic.Topic, data.PartitionIndex), Data: data));

        // What can fail goes first: nothing else is taken then, and so nothing lost.
        foreach (var (id, data) in partitions.OrderBy(it => it.Data.ErrorCode != ErrorCode.OffsetOutOfRange)
            .ThenBy(it => it.Id))
        {
            if (!_ranges.TryGetValue(id, out var range))
                continue; // removed while the fetch was under way
            if (RequestRouter.IsPassing(data.ErrorCode))
            {
                _leaders.Remove(id);
                trouble = ClusterException.Of(data.ErrorCode, $"{id}");
            }
            else if (data.ErrorCode == ErrorCode.OffsetOutOfRange)
            {
                _ranges[id] = range with { Next = await StartAsync(id, cancellation) };
            }
            else if (data.ErrorCode != ErrorCode.None || data.Records.Length > 0)
            {
                fetched.Add(new FetchedData(id.Partition, range, data.ErrorCode,
                    data.Records.IsNull ? default : data.Records.Bytes, data.AbortedTransactions ?? [])
                {
                    Topic = id.Topic,
                });
                _ranges[id] = range with { Next = Behind(data, range) };
                _turns[id] = ++_turn;
            }
        }

        if (trouble is not null && fetched.Count == 0)
            return await TroubleAsync(trouble, cancellation);
        _troubleSince = long.MaxValue;
        return fetched;
    }

    /// <summary>The offset behind what was fetched; the end of all where nothing can follow.</summary>
    private static long Behind(FetchResponse.PartitionData data, OffsetRange range)
    {
        var next = range.Next;
        var batches = data.ErrorCode == ErrorCode.None ? RecordBatch.Enumerate(data.Records.Bytes.Span) : default;
        while (batches.MoveNext())
            next = Math.Max(next, batches.Current.LastOffset + 1);
        var isStuck = data.ErrorCode != ErrorCode.None || batches.Error != RecordBatchError.Incomplete;
        return isStuck ? long.MaxValue : next;
    }

    /// <summary>Records were deleted before they were read: it goes on with those that are left.</summary>
    private async Task<long> StartAsync(TopicPartition id, CancellationToken cancellation)
    {
        var start = await new Topics(router).OffsetsAsync([id], OffsetSpec.Earliest, cancellation);
        var next = _ranges[id].Next;
        return start.GetValueOrDefault(id, next) >= next ? start.GetValueOrDefault(id, next)
            : throw ClusterException.Of(ErrorCode.OffsetOutOfRange, $"{id}", $"ends before offset {next} now");
    }

    private async Task FindLeadersAsync(List<TopicPartition> partitions, CancellationToken cancellation)
    {
        var leaders = await router.LeadersOfAsync(partitions.ToHashSet(), cancellation);
        foreach (var (partition, link) in leaders)
        {
            if (!_links.TryGetValue(link.Address, out var own))
                _links[link.Address] = own = link.Another();
            _leaders[partition] = own;
        }
    }

    /// <summary>Tries again a little later, but not for ever.</summary>
    private async Task<IReadOnlyList<FetchedData>> TroubleAsync(
        ClusterException trouble, CancellationToken cancellation)
    {
        _troubleSince = Math.Min(_troubleSince, Environment.TickCount64);
        if (Environment.TickCount64 - _troubleSince > Patience.TotalMilliseconds)
            throw trouble;
        await Task.Delay(Pause, cancellation);
        return [];
    }
}
