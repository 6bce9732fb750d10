using Millrace.Admin.Settings;
using Millrace.Client;
using Millrace.Protocol;

namespace Millrace.Admin.Replication;

/// <summary>
/// Carries out a plan: starts its reassignments a few at a time, waits for them, and elects the preferred leaders.
/// It polls only the partitions that are moving, and reads the whole cluster again when none is left.
/// </summary>
/// <param name="report">Receives the number of partitions that have not moved yet, at each poll.</param>
public sealed class ReassignmentRun(ReplicationAdmin replication, Configs configs, Action<int> report)
{
    public const int DefaultMaxMoves = 100;

    private const int PartitionsPerRequest = 1000;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>How long the brokers may take to show the result after the last copy has completed.</summary>
    private static readonly TimeSpan SettleTimeout = TimeSpan.FromSeconds(30);

    private static readonly string[] Sides = ["leader", "follower"];

    /// <summary>The bytes per second that each broker may send and receive for the copies; null for no limit.</summary>
    public long? Throttle { get; init; }

    /// <summary>The most partitions that are copied at a time.</summary>
    public int MaxMoves { get; init; } = DefaultMaxMoves;

    /// <summary>Also waits for the reassignments that run already, such as those of an interrupted run.</summary>
    /// <returns>The cluster's status afterwards.</returns>
    public async Task<ClusterStatus> RunAsync(
        ClusterStatus before, IReadOnlyList<ReplicaMove> plan, CancellationToken cancellation)
    {
        var running = before.Reassigning.ToDictionary(
            p => p.Id, p => new ReplicaMove(p.Id, [.. p.Replicas.Except(p.Adding), .. p.Removing], p.Replicas));
        var moves = plan.UnionBy(running.Values, move => move.Partition).ToDictionary(move => move.Partition);
        if (Throttle is not null)
            await ThrottleAsync(before, moves.Values, cancellation);

        // A running move gets its new target at once, because its old one may be a node that never returns.
        var startsCopy = plan.ToLookup(move => move.Added.Any() && !running.ContainsKey(move.Partition));
        foreach (var chunk in startsCopy[false].Chunk(PartitionsPerRequest))
            await replication.ReassignAsync(chunk, cancellation);
        await CopyAsync(running.Keys, new Queue<ReplicaMove>(startsCopy[true]), cancellation);
        var after = await SettleAsync(moves, cancellation);
        if (Throttle is not null)
            await UnthrottleAsync(after, cancellation);
        return after;
    }

    /// <summary>Starts the waiting moves as others complete, and returns when all are complete.</summary>
    private async Task CopyAsync(
        IReadOnlyCollection<TopicPartition> moving, Queue<ReplicaMove> waiting, CancellationToken cancellation)
    {
        while (moving.Count + waiting.Count > 0)
        {
            var free = Math.Min(Math.Min(MaxMoves - moving.Count, PartitionsPerRequest), waiting.Count);
            if (free > 0)
            {
                var next = await replication.StillValidAsync(
                    [.. Enumerable.Range(0, free).Select(_ => waiting.Dequeue())], cancellation);
                await replication.ReassignAsync(next, cancellation);
                moving = [.. moving, .. next.Select(move => move.Partition)];
            }

            report(moving.Count + waiting.Count);
            await Task.Delay(PollInterval, cancellation);
            moving = await replication.StillMovingAsync(moving, cancellation);
        }
    }

    /// <summary>Waits until the brokers show the new replicas and leaders. Each read waits twice as long.</summary>
    private async Task<ClusterStatus> SettleAsync(
        Dictionary<TopicPartition, ReplicaMove> moves, CancellationToken cancellation)
    {
        var waited = TimeSpan.Zero;
        while (true)
        {
            var status = await replication.StatusAsync(cancellation);
            var moved = status.Partitions.Where(partition => moves.ContainsKey(partition.Id)).ToList();

            // Without a quorum the running reassignments are unknown.
            var moving = moved.Where(partition => partition.IsReassigning).Select(partition => partition.Id).ToList();
            if (moving.Count > 0 || status.Quorum?.Leader < 0)
            {
                await Task.Delay(PollInterval, cancellation);
                await CopyAsync(moving, [], cancellation);
                waited = TimeSpan.Zero;
                continue;
            }

            var misplaced = moved.Find(partition => !partition.Replicas.SequenceEqual(moves[partition.Id].To));
            var misled = status.Partitions
                .Where(p => p.Leader >= 0 && p.Leader != p.Replicas[0] && p.InSync.Contains(p.Replicas[0])).ToList();
            if (misplaced is null && misled.Count == 0)
                return status;
            if (waited > SettleTimeout)
            {
                throw new ClusterException(ErrorCode.RequestTimedOut, misplaced is null
                    ? $"{misled[0].Id}: broker {misled[0].Replicas[0]} was not elected; see 'millrace cluster status'"
                    : $"{misplaced.Id}: another client cancelled or changed its reassignment; run the command again");
            }

            if (misplaced is null)
            {
                foreach (var chunk in misled.Select(partition => partition.Id).Chunk(PartitionsPerRequest))
                    await replication.ElectPreferredAsync(chunk, cancellation);
            }

            var pause = waited + PollInterval;
            await Task.Delay(pause, cancellation);
            waited += pause;
        }
    }

    /// <summary>Sets the throttles as Kafka's own reassignment tool does.</summary>
    private async Task ThrottleAsync(
        ClusterStatus status, IEnumerable<ReplicaMove> moves, CancellationToken cancellation)
    {
        foreach (var topic in moves.Where(move => move.Added.Any()).GroupBy(move => move.Partition.Topic))
        {
            await SetAsync(new ConfigResource(ConfigResourceType.Topic, topic.Key), "replicas",
                side => string.Join(',', topic.SelectMany(move => side == "leader" ? move.From : move.Added,
                    (move, broker) => $"{move.Partition.Partition}:{broker}")), cancellation);
        }

        await SetRatesAsync(status, $"{Throttle}", cancellation);
    }

    /// <summary>Removes the throttles of all topics, because an interrupted run may have left some.</summary>
    private async Task UnthrottleAsync(ClusterStatus status, CancellationToken cancellation)
    {
        var topics = await configs.DescribeTopicsAsync(
            [.. status.Partitions.Select(partition => partition.Id.Topic).Distinct()], cancellation);
        foreach (var (name, settings) in topics)
        {
            if (settings.Any(it => it.IsOwn && it.Name.EndsWith(".throttled.replicas", StringComparison.Ordinal)))
                await SetAsync(new ConfigResource(ConfigResourceType.Topic, name), "replicas", _ => null, cancellation);
        }

        await SetRatesAsync(status, null, cancellation);
    }

    private async Task SetRatesAsync(ClusterStatus status, string? rate, CancellationToken cancellation)
    {
        foreach (var id in status.Brokers.Where(broker => broker.IsUp).Select(broker => broker.Id))
            await SetAsync(new ConfigResource(ConfigResourceType.Broker, $"{id}"), "rate", _ => rate, cancellation);
    }

    private Task SetAsync(ConfigResource resource, string name, Func<string, string?> value, CancellationToken token) =>
        configs.AlterAsync(resource, Sides.ToDictionary(side => $"{side}.replication.throttled.{name}", value), token);
}
