namespace Millrace.TestRunner;

/// <summary>Selects and runs tests. ./test starts it in the checkout's root after the build, and has its usage.
/// </summary>
internal static class Program
{
    private static async Task<int> Main(string[] arguments)
    {
        try
        {
            Directory.CreateDirectory("tests/obj");
            var suites = await Task.WhenAll(Suite.All.Select(suite => suite.DiscoverAsync()));
            var catalog = new Catalog([.. suites.SelectMany(tests => tests)], File.ReadLines);
            if (arguments is not ["costs", ..])
                return await RunAsync(catalog, arguments) ? 0 : 1;
            if (arguments is [_, "--record"])
                CpuSeconds.Record(catalog);
            Console.WriteLine(string.Join('\n', CpuSeconds.Table(catalog)));
            return 0;
        }
        catch (RunnerException error)
        {
            Console.WriteLine($"Failed:\n{Report.Indent(error.Message)}\n0 passed, 1 failed, 0 skipped");
            return 1;
        }
    }

    private static async Task<bool> RunAsync(Catalog catalog, string[] arguments)
    {
        var commit = await Command.RunAsync("sh", "-c", "git describe --always --dirty || echo unknown");
        var progress = new Progress(Progress.FileOfEnvironment(), commit);
        if (arguments is ["all", "--restart"])
            progress.Clear();
        var isAll = arguments is ["all", ..];
        var done = isAll ? progress.Resume() : [];
        var skips = new SkipRule(
            File.ReadAllLines("tests/expected-skips.txt"),
            requiresServers: Environment.GetEnvironmentVariable("MILLRACE_REQUIRE_SERVERS") is { Length: > 0 });

        var parts = (await SelectAsync(catalog, arguments)).Select(part => part.Only(test => !done.ContainsKey(test)));
        var results = new List<PartResults>();
        foreach (var part in parts.Where(part => part.Tests.Count > 0))
        {
            results.Add(await new PartRun(part, skips, progress).RunAsync());
            Console.WriteLine(results[^1]);
        }

        var outcomes = results.SelectMany(part => part.Results).Select(result => result.Outcome).ToHashSet();
        var hasFailed = outcomes.Contains(Outcome.Failed);
        var isIncomplete = outcomes.Contains(Outcome.Unavailable);
        if (isAll && !hasFailed && !isIncomplete)
            progress.Clear();
        foreach (var (earlier, count) in done.Values.CountBy(earlier => earlier))
            Console.WriteLine($"Not repeated without --restart: {count} test methods that were done at {earlier}.");
        Console.WriteLine(string.Join('\n', Report.Lines(catalog, results, done.Keys)));
        var couldTestNothing = isIncomplete && !outcomes.Contains(Outcome.Passed);
        return !hasFailed && !couldTestNothing;
    }

    private static async Task<IReadOnlyList<Part>> SelectAsync(Catalog catalog, string[] arguments) => arguments switch
    {
        [] => [catalog.Short],
        ["more"] => [catalog.More],
        ["all", ..] => catalog.Areas,
        ["changed"] => await ChangedAsync(catalog, "HEAD"),
        ["changed", var commit] => await ChangedAsync(catalog, commit),
        _ => catalog.Named(arguments),
    };

    private static async Task<List<Part>> ChangedAsync(Catalog catalog, string commit)
    {
        var changed = await Command.RunAsync("git", "diff", "-z", "--name-only", "--no-renames", commit, "--");
        var added = await Command.RunAsync("git", "ls-files", "-z", "--others", "--exclude-standard");
        var files = (changed + added).Split('\0', StringSplitOptions.RemoveEmptyEntries);
        var areas = catalog.AffectedBy(files);
        var names = string.Join(", ", areas.Select(area => area.Name).DefaultIfEmpty("none"));
        Console.WriteLine($"Files that differ from {commit}: {files.Length}. Their areas: {names}.");
        return areas;
    }
}
