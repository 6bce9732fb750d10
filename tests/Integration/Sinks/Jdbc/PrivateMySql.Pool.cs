using System.Collections.Concurrent;
using Millrace.Shared;
using MySqlConnector;

namespace Millrace.Integration.Sinks.Jdbc;

internal sealed partial class PrivateMySql : IPooledServer
{
    /// <summary>The state that belongs to no database, and so survives when all of them are dropped.</summary>
    private const string SharedState = "SHOW GLOBAL VARIABLES; SELECT * FROM mysql.user ORDER BY 1, 2; XA RECOVER";

    private const string OtherSessions =
        "SELECT id FROM information_schema.processlist WHERE id <> connection_id() AND command <> 'Daemon'";

    private const string Drops = """
        SELECT concat('DROP DATABASE `', replace(schema_name, '`', '``'), '`;') FROM information_schema.schemata
        WHERE schema_name NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema');
        SELECT concat('DROP USER ', quote(user), '@', quote(host), ';') FROM mysql.user
        WHERE user NOT REGEXP '^(root$|mysql[.]|mariadb[.])'
        """;

    private static readonly ConcurrentDictionary<string, ServerPool<PrivateMySql>> Pools = new();

    /// <summary>Null unless the server belongs to a pool.</summary>
    private string? _initialState;

    /// <summary>
    /// Returns an empty server with a binlog, which disposal returns to the pool. The next test gets the same port, so
    /// use <see cref="StartWithBinlogAsync"/> where a client outlives the test.
    /// </summary>
    public static Task<PrivateMySql> LeaseAsync(string product) =>
        Pools.GetOrAdd(product, _ => new()).AcquireAsync(async () =>
        {
            var server = await StartWithBinlogAsync(product);
            await using var connection = server.Connection("");
            await connection.OpenAsync();
            server._initialState = await ReadAsync(connection, SharedState);
            return server;
        });

    public async ValueTask DisposeAsync() =>
        await (_initialState is null ? DestroyAsync() : Pools[Product].ReleaseAsync(this));

    public async Task<bool> TryResetAsync()
    {
        try
        {
            await using var connection = Connection("");
            await connection.OpenAsync();

            // The thread that sends the binlog notices only at its next write that its client has gone.
            await ReadAsync(connection, "SET lock_wait_timeout = 1; FLUSH BINARY LOGS; FLUSH BINARY LOGS");
            if (await ReadAsync(connection, OtherSessions) != "")
                return false;
            await ReadAsync(connection, $"""
                SET foreign_key_checks = 0, innodb_lock_wait_timeout = 1;
                {await ReadAsync(connection, Drops)}
                {(Product == "mysql" ? "RESET BINARY LOGS AND GTIDS" : "RESET MASTER")};
                {CreateShop}
                """);
            return await ReadAsync(connection, SharedState) == _initialState;
        }
        catch (MySqlException)
        {
            return false; // the server is down, or a prepared transaction prevents a drop
        }
    }

    /// <summary>Runs statements, and returns each value of their results on a line.</summary>
    private static async Task<string> ReadAsync(MySqlConnection connection, string statements)
    {
        await using var command = new MySqlCommand(statements, connection);
        await using var reader = await command.ExecuteReaderAsync();
        var values = new List<object>();
        do
        {
            while (await reader.ReadAsync())
                values.AddRange(Enumerable.Range(0, reader.FieldCount).Select(reader.GetValue));
        }
        while (await reader.NextResultAsync());
        return string.Join('\n', values);
    }
}
