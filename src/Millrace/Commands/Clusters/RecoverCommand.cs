using System.CommandLine;
using Millrace.Admin.Recovery;
using Millrace.Base.Config;
using Millrace.Broker.Io.Disk;
using Millrace.Client;
using Millrace.Configuration;
using Millrace.Protocol;

namespace Millrace.Commands.Clusters;

/// <summary>
/// <c>millrace cluster recover</c>. One run does only the steps that it shows, so that a step which loses data is never
/// taken as the unseen consequence of another.
/// </summary>
internal sealed class RecoverCommand
{
    private static readonly TimeSpan SettleTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan BrokerTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    private readonly Option<bool> _execute = ClusterRun.Execute();

    private readonly Option<string?> _controllers = new("--bootstrap-controller")
    {
        Description = "Controller listeners of voters. Needed if no broker serves; by default a broker names them.",
        HelpName = "HOST:PORT,...",
    };

    private readonly Option<int?> _source = new("--source")
    {
        Description = "The node whose metadata the cluster continues with, where the nodes' copies conflict.",
        HelpName = "NODE",
    };

    private readonly Option<string[]> _topics = new("--topic")
    {
        Description = "Shows and elects only these offline partitions. Repeatable; by default all.",
        HelpName = "TOPIC[:PARTITION]",
    };

    private readonly Option<string[]> _data = new("--data")
    {
        Description = "After the loss of a master key: a data directory of a stopped node on this machine. Repeatable.",
        HelpName = "DIR",
    };

    private readonly Option<string?> _masterKey = new("--master-key-file")
    {
        Description = "With --data: the master keys that you still have.",
        HelpName = "FILE",
    };

    public static ClusterCommand Create()
    {
        var it = new RecoverCommand();
        return new ClusterCommand("recover",
            "Show what each node has after a loss, and what a recovery loses. A dry run without --execute.",
            "millrace cluster recover", "millrace cluster recover --bootstrap-controller kafka1:9093 --execute",
            "millrace cluster recover --data /var/lib/millrace --master-key-file new.key")
        {
            it._controllers, it._source, it._topics, it._data, it._masterKey, it._execute,
        }.Runs(it.RunAsync);
    }

    private async Task<int> RunAsync(ClusterRun run)
    {
        var report = run.Get(_data) is { Length: > 0 } directories
            ? RecoverKeys(run, directories)
            : await RecoverClusterAsync(run);
        report.Show(run.Answer);
        if (report.Steps.Any(step => step.IsExecutable))
            run.ReportDryRun(_execute);
        var isLeftToOperator = report.Steps.Any(step => !step.IsExecutable) || report.Next is not null
            || report.Unchecked is not null;
        return run.Get(_execute) && isLeftToOperator ? ExitCode.Failure : ExitCode.Success;
    }

    private RecoveryReport RecoverKeys(ClusterRun run, string[] directories)
    {
        try
        {
            var master = MasterKeySource.Read(run.Get(_masterKey) ?? "", "") ?? throw new UsageException(
                "--data needs --master-key-file. If every key is lost, create one with 'millrace security key FILE'.");
            var lost = directories.Select(directory => new LostDataKeys(directory))
                .Select(keys => (Keys: keys, Step: keys.Inspect(master))).Where(it => it.Step is not null).ToList();
            if (run.Get(_execute))
                lost.ForEach(it => it.Keys.MoveAside());
            return new RecoveryReport(null, lost.ConvertAll(it => it.Step!), run.Get(_execute));
        }
        catch (DataDirectoryException unreadable)
        {
            throw new UsageException(unreadable.Message);
        }
    }

    private async Task<RecoveryReport> RecoverClusterAsync(ClusterRun run)
    {
        var recovery = new QuorumRecovery(run.Cluster);
        var seeds = await SeedsAsync(run, recovery);
        var survey = seeds.Count == 0 ? null : await recovery.SurveyAsync(seeds, run.Cancelled);
        if (survey?.Plan(run.Get(_source)) is not { } planned)
        {
            return run.Get(_source) is null
                ? await RecoverDataAsync(run, survey)
                : throw new UsageException("--source: the nodes' metadata does not conflict, so there is no choice.");
        }

        var report = new RecoveryReport(survey, [planned.Step], run.Get(_execute));
        if (!run.Get(_execute) || !planned.Step.IsExecutable)
            return report;
        await recovery.ExecuteAsync(planned, run.Cancelled);
        return report with { Next = await SettleAsync(recovery, seeds, run.Cancelled) };
    }

