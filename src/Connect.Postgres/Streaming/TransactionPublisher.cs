using Millrace.Connect.Cdc;
using Millrace.Connect.Postgres.Events;
using Millrace.Connect.Postgres.Incremental;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Replication.Io;
using Millrace.Connect.Postgres.Rows;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Sources;

namespace Millrace.Connect.Postgres.Streaming;

/// <summary>
/// Converts the messages of source transactions to records in commit order, and writes each transaction's position
/// after its records. A change is identified by its commit LSN and its index in the transaction, never by its own LSN,
/// which the rows of one COPY share. Owned by one task.
/// </summary>
internal sealed class TransactionPublisher(
    TableCatalog tables, PostgresPublisher publisher, TransactionWriter writer, SourceOffset start, bool withMetadata)
{
    private readonly PgOutputDecoder _decoder = new();
    private readonly Lsn _published = start.End;
    private readonly Dictionary<string, long> _counts = new(StringComparer.Ordinal);
    private SourcePosition _position;
    private WalPosition _wal;
    private bool _beginPending;
    private bool _isPublished;
    private long _total;

    public IIncrementalSnapshot? IncrementalSnapshot { get; init; }

    /// <summary>Reads source.xmin; null if disabled.</summary>
    public Func<CancellationToken, ValueTask<uint>>? Xmin { get; init; }

    /// <summary>Fetches the column values that the server did not send for a changed row; null if disabled.</summary>
    public Func<TableSchema, uint, RowChange, uint, CancellationToken, ValueTask>? Complete { get; init; }

    /// <summary>
    /// The row state. The stream starts at its position; changes that are already in the topics are applied only to the
    /// row state.
    /// </summary>
    public RowState? Rows { get; init; }

    /// <summary>Whether the stream is replaying transactions that may already be in the topics.</summary>
    public bool IsBehind => Rows is not null && Rows.Reached < _published;

    /// <summary>The position before which everything has been passed to the writer.</summary>
    public SourceOffset Offset { get; private set; } = start;

    public bool IsOpen { get; private set; }

    /// <summary>Sets the encoding of the text in the messages that follow; null for UTF-8.</summary>
    public void ConvertFrom(ServerEncoding? encoding) => _decoder.ServerEncoding = encoding;

    public async ValueTask HandleAsync(Lsn start, ReadOnlyMemory<byte> message, CancellationToken cancellation)
    {
        switch (_decoder.Decode(message))
        {
            case PgOutputMessage.Begin:
                await BeginAsync(_decoder, start, cancellation);
                break;
            case PgOutputMessage.Change:
                await ChangeAsync(_decoder.Change, _decoder.RelationId, start, cancellation);
                break;
            case PgOutputMessage.Commit:
                await CommitAsync(_decoder.EndLsn, start, cancellation);
                break;
            case PgOutputMessage.Relation:
                await tables.DescribeAsync(_decoder.Relation, Rows, cancellation);
                break;
            case PgOutputMessage.Truncate:
                var truncate = new RowChange { Operation = Operation.Truncate };
                foreach (var relation in _decoder.Truncated)
                    await ChangeAsync(truncate, relation, start, cancellation);
                break;
            case PgOutputMessage.LogicalMessage:
                await MessageAsync(_decoder.Message, start, cancellation);
                break;
            case PgOutputMessage.Origin:
                _wal.Origin = _decoder.OriginName;
                _wal.OriginLsn = _decoder.OriginLsn.Value;
                break;
        }
    }

    /// <summary>Publishes a transaction that was sent while it was in progress.</summary>
    /// <param name="spool">Its messages; null if it has none.</param>
    /// <param name="commit">The decoder that holds its StreamCommit message.</param>
    /// <param name="start">The position of the StreamCommit message.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    public async ValueTask PublishAsync(
        TransactionSpool? spool, PgOutputDecoder commit, Lsn start, CancellationToken cancellation)
    {
        if (spool is { IsInDoubt: true })
            throw new MessageInDoubtException(commit.TransactionId);
        await BeginAsync(commit, start, cancellation);
        if (spool is not null)
        {
            foreach (var (position, message) in spool.Read())
                await HandleAsync(position, message, cancellation);
        }
        await CommitAsync(commit.EndLsn, start, cancellation);
    }

    /// <summary>Advances, between transactions, to a position before which nothing remains to be published.</summary>
    public async ValueTask AdvanceAsync(Lsn end, CancellationToken cancellation)
    {
        Offset = Offset with { End = end };
        Rows?.Reach(end);
        await CompleteAsync(cancellation);
    }

    /// <summary>
    /// Stores the row state if that is due, after committing the topics up to the same position. Called between
    /// transactions. Returns whether it stored the state.
    /// </summary>
    public async ValueTask<bool> StoreRowsAsync(CancellationToken cancellation)
    {
        if (Rows is null || Environment.TickCount64 < Rows.StoreAt)
            return false;
        await writer.CommitAsync(Offset, cancellation);
        Rows.Store();
        return true;
    }

    private async ValueTask BeginAsync(PgOutputDecoder begin, Lsn start, CancellationToken cancellation)
    {
        IsOpen = true;
        tables.Transaction = begin.TransactionId;
        _isPublished = Rows is not null && begin.CommitLsn < _published;
        _position = new SourcePosition { CommitOrder = begin.CommitLsn.Value, CommitMicros = begin.CommitMicros };
        _wal = new WalPosition
        {
            TransactionId = begin.TransactionId,
            LastCommitLsn = Offset.LastCommit.Value,
            Lsn = start.Value,
            Xmin = Xmin is null ? 0 : await Xmin(cancellation),
        };
        _beginPending = withMetadata;
        _total = 0;
        _counts.Clear();
    }

    private async ValueTask ChangeAsync(
        RowChange change, uint relation, Lsn start, CancellationToken cancellation)
    {
        if (!IsOpen)
            throw new InvalidDataException("pgoutput: a change outside of a transaction");
        Rows?.Apply(relation, change, new Lsn(_position.CommitOrder));
        if (_isPublished || tables.Find(relation) is not { } table
            || publisher.EventsOf(table, change) is not (> 0 and var events))
            return;
        if (table.UnknownLabel(change.After) is { } label)
            table = await tables.WithLabelAsync(table, relation, label, cancellation);
        await PublishBeginAsync(cancellation);
        _wal.Lsn = start.Value;
        publisher.At = _wal;
        if (withMetadata)
            Count($"{table.Schema}.{table.Table}", events);
        IncrementalSnapshot?.Changed(table, relation, change, _wal.TransactionId);
        if (Complete is not null)
            await Complete(table, relation, change, _wal.TransactionId, cancellation);
        await publisher.PublishAsync(table, change, _position, cancellation);
    }

    /// <summary>
    /// Publishes a logical message. A non-transactional message counts as its own transaction and arrives when the
    /// server decodes it. Its LSN marks its end, so a commit may start at the same LSN.
    /// </summary>
    private async ValueTask MessageAsync(LogicalMessage message, Lsn start, CancellationToken cancellation)
    {
        if (!publisher.Captures(message) || (IsOpen ? _isPublished : Rows is not null && start <= _published))
            return;
        if (message.IsTransactional)
        {
            await PublishBeginAsync(cancellation);
            _wal.Lsn = start.Value;
            publisher.At = _wal;
            if (withMetadata)
                Count("message", 1);
            await publisher.MessageAsync(message, _position, cancellation);
            return;
        }
        publisher.At = new WalPosition { LastCommitLsn = Offset.LastCommit.Value, Lsn = start.Value };
        await publisher.MessageAsync(message, new SourcePosition { CommitMicros = Offset.CommitMicros }, cancellation);
        if (!IsOpen)
            await AdvanceAsync(start < Offset.End ? Offset.End : start, cancellation);
    }

    private void Count(string collection, int events)
    {
        var before = _counts.GetValueOrDefault(collection);
        _position.TotalOrder = _total + 1;
        _position.CollectionOrder = before + 1;
        _total += events;
        _counts[collection] = before + events;
    }

    private async ValueTask CommitAsync(Lsn end, Lsn start, CancellationToken cancellation)
    {
        if (!IsOpen)
            throw new InvalidDataException("pgoutput: a commit outside of a transaction");
        Rows?.Reach(end);
        if (_isPublished)
        {
            IsOpen = false;
            await StoreRowsAsync(cancellation);
            return;
        }
        if (withMetadata && !_beginPending)
        {
            _wal.Lsn = start.Value;
            await publisher.EndAsync(_position with { Transaction = _wal.MetadataId }, _counts, cancellation);
        }
        IsOpen = false;
        Offset = Offset with
        {
            End = end,
            LastCommit = end,
            TransactionId = _wal.TransactionId,
            CommitMicros = _position.CommitMicros,
        };
        await CompleteAsync(cancellation);
    }

    private async ValueTask CompleteAsync(CancellationToken cancellation)
    {
        if (IncrementalSnapshot is not null)
            Offset = await IncrementalSnapshot.ContinueAsync(Offset, cancellation);
        if (IncrementalSnapshot is { HasWaiters: true })
        {
            await writer.CommitAsync(Offset, cancellation);
            IncrementalSnapshot.Respond();
        }
        else if (!await StoreRowsAsync(cancellation))
        {
            await writer.CompleteAsync(Offset, cancellation);
        }
    }

    private async ValueTask PublishBeginAsync(CancellationToken cancellation)
    {
        if (!_beginPending)
            return;
        _beginPending = false;
        await publisher.BeginAsync(_position with { Transaction = _wal.MetadataId }, cancellation);
    }
}

/// <summary>
/// Ends an attempt. The next attempt disables streaming of in-progress transactions, which removes the ambiguity.
/// </summary>
internal sealed class MessageInDoubtException(uint transaction)
    : Exception($"streamed in-progress transaction {transaction} may have rolled back a logical message");
