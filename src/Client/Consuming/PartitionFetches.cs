using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;

namespace Millrace.Client.Consuming;

/// <summary>
/// One partition's part of a fetch response: batches or an error. Only records within the range are used.
/// </summary>
public sealed record FetchedData(
    int Partition, OffsetRange Range, ErrorCode Error, ReadOnlyMemory<byte> Batches,
    List<FetchResponse.AbortedTransaction> Aborted)
{
    public string Topic { get; init; } = "";

    /// <summary>Decodes the records, without transaction markers and aborted records.</summary>
    /// <exception cref="ClusterException">The broker can't read a batch, or it is damaged.</exception>
    public IEnumerable<ReadRecord> Records => RecordDecoder.Decode(Topic, this).SelectMany(batch => batch);
}

/// <summary>
/// Runs one reader's fetches: one request per leader for all of its partitions, with leaders fetched independently. It
/// has its own connections, since a fetch can wait for records. Not thread-safe.
/// </summary>
public sealed class PartitionFetches(RequestRouter router, IsolationLevel isolation) : IDisposable
{
    private const int WaitMs = 500;
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(60);

    private readonly CancellationTokenSource _stop = new();
    private readonly Dictionary<BrokerLink, BrokerLink> _links = [];
    private readonly Dictionary<TopicPartition, OffsetRange> _ranges = [];
    private readonly Dictionary<TopicPartition, BrokerLink> _leaders = [];
    private readonly Dictionary<TopicPartition, int> _turns = [];
    private readonly Dictionary<TopicPartition, long> _stable = [];
    private readonly Dictionary<BrokerLink, Task<FetchResponse>> _running = [];
    private long _failingSince = long.MaxValue;
    private int _turn;

    /// <summary>The size of a response. The first batch is returned whatever its size.</summary>
    public int MaxBytes { get; init; } = 32 << 20;

    public int MaxPartitionBytes { get; init; } = 4 << 20;

    /// <summary>
    /// Whether the batches that one call returns are valid only until the second call after it begins. So one fetch can
    /// be under way while the previous one is read.
    /// </summary>
    public bool ReusesMemory { get; init; }

    /// <summary>Whether the last call returned nothing because of an error that is being retried.</summary>
    public bool IsFailing => _failingSince != long.MaxValue;

    public void Add(string topic, Dictionary<int, OffsetRange> ranges)
    {
        foreach (var (partition, range) in ranges)
            _ranges[new TopicPartition(topic, partition)] = range;
    }

    /// <summary>The offset after the data that has been returned for a partition.</summary>
    public long PositionOf(TopicPartition partition) => _ranges[partition].Next;

    /// <summary>The last stable offset in the latest response for a partition; null before the first.</summary>
    public long? StableOffsetOf(TopicPartition partition) => _stable.TryGetValue(partition, out var end) ? end : null;

    /// <summary>Stops fetching a partition until it is added again at its position.</summary>
    public void Pause(TopicPartition partition) => _ranges.Remove(partition);

    public void Remove(IEnumerable<TopicPartition> partitions)
    {
        foreach (var partition in partitions)
        {
            _ranges.Remove(partition);
            _leaders.Remove(partition);
            _turns.Remove(partition);
            _stable.Remove(partition);
        }
    }

