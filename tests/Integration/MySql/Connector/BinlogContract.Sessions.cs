using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Signals;
using Millrace.Integration.Connect;
using Millrace.Integration.Sinks.Jdbc;

namespace Millrace.Integration.MySql.Connector;

public abstract partial class BinlogContract
{
    /// <summary>A zone that goes from +02:00 to +01:00 at 2023-11-14 22:13:20 UTC.</summary>
    private static readonly string[] ZoneWithARepeatedHour =
    [
        "SET sql_log_bin = 0", "REPLACE mysql.time_zone VALUES (9001, 'N')",
        "REPLACE mysql.time_zone_name VALUES ('Back', 9001)",
        "REPLACE mysql.time_zone_transition_type VALUES (9001, 0, 7200, 0, 'S'), (9001, 1, 3600, 0, 'W')",
        "REPLACE mysql.time_zone_transition VALUES (9001, 1000, 0), (9001, 1700000000, 1)", "SET sql_log_bin = 1",
    ];

    [Fact]
    public async Task UsersSqlRunsAsInAClientAndKeepsItsOwnTypes()
    {
        await using var source = await DatabaseAsync([.. ZoneWithARepeatedHour, "SET sql_mode = ''",
            "CREATE TABLE t (id int, price decimal(8,2), n int, at datetime(3), s text CHARSET latin1, b bit(9), "
            + "ts timestamp NULL, secret int INVISIBLE, PRIMARY KEY (id))",
            "INSERT t VALUES (1, 12.50, 7, '2024-01-02 03:04:05', 'é', 257, '2023-11-14 22:30:00')",
            "CREATE TABLE u (ts timestamp(1) NOT NULL PRIMARY KEY, id int INVISIBLE NOT NULL DEFAULT 5, "
            + "z timestamp NULL)",
            "INSERT u VALUES ('2023-11-14 20:00:00', 0), ('2023-11-14 21:50:00.5', 0), ('2023-11-14 22:30:00', NULL), "
            + "('2023-11-14 22:50:00.5', 0)", "CREATE TABLE beats (id int PRIMARY KEY, zone text)"]);
        var (db, prefix) = (source.Database, $"snapshot.select.statement.overrides.{source.Database}");
        const string Late = "ts >= '2023-11-14 23:00:00'";
        await using var root = await source.SessionAsync("SET GLOBAL time_zone = 'Back'");
        try
        {
            await using var rig = Connector(source, "decimal.handling.mode=string", "time.precision.mode=isostring",
                "driver.sessionVariables=sql_mode='ANSI,NO_ZERO_DATE'", "database.initial.statements=SET @tag = ';;'",
                "incremental.snapshot.chunk.size=1", $"snapshot.select.statement.overrides={db}.t,{db}.u,{db}.absent",
                $"{prefix}.t=SELECT \"id\", ROUND(price) price, n * 1.0 n, DATE(at) at, "
                + $"CONVERT(s || @tag USING utf16) s, b, ts FROM {db}.t",
                $"{prefix}.u=SELECT * FROM {db}.u WHERE {Late}", $"{prefix}.absent=SELECT 1",
                "heartbeat.interval.ms=1000",
                $"heartbeat.action.query=INSERT IGNORE {db}.beats VALUES (1, @@time_zone)");
            await rig.StartAsync();
            Assert.Null(await rig.AskAsync(new Signal("late", "execute-snapshot", new JsonObject
            {
                ["data-collections"] = new JsonArray($"{db}.u"),
                ["additional-conditions"] =
                    new JsonArray(new JsonObject { ["data-collection"] = $"{db}.u", ["filter"] = Late }),
            })));

            Assert.Equal(
                ["r id=1 price=13.00 n=7 at=2024-01-02T00:00:00Z s=é; b=AQE= ts=2023-11-14T22:30:00Z secret="],
                await ChangesAsync(rig, "t", 1));
            string[] late =
                [.. "21:50:00.5 22:30:00.0 22:50:00.5".Split(' ').Select(it => $"r ts=2023-11-14T{it}Z id=5 z=")];
            Assert.Equal([.. late, .. late], await ChangesAsync(rig, "u", 6));
            Assert.Equal(["c id=1 zone=Back"], await ChangesAsync(rig, "beats", 1));
            await FindingAsync(rig, "snapshot_lacks_columns", $"{db}.t does not return secret");
            await FindingAsync(rig, "pattern_without_table", $"{db}.absent");
        }
        finally
        {
            await root.QueryAsync("SET GLOBAL time_zone = '+00:00'", CancellationToken.None);
        }
    }

