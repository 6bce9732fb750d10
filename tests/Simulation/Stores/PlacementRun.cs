using System.Text;
using Millrace.Client.Consuming;
using Millrace.Client.Placing;
using Millrace.Client.Producing;

namespace Millrace.Simulation.Stores;

/// <summary>
/// Three nodes share units that they claim, and stand by for one more, while requests are lost, processes freeze and
/// are restarted, and the topic is compacted. A record's value is the number of its events in a list.
/// </summary>
internal sealed class PlacementRun(StoreWorld world)
{
    private const string Standby = "stored";
    private static readonly string[] Shared = ["a", "b", "c", "d", "e"];

    private readonly List<PlacementEvent[]> _messages = [];
    private readonly List<(string Unit, Ownership Held)> _confirmed = [];
    private int _processes;

    public void Run()
    {
        Node[] nodes = [Start(1), Start(2), Start(3)];
        world.FailureRate = 0.02;
        for (var round = 0; round < 6; round++)
        {
            world.Run(world.Random.Next(8000));
            var victim = world.Random.Next(nodes.Length);
            var pause = world.Random.Next(12_000);
            if (world.Chance(0.5))
                (nodes[victim].Process.IsDead, nodes[victim]) = (true, Start(victim + 1));
            nodes[victim].Process.FrozenUntilMs = world.NowMs + pause;
            if (world.Chance(0.5))
                world.Partition.Compact();
        }

        world.FailureRate = 0;
        world.Run(30_000);
        var settled = Owners(nodes);
        var loads = nodes.Select(node => Shared.Count(unit => node.Placement.Mine(unit) is not null)).ToList();
        StoreWorld.Check(loads.Max() - loads.Min() <= 1, $"the units are uneven: {string.Join(' ', loads)}");

        world.FailureRate = 1;
        world.Run(10_000);
        world.FailureRate = 0;
        world.Run(10_000);
        StoreWorld.Check(Owners(nodes).SequenceEqual(settled), "a unit has moved although no node failed");
    }

    private static List<Ownership> Owners(Node[] nodes) => [.. Shared.Append(Standby).Select(unit =>
    {
        var held = nodes.Select(node => node.Placement.Mine(unit)).OfType<Ownership>().ToList();
        StoreWorld.Check(held.Count == 1, $"unit {unit} has {held.Count} owners");
        return held[0];
    })];

    /// <summary>Repeats a step, whether it fails or not.</summary>
    private static void Repeat(SimProcess process, int pauseMs, Func<Task> step) => process.Start(async () =>
    {
        for (; ; await process.Delay(pauseMs))
        {
            try
            {
                await step();
            }
            catch (IOException)
            {
                // The next round tries again.
            }
        }
    });

    private Node Start(int id)
    {
        var process = new SimProcess(world);
        var self = new Worker(id, new Guid(++_processes, 0, 0, new byte[8]));
        var hasJoined = false;
#pragma warning disable CA2000 // The simulated log holds nothing.
        var service = new PlacementTopic(new SimTableLog(world, process), self,
            record => Read(record).Where(news => hasJoined || news is not Announced), process.Time);
#pragma warning restore CA2000
        var node = new Node(process, service, new UnitClaims(service, news => RecordOf(self, news)));
        process.Start(() => service.FollowAsync(default));
        process.Start(async () =>
        {
            await node.Claims.CatchUpAsync(default);
            hasJoined = true;
            Repeat(process, 1000, () => AnnounceAsync(node));
            Repeat(process, 250, () => ShareAsync(node));
            Repeat(process, 1000, async () => await service.WriteAsync(
                RecordOf(self, new Renewed(Standby, await node.Claims.AcquireAsync(Standby, default))), default));
        });
        return node;
    }

    private Task AnnounceAsync(Node node)
    {
        var placement = node.Placement;
        var renewals = from unit in Shared
                       let held = placement.Mine(unit)
                       where held is not null && world.Bug != StoreBug.HeartbeatsDoNotRenew
                       select new Renewed(unit, held);
        return node.Service.WriteAsync(
            RecordOf(placement.Self, [new Announced(placement.Self) { TakesUnits = true }, .. renewals]), default);
    }

    private async Task ShareAsync(Node node)
    {
        var unit = Shared.Append(Standby).ElementAt(world.Random.Next(Shared.Length + 1));
        if (node.Placement.Mine(unit) is { } held)
            node.Process.Start(() => ConfirmAsync(node, unit, held));
        await node.Claims.ClaimShareAsync(Shared, default);
        if (node.Placement.ToGiveAway(Shared, _ => true) is { } surplus)
            await node.Claims.ReleaseAsync(surplus, default);
    }

    /// <summary>What a connector does before it takes its transactional id and opens its local state.</summary>
    private async Task ConfirmAsync(Node node, string unit, Ownership asked)
    {
        var lastClaim = world.Partition.Committed.FindLast(
            record => EventsOf(record) is [Claimed claim] && claim.Unit == unit)!.Offset;
        await node.Claims.ConfirmAsync(unit, asked, default);
        var held = node.Placement.Mine(unit)!;
        StoreWorld.Check(held.Epoch >= lastClaim, $"a former owner of {unit} was confirmed");
        StoreWorld.Check(
            world.Partition.Committed.FindLast(record => record.Offset == held.Epoch) is { } origin
            && EventsOf(origin) is [Claimed], $"an owner of {unit} has no claim");
        var isJoined = _confirmed.Exists(other => other.Unit == unit && other.Held.Owner.NodeId != held.Owner.NodeId
            && other.Held.Epoch > held.Tenure && other.Held.Epoch < held.Epoch);
        StoreWorld.Check(!isJoined, $"a tenure of {unit} spans another node's");
        if (!_confirmed.Contains((unit, held)))
            _confirmed.Add((unit, held));
    }

    private PlacementEvent[] EventsOf(ReadRecord record) => _messages[BitConverter.ToInt32(record.Value)];

    private IEnumerable<PlacementEvent> Read(ReadRecord record) => EventsOf(record).Select(news =>
        world.Bug == StoreBug.RenewalClaims && news is Renewed renewal
            ? new Claimed(renewal.Unit, renewal.Ownership.Owner) : news);

    /// <summary>Has the keys of the workers' topic.</summary>
    private PlainRecord RecordOf(Worker writer, params PlacementEvent[] events)
    {
        _messages.Add(events);
        var unit = (events[0] as Claimed)?.Unit ?? (events[0] as Released)?.Unit;
        return new(Encoding.UTF8.GetBytes($"{events[0].GetType().Name}/{writer.NodeId}/{unit}"),
            BitConverter.GetBytes(_messages.Count - 1));
    }

    private sealed record Node(SimProcess Process, PlacementTopic Service, UnitClaims Claims)
    {
        public Placement Placement => Service.Current;
    }
}
