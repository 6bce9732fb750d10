using Millrace.Base;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Migrations;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Cdc.Snapshots;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sources;

namespace Millrace.Connect.Cdc.Tasks;

/// <summary>
/// Converts a source's transactions to records, each followed by its position. A transaction is one turn at the
/// stream's head. Owned by the streaming task. Invariants:
/// 1. Records are written only within a transaction, and transactions do not overlap.
/// 2. No position passes a signal of the stream before that is applied.
/// </summary>
internal sealed class ChangeOutput : IChangeOutput
{
    private readonly CaptureContext _context;
    private readonly StreamHead _head;
    private readonly SourceSignals _signals;
    private readonly ChunkedSnapshot _snapshot;
    private readonly ChangePublisher _publisher;
    private readonly CopiedValues _copies;
    private readonly bool _withMetadata;

    /// <summary>Whether the tables' topics get no migrations and truncates, so no reader may wait for them.</summary>
    private readonly bool _countsOnlyRows;
    private readonly Dictionary<string, long> _counts = new(StringComparer.Ordinal);
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private SourcePosition _position;
    private TableSchema? _lastTable;
    private long _total;
    private int _changes;
    private bool _isOpen;
    private bool _mustStore;

    public ChangeOutput(CaptureContext context, StreamHead head, SourceSignals signals, ChunkedSnapshot snapshot)
    {
        (_context, _head, _signals, _snapshot) = (context, head, signals, snapshot);
        Source = context.Kind.NewSourceBlock(context.Config, head.Offset.Log);
        _publisher = context.NewPublisher(Source, context.Writer);
        _copies = new CopiedValues(context.Config);
        _withMetadata = context.Config[CaptureProperties.ProvideTransactionMetadata];
        _countsOnlyRows = JournalProperties.EventsOf(context.Config.All) is not null;
    }

    public ISourceBlock Source { get; }

    /// <inheritdoc cref="SourceSession.StreamsNewTables"/>
    public required bool StreamsNewTables { get; init; }

    /// <summary>Completes when the source has connected to its log.</summary>
    public Task Started => _started.Task;

    public bool HasPendingReads => _head.Queue.Tables.Count > 0;

    public bool TakesFills => _publisher.WritesRows;

    public long CommitMicros { set => _position.CommitMicros = value; }

    public ulong CommitOrder { set => _position.CommitOrder = value; }

    public string MetadataId { set => _position.Transaction = _withMetadata ? value : null; }

    public bool HasPendingReadOf(string table) => _head.Queue.Tables.Any(read => read.Table == table && !read.IsRead);

    public bool Publishes(TableSchema table, RowChange change) => _publisher.EventsOf(table, change) > 0;

    public async ValueTask BeginAsync(string? id, long commitMicros, CancellationToken cancellation)
    {
        await EnterAsync(cancellation);
        _position = new SourcePosition { CommitMicros = commitMicros, Transaction = _withMetadata ? id : null };
        (_isOpen, _mustStore, _total) = (true, false, 0);
        _counts.Clear();
        if (!_publisher.WritesRows && _context.Journal is not null)
            _publisher.WritesRows = _context.Lease?.AllNodesReadRows != false;
    }

    public ValueTask PublishAsync(TableSchema table, RowChange change, CancellationToken cancellation)
    {
        Invariant.That(_isOpen);
        _signals.Changed(table, change);
        if (_publisher.EventsOf(table, change) is not (> 0 and var events))
            return default;
        _mustStore = true;
        if (change.Operation == Operation.Update && _head.Queue.NewColumns is { } added)
            _copies.Require(table, change.After, added);
        if (change.Migration is not { } migration)
            _snapshot.Changed(table, change);
        else
            _head.Queue = _copies.WithColumnsOf(migration, table, _head.Queue) with { HasMigrated = true };
        // Readers take a reported table to be complete once the snapshots have ended, so its own must be queued first.
        var awaitsSnapshot = change.Migration is { Before: null } && !StreamsNewTables;
        if (awaitsSnapshot && _context.Journal is not null)
            _context.Writer.Note(CopyEntry.Of([table.InJournal.FullName], CopyCause.CreatedTable));
        if (!ReferenceEquals(table, _lastTable) && !awaitsSnapshot)
            _context.Progress.Capture((_lastTable = table).Topic, table.Names);
        // The counter is shared between threads, so a large transaction updates it in steps.
        if (++_changes == RowBatch.MaxRows)
            CountChanges();
        if (_countsOnlyRows && change.Operation is Operation.Migration or Operation.Truncate)
            return _publisher.PublishUncountedAsync(table, change, _position with { TotalOrder = 0 }, cancellation);
        return _position.Transaction is null ? _publisher.PublishUncountedAsync(table, change, _position, cancellation)
            : PublishWithMetadataAsync(table, change, events, cancellation);
    }

