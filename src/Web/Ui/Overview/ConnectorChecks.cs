using Millrace.Connect.Checks;
using Millrace.Web.Ui.Parts;

namespace Millrace.Web.Ui.Overview;

/// <summary>What is wrong with connectors, by name, with what cures it. Pure.</summary>
internal static class ConnectorChecks
{
    private const string CureMark = "\n  Cure: ";
    private const long MuchWal = 1L << 30;
    private const int LongSeconds = 60;

    /// <summary>A commit takes less: the brokers hold up what waits for longer.</summary>
    private const int CommitSeconds = 10;

    public static IEnumerable<Finding> Run(IEnumerable<ConnectorState> connectors) =>
        connectors.SelectMany(connector => new[] { Failure(connector), Behind(connector), Slot(connector) }
            .OfType<Finding>().Concat(connector.Findings.Select(
                finding => finding with { Problem = $"Connector {connector.Name}: {finding.Problem}" })));

    private static Finding? Failure(ConnectorState connector)
    {
        if (connector.State is not ("FAILED" or "RESTARTING"))
            return null;
        var why = (connector.Trace ?? "").Split(CureMark, 2);
        return new Finding("connector_" + connector.State.ToLowerInvariant(),
            $"Connector {connector.Name} {(connector.State == "FAILED" ? "has failed" : "tries again")}: {why[0]}",
            why.Length > 1 ? why[1] : "")
        {
            Severity = connector.State == "FAILED" ? Severity.Error : Severity.Wait,
        };
    }

    /// <summary>Why one that runs does not keep up, as far as it is known.</summary>
    private static Finding? Behind(ConnectorState connector)
    {
        if (connector is not { State: "RUNNING", Source: { LagSeconds: > LongSeconds } source })
            return null;
        var (why, cure) = connector.Topics.Any(topic => topic.LagSeconds > CommitSeconds)
            ? ($"{Units.Count(connector.Topics.Sum(topic => topic.LagRows), "record")} wait for the brokers",
                "See whether the brokers answer and their disks have room: millrace doctor")
            : connector.Snapshot is { } snapshot ? ($"it reads the rows that are there ({snapshot})",
                "Wait: it catches up when the tables are read.")
            : ($"the database has written faster than it was read; {Units.Bytes(source.LagBytes)} of WAL are left",
                "It catches up when the database writes less. If it never does, share the tables among connectors with "
                + "a slot each.");
        return new Finding("connector_behind", $"Connector {connector.Name} is "
            + $"{Units.Duration(TimeSpan.FromSeconds(source.LagSeconds))} behind its database: {why}.", cure)
        {
            Severity = Severity.Wait,
        };
    }

    /// <summary>What comes of the WAL that the source keeps: one finding, the worst.</summary>
    private static Finding? Slot(ConnectorState connector)
    {
        if (connector.Source is not { } source)
            return connector.State != "PAUSED" ? null : new Finding("connector_paused",
                $"Connector {connector.Name} is paused, and what PostgreSQL keeps for it can't be seen: it does not "
                + "answer, or has no slot for it.",
                "Resume it, or look into pg_replication_slots: a slot keeps WAL until the disk is full.")
            {
                Severity = Severity.Hint,
            };
        var isPaused = connector.State is "PAUSED" or "STOPPED";
        var isMuch = source.RetainedWalBytes > MuchWal || source.SafeWalBytes < source.RetainedWalBytes;
        var kept = $"slot {source.Slot} makes PostgreSQL keep {Units.Bytes(source.RetainedWalBytes)} of WAL";
        var rest = source.SafeWalBytes is { } safe
            ? $"{Units.Bytes(Math.Max(0, safe))} more, and it gives up the slot: what was not read is lost"
            : "without a limit, until its disk is full";
        if (source.WalStatus is "lost" or "unreserved")
            return new Finding("slot_given_up", $"PostgreSQL gives up slot {source.Slot} of connector "
                + $"{connector.Name}: what is not read by then is lost.", "Raise max_slot_wal_keep_size, and "
                + (isPaused ? "resume the connector." : "look why the connector is behind."));
        if (isPaused)
            return new Finding("connector_paused",
                $"Connector {connector.Name} is {connector.State.ToLowerInvariant()}, and its {kept}; {rest}.",
                "Resume the connector. If nobody needs it any more, delete it and drop the slot: "
                + $"SELECT pg_drop_replication_slot('{source.Slot}');")
            {
                Severity = isMuch ? Severity.Error : Severity.Hint,
            };
        if (source.PinnedBy is { } pinned)
            return new Finding("wal_pinned",
                $"Connector {connector.Name}'s {kept} because of old transactions: {pinned}",
                "End them; until then the log grows, however far the connector is.")
            {
                Severity = Severity.Wait,
            };
        return !isMuch ? null : new Finding("wal_retained", $"Connector {connector.Name}'s {kept}; {rest}.",
            "PostgreSQL drops it when the connector has read it: see that the connector runs, and that the disk has "
            + "room until then.")
        {
            Severity = connector.State == "RUNNING" ? Severity.Wait : Severity.Error,
        };
    }
}
