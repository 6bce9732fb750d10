using Millrace.Admin.Settings;
using Millrace.Admin.Topics;
using Millrace.Base;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Admin.Replication;

/// <summary>Reads the state of a cluster's replication, and changes where replicas and leaders are.</summary>
public sealed class ReplicationAdmin
{
    /// <summary>A voter that the leader has not heard from for this long counts as down.</summary>
    private const int VoterSilenceMs = 5000;

    /// <summary>Without a quorum the controller's answers time out, and the rest of the status must not wait.</summary>
    private static readonly TimeSpan ControllerTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan BrokerTimeout = TimeSpan.FromSeconds(2);

    private readonly RequestRouter _router;
    private readonly TopicAdmin _topics;
    private readonly Configs _configs;

    internal ReplicationAdmin(RequestRouter router, TopicAdmin topics, Configs configs) =>
        (_router, _topics, _configs) = (router, topics, configs);

    public async Task<ClusterStatus> StatusAsync(CancellationToken cancellation = default)
    {
        var cluster = await _router.AnyAsync(DescribeCluster(), cancellation);
        ClusterException.Check(cluster.ErrorCode, "Brokers", cluster.ErrorMessage);
        List<string> problems = [.. cluster.Problems];
        var quorum = await QuorumAsync(problems, cancellation);
        if (quorum?.Leader < 0)
            problems.AddRange(await ProblemsOfBrokersAsync(cluster, cancellation));
        var running = quorum?.Leader < 0 ? [] : await ReassignmentsAsync(only: null, cancellation);
        var topics = await _topics.ListAsync(cancellation);
        var isAnyOffline = quorum?.Leader >= 0 && topics.Any(topic => topic.Partitions.Any(p => p.Leader < 0));
        var offline = isAnyOffline ? await new ElectionAdmin(_router).OfflineAsync(cancellation) : [];
        var awaited = offline.ToDictionary(partition => partition.Id, partition => partition.WaitsFor);
        var minimums = await _configs.NumbersAsync(
            [.. topics.Where(topic => topic.Partitions.Any(p => p.Replicas.Count > 1)).Select(topic => topic.Name)],
            "min.insync.replicas", cancellation);
        return new ClusterStatus(
            [.. cluster.Brokers.OrderBy(b => b.BrokerId)
                .Select(b => new BrokerStatus(b.BrokerId, b.Host, b.Port, b.Rack, !b.IsFenced))],
            quorum,
            [.. topics.SelectMany(topic => topic.Partitions.Zip(topic.TopicPartitions, (partition, id) =>
            {
                var move = running.GetValueOrDefault(id);
                return new PartitionStatus(id, partition.Leader,
                    [.. move?.Replicas.Except(move.RemovingReplicas) ?? partition.Replicas], partition.InSync)
                {
                    MinInSync = minimums.GetValueOrDefault(topic.Name, 1),
                    Adding = move?.AddingReplicas ?? [],
                    Removing = move?.RemovingReplicas ?? [],
                    WaitsFor = awaited.GetValueOrDefault(id),
                };
            }))])
        {
            Problems = [.. NodeProblem.FromJson(problems)
                .DistinctBy(it => (it.Node, it.Problem.Kind, it.Problem.Subject))
                .OrderBy(it => it.Problem.Severity).ThenBy(it => it.Node)],
            Members = [.. MemberStatus.FromJson(problems).DistinctBy(member => member.Voter)],
        };
    }

    /// <summary>Returns those of the partitions that are being reassigned; all while there is no quorum.</summary>
    public async Task<IReadOnlyCollection<TopicPartition>> StillMovingAsync(
        IReadOnlyCollection<TopicPartition> partitions, CancellationToken cancellation)
    {
        if (partitions.Count == 0 || (await QuorumAsync([], cancellation))?.Leader < 0)
            return [.. partitions];
        return (await ReassignmentsAsync(partitions, cancellation)).Keys;
    }

    /// <summary>Leaves out the moves whose topic was deleted, or replaced by one of another shape.</summary>
    public async Task<List<ReplicaMove>> StillValidAsync(
        IReadOnlyList<ReplicaMove> moves, CancellationToken cancellation)
    {
        var metadata = await _router.MetadataAsync(
            [.. moves.Select(move => move.Partition.Topic).Distinct()], cancellation);
        var factors = metadata.Topics.SelectMany(topic => topic.Partitions, (topic, partition) => KeyValuePair.Create(
            new TopicPartition(topic.Name!, partition.PartitionIndex), partition.ReplicaNodes.Count)).ToDictionary();
        return [.. moves.Where(move => factors.GetValueOrDefault(move.Partition) == move.From.Count)];
    }

    /// <summary>Starts reassignments, which the cluster completes by itself.</summary>
    public async Task ReassignAsync(IEnumerable<ReplicaMove> moves, CancellationToken cancellation = default)
    {
        var request = new AlterPartitionReassignmentsRequest { TimeoutMs = RequestRouter.ControllerTimeoutMs };
        request.Topics.AddRange(moves.GroupBy(move => move.Partition.Topic)
            .Select(topic => new AlterPartitionReassignmentsRequest.ReassignableTopic
            {
                Name = topic.Key,
                Partitions = [.. topic.Select(move => new AlterPartitionReassignmentsRequest.ReassignablePartition
                {
                    PartitionIndex = move.Partition.Partition,
                    Replicas = [.. move.To],
                })],
            }));
        var response = await _router.ControllerAsync(new Request<AlterPartitionReassignmentsResponse>(
            ApiKey.AlterPartitionReassignments, request, 1, r => r.ErrorCode), cancellation);
        ClusterException.Check(response.ErrorCode, "Reassignments", response.ErrorMessage,
            needs: NeededPermission.OnCluster("Alter"));
        foreach (var topic in response.Responses)
        {
            foreach (var partition in topic.Partitions)
            {
                ClusterException.Check(
                    partition.ErrorCode, $"{topic.Name}-{partition.PartitionIndex}", partition.ErrorMessage);
            }
        }
    }

