using Millrace.Core.Controller.Brokers;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;
using ReplicaLog = Millrace.Protocol.Messages.BrokerHeartbeatRequest.ReplicaLog;

namespace Millrace.Core.Controller.Partitions;

/// <summary>
/// Where the logs of leaderless partitions end, as the brokers' last heartbeats say. It is not stored. A report counts
/// only for the registration and the leader epoch in which it was made, during which the log cannot change.
/// </summary>
internal sealed class ReplicaLogs(BrokerSessions sessions)
{
    private readonly Dictionary<int, Reports> _brokers = [];

    /// <summary>Replaces a broker's reports. Returns whether they may decide an election.</summary>
    public bool Note(BrokerHeartbeatRequest heartbeat)
    {
        var isFirst = _brokers.GetValueOrDefault(heartbeat.BrokerId)?.BrokerEpoch != heartbeat.BrokerEpoch;
        var logs = heartbeat.ReplicaLogs?.DistinctBy(Key).ToDictionary(Key);
        _brokers[heartbeat.BrokerId] = new Reports(heartbeat.BrokerEpoch, logs);
        return isFirst || logs is { Count: > 0 };

        static (Uuid, int) Key(ReplicaLog log) => (log.TopicId, log.PartitionIndex);
    }

    /// <summary>What is known of a broker's replica.</summary>
    public ReplicaReport Of(BrokerImage broker, Uuid topic, int index, PartitionImage partition)
    {
        var isRunning = sessions.IsAlive(broker.Id) && !broker.IsOffline(partition);
        var missing = new ReplicaReport(broker.Id, isRunning ? ReportState.Pending : ReportState.Unavailable);
        if (_brokers.GetValueOrDefault(broker.Id) is not { } reports || reports.BrokerEpoch != broker.Epoch)
            return missing;
        if (reports.Logs is null && broker.CanServe(partition))
            return new(broker.Id, ReportState.Unsupported);
        if (reports.Logs is null)
            return partition.IsLost(broker.Id) ? new(broker.Id, ReportState.Unavailable) : missing;
        if (!reports.Logs.TryGetValue((topic, index), out var log) || log.LeaderEpoch != partition.LeaderEpoch.Value)
            return missing;
        return log.EndOffset < 0
            ? new(broker.Id, ReportState.Unavailable)
            : new(broker.Id, ReportState.Reported) { Log = log };
    }

    /// <param name="Logs">Null from a broker of release 0.2.0.</param>
    private sealed record Reports(long BrokerEpoch, Dictionary<(Uuid Topic, int Index), ReplicaLog>? Logs);
}
