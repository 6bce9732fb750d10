using System.Diagnostics;
using Millrace.Bench.Compare;
using Millrace.Integration.Connect;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Shared;
using MySqlConnector;

namespace Millrace.Load.Table;

/// <summary>
/// Measures <c>replicate --no-topics</c> from MySQL, beside mysqldump and a replica, and from MariaDB to PostgreSQL
/// beside pgloader. The tables are like those of <see cref="Workload.OfApplication"/>. Each run ends with a comparison.
/// </summary>
internal sealed class MySqlPart(PrivateMySql source, MillraceServer server)
{
    private const string Ours = "replicate --no-topics", Copied = "rows/s", Applied = "transactions/s";
    private const string Checksums = "CHECKSUM TABLE customers, orders, carts";
    private const string Counts = "SELECT (SELECT count(*) FROM customers) + (SELECT count(*) FROM carts) "
        + "+ (SELECT count(*) FROM orders)";

    private static readonly string[] Durable =
        ["--sync-binlog=1", "--innodb-flush-log-at-trx-commit=1", "--innodb-buffer-pool-size=1G"];

    private static readonly string[] Settings = [.. Durable, "--innodb-redo-log-capacity=1G"];

    private static int Orders => Plan.Rows / 4;

    private static int Transactions => Plan.Rows / 50;

    private static string Schema => $"""
        CREATE TABLE customers (id bigint AUTO_INCREMENT PRIMARY KEY, email varchar(100) NOT NULL UNIQUE, name text,
            orders int, last_seen datetime(6));
        CREATE TABLE orders (id bigint AUTO_INCREMENT PRIMARY KEY, token char(36) NOT NULL UNIQUE,
            customer bigint NOT NULL, status varchar(20) NOT NULL, total decimal(12, 2), currency char(3), items int,
            is_gift smallint, tags varchar(100), details json, created_at datetime(6), updated_at datetime(6),
            KEY (customer), KEY (status, created_at));
        CREATE TABLE carts (id bigint AUTO_INCREMENT PRIMARY KEY, customer bigint, contents json);
        CREATE TABLE ticks (id bigint AUTO_INCREMENT PRIMARY KEY);
        INSERT INTO customers (email, name, orders, last_seen) {Numbers(Orders / 5)}
            SELECT concat('customer', n, '@example.com'), concat('Customer ', n), 0, now(6) FROM numbers;
        {NewOrders} {Numbers(Orders)} {OrderValues} FROM numbers;
        INSERT INTO carts (customer, contents) {Numbers(Orders / 20)} SELECT n, json_array(n % 1000) FROM numbers;
        """;

    private static string NewOrders => "INSERT INTO orders (token, customer, status, total, currency, items, is_gift, "
        + "tags, details, created_at, updated_at)";

    private static string OrderValues => $"""
        SELECT hex(random_bytes(16)), 1 + floor(rand() * {Orders / 5}), 'new', round(500 * rand(), 2), 'EUR', 1 + n % 7,
            n % 11 = 0, concat('web,campaign-', n % 40),
            json_object('street', concat(n, ' Mill Lane'), 'city', 'Leeds', 'weight', n % 900, 'note', md5(n)),
            now(6), now(6)
        """;

    /// <summary>The procedure is in a database that nothing copies.</summary>
    private static string Procedure => $"""
        SET sql_log_bin = 0; CREATE DATABASE tools;
        DELIMITER //
        CREATE PROCEDURE tools.backlog() BEGIN
            DECLARE n, sent, buyer, cart bigint DEFAULT 0;
            WHILE n < {Transactions} DO
                SET n = n + 1, sent = 1 + floor(rand() * {Orders}), buyer = 1 + floor(rand() * {Orders / 5});
                START TRANSACTION;
                {NewOrders.Replace("INTO ", "INTO shop.", StringComparison.Ordinal)} {OrderValues};
                UPDATE shop.orders SET status = 'sent', updated_at = now(6) WHERE id = sent;
                UPDATE shop.customers SET orders = orders + 1, last_seen = now(6) WHERE id = buyer;
                INSERT INTO shop.carts (customer, contents) VALUES (buyer, json_array(n % 1000));
                SELECT min(id) INTO cart FROM shop.carts WHERE id > cart;
                DELETE FROM shop.carts WHERE id = cart;
                COMMIT;
            END WHILE;
        END //
        """;

