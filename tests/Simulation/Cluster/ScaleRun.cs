using System.Diagnostics;
using Millrace.Core.Controller;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Simulation.Machine;

namespace Millrace.Simulation.Cluster;

/// <summary>What the failover of one broker has cost.</summary>
/// <param name="Led">The partitions that the broker led.</param>
/// <param name="VirtualMs">From the power cut until every broker has new leaders; it includes no computing.</param>
/// <param name="StoreWritten">The bytes written to the quorum store meanwhile.</param>
/// <param name="StoreDelivered">The bytes that all nodes together have received from the store.</param>
/// <param name="Computing">The real time that all nodes together took, from the first new leader to the last.</param>
internal sealed record Failover(int Led, long VirtualMs, long StoreWritten, long StoreDelivered, TimeSpan Computing);

/// <summary>A large idle cluster with three replicas of each partition, in which a broker loses power.</summary>
internal sealed class ScaleRun(World world) : Clients.Client(world, "operator")
{
    private const int PartitionsPerTopic = 1000;
    private const int StepMs = 10;
    private const int TimeoutMs = 60_000;

    private readonly Members _members = new(world, voters: 3) { Restarts = false };

    /// <summary>Returns the failover of a plain broker, and then that of the active controller's.</summary>
    public static List<Failover> Measure(int brokers, int partitions)
    {
        var world = new World(new Seed(1, IsCluster: true), nodes: brokers);
        world.Scenario.Settings.Remove("metadata.log.max.record.bytes.between.snapshots"); // as rare as in production
        var run = new ScaleRun(world);
        run.Fill(partitions);
        List<Failover> failovers =
            [run.Crash(world.Nodes[^1]), run.Crash(world.Nodes[world.Nodes[0].Broker!.ControllerId - 1])];
        return world.Failure is null ? failovers : throw new InvalidOperationException(world.Failure);
    }

    private IEnumerable<SimBroker> Living => World.Nodes.Select(node => node.Broker!).Where(broker => !broker.IsDead);

    protected override Task Work() => throw new NotSupportedException("It does not work by itself.");

    private void Fill(int partitions)
    {
        foreach (var node in World.Nodes)
            _members.Start(node);
        Await(() => Living.All(broker => broker.IsReady), "the cluster does not form");
        for (var left = partitions; left > 0; left -= PartitionsPerTopic)
            World.Await(Create($"t{left}", Math.Min(left, PartitionsPerTopic)), TimeoutMs, "a topic is not created");
        Await(() => Living.All(broker => broker.Image.Topics.PartitionCount == partitions), "a topic is not published");
        World.Time.Run(1000);
    }

    private async Task Create(string name, int partitions)
    {
        var response = await Call<CreateTopicsResponse>(ApiKey.CreateTopics, 7, new CreateTopicsRequest
        {
            Topics = [new() { Name = name, NumPartitions = partitions, ReplicationFactor = 3 }],
        });
        if (response?.Topics[0].ErrorCode != ErrorCode.None)
            World.Fail($"{name} can't be created: {response?.Topics[0].ErrorMessage}");
    }

    private Failover Crash(SimNode node)
    {
        var led = node.Broker!.Topics.All.Where(replica => replica.IsLeader).Select(replica => replica.Id).ToList();
        var (start, traffic) = (World.Time.Now, _members.Store.Traffic);
        _members.Crash(node, cutsPower: true);
        var computing = new Stopwatch();
        Await(
            () =>
            {
                // The clock runs from the start of the step in which the first node learns of the failover.
                if (Living.All(broker => broker.Image.Brokers.IsActive(node.Id)))
                    computing.Restart();
                return Living.All(broker => led.TrueForAll(id =>
                    broker.Topics.Find(id.Topic)!.ImageOf(id.Partition).Leader is var leader
                    && leader != node.Id && leader != PartitionImage.NoLeader));
            },
            "not every partition gets a new leader");
        var (written, delivered) = _members.Store.Traffic;
        return new Failover(
            led.Count, World.Time.Now.Milliseconds - start.Milliseconds, written - traffic.Written,
            delivered - traffic.Delivered, computing.Elapsed);
    }

    private void Await(Func<bool> isReached, string otherwise)
    {
        var deadline = World.Time.Now + TimeoutMs;
        while (World.Failure is null && !isReached())
        {
            if (World.Time.Now >= deadline)
                World.Fail(otherwise);
            World.Time.Run(StepMs);
        }
    }
}
