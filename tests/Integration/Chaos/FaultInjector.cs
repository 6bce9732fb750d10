using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Millrace.Shared;

namespace Millrace.Integration.Chaos;

/// <summary>The kinds of faults. Every node leads a partition of each topic when a fault begins.</summary>
internal enum FaultKind
{
    /// <summary>kill -9 of a node, which returns after the failover.</summary>
    Leader,

    /// <summary>The same for the active controller.</summary>
    Controller,

    /// <summary>kill -9 of a node that is started again at once, before its session expires.</summary>
    Bounce,

    /// <summary>kill -9 of all nodes. One returns only after its followers have taken over.</summary>
    All,

    /// <summary>All nodes lose power at once, and with it what they have not flushed.</summary>
    Power,

    /// <summary>A node is killed and returns with an empty disk.</summary>
    Disk,

    /// <summary>A node and its etcd are frozen until others lead its partitions.</summary>
    Pause,

    /// <summary>A node is cut off from the other nodes, but clients still reach it.</summary>
    Partition,

    /// <summary>Packets or requests are lost in one direction.</summary>
    OneWay,

    /// <summary>A node's wall clock jumps, and jumps back.</summary>
    Clock,

    /// <summary>Each node in turn shuts down cleanly and returns.</summary>
    Rolling,

    /// <summary>A node returns from a copy of its directory. This and the following kinds run only on request.
    /// </summary>
    Restore,

    /// <summary>Two nodes return from copies of different times, and an operator rebuilds the quorum.</summary>
    Majority,

    /// <summary>The metadata of all controllers returns from copies, while the partitions' logs stay.</summary>
    Metadata,

    /// <summary>A replica of a compacted topic is away for longer than delete.retention.ms.</summary>
    Away,

    /// <summary>Producers fill all disks, and the nodes restart before an operator deletes the topic.</summary>
    Full,

    /// <summary>A voter is removed and added again, and nodes fail while each change is under way.</summary>
    Voter,

    /// <summary>kill -9 of MinIO, and of a node while it is down. With this kind, all faults meet tiered topics.
    /// </summary>
    Store,
}

/// <summary>Injects one fault into a settled cluster, and undoes it.</summary>
internal sealed partial class FaultInjector(ChaosCluster cluster, Workload workload)
{
    private int _pauses;

    /// <summary>For each kill -9 of one node, the time until all partitions acknowledged new writes.</summary>
    public List<TimeSpan> Failovers { get; } = [];

    /// <summary>Returns what was done.</summary>
    public async Task<string> Inject(FaultKind kind, Random random)
    {
        var victim = cluster.Machines[random.Next(cluster.Machines.Count)];
        var controller = ActiveController();
        victim = kind == FaultKind.Controller ? controller : victim;
        var details = await (kind switch
        {
            FaultKind.Leader or FaultKind.Controller => Kill(victim, losesDisk: false),
            FaultKind.Disk => Kill(victim, losesDisk: true),
            FaultKind.Bounce => Bounce(victim),
            FaultKind.All => KillAll(victim),
            FaultKind.Power => PowerCut(),
            FaultKind.Pause => Pause(victim),
            FaultKind.Partition => Isolate(victim),
            FaultKind.OneWay => DropOneWay(victim, random),
            FaultKind.Clock => MoveClock(victim, random),
            FaultKind.Rolling => RestartEach(),
            FaultKind.Restore => new Restores(cluster, workload).OfOne(victim),
            FaultKind.Majority => new Restores(cluster, workload).OfAllBut(victim),
            FaultKind.Metadata => new Restores(cluster, workload).OfMetadata(),
            FaultKind.Away => new LateReplica(cluster).Inject(victim),
            FaultKind.Full => new FullDisks(cluster, workload).Inject(),
            FaultKind.Voter => new VoterChanges(cluster, () => Interrupt(victim, random)).Inject(victim),
            FaultKind.Store => KillStore(cluster.Store!, victim),
            _ => throw new ArgumentOutOfRangeException(nameof(kind)),
        });
        return kind is FaultKind.Power or FaultKind.Rolling or FaultKind.Metadata or FaultKind.Full
            ? details
            : $"node {victim.Id}{(victim == controller ? " (controller)" : "")}, {details}";
    }

