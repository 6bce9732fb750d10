using System.Text;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;

namespace Millrace.Simulation.Clients;

/// <summary>
/// Writes each key of a compacted topic once, and deletes it later. Tombstones expire so soon that most faults keep a
/// replica away beyond delete.retention.ms.
/// </summary>
internal sealed class KeyWriter(World world) : Client(world, "key writer")
{
    public const string Topic = "compacted";

    private const int LiveKeys = 5;

    private int _written;

    /// <summary>The keys that were acknowledged, and for which no tombstone was sent.</summary>
    public Queue<string> Live { get; } = [];

    /// <summary>The keys whose tombstone was acknowledged.</summary>
    public List<string> Deleted { get; } = [];

    public async Task CreateTopic()
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = Topic,
            NumPartitions = 1,
            ReplicationFactor = -1,
            Configs =
            [
                new() { Name = "cleanup.policy", Value = "compact" },
                new() { Name = "delete.retention.ms", Value = "200" },
                new() { Name = "segment.ms", Value = "500" },
                new() { Name = "min.cleanable.dirty.ratio", Value = "0" },
            ],
        };
        var response = await Call<CreateTopicsResponse>(
            ApiKey.CreateTopics, 7, new CreateTopicsRequest { Topics = [topic] });
        if (response?.Topics[0].ErrorCode != ErrorCode.None)
            World.Fail("the compacted topic can't be created");
    }

    protected override async Task Work()
    {
        await Pause(100, 600);
        var key = $"key{_written++}";
        if (await Write(key, isTombstone: false))
            Live.Enqueue(key);
        if (Live.Count <= LiveKeys)
            return;
        var oldest = Live.Dequeue();
        if (await Write(oldest, isTombstone: true))
            Deleted.Add(oldest);
    }

    private async Task<bool> Write(string key, bool isTombstone)
    {
        using var builder = new RecordBatchBuilder();
        if (isTombstone)
            builder.AppendTombstone(World.Time.Now.Milliseconds, Encoding.UTF8.GetBytes(key));
        else
            builder.Append(World.Time.Now.Milliseconds, Encoding.UTF8.GetBytes(key), [1]);
        var records = new RecordData(builder.Build().ToArray());
        var response = await Call<ProduceResponse>(ApiKey.Produce, 9, new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = World.Scenario.ProduceTimeoutMs,
            TopicData = [new() { Name = Topic, PartitionData = [new() { Index = 0, Records = records }] }],
        });
        return response?.Responses[0].PartitionResponses[0].ErrorCode == ErrorCode.None;
    }
}
