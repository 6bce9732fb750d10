using Millrace.Base;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Cdc.Signals;

namespace Millrace.Connect.Cdc.Progress;

/// <summary>
/// Reports the progress of an initial or blocking snapshot in notifications, the log and the connector's status.
/// </summary>
internal sealed class SnapshotReport(Notifications notifications, CaptureProgress progress, Action<Notice> log)
{
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan StatusInterval = TimeSpan.FromSeconds(1);

    private string _names = "";
    private int _left;
    private string _table = "";
    private long _rows;
    private long _allRows;
    private DateTime _counted = DateTime.UtcNow;
    private DateTime _logged = DateTime.UtcNow;

    public async ValueTask StartedAsync(IReadOnlyList<IRuleTable> tables, CancellationToken cancellation)
    {
        (_left, _allRows) = (tables.Count, 0);
        _names = string.Join(',', tables.Select(t => t.FullName));
        await SendAsync("STARTED", [], cancellation);
        await SendAsync("DATA_COLLECTIONS_RESOLVED", [("data_collections", _names)], cancellation);
    }

    public ValueTask TableStartedAsync(IRuleTable table, CancellationToken cancellation)
    {
        (_table, _rows) = (table.FullName, 0);
        UpdateStatus();
        return SendAsync("IN_PROGRESS",
            [("current_collection_in_progress", _table), ("data_collections", _names)], cancellation);
    }

    public void Rows(int count)
    {
        _rows += count;
        _allRows += count;
        var now = DateTime.UtcNow;
        if (now - _counted < StatusInterval)
            return;
        var state = UpdateStatus();
        _counted = now;
        if (now - _logged < LogInterval)
            return;
        log.Info($"snapshot: {state.As("state")}");
        _logged = now;
    }

    public ValueTask TableCompletedAsync(IRuleTable table, long rows, CancellationToken cancellation)
    {
        _left--;
        return SendAsync("TABLE_SCAN_COMPLETED",
        [
            ("scanned_collection", table.FullName), ("total_rows_scanned", $"{rows}"), ("status", "SUCCEEDED"),
            ("data_collections", _names),
        ], cancellation);
    }

    public ValueTask CompletedAsync(CancellationToken cancellation)
    {
        log.Info($"snapshot of {_names.Split(',').Length.As("names")} tables: {_allRows.As("all_rows")} rows");
        progress.Snapshot(null);
        return SendAsync("COMPLETED", [], cancellation);
    }

    public ValueTask SkippedAsync(CancellationToken cancellation) => SendAsync("SKIPPED", [], cancellation);

    private string UpdateStatus() => progress.Snapshot(_table, _left, _rows);

    private ValueTask SendAsync(
        string type, IReadOnlyList<(string, string)> data, CancellationToken cancellation) =>
        notifications.SendAsync(null, Notifications.Initial, type, data, cancellation);
}
