using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Postgres.Events;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Rows;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Snapshots;
using Millrace.Connect.Postgres.Snapshots.Io;
using Millrace.Connect.Sources;

namespace Millrace.Connect.Postgres.Incremental;

/// <summary>
/// Reads chunks, and judges their rows by the transactions that each query saw: see <see cref="SnapshotWindow"/>. One
/// window serves chunk after chunk, because a streamed transaction may stay invisible for several of them.
/// </summary>
internal sealed class VisibleChunks(CaptureContext context, SnapshotContext tables, StreamHead head,
    StreamCursor cursor, PositionRequests requests) : IChunkSource
{
    private readonly ChunkReader _reader = new(tables);
    private readonly WalSourceBlock _block = WalSourceBlock.Of(context.Config, default);
    private readonly RowChange _row = new() { Operation = Operation.Read };

    /// <summary>Transactions that the key scans did not see.</summary>
    private readonly HashSet<uint> _unscanned = [];

    /// <summary>Transactions that were published since the key scans began; null unless they run.</summary>
    private HashSet<uint>? _sinceScans;

    private SnapshotWindow? _window;

    /// <summary>The transactions that the window was made for.</summary>
    private PublishedTransactions _published = cursor.Published;

    private TableChunk? _held;
    private byte[] _key = new byte[256];
    private uint _transaction;
    private Lsn _keptSince;
    private int _openedVersion;

    /// <summary>Whether the migrations that a chunk's rows need are published; null if none are to be.</summary>
    public Func<TableSchema, CancellationToken, Task<bool>>? IsMigrated { get; init; }

    /// <summary>The row state, which receives the rows of the tables that it keeps.</summary>
    public RowState? Rows { get; init; }

    private ChangePublisher Publisher => field ??= context.NewPublisher(_block, context.Writer);

    /// <summary>Whether tables were added, so that a query must wait for more transactions.</summary>
    private bool IsOutdated => _published != cursor.Published;

    public void Changed(TableSchema table, RowChange change)
    {
        if (cursor.Transaction != _transaction)
        {
            cursor.Published.Add(_transaction = cursor.Transaction);
            _sinceScans?.Add(_transaction);
        }
        if (_window is null)
            return;
        if (_held is not null && _held.Schema.Names == table.Names && !_held.Fits(table))
            Discard();
        if (change.Operation == Operation.Truncate)
        {
            _window.Changed(_transaction, RowKeys.OfTable(cursor.Relation));
            return;
        }
        if (change.Operation != Operation.Delete)
            Changed(table, change.After, change.Before);
        if (change.BeforeKind != BeforeKind.None)
            Changed(table, change.Before, change.After);
    }

    public void Open(TableSnapshot read)
    {
        Discard();
        if (read.IsRead || IsOutdated || _window is { IsOverrun: true })
            _window = null;
        _published = cursor.Published;
        _openedVersion = head.SchemaVersion;
        _unscanned.Clear();
        _sinceScans = read.IsRead ? [] : null;
        if (!read.IsRead)
            _window ??= new SnapshotWindow(_published);
    }

    public void Close()
    {
        Discard();
        _window = null;
        _sinceScans = null;
    }

    public async Task<Chunk> ReadAsync(TableSnapshot read, CancellationToken cancellation)
    {
        var chunk = await _reader.ReadAsync(read, cancellation)
            ?? throw UnreadableTableException.Missing("table.include.list");
        return new VisibleChunk(this, chunk)
        {
            Last = chunk.Rows.Last.Count > 0 ? chunk.Rows.Last : null,
            IsLast = chunk.IsLast,
        };
    }

    public Task<List<TableNames>> NeighboursAsync(TableSnapshot read, CancellationToken cancellation) =>
        _reader.ReadNamesAsync(cancellation);

    public async Task<KeyScan?> ScanKeysAsync(
        TableSnapshot read, Action<string, Payload> present, CancellationToken cancellation)
    {
        if (await _reader.ReadKeysAsync(read.Table, present, cancellation) is not var ((_, schema, _), seen, high))
            return null;
        _unscanned.UnionWith(seen.Running);
        requests.Await(high);
        return new KeyScan(schema.Keys.Count > 0, new LsnPosition(high));
    }

    public bool AreScansCurrent() => !_unscanned.Any(t => !_sinceScans!.Contains(t) && cursor.Published.MayHold(t));

    public ValueTask DisposeAsync() => _reader.DisposeAsync();

    private void Changed(TableSchema table, Row row, Row old)
    {
        var length = RowKeys.Write(cursor.Relation, table.Identity, row, old, ref _key);
        _window!.Changed(_transaction, _key.AsSpan(0, length));
    }

    private void Discard()
    {
        _window?.Discard();
        _held = null;
    }

    private bool TryHold(TableChunk chunk)
    {
        if (IsOutdated)
            return false;
        if (!_window!.TryAdd(chunk.Rows))
        {
            context.Notices.Awaits(_window.Awaited, "pg_stat_activity.backend_xid");
            return false;
        }
        _held = chunk;
        requests.Await(chunk.Rows.High);
        return true;
    }

    private async Task<bool> TryPublishAsync(TableChunk chunk, SourcePosition position, CancellationToken cancellation)
    {
        _held = null;
        if (IsOutdated || _window!.TakeAt(head.Offset.Wal.End) is null)
            return false;
        if (IsMigrated is not null
            && (_openedVersion != head.SchemaVersion || !await IsMigrated(chunk.Schema, cancellation)))
            return false;
        var kept = chunk.Kept is var (relation, shape) ? Rows?.Table(relation, chunk.Schema, shape) : null;
        if (kept is not null && kept.Since != _keptSince)
        {
            // A change before that position evicts its row, and the chunk may not have seen it, so reread the chunk.
            _keptSince = kept.Since;
            return false;
        }

        // The row state is stored below, and the topics must contain all of its changes by then.
        if (kept is not null)
            await head.CommitAsync(cancellation);
        _block.At = head.Offset.Wal.OfRows();
        foreach (var row in chunk.Rows.Rows)
        {
            CopyText.Parse(row, _row.After);
            if (kept is not null)
                Rows!.Put(kept, _row.After);
            await Publisher.PublishAsync(chunk.Schema, _row, position, cancellation);
        }
        if (kept is not null)
            Complete(kept, chunk.Rows.Changed);
        return true;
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

    private sealed class VisibleChunk(VisibleChunks owner, TableChunk chunk)
        : Chunk(chunk.Progress, new LsnPosition(chunk.Rows.High))
    {
        public override bool TryHold()
        {
            Count = chunk.Rows.Count;
            return owner.TryHold(chunk);
        }

        public override Task<bool> TryPublishAsync(SourcePosition position, CancellationToken cancellation) =>
            owner.TryPublishAsync(chunk, position, cancellation);
    }
}