    [Fact]
    public async Task OverrideThatLosesAValueOrTheKeyIsRefused()
    {
        await using var source = await DatabaseAsync(
            "CREATE TABLE t (id int PRIMARY KEY, price decimal(4,2), day date, s text)",
            "INSERT t VALUES (1, 12.50, '2024-01-01', 'a'), (2, 1, NULL, 'b')");
        var table = source.FullName("t");
        await using var rig = Connector(source, $"snapshot.select.statement.overrides={table}");
        foreach (var (columns, expected) in new[]
        {
            ("price", "the key column id"), ("id, price / 3 price", "column price has a value"),
            ("id, day + INTERVAL 1 HOUR day", "column day has a value"), ("id, BINARY s s", "column s has a type"),
            ("id * 10000000000 id", "column id has a value"),
        })
        {
            rig.Set($"snapshot.select.statement.overrides.{table}=SELECT {columns} FROM {table}");
            Assert.Contains(expected, (await FailureAsync(rig)).Problem, StringComparison.Ordinal);
        }
    }

    /// <summary>init_connect does not apply to administrators.</summary>
    [Fact]
    public async Task ServersCharacterSetAndHiddenKeysChangeNothing()
    {
        const string ShowsKey = "show_gipk_in_create_table_and_information_schema";
        await using var source = await DatabaseAsync();
        var (user, key) = (source.Database, source.IsMariaDb ? "my_row_id serial INVISIBLE, " : "");
        var chosen = source.FullName("chosen");
        await source.SqlAsync(source.IsMariaDb ? "DO 0" : "SET sql_generate_invisible_primary_key = ON",
            $"CREATE TABLE t ({key}state enum('geöffnet', 'zu'))", "INSERT t VALUES ('geöffnet')",
            $"CREATE TABLE chosen ({key}page text)", "INSERT chosen VALUES (''), ('cart')", $"CREATE USER {user}",
            $"GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {user}");
        await using var root = await source.SessionAsync(
            "SET GLOBAL init_connect = 'SET NAMES latin1'", source.IsMariaDb ? "DO 0" : $"SET GLOBAL {ShowsKey} = OFF");
        try
        {
            await using var rig = Connector(source, $"database.user={user}",
                $"snapshot.select.statement.overrides={chosen}",
                $"snapshot.select.statement.overrides.{chosen}=SELECT * FROM {chosen} WHERE page <> ''");
            await rig.StartAsync();
            Assert.Equal("""{"my_row_id":2}""", Assert.Single(await rig.RecordsAsync(rig.TopicOf("chosen"), 1)).Key);
            await source.SqlAsync("INSERT t VALUES ('geöffnet')");
            Assert.Equal(
                ["r my_row_id=1 state=geöffnet", "c my_row_id=2 state=geöffnet"], await ChangesAsync(rig, "t", 2));
            Assert.DoesNotContain(rig.Status.Findings, it => it.Name is "definition_changed" or "replica_stopped");
        }
        finally
        {
            var showsKey = source.IsMariaDb ? "" : $", GLOBAL {ShowsKey} = ON";
            await root.QueryAsync($"SET GLOBAL init_connect = ''{showsKey}", CancellationToken.None);
        }
    }

