using System.Text;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Producing;
using Millrace.Client.Tables;

namespace Millrace.Simulation.Stores;

/// <summary>
/// Three processes change one table by compare-and-swap, beside a writer without transactions, while requests are lost,
/// processes freeze and die, and the partition is compacted. Each change stores the last offset that it has seen.
/// </summary>
internal sealed class TableRun(StoreWorld world)
{
    private readonly List<string> _acknowledged = [];
    private int _changes;

    public void Run()
    {
        var processes = Enumerable.Range(0, 3).Select(_ => Start()).ToArray();
        world.FailureRate = 0.03;
        for (var round = 0; round < 40; round++)
        {
            var victim = world.Random.Next(processes.Length);
            if (world.Chance(0.15))
                (processes[victim].IsDead, processes[victim]) = (true, Start());
            else if (world.Chance(0.2))
                processes[victim].FrozenUntilMs = world.NowMs + world.Random.Next(2000);
            if (world.Chance(0.2))
                world.Partition.Compact();
            if (world.Chance(0.5))
                world.Partition.Append([new("foreign"u8.ToArray(), [])], null);
            world.Run(world.Random.Next(500));
        }

        world.FailureRate = 0;
        var before = _acknowledged.Count;
        world.Run(10_000);
        StoreWorld.Check(_acknowledged.Count > before, "no progress");
        CheckHistory();
    }

    private static string KeyOf(ReadRecord record) => Encoding.UTF8.GetString(record.Key!);

    private void CheckHistory()
    {
        var seen = new HashSet<string>();
        var last = -1L;
        foreach (var record in world.Partition.Committed.OrderBy(record => record.Offset))
        {
            if (KeyOf(record) is ['#', ..] change)
            {
                StoreWorld.Check(seen.Add(change), $"change {change} was made twice");
                StoreWorld.Check(BitConverter.ToInt64(record.Value) == last, $"change {change} overlooked a record");
            }

            last = record.Offset;
        }

        StoreWorld.Check(seen.IsSupersetOf(_acknowledged), "an acknowledged change is lost");
    }

    private SimProcess Start()
    {
        var process = new SimProcess(world);
        process.Start(async () =>
        {
            var state = new State(world);
            using var log = new SimTableLog(world, process);
            var table = new CompactedTable(log, state, process.Time);
            await using var changes = new TableChanges(table, new ProducerOptions("table", TimeSpan.FromSeconds(20)))
            {
                Random = world.Random,
                HasEffects = world.Chance(0.5),
            };
            for (; ; await process.Delay(world.Random.Next(1, 1000)))
            {
                var key = $"#{_changes++}";
                await changes.ChangeAsync(() => Task.FromResult<IReadOnlyList<PlainRecord>>(
                    [new(Encoding.UTF8.GetBytes(key), BitConverter.GetBytes(state.Last)), new([1], [])]), default);
                _acknowledged.Add(key);
                await process.Delay(world.Random.Next(1, 500));
                await ReadAsync(table, state);
            }
        });
        return process;
    }

    private async Task ReadAsync(CompactedTable table, State state)
    {
        // An open transaction hides the later records, but each acknowledged change was read back, and so is stable.
        var due = _acknowledged.ToList();
        try
        {
            await table.CatchUpAsync(default);
            StoreWorld.Check(state.Keys.IsSupersetOf(due), "a read misses an acknowledged change");
        }
        catch (ClusterException)
        {
            // The read has failed, and promises nothing.
        }
    }

    private sealed class State(StoreWorld world) : ITableState
    {
        public HashSet<string> Keys { get; } = [];

        public long Last { get; private set; } = -1;

        public void Apply(IReadOnlyList<ReadRecord> records)
        {
            foreach (var record in records)
            {
                StoreWorld.Check(world.Partition.Committed.Exists(it => it.Offset == record.Offset),
                    "a record was applied that is not committed");
                Keys.Add(KeyOf(record));
                Last = record.Offset;
            }
        }

        public void Clear() => throw new ViolationException("the state was cleared");
    }
}