    public async Task CutPower()
    {
        await Task.WhenAll(cluster.Machines.Select(machine => machine.Freeze()));
        await Task.WhenAll(cluster.Machines.Select(machine => machine.CutPower()));
    }

    [GeneratedRegex(@"Node (\d+) is the active controller in epoch (\d+)")]
    private static partial Regex ControllerLine();

    private static Task Start(IEnumerable<Machine> machines) => Task.WhenAll(machines.Select(it => it.Start()));

    private Machine ActiveController()
    {
        return cluster[Number(cluster.Machines.SelectMany(machine => ControllerLine().Matches(machine.Log))
            .MaxBy(line => Number(line.Groups[2]))!.Groups[1])];

        static int Number(Group group) => int.Parse(group.Value, CultureInfo.InvariantCulture);
    }

    private List<Machine> Others(Machine machine) => cluster.Machines.FindAll(other => other != machine);

    private async Task<string> Kill(Machine victim, bool losesDisk)
    {
        var watch = Stopwatch.StartNew();
        await victim.Kill();
        await workload.Writes();
        Failovers.Add(watch.Elapsed);
        if (losesDisk)
            await victim.LoseDisk();
        await Task.WhenAll(workload.Progress(), victim.Start());
        return $"writes after {Failovers[^1].TotalSeconds:0.0} s";
    }

    private async Task<string> Bounce(Machine victim)
    {
        var watch = Stopwatch.StartNew();
        await victim.Kill();
        var start = victim.Start();
        await workload.Writes();
        Failovers.Add(watch.Elapsed);
        await start;
        return $"writes after {Failovers[^1].TotalSeconds:0.0} s";
    }

    private async Task<string> KillStore(ChaosStore store, Machine victim)
    {
        await store.Kill();
        await workload.Writes();
        var failover = await Bounce(victim);
        store.Launch();
        await cluster.Settle();
        await store.Offload();
        return $"without the store, {failover}";
    }

    private async Task<string> KillAll(Machine last)
    {
        await Task.WhenAll(cluster.Machines.Select(machine => machine.Kill()));
        var watch = Stopwatch.StartNew();
        await Start(Others(last));
        await workload.Writes();
        var writes = watch.Elapsed;
        await last.Start();
        return $"started last; writes {writes.TotalSeconds:0.0} s after the others' start";
    }

    private async Task<string> PowerCut()
    {
        await CutPower();
        var watch = Stopwatch.StartNew();
        await Start(cluster.Machines);
        await workload.Writes();
        return $"writes {watch.Elapsed.TotalSeconds:0.0} s after the start";
    }

    /// <summary>Waits for no writes, because two voters have no quorum while one is down.</summary>
    private async Task<string> Interrupt(Machine changed, Random random)
    {
        List<Machine>[] choices = [[changed], [ActiveController()], Others(changed), cluster.Machines];
        var killed = choices[random.Next(choices.Length)];
        await Task.WhenAll(killed.Select(machine => machine.Kill()));
        await Start(killed);
        return $"node {string.Join(" and ", killed.Select(machine => machine.Id))} crashed";
    }

    /// <summary>The request waits in the frozen node's socket, so it races with the news of the election.</summary>
    private async Task<string> Pause(Machine victim)
    {
        using var deadline = ChildProcess.Deadline();
        using var connection = await NodeConnection.Open(cluster.Network, victim.Id, deadline.Token);
        var (writer, name) = (workload.Direct[victim.Id], $"pause{++_pauses}");
        await writer.Write(connection, $"{name} 0", deadline.Token);
        await victim.Freeze();
        await Deposed(victim);
        var stale = writer.Write(connection, $"{name} 1", deadline.Token);
        victim.Thaw();
        Assert.True(await stale is [], $"Node {victim.Id} acknowledged a write after it was deposed.");
        return "acknowledged nothing as the former leader";
    }

