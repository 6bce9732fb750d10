using Millrace.Connect.ClickHouse.Sessions;
using Millrace.Connect.ClickHouse.Tables;
using Millrace.Connect.ClickHouse.Types;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Json;

namespace Millrace.Connect.ClickHouse.Writing;

/// <summary>
/// Rows for one table, as one INSERT for each set of columns that they leave to their defaults. Each names its types,
/// so the server refuses it if the table has changed. Owned by one thread at a time.
/// </summary>
internal sealed class Inserts(Session session, Table table)
{
    private readonly List<Statement> _statements = [];

    public int Bytes { get; private set; }

    public void Add(ArraySegment<byte>[] cells)
    {
        var body = StatementFor(cells).Body;
        var start = body.Length;
        foreach (var cell in cells)
            body.Raw(cell);
        Bytes += body.Length - start;
    }

    public Task SendAsync(CancellationToken cancellation) => SendAsync(null, cancellation);

    /// <summary>Sends the rows, and keeps the buffers for more.</summary>
    /// <param name="tokenOf">Gives the deduplication token of a statement, by its text.</param>
    /// <exception cref="SinkRecordException">The server refuses one of the rows.</exception>
    public async Task SendAsync(Func<ArraySegment<byte>, string>? tokenOf, CancellationToken cancellation)
    {
        foreach (var (_, body, headerLength) in _statements.Where(it => it.Body.Length > it.HeaderLength))
        {
            try
            {
                await session.InsertAsync(body.Since(0), tokenOf?.Invoke(body.Since(0)), cancellation);
            }
            catch (ConnectorException e) when (e.ServerError is not (null or ServerError.Denied))
            {
                if ((await new Catalog(session).FindAsync(table.Name, cancellation))?.Entry != table.Entry)
                    throw new SinkUnavailableException($"table {table.Name} has changed during an insert", e);
                if (e.ServerError == ServerError.BadRow)
                    throw new SinkRecordException(e.Problem);
                throw;
            }
            body.Truncate(headerLength);
        }
        Bytes = 0;
    }

    private Statement StatementFor(ArraySegment<byte>[] cells)
    {
        foreach (var statement in _statements)
        {
            var same = 0;
            while (same < cells.Length && statement.HasColumn[same] == cells[same].Count > 0)
                same++;
            if (same == cells.Length)
                return statement;
        }
        _statements.Add(Begin(Array.ConvertAll(cells, cell => cell.Count > 0)));
        return _statements[^1];
    }

    private Statement Begin(bool[] hasColumn)
    {
        var columns = table.Columns.Where((_, i) => hasColumn[i]).ToList();
        if (columns.Count == 0)
            throw new SinkRecordException($"it has no value for any column of table {table.Name}");
        var body = new JsonOutput();
        body.Raw($"INSERT INTO {session.Qualified(table.Name)} ({SqlText.Quoted(columns.Select(it => it.Name))}) "
            + "FORMAT RowBinaryWithNamesAndTypes\n");
        body.Varint(columns.Count);
        columns.ForEach(column => body.Sized(column.Name));
        columns.ForEach(column => body.Sized(column.Type));
        return new Statement(hasColumn, body, body.Length);
    }

    private sealed record Statement(bool[] HasColumn, JsonOutput Body, int HeaderLength);
}
