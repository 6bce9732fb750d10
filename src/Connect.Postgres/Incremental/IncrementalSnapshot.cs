using System.Text.Json.Nodes;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Postgres.Events;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Rows;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Snapshots;
using Millrace.Connect.Postgres.Snapshots.Io;
using Millrace.Protocol;

namespace Millrace.Connect.Postgres.Incremental;

/// <summary>
/// Reads tables in chunks while the connector streams, and inserts each chunk at the right stream position. Owned by
/// the streaming task; only the reading of a chunk runs concurrently. Invariants:
/// 1. A chunk's rows and the position that records them are in one Kafka transaction.
/// 2. A signal's effect is stored together with the position after the signal.
/// </summary>
internal sealed class IncrementalSnapshot(SnapshotQueue queue, ChunkReader reader, PostgresPublisher publisher,
    Signals signals, SnapshotNotices notices, PublishedTransactions published) : IIncrementalSnapshot
{
    private static readonly ExponentialBackoff Retries = new(FirstMs: 20, MaxMs: 5000);
    private readonly RowChange _row = new() { Operation = Operation.Read };
    private readonly List<TaskCompletionSource<SignalRefusal?>> _waiters = [];
    private PublishedTransactions _published = published;
    private SnapshotQueue _queue = queue;
    private JsonObject? _stored = queue == SnapshotQueue.Empty ? null : queue.ToJson();
    private SnapshotWindow? _window;
    private TableChunk? _chunk;
    private Task<TableChunk?>? _reading;
    private SnapshotWindow? _readFor;
    private Sweep? _sweep;
    private byte[] _key = new byte[256];
    private uint _transaction;
    private int _failures;
    private Lsn _keptSince;

    /// <summary>Called when a chunk has been read.</summary>
    public required Action HasRead { get; init; }

    /// <summary>Cancels the reading of a chunk.</summary>
    public CancellationToken Stop { get; init; }

    /// <summary>The row state, which receives the rows of the tables that it keeps.</summary>
    public RowState? Rows { get; init; }

    /// <summary>Finds topic keys whose rows no longer exist.</summary>
    public required TopicSweep TopicSweep { get; init; }

    /// <summary>Completes when the current chunk read or key sweep does.</summary>
    public Task Reading => _sweep?.Search ?? _reading ?? Task.CompletedTask;

    public bool IsWaiting => signals.IsWaiting || _window?.Chunk is not null
        || (_reading is null && _sweep is null
            ? _queue is { IsPaused: false, Tables.Count: > 0 } : Reading.IsCompleted);

    public bool HasWaiters => _waiters.Count > 0;

    public void Respond() => Respond(null);

    /// <summary>Responds to all waiting signal senders: null for success, or the reason for refusal.</summary>
    public void Respond(SignalRefusal? refusal)
    {
        foreach (var waiter in _waiters)
            waiter.TrySetResult(refusal);
        _waiters.Clear();
    }

    public void Changed(TableSchema table, uint relation, RowChange change, uint transactionId)
    {
        if (transactionId != _transaction)
            _published.Add(_transaction = transactionId);
        signals.Changed(table, change);
        _sweep?.Changed(table, change, transactionId);
        if (_window is null)
            return;
        if (_chunk is not null && _chunk.Schema.Names == table.Names && !_chunk.Fits(table))
        {
            _window.Discard();
            _chunk = null;
        }
        if (change.Operation == Operation.Truncate)
        {
            _window.Changed(transactionId, RowKeys.OfTable(relation));
            return;
        }
        if (change.Operation != Operation.Delete)
            Changed(transactionId, relation, table, change.After, change.Before);
        if (change.BeforeKind != BeforeKind.None)
            Changed(transactionId, relation, table, change.Before, change.After);
    }

    public async ValueTask<SourceOffset> ContinueAsync(SourceOffset position, CancellationToken cancellation)
    {
        while (signals.TryTake(out var signal))
            await HandleAsync(signal, position, cancellation);
        if (_reading is { IsCompleted: true })
            await TakeReadAsync(cancellation);
        if (_sweep is { Search.IsCompleted: true })
            await TakeSweptAsync(cancellation);
        if (_window?.TakeAt(position.End) is not null)
            await PublishAsync(position, cancellation);
        if (_reading is null && _sweep is null && _chunk is null && _queue is { IsPaused: false, Tables.Count: > 0 })
            Begin();
        return ReferenceEquals(position.IncrementalSnapshot, _stored) ? position
            : position with { IncrementalSnapshot = _stored };
    }

    private void Changed(uint transaction, uint relation, TableSchema table, Row row, Row old)
    {
        var length = RowKeys.Write(relation, table.Identity, row, old, ref _key);
        _window!.Changed(transaction, _key.AsSpan(0, length));
    }

    private void Begin()
    {
        var table = _queue.Tables[0];
        if (!table.IsRead)
        {
            Read(failures: 0);
            return;
        }
        _sweep = TopicSweep.Start(table, Stop);
        Report(_sweep.Search);
    }

    private void Report(Task reading) => reading.ContinueWith(_ => HasRead(), CancellationToken.None,
        TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);

    /// <summary>Writes tombstones for deleted rows. A sweep that may have missed changes is repeated.</summary>
    private async ValueTask TakeSweptAsync(CancellationToken cancellation)
    {
        var sweep = _sweep!;
        _sweep = null;
        var found = await sweep.Search;
        if (_queue.Tables.Count == 0 || !_queue.Tables[0].IsRead || sweep.Keys(found, _published) is not { } keys)
            return;
        foreach (var key in keys)
            await notices.DeleteAsync(key, cancellation);
        if (found.Obstacle is { } obstacle)
            notices.DeletesMissed(_queue.Tables[0].Table, obstacle);
        await FinishTableAsync("SUCCEEDED", cancellation);
    }

    private void Read(int failures)
    {
        _failures = failures;
        var backoff = failures == 0 ? TimeSpan.Zero : Retries.Delay(failures - 1);
        _window = _window is null or { IsOverrun: true } ? new SnapshotWindow(_published) : _window;
        _readFor = _window;
        var table = _queue.Tables[0];
        _reading = Task.Run(async () =>
        {
            await Task.Delay(backoff, Stop);
            return await reader.ReadAsync(table, Stop);
        }, CancellationToken.None);
        Report(_reading);
    }

    private async ValueTask TakeReadAsync(CancellationToken cancellation)
    {
        var reading = _reading!;
        _reading = null;
        if (_window is null || _window != _readFor)
        {
            await ((Task)reading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return; // The snapshot was stopped or paused meanwhile, or it must wait for more transactions.
        }
        TableChunk? chunk;
        try
        {
            chunk = await reading;
        }
        catch (UnreadableTableException e)
        {
            if (_queue.Tables[0].IsResync)
                throw new IOException(e.Message, e); // The gap is still open; the next start reports the fix.
            notices.Failed(_queue.Tables[0].Table, e.Problem, e.Remedy);
            await FinishTableAsync(e.Status, cancellation);
            return;
        }
        if (chunk is null)
        {
            notices.Failed(_queue.Tables[0].Table, "the table does not exist or is not captured",
                "check its name and table.include.list");
            await FinishTableAsync("UNKNOWN_SCHEMA", cancellation);
            return;
        }
        if (_window!.TryAdd(chunk.Rows))
        {
            _chunk = chunk;
            return;
        }
        notices.Awaits(_window.Awaited, "pg_stat_activity.backend_xid");
        Read(_failures + 1);
    }

    private async ValueTask PublishAsync(SourceOffset position, CancellationToken cancellation)
    {
        var chunk = _chunk!;
        _chunk = null;
        publisher.At = new WalPosition { Lsn = position.End.Value, LastCommitLsn = position.LastCommit.Value };
        var source = new SourcePosition
        {
            CommitMicros = (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond,
            Snapshot = SourcePosition.Incremental,
        };
        var kept = chunk.Kept is var (relation, shape) ? Rows?.Table(relation, chunk.Schema, shape) : null;
        if (kept is not null && kept.Since != _keptSince)
        {
            // A change before that position evicts its row, and the chunk may not have seen it, so reread the chunk.
            _keptSince = kept.Since;
            return;
        }
        if (kept is not null)
            await Rows!.FollowAsync(position with { IncrementalSnapshot = _stored }, cancellation);
        foreach (var row in chunk.Rows.Rows)
        {
            CopyText.Parse(row, _row.After);
            if (kept is not null)
                Rows!.Put(kept, _row.After);
            await publisher.PublishAsync(chunk.Schema, _row, source, cancellation);
        }
        if (kept is not null)
            Complete(kept, chunk.Rows.Changed);
        var progress = chunk.Progress with
        {
            Last = chunk.Rows.Last.Count > 0 ? chunk.Rows.Last : chunk.Progress.Last,
            Rows = chunk.Progress.Rows + chunk.Rows.Count,
            Chunks = chunk.Progress.Chunks + 1,
            IsRead = chunk.IsLast && chunk.Progress.IsResync && !publisher.Skips(Operation.Delete),
        };
        Store(_queue.WithFirst(progress));
        if (chunk.Rows.Count > 0)
            await notices.InProgressAsync(_queue, cancellation);
        if (chunk.IsLast && !progress.IsRead)
            await FinishTableAsync("SUCCEEDED", cancellation);
    }

    /// <summary>Stores a chunk's rows in the row state before its position is committed to Kafka.</summary>
    private void Complete(KeptTable kept, List<Memory<byte>> changed)
    {
        foreach (var row in changed)
        {
            CopyText.Parse(row, _row.After);
            Rows!.Complete(kept, _row.After);
        }
        Rows!.Store();
    }

    private async ValueTask FinishTableAsync(string status, CancellationToken cancellation)
    {
        var before = _queue;
        Store(_queue.WithoutFirst());
        await notices.TableCompletedAsync(before, status, cancellation);
        if (_queue.Tables.Count == 0)
            _window = null;
    }

    private async ValueTask HandleAsync(Signal signal, SourceOffset position, CancellationToken cancellation)
    {
        SnapshotQueue next;
        try
        {
            next = await signals.ApplyAsync(signal, _queue, position, _published, cancellation);
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            signal.Response?.TrySetResult(SignalRefusal.Of(failure, isUnknownTable: false));
            throw;
        }
        if (signal.Response is { Task.IsCompleted: false } waiter)
            _waiters.Add(waiter);
        if (signals.AddedSince is { } first)
            _published = new PublishedTransactions(first);
        if (signals.AddedSince is not null || next.IsPaused || next.Tables.Count == 0
            || next.Tables[0] != _queue.Tables.FirstOrDefault())
            (_window, _chunk) = (null, null);
        if (next != _queue)
            Store(next);
    }

    private void Store(SnapshotQueue queue)
    {
        _queue = queue;
        _stored = queue == SnapshotQueue.Empty ? null : queue.ToJson();
        notices.Show(queue);
    }
}
