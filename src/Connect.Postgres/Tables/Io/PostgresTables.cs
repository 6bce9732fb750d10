using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;
using Millrace.Connect.Runtime;
using Npgsql;

namespace Millrace.Connect.Postgres.Tables.Io;

/// <summary>Lists the tables of a database that can be captured.</summary>
public static class PostgresTables
{
    private const string Sql = """
        SELECT n.nspname || '.' || c.relname, c.reltuples::bigint,
               (SELECT coalesce(sum(pg_total_relation_size(p.relid)), 0)::bigint
                FROM (SELECT c.oid AS relid UNION SELECT relid FROM pg_partition_tree(c.oid)) p),
               EXISTS (SELECT FROM pg_index i WHERE i.indrelid = c.oid AND i.indisprimary)
        FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
        WHERE c.relkind IN ('r', 'p') AND c.relpersistence = 'p' AND NOT c.relispartition AND n.nspname !~ '^pg_'
          AND n.nspname <> 'information_schema'
        ORDER BY n.nspname COLLATE "C", c.relname COLLATE "C"
        """;

    /// <summary>Returns the database's row estimate for a table; null if there is none.</summary>
    internal static async Task<long?> RowsAsync(
        NpgsqlConnection connection, string table, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand("""
            SELECT c.reltuples::bigint FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
            WHERE n.nspname || '.' || c.relname = $1
            """, connection);
        command.Parameters.Add(new NpgsqlParameter { Value = table });
        return await command.ExecuteScalarAsync(cancellation) is long and >= 0 and var rows ? rows : null;
    }

    /// <param name="config">The configuration; only its connection properties are used.</param>
    /// <param name="cancellation">Cancels the query.</param>
    public static async Task<IReadOnlyList<TableChoice>> ListAsync(
        ConnectorConfig config, CancellationToken cancellation)
    {
        await using var sql =
            await SqlSession.OpenAsync(PostgresEndpoint.Of(config), "millrace console", 15, cancellation);
        await using var command = new NpgsqlCommand(Sql, sql);
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        var tables = new List<TableChoice>();
        while (await reader.ReadAsync(cancellation))
            tables.Add(new TableChoice(reader.GetString(0), reader.GetInt64(1) is var rows and >= 0 ? rows : null,
                reader.GetInt64(2), reader.GetBoolean(3)));
        return tables;
    }
}
