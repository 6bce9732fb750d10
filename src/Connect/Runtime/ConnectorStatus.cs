using Millrace.Connect.Checks;

namespace Millrace.Connect.Runtime;

public enum ConnectorState
{
    Starting,
    Snapshot,
    Streaming,
    Retrying,
    Failed,
    Stopped,
}

/// <summary>What a connector does right now; a copy, safe to keep.</summary>
/// <param name="State">Its state.</param>
/// <param name="Message">Why it retries or failed; else empty.</param>
/// <param name="ChangesCaptured">Row changes handed to the log since the start, snapshot rows included.</param>
/// <param name="Transactions">Source transactions read whole since the start.</param>
/// <param name="ConfirmedLsn">The position confirmed to the server, as it prints it.</param>
/// <param name="LastCommitTime">Commit time of the newest transaction that is wholly in the log.</param>
public sealed record ConnectorStatus(
    ConnectorState State, string Message, long ChangesCaptured, long Transactions, string ConfirmedLsn,
    DateTimeOffset? LastCommitTime)
{
    /// <summary>How far a snapshot is; empty if none is read.</summary>
    public string Snapshot { get; init; } = "";

    /// <summary>Tables that it has yet to read, with the one that it reads; 0 if there is none.</summary>
    public int SnapshotTables { get; init; }

    /// <summary>Rows that it has read of that table.</summary>
    public long SnapshotRows { get; init; }

    /// <summary>About as many as that table has; null if the database has no estimate.</summary>
    public long? SnapshotEstimate { get; init; }

    /// <summary>How often changes were found missing since the start, by what had happened: slot_dropped ...</summary>
    public IReadOnlyDictionary<string, long> Gaps { get; init; } = new Dictionary<string, long>();

    /// <summary>What does not stop the connector but needs attention, such as a rule that matches no column.</summary>
    public IReadOnlyList<Finding> Findings { get; init; } = [];

    /// <summary>Its replication slot; null before the first look, or if there is none.</summary>
    public string? Slot { get; init; }

    /// <summary>How much of its log the server keeps for the connector; null before the first look.</summary>
    public long? RetainedWalBytes { get; init; }

    /// <summary>How much more the server may write before it gives up the slot; null without a limit.</summary>
    public long? SafeWalBytes { get; init; }

    /// <summary>reserved, extended, unreserved or lost, as pg_replication_slots has it; null before the first look.
    /// </summary>
    public string? WalStatus { get; init; }

    /// <summary>Transactions that make the server keep its log however far the connector is; null if there are none.
    /// </summary>
    public string? PinnedBy { get; init; }

    /// <summary>How long the oldest of them has been open; 0 if there are none.</summary>
    public double PinnedSeconds { get; init; }

    /// <summary>What the server has written and the log does not have; null before the first look.</summary>
    public long? LagBytes { get; init; }

    /// <summary>How long ago the server's log ended where the connector is now, looked at once a second; null before
    /// the first look.</summary>
    public double? LagSeconds { get; init; }

    /// <summary>The topics of the captured tables, and others that have got records.</summary>
    public IReadOnlyList<TopicLag> Topics { get; init; } = [];
}
