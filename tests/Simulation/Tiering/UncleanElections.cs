using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;
using Millrace.Simulation.Machine;

namespace Millrace.Simulation.Tiering;

/// <summary>
/// Writes to a topic that allows unclean elections, and causes them: it pauses the follower until the store is ahead of
/// it, and then the leader, which wakes up with its uploads half done.
/// </summary>
internal sealed class UncleanElections(World world) : Clients.Client(world, "unclean writer")
{
    public const string Topic = "unclean";

    private int _written;

    /// <summary>
    /// Null for the seeds without this fault. A node's unnoticed return to a snapshot is safe only with a minimum ISR
    /// of 2, which this topic lacks.
    /// </summary>
    public static UncleanElections? Of(World world) =>
        world.Tiering is not null && world.Seed % 2 == 1 && !world.Scenario.Cluster!.RestoresNode
            ? new UncleanElections(world)
            : null;

    public void Start()
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = Topic,
            NumPartitions = 1,
            ReplicationFactor = 2,
            Configs =
            [
                new() { Name = "unclean.leader.election.enable", Value = "true" },
                new() { Name = "min.insync.replicas", Value = "1" },
                new() { Name = "encryption.enable", Value = "false" },
                new() { Name = "segment.ms", Value = "700" },
            ],
        };
        var created = Call<CreateTopicsResponse>(ApiKey.CreateTopics, 7, new CreateTopicsRequest { Topics = [topic] });
        World.Await(created, 20_000, "the topic for unclean elections can't be created");
        _ = Run();
        World.Time.After(2_000_000, Lane.Nature, () => PauseReplica(index: 1));
    }

    protected override async Task Work()
    {
        await Pause(50, 400);
        using var builder = new RecordBatchBuilder();
        builder.Append(World.Time.Now.Milliseconds, [], BitConverter.GetBytes(_written++));
        var records = new RecordData(builder.Build().ToArray());
        await Call<ProduceResponse>(ApiKey.Produce, 9, new ProduceRequest
        {
            Acks = 1,
            TimeoutMs = World.Scenario.ProduceTimeoutMs,
            TopicData = [new() { Name = Topic, PartitionData = [new() { Index = 0, Records = records }] }],
        });
    }

    private void PauseReplica(int index)
    {
        if (World.IsQuiet)
            return;
        var pauseMs = Random.Next(7000, Cluster.Nemesis.MaxDurationMs);
        if (World.Nodes[0].Broker!.Image.Find(Topic)?.Partitions[0].Replicas is { } replicas)
        {
            var node = World.Nodes[replicas[index % replicas.Length] - 1];
            node.Broker!.PausedUntil = World.Time.Now + pauseMs;
            node.Say($"is paused for {pauseMs} ms");
        }

        World.Time.After(pauseMs * 1000L, Lane.Nature, () => PauseReplica(index + 1));
    }
}
