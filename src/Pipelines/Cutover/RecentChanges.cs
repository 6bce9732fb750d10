using System.Collections.Concurrent;
using System.Diagnostics;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Connect.Verifying;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Status;
using Millrace.Schemas.Changes;

namespace Millrace.Pipelines.Cutover;

/// <summary>
/// Reads each changed row of some tables back from the target. It only raises doubts, which a comparison of the whole
/// table decides. The journal's reader feeds it, and any task may ask for the results.
/// </summary>
/// <param name="tables">Full names.</param>
internal sealed class RecentChanges(OpenPipeline pipeline, IReadOnlySet<string> tables) : IAsyncDisposable
{
    private const int RowsAtOnce = 5000, MaxSuspects = 1_000_000;
    private const long MaxPendingBytes = 64 << 20;
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private readonly TableRecords _records = new(pipeline.Sink, pipeline.Context.Config);
    private readonly List<(JournalTable Table, ChangeEntry Change)> _pending = [];
    private readonly ConcurrentDictionary<string, bool> _changed = new();
    private readonly ConcurrentDictionary<string, bool> _unchecked = new();

    /// <summary>The keys whose rows differed. A later change of the key explains that, and is checked itself.</summary>
    private readonly ConcurrentDictionary<(string Table, string Key), bool> _suspects = new();

    private readonly Stopwatch _sinceCheck = Stopwatch.StartNew();
    private ISinkReader? _reader;
    private long _pendingBytes;

    /// <summary>The tables in which a row differs from its last change. Valid once the source is quiet.</summary>
    public IEnumerable<string> Suspected => _suspects.Keys.Select(suspect => suspect.Table);

    public bool HasChanged(string table) => _changed.ContainsKey(table);

    /// <summary>The tables whose changes since the last call cannot be checked by their keys.</summary>
    public List<string> TakeUnchecked() => [.. _unchecked.Keys.Where(table => _unchecked.TryRemove(table, out _))];

    public void Take(JournalEntry entry)
    {
        foreach (var copied in entry is CopyEntry copy ? copy.Tables ?? [.. tables] : [])
            _changed[copied] = _unchecked[copied] = true;
        if (entry is not ChangeEntry { Table: { } table } change || !tables.Contains(table.FullName))
            return;
        _changed[table.FullName] = true;
        if (change.Migration is not null || _pendingBytes > MaxPendingBytes)
        {
            _unchecked[table.FullName] = true;
            return;
        }
        _pending.Add((table, change));
        _pendingBytes += change.Bytes;
    }

    /// <summary>At a commit: checks the changes so far, unless they can wait for more. Returns whether none is left.
    /// </summary>
    public async ValueTask<bool> TryCheckAsync(JournalPosition commit, CancellationToken cancellation)
    {
        var isFull = _pending.Count >= RowsAtOnce || _pendingBytes > MaxPendingBytes / 8;
        if (_pending.Count == 0 || (!isFull && _sinceCheck.Elapsed < Interval))
            return _pending.Count == 0;
        while (pipeline.Reports is { Status.State: not (PipelineStatus.Failed or PipelineStatus.Paused) } reports
            && reports.Run.Position?.Offset < commit.Offset)
            await Task.Delay(OpenPipeline.Poll, cancellation);
        _reader ??= await SinkPlugin.OpenReaderAsync(pipeline.Sink, pipeline.Context.Config, cancellation);
        foreach (var changes in _pending.GroupBy(it => it.Table, it => it.Change))
            await CheckAsync(_reader, changes, cancellation);
        _pending.Clear();
        _pendingBytes = 0;
        _sinceCheck.Restart();
        return true;
    }

    public ValueTask DisposeAsync() => _reader?.DisposeAsync() ?? default;

    private async Task CheckAsync(
        ISinkReader reader, IGrouping<JournalTable, ChangeEntry> changes, CancellationToken cancellation)
    {
        var table = changes.Key.FullName;
        using var rows =
            new RowComparison(reader, new ChangeReader(pipeline.Context.Config[SinkProperties.Placeholder]));
        var last = new Dictionary<string, ExpectedRow>();
        foreach (var change in changes)
        {
            if (_records.Convert(changes.Key, change.Record).Record is { Key.IsNull: false } record
                && record.Kind != ChangeKind.Truncate && rows.KeyOf(record) is { } key)
                last[key] = new(record, key, reader.LeavesRow(record) ? () => reader.FieldsOf(record) : null);
            else
                _unchecked[table] = true;
        }
        foreach (var row in last.Values)
            rows.Add(row);
        try
        {
            await rows.CompareAsync(cancellation);
        }
        catch (Connect.ConnectorException)
        {
            _unchecked[table] = true; // A migration has altered the table since.
        }
        var hasRoom = _suspects.Count < MaxSuspects;
        foreach (var row in last.Values)
        {
            if (!rows.IsSuspect(row))
                _suspects.TryRemove((table, row.Key), out _);
            else if (hasRoom)
                _suspects[(table, row.Key)] = true;
            else
                _unchecked[table] = true;
        }
    }
}
