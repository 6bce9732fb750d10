using Millrace.Connect.Config;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Io;
using Millrace.Protocol;

namespace Millrace.Connect.Runtime;

/// <summary>
/// Looks each second how much of its log the server keeps for the slot, and how far its log is. Runs as long as the
/// connector is there: one that reads tables, waits to try again, is paused or has failed holds the log all the same.
/// Warns before the server gives up the slot. Asks how many rows a table has that is read, too. Has a connection of its
/// own; never ends anything.
/// </summary>
internal sealed class SlotWatch(ConnectorConfig config, ConnectorProgress progress, Action<Notice> log)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(10);
    private readonly PostgresEndpoint _endpoint = PostgresEndpoint.Of(config);
    private readonly string _slot = config.String("slot.name");
    private long _told = long.MaxValue;

    /// <summary>A look now and then will do, without a connection that stays: somebody may be at work on the database.
    /// </summary>
    public bool IsPaused { get; init; }

    /// <summary>Runs until cancelled, or until the server refuses a connector that runs, which then says so.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested)
        {
            try
            {
                await LookAsync(cancellation);
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested)
            {
                progress.Watched(null); // What was seen last is old now.
                if (!IsPaused && PostgresErrors.Fatal(e, _endpoint, _slot) is not null)
                    return;
            }

            await Task.Delay(Pause, cancellation);
        }
    }

    private async Task LookAsync(CancellationToken cancellation)
    {
        using var timer = new PeriodicTimer(Interval);
        await using var sql = await SqlSession.OpenAsync(_endpoint, $"millrace {config.Name} watch", 30, cancellation);
        do
        {
            var slot = await ReplicationSlot.ReadAsync(sql, _slot, cancellation);
            var seen = slot is null ? null
                : new SlotState(_slot, slot, await OldTransactions.ReadAsync(sql, cancellation));
            progress.Watched(seen);
            if (seen is not null)
                Warn(seen);
            if (progress.Unestimated is { } table)
                progress.Estimated(table, await PostgresTables.RowsAsync(sql, table, cancellation));
        }
        while (!IsPaused && await timer.WaitForNextTickAsync(cancellation));
    }

    /// <summary>Warns when the server may keep no more than it keeps by now, and each time that the rest has halved.
    /// </summary>
    private void Warn(SlotState seen)
    {
        var slot = seen.Slot;
        if (slot.SafeWalSize is not { } safe || safe > slot.RetainedBytes)
        {
            _told = long.MaxValue;
            return;
        }
        if (safe > _told / 2)
            return;
        _told = safe;
        log($"replication slot {_slot} holds {slot.RetainedBytes >> 20} MiB of the server's log; "
            + $"{Math.Max(0, safe) >> 20} MiB more and it is invalidated (max_slot_wal_keep_size)"
            + (seen.Old.Names is { } names ? $"; the log is held by {names}" : ""));
    }
}

/// <summary>What a look at the slot has shown.</summary>
internal sealed record SlotState(string Name, ReplicationSlot Slot, OldTransactions Old);
