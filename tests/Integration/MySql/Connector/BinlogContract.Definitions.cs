using Millrace.Connect;

namespace Millrace.Integration.MySql.Connector;

public abstract partial class BinlogContract
{
    [Fact]
    public async Task UnloggedDdlThatKeepsTheRowsLayoutIsNoticed()
    {
        await using var source = await DatabaseAsync(
            "CREATE TABLE t (id int PRIMARY KEY, state enum('new', 'paid'), net int, tax int)");
        await using var rig = Connector(source);
        await rig.StartAsync();
        await source.SqlAsync("INSERT t VALUES (1, 'new', 100, 19)");
        await rig.RecordsAsync(rig.TopicOf("t"), 1);
        await UnloggedAsync("MODIFY state enum('new', 'paid', 'void')", "INSERT t VALUES (2, 'void', 100, 19)");
        await rig.RecordsAsync(rig.TopicOf("t"), 2);
        await FindingAsync(rig, "definition_changed", source.FullName("t"));
        await rig.StopAsync();
        await UnloggedAsync("MODIFY state enum('draft', 'new', 'paid', 'void'), MODIFY tax int AFTER state",
            "INSERT t VALUES (3, 'new', 19, 100)");
        await rig.StartAsync();
        Assert.Equal(
            ["c id=1 state=new net=100 tax=19", "c id=2 state=void net=100 tax=19", "c id=3 state=new tax=19 net=100"],
            await ChangesAsync(rig, "t", 3));
        Assert.Contains(rig.Status.Findings, it => it is { Name: "definition_changed", IsWrong: true });
        await rig.StopAsync();

        // Logged DDL follows, so the server's definition says nothing about the row.
        await UnloggedAsync("MODIFY state enum('draft', 'new', 'paid', 'void', 'lost')",
            "INSERT t VALUES (4, 'lost', 0, 0)", "ALTER TABLE t ADD more int");
        Assert.Matches("^columns_unknown.*state", (await FailureAsync(rig)).Problem);
        rig.Set("gap.policy=resync");
        await rig.StartAsync();
        Assert.Contains("r id=4 state=lost tax=0 net=0 more=", await ChangesAsync(rig, "t", 7));
        await rig.UntilAsync(() => !rig.Status.Findings.Any(it => it.IsWrong));

        Task UnloggedAsync(string clauses, params string[] later) =>
            source.SqlAsync(["SET sql_log_bin = 0", $"ALTER TABLE t {clauses}", "SET sql_log_bin = 1", .. later]);
    }

    /// <summary>The table is altered before the connector reads its rows, so only the parser can know it.</summary>
    [Fact]
    public async Task StreamedDdlMeansWhatTheServerMakesOfIt()
    {
        await using var source = await DatabaseAsync();
        await using var rig = Connector(source, "converters=flags",
            "flags.type=io.debezium.connector.binlog.converters.TinyIntOneToBooleanConverter");
        await rig.StartAsync();
        await rig.StopAsync();
        await source.SqlAsync("SET explicit_defaults_for_timestamp = OFF",
            "CREATE TABLE t (n int NOT NULL, taken timestamp, city enum('Łódź') CHARSET latin1, "
            + "raw enum('a ') CHARSET binary, flag tinyint(1) unsigned, seen timestamp NULL, UNIQUE (n, taken))",
            "INSERT t VALUES (1, '2024-01-01', 1, 1, 1, NULL)", "ALTER TABLE t ALTER n SET DEFAULT 0");
        await rig.StartAsync();
        await rig.RecordsAsync(rig.TopicOf("t"), 1);
        Assert.Null(await rig.AskAsync("execute-snapshot", "t"));

        var row = $"n=1 taken=2024-01-01T00:00:00Z city=?ód? raw=a  flag={(source.IsMariaDb ? "true" : "1")} seen=";
        Assert.Equal([$"c {row}", $"r {row}"], await ChangesAsync(rig, "t", 2));
        Assert.All(await rig.RecordsAsync(rig.TopicOf("t"), 2),
            record => Assert.Equal("""{"n":1,"taken":"2024-01-01T00:00:00Z"}""", record.Key));
    }

