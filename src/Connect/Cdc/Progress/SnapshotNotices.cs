using Millrace.Base;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Sources;

namespace Millrace.Connect.Cdc.Progress;

/// <summary>Reports the progress of incremental snapshots as notifications and log lines.</summary>
internal sealed class SnapshotNotices(
    Notifications notifications, TransactionWriter writer, CaptureProgress progress, Action<Notice> log)
{
    private const string FailureCode = "snapshot_failed";
    private static readonly TimeSpan WaitLogInterval = TimeSpan.FromSeconds(5);
    private DateTime _awaitedSince = DateTime.MaxValue;

    /// <summary>Updates the snapshot progress in the connector's status.</summary>
    public void Show(SnapshotQueue queue) => progress.Snapshot(queue.Tables.FirstOrDefault()?.Table,
        queue.Tables.Count, queue.Tables.FirstOrDefault()?.Rows ?? 0, queue.IsPaused);

    public async ValueTask StartedAsync(string signal, IReadOnlyList<string> tables, CancellationToken cancellation)
    {
        log.Info($"incremental snapshot of {string.Join(", ", tables)}");
        (string, string)[] data = [("data_collections", string.Join(',', tables))];
        await SendAsync(signal, "STARTED", data, cancellation);
        await SendAsync(signal, "DATA_COLLECTIONS_RESOLVED", data, cancellation);
    }

    public ValueTask InProgressAsync(SnapshotQueue queue, CancellationToken cancellation)
    {
        var table = queue.Tables[0];
        return SendAsync(table.Signal, "IN_PROGRESS",
        [
            ("chunk_index", $"{table.Chunks}"), ("last_processed_key", string.Join(',', table.Last ?? [])),
            ("current_collection_in_progress", table.Table), ("maximum_key", string.Join(',', table.Maximum ?? [])),
            ("data_collections", Names(queue, table.Signal)),
        ], cancellation);
    }

    /// <param name="queue">The queue before completion, with the table first.</param>
    /// <param name="status">Debezium's status for the outcome.</param>
    /// <param name="cancellation">Cancels the wait for queue space.</param>
    public async ValueTask TableCompletedAsync(SnapshotQueue queue, string status, CancellationToken cancellation)
    {
        var table = queue.Tables[0];
        if (status == "SUCCEEDED")
            ClearFailure(table.Table);
        log.Info($"incremental snapshot of {table.Table.As("table_table")}: {status.As("status")}, "
            + $"{table.Rows.As("table_rows")} rows");
        await SendAsync(table.Signal, "TABLE_SCAN_COMPLETED",
        [
            ("scanned_collection", table.Table), ("total_rows_scanned", $"{table.Rows}"),
            ("data_collections", Names(queue, table.Signal)), ("status", status),
        ], cancellation);
        if (queue.Tables.Skip(1).All(t => t.Signal != table.Signal))
            await SendAsync(table.Signal, "COMPLETED", [], cancellation);
    }

    public ValueTask SendAsync(string signal, string type, IReadOnlyList<(string, string)> data,
        CancellationToken cancellation) =>
        notifications.SendAsync(signal, Notifications.Incremental, type, data, cancellation);

    /// <summary>Writes the tombstone for a key whose row no longer exists.</summary>
    public ValueTask DeleteAsync(SourceRecord tombstone, CancellationToken cancellation) =>
        writer.WriteAsync(tombstone, cancellation);

    public void DeletesMissed(string table, string why)
    {
        var gap = new LogGap("deletes_missed",
            $"rows of {table} that were deleted during a gap may still be in the topics: {why}");
        progress.Found(gap.Name);
        log($"{gap.As("gap")}");
    }

    /// <summary>
    /// Reports a finding that stays until a snapshot of the table succeeds. It is a hint if the request was for only
    /// some rows, or for a table that does not exist.
    /// </summary>
    public void Failed(TableSnapshot read, UnreadableTableException error)
    {
        ClearFailure(read.Table);
        var fault = new TopicFault(FailureCode, $"the snapshot of {read.Table} failed: {error.Problem}", [read.Table])
        {
            Advice = error.Remedy.TrimEnd(';'),
        };
        if (read is { Filter: null, Select: null } && !error.IsMissing)
            progress.Findings.Remember(fault, log);
        else
            progress.Findings.AddAsHint(fault, log);
    }

    /// <summary>Logs periodically while older transactions block the snapshot.</summary>
    public void Awaits(IReadOnlyCollection<uint> transactions, string where)
    {
        if (transactions.Count == 0)
            return;
        if (_awaitedSince == DateTime.MaxValue)
            _awaitedSince = DateTime.UtcNow;
        if (DateTime.UtcNow - _awaitedSince < WaitLogInterval)
            return;
        _awaitedSince = DateTime.UtcNow;
        log($"the incremental snapshot is waiting for older transactions: {string.Join(", ", transactions)}"
            + $" ({where})");
    }

    public void ClearFailure(string table) =>
        progress.Findings.Replace(finding => finding.Name == FailureCode && finding.Table == table, [], log);

    private static string Names(SnapshotQueue queue, string signal) =>
        string.Join(',', queue.Tables.Where(t => t.Signal == signal).Select(t => t.Table));
}
