using Millrace.Base;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Events;
using Millrace.Connect.Postgres.Incremental;
using Millrace.Connect.Postgres.Migrations.Io;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Replication.Io;
using Millrace.Connect.Postgres.Rows;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Types;
using Millrace.Schemas.Converters;

namespace Millrace.Connect.Postgres.Streaming;

/// <summary>
/// Passes the messages of source transactions to the CDC core in commit order. A change is identified by its commit LSN
/// and its index in the transaction, never by its own LSN, which the rows of one COPY share. Owned by one task.
/// Invariant: the output is not used while transactions are replayed for the row state, so nothing runs beside that.
/// </summary>
internal sealed class TransactionPublisher(ConnectorConfig config, TableCatalog tables, IChangeOutput output,
    LsnPosition start, StreamCursor cursor, PositionRequests requests)
{
    private readonly PgOutputDecoder _decoder = new();
    private readonly Lsn _published = start.End;
    private readonly WalSourceBlock _source = (WalSourceBlock)output.Source;
    private readonly MessageFilter _messageFilter = new(config);
    private readonly bool _withMetadata = config[CaptureProperties.ProvideTransactionMetadata];
    private readonly string _markFilter = HistoryMark.FilterOf(config);
    private RecordHeader[] _context = [];
    private WalPosition _wal;
    private Lsn _commitLsn;
    private long _commitMicros;
    private bool _isPublished;
    private bool _hasChanges;

    /// <summary>Reads source.xmin; null if disabled.</summary>
    public Func<CancellationToken, ValueTask<uint>>? Xmin { get; init; }

    /// <summary>Fetches the column values that the server did not send for a changed row; null if disabled.</summary>
    public Func<TableSchema, uint, RowChange, uint, CancellationToken, ValueTask>? Complete { get; init; }

    /// <summary>
    /// The row state. The stream starts at its position; changes that are already in the topics are applied only to the
    /// row state.
    /// </summary>
    public RowState? Rows { get; init; }

    /// <summary>Null unless migrations are published.</summary>
    public TableMigrations? Migrations { get; init; }

    /// <summary>Null unless migrations are written to a journal.</summary>
    public CommitMigrations? AtCommit { get; init; }

    /// <summary>Null unless migrations are published.</summary>
    public EarlyUpdates? EarlyUpdates { get; init; }

    /// <summary>Null unless the capture feeds topics of rows.</summary>
    public ContextMessages? Contexts { get; init; }

    /// <summary>Whether a context's message is also published, because the capture's own topics are Debezium's.
    /// </summary>
    public bool PublishesContexts { get; init; }

    /// <summary>Whether a keepalive counts even if its position is not new.</summary>
    public bool IsBehind => IsReplaying || requests.HasMessage;

    /// <summary>The position before which everything has been passed to the output.</summary>
    public LsnPosition Position { get; private set; } = start;

    public bool IsOpen { get; private set; }

    /// <summary>Whether the stream is replaying transactions that may already be in the topics.</summary>
    private bool IsReplaying => Rows is not null && Rows.Reached < _published;

    private MessageEvents Messages => field ??= new(_source, config.ValueModes(), config.ConverterSettings());

    /// <param name="encoding">The encoding of the text in the messages; null for UTF-8.</param>
    /// <param name="cancellation">Cancels the wait for the first turn.</param>
    public ValueTask StartAsync(ServerEncoding? encoding, CancellationToken cancellation)
    {
        _decoder.ServerEncoding = encoding;
        requests.Reach(Position.End);
        return IsReplaying ? default : output.AdvanceAsync(Position, cancellation);
    }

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
        var hasMessage = requests.IsMessageDue(end);
        await output.BeginAsync(null, hasMessage ? DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() * 1000 : 0,
            cancellation);
        if (hasMessage && Migrations is not null)
        {
            output.CommitOrder = end.Value;
            _source.At = Position.OfRows() with { Lsn = end.Value };
            await Migrations.ApplyAsync(requests.TakeMessage(), cancellation);
        }
        await CompleteAsync(Position with { End = end }, cancellation);
    }

    private async ValueTask BeginAsync(PgOutputDecoder begin, Lsn start, CancellationToken cancellation)
    {
        if (requests.IsMessageDue(begin.CommitLsn))
            await AdvanceAsync(begin.CommitLsn, cancellation);
        _commitLsn = begin.CommitLsn;
        _commitMicros = begin.CommitMicros;
        _hasChanges = false;
        _context = [];
        _isPublished = Rows is not null && begin.CommitLsn < _published;
        Invariant.That(!_isPublished || IsReplaying);
        _wal = new WalPosition
        {
            TransactionId = begin.TransactionId,
            LastCommitLsn = Position.LastCommit.Value,
            Lsn = start.Value,
        };
        if (!_isPublished)
        {
            await output.BeginAsync(_withMetadata ? _wal.MetadataId : null, _commitMicros, cancellation);
            output.CommitOrder = _commitLsn.Value;
            cursor.Transaction = begin.TransactionId;
            _wal.Xmin = Xmin is null ? 0 : await Xmin(cancellation);
        }
        IsOpen = true;
        tables.Transaction = begin.TransactionId;
    }

    private async ValueTask ChangeAsync(
        RowChange change, uint relation, Lsn start, CancellationToken cancellation)
    {
        if (!IsOpen)
            throw new InvalidDataException("pgoutput: a change outside of a transaction");
        _hasChanges = true;
        if (tables.IsOnlyRemembered(relation))
            await tables.DescribeRememberedAsync(relation, cancellation);
        Rows?.Apply(relation, change, _commitLsn);
        if (_isPublished || tables.Find(relation) is not { } table)
            return;
        if (table.UnknownLabel(change.After) is { } label)
            table = await tables.WithLabelAsync(table, relation, label, cancellation);
        _wal.Lsn = start.Value;
        _source.At = _wal;
        cursor.Relation = relation;
        AtCommit?.NoteChange(relation, table.Table);
        if (Migrations?.IsChecked(relation, table, change) == false)
            await Migrations.CheckAsync(tables.MessageOf(relation), table, change, cancellation);
        if (Complete is not null && output.Publishes(table, change))
            await Complete(table, relation, change, _wal.TransactionId, cancellation);
        change.MayPrecedeRow = EarlyUpdates?.Includes(table, change) == true
            && !await EarlyUpdates.TryCompleteAsync(table, relation, change, _wal.TransactionId, cancellation);
        change.Context = _context;
        await output.PublishAsync(table, change, cancellation);
    }

    /// <summary>
    /// Publishes a logical message. A non-transactional message counts as its own transaction and arrives when the
    /// server decodes it. Its LSN marks its end, so a commit may start at the same LSN.
    /// </summary>
    private async ValueTask MessageAsync(LogicalMessage message, Lsn start, CancellationToken cancellation)
    {
        _hasChanges |= message.IsTransactional;
        var isPublished = IsOpen ? _isPublished : Rows is not null && start <= _published;
        if (message.Prefix == MigrationWatch.MessagePrefix)
        {
            _source.At = _wal with { Lsn = start.Value };
            if (isPublished || !message.IsTransactional || Migrations is null)
                return;
            AtCommit?.NoteMessage(message.Content.Span);
            await Migrations.ApplyAsync(message.Content, cancellation);
            return;
        }
        if (Contexts is not null && message.Prefix == ContextMessages.Prefix)
        {
            var headers = Contexts.HeadersOf(message);
            if (message.IsTransactional)
                _context = headers;
            if (!PublishesContexts)
                return;
        }
        if (isPublished || !_messageFilter.Includes(message.Prefix))
            return;
        if (message.IsTransactional)
        {
            _wal.Lsn = start.Value;
            await SendAsync(message, _wal, await output.CountAsync("message", cancellation), cancellation);
            return;
        }
        if (!IsOpen)
            await output.BeginAsync(null, 0, cancellation);
        await SendAsync(message, new WalPosition { LastCommitLsn = Position.LastCommit.Value, Lsn = start.Value },
            new SourcePosition { CommitMicros = Position.CommitMicros }, cancellation);
        if (!IsOpen)
            await CompleteAsync(start < Position.End ? Position : Position with { End = start }, cancellation);
    }

    private ValueTask SendAsync(
        LogicalMessage message, WalPosition at, SourcePosition position, CancellationToken cancellation)
    {
        _source.At = at;
        return output.SendMessageAsync(Messages.Key(message), Messages.Value(message, position), cancellation);
    }

    private async ValueTask MigrateAndCommitAsync(
        CommitMigrations migrations, Lsn end, Lsn start, CancellationToken cancellation)
    {
        await migrations.PublishAsync(_wal.TransactionId, cancellation);
        await CommitAsync(end, start, cancellation);
    }

    private ValueTask CommitAsync(Lsn end, Lsn start, CancellationToken cancellation)
    {
        if (!IsOpen)
            throw new InvalidDataException("pgoutput: a commit outside of a transaction");
        if (AtCommit is { IsDue: true } migrations)
            return MigrateAndCommitAsync(migrations, end, start, cancellation);
        IsOpen = false;
        if (_isPublished)
            return ReplayedAsync(end, cancellation);
        _wal.Lsn = start.Value;
        if (_withMetadata)
            output.MetadataId = _wal.MetadataId;
        return CompleteAsync(Position with
        {
            End = end,
            LastCommit = end,
            TransactionId = _wal.TransactionId,
            CommitMicros = _commitMicros,
            Mark = _hasChanges ? new HistoryMark(_commitLsn, _commitMicros, _markFilter) : Position.Mark,
        }, cancellation);
    }

    /// <summary>Ends a transaction that the topics already contain, so the row state may be stored at once.</summary>
    private ValueTask ReplayedAsync(Lsn end, CancellationToken cancellation)
    {
        Rows!.Reach(end);
        if (Environment.TickCount64 >= Rows.StoreAt)
            Rows.Store();
        return IsReplaying ? default : output.AdvanceAsync(Position, cancellation);
    }

    /// <summary>Ends the turn. Every position is stored, because the slot retains WAL until one is confirmed.</summary>
    private ValueTask CompleteAsync(LsnPosition end, CancellationToken cancellation)
    {
        Position = end;
        Rows?.Reach(end.End);
        requests.Reach(end.End);
        output.StorePosition();
        return output.CommitAsync(end, cancellation);
    }
}

/// <summary>
/// Ends an attempt. The next attempt disables streaming of in-progress transactions, which removes the ambiguity.
/// </summary>
internal sealed class MessageInDoubtException(uint transaction)
    : Exception($"streamed in-progress transaction {transaction} may have rolled back a logical message");
