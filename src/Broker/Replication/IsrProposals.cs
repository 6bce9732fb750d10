using Millrace.Base;
using Millrace.Broker.Cluster;
using Millrace.Broker.Partitions;
using Millrace.Core.Replication;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Replication;

/// <summary>
/// Sends the leaders' ISR changes to the controller, many in one AlterPartition. Thread-safe.
/// 1. One request is outstanding at a time.
/// 2. Nothing is retried here, and only refusals are reported: a leader proposes again until its metadata changes.
/// </summary>
internal sealed class IsrProposals(
    ILoop loop, IControllerChannel controller, NodeMetadata metadata, int nodeId, Action<Notice> log)
{
    private const int MaxPartitions = 2000;

    /// <summary>
    /// A request with this many partitions shows that a node is returning. Each change of the metadata costs every node
    /// time for all its replicas, so the next proposals gather for a while.
    /// </summary>
    private const int ManyPartitions = 32;

    private const int GatherMs = 250;

    private readonly Lock _gate = new();
    private readonly Queue<Partition> _queue = new();
    private readonly HashSet<Partition> _queued = [];
    private bool _isSending;

    public void Add(Partition leader)
    {
        lock (_gate)
        {
            if (_queued.Add(leader))
                _queue.Enqueue(leader);
            if (_isSending)
                return;
            _isSending = true;
        }

        loop.Post(Send);
    }

    private void Send()
    {
        var request = new AlterPartitionRequest { BrokerId = nodeId, BrokerEpoch = metadata.BrokerEpoch };
        var sent = new Dictionary<(Uuid, int), (Partition, IsrProposal)>();
        while (sent.Count < MaxPartitions && Take(isLast: sent.Count == 0) is { } leader)
        {
            if (leader.Proposal() is not { } proposal
                || !sent.TryAdd((leader.TopicId, leader.Id.Partition), (leader, proposal)))
                continue;
            if (request.Topics.Count == 0 || request.Topics[^1].TopicId != leader.TopicId)
                request.Topics.Add(new() { TopicId = leader.TopicId });
            request.Topics[^1].Partitions.Add(new()
            {
                PartitionIndex = leader.Id.Partition,
                LeaderEpoch = proposal.LeaderEpoch.Value,
                PartitionEpoch = proposal.PartitionEpoch,
                StaysInSync = proposal.Resignation == Resignation.DiskFull,
                NewIsrWithEpochs =
                [
                    .. proposal.Isr.Select(it => new AlterPartitionRequest.BrokerState
                    {
                        BrokerId = it.Id, BrokerEpoch = it.BrokerEpoch,
                    }),
                ],
            });
        }

        if (sent.Count > 0)
        {
            controller.Send<AlterPartitionResponse>(
                ApiKey.AlterPartition, request, response => loop.Post(() => OnResponse(response, sent)));
        }
    }

    /// <param name="isLast">Sending stops if the queue is empty.</param>
    private Partition? Take(bool isLast)
    {
        lock (_gate)
        {
            if (_queue.TryDequeue(out var leader))
                _queued.Remove(leader);
            else if (isLast)
                _isSending = false;
            return leader;
        }
    }

    private void OnResponse(AlterPartitionResponse response, Dictionary<(Uuid, int), (Partition, IsrProposal)> sent)
    {
        if (sent.Count is >= ManyPartitions and < MaxPartitions)
            loop.Schedule(loop.Steady + GatherMs, Send);
        else
            loop.Post(Send);
        foreach (var topic in response.Topics)
        {
            foreach (var result in topic.Partitions)
            {
                if (!sent.Remove((topic.TopicId, result.PartitionIndex), out var entry))
                    continue;
                var (leader, proposal) = entry;
                if (result.ErrorCode is ErrorCode.IneligibleReplica or ErrorCode.EligibleLeadersNotAvailable)
                    leader.OnRefused(proposal);
                Report(leader, proposal.Resignation, result.ErrorCode);
            }
        }
    }

    private void Report(Partition leader, Resignation resignation, ErrorCode error)
    {
        if (resignation != Resignation.None && error == ErrorCode.NewLeaderElected)
        {
            var reason = resignation switch
            {
                Resignation.DiskFull => "the disk is full",
                Resignation.StorageFailed => "its log is offline or damaged",
                _ => "its log lacks committed records",
            };
            log($"This node gave up the leadership of {leader.Id.As("partition")}: {reason.As("reason")}.");
        }
        else if (resignation == Resignation.Incomplete && error == ErrorCode.EligibleLeadersNotAvailable)
        {
            log.Error($"This node leads {leader.Id.As("partition")} although its log lacks committed records, because "
                + $"no other replica is known to be complete. Run 'millrace log verify' on each replica.");
        }
    }
}
