using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Controller.Partitions;

/// <summary>
/// Handles what brokers report about their replicas. Every accepted AlterPartition raises the partition epoch, which
/// lets a leader fence its own earlier request of unknown fate. A new ISR without the leader is a resignation. A
/// leader whose log is whole only hands over, and stays in the ISR: its successor may be dead without anyone knowing.
/// </summary>
internal static class IsrChanges
{
    /// <summary>The broker epoch that skips the check of KIP-903.</summary>
    private const long AnyEpoch = -1;

    public static AlterPartitionResponse Alter(AlterPartitionRequest request, short version, Decision decision)
    {
        if (decision.Image.Brokers.Find(request.BrokerId)?.Epoch != request.BrokerEpoch)
            return new AlterPartitionResponse { ErrorCode = ErrorCode.StaleBrokerEpoch };
        var response = new AlterPartitionResponse();
        foreach (var requested in request.Topics)
        {
            var topic = decision.Image.Find(requested.TopicId);
            var result = new AlterPartitionResponse.TopicData { TopicId = requested.TopicId };
            response.Topics.Add(result);
            foreach (var change in requested.Partitions)
            {
                var members = version >= 3
                    ? change.NewIsrWithEpochs.ConvertAll(member => (member.BrokerId, member.BrokerEpoch))
                    : change.NewIsr.ConvertAll(id => (id, AnyEpoch));
                var error = topic is null ? ErrorCode.UnknownTopicId
                    : decision.Find(topic, change.PartitionIndex) is not { } current ? ErrorCode.UnknownTopicOrPartition
                    : Validate(request.BrokerId, change, members, current, decision.Image.Brokers);
                result.Partitions.Add(error == ErrorCode.None
                    ? Apply(topic!, change, members.ConvertAll(member => member.Item1), decision)
                    : new() { PartitionIndex = change.PartitionIndex, ErrorCode = error });
            }
        }

        return response;
    }

    /// <summary>Handles AssignReplicasToDirs (KIP-858): a broker reports replicas as lost, or says where they are.
    /// </summary>
    public static AssignReplicasToDirsResponse Assign(AssignReplicasToDirsRequest request, Decision decision)
    {
        if (decision.Image.Brokers.Find(request.BrokerId)?.Epoch != request.BrokerEpoch)
            return new AssignReplicasToDirsResponse { ErrorCode = ErrorCode.StaleBrokerEpoch };
        return new AssignReplicasToDirsResponse
        {
            Directories = request.Directories.ConvertAll(directory => new AssignReplicasToDirsResponse.DirectoryData
            {
                Id = directory.Id,
                Topics = directory.Topics.ConvertAll(topic => new AssignReplicasToDirsResponse.TopicData
                {
                    TopicId = topic.TopicId,
                    Partitions = topic.Partitions.ConvertAll(partition => new AssignReplicasToDirsResponse.PartitionData
                    {
                        PartitionIndex = partition.PartitionIndex,
                        ErrorCode = Assign(decision.Image.Find(topic.TopicId), partition.PartitionIndex, directory.Id),
                    }),
                }),
            }),
        };

        ErrorCode Assign(TopicImage? topic, int index, Uuid directory)
        {
            if (topic is null)
                return ErrorCode.UnknownTopicId;
            if (decision.Find(topic, index) is not { } partition)
                return ErrorCode.UnknownTopicOrPartition;
            if (!partition.Replicas.Contains(request.BrokerId))
                return ErrorCode.NotLeaderOrFollower;
            if (directory == PartitionImage.LostDirectory)
                decision.Change(topic, index, PartitionRules.Lose(partition, request.BrokerId), isForced: true);
            else if (!PartitionImage.IsReserved(directory))
                decision.Change(topic, index, PartitionRules.Relocate(partition, request.BrokerId, directory));
            return ErrorCode.None;
        }
    }

    private static ErrorCode Validate(
        int sender, AlterPartitionRequest.PartitionData change, List<(int Id, long Epoch)> members,
        PartitionImage current, BrokersImage brokers)
    {
        if (change.LeaderEpoch > current.LeaderEpoch.Value || change.PartitionEpoch > current.PartitionEpoch)
            return ErrorCode.NotController;
        if (change.LeaderEpoch < current.LeaderEpoch.Value)
            return ErrorCode.FencedLeaderEpoch;
        if (sender != current.Leader)
            return ErrorCode.InvalidRequest;
        if (change.PartitionEpoch < current.PartitionEpoch)
            return ErrorCode.InvalidUpdateVersion;
        if (change.LeaderRecoveryState != 0 || members.DistinctBy(member => member.Id).Count() < members.Count
            || !members.TrueForAll(member => current.Replicas.Contains(member.Id)))
            return ErrorCode.InvalidRequest;
        if (!members.Exists(member => member.Id == sender))
        {
            var candidates = change.StaysInSync ? current.Isr.Length : current.Replicas.Count(current.MayLead);
            return candidates > 1 ? ErrorCode.None : ErrorCode.EligibleLeadersNotAvailable;
        }

        return members.TrueForAll(member => member.Id == sender
            || (brokers.Find(member.Id) is { } broker && broker.CanServe(current)
                && (member.Epoch == AnyEpoch || member.Epoch == broker.Epoch)))
            ? ErrorCode.None
            : ErrorCode.IneligibleReplica;
    }

    private static AlterPartitionResponse.PartitionData Apply(
        TopicImage topic, AlterPartitionRequest.PartitionData change, List<int> isr, Decision decision)
    {
        var index = change.PartitionIndex;
        var before = decision.Partition(topic, index);
        var wanted = isr.Contains(before.Leader) ? PartitionRules.WithIsr(before, [.. isr])
            : change.StaysInSync ? PartitionRules.HandOver(before)
            : PartitionRules.Disqualify(PartitionRules.WithIsr(before, [.. isr.Intersect(before.Isr)]), before.Leader);
        var after = decision.Change(topic, index, wanted, isForced: true);
        if (after.Leader != before.Leader)
            return new() { PartitionIndex = index, ErrorCode = ErrorCode.NewLeaderElected };
        return new()
        {
            PartitionIndex = index,
            LeaderId = after.Leader,
            LeaderEpoch = after.LeaderEpoch.Value,
            Isr = [.. after.Isr],
            PartitionEpoch = after.PartitionEpoch,
        };
    }
}
