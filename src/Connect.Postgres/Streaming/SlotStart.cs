using Millrace.Base;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Publications;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Replication.Io;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;
using Millrace.Connect.Sources;
using Npgsql;

namespace Millrace.Connect.Postgres.Streaming;

/// <summary>
/// Decides from the stored position and the slot whether a start takes a snapshot and where the stream begins. A slot
/// that cannot resume exactly at the stored position is never used silently.
/// </summary>
internal sealed class SlotStart(
    NpgsqlConnection sql, ReplicationConnection replication, ConnectorConfig config, SourceProgress progress,
    Action<Notice> log)
{
    private const string GapFix = "start with gap.policy=resync to re-read the affected tables, or start once with "
        + "snapshot.mode=when_needed to re-read all tables";

    private const int FirstWithFailover = 17;
    private static readonly TimeSpan WaitReport = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxUnexplainedWait = TimeSpan.FromSeconds(45);
    private readonly string _slot = config[PostgresProperties.SlotName];
    private readonly string _mode = config[PostgresProperties.SnapshotMode];
    private SnapshotQueue _queue = SnapshotQueue.Empty;

    public string? ExportedSnapshot { get; private set; }

    /// <summary>Whether the gaps after a position come from a restore of the server, and need no consent.</summary>
    public required Func<LsnPosition, Task<bool>> IsRestored { get; init; }

    /// <summary>
    /// Returns the finding for a slot that exists although the connector has no stored position; null if snapshot.mode
    /// covers that case.
    /// </summary>
    public static Finding? Unknown(ConnectorConfig config)
    {
        var slot = config[PostgresProperties.SlotName];
        if (config[JournalProperties.StartPosition].Length > 0)
            return null;
        return config[PostgresProperties.SnapshotMode] is "no_data" or "when_needed" or "initial_only" ? null
            : new Finding(
            "slot_without_position",
            $"replication slot {slot} exists, but connector '{config.Name}' has no stored position in "
            + $"{config[KafkaProperties.OffsetStorageTopic]}: the slot may belong to another consumer",
            $"choose another slot.name; or, if it is not in use: SELECT pg_drop_replication_slot('{slot}'); or stream "
            + "from the slot's position with snapshot.mode=no_data");
    }

    /// <summary>Returns the finding that describes how a gap affects the start.</summary>
    public static Finding Missing(ConnectorConfig config, Gap gap)
    {
        var action = gap.IsWarning(config[SnapshotProperties.GapPolicy]) ? "the stream continues"
            : SnapshotProperties.ResyncsGaps(config)
            || config[PostgresProperties.SnapshotMode] == "when_needed"
                ? "the affected tables are re-read at startup" : null;
        return action is null ? new Finding(gap.Name, gap.Missing, JournalStart.GapFixOf(config) ?? FixFor([gap]))
            : new Finding(gap.Name, gap.Missing, $"none needed: {action}") { Severity = Severity.Hint };
    }

    /// <param name="offset">The stored position; null if the connector is new.</param>
    /// <param name="server">The server's identity.</param>
    /// <param name="gaps">Gaps in the publication since the connector last ran; a gap in the slot is added.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    public async Task<StartPlan> PlanAsync(
        CaptureOffset? offset, ServerIdentity server, List<Gap> gaps, CancellationToken cancellation)
    {
        var stored = offset?.Wal;
        _queue = offset?.Queue ?? SnapshotQueue.Empty;
        var slot = await ReplicationSlot.ReadAsync(sql, _slot, cancellation);
        if (_mode == "initial_only")
            return stored is { SnapshotCompleted: true }
                ? new StartPlan(null, null)
                : new StartPlan(null, new SnapshotPlan(ReplacesSlot: false));
        if (stored is { SnapshotCompleted: false })
        {
            log.Info("the last snapshot was interrupted; restarting it");
            await DropAsync(slot, cancellation);
            var resyncs = stored.Resync.Count > 0;
            return new StartPlan(null, new SnapshotPlan(ReplacesSlot: true)
            {
                Rows = !resyncs && _mode != "no_data",
                Resyncs = resyncs,
            });
        }
        if (stored is null)
            return await FirstStartAsync(slot, server, cancellation);
        if (Gaps.OfSlot(stored, slot, server, _slot) is { } lost && gaps.TrueForAll(gap => gap.Name != lost.Name))
            gaps.Insert(0, lost);
        if (gaps.Count > 0)
            return await CloseAsync(gaps, stored, slot, server, cancellation);
        await KeepAsync(slot, cancellation);
        return new StartPlan(stored.On(server).With(_queue),
            _mode == "always" ? new SnapshotPlan(ReplacesSlot: false) : null);
    }

    /// <summary>
    /// Creates the slot and exports its snapshot, which stays valid until the replication connection runs another
    /// command. A "snapshot started" position is stored first, so that an interruption is detected.
    /// </summary>
    /// <param name="resync">Tables (schema.table) to read in an incremental snapshot.</param>
    /// <param name="sweeps">The searches for deleted rows that follow the snapshot.</param>
    /// <param name="writer">Stores the positions.</param>
    /// <param name="server">The server's identity.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    public async Task<CaptureOffset> CreateAsync(IReadOnlyList<string> resync, IReadOnlyList<TableSnapshot> sweeps,
        TransactionWriter writer, ServerIdentity server, CancellationToken cancellation)
    {
        // The new snapshot replaces every queued read, but it does not find deleted rows.
        var queue = progress.Findings.TakeFaults().Aggregate(_queue with { Tables = [] }, QueuedFaults.With);
        if (sweeps.UnionBy(_queue.Tables.Where(t => t.IsRead), t => t.Table).ToList() is { Count: > 0 } due)
            queue = queue.Add(due);
        var begun = new LsnPosition(server.WalEnd) { SnapshotCompleted = false, Resync = resync }.On(server);
        await writer.CommitAsync(begun.With(queue), cancellation);
        return (await CreateAsync(server, cancellation) with { Resync = resync }).With(queue);
    }

    /// <summary>Gives a slot that stays the options that the properties want.</summary>
    public async Task KeepAsync(ReplicationSlot? slot, CancellationToken cancellation)
    {
        if (slot is { IsFailover: false } && await FailsOverAsync(cancellation))
            await replication.QueryAsync(
                $"ALTER_REPLICATION_SLOT {PostgresEndpoint.Quoted(_slot)} (FAILOVER true)", cancellation);
    }

    /// <summary>Creates the slot, and returns the position at which its stream begins.</summary>
    public async Task<LsnPosition> CreateAsync(ServerIdentity server, CancellationToken cancellation)
    {
        var failsOver = await FailsOverAsync(cancellation);
        var creating = replication.QueryAsync(
            $"CREATE_REPLICATION_SLOT {PostgresEndpoint.Quoted(_slot)} LOGICAL pgoutput "
                + (failsOver ? "(SNAPSHOT 'export', FAILOVER)" : "EXPORT_SNAPSHOT"), cancellation);
        var unexplained = TimeSpan.Zero;
        while (await Task.WhenAny(creating, Task.Delay(WaitReport, cancellation)) != creating)
        {
            // A standby cannot see what it waits for, and another attempt would begin that wait again.
            var isExplained = await ReportBlockersAsync(cancellation) || StandbyState.IsStandby(sql);
            unexplained = isExplained ? TimeSpan.Zero : unexplained + WaitReport;
            if (unexplained >= MaxUnexplainedWait && JournalProperties.HasJournal(config.All))
                throw new IOException($"slot {_slot} was not created within {unexplained.TotalSeconds} seconds. The "
                    + "connection is frozen, or the slot waits for a prepared transaction");
        }
        var row = (await creating).Single();
        ExportedSnapshot = row[2];
        var mark = new HistoryMark(Lsn.Parse(row[1] ?? "0/0"), HistoryMark.NewSlot, HistoryMark.FilterOf(config));
        return new LsnPosition(mark.Lsn) { Mark = mark }.On(server);
    }

    private async Task<StartPlan> FirstStartAsync(
        ReplicationSlot? slot, ServerIdentity server, CancellationToken cancellation)
    {
        if (slot is null)
            return new StartPlan(null, new SnapshotPlan(ReplacesSlot: true) { Rows = _mode != "no_data" });
        if (_mode == "no_data")
            return new StartPlan(new LsnPosition(slot.ConfirmedFlush).On(server).With(_queue), null);
        if (_mode == "when_needed" && !slot.Active)
        {
            await DropAsync(slot, cancellation);
            return new StartPlan(null, new SnapshotPlan(ReplacesSlot: true));
        }
        throw new ConnectorException([Unknown(config)!]);
    }

    /// <summary>
    /// Plans the recovery from gaps according to gap.policy, or a full snapshot under snapshot.mode=when_needed.
    /// </summary>
    private async Task<StartPlan> CloseAsync(List<Gap> gaps, LsnPosition stored, ReplicationSlot? slot,
        ServerIdentity server, CancellationToken cancellation)
    {
        foreach (var gap in gaps)
            progress.Found(gap.Name);
        var missing = string.Join("; ", gaps);
        var isResync = SnapshotProperties.ResyncsGaps(config)
            || (!gaps.Exists(gap => gap.IsRewind) && await IsRestored(stored));
        if (!isResync && _mode != "when_needed")
            throw new ConnectorException(missing, FixFor(gaps));
        log($"{missing.As("missing")}: reading {(isResync ? "the affected tables" : "the tables")} again");
        if (isResync && !gaps.Any(gap => gap.NeedsSlot))
            return new StartPlan(stored.On(server).With(_queue), null)
            {
                Resync = gaps,
            };
        await DropAsync(slot, cancellation);
        return new StartPlan(null, new SnapshotPlan(ReplacesSlot: true)
        {
            Rows = !isResync,
            Resyncs = isResync,
            Sweeps = !isResync,
        });
    }

    private static string FixFor(List<Gap> gaps) => gaps.Exists(gap => gap.Risk == GapRisk.Certain) ? GapFix
        : $"if nothing was written in between, start with gap.policy=warn to continue; otherwise {GapFix}";

    /// <summary>Unless its properties decide, a pipeline has a failover slot where there may be a standby.</summary>
    private async Task<bool> FailsOverAsync(CancellationToken cancellation)
    {
        if (JournalProperties.HasJournal(config.All) && !config.Given.ContainsKey(PostgresProperties.SlotFailover))
            return sql.PostgreSqlVersion.Major >= FirstWithFailover && !StandbyState.IsStandby(sql)
                && (PostgresEndpoint.Of(config).IsList || await ReplicationSlot.HasStandbyAsync(sql, cancellation));
        if (!config[PostgresProperties.SlotFailover] || sql.PostgreSqlVersion.Major >= FirstWithFailover)
            return config[PostgresProperties.SlotFailover];
        log($"slot.failover has no effect before PostgreSQL {FirstWithFailover.As("first_with_failover")}");
        return false;
    }

    private async Task DropAsync(ReplicationSlot? slot, CancellationToken cancellation)
    {
        if (slot is not null)
            await ReplicationSlot.DropAsync(sql, _slot, cancellation);
    }

    /// <summary>Returns whether there are any.</summary>
    private async Task<bool> ReportBlockersAsync(CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand("""
            SELECT string_agg(pid || ' (' || coalesce(usename, '?') || ', since ' || xact_start::timestamptz(0) || ')',
                              ', ')
            FROM pg_stat_activity WHERE backend_xid IS NOT NULL AND pid <> pg_backend_pid()
            """, sql);
        if (await command.ExecuteScalarAsync(cancellation) is not string blockers)
            return false;
        log($"slot creation is waiting for running transactions to end: {blockers.As("blockers")}");
        return true;
    }
}

/// <param name="Start">Where the stream begins, if that is known before the snapshot.</param>
internal sealed record StartPlan(CaptureOffset? Start, SnapshotPlan? Snapshot)
{
    /// <summary>Gaps that leave the slot usable; their tables are re-read in an incremental snapshot.</summary>
    public IReadOnlyList<Gap> Resync { get; init; } = [];
}

/// <param name="ReplacesSlot">True to create a slot and read its exported snapshot; false to read the tables in their
/// current state.</param>
internal sealed record SnapshotPlan(bool ReplacesSlot)
{
    /// <summary>Whether rows are read. If false, only the slot is created.</summary>
    public bool Rows { get; init; } = true;

    /// <summary>Whether every table has a gap and is re-read in an incremental snapshot.</summary>
    public bool Resyncs { get; init; }

    /// <summary>Whether the snapshot follows a gap, so that the keys of deleted rows must be found after it.</summary>
    public bool Sweeps { get; init; }
}
