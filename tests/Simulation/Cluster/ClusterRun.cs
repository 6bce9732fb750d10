using Millrace.Core.Controller;
using Millrace.Simulation.Clients;
using Millrace.Simulation.Ledgers;
using Millrace.Simulation.Machine;
using Millrace.Simulation.Tiering;

namespace Millrace.Simulation.Cluster;

/// <summary>A cluster forms, works under faults, must then heal by itself, and is checked.</summary>
internal sealed class ClusterRun(World world)
{
    private const int StepMs = 50;
    private const int HealMs = 90_000;

    private readonly Members _members = new(world, world.Scenario.Cluster!.Voters);
    private readonly HashSet<int> _controllers = [];

    public Members Members => _members;

    private EpochLedger Epochs => field ??= new(world, _members.Store);

    public void Run()
    {
        var lateReplicas = LateReplicas.Of(world);
        var fullDisks = FullDisks.Of(world);
        Form();
        if (world.Failure is not null)
            return;
        lateReplicas?.Start();
        UncleanElections.Of(world)?.Start();
        var workload = new Workload(world);
        workload.Start();
        fullDisks?.Start();
        world.Tiering?.Start();
        var nemesis = new Nemesis(world, _members);
        nemesis.Start();
        var voterChanges = VoterChanges.Of(world, _members.Store);
        voterChanges?.Start();
        if (JointRestores.Applies(world))
            new JointRestores(world, _members).Start();
        else if (world.Scenario.Cluster!.RestoresControllers)
            new ControllerRestores(world, _members).Start();
        else if (world.Scenario.Cluster.RestoresNode && !world.Scenario.FlipsBits)
            new NodeRestores(world, _members).Start();
        world.Time.Run(world.Scenario.Lives * 8000);
        nemesis.Stop();
        world.Trace.Line("no more faults begin");
        world.Time.Run(Nemesis.MaxDurationMs);
        AwaitHealth("no progress after the faults");
        if (world.Failure is null)
            workload.Finish();
        AwaitHealth("no progress at the end");
        Await(() => voterChanges?.WhyNotSettled(), "the voters do not settle");
        CheckReplicas();
        if (world.Failure is null)
            lateReplicas?.Check();
        if (world.Failure is null)
            world.Tiering?.Check();
        Await(() => world.Tiering?.WhyNotSwept(), "an orphan stays");
    }

    public void Form()
    {
        foreach (var node in world.Nodes)
        {
            if (world.Scenario.Cluster!.Faults.Contains(ClusterFault.FailingDirectory))
                node.Second = new SecondDirectory(world.Ids.NewUuid());
            _members.Start(node);
        }

        Observe();
        AwaitHealth("the cluster does not form");
    }

    public void AwaitHealth(string otherwise) => Await(WhyNotHealthy, otherwise);

    public void CheckReplicas()
    {
        var replicas = new ReplicaChecks(world);
        Await(replicas.WhyNotSettled, "the replicas differ");
        if (world.Failure is null)
            replicas.Check();
    }

    private void Observe()
    {
        Epochs.Observe();
        world.Leaders.ObserveAll();
        foreach (var broker in world.Nodes.Select(node => node.Broker!))
        {
            if (world.Bug is PlantedBug.FollowerPromotesItself or PlantedBug.RefusalReplacesElection && !broker.IsDead)
                PlantedBugs.Promote(world, broker);
            if (broker.IsReady && broker.ControllerId >= 0 && _controllers.Add(broker.ControllerId)
                && _controllers.Count > 1)
                world.Sometimes.Count(Rare.ControllerChanged);
        }

        world.Time.After(StepMs * 1000, Lane.Nature, Observe);
    }

    private void Await(Func<string?> whyNot, string otherwise)
    {
        var deadline = world.Time.Now + HealMs;
        while (world.Failure is null && whyNot() is { } reason)
        {
            if (world.Time.Now >= deadline)
                world.Fail($"{otherwise}: {reason}");
            world.Time.Run(10 * StepMs);
        }
    }

    private static string Describe(SimNode node, string topic, int partition) =>
        node.Broker!.Topics.Find(topic)?.Replica(partition) is { IsOpen: true, Log: var log }
            ? $"; node {node.Id} ends at {log.LogEndOffset} in epoch {log.LatestEpoch.Value}"
            : "";

    /// <summary>Every node serves, and sees every partition led, fully in sync and not being reassigned.</summary>
    private string? WhyNotHealthy()
    {
        foreach (var node in world.Nodes)
        {
            if (node.Broker is not { IsReady: true, IsDead: false, IsLeaving: false, ControllerId: >= 0 } broker
                || !broker.Image.Brokers.IsActive(node.Id))
                return $"node {node.Id} is not in service";
            foreach (var topic in broker.Topics.Topics)
            {
                foreach (var (index, partition) in topic.Image.Partitions.Index())
                {
                    if (partition.Leader == PartitionImage.NoLeader || partition.IsReassigning
                        || partition.Isr.Length < partition.Replicas.Length)
                    {
                        return $"{topic.Name}-{index} has leader {partition.Leader}, replicas "
                            + $"{string.Join(',', partition.Replicas)} and ISR {string.Join(',', partition.Isr)}"
                            + string.Concat(world.Nodes.Select(each => Describe(each, topic.Name, index)));
                    }
                }
            }
        }

        return null;
    }
}
