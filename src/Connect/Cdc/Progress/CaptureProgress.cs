using Millrace.Connect.Runtime;
using Millrace.Connect.Sources;

namespace Millrace.Connect.Cdc.Progress;

/// <summary>A CDC connector's state and counters. Written by its task and its producer; any thread may read.</summary>
internal abstract class CaptureProgress : ICaptureProgress
{
    private readonly Dictionary<string, long> _gaps = new(StringComparer.Ordinal);
    private ConnectorState _state = ConnectorState.Starting;
    private string _message = "";
    private Finding? _failure;
    private string _snapshot = "";
    private int _snapshotTables;
    private long _snapshotRows;
    private string? _snapshotTable;
    private (string? Table, long? Rows) _estimate;
    private long _changes;
    private long _transactions;
    private long _commitMicros;
    private PendingRecords _pending = new();
    private Dictionary<string, string> _tables = [];

    public ConnectorFindings Findings { get; } = new();

    public ConnectorStatus Status
    {
        get
        {
            // The lock keeps the delivered position still: whatever was delivered and is not pending is committed.
            lock (Lock)
            {
                var topics = _pending.Topics;
                return WithPosition(new ConnectorStatus(_state, _message, Volatile.Read(ref _changes), _transactions,
                    "", _commitMicros == 0 ? null
                    : DateTimeOffset.UnixEpoch.AddTicks(_commitMicros * TimeSpan.TicksPerMicrosecond))
                {
                    Failure = _failure,
                    Snapshot = _snapshot,
                    SnapshotTables = _snapshotTables,
                    SnapshotRows = _snapshotRows,
                    SnapshotEstimate = _estimate.Table == _snapshotTable ? _estimate.Rows : null,
                    Gaps = new Dictionary<string, long>(_gaps),
                    Findings = Findings.Current,
                    Topics = [.. _tables.Keys.Except(topics.Select(t => t.Topic)).Select(t => new TopicLag(t, 0))
                        .Concat(topics).Select(t => t with { Table = _tables.GetValueOrDefault(t.Topic) })
                        .OrderBy(t => t.Topic, StringComparer.Ordinal)],
                }, topics.All(t => t.Waiting == 0));
            }
        }
    }

    protected Lock Lock { get; } = new();

    /// <summary>The table that a snapshot is reading, if its row count has not been estimated yet.</summary>
    public string? Unestimated
    {
        get
        {
            lock (Lock)
                return _estimate.Table == _snapshotTable ? null : _snapshotTable;
        }
    }

    public void Enter(ConnectorState state, string message = "")
    {
        lock (Lock)
            (_state, _message, _failure) = (state, message, null);
    }

    public void Fail(Exception error)
    {
        lock (Lock)
            (_state, _message, _failure) = (ConnectorState.Failed, error.Message, ConnectorException.FindingOf(error));
    }

    /// <summary>Counts captured changes.</summary>
    public void Captured(int changes = 1) => Interlocked.Add(ref _changes, changes);

    /// <summary>Records the progress of a snapshot.</summary>
    /// <param name="table">The table being read; null if no snapshot is running.</param>
    /// <param name="tables">The number of tables left, including the current one.</param>
    /// <param name="rows">The number of rows read from the current table.</param>
    /// <param name="isPaused">Whether the snapshot is paused.</param>
    /// <returns>The progress as display text.</returns>
    public string Snapshot(string? table, int tables = 0, long rows = 0, bool isPaused = false)
    {
        var state = table is null ? "" : $"{table}: {rows:N0} rows, {tables} {(tables == 1 ? "table" : "tables")} left"
            + (isPaused ? ", paused" : "");
        lock (Lock)
            (_snapshot, _snapshotTable, _snapshotTables, _snapshotRows) = (state, table, tables, rows);
        return state;
    }

    /// <param name="table">The table that a snapshot is reading.</param>
    /// <param name="rows">Its estimated row count; null if unknown.</param>
    public void Estimated(string table, long? rows)
    {
        lock (Lock)
            _estimate = (table, rows);
    }

    /// <summary>Counts a gap: a range of changes that is missing from the topics.</summary>
    public void Found(string gap)
    {
        lock (Lock)
            _gaps[gap] = _gaps.GetValueOrDefault(gap) + 1;
    }

    /// <param name="tables">The captured tables, keyed by topic.</param>
    /// <param name="pending">Counts the records that are not committed yet.</param>
    public void Capture(Dictionary<string, string> tables, PendingRecords pending)
    {
        lock (Lock)
            (_tables, _pending) = (tables, pending);
    }

    /// <summary>Adds captured tables, keyed by topic.</summary>
    public void Capture(Dictionary<string, string> more)
    {
        lock (Lock)
            _tables = _tables.UnionBy(more, table => table.Key).ToDictionary();
    }

    /// <summary>Adds a table that the stream has met, if it is new. Only one task may call it.</summary>
    public void Capture(string topic, TableNames table)
    {
        if (!_tables.ContainsKey(topic))
            Capture(new Dictionary<string, string> { [topic] = $"{table.Schema}.{table.Table}" });
    }

    /// <summary>Counts the source transactions of a commit. The caller holds the lock.</summary>
    protected void Committed(long commitMicros, int transactions)
    {
        _commitMicros = commitMicros;
        _transactions += transactions;
    }

    /// <summary>Adds the position and the lag. Called under the lock.</summary>
    protected abstract ConnectorStatus WithPosition(ConnectorStatus status, bool isAllCommitted);
}
