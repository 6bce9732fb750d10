using Millrace.Core.Controller.Partitions;
using static Millrace.Protocol.Messages.ListPartitionReassignmentsResponse;

namespace Millrace.Core.Controller.Admin;

/// <summary>Describes what the controller knows of the partitions without a leader, and whom it waits for.</summary>
internal static class OfflinePartitions
{
    public static IEnumerable<LeaderlessPartition> Describe(Decision decision) =>
        from topic in decision.Image.Topics.InOrder()
        from index in Enumerable.Range(0, topic.Partitions.Length)
        where !topic.Partitions[index].HasLeader
        select Describe(topic, index, decision.Compare(topic, index, topic.Partitions[index]));

    private static LeaderlessPartition Describe(TopicImage topic, int index, LogComparison logs) => new()
    {
        Topic = topic.Name,
        PartitionIndex = index,
        WaitsFor = [.. logs.Awaited],
        BestReplica = logs.BestAvailable?.Broker ?? PartitionImage.NoLeader,
        Replicas =
        [
            .. logs.Reports.Select(report => new LeaderlessReplica
            {
                BrokerId = report.Broker,
                WasInSync = topic.Partitions[index].MayLead(report.Broker),
                LastEpoch = report.LastEpoch,
                EndOffset = report.State == ReportState.Reported ? report.Log.EndOffset : -1,
            }),
        ],
    };
}
