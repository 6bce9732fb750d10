using Millrace.Connect;
using Millrace.Connect.Runtime;
using Millrace.Web.Formatting;

namespace Millrace.Web.Findings;

/// <summary>Derives findings, each with a suggested fix, from the connectors' states. Does no I/O.</summary>
internal static class ConnectorChecks
{
    private const long HighWalBytes = 1L << 30;
    private const int HighLagSeconds = 60;

    /// <summary>
    /// A commit normally takes less than this, so a record that waits longer is delayed by the brokers.
    /// </summary>
    private const int CommitSeconds = 10;

    /// <summary>What needs attention besides a failure: lag, dead letters and retained WAL.</summary>
    public static IEnumerable<Finding> Risks(ConnectorReport connector) => (connector.Sink is { } sink
        ? new[] { Behind(connector, sink), DeadLetters(connector, sink) }
        : [Behind(connector), Slot(connector)]).OfType<Finding>();

    public static Finding? Failure(ConnectorReport connector)
    {
        if (connector.State == "RESTARTING")
            return new Finding("connector_restarting", $"Connector {connector.Name} is retrying: {connector.Trace}", "")
            {
                Severity = Severity.Wait,
            };
        if (connector.State != "FAILED")
            return null;
        var why = connector.Failure ?? ReleasedTexts.FailureOf(connector.Trace ?? "");
        return new Finding("connector_failed", $"Connector {connector.Name} has failed: {why.Problem}", why.Remedy);
    }

    private static Finding? Behind(ConnectorReport connector, SinkReport sink) =>
        connector.State != "RUNNING" || sink.LagSeconds <= HighLagSeconds ? null : new Finding("sink_behind",
            $"Sink {connector.Name} is {Units.Duration(TimeSpan.FromSeconds(sink.LagSeconds))} behind its topics: "
                + $"{Units.Count(sink.LagRecords, "record")} not in the target yet.",
            "A new sink catches up by itself. Otherwise raise tasks.max, or find out what slows the target.")
        {
            Severity = Severity.Wait,
        };

    private static Finding? DeadLetters(ConnectorReport connector, SinkReport sink) =>
        sink.DeadLetters == 0 ? null : new Finding("sink_dead_letters",
            $"Sink {connector.Name} has rejected {Units.Count(sink.DeadLetters, "record")} since its tasks started.",
            "The connector's page lists the dead letters with their cause. Fix the cause, then replay them.")
        {
            Severity = Severity.Wait,
        };

    /// <summary>Reports a running connector that lags, with the likely cause.</summary>
    private static Finding? Behind(ConnectorReport connector)
    {
        if (connector is not { State: "RUNNING", Source: { LagSeconds: > HighLagSeconds } source })
            return null;
        var (why, fix) = connector.Topics.Any(topic => topic.LagSeconds > CommitSeconds)
            ? ($"{Units.Count(connector.Topics.Sum(topic => topic.LagRows), "record")} waiting for the brokers",
                "Check that the brokers respond and have free disk space: millrace doctor")
            : connector.Snapshot is { } snapshot ? ($"a snapshot is in progress ({snapshot})",
                "Wait: the connector catches up when the snapshot completes.")
            : source.Slot.Length == 0 ? ("the database writes faster than the connector reads",
                "The connector catches up when the write load drops. If it never does, split the tables across "
                    + "connectors.")
            : ($"the database writes faster than the connector reads; {Units.Bytes(source.LagBytes)} of WAL is unread",
                "The connector catches up when the write load drops. If it never does, split the tables across "
                    + "connectors, each with its own slot.");
        return new Finding("connector_behind", $"Connector {connector.Name} is "
            + $"{Units.Duration(TimeSpan.FromSeconds(source.LagSeconds))} behind its database: {why}.", fix)
        {
            Severity = Severity.Wait,
        };
    }

    /// <summary>Returns the most severe finding about the WAL that the connector's slot retains.</summary>
    private static Finding? Slot(ConnectorReport connector)
    {
        if (connector.Source is not { } source)
            return connector.State != "PAUSED" ? null : new Finding("connector_paused",
                $"Connector {connector.Name} is paused, and its retained WAL is unknown: its database does not "
                + "respond, or has no slot for it.",
                "Resume the connector. In PostgreSQL a slot (see pg_replication_slots) retains WAL until the disk is "
                + "full; other databases discard their log, which leaves a gap.")
            {
                Severity = Severity.Hint,
            };
        if (source.Slot.Length == 0)
            return null;
        var isPaused = connector.State is "PAUSED" or "STOPPED";
        var isHigh = source.RetainedWalBytes > HighWalBytes || source.SafeWalBytes < source.RetainedWalBytes;
        var kept = $"slot {source.Slot} retains {Units.Bytes(source.RetainedWalBytes)} of WAL";
        var rest = source.SafeWalBytes is { } safe
            ? $"after {Units.Bytes(Math.Max(0, safe))} more, the slot is invalidated and unread changes are lost"
            : "there is no limit, so the database's disk can fill up";
        if (source.WalStatus is "lost" or "unreserved")
            return new Finding("slot_given_up", $"PostgreSQL is invalidating slot {source.Slot} of connector "
                + $"{connector.Name}: unread changes will be lost.", "Raise max_slot_wal_keep_size, and "
                + (isPaused ? "resume the connector." : "find out why the connector lags."));
        if (isPaused)
            return new Finding("connector_paused",
                $"Connector {connector.Name} is {connector.State.ToLowerInvariant()}, and its {kept}; {rest}.",
                "Resume the connector. If it is no longer needed, delete it and drop the slot: "
                + $"SELECT pg_drop_replication_slot('{source.Slot}');")
            {
                Severity = isHigh ? Severity.Error : Severity.Hint,
            };
        if (source.PinnedBy is { } pinned)
            return new Finding("wal_pinned",
                $"Connector {connector.Name}'s {kept} because of old transactions: {pinned}",
                "End these transactions. Until then the WAL grows regardless of the connector's position.")
            {
                Severity = Severity.Wait,
            };
        return !isHigh ? null : new Finding("wal_retained", $"Connector {connector.Name}'s {kept}; {rest}.",
            "PostgreSQL removes the WAL once the connector has read it. Check that the connector is running and "
                + "that the database has enough disk space until then.")
        {
            Severity = connector.State == "RUNNING" ? Severity.Wait : Severity.Error,
        };
    }
}
