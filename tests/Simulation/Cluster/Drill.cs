using Millrace.Core.Controller;
using Millrace.Simulation.Clients;
using Millrace.Simulation.Machine;

namespace Millrace.Simulation.Cluster;

/// <summary>
/// One fault in a healthy cluster under a seed's workload. Unlike <see cref="Nemesis"/>, whose faults overlap, it can
/// demand a certain reaction within a certain virtual time. The cluster must then heal, with every record.
/// </summary>
internal sealed class Drill(World world)
{
    /// <summary>replica.lag.time.max.ms, which is longer than the reactions that drills demand.</summary>
    public const int MaxLagMs = 10_000;

    private const int StepMs = 10;
    private const int MaxWriteMs = 30_000;

    private readonly ClusterRun _run = new(world);

    public World World => world;

    public Members Members => _run.Members;

    public SimNode Controller => world.Nodes[world.Nodes[0].Broker!.ControllerId - 1];

    /// <summary>Of the nodes that are not the active controller, the one that leads the most partitions.</summary>
    public SimNode Leader => world.Nodes.Where(node => node != Controller)
        .MaxBy(node => node.Broker!.Topics.All.Count(replica => replica.IsLeader))!;

    public static void AssertHolds(int seed, Action<Drill> fault)
    {
        if (Run(seed, fault) is { } violation)
            Assert.Fail(violation);
    }

    /// <summary>Returns the first violation; null if there is none.</summary>
    public static string? Run(int seed, Action<Drill> fault, PlantedBug bug = PlantedBug.None) => Seeds.OnThread(() =>
    {
        var world = new World(new Seed(seed, IsCluster: true), bug);
        world.Scenario.Settings["replica.lag.time.max.ms"] = $"{MaxLagMs}";
        new Drill(world).Run(fault);
        return world.Failure is null ? null : $"seed {seed}: {world.Failure}\n{string.Join('\n', world.Trace.Last)}";
    });

    /// <summary>The partitions that can spare a replica.</summary>
    public static IEnumerable<PartitionImage> Partitions(ClusterImage image) =>
        image.Topics.InOrder().SelectMany(topic => topic.Partitions).Where(CanSpareAReplica);

    public List<SimNode> Others(SimNode node) => [.. world.Nodes.Where(other => other != node)];

    /// <summary>Whether all other nodes know that the node is in no ISR that can spare it.</summary>
    public bool IsReplaced(SimNode node) => Others(node).TrueForAll(other =>
        Partitions(other.Broker!.Image).All(partition => partition.HasLeader && !partition.Isr.Contains(node.Id)));

    /// <summary>Begins a write with acks=all to each of the workload's partitions that can spare a replica.</summary>
    public List<Task<bool>> WriteToAll() =>
    [
        .. world.Ledger.StableTopics.SelectMany(topic => world.Nodes[0].Broker!.Image.Find(topic.Id)!.Partitions
            .Index().Where(it => CanSpareAReplica(it.Item))
            .Select(it => new Producer(world, 98, allowsLoss: false).Probe(topic, it.Index, MaxWriteMs))),
    ];

    /// <summary>Each of those partitions must acknowledge a write within the limit.</summary>
    public void TakesWrites(int limitMs)
    {
        var writes = WriteToAll();
        Within(limitMs, () => writes.TrueForAll(it => it is { IsCompleted: true, Result: true }), "a write waits");
    }

    /// <summary>Lets time pass until the condition holds, which must be within the limit.</summary>
    public void Within(int limitMs, Func<bool> isReached, string otherwise)
    {
        var deadline = world.Time.Now + limitMs;
        while (world.Failure is null && !isReached())
        {
            if (world.Time.Now >= deadline)
                world.Fail($"{otherwise} within {limitMs} ms");
            world.Time.Run(StepMs);
        }
    }

    /// <summary>Lets time pass, during which the condition must hold.</summary>
    public void Throughout(int durationMs, Func<bool> holds, string otherwise)
    {
        for (var end = world.Time.Now + durationMs; world.Failure is null && world.Time.Now < end;)
        {
            if (!holds())
                world.Fail(otherwise);
            world.Time.Run(StepMs);
        }
    }

    /// <summary>Lets time pass, during which no broker may be fenced.</summary>
    public void NothingIsFenced(int durationMs) => Throughout(
        durationMs,
        () => world.Nodes.All(node => node.Broker!.Image.Brokers.Unfenced.Count() == world.Nodes.Count),
        "a broker is fenced without need");

    private static bool CanSpareAReplica(PartitionImage partition) => partition.Replicas.Length >= 3;

    private void Run(Action<Drill> fault)
    {
        _run.Form();
        var workload = new Workload(world);
        workload.Start();
        world.IsQuiet = true;
        world.Time.Run(world.Chance.Next(3000, 5000));
        _run.AwaitHealth("no progress before the fault");
        if (world.Failure is null)
            fault(this);
        _run.AwaitHealth("no progress after the fault");
        if (world.Failure is null)
            workload.Finish();
        _run.AwaitHealth("no progress at the end");
        _run.CheckReplicas();
    }
}
