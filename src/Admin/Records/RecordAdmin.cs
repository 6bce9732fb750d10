using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Millrace.Admin.Topics;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Producing;
using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Protocol.Wire;

namespace Millrace.Admin.Records;

/// <summary>The records of a cluster's topics.</summary>
public sealed class RecordAdmin
{
    private readonly RequestRouter _router;
    private readonly TopicAdmin _topics;
    private readonly RecordSchemas _schemas;

    internal RecordAdmin(RequestRouter router, TopicAdmin topics, RecordSchemas schemas) =>
        (_router, _topics, _schemas) = (router, topics, schemas);

    private PlainProducer Producer => new(_router, TimeProvider.System);

    /// <summary>
    /// Reads partitions concurrently, each in offset order. It skips transaction markers, and under read_committed also
    /// aborted records.
    /// </summary>
    /// <exception cref="ClusterException">There is no such topic, partition or offset; a batch is damaged.</exception>
    public async IAsyncEnumerable<ReadRecord> ReadAsync(
        RecordQuery query, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        var ranges = await RangesAsync(query, cancellation);
        using var fetches = new PartitionFetches(_router, query.IsolationLevel);
        fetches.Add(query.Topic, ranges);
        while (await fetches.NextAsync(cancellation) is { } fetched)
        {
            foreach (var records in fetched.SelectMany(data => RecordDecoder.Decode(query.Topic, data)))
            {
                foreach (var record in records)
                    yield return await _schemas.OpenAsync(query.Topic, record, cancellation);
            }
        }
    }

    /// <summary>Returns the earliest time of the ranges' first committed records; null if they have none.</summary>
    public async Task<DateTimeOffset?> OldestAsync(
        IReadOnlyDictionary<TopicPartition, OffsetRange> ranges, CancellationToken cancellation = default)
    {
        using var fetches = new PartitionFetches(_router, IsolationLevel.ReadCommitted) { MaxPartitionBytes = 1024 };
        foreach (var (id, range) in ranges.Where(it => it.Value.Next < it.Value.End))
            fetches.Add(id.Topic, new() { [id.Partition] = range });
        var times = new List<DateTimeOffset?>();
        while (await fetches.NextAsync(cancellation) is { } fetched)
        {
            foreach (var data in fetched)
            {
                if (data.Records.FirstOrDefault() is not { } first)
                    continue;
                times.Add(first.Timestamp);
                fetches.Remove([new TopicPartition(data.Topic, data.Partition)]);
            }
        }

        return times.Min();
    }

