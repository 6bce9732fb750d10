using Millrace.Base;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Controller;

/// <summary>Logs what a stored decision means to an operator, in a few lines however many partitions change.</summary>
internal static class ClusterEvents
{
    /// <summary>Logs the records that turned <paramref name="before"/> into <paramref name="after"/>.</summary>
    public static void Log(ClusterImage before, ClusterImage after, IReadOnlyList<IMessage> records, Action<Notice> log)
    {
        List<string> offline = [], unclean = [], restored = [], lost = [];
        foreach (var record in records)
        {
            if (record is not PartitionChangeRecord change)
            {
                LogBroker(record, before.Brokers, log);
                continue;
            }

            if (before.Find(change.TopicId) is not { } topic || change.PartitionId >= topic.Partitions.Length
                || after.Find(change.TopicId) is not { } changed)
                continue;
            var (was, now) = (topic.Partitions[change.PartitionId], changed.Partitions[change.PartitionId]);
            var isOutsider = now.HasLeader && !was.MayLead(now.Leader) && !was.AddingReplicas.Contains(now.Leader);
            var list = was.HasLeader && !now.HasLeader ? offline
                : now.UncleanEpoch != was.UncleanEpoch ? unclean
                : was is { HasLeader: false, AwaitsAllLogs: true } && now is { HasLeader: true, AwaitsAllLogs: false }
                    ? restored
                : isOutsider ? unclean
                : now.Replicas.Any(id => now.IsLost(id) && !was.IsLost(id)) ? lost
                : null;
            list?.Add($"{topic.Name}-{change.PartitionId}");
        }

        if (offline.Count > 0)
        {
            log($"{offline.Count.As("partitions")} partitions, such as {offline[0].As("partition")}, have no leader "
                + $"until a replica is known to have every committed record. 'millrace cluster status' shows which "
                + $"brokers they wait for.");
        }

        if (unclean.Count > 0)
        {
            log($"{unclean.Count.As("partitions")} partitions, such as {unclean[0].As("partition")}, got a leader that "
                + $"was not known to be in sync. Records that it lacks are lost.");
        }

        if (restored.Count > 0)
        {
            log($"{restored.Count.As("partitions")} partitions, such as {restored[0].As("partition")}, may have had a "
                + $"replica from an earlier time, so the one with the most committed records leads. Records that no "
                + $"replica has are lost.");
        }

        if (lost.Count > 0)
        {
            log($"A replica of {lost.Count.As("partitions")} partitions, such as {lost[0].As("partition")}, lost its "
                + $"log and will be copied from the leader.");
        }
    }

    private static void LogBroker(IMessage record, BrokersImage before, Action<Notice> log)
    {
        switch (record)
        {
            case RegisterBrokerRecord it:
                log.Info($"Broker {it.BrokerId.As("broker")} registered with epoch {it.BrokerEpoch.As("epoch")}.");
                break;
            case UnregisterBrokerRecord it:
                log.Info($"Broker {it.BrokerId.As("broker")} was unregistered.");
                break;
            case BrokerRegistrationChangeRecord { InControlledShutdown: > 0 } it:
                log.Info($"Broker {it.BrokerId.As("broker")} is shutting down; its partitions move to other brokers.");
                break;
            case BrokerRegistrationChangeRecord { LogDirs.Count: > 0 } it:
                log($"A data directory of broker {it.BrokerId.As("broker")} has failed, and its replicas are offline.");
                break;
            case BrokerRegistrationChangeRecord { Fenced: < 0 } it:
                log.Info($"Broker {it.BrokerId.As("broker")} is active.");
                break;
            case BrokerRegistrationChangeRecord { Fenced: > 0 } it when before.IsActive(it.BrokerId):
                log($"Broker {it.BrokerId.As("broker")} is fenced: it crashed, fell silent or cannot serve.");
                break;
        }
    }
}
