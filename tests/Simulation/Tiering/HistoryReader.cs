using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;

namespace Millrace.Simulation.Tiering;

/// <summary>Reads a partition from its earliest offset to its end, and starts again after any error.</summary>
internal sealed class HistoryReader(World world) : Clients.Client(world, "history reader")
{
    private const long Earliest = -2;

    public async Task<(long Start, SortedDictionary<long, byte[]> Batches)> ReadAll(TopicPartition id)
    {
        while (true)
        {
            ListOffsetsRequest.ListOffsetsPartition wanted =
                new() { PartitionIndex = id.Partition, Timestamp = Earliest };
            var listed = await Call<ListOffsetsResponse>(ApiKey.ListOffsets, 7, new ListOffsetsRequest
            {
                Topics = [new() { Name = id.Topic, Partitions = [wanted] }],
            });
            if (listed?.Topics[0].Partitions[0] is { ErrorCode: ErrorCode.None, Offset: var start }
                && await Read(id, start) is { } batches)
                return (start, batches);
            await Work();
        }
    }

    protected override Task Work() => Pause(100, 500);

    private async Task<SortedDictionary<long, byte[]>?> Read(TopicPartition id, long at)
    {
        SortedDictionary<long, byte[]> batches = [];
        while (true)
        {
            FetchRequest.FetchPartition wanted =
                new() { Partition = id.Partition, FetchOffset = at, PartitionMaxBytes = 1 << 20 };
            var response = await Call<FetchResponse>(ApiKey.Fetch, 12, new FetchRequest
            {
                MinBytes = 1,
                MaxWaitMs = 500,
                Topics = [new() { Topic = id.Topic, Partitions = [wanted] }],
            });
            if (response?.Responses is not [{ Partitions: [{ ErrorCode: ErrorCode.None } answer] }])
                return null;
            foreach (var batch in RecordBatch.Enumerate(answer.Records.Bytes.Span))
                (batches[batch.BaseOffset], at) = (batch.Bytes.ToArray(), batch.LastOffset + 1);
            if (at >= answer.HighWatermark)
                return batches;
        }
    }
}
