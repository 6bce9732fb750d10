using System.Text;
using Millrace.Connect.Changes;
using Millrace.Connect.Converters;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Io;
using Millrace.Connect.Rows.Io;
using Npgsql;

namespace Millrace.Connect.Snapshots.Io;

/// <summary>
/// Reads captured tables chunk by chunk on a connection of its own. Owned by one task. Each chunk is one transaction,
/// which locks the table against DDL before its snapshot is taken: a table that is rewritten looks empty to older ones.
/// </summary>
internal sealed class ChunkReader(
    PostgresEndpoint endpoint, string applicationName, TableFilter filter, TableSchemas schemas, int size)
    : IAsyncDisposable
{
    /// <summary>Log pages begin with a header in which no record ends.</summary>
    private const ulong LogPage = 8192;

    private const ulong LogPageHeader = 40;

    private const string SnapshotSql = $"""
        SELECT {TransactionSnapshot.Sql}, pg_current_wal_insert_lsn()::text,
            (SELECT string_agg(concat_ws(':', attname, atttypid, atttypmod, attnotnull, attgenerated), ','
                    ORDER BY attnum) FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped)
            || (SELECT coalesce(string_agg(concat_ws(':', indexrelid, indisprimary, indisreplident), ','), '')
                FROM pg_index WHERE indrelid = c.oid) || c.relreplident::text
        FROM pg_class c WHERE c.oid =
        """;

    private readonly NpgsqlConnection _sql = new(endpoint.ConnectionString(applicationName, 0));
    private readonly Row _row = new();
    private byte[] _key = new byte[256];
    private bool _isOpen;
    private (uint Oid, string Shape, TableDescription Table, TableSchema Schema)? _last;

    /// <summary>Reads the next rows of a table; null if there is no such table, or it is not captured.</summary>
    /// <exception cref="UnreadableTableException">The table can't be read in this way.</exception>
    public async Task<TableChunk?> ReadAsync(TableSnapshot progress, CancellationToken cancellation)
    {
        if (await FindAsync(progress.Table, cancellation) is not var (oid, name))
            return null;
        try
        {
            return await ReadAsync(oid, name, progress, cancellation);
        }
        catch (PostgresException e) when (e.SqlState[..2] is "42" or "22")
        {
            await RunAsync("ROLLBACK", cancellation);
            throw new UnreadableTableException("SQL_EXCEPTION", $"{progress.Table} can't be read: {e.MessageText}",
                "correct the filter, or grant SELECT");
        }
        catch (UnreadableTableException)
        {
            await RunAsync("ROLLBACK", cancellation);
            throw;
        }
    }

    /// <summary>Reads the record keys of a whole table, each with its topic; null if there is no such table.</summary>
    public async Task<(TableSchema Schema, TransactionSnapshot Seen, Lsn High)?> ReadKeysAsync(
        string table, Action<string, Payload> take, CancellationToken cancellation)
    {
        if (await FindAsync(table, cancellation) is not var (oid, name))
            return null;
        var (seen, high, shape) = await BeginAsync(oid, name, cancellation);
        var (_, _, description, schema) = await DescribeAsync(oid, shape, cancellation);
        var keys = schema.Keys.Select(key => key.Name).ToHashSet(StringComparer.Ordinal);
        var columns = TableSchemas.FromCatalog(description)
            .Select(c => keys.Contains(c.Name) ? PostgresEndpoint.Quoted(c.Name) : "NULL");
        var only = description.Kind == 'r' ? "ONLY " : "";
        using (var text = (StreamReader)await _sql.BeginTextExportAsync(
            $"COPY (SELECT {string.Join(", ", columns)} FROM {only}{name}) TO STDOUT", cancellation))
        {
            var output = new JsonOutput();
            var lines = new CopyTextReader(text.BaseStream);
            do
            {
                while (lines.TryRead(out var line))
                {
                    CopyText.Parse(line, _row);
                    output.Clear();
                    schema.WriteKeyPayload(_row, BeforeKind.None, null, output);
                    take(schema.Topic, new Payload(schema.KeySchema, output.Since(0)));
                }
            }
            while (await lines.FillAsync(cancellation));
        }
        await RunAsync("COMMIT", cancellation);
        return (schema, seen, high);
    }

    /// <summary>All tables of the database: one that is not captured may have been.</summary>
    public async Task<List<TableNames>> ReadNamesAsync(CancellationToken cancellation)
    {
        await OpenAsync(cancellation);
        return (await new Catalog(_sql).TablesAsync(null, cancellation))
            .ConvertAll(t => new TableNames(t.Schema, t.Name, schemas.TopicOf(t.Schema, t.Name), ""));
    }

    public ValueTask DisposeAsync() => _sql.DisposeAsync();

    private async Task<TableChunk> ReadAsync(
        uint oid, string name, TableSnapshot progress, CancellationToken cancellation)
    {
        var (seen, high, shape) = await BeginAsync(oid, name, cancellation);
        if (_last is not { } last || last.Oid != oid || last.Shape != shape)
            _last = last = await DescribeAsync(oid, shape, cancellation);
        progress = await StartAsync(last.Table, progress, cancellation);
        var chunk = new SnapshotChunk(seen) { High = high };
        var query = new ChunkQuery(last.Table, progress);
        var kept = progress.Select is null && filter.KeepsRows(last.Table.Schema, last.Table.Name)
            ? await ShapeQuery.RunAsync(_sql, oid, high, cancellation) : null;
        if (progress.Maximum is not null)
            await ReadRowsAsync(last.Table, last.Schema, progress, chunk, cancellation);
        await RunAsync("COMMIT", cancellation);
        if (query.IsByPages)
            chunk.Last = [$"{query.NextPage}"];
        return new TableChunk(last.Schema, progress, chunk)
        {
            Kept = kept is null ? null : (oid, kept),
            IsLast = query.IsByPages ? query.IsLastPage : chunk.Count < size,
        };
    }

    private async Task<(uint, string, TableDescription, TableSchema)> DescribeAsync(
        uint oid, string shape, CancellationToken cancellation)
    {
        var catalog = new Catalog(_sql);
        var table = (await catalog.TablesAsync([oid], cancellation)).Single();
        await catalog.LoadTypesAsync(table.Columns.Select(c => c.TypeOid), cancellation);
        return (oid, shape, table, schemas.Build(table, null, catalog.Types));
    }

    /// <summary>The order of the rows and the highest key, when a table's first chunk is read.</summary>
    private async Task<TableSnapshot> StartAsync(
        TableDescription table, TableSnapshot progress, CancellationToken cancellation)
    {
        var key = ChunkQuery.KeyOf(table, progress.SurrogateKey);
        if (progress.SurrogateKey is { } surrogate && !table.Columns.Any(c => c.Name == surrogate && c.NotNull))
            throw new UnreadableTableException("NO_PRIMARY_KEY",
                $"{table.FullName} has no column {surrogate} that is NOT NULL", "name another surrogate-key, or none");
        if (progress.Key is not null && progress.Key.SequenceEqual(key))
            return progress;
        progress = progress with { Key = key, Last = null, Maximum = null };
        await using var command = new NpgsqlCommand(new ChunkQuery(table, progress).Maximum, _sql);
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        return !await reader.ReadAsync(cancellation) ? progress
            : progress with { Maximum = [.. Enumerable.Range(0, key.Count).Select(reader.GetString)] };
    }

    private async Task ReadRowsAsync(TableDescription table, TableSchema schema, TableSnapshot progress,
        SnapshotChunk chunk, CancellationToken cancellation)
    {
        var columns = TableSchemas.FromCatalog(table).Select(c => c.Name).ToList();
        var order = progress.Key!.Select(k => columns.IndexOf(k)).ToList();
        var query = $"COPY ({new ChunkQuery(table, progress).Rows(size)}) TO STDOUT";
        using var text = (StreamReader)await _sql.BeginTextExportAsync(query, cancellation);
        var lines = new CopyTextReader(text.BaseStream);
        do
        {
            while (lines.TryRead(out var line))
            {
                var copy = line.ToArray();
                CopyText.Parse(line, _row);
                var length = RowKeys.Write(table.Oid, schema.Identity, _row, null, ref _key);
                chunk.Add(_key.AsSpan(0, length), copy);
                if (order[0] >= 0)
                    chunk.Last = [.. order.Select(column => Encoding.UTF8.GetString(_row.Text(column)))];
            }
        }
        while (await lines.FillAsync(cancellation));
    }

    private async Task OpenAsync(CancellationToken cancellation)
    {
        if (!_isOpen)
            await SqlSession.OpenAsync(_sql, cancellation);
        _isOpen = true;
    }

    private async Task<(uint Oid, string Name)?> FindAsync(string table, CancellationToken cancellation)
    {
        await OpenAsync(cancellation);
        await using var command = new NpgsqlCommand("""
            SELECT c.oid, quote_ident(n.nspname) || '.' || quote_ident(c.relname), n.nspname, c.relname
            FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
            WHERE c.relkind IN ('r', 'p') AND n.nspname || '.' || c.relname = $1
            """, _sql);
        command.Parameters.Add(new NpgsqlParameter { Value = table });
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        return await reader.ReadAsync(cancellation) && filter.IncludesTable(reader.GetString(2), reader.GetString(3))
            ? (reader.GetFieldValue<uint>(0), reader.GetString(1))
            : null;
    }

    /// <summary>Begins a transaction: what it sees, a position behind all of that, and the table's shape.</summary>
    private async Task<(TransactionSnapshot Seen, Lsn High, string Shape)> BeginAsync(
        uint oid, string name, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; "
            + $"LOCK TABLE {name} IN ACCESS SHARE MODE; {SnapshotSql} {oid}", _sql);
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        if (!await reader.ReadAsync(cancellation))
            throw new UnreadableTableException("UNKNOWN_SCHEMA", $"{name} was dropped", "name another table");
        var end = Lsn.Parse(reader.GetString(1)).Value;
        var high = end % LogPage <= LogPageHeader ? end - end % LogPage : end;
        return (TransactionSnapshot.Parse(reader.GetString(0)), new Lsn(high), reader.GetString(2));
    }

    private async Task RunAsync(string sql, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand(sql, _sql);
        await command.ExecuteNonQueryAsync(cancellation);
    }
}