    [Fact]
    public async Task CopyOfATableHasItsColumnRulesAndMayLackRows()
    {
        await using var source = await DatabaseAsync(
            "CREATE TABLE t (id int PRIMARY KEY, v text, salary int, mail text)",
            "INSERT t VALUES (1, 'a', 5000, 'a@b'), (2, 'a', 6000, 'c@d')", "CREATE TABLE _t_old LIKE t",
            "INSERT _t_old SELECT * FROM t LIMIT 1");
        await using var rig = Connector(source, $"column.exclude.list={source.Database}.t.salary",
            $"column.mask.with.3.chars={source.Database}.t.mail");
        await rig.StartAsync();
        await source.SqlAsync("CREATE TABLE _t_gho LIKE t", "ALTER TABLE _t_gho ADD UNIQUE (v(9))",
            "INSERT IGNORE _t_gho SELECT * FROM t ORDER BY id", "RENAME TABLE t TO _t_del, _t_gho TO t");

        Assert.Equal(["r id=1 v=a mail=***"], await ChangesAsync(rig, "_t_old", 1));
        Assert.Equal(["c id=1 v=a mail=***"], await ChangesAsync(rig, "_t_gho", 1));
        await rig.RecordsAsync(rig.TopicOf("t"), 4);
        await rig.AssertFoldsToTableAsync("t");
        Assert.DoesNotContain(rig.Status.Findings, it => it.Name == "rows_left_behind");
    }

    [Fact]
    public async Task WhatDdlDoesToRowsKeysAndChecksIsReported()
    {
        await using var source = await DatabaseAsync();
        var (db, other) = (source.Database, $"{source.Database}_2");
        await using var rig = Connector(source, $"database.include.list={db},{other}");
        await rig.StartAsync();
        await FindingAsync(rig, "no_tables", "");
        await source.SqlAsync(Simple, "CREATE TABLE child (id int PRIMARY KEY, parent bigint, n int DEFAULT 1)",
            "ALTER TABLE child ADD FOREIGN KEY (parent) REFERENCES t (id) ON DELETE CASCADE",
            "CREATE TABLE retyped (id int PRIMARY KEY)", "ALTER TABLE retyped MODIFY id bigint",
            "ALTER TABLE retyped MODIFY id varchar(20)", "CREATE VIEW a_view AS SELECT 1",
            "RENAME TABLE a_view TO b_view",
            "CREATE TABLE jobs LIKE t", "RENAME TABLE jobs TO jobs_2024", "CREATE TABLE jobs LIKE t",
            $"CREATE DATABASE {other}", $"CREATE TABLE {other}.gone LIKE t", $"DROP DATABASE {other}",
            "SET sql_mode = ''", "CREATE TABLE months (day date PRIMARY KEY)", "CREATE TABLE years LIKE months",
            "CREATE TABLE days LIKE months", "INSERT days VALUES ('2024-05-01')", "INSERT months VALUES ('2024-05-00')",
            "INSERT years VALUES ('0001-01-01')");
        await rig.RecordsAsync(rig.TopicOf("years"), 1);
        await FindingAsync(rig, "foreign_key_cascade", $"{db}.child");
        await FindingAsync(rig, "null_becomes_default", $"{db}.child.n");
        await rig.UntilAsync(() => rig.Status.SnapshotTables == 0);

        Assert.Equal(
            [$"the key of {db}.retyped changed between (id BIGINT) and (id VARCHAR)"], Problems("key_changed"));
        Assert.Equal(
            [$"the rows of {db}.jobs are gone", $"the rows of {other}.gone are gone"], Problems("rows_left_behind"));
        Assert.Equal(
        [
            $"the key column {db}.months.day has a zero or invalid date",
            $"the key column {db}.years.day has a year before 100",
        ], Problems("key_not_exact"));
        Assert.Empty(Problems("no_tables").Concat(Problems("snapshot_failed")).Concat(Problems("definition_changed")));

        IEnumerable<string> Problems(string name) =>
            rig.Status.Findings.Where(it => it.Name == name).Select(it => it.Problem.Split(':', ',')[0]);
    }