    public static async Task RunAsync(Report report)
    {
        await using var server = await MillraceServer.Start();
        await MeasureCopyAsync(report, server);
        if (File.Exists("/usr/bin/pgloader"))
            await MeasureMoveAsync(report, server);
        else
            report.Note($"pgloader is left out: install Debian's package.");
    }

    private static async Task MeasureCopyAsync(Report report, MillraceServer server)
    {
        await using var source = await PrivateMySql.StartWithBinlogAsync("mysql", Settings);
        await using var target = await PrivateMySql.StartWithBinlogAsync("mysql", [.. Settings, "--server-id=2"]);

        // Both are copies of one directory, and a replica needs a UUID of its own.
        await target.KillAsync();
        File.Delete(Path.Combine(target.Data, "auto.cnf"));
        await target.BootAsync();
        await source.ScriptAsync($"SET cte_max_recursion_depth = {Orders}; {Schema}{Procedure}");
        var part = new MySqlPart(source, server);
        await part.FollowAsync(Ours, target); // Lets the server compile the path.
        var results =
            report.Alternate([Ours, "MySQL's tools"], side => Report.Wait(() => part.FollowAsync(side, target)));
        report.Add(Row.Of($"{Ours}, MySQL, first copy beside mysqldump, {Copied}", results, Copied) with
        {
            AtLeast = 1.5,
        });
        report.Add(Row.Of($"{Ours}, MySQL, backlog beside a replica, {Applied}", results, Applied) with
        {
            AtLeast = 1,
        });
    }

    /// <summary>The source is MariaDB, because pgloader's driver does not know the collation of MySQL 8's catalog.
    /// </summary>
    private static async Task MeasureMoveAsync(Report report, MillraceServer server)
    {
        await using var source = await PrivateMySql.StartWithBinlogAsync("mariadb", Durable);
        await using var postgres = await PrivatePostgres.StartAsync(SourceDatabase.Settings);
        await source.ScriptAsync($"SET max_recursive_iterations = {Orders}; {Schema}"
            + "CREATE USER copier IDENTIFIED BY 'p'; GRANT ALL ON *.* TO copier");
        var part = new MySqlPart(source, server);
        await part.MoveAsync(Ours, postgres); // Lets the server compile the path.
        var results = report.Alternate([Ours, "pgloader"], side => Report.Wait(() => part.MoveAsync(side, postgres)));
        report.Add(Row.Of($"{Ours}, MariaDB to PostgreSQL, first copy beside pgloader, {Copied}", results, Copied) with
        {
            AtLeast = 1.5,
        });
    }

    private static string Numbers(int count) =>
        $"WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < {count})";

    /// <summary>For each table, a query that sums up hashes of its rows, which both products print alike.</summary>
    private static IEnumerable<string> Digests(bool isPostgres)
    {
        (string Table, string Columns)[] rows =
        [
            ("customers", $"id, email, name, orders, {Time("last_seen")}"),
            ("carts", "id, customer, contents"),
            ("orders", "id, rtrim(token), customer, status, total, currency, items, is_gift, tags, "
                + $"{Members("details")}, {Time("created_at")}, {Time("updated_at")}"),
        ];
        return from row in rows
               let hash = $"left(md5(concat_ws('|', {row.Columns})), 8)"
               let number = isPostgres ? $"('x' || {hash})::bit(32)::bigint" : $"CAST(conv({hash}, 16, 10) AS SIGNED)"
               select $"SELECT sum({number}) FROM {row.Table}";

        string Time(string column) => isPostgres ? $"to_char({column}, 'YYYYMMDDHH24MISSUS')"
            : $"date_format({column}, '%Y%m%d%H%i%s%f')";

        string Members(string column) => string.Join(", ", ((string[])["street", "city", "weight", "note"]).Select(
            name => isPostgres ? $"{column}::jsonb ->> '{name}'" : $"json_value({column}, '$.{name}')"));
    }

    private static string UrlOf(PrivateMySql mysql, string login = "root") =>
        $"mysql://{login}@127.0.0.1:{mysql.Port}/shop";

