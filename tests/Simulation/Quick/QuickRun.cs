using Millrace.Simulation.Cluster;
using Millrace.Simulation.Machine;

namespace Millrace.Simulation.Quick;

/// <summary>
/// Clients that do not pause, on a node or a cluster in which nothing fails. Flushes stall now and then, so that the
/// next request arrives while the effects of the last are still being completed.
/// </summary>
internal sealed class QuickRun(World world)
{
    /// <summary>Longer than a request waits for the end of a transaction, but too short for a failed disk.</summary>
    private const int MaxStallMs = 1300;

    private const int MaxGapMs = 3000;
    private const int MaxRunMs = 900_000;

    public void Run()
    {
        world.Scenario.Settings["auto.create.topics.enable"] = "false";
        world.Scenario.Settings["group.consumer.session.timeout.ms"] = "45000";
        if (world.IsCluster)
            new ClusterRun(world).Form();
        else
            world.Nodes[0].Boot().Start();
        Stall();
        world.Await(new SequenceClient(world).Run(), MaxRunMs, "no progress: the sequence does not end");
    }

    private void Stall()
    {
        var stallMs = world.Chance.Next(MaxStallMs);
        world.Nodes[world.Chance.Next(world.Nodes.Count)].Broker!.StalledUntil[Lane.Flushes] = world.Time.Now + stallMs;
        world.Time.After((stallMs + world.Chance.Next(100, MaxGapMs)) * 1000L, Lane.Nature, Stall);
    }
}
