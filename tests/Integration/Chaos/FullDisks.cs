using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Shared;

namespace Millrace.Integration.Chaos;

/// <summary>
/// The fault in which producers fill all disks at once. Even after a crash of all nodes, deleting the topic must work,
/// and must be enough for the other clients to continue.
/// </summary>
internal sealed class FullDisks(ChaosCluster cluster, Workload workload)
{
    private const int FreeBytes = 32 << 20;
    private const int RecordBytes = 500_000;

    public async Task<string> Inject()
    {
        var topic = new ScratchTopic(cluster);
        await topic.Create(cluster[1]);
        await Task.WhenAll(cluster.Machines.Select(machine => machine.Shrink(FreeBytes)));
        var records = await Fill(topic.Name);
        await Task.WhenAll(cluster.Machines.Select(machine => machine.Kill()));
        await Task.WhenAll(cluster.Machines.Select(machine => machine.Start()));
        await topic.Delete();
        await workload.Progress();
        cluster.Machines.ForEach(machine => machine.Enlarge());
        return $"refused after {records * RecordBytes / 1_000_000} MB; the deletion freed them after a restart";
    }

    /// <summary>Writes to whichever node leads until one refuses. Returns the number of acknowledged records.</summary>
    private async Task<long> Fill(string topic)
    {
        using var batch = new RecordBatchBuilder();
        batch.Append(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), [], new byte[RecordBytes]);
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 30_000,
            TopicData = [new() { Name = topic, PartitionData = [new() { Records = new(batch.BuildMemory()) }] }],
        };
        var (node, records) = (1, 0L);
        await Poll.Often(
            async () =>
            {
                var response = await cluster.Call<ProduceResponse>(node, ApiKey.Produce, 8, request);
                var error = response.Responses[0].PartitionResponses[0].ErrorCode;
                if (error == ErrorCode.None)
                    records++;
                else
                    node = (node % cluster.Machines.Count) + 1;
                return error == ErrorCode.KafkaStorageError;
            },
            () => $"No node refuses a write after {records} records.");
        return records;
    }
}
