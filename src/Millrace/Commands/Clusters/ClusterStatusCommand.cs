using System.CommandLine;
using Millrace.Admin.Replication;
using Millrace.Base;
using Millrace.Client;
using Millrace.Commands.Answers;

namespace Millrace.Commands.Clusters;

/// <summary><c>millrace cluster status</c>.</summary>
internal static class ClusterStatusCommand
{
    private const int MaxListed = 20;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    public static ClusterCommand Create()
    {
        var wait = new Option<int>("--wait")
        {
            Description = "Wait up to this long for the cluster to respond and become healthy.",
            HelpName = "SECONDS",
        };
        return new ClusterCommand("status",
            "Show the nodes, the quorum and the partitions that lack replicas; exit with 1 unless all is healthy.",
            "millrace cluster status", "millrace cluster status --wait 600") { wait }
        .Runs(async run =>
        {
            var status = await AwaitHealthAsync(run, TimeSpan.FromSeconds(run.Get(wait)));
            Show(status, run.Answer);
            return status.IsHealthy ? ExitCode.Success : ExitCode.Failure;
        });
    }

    /// <summary>Returns the first healthy status, or else the last one.</summary>
    private static async Task<ClusterStatus> AwaitHealthAsync(ClusterRun run, TimeSpan wait)
    {
        var began = TimeProvider.System.GetTimestamp();
        for (; ; await Task.Delay(PollInterval, run.Cancelled))
        {
            try
            {
                var status = await run.Cluster.Replication.StatusAsync(run.Cancelled);
                if (status.IsHealthy || !MayWait())
                    return status;
            }
            catch (ClusterUnreachableException) when (MayWait())
            {
                // Brokers that are starting do not listen yet.
            }
        }

        bool MayWait() => TimeProvider.System.GetElapsedTime(began) < wait;
    }

    private static void Show(ClusterStatus status, Answer answer)
    {
        var nodes = status.Brokers.Select(broker => broker.Id)
            .Union(status.Quorum?.Voters.Select(voter => voter.Id) ?? [])
            .Order().Select(id => Node(status, id)).ToList();
        var problems = status.Offline.Concat(status.UnderMinIsr).Concat(status.UnderReplicated)
            .Concat(status.Reassigning).Distinct().Select(partition => new
            {
                partition.Id.Topic,
                partition.Id.Partition,
                State = partition.Leader < 0 ? "offline" : partition.IsUnderMinIsr ? "under min ISR"
                    : partition.IsUnderReplicated ? "under-replicated" : "reassigning",
                partition.Leader,
                partition.Replicas,
                partition.InSync,
                WaitsFor = partition.WaitsFor ?? [],
            }).ToList();
        var risks = RackRisk.In(status);
        var document = new
        {
            State = status.IsHealthy ? "healthy" : status.Offline.Any() || status.UnderMinIsr.Any()
                || status.Quorum?.Leader < 0 ? "unavailable" : "degraded",
            status.Quorum,
            Partitions = status.Partitions.Count,
            Offline = status.Offline.Count(),
            UnderMinIsr = status.UnderMinIsr.Count(),
            UnderReplicated = status.UnderReplicated.Count(),
            Reassigning = status.Reassigning.Count(),
            SingleReplica = status.Partitions.Count(partition => partition.Replicas.Count == 1),
            Nodes = nodes,
            Problems = problems,
            Findings = status.Problems.Select(Finding).ToList(),
            RackRisks = risks.Select(risk => new
            {
                risk.Rack,
                Partitions = risk.Partitions.Select(id => new { id.Topic, id.Partition }).ToList(),
            }).ToList(),
        };
        answer.Show(document, output =>
        {
            output.WriteLine($"The cluster is {document.State}. {document.Partitions} partitions: "
                + $"{document.Offline} offline, {document.UnderMinIsr} under min ISR, "
                + $"{document.UnderReplicated} under-replicated, {document.Reassigning} reassigning.");
            if (status.Quorum?.Leader < 0)
                output.WriteLine("This is the last known state, for lack of a quorum: start the voters.");
            if (OfflineAdvice.For(status.Offline) is { } advice)
                output.WriteLine(advice);
            else if (status.Quorum?.Leader < 0 || document.Offline > 0)
                output.WriteLine("If disks are lost, 'millrace cluster recover' shows what can be done.");
            if (document.SingleReplica > 0 && status.Brokers.Count > 1)
                output.WriteLine($"{document.SingleReplica} partitions have one replica, and go offline with its node: "
                    + "'millrace cluster rebalance --min-replicas N' adds more.");
            foreach (var risk in risks)
                output.WriteLine($"{risk.Text} {RackRisk.Remedy}");
            foreach (var (node, problem) in status.Problems)
                output.WriteLine($"{problem.Severity} on node {node}: {problem.Text} {problem.Remedy}");
            output.WriteLine();
            var tables = new Answer(AnswerForm.Table, output);
            tables.Show(nodes);
            if (problems.Count == 0)
                return;
            output.WriteLine();
            tables.Show(problems.Take(MaxListed));
            if (problems.Count > MaxListed)
                output.WriteLine($"and {problems.Count - MaxListed} more, which '-o json' lists");
        });
    }

    private static object Finding(NodeProblem reported) => new
    {
        reported.Node,
        reported.Problem.Kind,
        Severity = reported.Problem.Severity == ProblemSeverity.Error ? "error" : "warning",
        reported.Problem.Subject,
        reported.Problem.Text,
        reported.Problem.Remedy,
    };

    private static object Node(ClusterStatus status, int id)
    {
        var broker = status.Brokers.FirstOrDefault(it => it.Id == id);
        var voter = status.Quorum?.Voters.FirstOrDefault(it => it.Id == id);
        var member = status.Members.FirstOrDefault(it => it.Voter == id);
        var replicas = status.Partitions.Where(p => p.Replicas.Contains(id) || p.Removing.Contains(id)).ToList();
        return new
        {
            Id = id,
            Address = broker is null ? null : $"{broker.Host}:{broker.Port}",
            broker?.Rack,
            State = broker?.IsUp ?? voter!.IsUp ? "up" : "down",
            Quorum = voter is null ? null : id == status.Quorum!.Leader ? "leader"
                : voter.IsUp ? "voter" : "lost voter",
            Leaders = replicas.Count(partition => partition.Leader == id),
            Replicas = replicas.Count,
            InSync = replicas.Count(partition => partition.InSync.Contains(id)),
            Etcd = member is null ? null : member.Version ?? "starting",
        };
    }
}