    private async Task<IReadOnlyList<HostPort>> SeedsAsync(ClusterRun run, QuorumRecovery recovery)
    {
        if (run.Get(_controllers) is { } given)
        {
            return HostPort.ParseList(given) is { Count: > 0 } seeds ? seeds
                : throw new UsageException($"--bootstrap-controller {given}: give HOST:PORT,HOST:PORT.");
        }

        try
        {
            return await recovery.FindVotersAsync(run.Cancelled);
        }
        catch (ClusterUnreachableException away)
        {
            throw new ClusterUnreachableException($"{away.Message}. A node that waits for its cluster serves no "
                + "clients: give the addresses in controller.quorum.voters with --bootstrap-controller", away)
            {
                HasRemedy = true,
            };
        }
    }

    /// <summary>Waits for the quorum to form, and returns what it still needs; null if nothing.</summary>
    private static async Task<RecoveryStep?> SettleAsync(
        QuorumRecovery recovery, IReadOnlyList<HostPort> seeds, CancellationToken cancelled)
    {
        var began = TimeProvider.System.GetTimestamp();
        var next = new RecoveryStep("restarting", "No voter responds yet.", "Run this command again.");
        while (next is not null && TimeProvider.System.GetElapsedTime(began) < SettleTimeout)
        {
            await Task.Delay(PollInterval, cancelled);
            try
            {
                next = (await recovery.SurveyAsync(seeds, cancelled)).Plan(source: null)?.Step;
            }
            catch (ClusterUnreachableException)
            {
                // The voters are restarting.
            }
        }

        return next;
    }

    private async Task<RecoveryReport> RecoverDataAsync(ClusterRun run, QuorumSurvey? survey)
    {
        if (survey is not null && await WhyNoBrokerAsync(run, survey) is { } reason)
            return new RecoveryReport(survey, [], run.Get(_execute)) { Unchecked = reason };
        var recovery = await InspectAsync(run);
        if (run.Get(_execute))
        {
            recovery = await AwaitBrokersAsync(run, recovery);
            await recovery.ElectAsync(run.Cluster, run.Cancelled);
        }

        return new RecoveryReport(survey, recovery.Steps(), run.Get(_execute));
    }

    private async Task<DataRecovery> InspectAsync(ClusterRun run)
    {
        var recovery = await DataRecovery.InspectAsync(run.Cluster, run.Cancelled);
        if (run.Get(_topics) is not { Length: > 0 } chosen)
            return recovery;
        if (Array.Find(chosen, name => !recovery.Status.Partitions.Any(it => Names(name, it.Id))) is { } unknown)
            throw new UsageException($"--topic {unknown}: the cluster has no such topic or partition.");
        return recovery.Only(id => Array.Exists(chosen, name => Names(name, id)));

        static bool Names(string name, TopicPartition id) => name == id.Topic || name == $"{id.Topic}:{id.Partition}";
    }

    /// <summary>A broker that is starting, as all do after a rebuild, cannot be told from one that is gone.</summary>
    private async Task<DataRecovery> AwaitBrokersAsync(ClusterRun run, DataRecovery recovery)
    {
        var shown = recovery.Offline.Select(partition => partition.Id).ToHashSet();
        var began = TimeProvider.System.GetTimestamp();
        if (recovery.WaitsForBrokers)
        {
            await Console.Error.WriteLineAsync($"Waiting {BrokerTimeout.TotalSeconds} s for brokers that may be "
                + "starting. Then an election is forced, which can lose records; press Ctrl-C to cancel.");
        }

        while (recovery.WaitsForBrokers && TimeProvider.System.GetElapsedTime(began) < BrokerTimeout)
        {
            await Task.Delay(PollInterval, run.Cancelled);
            recovery = (await DataRecovery.InspectAsync(run.Cluster, run.Cancelled)).Only(shown.Contains);
        }

        return recovery;
    }

    /// <summary>With only --bootstrap-controller, the default broker address may be closed or another cluster's.
    /// </summary>
    private static async Task<string?> WhyNoBrokerAsync(ClusterRun run, QuorumSurvey survey)
    {
        const string Remedy = "Give a broker of this cluster with --bootstrap.";
        try
        {
            var cluster = await run.Cluster.DescribeAsync(run.Cancelled);
            return cluster.ClusterId == survey.ClusterId ? null
                : $"{run.Cluster.BootstrapServers} belongs to cluster {cluster.ClusterId}. {Remedy}";
        }
        catch (ClusterException failure) when (failure is ClusterUnreachableException
            || failure.Code == ErrorCode.SaslAuthenticationFailed)
        {
            return $"{failure.Message}. {Remedy}";
        }
    }
}