    /// <summary>
    /// Returns the next fetched data in partition order: empty if none arrived in time, and null once every range is
    /// read.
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
            return await BackOffAsync(away, cancellation);
        }

        foreach (var leader in open.Where(_leaders.ContainsKey).GroupBy(partition => _leaders[partition]))
        {
            if (!_running.ContainsKey(leader.Key))
                _running[leader.Key] =
                    router.Brokers.WatchAsync(leader.Key, leader.Key.CallAsync(RequestFor(leader), _stop.Token));
        }

        if (_running.Count == 0)
            return await BackOffAsync(ClusterException.Of(ErrorCode.LeaderNotAvailable, open[0].Topic), cancellation);
        var done = await Task.WhenAny(_running.Values).WaitAsync(cancellation);
        var link = _running.First(pair => pair.Value == done).Key;
        _running.Remove(link);
        try
        {
            var response = await done;
            ClusterException.Check(response.ErrorCode, open[0].Topic);
            return await TakeAsync(response, cancellation);
        }
        catch (ClusterUnreachableException gone)
        {
            foreach (var partition in open.Where(p => _leaders.GetValueOrDefault(p) == link))
                _leaders.Remove(partition);
            return await BackOffAsync(gone, cancellation);
        }
    }

    public void Dispose()
    {
        _stop.Cancel();
        foreach (var link in _links.Values)
            link.Dispose();
        _stop.Dispose();
    }

    /// <summary>
    /// Builds a fetch request with the most recently served partitions last, because only the first partition is
    /// guaranteed an oversized batch.
    /// </summary>
    private Request<FetchResponse> RequestFor(IEnumerable<TopicPartition> open) => new(ApiKey.Fetch, new FetchRequest
    {
        ReplicaState = new() { ReplicaId = -1 },
        ReplicaId = -1,
        MaxWaitMs = WaitMs,
        MinBytes = 1,
        MaxBytes = MaxBytes,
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
                        PartitionMaxBytes = MaxPartitionBytes,
                    })],
                }),
        ],
    }, 12, _ => ErrorCode.None)
    {
        BrokerWait = TimeSpan.FromMilliseconds(WaitMs),
        ReusesMemory = ReusesMemory,
    };

    private async Task<IReadOnlyList<FetchedData>> TakeAsync(FetchResponse response, CancellationToken cancellation)
    {
        var fetched = new List<FetchedData>();
        ClusterException? error = null;
        var partitions = response.Responses.SelectMany(topic => topic.Partitions, (topic, data) =>
            (Id: new TopicPartition(topic.Topic, data.PartitionIndex), Data: data));

        // Handle out-of-range partitions first: they can throw, and no other position must have advanced by then.
        foreach (var (id, data) in partitions.OrderBy(it => it.Data.ErrorCode != ErrorCode.OffsetOutOfRange)
            .ThenBy(it => it.Id))
        {
            if (!_ranges.TryGetValue(id, out var range))
                continue; // removed while the fetch was under way
            if (data.ErrorCode == ErrorCode.None)
                _stable[id] = data.LastStableOffset;
            if (Retriable.AtLeader(data.ErrorCode))
            {
                _leaders.Remove(id);
                error = ClusterException.Of(data.ErrorCode, $"{id}");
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
                _ranges[id] = range with { Next = NextOffset(data, range) };
                _turns[id] = ++_turn;
            }
        }

        if (error is not null && fetched.Count == 0)
            return await BackOffAsync(error, cancellation);
        _failingSince = long.MaxValue;
        return fetched;
    }

    /// <summary>Returns the offset after the fetched batches, or long.MaxValue if reading cannot continue.</summary>
    private static long NextOffset(FetchResponse.PartitionData data, OffsetRange range)
    {
        var next = range.Next;
        var batches = data.ErrorCode == ErrorCode.None ? RecordBatch.Enumerate(data.Records.Bytes.Span) : default;
        while (batches.MoveNext())
            next = Math.Max(next, batches.Current.LastOffset + 1);
        var isStuck = data.ErrorCode != ErrorCode.None || batches.Error != RecordBatchError.Incomplete;
        return isStuck ? long.MaxValue : next;
    }

    /// <summary>Returns the log start offset at which to resume after unread records were deleted.</summary>
    private async Task<long> StartAsync(TopicPartition id, CancellationToken cancellation)
    {
        var start = await router.OffsetsAsync([id], OffsetSpec.Earliest, cancellation);
        var next = _ranges[id].Next;
        return start.GetValueOrDefault(id, next) >= next ? start.GetValueOrDefault(id, next)
            : throw ClusterException.Of(ErrorCode.OffsetOutOfRange, $"{id}", $"ends before offset {next} now");
    }

    private async Task FindLeadersAsync(List<TopicPartition> partitions, CancellationToken cancellation)
    {
        var leaders = await router.LeadersOfAsync(partitions.ToHashSet(), cancellation);
        foreach (var (partition, link) in leaders)
        {
            if (!_links.TryGetValue(link, out var own))
                _links[link] = own = link.Another();
            _leaders[partition] = own;
        }
    }

    /// <summary>Backs off before a retry; throws the error once failures have lasted for the retry timeout.</summary>
    private async Task<IReadOnlyList<FetchedData>> BackOffAsync(
        ClusterException error, CancellationToken cancellation)
    {
        _failingSince = Math.Min(_failingSince, Environment.TickCount64);
        if (Environment.TickCount64 - _failingSince > RetryTimeout.TotalMilliseconds)
            throw error;
        await Task.Delay(RetryPause, cancellation);
        return [];
    }
}
