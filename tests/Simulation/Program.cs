using System.Diagnostics;
using System.Globalization;
using Millrace.Simulation;
using Millrace.Simulation.Cluster;
using Millrace.Simulation.Machine;
using Xunit.Runner.InProc.SystemConsole;

// Millrace.Simulation sim [--cluster] SEED | sim [--cluster] --seeds N [--from S]: replays one seed with its trace, or
// runs many. sim --scale BROKERS PARTITIONS measures failovers in a large cluster.
// sim [--cluster] --find BUG VIOLATION FROM searches a seed for PlantedBugTests, when a change has moved the schedules.
// --tiered in place of --cluster gives the cluster a remote store. Anything else goes to the test runner.
if (args is not ["sim", .. var rest])
    return await ConsoleRunner.Run(args);
if (rest is ["--scale", var brokers, var partitions])
{
    Seeds.OnThread(() => ScaleRun.Measure(
        int.Parse(brokers, CultureInfo.InvariantCulture), int.Parse(partitions, CultureInfo.InvariantCulture)))
        .ForEach(Console.WriteLine);
    return 0;
}

var isQuick = rest is ["--quick", ..];
rest = isQuick ? rest[1..] : rest;
var isRestored = rest is ["--restored", ..];
var isTiered = isRestored || rest is ["--tiered", ..];
var isCluster = isTiered || rest is ["--cluster", ..];
rest = isCluster ? rest[1..] : rest;
var kind = new Seed(0, isCluster, isTiered, isRestored) { IsQuick = isQuick };
if (rest is [var one] && int.TryParse(one, CultureInfo.InvariantCulture, out var seed))
    return Seeds.Replay(kind with { Number = seed }, Console.Out.WriteLine) ? 0 : 1;
if (rest is ["--find", var bug, var violation, var start])
{
    const int MaxSeeds = 1000;
    var firstSeed = kind with { Number = int.Parse(start, CultureInfo.InvariantCulture) };
    var found = Seeds.FirstToFind(Enum.Parse<PlantedBug>(bug), violation, firstSeed, MaxSeeds);
    Console.WriteLine(found is null ? $"None of {MaxSeeds} seeds finds it." : $"seed {found.Value.Seed}");
    return found is null ? 1 : 0;
}

if (rest is ["--seeds", var count, .. var more] && int.TryParse(count, CultureInfo.InvariantCulture, out var seeds))
{
    var from = more is ["--from", var first] ? int.Parse(first, CultureInfo.InvariantCulture) : 1;
    var watch = Stopwatch.StartNew();
    var result = Seeds.Run(kind with { Number = from }, seeds);
    Console.WriteLine(result.Sometimes);
    foreach (var failure in result.Failures)
        Console.WriteLine(failure);
    var seconds = watch.Elapsed.TotalSeconds;
    Console.WriteLine(
        $"{seeds} seeds, {result.Failures.Count} failed; {result.VirtualSeconds} virtual seconds, {result.Steps} steps "
        + $"in {seconds:F1} s: {result.VirtualSeconds / seconds:F0} times real time");
    return result.Failures.Count == 0 ? 0 : 1;
}

Console.Error.WriteLine(
    "usage: sim [--cluster] SEED | sim [--cluster] --seeds N [--from S] | sim --scale BROKERS PARTITIONS"
    + " | sim [--cluster] --find BUG VIOLATION FROM. --tiered is --cluster with remote storage,"
    + " and --restored also loses and restores that cluster. --quick before --cluster runs clients without pauses.");
return 2;
