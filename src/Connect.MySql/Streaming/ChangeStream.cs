using System.Security.Cryptography;
using Millrace.Base;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Config;
using Millrace.Connect.MySql.Binlog;
using Millrace.Connect.MySql.Binlog.Io;
using Millrace.Connect.MySql.Config;
using Millrace.Connect.MySql.Events;
using Millrace.Connect.MySql.History;
using Millrace.Connect.MySql.Servers;

namespace Millrace.Connect.MySql.Streaming;

/// <summary>
/// Reads the binlog as a replica and keeps the position. Invariants:
/// 1. The position is always between two transactions, and never moves backwards on one server.
/// 2. The catalog holds the definitions at the position.
/// </summary>
internal sealed class ChangeStream : IDisposable
{
    private static readonly TimeSpan PipelineTimeout = TimeSpan.FromSeconds(30);

    private readonly Server _server;
    private readonly IChangeOutput _output;
    private readonly StreamTables _tables;
    private readonly TransactionAssembler _transaction;
    private readonly PreparedTransactions _prepared;
    private readonly GtidSources? _sources;
    private readonly SchemaHistory? _history;
    private readonly TransactionDigest _digest = new();
    private BinlogPosition _position;

    public ChangeStream(TableSchemas schemas, StreamStart start, IChangeOutput output)
    {
        (_server, _output, _position) = (schemas.Server, output, (BinlogPosition)start.Position);
        var reader = new CatalogReader(_server);
        _tables = new StreamTables(schemas, reader, reader.NewCatalog());
        _history = SchemaHistory.Parse(start.State);
        _history?.CopyTo(_tables.Catalog);
        _transaction = NewAssembler();
        _transaction.TakenOver = _position.Server is null ? _position : null;
        _prepared = new PreparedTransactions(_server, NewAssembler);
        var config = _server.Context.Config;
        _sources = config[MySqlProperties.GtidSourceFilterDmlEvents] ? new GtidSources(config) : null;
        if (!_server.HasGtids)
            _position = _position with { Gtids = null };
    }

    /// <summary>The position's mark, unless it names a file of the server before a failover.</summary>
    private HistoryMark? Mark => _position.Server == _server.Identity ? _position.Mark : null;

    private TransactionMark? LastRead => _position.Server == _server.Identity ? _position.LastRead : null;

    public async Task RunAsync(CancellationToken cancellation)
    {
        var publisher = new TransactionPublisher(_server, _tables, _output);
        var isSameScope = _history?.Scope == _tables.Reader.Scope;
        if (_history is not null)
        {
            // After a change of the lists, the catalog also lacks the tables that it did not have to keep.
            var keepsAll = !_server.Context.Config[MySqlProperties.OnlyCapturedTables];
            _tables.Reveal((await _tables.Reader.RevealedAsync(_tables.Catalog, _position, cancellation))
                .Where(name => isSameScope || (keepsAll && _tables.Catalog.CharsetOf(name.Database) is not null)));
        }
        if (!isSameScope || _tables.Revealed.Count > 0)
        {
            await _tables.Reader.CompleteAsync(_tables.Catalog, _position, cancellation);
            _tables.Reader.Statements.Clear();
            await publisher.StoreAsync(_position, cancellation);
        }
        var id = _server.Context.Config[MySqlProperties.ServerId] is var given and > 0
            ? (uint)given : (uint)RandomNumberGenerator.GetInt32(1 << 30, int.MaxValue);
        var request = await _server.RequestAsync(_position, id, cancellation);
        if (JournalProperties.HasJournal(_server.Context.Config.All))
            request = request with { Timeout = PipelineTimeout };
        await using var stream = await BinlogStream.OpenAsync(_server.Endpoint, request, cancellation);
        var isFirst = true;
        do
        {
            while (stream.TryRead() is { } next)
            {
                if (isFirst)
                    await StartAsync(next, cancellation);
                isFirst = false;
                if (next.Kind == EventKind.Heartbeat)
                    await RequirePositionAsync(cancellation);
                if (next.Kind is EventKind.Gtid or EventKind.Query)
                    publisher.Decoder ??= stream.Decoder.ForReplay();
                _digest.Add(next);
                var savepoint = await SavepointNames.OfAsync(next, _server, cancellation);
                if (_transaction.Add(next, savepoint) is var outcome and not Outcome.Open)
                    await EndAsync(next, outcome, publisher, cancellation);
            }
        }
        while (await stream.WaitAsync(cancellation));
        throw new IOException("the server ended the binlog stream");
    }

    public void Dispose()
    {
        _transaction.Dispose();
        _prepared.Dispose();
    }

