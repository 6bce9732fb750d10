using Millrace.Simulation.Cluster;
using Millrace.Simulation.Machine;

namespace Millrace.Simulation;

/// <summary>What decides a run.</summary>
internal readonly record struct Seed(int Number, bool IsCluster, bool IsTiered = false, bool IsRestored = false)
{
    /// <summary>Whether clients run a sequence without pauses, in place of the workload and its faults.</summary>
    public bool IsQuick { get; init; }

    public static Seed Restoring(int number) => new(number, IsCluster: true, IsTiered: true, IsRestored: true);

    /// <summary>The arguments of <c>./dev sim</c> that replay it.</summary>
    public override string ToString() =>
        IsQuick ? $"--quick {this with { IsQuick = false }}"
        : IsRestored ? $"--restored {Number}"
        : IsTiered ? $"--tiered {Number}"
        : IsCluster ? $"--cluster {Number}" : $"{Number}";
}

/// <summary>What many seeds have shown.</summary>
internal sealed record SeedsResult(List<string> Failures, Sometimes Sometimes, long VirtualSeconds, long Steps);

/// <summary>Runs seeds, each alone on a thread of its own.</summary>
internal static class Seeds
{
    private const int StackBytes = 16 * 1024 * 1024;
    private const int TwiceEvery = 20;

    /// <summary>Runs one seed and prints all that happens. Returns whether all was well.</summary>
    public static bool Replay(Seed seed, Action<string> print)
    {
        var world = OnThread(() => One(seed, PlantedBug.None, print));
        print($"trace {world.Trace.Hash:x16}, {world.Time.Steps} steps");
        if (world.Failure is not null)
            print(Explain(seed, world));
        return world.Failure is null;
    }

    /// <summary>Runs consecutive seeds on as many threads as there are cores; some twice, for the same trace.</summary>
    public static SeedsResult Run(Seed first, int count)
    {
        var result = new SeedsResult([], new Sometimes(), 0, 0);
        var gate = new Lock();
        var next = -1;
        OnThreads(Environment.ProcessorCount, () =>
        {
            for (var i = Interlocked.Increment(ref next); i < count; i = Interlocked.Increment(ref next))
            {
                var seed = first with { Number = first.Number + i };
                var world = One(seed, PlantedBug.None, null);
                var isSame = i % TwiceEvery != 0 || One(seed, PlantedBug.None, null).Trace.Hash == world.Trace.Hash;
                lock (gate)
                {
                    result = Add(result, seed, world, isSame);
                }
            }
        });
        return result;
    }

    /// <summary>The first seed in which the bug alone causes the expected violation; null if there is none.</summary>
    public static (Seed Seed, string Failure)? FirstToFind(PlantedBug bug, string expected, Seed first, int count)
    {
        (Seed, string)? found = null;

        // Other seeds show this bug too rarely, so its search stays among those with recent copies.
        var step = bug == PlantedBug.CopiesLookLikeCrashes ? JointRestores.RecentPeriod : 1;
        OnThreads(1, () =>
        {
            for (var i = 0; i < count && found is null; i++)
            {
                var seed = first with { Number = first.Number + (i * step) };
                if (One(seed, bug, null).Failure is { } failure && failure.Contains(expected, StringComparison.Ordinal)
                    && One(seed, PlantedBug.None, null).Failure is null)
                    found = (seed, failure);
            }
        });
        return found;
    }

    public static T OnThread<T>(Func<T> work)
    {
        T? result = default;
        OnThreads(1, () => result = work());
        return result!;
    }

    private static World One(Seed seed, PlantedBug bug, Action<string>? print)
    {
        var world = new World(seed, bug, print);
        try
        {
            world.Run();
        }
        catch (Exception failure)
        {
            world.Fail($"the simulator failed: {failure}");
        }

        return world;
    }

    private static string Explain(Seed seed, World world) =>
        $"seed {world.Seed} failed at step {world.Time.Steps}: {world.Failure}\n  replay: ./dev sim {seed}\n"
        + string.Join('\n', world.Trace.Last.Select(line => "    " + line));

    private static SeedsResult Add(SeedsResult result, Seed seed, World world, bool isSame)
    {
        result.Sometimes.Add(world.Sometimes);
        if (world.Failure is not null)
            result.Failures.Add(Explain(seed, world));
        if (!isSame)
            result.Failures.Add($"seed {world.Seed} has another trace when it runs again: ./dev sim {seed}");
        return result with
        {
            VirtualSeconds = result.VirtualSeconds + world.Time.Microseconds / 1_000_000,
            Steps = result.Steps + world.Time.Steps,
        };
    }

    /// <summary>Threads of our own: no context of a test runner may take a continuation elsewhere.</summary>
    private static void OnThreads(int count, Action work)
    {
        Exception? failure = null;
        var threads = Enumerable.Range(0, count).Select(_ => new Thread(Run, StackBytes)).ToList();
        threads.ForEach(thread => thread.Start());
        threads.ForEach(thread => thread.Join());
        if (failure is not null)
            throw new InvalidOperationException("A seed could not be run.", failure);

        void Run()
        {
            try
            {
                work();
            }
            catch (Exception e)
            {
                failure = e;
            }
        }
    }
}
