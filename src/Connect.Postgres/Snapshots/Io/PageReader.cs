using System.Runtime.InteropServices;
using System.Text;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;
using Millrace.Connect.Postgres.Tables;

namespace Millrace.Connect.Postgres.Snapshots.Io;

/// <summary>
/// Reads one range of pages on a reader's connection. Each range is a separate transaction, so that DDL waits for at
/// most one range. Rows are parsed in the receive buffer, because a client's row-at-a-time API costs more than all
/// other work. Owned by one task.
/// </summary>
internal sealed class PageReader(ReplicationConnection sql, TablePages range) : ITableReader
{
    private readonly TextConverter? _converter = TextConverter.For(sql.ServerEncoding);
    private PostgresServerException? _error;
    private bool _hasEnded;

    public TableSchema Schema => range.Read.Schema;

    public bool HasNext => sql.Input.IsNext('d');

    /// <summary>Starts the query in the named snapshot.</summary>
    /// <exception cref="UnreadableTableException">The table was changed so that the snapshot does not show it.
    /// </exception>
    public async Task OpenAsync(string snapshot, CancellationToken cancellation)
    {
        try
        {
            // After TRUNCATE or some forms of ALTER TABLE, the table would look empty to the snapshot.
            var isCurrent = await sql.QueryAsync(
                $"""
                BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY;
                SET TRANSACTION SNAPSHOT {PostgresEndpoint.Literal(snapshot)};
                {TableRead.Lock(range.Read.Table, range.Read.Access)} {range.Read.Access.Settings}
                SELECT ({TableRead.IsCurrentSql(range.Read.Table)}) AND ({TableRead.HasSameNamesSql(range.Read.Table)});
                """, cancellation);
            if (isCurrent is [["f"]])
                throw await RollBackAsync(cancellation);
        }
        catch (PostgresServerException e) when (IsGone(e))
        {
            throw await RollBackAsync(cancellation);
        }
        range.KeptRows = range.Kept is null ? null : new();
        var copy = ServerEncodings.Copy(range.Query, sql.ServerEncoding);
        await sql.SendAsync('Q', Encoding.UTF8.GetBytes(copy + '\0'), cancellation);
    }

    public ValueTask<bool> ReadAsync(Row row, CancellationToken cancellation) =>
        TryRead(row) ? new(true) : ReceiveAsync(row, cancellation);

    /// <summary>No columns order the rows of a page.</summary>
    public IReadOnlyList<string> KeyOf(Row row) => [];

    /// <summary>The connection stays open for its reader's next range.</summary>
    public ValueTask DisposeAsync() => default;

    private bool TryRead(Row row)
    {
        while (!_hasEnded && sql.Input.TryRead(out var type, out var body))
        {
            if (type == 'd')
            {
                CopyText.Parse(MemoryMarshal.AsMemory(_converter?.Convert(body[..^1]) ?? body[..^1]), row);
                range.KeptRows?.Enqueue(range.Kept!.Encode(row));
                return true;
            }
            if (type == 'E')
                _error = ReplicationConnection.Error(body.Span);
            _hasEnded = type == 'Z';
        }
        return false;
    }

    private async ValueTask<bool> ReceiveAsync(Row row, CancellationToken cancellation)
    {
        while (!_hasEnded)
        {
            await sql.Input.FillAsync(cancellation);
            if (TryRead(row))
                return true;
        }
        if (_error is not null)
            throw IsGone(_error) ? await RollBackAsync(cancellation) : _error;
        await sql.QueryAsync("COMMIT", cancellation);

        // Queries apply the newest row security policies, regardless of their snapshot.
        var policiesSql = TableAccess.PoliciesSql($"{range.Read.Table.Oid}");
        if (range.Read.Access.OpenPolicies is { } policies
            && (await sql.QueryAsync(policiesSql, cancellation))[0][0] != policies)
            throw Changed();
        return false;
    }

    /// <summary>Whether the table was dropped or renamed, as a whole or in part.</summary>
    private bool IsGone(PostgresServerException error) =>
        range.Read.Select is null && error.SqlState is "42P01" or "42703" or "3F000";

    private async Task<UnreadableTableException> RollBackAsync(CancellationToken cancellation)
    {
        await sql.QueryAsync("ROLLBACK", cancellation);
        return Changed();
    }

    private UnreadableTableException Changed() => new("SKIPPED",
        $"{range.Table.FullName} was changed since the snapshot", "it will be read in an incremental snapshot");
}