    /// <summary>Makes the first replica of each partition its leader, where that replica is in sync.</summary>
    public async Task ElectPreferredAsync(IEnumerable<TopicPartition> partitions, CancellationToken cancellation)
    {
        var response = await _router.ControllerAsync(new Request<ElectLeadersResponse>(
            ApiKey.ElectLeaders, new ElectLeadersRequest
            {
                TopicPartitions = [.. partitions.GroupBy(id => id.Topic, id => id.Partition).Select(
                    topic => new ElectLeadersRequest.TopicPartition { Topic = topic.Key, Partitions = [.. topic] })],
                TimeoutMs = RequestRouter.ControllerTimeoutMs,
            }, 2, r => r.ErrorCode), cancellation);
        ClusterException.Check(response.ErrorCode, "Leader election", needs: NeededPermission.OnCluster("Alter"));
    }

    public async Task UnregisterAsync(int broker, CancellationToken cancellation = default)
    {
        var response = await _router.ControllerAsync(new Request<UnregisterBrokerResponse>(
            ApiKey.UnregisterBroker, new UnregisterBrokerRequest { BrokerId = broker }, 0, r => r.ErrorCode),
            cancellation);
        ClusterException.Check(response.ErrorCode, $"Broker {broker}", response.ErrorMessage,
            needs: NeededPermission.OnCluster("Alter"));
        await _router.UntilBrokersShowAsync(
            DescribeCluster(), cluster => cluster.Brokers.All(known => known.BrokerId != broker), cancellation);
    }

    private async Task<Dictionary<TopicPartition, ListPartitionReassignmentsResponse.OngoingPartitionReassignment>>
        ReassignmentsAsync(IEnumerable<TopicPartition>? only, CancellationToken cancellation)
    {
        var request = new ListPartitionReassignmentsRequest
        {
            Topics = only?.GroupBy(id => id.Topic, id => id.Partition).Select(topic =>
                new ListPartitionReassignmentsRequest.Topic { Name = topic.Key, PartitionIndexes = [.. topic] })
                .ToList(),
        };
        var response = await _router.ControllerAsync(new Request<ListPartitionReassignmentsResponse>(
            ApiKey.ListPartitionReassignments, request, 0, r => r.ErrorCode), cancellation);
        ClusterException.Check(response.ErrorCode, "Reassignments", response.ErrorMessage,
            needs: NeededPermission.OnCluster("Describe"));
        return response.Topics.SelectMany(topic => topic.Partitions,
            (topic, partition) => (new TopicPartition(topic.Name, partition.PartitionIndex), partition)).ToDictionary();
    }

    private static Request<DescribeClusterResponse> DescribeCluster() => new(ApiKey.DescribeCluster,
        new DescribeClusterRequest { IncludeFencedBrokers = true, IncludeProblems = true }, 2, r => r.ErrorCode);

    /// <summary>Without a controller to collect the problems, each reachable broker returns its own.</summary>
    private async Task<IEnumerable<string>> ProblemsOfBrokersAsync(
        DescribeClusterResponse cluster, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(BrokerTimeout);
        var ofBrokers = await Task.WhenAll(cluster.Brokers.Select(async broker =>
        {
            try
            {
                return (await _router.BrokerAsync(broker.BrokerId, DescribeCluster(), timeout.Token)).Problems;
            }
            catch (Exception away) when (away is ClusterException or IOException or OperationCanceledException
                && !cancellation.IsCancellationRequested)
            {
                return [];
            }
        }));
        return ofBrokers.SelectMany(problems => problems);
    }

    /// <summary>Also adds the problems that the nodes have reported to the controller.</summary>
    private async Task<QuorumStatus?> QuorumAsync(List<string> problems, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(ControllerTimeout);
        try
        {
            var request = new DescribeQuorumRequest { IncludeProblems = true };
            request.Topics.Add(new() { TopicName = "__cluster_metadata", Partitions = [new()] });
            var response = await _router.AnyAsync(
                new Request<DescribeQuorumResponse>(ApiKey.DescribeQuorum, request, 1, _ => ErrorCode.None),
                timeout.Token);
            if (response.ErrorCode == ErrorCode.ClusterAuthorizationFailed)
                return null;
            if (response.Topics is not [{ Partitions: [{ ErrorCode: ErrorCode.None } quorum] }])
                return new QuorumStatus(-1, -1, []);
            problems.AddRange(response.Problems);
            var now = quorum.CurrentVoters.Select(voter => voter.LastFetchTimestamp).DefaultIfEmpty().Max();
            return new QuorumStatus(quorum.LeaderId, quorum.LeaderEpoch,
                [.. quorum.CurrentVoters.OrderBy(voter => voter.ReplicaId).Select(voter => new VoterStatus(
                    voter.ReplicaId,
                    voter.ReplicaId == quorum.LeaderId || now - voter.LastFetchTimestamp < VoterSilenceMs))]);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return new QuorumStatus(-1, -1, []);
        }
        catch (ClusterException unsupported) when (unsupported.Code == ErrorCode.UnsupportedVersion)
        {
            return null;
        }
    }
}
