using Millrace.Base;
using Millrace.Client;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Replication.Io;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;
using Millrace.Connect.Postgres.Tables.Io;
using Millrace.Connect.Runtime;
using Npgsql;

namespace Millrace.Connect.Postgres.Progress;

/// <summary>
/// Polls the slot's retained WAL and the server's WAL position every second, and warns before the server invalidates
/// the slot. Also estimates the row count of the table in a snapshot. Runs as long as the connector exists, because the
/// slot retains WAL during snapshots, retries, pauses and failures too. It never stops the connector.
/// </summary>
internal sealed class SlotWatch(
    ConnectorConfig config, WalLimit limit, StandbyGuard standbys, SourceProgress progress, Action<Notice> log)
{
    private const int PollsPerCheck = 2;

    private static readonly TimeSpan PipelineBackoff = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Backoff = TimeSpan.FromSeconds(10);
    private readonly PostgresEndpoint _endpoint = PostgresEndpoint.Of(config);
    private readonly string _slot = config[PostgresProperties.SlotName];
    private readonly CaptureWaits _waits = new(config);
    private long _polls;
    private bool _mayHaveHeldCommits;
    private long _warnedAtBytes = long.MaxValue;

    /// <summary>
    /// Polls less often and disconnects between polls, because a paused connector's database may be under maintenance.
    /// </summary>
    public bool IsPaused { get; init; }

    /// <summary>Runs until cancelled, or until a plain connector that runs meets a fatal error.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested)
        {
            try
            {
                await PollAsync(cancellation);
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested)
            {
                progress.Watched(null); // The last sample is now stale.
                standbys.IsWatched = false;
                if (!IsPaused && !_endpoint.HasJournal && PostgresErrors.Fatal(e, _endpoint, _slot) is not null)
                    return;
            }

            var isUrgent = IsPaused ? limit.IsSet : _endpoint.HasJournal;
            await Task.Delay(isUrgent ? PipelineBackoff : Backoff, cancellation);
        }
    }

    private async Task PollAsync(CancellationToken cancellation)
    {
        var timeoutSeconds = _endpoint.HasJournal ? 15 : 30;
        await using var session = new WatchSession(_endpoint, $"millrace {config.Name} watch", timeoutSeconds);
        while (true)
        {
            await session.RunAsync(sql => CheckAsync(sql, cancellation), cancellation);
            if (IsPaused)
                return;
            await SharedTicks.NextAsync(Interval, cancellation);
        }
    }

    private async Task CheckAsync(NpgsqlConnection sql, CancellationToken cancellation)
    {
        var slot = await ReplicationSlot.ReadAsync(sql, _slot, cancellation);
        if (slot is not null && !IsPaused)
            await CheckStandbysAsync(sql, slot, cancellation);
        var seen = slot is null ? null : new SlotState(_slot, slot, await OldTransactions.ReadAsync(sql, cancellation));
        Show(seen);
        if (seen is not null)
            Warn(seen);
        if (_endpoint.HasJournal)
            await GuardAsync(sql, slot, cancellation);
        if (progress.Unestimated is { } table)
            progress.Estimated(table, await PostgresTables.RowsAsync(sql, table, cancellation));
    }

    /// <summary>
    /// Commits that have waited for the ended stream continue at the real standby's next report, which an idle one
    /// sends only every ten seconds. A transaction that takes an ID gives it something to report.
    /// </summary>
    private async Task CheckStandbysAsync(NpgsqlConnection sql, ReplicationSlot slot, CancellationToken cancellation)
    {
        await using var setting = new NpgsqlCommand(SynchronousStandbys.Sql, sql);
        standbys.Take($"{await setting.ExecuteScalarAsync(cancellation)}", slot.ServerEnd);
        standbys.IsWatched = true;
        if (_mayHaveHeldCommits)
        {
            await using var nudge = new NpgsqlCommand("SELECT txid_current() WHERE NOT pg_is_in_recovery()", sql);
            await nudge.ExecuteNonQueryAsync(cancellation);
        }
        _mayHaveHeldCommits = slot.Active && standbys.Role == StandbyRole.Substitute;
    }

    /// <summary>Protects the source from a pipeline, and explains the capture's waits.</summary>
    private async Task GuardAsync(NpgsqlConnection sql, ReplicationSlot? slot, CancellationToken cancellation)
    {
        Report(await limit.EnforceAsync(sql, slot, cancellation), WalLimit.Near, WalLimit.Reached);
        if (_polls++ % PollsPerCheck != 0)
            return;
        Report(await _waits.FindAsync(sql, slot, cancellation), CaptureWaits.Name);
        await using var abandoned = new NpgsqlCommand(ViewSessions.EndAbandonedSql, sql);
        await abandoned.ExecuteNonQueryAsync(cancellation);
    }

    private void Report(Finding? found, params string[] names) => progress.Findings.Replace(
        earlier => names.Contains(earlier.Name), found is null ? [] : [found with { Severity = Severity.Hint }], log);

    private void Show(SlotState? seen)
    {
        if (seen is not var (name, slot, old))
        {
            progress.Watched(null);
            return;
        }
        var retained = new RetainedLog(name, slot.RetainedBytes, slot.WalStatus)
        {
            SafeBytes = limit.SafeBytes(slot),
            PinnedBy = old.Names,
            PinnedSeconds = old.Seconds,
        };
        progress.Watched(new LsnPosition(slot.ServerEnd), retained, new LsnPosition(slot.ConfirmedFlush),
            SessionBudget.Of(_endpoint)?.LoadOf(_endpoint));
    }

    /// <summary>Warns when the slot has used half of the WAL it may retain, and each time the rest halves.</summary>
    private void Warn(SlotState seen)
    {
        var slot = seen.Slot;
        if (slot.SafeWalSize is not { } safe || safe > slot.RetainedBytes)
        {
            _warnedAtBytes = long.MaxValue;
            return;
        }
        if (safe > _warnedAtBytes / 2)
            return;
        _warnedAtBytes = safe;
        log($"replication slot {_slot} retains {slot.RetainedBytes >> 20} MiB of WAL; "
            + $"{Math.Max(0, safe) >> 20} MiB more and it is invalidated (max_slot_wal_keep_size)"
            + (seen.Old.Names is { } names ? $"; WAL is held by {names}" : ""));
    }
}

/// <summary>The result of one poll of the slot.</summary>
internal sealed record SlotState(string Name, ReplicationSlot Slot, OldTransactions Old);
