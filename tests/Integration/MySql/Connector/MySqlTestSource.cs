using System.Globalization;
using Millrace.Connect.MySql;
using Millrace.Connect.MySql.Sessions.Io;
using Millrace.Connect.Runtime;
using Millrace.Integration.Capture;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Shared;

namespace Millrace.Integration.MySql.Connector;

/// <summary>A new database in a MySQL or MariaDB server.</summary>
internal sealed class MySqlTestSource(PrivateMySql server) : TestSource
{
    public PrivateMySql Server => server;

    public string Database { get; init; } = $"d{Guid.NewGuid():N}"[..9];

    public bool IsMariaDb => server.Product == "mariadb";

    public override IConnectorPlugin Plugin { get; } =
        server.Product == "mariadb" ? MySqlPlugin.ForMariaDb() : MySqlPlugin.ForMySql();

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public static async Task<MySqlTestSource> CreateAsync(PrivateMySql server)
    {
        var source = new MySqlTestSource(server);
        await using var connection = await ServerConnection.OpenAsync(server.Endpoint, Cancellation);
        await connection.QueryAsync($"CREATE DATABASE {source.Database} CHARACTER SET utf8mb4", Cancellation);
        return source;
    }

    public override Dictionary<string, string> Properties(string name) => new()
    {
        ["connector.class"] = IsMariaDb ? MySqlPlugin.MariaDbClass : MySqlPlugin.MySqlClass,
        ["database.hostname"] = "127.0.0.1",
        ["database.port"] = $"{server.Port}",
        ["database.user"] = "root",
        ["database.ssl.mode"] = "disabled",
        ["database.include.list"] = Database,
    };

    /// <summary>Opens a session in the database, and runs statements in it.</summary>
    public async Task<ServerConnection> SessionAsync(params string[] statements)
    {
        var session = await ServerConnection.OpenAsync(server.Endpoint, Cancellation);
        try
        {
            foreach (var sql in statements.Prepend($"USE {Database}"))
                await session.QueryAsync(sql, Cancellation);
            return session;
        }
        catch
        {
            await session.DisposeAsync();
            throw;
        }
    }

    /// <summary>Runs statements in one session, and returns the rows of the last.</summary>
    public async Task<List<string?[]>> SqlAsync(params string[] statements)
    {
        await using var session = await SessionAsync(statements[..^1]);
        return await session.QueryAsync(statements[^1], Cancellation);
    }

    public async Task<string> ScalarAsync(string sql) => (await SqlAsync(sql))[0][0]!;

    /// <summary>The binlog's end: file, position, and for MySQL two filters and the GTIDs.</summary>
    public async Task<string?[]> EndAsync() =>
        (await SqlAsync(IsMariaDb ? "SHOW MASTER STATUS" : "SHOW BINARY LOG STATUS"))[0];

    public override string FullName(string table) => $"{Database}.{table}";

    public override Task CreateAsync(string table) =>
        SqlAsync($"CREATE TABLE `{table}` (id bigint PRIMARY KEY, v varchar(100))");

    public override Task ApplyAsync(IReadOnlyList<Write> writes) => SqlAsync(
    [
        "SET TRANSACTION ISOLATION LEVEL READ COMMITTED", "BEGIN",
        .. writes.GroupBy(write => (write.Table, IsDelete: write.Value is null)).Select(group => group.Key.IsDelete
            ? $"DELETE FROM {group.Key.Table} WHERE id IN ({string.Join(',', group.Select(write => write.Id))})"
            : $"INSERT INTO {group.Key.Table} (id, v) VALUES "
                + string.Join(',', group.Select(write => $"({write.Id}, '{write.Value}')"))
                + " ON DUPLICATE KEY UPDATE v = VALUES(v)"),
        "COMMIT",
    ]);

    /// <summary>The extra column comes and goes before the others, so stale columns would shift every value.</summary>
    public override async Task AlterAsync(string table, int step) => await SqlAsync($"ALTER TABLE {table} "
        + ((await SqlAsync($"SHOW COLUMNS FROM {table}")).Count == 3 ? "DROP extra"
            : step % 4 == 0 ? "ADD extra bigint FIRST" : "ADD extra varchar(100) AFTER id"));

    public override Task MoveAsync(string table, long from, long to) =>
        SqlAsync($"UPDATE {table} SET id = {to} WHERE id = {from}");

    public override async Task<Dictionary<long, string>> RowsAsync(string table) =>
        (await SqlAsync($"SELECT id, v FROM {table}"))
        .ToDictionary(row => long.Parse(row[0]!, CultureInfo.InvariantCulture), row => row[1]!);

    /// <summary>A file stays while a closed stream's thread reads it, or MariaDB needs it for recovery.</summary>
    public override async Task LoseLogAsync(string connector)
    {
        var file = (await SqlAsync("FLUSH BINARY LOGS", "SHOW BINARY LOGS"))[^1][0];
        await Poll.Until(async () => await SqlAsync($"PURGE BINARY LOGS TO '{file}'", "SHOW BINARY LOGS") is [_],
            () => "the binlog is not purged");
    }

    public override string DataDirectory => server.Data;

    public override async Task<string[]> PlainUserAsync()
    {
        await SqlAsync($"CREATE USER {Database}",
            $"GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {Database}");
        return [$"database.user={Database}"];
    }

    public override Task KillAsync() => server.KillAsync();

    public override Task BootAsync() => server.BootAsync();

    public override ValueTask DisposeAsync() => default;
}
