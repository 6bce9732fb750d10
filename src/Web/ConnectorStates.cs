using Millrace.Connect.Runtime;
using Phase = Millrace.Connect.Runtime.ConnectorState;

namespace Millrace.Web;

/// <summary>Turns a connector's status into what the HTTP port reports.</summary>
public static class ConnectorStates
{
    public static ConnectorState Of(string name, ConnectorStatus status, TargetState target = TargetState.Started)
    {
        var state = status.State switch
        {
            Phase.Failed => "FAILED",
            Phase.Stopped => target == TargetState.Paused ? "PAUSED" : "STOPPED",
            Phase.Retrying => "RESTARTING",
            _ => "RUNNING",
        };
        return new ConnectorState(name, state, status.Message.Length == 0 ? null : status.Message)
        {
            Snapshot = status.Snapshot.Length == 0 ? null : status.Snapshot,
            Source = status.LagBytes is not { } bytes ? null : new SourceState(
                status.ConfirmedLsn, bytes, status.LagSeconds ?? 0)
            {
                Slot = status.Slot ?? "",
                LastCommit = status.LastCommitTime,
                RetainedWalBytes = status.RetainedWalBytes ?? 0,
                SafeWalBytes = status.SafeWalBytes,
                WalStatus = status.WalStatus ?? "",
                PinnedBy = status.PinnedBy,
                PinnedSeconds = status.PinnedSeconds,
            },
            Topics = [.. status.Topics.Select(t =>
                new TopicState(t.Topic, t.Table, t.Committed, t.Waiting, t.WaitingBytes, t.WaitingSeconds))],
            SnapshotTables = status.SnapshotTables,
            SnapshotRows = status.SnapshotRows,
            SnapshotEstimate = status.SnapshotEstimate,
            Changes = status.ChangesCaptured,
            Transactions = status.Transactions,
            Gaps = status.Gaps,
            Findings = status.Findings,
        };
    }
}