    [Fact]
    public async Task StatementSessionStopsTheConnectorOnlyIfItReachesACapturedTable()
    {
        const string Statements = "SET binlog_format = STATEMENT";
        await using var source = await DatabaseAsync(Simple, "INSERT t VALUES (1, 'one')",
            "CREATE TABLE other (n int)", "CREATE TABLE triggering (n int)", "CREATE VIEW shown AS SELECT * FROM t",
            "CREATE PROCEDURE touch() UPDATE t SET v = concat(v, '+')",
            "CREATE FUNCTION changing() RETURNS int DETERMINISTIC BEGIN CALL touch; RETURN 1; END",
            "CREATE FUNCTION reading() RETURNS int DETERMINISTIC RETURN (SELECT count(*) FROM t)",
            "CREATE TRIGGER touching AFTER INSERT ON triggering FOR EACH ROW UPDATE t SET v = concat(v, '-')");
        await using var rig = Connector(source, $"table.include.list={source.Database}.(t|report)");
        await rig.StartAsync();
        await using var session = await source.SessionAsync(Statements, "CREATE TEMPORARY TABLE report (n int)",
            "INSERT report SELECT id FROM t", "INSERT other VALUES (reading())", "UPDATE other JOIN t SET n = id",
            "UPDATE t a, report b SET b.n = a.id", "DELETE other FROM other, t");
        await source.SqlAsync(Statements, "CREATE TEMPORARY TABLE t (x int)", "INSERT t VALUES (1)",
            "ALTER TABLE t ADD y int", "TRUNCATE t", "DROP TABLE t");
        await source.SqlAsync("INSERT t VALUES (2, 'two')");
        await rig.RecordsAsync(rig.TopicOf("t"), 2);
        Assert.Equal(["statement_session"], rig.Status.Findings.Select(it => it.Name)
            .Intersect(["statement_session", "definition_changed", "rows_left_behind"]));
        await rig.StopAsync();
        await session.QueryAsync("DELETE FROM report", Cancellation);
        await source.SqlAsync("INSERT t VALUES (3, 'three')");
        await rig.StartAsync();
        Assert.Equal(["r id=1 v=one", "c id=2 v=two", "c id=3 v=three"], await ChangesAsync(rig, "t", 3));
        await source.SqlAsync(Statements, "USE shop", $"SELECT {source.Database}.changing()");
        Assert.StartsWith($"binlog_format: a change of {source.FullName("t")} at",
            (await FailureAsync(rig, starts: false)).Problem);

        rig.Set("gap.policy=resync");
        await rig.StartAsync();
        string[] changes =
        [
            "INSERT other VALUES (changing())", "INSERT triggering VALUES (1)", "UPDATE shown SET v = 'shown'",
            "UPDATE other, t SET v = 'joined'",
            // MySQL lets no function write while a table is created.
            source.IsMariaDb ? "CREATE TEMPORARY TABLE made SELECT changing() n" : "DO changing()",
        ];
        await FindingAsync(rig, "binlog_format", source.FullName("t"));
        foreach (var change in changes)
        {
            var last = rig.Status.Findings.Single(it => it.Name == "binlog_format");
            await source.SqlAsync(Statements, change);
            await rig.UntilAsync(() => !rig.Status.Findings.Contains(last));
        }
        await rig.VerifiedAsync();
        await rig.AssertFoldsToTableAsync("t");
    }

    [Fact]
    public async Task StoppedReplicaIsReported()
    {
        _servers.Require();
        await using var primary = await PrivateMySql.StartWithBinlogAsync(_product, _settings);
        await using var replica = await PrivateMySql.StartWithBinlogAsync(
            _product, [.. _settings, "--server-id=2", "--log-slave-updates"]);
        await using var origin = await ReplicateAsync(primary, replica);
        await using var source = new MySqlTestSource(replica) { Database = origin.Database };
        await origin.SqlAsync("CREATE USER reader",
            "GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO reader", Simple);
        await Millrace.Shared.Poll.Until(async () => await Record.ExceptionAsync(() => source.RowsAsync("t")) is null,
            () => "the replica lags");
        await using var rig = Connector(source, "database.user=reader");
        await rig.StartAsync();
        Assert.DoesNotContain(rig.Status.Findings, it => it.Name == "replica_stopped");

        await source.SqlAsync("STOP REPLICA IO_THREAD");
        await FindingAsync(rig, "replica_stopped", "is not running");
        Assert.Contains(rig.Status.Findings, it => it is { Name: "replica_stopped", IsWrong: true });
        rig.Set("database.user=root");
        Assert.Contains(await rig.PreflightAsync(), it => it.Problem.Contains("replication from 127.0.0.1"));
        await source.SqlAsync("START REPLICA");
        await rig.UntilAsync(() => rig.Status.Findings.All(it => it.Name != "replica_stopped"));
    }

    [Fact]
    public async Task OverrideAndSignalTableAreFoundInAnyCaseIfTheServerIgnoresIt()
    {
        _servers.Require();
        Assert.SkipUnless(_product == "mariadb", "MySQL takes lower_case_table_names only when it is initialized");
        await using var server = await PrivateMySql.StartWithBinlogAsync(_product, "--lower-case-table-names=1");
        await using var source = await MySqlTestSource.CreateAsync(server);
        var db = source.Database;
        await source.SqlAsync(Simple, "INSERT t VALUES (1, 'one'), (2, 'two')",
            "CREATE TABLE Signals (id varchar(9) PRIMARY KEY, type text, data text)");
        await using var rig = Connector(source, $"table.include.list={db}.T", $"signal.data.collection={db}.Signals",
            $"snapshot.select.statement.overrides={db}.T",
            $"snapshot.select.statement.overrides.{db}.T=SELECT * FROM {db}.T WHERE id = 2");
        await rig.StartAsync();
        await source.SqlAsync(
            $"INSERT Signals VALUES ('a', 'execute-snapshot', '{{\"data-collections\": [\"{db}.t\"]}}')");

        Assert.Equal(["r id=2 v=two", "r id=1 v=one", "r id=2 v=two"], await ChangesAsync(rig, "t", 3));
        Assert.DoesNotContain(rig.Status.Findings, it => it.Name is "signal_table" or "pattern_without_table");
        Assert.Equal(3, TopicReader.Count(_servers.Bootstrap, rig.TopicOf("t")));
    }
}
