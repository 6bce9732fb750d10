using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;

namespace Millrace.Client.Producing;

/// <summary>Appends batches with acks=all, outside transactions and without sequence numbers. Thread-safe.</summary>
public sealed class PlainProducer(RequestRouter router, TimeProvider time)
{
    private const int TimeoutMs = 30_000;

    private volatile BrokerLink? _leader;

    /// <summary>
    /// For a writer of one partition: saves the lookup before each append. An append fails if the leader has moved.
    /// </summary>
    public bool KeepsLeader { get; init; }

    /// <summary>Whether a batch whose response is lost is sent again, and so may be stored twice.</summary>
    public bool MayRepeat { get; init; }

    /// <summary>Appends records as one batch, and returns the offset of the first.</summary>
    public async Task<long> AppendAsync(
        TopicPartition partition, IEnumerable<PlainRecord> records, CancellationToken cancellation)
    {
        using var batch = new RecordBatchBuilder();
        var now = time.GetUtcNow().ToUnixTimeMilliseconds();
        foreach (var record in records)
            batch.AppendNullable(now, record.Key, record.Value, record.Headers);
        return await AppendAsync(partition, batch.BuildMemory(), cancellation);
    }

    /// <summary>Appends an encoded batch, and returns its first offset.</summary>
    public async Task<long> AppendAsync(TopicPartition partition, Memory<byte> batch, CancellationToken cancellation)
    {
        var request = new Request<ProduceResponse>(ApiKey.Produce, new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = TimeoutMs,
            TopicData =
            [
                new()
                {
                    Name = partition.Topic,
                    PartitionData = [new() { Index = partition.Partition, Records = new RecordData(batch) }],
                },
            ],
        }, 12, _ => ErrorCode.None);
        if (_leader is { } known)
        {
            var response = await router.Brokers.WatchAsync(known, known.CallAsync(request, cancellation));
            var result = response.Responses[0].PartitionResponses[0];
            ClusterException.Check(result.ErrorCode, $"{partition}", result.ErrorMessage);
            return result.BaseOffset;
        }

        var appended = await router.LeadersAsync<long>([partition], async (leader, _) =>
        {
            _leader = KeepsLeader ? leader : null;
            var result = (await leader.CallAsync(request, cancellation)).Responses[0].PartitionResponses[0];
            return result.ErrorMessage is { Length: > 0 } message && !Retriable.AtLeader(result.ErrorCode)
                ? throw ClusterException.Of(result.ErrorCode, $"{partition}", message)
                : [(partition, result.ErrorCode, result.BaseOffset)];
        }, cancellation, isIdempotent: MayRepeat);
        return appended.TryGetValue(partition, out var offset) ? offset
            : throw ClusterException.Of(ErrorCode.UnknownTopicOrPartition, $"{partition}");
    }
}

/// <summary>A record to write. In a compacted topic, a null value deletes its key.</summary>
public sealed record PlainRecord(byte[]? Key, byte[]? Value)
{
    public IReadOnlyList<KeyValuePair<string, byte[]?>>? Headers { get; init; }
}
