using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.Events;
using Millrace.Connect.MySql.History;
using Millrace.Connect.MySql.Sessions.Io;
using Millrace.Connect.MySql.Types;

namespace Millrace.Connect.MySql.Snapshots;

/// <summary>
/// Streams the rows of one query. The session's transaction holds the table's metadata lock from before the definition
/// is read until the rows end, so the two always agree.
/// </summary>
internal sealed class TableReader : ITableReader
{
    private readonly ReadSession _session;
    private readonly RowLayout _layout;
    private readonly RowQuery _query;
    private readonly TableName _name;
    private bool _isAtEnd;
    private UnreadableTableException? _refusal;

    private TableReader(ReadSession session, TableName name, TableSchema schema, RowLayout layout, RowQuery query) =>
        (_session, _name, Schema, _layout, _query) = (session, name, schema, layout, query);

    public TableSchema Schema { get; }

    /// <param name="session">An acquired session, which the reader releases.</param>
    /// <param name="schemas">Builds the schema.</param>
    /// <param name="query">The rows.</param>
    /// <param name="isUnchanged">Whether the locked table is still the snapshot's; null outside a snapshot.</param>
    /// <param name="suffix">Follows the statement: an offset or a locking clause.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    public static async Task<TableReader> OpenAsync(ReadSession session, TableSchemas schemas, TableQuery query,
        Func<DeclaredTable, Task<bool>>? isUnchanged, string suffix, CancellationToken cancellation)
    {
        var name = new TableName(query.Table.Schema, query.Table.Name);
        try
        {
            var sql = session.Connection;
            await sql.QueryAsync($"SELECT 1 FROM {name.Quoted()} LIMIT 0", cancellation);
            var create = await sql.QueryAsync($"SHOW CREATE TABLE {name.Quoted()}", cancellation);
            var table = CatalogReader.Parse(schemas.Server, name, create[0][1]!);
            if (table.Unknown is not null || (isUnchanged is not null && !await isUnchanged(table)))
                throw new FormatException(table.Unknown ?? "DDL has changed it since the snapshot began");
            var (schema, layout) = await schemas.BuildAsync(table, cancellation);
            if (query.Select is not null || RowQuery.HasUserFilter(query))
                await session.SetAsync(schemas.Server.Client.Statement, cancellation);
            if (query.Select is not null)
                (query, layout) =
                    await new UserQuery(schemas.Server, sql, schema).PrepareAsync(query, layout, cancellation);
            var rows = new RowQuery(table, layout, query, schemas.Server);
            if (query.Select is null)
                layout = Narrowed(layout, schema, table, rows.Order, RowQuery.HasUserFilter(query));
            await sql.StartQueryAsync(rows.Select(layout.SelectList) + suffix, cancellation);
            return new TableReader(session, name, schema, layout, rows);
        }
        catch (Exception e)
        {
            var unreadable = Unreadable(e, name);
            await session.ReleaseAsync(isUsable: unreadable is not null);
            if (unreadable is not null)
                throw unreadable;
            throw;
        }
    }

    public ValueTask<bool> ReadAsync(Row row, CancellationToken cancellation) =>
        !_isAtEnd && TryRead(row) ? new(true) : WaitAsync(row, cancellation);

    public IReadOnlyList<string> KeyOf(Row row) => _query.KeyOf(row);

    /// <summary>A session can continue only after the end of its result, which a limited query is close to.</summary>
    public async ValueTask DisposeAsync()
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(5));
        try
        {
            var row = new Row();
            for (var rest = 0; rest < 1000 && await ReadAsync(row, timeout.Token);)
                rest++;
        }
        catch (Exception e) when (e is IOException or MySqlServerException or OperationCanceledException
            or UnreadableTableException or InvalidOperationException or System.Net.Sockets.SocketException)
        {
            // The session is closed below.
        }
        await _session.ReleaseAsync(_isAtEnd);
    }

    /// <summary>Selects only the columns that are needed, because the user may lack the privilege for others.</summary>
    private static RowLayout Narrowed(
        RowLayout layout, TableSchema schema, DeclaredTable table, int[] order, bool hasFilter)
    {
        var selected = schema.Columns.Concat(schema.Keys).Concat(schema.Identity.Where(_ => table.Key().Length > 0))
            .Select(column => column.Index).Concat(order).ToHashSet();
        return layout.WithSelected(selected.Contains, !hasFilter ? null : selected
            .Where(column => table.Columns[column].Type == "timestamp")
            .ToDictionary(column => column, column => ResultReader.OfTimestamp(layout.ReaderOf(column))));
    }

    /// <summary>Classes 22 and 42 are errors of one statement; 1412 means that DDL rebuilt the table.</summary>
    private static UnreadableTableException? Unreadable(Exception error, TableName name) =>
        error is FormatException or MySqlServerException { Code: 1412 or 1267 or 1525 or 1814 or 1932 }
            || (error is MySqlServerException { SqlState: ['4' or '2', '2', ..] })
            ? new("SQL_EXCEPTION", $"cannot read {name}: {error.Message}",
                "check that the table exists, that the user may select from it, and any filter or query for it", error)
            : null;

    private bool TryRead(Row row)
    {
        try
        {
            while (_session.Connection.TryReadRow(out var bytes))
            {
                if (_refusal is not null)
                    continue;
                _layout.ReadQueryRow(bytes.Span, row);
                return true;
            }
            return false;
        }
        catch (FormatException e)
        {
            // The session can read other tables only after the end of this result.
            _refusal = Unreadable(e, _name);
            return TryRead(row);
        }
        catch (MySqlServerException e) when (Unreadable(e, _name) is { } unreadable)
        {
            _isAtEnd = true;
            throw unreadable;
        }
    }

    private async ValueTask<bool> WaitAsync(Row row, CancellationToken cancellation)
    {
        while (!_isAtEnd)
        {
            _isAtEnd = !await _session.Connection.WaitForRowsAsync(cancellation);
            if (!_isAtEnd && TryRead(row))
                return true;
        }
        return _refusal is null ? false : throw _refusal;
    }
}