    /// <summary>
    /// Reads several topics over one connection to each broker. A query that follows also reads the topics that appear
    /// later, from their first record, and drops those that a pattern matched and that are deleted.
    /// </summary>
    /// <param name="topics">The topics to read.</param>
    /// <param name="present">The selected topics that exist at the start.</param>
    /// <param name="query">The range to read of each topic. Its topic is ignored.</param>
    /// <param name="cancellation">Stops the read.</param>
    public async IAsyncEnumerable<(string Topic, ReadRecord Record)> ReadAsync(TopicSelection topics,
        IReadOnlyList<Topic> present, RecordQuery query,
        [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        using var fetches = new PartitionFetches(_router, query.IsolationLevel);
        foreach (var topic in present)
            fetches.Add(topic.Name, await RangesAsync(query with { Topic = topic.Name }, cancellation));
        for (var refreshed = Stopwatch.StartNew(); ;)
        {
            var mayGrow = query.Follow && (topics.HasPatterns || topics.Missing(present) is not null);
            if (mayGrow && refreshed.Elapsed >= TopicSelection.RefreshInterval)
            {
                present = await RefreshAsync(fetches, topics, present, query, cancellation);
                refreshed.Restart();
            }

            var fetched = await fetches.NextAsync(cancellation);
            if (fetched is null && !mayGrow)
                yield break;
            if (fetched is null)
                await Task.Delay(TopicSelection.RefreshInterval / 4, cancellation);
            foreach (var data in fetched ?? [])
            {
                foreach (var record in data.Records)
                    yield return (data.Topic, await _schemas.OpenAsync(data.Topic, record, cancellation));
            }
        }
    }

    /// <summary>
    /// Checks every batch in a range: length, CRC, decompression, records and offset order. Returns each batch's record
    /// count or its problem.
    /// </summary>
    public async IAsyncEnumerable<CheckedBatch> VerifyAsync(
        RecordQuery query, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        var ranges = await RangesAsync(query with { IsolationLevel = IsolationLevel.ReadUncommitted }, cancellation);
        using var fetches = new PartitionFetches(_router, IsolationLevel.ReadUncommitted);
        fetches.Add(query.Topic, ranges);
        while (await fetches.NextAsync(cancellation) is { } fetched)
        {
            foreach (var batch in fetched.SelectMany(data => RecordDecoder.Check(query.Topic, data)))
                yield return batch;
        }
    }

    /// <summary>
    /// Appends one record with acks=all. Without a partition, the key is hashed as in the Java client; without a key,
    /// the partition is random.
    /// </summary>
    public async Task<ProducedAt> ProduceAsync(string topic, int? partition, byte[]? key, byte[]? value,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers, CancellationToken cancellation = default)
    {
        var count = partition is null ? (await _topics.DescribeAsync(topic, cancellation)).Partitions.Count : 0;
        var chosen = new TopicPartition(topic,
            partition ?? (key is null ? RandomNumberGenerator.GetInt32(count) : Murmur2.PartitionOf(key, count)));
        var record = new PlainRecord(key, value) { Headers = headers };
        return new ProducedAt(chosen.Partition, await Producer.AppendAsync(chosen, [record], cancellation));
    }

    /// <summary>Appends a record batch with acks=all, and returns its first offset. It is never sent twice.</summary>
    public Task<long> AppendAsync(
        TopicPartition chosen, Memory<byte> bytes, CancellationToken cancellation = default) =>
        Producer.AppendAsync(chosen, bytes, cancellation);

    /// <summary>Resolves the offset range to read in each partition.</summary>
    internal async Task<Dictionary<int, OffsetRange>> RangesAsync(RecordQuery query, CancellationToken cancellation)
    {
        var topic = await _topics.DescribeAsync(query.Topic, cancellation);
        var partitions = (query.Partitions?.Distinct() ?? topic.Partitions.Select(p => p.Id))
            .Select(partition => new TopicPartition(query.Topic, partition)).ToList();
        var starts = await _topics.OffsetsAsync(partitions, OffsetSpec.Earliest, cancellation);
        var end = query.IsolationLevel == IsolationLevel.ReadCommitted ? OffsetSpec.LastStable : OffsetSpec.Latest;
        var ends = query.Ends?.IntersectBy(partitions, known => known.Key).ToDictionary()
            ?? await _topics.OffsetsAsync(partitions, end, cancellation);
        foreach (var missing in partitions.Where(p => !starts.ContainsKey(p) || !ends.ContainsKey(p)))
            throw ClusterException.Of(topic.Partitions.Any(p => p.Id == missing.Partition)
                ? ErrorCode.LeaderNotAvailable : ErrorCode.UnknownTopicOrPartition, $"{missing}");
        var from = await PlaceAsync(query.From, starts, ends, cancellation);
        var until = query.Follow ? null : await PlaceAsync(query.Until, starts, ends, cancellation);
        foreach (var (partition, offset) in from)
        {
            if (offset < starts[partition] || offset > ends[partition])
                throw ClusterException.Of(ErrorCode.OffsetOutOfRange, $"{partition}", $"offset {offset} is out of "
                    + $"range; the log starts at {starts[partition]} and ends at {ends[partition]}");
        }

        return partitions.ToDictionary(partition => partition.Partition, partition => new OffsetRange(
            from[partition], until is null ? null : Math.Min(until[partition], ends[partition])));
    }

    /// <summary>Returns the topics to read from now on. A recreated topic has a new id and counts as new.</summary>
    private async Task<IReadOnlyList<Topic>> RefreshAsync(PartitionFetches fetches, TopicSelection topics,
        IReadOnlyList<Topic> before, RecordQuery query, CancellationToken cancellation)
    {
        var now = await topics.RefreshAsync(_topics, before, cancellation);
        var reading = before.IntersectBy(now.Select(Identity), Identity).ToList();
        foreach (var gone in before.ExceptBy(now.Select(Identity), Identity))
            fetches.Remove(gone.TopicPartitions);
        var from = query.From.Kind is PositionKind.Latest or PositionKind.Last ? Position.Earliest : query.From;
        foreach (var topic in now.ExceptBy(before.Select(Identity), Identity))
        {
            try
            {
                var ranges = await RangesAsync(query with { Topic = topic.Name, From = from }, cancellation);
                fetches.Add(topic.Name, ranges);
                reading.Add(topic);
            }
            catch (ClusterException early) when (early.Code is ErrorCode.LeaderNotAvailable
                or ErrorCode.NetworkException or ErrorCode.OffsetOutOfRange
                || (early.Code == ErrorCode.UnknownTopicOrPartition && query.Partitions is null))
            {
                // The topic has no leader or lacks the offset so far, or was deleted again. The next refresh retries.
            }
        }

        return reading;

        static (string, Uuid) Identity(Topic topic) => (topic.Name, topic.Id);
    }

    private async Task<IReadOnlyDictionary<TopicPartition, long>> PlaceAsync(Position position,
        IReadOnlyDictionary<TopicPartition, long> starts, IReadOnlyDictionary<TopicPartition, long> ends,
        CancellationToken cancellation)
    {
        switch (position.Kind)
        {
            case PositionKind.Earliest:
                return starts;
            case PositionKind.Latest:
                return ends;
            case PositionKind.Offset:
                return ends.ToDictionary(end => end.Key, _ => position.Value);
            case PositionKind.Last:
                return ends.ToDictionary(end => end.Key, end => Math.Max(starts[end.Key], end.Value - position.Value));
            default:
                var found = await _topics.OffsetsAsync(
                    ends.Keys, OffsetSpec.At(Timestamps.Of(position.Value)), cancellation);
                return ends.ToDictionary(end => end.Key, end =>
                    found.GetValueOrDefault(end.Key, -1) is var at and >= 0 ? Math.Min(at, end.Value) : end.Value);
        }
    }
}