    [Fact]
    public async Task TopicsThatDdlOrCascadesLeaveWrongAreReportedUntilASnapshot()
    {
        await using var source = await DatabaseAsync(Simple, "CREATE TABLE jobs LIKE t", "CREATE TABLE gone LIKE t",
            "CREATE TABLE child LIKE t", "CREATE TABLE cut LIKE t", "INSERT t VALUES (1, 'a'), (2, 'b')",
            "INSERT jobs SELECT * FROM t", "INSERT child SELECT * FROM t", "INSERT cut VALUES (1, 'long')",
            "ALTER TABLE child ADD CONSTRAINT up FOREIGN KEY (id) REFERENCES t (id) ON DELETE CASCADE");
        await using var rig = Connector(source);
        await rig.StartAsync();
        await source.SqlAsync("DELETE FROM t WHERE id = 1", "DROP TABLE jobs, gone", "SET sql_mode = ''",
            "ALTER TABLE cut MODIFY v varchar(2)", "INSERT t VALUES (3, 'c')");
        await rig.RecordsAsync(rig.TopicOf("t"), 5);
        await rig.StopAsync();
        await source.SqlAsync(
            "CREATE TABLE jobs LIKE t", "INSERT jobs VALUES (5, 'e')", "ALTER TABLE child DROP FOREIGN KEY up");
        await rig.StartAsync();

        var db = source.Database;
        await rig.UntilAsync(() => Wrong().SequenceEqual(
            [$"foreign_key_cascade:{db}.child", $"rows_left_behind:{db}.jobs", $"values_changed:{db}.cut"]));
        foreach (var table in (string[])["child", "jobs", "cut"])
            Assert.Null(await rig.AskAsync("execute-snapshot", table));
        await rig.UntilAsync(() => !Wrong().Any());
        foreach (var table in (string[])["child", "jobs", "cut"])
            await rig.AssertFoldsToTableAsync(table);

        IEnumerable<string> Wrong() =>
            rig.Status.Findings.Where(it => it.IsWrong).Select(it => it.Id).Order(StringComparer.Ordinal);
    }

    [Fact]
    public async Task ALabelWithAQuestionMarkIsReportedUntilItsColumnIsTextAndReadAgain()
    {
        await using var source =
            await DatabaseAsync("CREATE TABLE t (id bigint PRIMARY KEY, v enum('why?', '😀')) CHARSET utf8mb4");
        await using var rig = Connector(source);
        await rig.StartAsync();
        await source.SqlAsync("INSERT t VALUES (1, 2)");
        await rig.RecordsAsync(rig.TopicOf("t"), 1);
        await rig.UntilAsync(IsReported);
        await rig.StopAsync();

        await source.SqlAsync("ALTER TABLE t MODIFY v varchar(100)", "INSERT t VALUES (2, '😀')");
        await rig.StartAsync();
        await rig.RecordsAsync(rig.TopicOf("t"), 2);
        await rig.UntilAsync(IsReported);
        Assert.Null(await rig.AskAsync("execute-snapshot", "t"));
        await rig.UntilAsync(() => !rig.Status.Findings.Any(it => it.IsWrong));
        await rig.AssertFoldsToTableAsync("t");

        bool IsReported() => rig.Status.Findings.Any(it => it is { Name: "enum_label", IsWrong: true });
    }

