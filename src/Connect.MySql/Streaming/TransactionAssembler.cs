using System.Text;
using Millrace.Connect.MySql.Binlog;
using Millrace.Connect.MySql.Servers;

namespace Millrace.Connect.MySql.Streaming;

internal enum Outcome
{
    /// <summary>The event is outside any transaction.</summary>
    None,
    Open,
    Committed,
    RolledBack,
    XaPrepared,
    XaCommitted,
    XaRolledBack,
}

/// <summary>
/// Groups binlog events into transactions, and keeps those that may be published in a spool. The binlog also holds rows
/// that were never committed: before ROLLBACK or ROLLBACK TO, in a prepared XA transaction, and at the end of a file
/// that a crash cut short. A statement outside BEGIN and COMMIT is a transaction of its own.
/// </summary>
/// <param name="isCaptured">Whether a table's rows are wanted.</param>
/// <param name="keepsStatements">Whether the statements of row events are wanted.</param>
/// <param name="directory">Where a large transaction is kept.</param>
internal sealed class TransactionAssembler(Func<TableMap, bool> isCaptured, bool keepsStatements, string directory)
    : IDisposable
{
    private readonly Dictionary<string, long> _savepoints = [];
    private bool _isOpen;
    private (int Events, int Rows) _published;

    public EventSpool Spool { get; private set; } = new(directory);

    public Gtid? Gtid { get; private set; }

    /// <summary>False for a single statement outside BEGIN and COMMIT.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>The commit time if the server logs it; otherwise 0.</summary>
    public long CommitMicros { get; private set; }

    /// <summary>The session that ran the transaction; null in MariaDB, which does not log it.</summary>
    public uint? Thread { get; private set; }

    /// <summary>The ID of an XA transaction, in lower case.</summary>
    public string Xa { get; private set; } = "";

    /// <summary>A position of Debezium's, which may be inside the transaction that begins there.</summary>
    public BinlogPosition? TakenOver { get; set; }

    /// <summary>Hands over the spool of a prepared transaction.</summary>
    public EventSpool TakeSpool()
    {
        var taken = Spool;
        Spool = new EventSpool(directory);
        return taken;
    }

    /// <param name="next">The event.</param>
    /// <param name="savepoint">The result of <see cref="SavepointNames"/> for it.</param>
    public Outcome Add(BinlogEvent next, string? savepoint)
    {
        switch (next.Kind)
        {
            case EventKind.Gtid:
                Open();
                (Gtid, CommitMicros) = (next.Gtid, next.CommitMicros);
                return next.BeginsTransaction ? Begin(next) : Outcome.Open;
            case EventKind.Query:
                return AddStatement(next, savepoint);
            case EventKind.Xid:
                return End(Outcome.Committed);
            case EventKind.XaPrepare:
                Xa = next.Xa!.ToString().ToLowerInvariant();
                return End(next.IsOnePhase ? Outcome.Committed : Outcome.XaPrepared);
            case EventKind.TableMap or EventKind.Rows or EventKind.RowsQuery:
                AddRows(next);
                return Outcome.Open;
            case EventKind.Rotate:
                return End(Outcome.None);
            default:
                return _isOpen ? Outcome.Open : Outcome.None;
        }
    }

    public void Dispose() => Spool.Dispose();

    private void Open()
    {
        Spool.Clear();
        _savepoints.Clear();
        (_isOpen, HasBegun, _published, Gtid, CommitMicros, Thread) = (true, false, default, null, 0, null);
    }

    private Outcome Begin(BinlogEvent begin)
    {
        HasBegun = true;
        if (TakenOver is { } at && (at.File, at.Offset) == (begin.File, begin.Start) && !begin.IsCompressed)
            _published = (at.Published.Events - 1, at.Published.Rows);
        TakenOver = null;
        return Outcome.Open;
    }

    private Outcome End(Outcome outcome)
    {
        _isOpen = false;
        return outcome;
    }

    private void AddRows(BinlogEvent next)
    {
        if (!_isOpen)
            throw new ConnectorException($"the position before {next.File}:{next.Start} is inside a transaction",
                "set the connector's offset to the start of a transaction");
        if (next.Kind == EventKind.RowsQuery && !keepsStatements && Thread is null)
            return; // Debezium does not request MariaDB's statements then, so they do not count.
        var earlier = _published.Events >= 0 ? _published.Events-- : -1;
        if (next.Kind == EventKind.RowsQuery ? keepsStatements
            : isCaptured(next.Table) && !(next.Kind == EventKind.Rows && earlier > 0))
            Spool.Add(next, earlier == 0 ? _published.Rows : 0);
    }

    /// <summary>The statements that control transactions are written by the server, always in this spelling.</summary>
    private Outcome AddStatement(BinlogEvent query, string? savepoint)
    {
        if (!_isOpen)
            Open();
        var sql = query.Sql.Span;
        if (sql.SequenceEqual("BEGIN"u8) || sql.StartsWith("XA START "u8))
        {
            Thread = query.ThreadId;
            return Begin(query);
        }
        if (_published.Events >= 0)
            _published.Events--;
        if (sql.SequenceEqual("COMMIT"u8) || sql.SequenceEqual("ROLLBACK"u8))
            return End(sql[0] == 'C' ? Outcome.Committed : Outcome.RolledBack);
        if (sql.StartsWith("XA COMMIT "u8) || sql.StartsWith("XA ROLLBACK "u8))
        {
            Xa = Encoding.ASCII.GetString(sql).Split(' ')[2].ToLowerInvariant();
            return End(sql[3] == 'C' ? Outcome.XaCommitted : Outcome.XaRolledBack);
        }
        if (savepoint is not null && sql.StartsWith("SAVEPOINT "u8))
            _savepoints[savepoint] = Spool.Length;
        else if (savepoint is not null)
            Spool.Truncate(SavepointLength(savepoint));
        else if (!sql.StartsWith("XA END "u8))
            Spool.Add(query);
        return HasBegun ? Outcome.Open : End(Outcome.Committed);
    }

    /// <summary>A savepoint that was set before the transaction's first change is not always logged.</summary>
    private long SavepointLength(string name) => Math.Min(_savepoints.GetValueOrDefault(name), Spool.Length);
}