    private static async Task<long> NumberAsync(PrivateMySql mysql, string query)
    {
        await using var connection = mysql.Connection();
        await connection.OpenAsync();
        await using var command = new MySqlCommand(query, connection);
        return Convert.ToInt64(await command.ExecuteScalarAsync(), System.Globalization.CultureInfo.InvariantCulture);
    }

    private async Task<Figure[]> FollowAsync(string side, PrivateMySql target)
    {
        await target.ScriptAsync("DROP DATABASE shop; CREATE DATABASE shop; RESET BINARY LOGS AND GTIDS", "mysql");
        var rows = await NumberAsync(source, Counts);
        var copy =
            await SourceDatabase.SecondsOfAsync(() => side == Ours ? ReplicateAsync(UrlOf(target)) : DumpAsync(target));
        if (side == Ours)
            await Pipeline.SetEnabledAsync(server, "shop-source", isEnabled: false);
        else
            await target.ScriptAsync("CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_USER = 'root', "
                + $"SOURCE_PORT = {source.Port}, SOURCE_AUTO_POSITION = 1");

        // The backlog needs no flushes of its own, because only its log is read.
        await source.ScriptAsync($"{Flushes(0)}; CALL tools.backlog(); {Flushes(1)}");
        var tick = await NumberAsync(source, "INSERT INTO ticks VALUES (); SELECT last_insert_id()");
        var catchUp = await SourceDatabase.SecondsOfAsync(async () =>
        {
            await (side == Ours ? Pipeline.SetEnabledAsync(server, "shop-source", isEnabled: true)
                : target.ScriptAsync("START REPLICA"));
            await UntilAsync(target, tick);
        });
        Assert.Equal(await source.ScriptAsync(Checksums), await target.ScriptAsync(Checksums));
        await (side == Ours ? Pipeline.CommandAsync(server, "pipeline", "delete", "shop")
            : target.ScriptAsync("STOP REPLICA; RESET REPLICA ALL"));
        return [new(Copied, rows / copy), new(Applied, Transactions / catchUp)];

        static string Flushes(int value) =>
            $"SET GLOBAL sync_binlog = {value}, GLOBAL innodb_flush_log_at_trx_commit = {value}";
    }

    private async Task<Figure[]> MoveAsync(string side, PrivatePostgres postgres)
    {
        await Replica.RunAsync(postgres, "postgres", "CREATE DATABASE shop");
        var url = Replica.UrlOf(postgres.Port, "shop");
        var seconds = await SourceDatabase.SecondsOfAsync(() => side == Ours ? ReplicateAsync(url)
            : ChildProcess.Run("", "pgloader", "--root-dir", postgres.SocketDirectory, UrlOf(source, "copier:p"), url));
        var rows = await NumberAsync(source, Counts);
        Assert.Equal(rows, await postgres.ScalarAsync<long>("shop", Counts));
        foreach (var (inMariaDb, inPostgres) in Digests(isPostgres: false).Zip(Digests(isPostgres: true)))
            Assert.Equal(await NumberAsync(source, inMariaDb), await postgres.ScalarAsync<decimal>("shop", inPostgres));
        if (side == Ours)
            await Pipeline.CommandAsync(server, "pipeline", "delete", "shop");
        await Replica.RunAsync(postgres, "postgres", "DROP DATABASE shop WITH (FORCE)");
        return [new(Copied, rows / seconds)];
    }

    private Task ReplicateAsync(string to) =>
        Pipeline.CommandAsync(server, "replicate", UrlOf(source), to, Pipeline.NoTopics);

    private Task<string> DumpAsync(PrivateMySql target) => ChildProcess.Run("", "bash", "-o", "pipefail", "-c",
        $"{source.Program("mysqldump")} --no-defaults -h 127.0.0.1 -P {source.Port} -u root --single-transaction shop "
        + $"| {target.Program("mysql")} --no-defaults -h 127.0.0.1 -P {target.Port} -u root shop");

    private async Task UntilAsync(PrivateMySql target, long tick)
    {
        await using var connection = target.Connection();
        await connection.OpenAsync();
        await using var command = new MySqlCommand($"SELECT id FROM ticks WHERE id = {tick}", connection);
        for (var began = Stopwatch.GetTimestamp(); await command.ExecuteScalarAsync() is null; await Task.Delay(10))
            Assert.True(Stopwatch.GetElapsedTime(began) < TimeSpan.FromMinutes(10), server.Errors);
    }
}
