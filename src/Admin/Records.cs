using System.Runtime.CompilerServices;
using Millrace.Admin.Schemas;
using Millrace.Connect.Runtime.Io;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;

namespace Millrace.Admin;

/// <summary>The records of a cluster's topics.</summary>
public sealed class Records
{
    private const int TimeoutMs = 30_000;
    private readonly RequestRouter _router;
    private readonly Topics _topics;
    private readonly RecordSchemas _schemas;

    internal Records(RequestRouter router, Topics topics, RecordSchemas schemas) =>
        (_router, _topics, _schemas) = (router, topics, schemas);

    /// <summary>
    /// Reads partitions side by side, each in its own order. Markers of transactions are left out, and under
    /// read_committed the records of aborted ones too.
    /// </summary>
    /// <exception cref="ClusterException">There is no such topic, partition or offset; a batch is damaged.</exception>
    public async IAsyncEnumerable<ReadRecord> ReadAsync(
        RecordQuery query, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        var ranges = await RangesAsync(query, cancellation);
        using var fetches = new PartitionFetches(_router, query.Topic, query.IsolationLevel, ranges);
        while (await fetches.NextAsync(cancellation) is { } fetched)
        {
            foreach (var records in fetched.SelectMany(data => RecordDecoder.Decode(query.Topic, data)))
            {
                foreach (var record in records)
                    yield return await _schemas.OpenAsync(query.Topic, record, cancellation);
            }
        }
    }

    /// <summary>
    /// Reads every batch of a range and checks it: length, CRC, decompression, records, order of offsets. Tells the
    /// records of each good batch, or what is wrong with one.
    /// </summary>
    public async IAsyncEnumerable<CheckedBatch> VerifyAsync(
        RecordQuery query, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        var ranges = await RangesAsync(query with { IsolationLevel = IsolationLevel.ReadUncommitted }, cancellation);
        using var fetches = new PartitionFetches(_router, query.Topic, IsolationLevel.ReadUncommitted, ranges);
        while (await fetches.NextAsync(cancellation) is { } fetched)
        {
            foreach (var batch in fetched.SelectMany(data => RecordDecoder.Check(query.Topic, data)))
                yield return batch;
        }
    }

    /// <summary>Appends one record with acks=all. Without a partition the key chooses it as Java's client does, or
    /// where there is none, chance.</summary>
    public async Task<ProducedAt> ProduceAsync(string topic, int? partition, byte[]? key, byte[]? value,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers, CancellationToken cancellation = default)
    {
        var count = partition is null ? (await _topics.DescribeAsync(topic, cancellation)).Partitions.Count : 0;
        var chosen = new TopicPartition(topic,
            partition ?? (key is null ? Random.Shared.Next(count) : Murmur2.PartitionOf(key, count)));
        using var batch = new RecordBatchBuilder();
        batch.AppendNullable(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), key, value, headers);
        var bytes = batch.BuildMemory();
        var appended = await _router.LeadersAsync<long>([chosen], async (leader, _) =>
        {
            var answer = await leader.CallAsync(new Request<ProduceResponse>(ApiKey.Produce, new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = TimeoutMs,
                TopicData =
                [
                    new()
                    {
                        Name = topic,
                        PartitionData = [new() { Index = chosen.Partition, Records = new RecordData(bytes) }],
                    },
                ],
            }, 12, _ => ErrorCode.None), cancellation);
            var result = answer.Responses[0].PartitionResponses[0];
            return result.ErrorMessage is { Length: > 0 } said
                ? throw ClusterException.Of(result.ErrorCode, $"{chosen}", said)
                : [(chosen, result.ErrorCode, result.BaseOffset)];
        }, cancellation);
        return appended.TryGetValue(chosen, out var offset) ? new ProducedAt(chosen.Partition, offset)
            : throw ClusterException.Of(ErrorCode.UnknownTopicOrPartition, $"{chosen}");
    }

    /// <summary>Where the reading of each partition begins and ends.</summary>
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
                throw ClusterException.Of(ErrorCode.OffsetOutOfRange, $"{partition}", $"holds offsets from "
                    + $"{starts[partition]} on and ends at {ends[partition]}; {offset} is none of them");
        }

        return partitions.ToDictionary(partition => partition.Partition, partition => new OffsetRange(
            from[partition], until is null ? null : Math.Min(until[partition], ends[partition])));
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

/// <summary>From an offset on to another, which is none of them; to no end if that is null.</summary>
internal readonly record struct OffsetRange(long Next, long? End)
{
    public bool IsDone => Next >= End;
}
