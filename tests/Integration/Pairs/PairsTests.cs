using System.Collections.Concurrent;
using System.Globalization;
using Millrace.Integration.Life.Stores;

namespace Millrace.Integration.Pairs;

/// <summary>A combination of source, target and rules is refused before anything changes, or ends right.</summary>
public sealed class PairsTests(ITestOutputHelper output)
{
    /// <summary>From PostgreSQL to PostgreSQL, and to ClickHouse.</summary>
    [Fact]
    public Task RulesCombine() => RunAsync(seeds: [1, 2], jobs: 1);

    /// <summary><c>./dev pairs</c>, whose options arrive as variables.</summary>
    [Fact(Explicit = true)]
    public Task ChosenSeeds()
    {
        var count = NumbersOf("SEEDS", 1)[0];
        var seeds = NumbersOf("FROM", 1).SelectMany(first => Enumerable.Range(first, count));
        return RunAsync([.. seeds], NumbersOf("JOBS", Environment.ProcessorCount)[0]);
    }

    private static List<int> NumbersOf(string option, int byDefault) =>
        Environment.GetEnvironmentVariable($"MILLRACE_PAIRS_{option}") is { Length: > 0 } list
            ? [.. list.Split(',').Select(number => int.Parse(number, CultureInfo.InvariantCulture))]
            : [byDefault];

    private async Task RunAsync(List<int> seeds, int jobs)
    {
        await using var shared = new SharedServers();
        var waiting = new ConcurrentQueue<int>(seeds);
        var failures = new ConcurrentQueue<string>();
        await Task.WhenAll(Enumerable.Range(0, jobs).Select(async _ =>
        {
            await using var bench = new Workbench(shared);
            while (waiting.TryDequeue(out var seed))
            {
                var run = new PairsRun(bench, seed);
                var outcome = await run.RunAsync();
                if (seeds is [_] && outcome.Failure is null)
                    output.WriteLine(run.Script);
                output.WriteLine(outcome.Summary);
                if (outcome.Failure is { } failure)
                    failures.Enqueue(failure);
            }
        }));
        Assert.True(failures.IsEmpty,
            $"{failures.Count} of {seeds.Count} seeds failed.\n\n{string.Join("\n\n", failures)}");
    }
}
