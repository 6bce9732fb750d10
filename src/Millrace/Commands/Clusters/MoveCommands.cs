using System.CommandLine;
using Millrace.Admin.Replication;
using Millrace.Client;
using Millrace.Commands.Answers;
using Millrace.Configuration;
using Millrace.Protocol;

namespace Millrace.Commands.Clusters;

/// <summary><c>millrace cluster drain|rebalance|decommission</c>: each plans moves of replicas and runs them.</summary>
internal static class MoveCommands
{
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(10);

    private static readonly Argument<int> Node = new("node") { Description = "The node's id." };

    private static readonly Option<bool> DryRun = new("--dry-run") { Description = "Only show the moves." };

    private static readonly Option<long?> Throttle = new("--throttle")
    {
        Description = "The bytes per second that each broker may send and receive for the copies.",
        HelpName = "BYTES",
    };

    private static readonly Option<int> MaxMoves = new("--max-moves")
    {
        Description = "The most partitions that are copied at a time.",
        HelpName = "N",
        DefaultValueFactory = _ => ReassignmentRun.DefaultMaxMoves,
    };

    public static ClusterCommand Drain()
    {
        var leadersOnly = new Option<bool>("--leaders-only") { Description = "Move leadership, and copy no data." };
        return new ClusterCommand("drain", "Move a node's leaders, and its replicas where another node is free.",
            "millrace cluster drain 3 --dry-run", "millrace cluster drain 3 --leaders-only")
        { Node, leadersOnly, DryRun, Throttle, MaxMoves }
        .Runs(async run =>
        {
            var node = run.Get(Node);
            var status = await StatusWithAsync(run, node);
            var plan = new ReplicaPlanner(status).Drain(node, run.Get(leadersOnly));
            if (await MoveAsync(run, status, plan) is not { } after)
                return ExitCode.Success;
            var leaders = after.Partitions.Count(partition => partition.Leader == node);
            var replicas = after.Partitions.Count(partition => partition.Replicas.Contains(node));
            Console.Error.WriteLine($"Node {node} leads {leaders} partitions and has {replicas} replicas. "
                + (leaders > 0 ? "Those that it leads have no other in-sync replica: stopping it takes them offline."
                    : "'millrace cluster rebalance' gives it its share again."));
            return leaders > 0 ? ExitCode.Failure : ExitCode.Success;
        });
    }

    public static ClusterCommand Rebalance()
    {
        var minReplicas = new Option<int>("--min-replicas")
        {
            Description = "Also add replicas to partitions that have fewer than this.",
            HelpName = "N",
        };
        return new ClusterCommand("rebalance", "Spread replicas and leaders evenly over the nodes and their racks.",
            "millrace cluster rebalance --dry-run", "millrace cluster rebalance --min-replicas 3 --throttle 50000000")
        { minReplicas, DryRun, Throttle, MaxMoves }
        .Runs(async run =>
        {
            var status = await StatusWithAsync(run, node: null);
            if (status.Brokers.FirstOrDefault(broker => !broker.IsUp) is { } down)
                throw Refusal($"Node {down.Id} is down: start it, or run 'millrace cluster decommission {down.Id}'.");
            if (run.Get(minReplicas) > status.Brokers.Count)
                throw Refusal($"--min-replicas exceeds the {status.Brokers.Count} brokers: start more nodes first.");
            await MoveAsync(run, status, new ReplicaPlanner(status).Rebalance(run.Get(minReplicas)));
        });
    }

    public static ClusterCommand Decommission() =>
        new ClusterCommand("decommission", "Move all replicas off a node, and remove it from the cluster.",
            "millrace cluster decommission 4 --dry-run", "millrace cluster decommission 4")
        { Node, DryRun, Throttle, MaxMoves }
        .Runs(async run =>
        {
            var node = run.Get(Node);
            var status = await StatusWithAsync(run, node);
            if (status.Quorum?.Voters.Any(voter => voter.Id == node) == true)
            {
                throw Refusal($"Node {node} is a voter of the metadata quorum: first run 'millrace cluster voter "
                    + $"remove {node}'. To free it only of data, run 'millrace cluster drain {node}'.");
            }

            var plan = new ReplicaPlanner(status).Drain(node, leadersOnly: false);
            if (status.After(plan).Partitions.FirstOrDefault(p => p.Replicas.Contains(node)) is { } stuck)
            {
                throw Refusal($"{stuck.Id} has {stuck.Replicas.Count} replicas, and no other running node is free for "
                    + $"that of node {node}: start another node first.");
            }

            if (await MoveAsync(run, status, plan) is not { } after)
                return;
            if (after.Partitions.FirstOrDefault(partition => partition.Replicas.Contains(node)) is { } created)
                throw Refusal($"{created.Id} was placed on node {node} in the meantime: run the command again.");
            await run.Cluster.Replication.UnregisterAsync(node, run.Cancelled);
            Console.Error.WriteLine($"Node {node} has left the cluster. Disable its service.");
        });

