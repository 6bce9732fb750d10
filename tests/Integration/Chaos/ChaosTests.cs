using System.Diagnostics;
using System.Globalization;
using Millrace.Integration.Faults;
using Millrace.Shared;

namespace Millrace.Integration.Chaos;

/// <summary>
/// Three real nodes with their etcd members under faults, while clients keep a ledger. A pass injects each fault of
/// MILLRACE_CHAOS_KINDS (default: each short kind) in an order that the seed decides. Passes repeat until there were
/// MILLRACE_FAULTS of them and MILLRACE_CHAOS_MINUTES have elapsed. The seed does not decide timing.
/// </summary>
public sealed class ChaosTests
{
    [Fact]
    public async Task NothingAcknowledgedIsLost()
    {
        var kinds = Kinds(Environment.GetEnvironmentVariable("MILLRACE_CHAOS_KINDS"));
        await using var cluster = new ChaosCluster(isTiered: kinds.Contains(FaultKind.Store));
        await using var workload = new Workload(cluster);
        try
        {
            await cluster.Start(
                movesClocks: kinds.Contains(FaultKind.Clock),
                kinds.Contains(FaultKind.Away) ? LateReplica.Settings : []);
            await workload.Start();
            await workload.Progress();
            await cluster.Settle();
            await InjectFaults(cluster, workload, kinds);
            await (cluster.Store?.Offload() ?? Task.CompletedTask);
            await workload.Finish();
            await Check(cluster, workload);
        }
        catch (Exception failure) when (!FaultRun.IsSkip(failure))
        {
            throw new InvalidOperationException(
                $"MILLRACE_SEED={FaultRun.Seed}: {failure.Message}\n{cluster.SaveLogs()}", failure);
        }
    }

    /// <summary>Without flushes a power cut does lose records. Otherwise the test above would prove little.</summary>
    [Fact(Explicit = true)]
    public async Task TheLedgerFindsWhatRelaxedFlushingLoses()
    {
        await using var cluster = new ChaosCluster();
        await using var workload = new Workload(cluster);
        await cluster.Start(movesClocks: false, "log.flush.relaxed=true");
        await workload.Start();
        await workload.Progress();
        await new FaultInjector(cluster, workload).CutPower();
        var stop = workload.Stop();
        await Task.WhenAll(cluster.Machines.Select(machine => machine.Start()));
        await stop;
        await cluster.Settle();
        var findings = workload.Ledger.Check(workload.ReadLogs());
        FaultRun.Report($"With log.flush.relaxed, a power cut: {Describe(workload.Ledger, findings)}");
        Assert.NotEqual(0, findings.Single(finding => finding.Name == "lost").Count);
    }

    private static FaultKind[] Kinds(string? list) => string.IsNullOrEmpty(list)
        ? Array.FindAll(Enum.GetValues<FaultKind>(), kind => kind < FaultKind.Restore)
        : Array.ConvertAll(list.Split(','), name => Enum.TryParse<FaultKind>(name, ignoreCase: true, out var kind)
            ? kind
            : throw new ArgumentException(
                $"'{name}' is no kind of fault. The kinds are {string.Join(", ", Enum.GetNames<FaultKind>())}."));

    private static async Task InjectFaults(ChaosCluster cluster, Workload workload, FaultKind[] kinds)
    {
        var minutes = double.Parse(
            Environment.GetEnvironmentVariable("MILLRACE_CHAOS_MINUTES") ?? "0", CultureInfo.InvariantCulture);
        var passes = FaultRun.Rounds(shortForm: 1, fullForm: 2);
        var (injector, done) = (new FaultInjector(cluster, workload), new List<FaultKind>());
        var (random, run) = (new Random(FaultRun.Seed), Stopwatch.StartNew());
        for (var pass = 0; pass < passes || run.Elapsed.TotalMinutes < minutes; pass++)
        {
            random.Shuffle(kinds);
            foreach (var kind in kinds)
            {
                var began = run.Elapsed;
                var outcome = "failed";
                try
                {
                    var details = await injector.Inject(kind, random);
                    outcome = $"{details}; did not heal";
                    await cluster.Settle();
                    await workload.Progress();
                    outcome = $"{details}; healed after {(run.Elapsed - began).TotalSeconds:0.0} s";
                }
                finally
                {
                    FaultRun.Report($"{began.TotalSeconds,6:0.0} s  {kind}: {outcome}");
                }

                done.Add(kind);
            }
        }

        FaultRun.Report($"Seed {FaultRun.Seed}, {run.Elapsed.TotalMinutes:0.0} minutes: "
            + string.Join(", ", done.Order().CountBy(kind => kind).Select(it => $"{it.Value} {it.Key}")));
        if (injector.Failovers.Select(time => time.TotalSeconds).Order().ToList() is [.., var longest] seconds)
        {
            FaultRun.Report($"Writes acknowledged again after {seconds.Count} kills of a leader: "
                + $"median {seconds[seconds.Count / 2]:0.0} s, maximum {longest:0.0} s (goal: 5 s)");
        }
    }

    private static async Task Check(ChaosCluster cluster, Workload workload)
    {
        var findings = workload.Ledger.Check(workload.ReadLogs());
        FaultRun.Report(Describe(workload.Ledger, findings));
        foreach (var (error, count) in workload.Errors.CountBy(error => error))
            FaultRun.Report($"{count} times, and recovered: {error}");
        FaultRun.Report($"librdkafka missed its own timeout {workload.CopierHangs} times.");
        workload.Ledger.ThrowIfFailed();
        Assert.True(findings.TrueForAll(it => it.Count == 0), string.Join('\n', findings.Where(it => it.Count > 0)));

        if (cluster.Store is { } store)
            FaultRun.Report($"The store:\n{await store.Verify()}");

        // The last transaction's markers may still be on their way.
        var tiered = cluster.Store is null ? [] : ChaosStore.Topics;
        List<string> differences = [];
        await Poll.Until(
            () => (differences = ReplicaFiles.Differences(cluster.Machines, tiered)) is [],
            () => $"Replicas differ: {string.Join("; ", differences)}");
        FaultRun.Report(
            $"The replicas of {ReplicaFiles.Partitions(cluster.Machines, tiered).Count()} partitions are equal.");
    }

    private static string Describe(Ledger ledger, List<Finding> findings) =>
        $"{ledger}: {string.Join(", ", findings.Select(finding => $"{finding.Count} {finding.Name}"))}";
}
