using System.Diagnostics;
using System.Runtime.CompilerServices;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Connect.Config;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// Fetches for a <see cref="CommitOrder"/>. A partition is not fetched while enough of it waits, so a transaction of
/// any size passes through bounded memory. Owned by one session.
/// </summary>
internal sealed class TransactionReader(RequestRouter router, ConnectorConfig config, SinkPipeline pipeline)
{
    private const int FetchBytes = 2 << 20;
    private const int LaneBytes = 256 << 10;

    /// <summary>Beyond this, only the partitions that are needed next are fetched.</summary>
    private const int TotalBytes = 32 << 20;

    /// <summary>A source commits events and END record together, so a wait this long means that one is absent.
    /// </summary>
    private static readonly TimeSpan ArrivalTimeout = TimeSpan.FromSeconds(30);
    private readonly TopicPartition _ends = new(config.TransactionTopic!, 0);
    private readonly Dictionary<TopicPartition, TransactionLane> _lanes = [];

    /// <summary>What was waited for at the last check, with the offset at which it stood.</summary>
    private HashSet<(TopicPartition Partition, long Offset)> _waiting = [];
    private long _checkedAt = Stopwatch.GetTimestamp();

    /// <summary>Whether the last fetch found no records, and none wait.</summary>
    public bool IsAtEnd { get; private set; }

    /// <summary>The offset of each partition at which reading ends; null to follow the topics.</summary>
    public Dictionary<TopicPartition, long>? Limits { get; init; }

    /// <summary>Returns the items in commit order, and null each time before it waits for a fetch.</summary>
    /// <exception cref="SinkUnavailableException">An event or an END record does not arrive.</exception>
    public async IAsyncEnumerable<SinkItem?> ReadAsync(
        Dictionary<TopicPartition, StartOffset> starts, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var order = await StartAsync(starts, cancellation);
        using var fetches = new PartitionFetches(router, IsolationLevel.ReadCommitted)
        {
            MaxBytes = FetchBytes,
            MaxPartitionBytes = LaneBytes,
        };
        while (true)
        {
            while (order.Next() is { } item)
                yield return item;
            yield return null;
            CheckWaits(order, fetches);
            ChooseLanes(order, fetches);
            var fetched = await fetches.NextAsync(cancellation);
            if (fetched is null && Limits is not null)
                yield break;
            if (fetched is null)
                await Task.Delay(TimeSpan.FromMilliseconds(500), cancellation); // a needed topic is not assigned yet
            IsAtEnd = fetched is [] && !fetches.IsFailing && _lanes.Values.All(lane => lane.IsEmpty);
            foreach (var data in fetched ?? [])
            {
                var lane = _lanes[new TopicPartition(data.Topic, data.Partition)];
                if (data.Range.Next != lane.Fetched)
                    throw new SinkUnavailableException($"records of {lane.Id} were deleted before they were read");
                order.Receive(lane, data, Math.Min(fetches.PositionOf(lane.Id), data.Range.End ?? long.MaxValue));
            }
        }
    }

    private async Task<CommitOrder> StartAsync(
        Dictionary<TopicPartition, StartOffset> starts, CancellationToken cancellation)
    {
        if (starts.ContainsKey(new TopicPartition(_ends.Topic, 1)))
            throw new ConnectorException(
                $"topic {_ends.Topic} has several partitions, so it does not give the order of commits",
                $"create it with one partition before the source starts, or remove {SinkProperties.Transactions}");
        var history = Limits is null && starts.TryGetValue(_ends, out var ofEnds) && !ofEnds.IsInTarget
            ? await TransactionHistory.FindAsync(router, pipeline, _ends, ofEnds.Start, starts.Keys, cancellation)
            : null;
        var firstEnds = Limits ?? history?.Ends
            ?? await router.AllOffsetsAsync(starts.Keys, OffsetSpec.LastStable, cancellation);
        var order = new CommitOrder(_ends.Topic, Subscription.Selector(config), pipeline)
        {
            IsHistory = history is null ? null : history.Contains,
        };
        foreach (var (id, start) in starts)
            order.Add(_lanes[id] = new TransactionLane(id, start.Start, firstEnds[id]));

        // The offset of the transaction topic is stored after the initial copy, which tells a restart that it is over.
        if (history is not null)
            order.Receive(_lanes[_ends], null, history.Start);
        return order;
    }

    private void ChooseLanes(CommitOrder order, PartitionFetches fetches)
    {
        var hasRoom = _lanes.Values.Sum(lane => lane.Bytes) < TotalBytes;
        foreach (var lane in _lanes.Values)
        {
            if ((hasRoom && lane.Bytes < LaneBytes) || order.Needs(lane))
                fetches.Add(lane.Id.Topic, new() { [lane.Id.Partition] = new(lane.Fetched, Limits?[lane.Id]) });
            else
                fetches.Pause(lane.Id);
        }
    }

    /// <summary>Fails if the same record has waited from one check to the next for something that is not in its topic.
    /// </summary>
    private void CheckWaits(CommitOrder order, PartitionFetches fetches)
    {
        if (Stopwatch.GetElapsedTime(_checkedAt) < ArrivalTimeout)
            return;
        var awaited = order.AwaitedTopic ?? _ends.Topic;
        var isExhausted = _lanes.Values.Where(lane => lane.Id.Topic == awaited && lane.IsEmpty)
            .All(lane => lane.Fetched >= fetches.StableOffsetOf(lane.Id));
        if (!isExhausted)
            return;
        var waiting = _lanes.Values
            .Where(lane => order.AwaitedTopic is null ? lane.Event is not null : lane.Id == _ends)
            .Select(lane => (Partition: lane.Id, lane.First!.Offset)).ToHashSet();
        foreach (var (partition, offset) in waiting.Intersect(_waiting))
        {
            throw new SinkUnavailableException(partition == _ends
                ? $"the transaction that ends at offset {offset} of {partition} lacks events of topic {awaited}. The "
                    + "source must not filter or route events, and the sink must not name topics that it does not write"
                : $"the event at offset {offset} of {partition} has no END record in topic {awaited}. Check "
                    + $"{SinkProperties.Transactions}, and that the source names its topics after their tables");
        }
        _waiting = waiting;
        _checkedAt = Stopwatch.GetTimestamp();
    }
}
