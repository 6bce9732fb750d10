using Millrace.Base;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Progress;

/// <summary>
/// Moves the reported faults into the position, shows them as findings, and decides which of them a read repairs. Used
/// by an attempt's start, and then only during a turn at the stream's head.
/// </summary>
internal sealed class FaultReport(ConnectorConfig config, ConnectorFindings findings, Action<Notice> log)
{
    private IReadOnlyList<TopicFault>? _shown = [];

    /// <summary>Whether the topics have messages instead of rows, so that no read can repair them.</summary>
    private bool IsOutbox => config.Family("transforms.").Any(property =>
        property.Key.EndsWith(".type", StringComparison.Ordinal)
        && property.Value.EndsWith("EventRouter", StringComparison.Ordinal));

    /// <summary>Returns the queue with the faults that were reported since the last call.</summary>
    public SnapshotQueue Take(SnapshotQueue queue) => findings.TakeFaults().Aggregate(queue, QueuedFaults.With);

    public void Show(SnapshotQueue queue)
    {
        if (ReferenceEquals(queue.Faults, _shown))
            return;
        _shown = queue.Faults;
        findings.ShowStored((_shown ?? []).SelectMany(fault => fault.Tables, FindingOf), log);
    }

    /// <summary>Whether a read that has all rows must also compare the topic's keys with the table's.</summary>
    public bool NeedsSweep(SnapshotQueue queue, TableSnapshot read) => read.IsResync
        || (read.Repairs && queue.FaultsOf(read.Table).Any(fault =>
            fault.Repair is FaultRepair.Sweep or FaultRepair.Emptying && !IsAccepted(fault, read.Table)));

    /// <summary>Whether that comparison deletes keys. A user who has accepted them wants to keep them.</summary>
    public bool Deletes(SnapshotQueue queue, TableSnapshot read) => read.IsResync
        || !queue.FaultsOf(read.Table).Any(fault => fault.Repair == FaultRepair.Emptying
            || (fault.Repair == FaultRepair.Sweep && IsAccepted(fault, read.Table)));

    /// <summary>Returns the queue without the faults that the finished snapshot at its head repairs.</summary>
    /// <param name="hasExtraKeys">Whether the topic may still have keys that the table lacks.</param>
    /// <param name="obstacle">Why these keys cannot be found; null if they can, or were not searched.</param>
    public SnapshotQueue Finish(SnapshotQueue queue, bool hasExtraKeys, string? obstacle)
    {
        var read = queue.Tables[0];
        var hasMissedChanges = read is { IsResync: true, IsNew: false }
            || (obstacle is not null && queue.FaultsOf(read.Table).Any(fault => fault.Repair == FaultRepair.Sweep));
        if (hasMissedChanges && Unrepairable(read.Table, obstacle) is { } lasting)
            findings.Remember(lasting, log);
        return queue.WithoutFaults((fault, table) => read.Repairs && table == read.Table
            && !findings.HasCause(fault.Code, table) && fault.Repair switch
            {
                FaultRepair.Read => true,
                FaultRepair.Sweep => !hasExtraKeys || obstacle is not null,
                FaultRepair.Acceptance => false,
                _ => !hasExtraKeys,
            });
    }

    private TopicFault? Unrepairable(string table, string? obstacle)
    {
        if (IsOutbox)
            return new TopicFault("messages_missed", $"the outbox {table} was read again after missed changes: "
                + "messages whose rows were deleted meanwhile are missing, and the others are repeated", [table])
            {
                Repair = FaultRepair.Acceptance,
                Advice = "have the application send the missing messages again",
            };
        return obstacle is null ? null : new TopicFault("deletes_missed",
            $"rows of {table} that were deleted without events may still be in its topic: {obstacle}", [table])
        {
            Repair = FaultRepair.Acceptance,
            Advice = $"to remove them, empty the topic and {SourceRemedies.Snapshot(config, table)}",
        };
    }

    private bool IsAccepted(TopicFault fault, string table) =>
        config.Context.AcceptedFindings.Any(FindingOf(fault, table).IsNamedBy);

    private Finding FindingOf(TopicFault fault, string table) => fault.Repair switch
    {
        FaultRepair.NotNeeded =>
            new Finding(fault.Code, fault.Problem, fault.Advice ?? "") { Severity = Severity.Hint, Table = table },
        FaultRepair.Acceptance => Finding.Wrong(fault.Code, table, fault.Problem,
            fault.RemedyWith(SourceRemedies.Accept(config, fault.Code, table).Text)),
        _ => Finding.Wrong(fault.Code, table, fault.Problem, fault.RemedyWith(SourceRemedies.Snapshot(config, table))),
    };
}
