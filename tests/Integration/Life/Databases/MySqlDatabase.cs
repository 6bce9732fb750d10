using System.Data.Common;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Shared;
using MySqlConnector;

namespace Millrace.Integration.Life.Databases;

internal sealed class MySqlDatabase(string product, Side side) : SqlDatabase(product, side)
{
    private PrivateMySql? _server;
    private int _serverId = 1;

    public override string Data => Server.Data;

    protected override int Port => Server.Port;

    private PrivateMySql Server => _server ?? throw new InvalidOperationException("not started");

    public override Task KillAsync() => Server.KillAsync();

    /// <summary>After a quick restart the pool would return a connection to the killed server.</summary>
    public override async Task BootAsync()
    {
        await Server.BootAsync();
        await using var connection = (MySqlConnection)NewConnection();
        await MySqlConnection.ClearPoolAsync(connection);
    }

    public override Task EmptyAsync() => Server.ScriptAsync(
        $"DROP DATABASE IF EXISTS `{Name}`; CREATE DATABASE `{Name}` CHARACTER SET utf8mb4", "mysql");

    /// <summary>A file stays while a session reads it, and in MariaDB until the next checkpoint.</summary>
    public override Task LoseLogAsync() => Poll.Until(
        async () =>
        {
            var last = (await QueryAsync("FLUSH BINARY LOGS; FLUSH ENGINE LOGS; SHOW BINARY LOGS"))[^1]["Log_name"];
            return await QueryAsync($"PURGE BINARY LOGS TO '{last}'; SHOW BINARY LOGS") is [_];
        },
        () => "The binlog cannot be purged.");

    /// <summary>The server returns as a fresh clone: the same rows and GTIDs, another identity and binlog.</summary>
    public override async Task FailOverAsync()
    {
        await KillAsync();
        File.Delete(Path.Combine(Data, "auto.cnf"));
        Server.Settings = [.. Server.Settings, $"--server-id={++_serverId}"];
        await BootAsync();
        await Server.ScriptAsync(Product == "mysql"
            ? "SET @had = @@global.gtid_executed; RESET BINARY LOGS AND GTIDS; SET GLOBAL gtid_purged = @had"
            : "SET @had = @@global.gtid_binlog_state; RESET MASTER; SET GLOBAL gtid_binlog_state = @had");
    }

    public override Task LockUserAsync(string user) => QueryAsync($"ALTER USER {user} ACCOUNT LOCK");

    public override Task<List<string>> CatalogAsync(Table table) => LinesAsync($"""
        SELECT column_name, column_type, is_nullable, column_default, collation_name, extra
        FROM information_schema.columns WHERE table_schema = '{Name}' AND table_name = '{table.Name}';
        SELECT index_name, non_unique, seq_in_index, column_name
        FROM information_schema.statistics WHERE table_schema = '{Name}' AND table_name = '{table.Name}';
        SELECT constraint_name, referenced_table_name, update_rule, delete_rule
        FROM information_schema.referential_constraints
        WHERE constraint_schema = '{Name}' AND table_name = '{table.Name}'
        """);

    protected override async Task StartServerAsync() =>
        _server = await PrivateMySql.StartWithBinlogAsync(Product, "--innodb-buffer-pool-size=32M");

    protected override async Task RemoveAsync()
    {
        if (_server is not null)
            await _server.DisposeAsync();
        _server = null;
    }

    protected override Task CreateUserAsync(int number)
    {
        var rights = Side == Side.Source
            ? "SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.*"
            : $"ALL ON `{Name}`.*";
        return Server.ScriptAsync($"CREATE USER app{number} IDENTIFIED BY '{Password}'; GRANT {rights} TO app{number}");
    }

    protected override DbConnection NewConnection() => new MySqlConnection(
        $"Server=127.0.0.1;Port={Port};User ID=root;Database={Name};SSL Mode=None;Connection Reset=false");
}