    private TransactionAssembler NewAssembler() =>
        new(_tables.IsCaptured, _server.Context.Config[MySqlProperties.IncludeQuery], _server.SpoolDirectory);

    /// <summary>Behind a proxy or a DNS name, the stream may have reached another server than the queries.</summary>
    private ValueTask StartAsync(BinlogEvent first, CancellationToken cancellation) =>
        first.Kind == EventKind.Rotate && first.ServerId != Server.Number(_server.Setting("server_id"))
            ? throw new IOException($"{_server.Endpoint.Host} leads to several servers, or a failover is in progress")
            : _output.AdvanceAsync(_position, cancellation);

    /// <summary>
    /// If a reset replaces the stream's file by one of the same name, the server only sends heartbeats until the new
    /// file is longer. The next start names the gap.
    /// </summary>
    private async Task RequirePositionAsync(CancellationToken cancellation)
    {
        if (_position.Server != _server.Identity)
            return;
        var end = await _server.EndAsync(cancellation).WaitAsync(PipelineTimeout, cancellation);
        if (!end.Covers(_position))
            throw new IOException($"the binlog ends at {end.Describe()}, before the position {_position.Describe()}");
    }

    private async ValueTask EndAsync(
        BinlogEvent last, Outcome outcome, TransactionPublisher publisher, CancellationToken cancellation)
    {
        if (outcome == Outcome.None)
        {
            var hasMoved = Advance(last);
            var entersFile = last.IsFileHeader && last.File == _position.File && _position.Server == _server.Identity;
            if (entersFile)
                _position = _position with { Mark = new HistoryMark(last.File, last.Timestamp) };
            if (hasMoved || entersFile)
                await _output.AdvanceAsync(_position, cancellation);
            return;
        }

        // A transaction without a GTID leaves only the file position to resume from.
        var isBehind = _position.Server == _server.Identity && _position.IsAtOrAfter(last.File, last.End);
        MoveTo(new BinlogPosition(isBehind ? _position.File : last.File, isBehind ? _position.Offset : last.End)
        {
            Gtids = _transaction.Gtid is { } gtid ? _position.Gtids?.With(gtid) : null,
            Server = _server.Identity,
            Mark = Mark,
            LastRead = _digest.Mark ?? LastRead,
            Timestamp = last.Timestamp,
        });
        var isWanted = (outcome == Outcome.Committed && !_transaction.HasBegun) // DDL counts from every source
            || _transaction.Gtid is not { } origin || _sources?.Includes(origin.Source) != false;
        if (outcome == Outcome.XaPrepared)
            _prepared.Add(_transaction.Xa, _transaction.TakeSpool());
        else if (outcome == Outcome.XaRolledBack || (outcome == Outcome.XaCommitted && !isWanted))
            _prepared.Discard(_transaction.Xa);

        if (outcome == Outcome.Committed && isWanted)
            await publisher.PublishAsync(_transaction.Spool, _transaction, _position, cancellation);
        else if (outcome == Outcome.XaCommitted && isWanted)
            await CommitXaAsync(publisher, cancellation);
        else
            await _output.AdvanceAsync(_position, cancellation);
    }

    private async Task CommitXaAsync(TransactionPublisher publisher, CancellationToken cancellation)
    {
        using var events = await _prepared.TakeAsync(_transaction.Xa, _position, cancellation);
        if (events is null)
            await publisher.LostAsync(_transaction.Xa, _position, cancellation);
        else
            await publisher.PublishAsync(events, _transaction, _position, cancellation);
    }

    /// <summary>
    /// Follows an event between transactions. A stream that starts from GTIDs begins at the head of a file, before the
    /// position. Debezium's position stays as it is while it describes a partly published transaction.
    /// </summary>
    private bool Advance(BinlogEvent next)
    {
        if (next.End < 4 || (_position.Server == _server.Identity && _position.IsAtOrAfter(next.File, next.End))
            || (_position.Published != default && (next.Kind != EventKind.Heartbeat
                || (next.File == _position.File && next.End <= _position.Offset))))
            return false;
        var gtids = next.Kind == EventKind.PreviousGtids && _server.HasGtids && _position.Gtids is null
            ? new GtidHistory(next.Gtids.Clone()) : _position.Gtids;
        MoveTo(new BinlogPosition(next.File, next.End)
        {
            Gtids = gtids,
            Server = _server.Identity,
            Mark = Mark,
            LastRead = LastRead,
            Timestamp = _position.Timestamp,
        });
        return true;
    }

    private void MoveTo(BinlogPosition next)
    {
        Invariant.That(next.Server != _position.Server || next.IsAtOrAfter(_position.File, _position.Offset));
        _position = next;
    }
}
