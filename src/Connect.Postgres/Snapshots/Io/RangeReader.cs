using System.Runtime.InteropServices;
using System.Text;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Postgres.Events;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Sources;

namespace Millrace.Connect.Postgres.Snapshots.Io;

/// <summary>
/// One reader of an initial snapshot: reads ranges on its own connection and converts the rows to records. Each range
/// is a separate transaction, so that DDL waits for at most one range. Rows are parsed in the receive buffer, because a
/// client's row-at-a-time API costs more than all other work. Owned by one task.
/// </summary>
internal sealed class RangeReader(ReplicationConnection sql, SnapshotSource snapshot, SnapshotContext context)
    : IRecordWriter, IAsyncDisposable
{
    private readonly RowChange _row = new() { Operation = Operation.Read };
    private readonly TextConverter? _converter = TextConverter.For(sql.ServerEncoding);
    private readonly SourcePosition _position = new() { CommitMicros = snapshot.TakenMicros, Snapshot = "true" };
    private PostgresPublisher? _publisher;
    private SnapshotRows _rows = new(new TransactionPart());
    private int _uncounted;

    /// <summary>Reads a range into its channel.</summary>
    /// <exception cref="UnreadableTableException">The table was changed so that the snapshot does not show it.
    /// </exception>
    public async Task ReadAsync(SnapshotRange range, CancellationToken cancellation)
    {
        _publisher ??= context.Encode(this);
        _publisher.At = snapshot.Position;
        _rows.Records.Dispose();
        _rows = NewRows(range);
        try
        {
            await BeginAsync(range, cancellation);
            await ReadRowsAsync(range, cancellation);
            await sql.QueryAsync("COMMIT", cancellation);
        }
        catch (PostgresServerException e) when (range.Read.Select is null
            && e.SqlState is ("42P01" or "42703" or "3F000"))
        {
            await sql.QueryAsync("ROLLBACK", cancellation);
            throw Changed(range); // Dropped or renamed, as a whole or in part.
        }

        // Queries apply the newest row security policies, regardless of their snapshot.
        if (range.Read.Access.OpenPolicies is { } policies
            && (await sql.QueryAsync(TableAccess.PoliciesSql($"{range.Table.Oid}"), cancellation))[0][0] != policies)
            throw Changed(range);
    }

    ValueTask IRecordWriter.WriteAsync(in SourceRecord record, CancellationToken cancellation)
    {
        _rows.Records.Add(record);
        return default;
    }

    public ValueTask DisposeAsync() => sql.DisposeAsync();

    private async Task ReadRowsAsync(SnapshotRange range, CancellationToken cancellation)
    {
        var copy = ServerEncodings.Copy(range.Query, sql.ServerEncoding);
        await sql.SendAsync('Q', Encoding.UTF8.GetBytes(copy + '\0'), cancellation);
        Memory<byte>? held = null;
        PostgresServerException? error = null;
        var isFirst = true;
        while (true)
        {
            while (sql.Input.TryRead(out var type, out var body))
            {
                if (type == 'E')
                    error = ReplicationConnection.Error(body.Span);
                if (type == 'Z')
                {
                    _rows.Last = error is null ? held?.ToArray() : throw error;
                    await FlushAsync(range, cancellation);
                    return;
                }
                if (type != 'd')
                    continue;
                if (held is { } row)
                {
                    if (isFirst)
                        _rows.First = row.ToArray();
                    else
                        await EncodeAsync(range, row, cancellation);
                    isFirst = false;
                }
                held = MemoryMarshal.AsMemory(_converter?.Convert(body[..^1]) ?? body[..^1]);
                if (_rows.Records.IsFull)
                    await FlushAsync(range, cancellation);
            }
            if (held is { } kept)
                held = kept.ToArray(); // The receive buffer is about to be reused.
            await sql.Input.FillAsync(cancellation);
        }
    }

    private ValueTask EncodeAsync(SnapshotRange range, Memory<byte> row, CancellationToken cancellation)
    {
        CopyText.Parse(row, _row.After);
        if (range.Kept is { } kept)
            _rows.Kept.Add(kept.Encode(_row.After));
        _uncounted++;
        return _publisher!.PublishUncountedAsync(range.Read.Schema, _row, _position, cancellation);
    }

    private async ValueTask FlushAsync(SnapshotRange range, CancellationToken cancellation)
    {
        _publisher!.Count(_uncounted);
        _uncounted = 0;
        await range.Rows.Writer.WriteAsync(_rows, cancellation);
        _rows = NewRows(range);
    }

    private SnapshotRows NewRows(SnapshotRange range) => new(range.IsSmall ? new TransactionPart() : context.NewPart());

    /// <summary>
    /// Begins a range's transaction and checks that the table has not been rewritten. After TRUNCATE or some forms of
    /// ALTER TABLE, it would look empty to the snapshot.
    /// </summary>
    private async Task BeginAsync(SnapshotRange range, CancellationToken cancellation)
    {
        var rows = await sql.QueryAsync(
            $"""
            BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY;
            SET TRANSACTION SNAPSHOT {PostgresEndpoint.Literal(snapshot.Name)};
            {TableRead.Lock(range.Table, range.Read.Access)} {range.Read.Access.Settings}
            {TableRead.IsCurrentSql(range.Table)};
            """, cancellation);
        if (rows is not [["f"]])
            return;
        await sql.QueryAsync("ROLLBACK", cancellation);
        throw Changed(range);
    }

    private static UnreadableTableException Changed(SnapshotRange range) => new("SKIPPED",
        $"{range.Table.FullName} was changed since the snapshot", "it will be read in an incremental snapshot");
}