    private async Task<string> Isolate(Machine victim)
    {
        foreach (var other in Others(victim))
            await Task.WhenAll(cluster.Network.Drop(victim.Id, other.Id), cluster.Network.Drop(other.Id, victim.Id));
        var watch = Stopwatch.StartNew();
        await Deposed(victim);
        var deposed = watch.Elapsed;
        await cluster.Network.Heal();
        return $"deposed after {deposed.TotalSeconds:0.0} s";
    }

    /// <summary>
    /// Waits until the other nodes have acknowledged writes to all partitions. It writes to them directly, because an
    /// ordinary client waits for its request to the unresponsive node to time out.
    /// </summary>
    private async Task Deposed(Machine victim)
    {
        var now = Stopwatch.GetTimestamp();
        var writers = Others(victim).ConvertAll(other => workload.Direct[other.Id]);
        await cluster.Until(
            () => Enumerable.Range(0, Ledger.Partitions).All(it => writers.Exists(w => w.HasWrittenSince(it, now))),
            () => $"The other nodes do not take over from node {victim.Id}.");
    }

    /// <summary>No progress is promised here: a leader that only the controller hears keeps its partitions.</summary>
    private async Task<string> DropOneWay(Machine victim, Random random)
    {
        var (isOutbound, isRequests) = (random.Next(2) == 0, random.Next(3) > 0);
        var peers = Others(victim).Select(other => other.Id).Skip(random.Next(2)).ToList();
        var duration = TimeSpan.FromMilliseconds(random.Next(1000, 7000));
        foreach (var (from, to) in peers.Select(peer => isOutbound ? (victim.Id, peer) : (peer, victim.Id)))
            await (isRequests ? cluster.Network.DropRequests(from, to) : cluster.Network.Drop(from, to));
        var watch = Stopwatch.StartNew();
        await cluster.Until(() => watch.Elapsed >= duration, () => "The run was cancelled.");
        await cluster.Network.Heal();
        return $"{(isRequests ? "requests" : "packets")} {(isOutbound ? "to" : "from")} {string.Join(" and ", peers)} "
            + $"dropped for {duration.TotalSeconds:0.0} s";
    }

    private async Task<string> MoveClock(Machine victim, Random random)
    {
        // A broker refuses records that are more than an hour ahead of its clock, as Kafka does.
        var jump = TimeSpan.FromMinutes(random.Next(2) == 0 ? random.Next(10, 300) : -random.Next(10, 55));
        foreach (var offset in (TimeSpan[])[jump, TimeSpan.Zero])
        {
            victim.SetClock(offset);
            await Poll.Until(
                async () =>
                {
                    await cluster.Settle(); // on a busy machine the node may have lost its partitions
                    await workload.Writes();
                    return (workload.Direct[victim.Id].ClockOffset - offset).Duration() < jump.Duration() / 2;
                },
                () => $"Node {victim.Id} acknowledges no record with a clock offset of {offset}.");
            if (offset == jump)
                await workload.Progress();
        }

        return $"by {jump.TotalMinutes:0} minutes and back";
    }

    private async Task<string> RestartEach()
    {
        var errors = workload.Errors.Count;
        foreach (var machine in cluster.Machines)
        {
            await machine.Terminate();
            await machine.Start();
            await cluster.Settle();
        }

        await workload.Progress();
        var seen = workload.Errors.Skip(errors).ToList();
        Assert.True(seen is [], $"Clients saw errors in a rolling restart: {string.Join("; ", seen)}");
        return "no client saw an error";
    }
}
