using ReplicaLog = Millrace.Protocol.Messages.BrokerHeartbeatRequest.ReplicaLog;

namespace Millrace.Core.Controller.Partitions;

internal enum ReportState
{
    /// <summary>The broker is down, or cannot read the log.</summary>
    Unavailable,

    /// <summary>The broker runs, and has yet to report.</summary>
    Pending,

    /// <summary>The broker can lead, but its release reports no logs.</summary>
    Unsupported,

    Reported,
}

/// <summary>What the controller knows of one replica's log while the partition has no leader.</summary>
internal sealed record ReplicaReport(int Broker, ReportState State)
{
    /// <summary>Empty unless the broker has reported it.</summary>
    public ReplicaLog Log { get; init; } = new();

    public bool HasResponded => State is ReportState.Reported or ReportState.Unsupported;

    public int LastEpoch => Log.Epochs is [var last, ..] ? last.Epoch : -1;

    /// <summary>The order of logs in KIP-966: by their last leader epoch, and then by their end.</summary>
    public (int LastEpoch, long End) Rank => (LastEpoch, Log.EndOffset);

    /// <summary>The offset up to which both logs have the same records; 0 if they report no common epoch.</summary>
    public long CommonEnd(ReplicaReport other) => Log.Epochs
        .Join(other.Log.Epochs, own => own.Epoch, its => its.Epoch,
            (own, its) => Math.Min(own.EndOffset, its.EndOffset))
        .DefaultIfEmpty().Max();
}