    private static async Task<ClusterStatus> StatusWithAsync(ClusterRun run, int? node)
    {
        if (run.Get(Throttle) <= 0)
            throw new UsageException("--throttle must be positive; leave it out for no limit.");
        if (run.Get(MaxMoves) <= 0)
            throw new UsageException("--max-moves must be positive.");
        var status = await run.Cluster.Replication.StatusAsync(run.Cancelled);
        if (status.Quorum?.Leader < 0)
            throw Refusal("There is no quorum, so nothing can be moved: start a majority of the voters.");
        return node is null || status.Brokers.Any(broker => broker.Id == node) ? status
            : throw new ClusterException(ErrorCode.BrokerNotAvailable,
                $"There is no broker {node}; the brokers are {string.Join(", ", status.Brokers.Select(b => b.Id))}.");
    }

    /// <summary>Shows the plan and runs it. Returns the status afterwards, or null for a dry run.</summary>
    private static async Task<ClusterStatus?> MoveAsync(
        ClusterRun run, ClusterStatus status, IReadOnlyList<ReplicaMove> plan)
    {
        var copies = plan.Where(move => move.Added.Any()).Select(move => move.Partition).ToHashSet();
        if (status.Offline.FirstOrDefault(partition => copies.Contains(partition.Id)) is { } offline)
        {
            throw Refusal($"{offline.Id} is offline and can't be copied: start one of the nodes "
                + $"{string.Join(", ", offline.Replicas)}, or see 'millrace cluster recover'.");
        }

        var sizes = (await run.Cluster.LogDirectoriesAsync(run.Cancelled)).SelectMany(directory => directory.Replicas)
            .ToLookup(replica => replica.Partition, replica => replica.Bytes);
        var rows = plan.Select(move => new
        {
            move.Partition.Topic,
            move.Partition.Partition,
            move.From,
            move.To,
            CopiedBytes = sizes[move.Partition].DefaultIfEmpty().Max() * move.Added.Count(),
        }).ToList();
        run.Answer.Show(rows, rows.Count > 0 ? null : output => output.WriteLine("No replica needs to move."));
        WarnOfRacks(status, plan);
        if (run.Get(DryRun))
        {
            Console.Error.WriteLine($"Dry run: {plan.Count} partitions would change, {copies.Count} of them by "
                + $"copying {rows.Sum(row => row.CopiedBytes)} bytes.");
            return null;
        }

        return await FollowAsync(run, status, plan);
    }

    private static void WarnOfRacks(ClusterStatus status, IReadOnlyList<ReplicaMove> plan)
    {
        if (RackRisk.CountNarrowed(status, plan) is > 0 and var narrowed)
            Console.Error.WriteLine($"{narrowed} partitions will be in fewer racks: no node in another rack is free.");
        foreach (var risk in RackRisk.In(status.After(plan)))
            Console.Error.WriteLine($"After these moves: {risk.Text} To avoid that, add a node in another rack.");
    }

    private static async Task<ClusterStatus> FollowAsync(
        ClusterRun run, ClusterStatus status, IReadOnlyList<ReplicaMove> plan)
    {
        using var line = new ProgressLine();
        var total = plan.Select(move => move.Partition).Union(status.Reassigning.Select(p => p.Id)).Count();
        long reported = 0;
        try
        {
            var after = await new ReassignmentRun(run.Cluster.Replication, run.Cluster.Configs, Report)
            { Throttle = run.Get(Throttle), MaxMoves = run.Get(MaxMoves) }.RunAsync(status, plan, run.Cancelled);
            line.Clear();
            Console.Error.WriteLine($"{total} of {total} partitions moved.");
            return after;
        }
        catch (OperationCanceledException)
        {
            throw Refusal("Interrupted. The cluster continues the moves that have begun: run the same command to "
                + "complete the rest, elect their leaders and remove the throttle.");
        }

        void Report(int copying)
        {
            var text = $"{total - copying} of {total} partitions moved";
            line.Show(text);
            if (!Terminal.IsErrorRedirected || copying == 0
                || TimeProvider.System.GetElapsedTime(reported) < ReportInterval)
                return;
            reported = TimeProvider.System.GetTimestamp();
            Console.Error.WriteLine(text);
        }
    }

    private static ClusterException Refusal(string message) => new(ErrorCode.InvalidRequest, message);
}