    public ValueTask SendAsync(string topic, Payload key, Payload value, CancellationToken cancellation)
    {
        StorePosition();
        return _publisher.SendAsync(topic, key, value, cancellation);
    }

    public async ValueTask<SourcePosition> CountAsync(string collection, CancellationToken cancellation)
    {
        if (_position.Transaction is not null)
            await CountAsync(collection, 1, cancellation);
        return _position;
    }

    public ValueTask SendMessageAsync(Payload key, Payload value, CancellationToken cancellation)
    {
        StorePosition();
        return _publisher.MessageAsync(key, value, cancellation);
    }

    public void StorePosition()
    {
        Invariant.That(_isOpen);
        _mustStore = true;
    }

    public void Signal(Signal signal) => _signals.Add(signal);

    public void Store(ISourceOffset state)
    {
        _head.Offset = _head.Offset with { Stored = _head.Offset.Stored with { Source = state } };
        _mustStore = true;
    }

    public void Resync(string table) => Require(TableSnapshot.Resync(table));

    public void ReadNew(string table) => Require(TableSnapshot.OfNew(table));

    public void Backfill(string table)
    {
        _head.Queue = _head.Queue.WithBackfill(table);
        _mustStore = true;
    }

    public void Dropped(string table)
    {
        _context.Notices.ClearFailure(table);
        _head.Queue = _head.Queue.WithoutFaultsOf(table.Equals);
        if (_head.Queue.Tables.Any(read => read.Table == table
            && (read.IsRequired || read.Signal == TableSnapshot.InitialSignal)))
            _head.Dropped.Add(table);
    }

    public void SchemaChanged() => _head.SchemaVersion++;

    public void KeyChanged(string table) => _head.Queue = _head.Queue.Restart(table);

    public async ValueTask CommitAsync(LogPosition end, CancellationToken cancellation)
    {
        Invariant.That(_isOpen);
        if (_total > 0)
            await _publisher.EndAsync(_position, _counts, cancellation);
        CountChanges();
        var committed = _position.CommitMicros == 0 ? _head.Offset.CommitMicros : _position.CommitMicros;
        _head.Offset = _head.Offset with { Log = end, CommitMicros = committed };
        if (_signals.HasStreamed)
            await _signals.ApplyAllAsync(cancellation);
        else if (_mustStore)
            await _head.CompleteAsync(cancellation);
        _isOpen = false;
        Leave();
    }

    public async ValueTask AdvanceAsync(LogPosition end, CancellationToken cancellation)
    {
        await EnterAsync(cancellation);
        if (end != _head.Offset.Log)
            _head.Offset = _head.Offset with { Log = end };
        Leave();
    }

    /// <summary>Called during another task's turn, when the stream does not use the publisher.</summary>
    public ValueTask HeartbeatAsync(CancellationToken cancellation) => _publisher.HeartbeatAsync(cancellation);

    private void Require(TableSnapshot read)
    {
        _head.Queue = _head.Queue.Add([read]);
        _mustStore = true;
        SchemaChanged();
    }

    private Task EnterAsync(CancellationToken cancellation)
    {
        Invariant.That(!_isOpen);
        if (!_started.Task.IsCompleted)
        {
            _context.Progress.Enter(ConnectorState.Streaming);
            _context.Log.Info($"streaming from {_head.Offset.Log.As("start_end")}");
            _started.SetResult();
        }

        return _head.EnterAsync(cancellation);
    }

    private void Leave()
    {
        Invariant.That(!_signals.HasStreamed);
        _context.Progress.Delivered(_head.Offset.Log);
        _head.Leave();
    }

    private void CountChanges()
    {
        _publisher.Count(_changes);
        _changes = 0;
    }

    private async ValueTask PublishWithMetadataAsync(
        TableSchema table, RowChange change, int events, CancellationToken cancellation)
    {
        await CountAsync(table.InJournal.FullName, events, cancellation);
        await _publisher.PublishUncountedAsync(table, change, _position, cancellation);
    }

    /// <summary>Gives the next events their order in the transaction. Its first event follows its BEGIN record.
    /// </summary>
    private async ValueTask CountAsync(string collection, int events, CancellationToken cancellation)
    {
        if (_total == 0)
            await _publisher.BeginAsync(_position, cancellation);
        var before = _counts.GetValueOrDefault(collection);
        (_position.TotalOrder, _position.CollectionOrder) = (_total + 1, before + 1);
        _total += events;
        _counts[collection] = before + events;
    }
}