    [Fact]
    public async Task ATimeWithoutTheBinlogIsReportedUntilASnapshot()
    {
        _servers.Require();
        await using var server = await Sinks.Jdbc.PrivateMySql.StartWithBinlogAsync(_product, _settings);
        await using var source = await MySqlTestSource.CreateAsync(server);
        await source.SqlAsync(Simple, "INSERT t VALUES (1, 'a'), (2, 'b')");
        await using var rig = Connector(source);
        await rig.StartAsync();
        await rig.StopAsync();
        var logging = server.Settings;
        await RestartAsync([.. logging.Except(["--log-bin=binlog"])]);
        await source.SqlAsync("DELETE FROM t WHERE id = 1");
        Assert.Contains("writes no binlog", (await FailureAsync(rig)).Problem, StringComparison.Ordinal);
        await RestartAsync(logging);

        await rig.StartAsync();

        Assert.Equal($"log_bin:{source.FullName("t")}", Assert.Single(rig.Status.Findings, it => it.IsWrong).Id);
        Assert.Null(await rig.AskAsync("execute-snapshot", "t"));
        await rig.UntilAsync(() => !rig.Status.Findings.Any(it => it.IsWrong));
        await rig.AssertFoldsToTableAsync("t");

        async Task RestartAsync(string[] settings)
        {
            await server.KillAsync();
            server.Settings = settings;
            await server.BootAsync();
        }
    }

    [Fact]
    public async Task SystemVersionedTablesPublishTheirCurrentRows()
    {
        Assert.SkipUnless(_product == "mariadb", "only MariaDB has them");
        await using var source = await DatabaseAsync($"{Simple} WITH SYSTEM VERSIONING",
            "INSERT t VALUES (1, 'history')", "UPDATE t SET v = 'a'",
            "CREATE TABLE later (id bigint PRIMARY KEY, v text)");
        await using var rig = Connector(source);
        await rig.StartAsync();
        await source.SqlAsync("SET system_versioning_alter_history = KEEP", "UPDATE t SET v = 'b'",
            "ALTER TABLE t ADD note text, ADD UNIQUE (note)", "REPLACE t VALUES (1, 'c', 'n')", "UPDATE t SET id = 2",
            "DELETE HISTORY FROM t", "DELETE FROM t", "ALTER TABLE later ADD SYSTEM VERSIONING",
            "INSERT later VALUES (1, 'a'), (2, 'b')", "DELETE FROM later WHERE id = 1",
            "CREATE TABLE named (id bigint PRIMARY KEY, s timestamp(6) AS ROW START, e timestamp(6) AS ROW END, "
            + "v text, PERIOD FOR SYSTEM_TIME (s, e)) WITH SYSTEM VERSIONING",
            "INSERT named (id, v) VALUES (1, 'a'), (2, 'a')",
            "UPDATE named SET v = 'b'", "DELETE FROM named WHERE id = 1");

        Assert.Equal(
        [
            "r id=1 v=a", "u id=1 v=b", "d id=1 v=b note=", "c id=1 v=c note=n", "d id=1 v=c note=n",
            "c id=2 v=c note=n",
            "d id=2 v=c note=n",
        ], await ChangesAsync(rig, "t", 10));
        await rig.RecordsAsync(rig.TopicOf("named"), 6);
        Assert.Null(await rig.AskAsync("execute-snapshot", "named"));
        Assert.Equal("""{"id":2}""", (await rig.RecordsAsync(rig.TopicOf("named"), 7))[^1].Key);
        await rig.VerifiedAsync();
        await rig.AssertFoldsToTableAsync("later");
        await rig.AssertFoldsToTableAsync("named");
        Assert.DoesNotContain(rig.Status.Findings, it => it.Name == "definition_changed");

        await source.SqlAsync("CREATE TABLE by_id (id int PRIMARY KEY, s bigint unsigned AS ROW START, "
            + "e bigint unsigned AS ROW END, PERIOD FOR SYSTEM_TIME (s, e)) WITH SYSTEM VERSIONING",
            "SET GLOBAL mysql56_temporal_format = OFF",
            "CREATE TABLE old (id int PRIMARY KEY, at datetime(6))", "SET GLOBAL mysql56_temporal_format = ON");
        Assert.Equal(["system_versioning", "temporal_format"],
            (await rig.PreflightAsync()).Where(it => it.Severity == Severity.Error).Select(it => it.Name));
    }
}
