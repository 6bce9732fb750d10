namespace Millrace.Core.Controller.Partitions;

/// <summary>
/// Compares the logs of a partition none of whose available replicas is known to be whole (KIP-966's recovery). Pure.
/// A candidate is a replica that had every committed record before its broker restarted, so it still has them unless
/// its disk has returned from an earlier time.
/// <para>1. Two candidates decide, so one disk that lost records unnoticed never wins.</para>
/// <para>2. With one candidate, or once one is known to be restored, every replica must report: any may have more.
/// </para>
/// <para>3. Without a candidate, committed records may be on no replica, so an operator must decide.</para>
/// </summary>
/// <param name="reports">One for each replica on a registered broker.</param>
internal sealed class LogComparison(PartitionImage partition, BrokersImage brokers, List<ReplicaReport> reports)
{
    public IReadOnlyList<ReplicaReport> Reports => reports;

    /// <summary>Whether a running broker has yet to report. Even an unclean election waits for that.</summary>
    public bool IsPending => reports.Exists(it => it.State == ReportState.Pending);

    /// <summary>The replica that leads without an unclean election; null if none can yet.</summary>
    public ReplicaReport? Winner => IsConclusive && Best(Responses) is { } best && CanServe(best) ? best : null;

    /// <summary>The replica that an unclean election makes leader; null if none can lead.</summary>
    public ReplicaReport? BestAvailable => Best(Responses.Where(CanServe));

    /// <summary>The brokers whose return can end the wait.</summary>
    public IEnumerable<int> Awaited => IsConclusive
        ? [Best(Responses)!.Broker]
        : reports.Where(it => !it.HasResponded).Select(it => it.Broker);

    private IEnumerable<ReplicaReport> Responses => reports.Where(it => it.HasResponded);

    private bool IsConclusive => Responses.Count(IsTrusted) >= 2
        || (reports.TrueForAll(it => it.HasResponded) && reports.Exists(it => partition.MayLead(it.Broker)));

    /// <summary>Whether a replica has reported a log that is damaged, or is not the winner's.</summary>
    public bool IsWorse(int broker, ReplicaReport winner) =>
        reports.Find(it => it.Broker == broker) is { State: ReportState.Reported } report
        && (report.Log.IsIncomplete || report.Rank != winner.Rank);

    /// <summary>Whether a restored directory leaves it open if records that the winner lacks were committed.</summary>
    public bool IsDisputed(ReplicaReport winner) => partition.AwaitsAllLogs
        && Responses.Any(it => it.Log.EndOffset > it.CommonEnd(winner) && it.CommonEnd(winner) > 0);

    private bool CanServe(ReplicaReport report) => brokers.CanServe(report.Broker, partition);

    private bool IsIntactCandidate(ReplicaReport report) =>
        partition.MayLead(report.Broker) && !report.Log.IsIncomplete;

    private bool IsTrusted(ReplicaReport report) => IsIntactCandidate(report) && !partition.AwaitsAllLogs;

    /// <summary>
    /// The rank alone is not enough: a deposed leader's uncommitted batch can have a higher epoch than all records that
    /// its successor committed. So the best candidate wins, unless another log shows that it has more.
    /// </summary>
    private ReplicaReport? Best(IEnumerable<ReplicaReport> among)
    {
        var ordered = among.OrderByDescending(it =>
            (IsIntactCandidate(it), it.Rank, !it.Log.IsIncomplete, CanServe(it), !partition.MayBeEmpty(it.Broker)));
        ReplicaReport? best = null;
        foreach (var report in ordered)
        {
            if (best is null || HasMore(report, best))
                best = report;
        }

        return best;
    }

    private bool HasMore(ReplicaReport challenger, ReplicaReport best)
    {
        if (best.State != ReportState.Reported || (challenger.Log.IsIncomplete && IsTrusted(best)))
            return false;
        var common = challenger.CommonEnd(best);
        if (best.Log.EndOffset <= common)
            return challenger.Log.EndOffset > common;

        // The logs diverge. A high watermark beyond that point proves which branch was committed.
        var isHigher = challenger.Rank.CompareTo(best.Rank) > 0;
        var isBestProven = IsTrusted(best) || best.Log.HighWatermark > common;
        return challenger.Log.HighWatermark > common && (isHigher || !isBestProven);
    }
}
