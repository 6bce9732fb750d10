using System.Collections.Concurrent;
using System.Diagnostics;

namespace Millrace.TestRunner;

/// <summary>Installs the servers of one set or area, and runs its tests.</summary>
internal sealed class PartRun(Part part, SkipRule skips, Progress progress)
{
    private static readonly int Cores = Environment.ProcessorCount;

    private readonly ConcurrentQueue<Result> _results = new();
    private readonly ConcurrentDictionary<Test, double> _cpuSeconds = new();
    private readonly List<string> _variables = [];

    private bool IsSequential => part.Groups.Any(group => group.IsSequential);

    public async Task<PartResults> RunAsync()
    {
        var clock = Stopwatch.StartNew();
        Console.WriteLine($"{part.Name}: running {part.Tests.Count} test methods");
        try
        {
            await PrepareAsync();
            await RunSuitesAsync();
        }
        catch (RunnerException error)
        {
            Add([new(Test: null, $"{part.Name} could not be prepared", Outcome.Failed, error.Message)]);
        }

        var missing = part.Tests.Except(_results.Select(result => result.Test)).ToList();
        if (missing.Count > 0)
            Add([new(Test: null, $"{missing.Count} tests have no result", Outcome.Failed, string.Join('\n', missing))]);

        var passed = _results.GroupBy(result => result.Test)
            .Where(rows => rows.All(row => row.Outcome == Outcome.Passed)).Select(rows => rows.Key).ToHashSet();
        if (!Suite.IsLongForm)
            CpuSeconds.Remember(_cpuSeconds.Where(measured => passed.Contains(measured.Key)));
        return new PartResults(part, [.. _results], clock.Elapsed, _cpuSeconds.Values.Sum());
    }

    private static bool StartsClusters(Test test) =>
        TestGroup.Matches("Integration.Cluster.", test) || TestGroup.Matches("Integration.Chaos.", test);

    private async Task PrepareAsync()
    {
        var servers = part.Groups.SelectMany(group => group.Servers).Distinct().ToArray();
        try
        {
            string[] arguments = ["--foreground", "30m", "tools/install-servers", .. servers];
            if (servers.Length > 0 && await Command.RunAsync("timeout", arguments) is { Length: > 0 } installed)
                Console.WriteLine(Report.Indent(installed));
        }
        catch (RunnerException error)
        {
            Console.WriteLine(error.Message); // the tests that need a missing server report it
        }

        if (part.Tests.Any(test => test.IsExplicit))
            _variables.Add("MILLRACE_EXPLICIT=on");
        foreach (var assignment in part.Groups.SelectMany(group => group.Variables))
        {
            var name = assignment.Split('=')[0];
            if (Environment.GetEnvironmentVariable(name) is null)
                _variables.Add(await Command.RunAsync("bash", "-ec", $"{assignment}; echo \"{name}=${name}\""));
        }
    }

    private async Task RunSuitesAsync()
    {
        if (IsSequential)
        {
            await RunInTurnAsync(part.Tests, threads: 1);
            return;
        }

        var computing = part.Tests.Where(test => new Suite(test.Suite).OnlyComputes).ToList();
        var clusters = part.Tests.Where(StartsClusters).ToList();
        var others = part.Tests.Except(computing).Except(clusters).ToList();
        var background = RunInTurnAsync(computing, Cores);

        // The nodes of clusters would starve other tests. Tests with servers often wait, so they get more threads.
        await RunInTurnAsync(clusters, Cores + 1);
        await Task.WhenAll(
            RunInTurnAsync(others.Where(test => test.Suite == "Integration"), Cores + 2),
            RunInTurnAsync(others.Where(test => test.Suite != "Integration"), Cores),
            background);
    }

    private async Task RunInTurnAsync(IEnumerable<Test> tests, int threads)
    {
        foreach (var suite in tests.GroupBy(test => new Suite(test.Suite)))
        {
            var messages = new SuiteMessages(suite.Key.Name, skips, Add, revoke: () => progress.Revoke(suite));
            await suite.Key.RunAsync([.. suite], threads, _variables, messages);
            foreach (var (test, seconds) in messages.Meter.Seconds)
                _cpuSeconds[test] = seconds;
            Console.WriteLine($"  {suite.Count()} methods of {suite.Key.Name} have ended");
        }
    }

    private void Add(IReadOnlyList<Result> results)
    {
        progress.Record(results);
        foreach (var result in results)
        {
            _results.Enqueue(result);

            // Sequential tests measure, and their output has the figures.
            if (result.Outcome == Outcome.Failed || IsSequential)
                Console.WriteLine($"{result.Outcome}: {result.DisplayName}\n{Report.Indent(result.Detail)}");
        }
    }
}
