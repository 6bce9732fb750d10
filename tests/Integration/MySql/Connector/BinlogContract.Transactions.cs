using Millrace.Integration.Connect;

namespace Millrace.Integration.MySql.Connector;

public abstract partial class BinlogContract
{
    /// <summary>With GTIDs, MySQL refuses a transaction that also changes a MyISAM table.</summary>
    private bool MixesEngines => _product == "mariadb" || !HasGtids;

    /// <summary>
    /// flink-cdc#1239: rows of an XA transaction were published at its prepare, and stayed after its rollback.
    /// ClickHouse#70055: XA ROLLBACK stopped the replication.
    /// </summary>
    [Fact]
    public async Task XaRowsComeAtTheirCommitOrNever()
    {
        await using var source = await DatabaseAsync(Simple);
        await using var rig = Connector(source);
        await using var early = await source.SessionAsync(Prepare("early", 1));
        await source.SqlAsync("FLUSH BINARY LOGS");
        await rig.StartAsync();
        await source.SqlAsync([.. Prepare("reused", 2), "XA ROLLBACK 'reused'"]);
        await using var late = await source.SessionAsync(Prepare("reused", 3));
        await source.SqlAsync("XA START 'one'", "INSERT t VALUES (4, 'one')", "XA END 'one'",
            "XA COMMIT 'one' ONE PHASE");
        await source.SqlAsync([.. Prepare("both", 5), "XA COMMIT 'both'"]);
        await early.QueryAsync("XA COMMIT 'early'", Cancellation);
        await rig.RecordsAsync(rig.TopicOf("t"), 3);
        await rig.StopAsync();
        await late.QueryAsync("XA COMMIT 'reused'", Cancellation);
        await rig.StartAsync();

        Assert.Equal(["c id=4 v=one", "c id=5 v=both", "c id=1 v=early", "c id=3 v=reused"],
            await ChangesAsync(rig, "t", 4));

        static string[] Prepare(string xid, int id) =>
            [$"XA START '{xid}'", $"INSERT t VALUES ({id}, '{xid}')", $"XA END '{xid}'", $"XA PREPARE '{xid}'"];
    }

    [Fact]
    public async Task XaCommitWhoseRowsArePurgedIsReported()
    {
        await using var source = await DatabaseAsync(Simple);
        await using var rig = Connector(source);
        await using var session = await source.SessionAsync(
            "XA START 'x'", "INSERT t VALUES (1, 'v')", "XA END 'x'", "XA PREPARE 'x'");
        await source.LoseLogAsync(rig.Name);
        await rig.StartAsync();
        await session.QueryAsync("XA COMMIT 'x'", Cancellation);

        Assert.StartsWith("xa_prepare_purged", (await FailureAsync(rig, starts: false)).Problem);
        rig.Set("gap.policy=resync");
        await rig.StartAsync();
        Assert.Equal(["r id=1 v=v"], await ChangesAsync(rig, "t", 1));
    }

    [Fact]
    public async Task CompressedTransactionsAreReadFromTheSpool()
    {
        await using var source = await DatabaseAsync("CREATE TABLE t (id int PRIMARY KEY, j json, v text)");
        await using var rig = Connector(source, $"column.exclude.list={source.Database}.t.v");
        await rig.StartAsync();
        await source.SqlAsync(source.IsMariaDb ? "SET GLOBAL log_bin_compress = 1, GLOBAL log_bin_compress_min_len = 10"
                : "SET binlog_transaction_compression = 1, binlog_row_value_options = PARTIAL_JSON",
            !source.IsMariaDb && HasGtids ? "SET gtid_next = 'AUTOMATIC:tag'" : "DO 0",
            "BEGIN", "INSERT t VALUES (1, '[1]', repeat('x', 999))", "UPDATE t SET j = json_set(j, '$[0]', 2)",
            "COMMIT", "ALTER TABLE t ADD n int");
        await rig.RecordsAsync(rig.TopicOf("t"), 2);
        await rig.StopAsync();
        await source.SqlAsync("UPDATE t SET n = 3", source.IsMariaDb ? "SET GLOBAL log_bin_compress = 0" : "DO 0");
        await rig.StartAsync();

        Assert.Equal(["c id=1 j=[1]", "u id=1 j=[2]", "u id=1 j=[2] n=3"], await ChangesAsync(rig, "t", 3));
    }

    /// <summary>canal#379, mysql-binlog-connector-java#223: the binlog also holds rows that were rolled back.</summary>
    [Fact]
    public async Task RowsBeforeARollbackToASavepointAreDropped()
    {
        await using var source = await DatabaseAsync(Simple, "CREATE TABLE m (id int PRIMARY KEY) ENGINE=MyISAM");
        await using var rig = Connector(source);
        await rig.StartAsync();
        await source.SqlAsync("BEGIN", "SAVEPOINT first", "INSERT t VALUES (9, 'undone')", NotUndone(1),
            "ROLLBACK TO first", "INSERT t VALUES (1, 'kept')", "SAVEPOINT `á`", "INSERT t VALUES (2, 'undone')",
            "SAVEPOINT b", "UPDATE t SET v = 'undone'", NotUndone(2), "ROLLBACK TO A",
            "INSERT t VALUES (3, 'kept')", "COMMIT",
            "BEGIN", "INSERT t VALUES (4, 'undone')", NotUndone(3), "ROLLBACK", "INSERT t VALUES (5, 'kept')");

        Assert.Equal(["c id=1 v=kept", "c id=3 v=kept", "c id=5 v=kept"], await ChangesAsync(rig, "t", 3));
        if (MixesEngines)
            Assert.Equal(["c id=1", "c id=2", "c id=3"], await ChangesAsync(rig, "m", 3));
    }

    /// <summary>mysql-binlog-connector-java#95: the rest of a transaction was lost with the connection.</summary>
    [Fact]
    public async Task TransactionLargerThanMemorySurvivesALostConnection()
    {
        const string Numbers = "(WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 600) "
            + "SELECT i FROM n) n";
        await using var source = await DatabaseAsync(
            "CREATE TABLE t (id int PRIMARY KEY, v text)", "CREATE TABLE m (id int PRIMARY KEY) ENGINE=MyISAM");
        await using var rig = Connector(source, $"column.exclude.list={source.Database}.t.v");
        await rig.StartAsync();
        await source.SqlAsync("BEGIN", $"INSERT t SELECT i, repeat('x', 9000) FROM {Numbers}", "SAVEPOINT a",
            NotUndone(1), "DELETE FROM t", "ROLLBACK TO a", "INSERT t VALUES (601, '')", "COMMIT");
        foreach (var dump in await source.SqlAsync(
            "SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'"))
            await Record.ExceptionAsync(() => source.SqlAsync($"KILL {dump[0]}")); // An old one may have ended.
        await source.SqlAsync("INSERT t VALUES (602, '')");

        Assert.Equal(Enumerable.Range(1, 602).Select(id => $"c id={id}"), await ChangesAsync(rig, "t", 602));
    }

    [Theory]
    [InlineData("binlog_format", "STATEMENT")]
    [InlineData("binlog_row_image", "MINIMAL")]
    public async Task ChangeWithoutItsRowsStopsTheConnectorOrIsReadAgain(string setting, string value)
    {
        await using var source = await DatabaseAsync(Simple, "CREATE TABLE checksums (n int PRIMARY KEY)",
            "INSERT t VALUES (1, 'old'), (2, 'old')");
        await using var rig = Connector(source, $"table.include.list={source.FullName("t")}");
        await rig.StartAsync();
        await source.SqlAsync($"SET {setting} = {value}", "REPLACE INTO checksums SELECT count(*) FROM t");
        await source.SqlAsync("INSERT t VALUES (3, 'new')");
        await rig.RecordsAsync(rig.TopicOf("t"), 3);
        await source.SqlAsync($"SET {setting} = {value}", "UPDATE t SET v = 'new' WHERE id = 1",
            "DELETE FROM t WHERE id = 2");

        var failure = await FailureAsync(rig, starts: false);
        Assert.StartsWith($"{setting}: a change of {source.FullName("t")} at binlog.", failure.Problem);
        Assert.Equal(3, TopicReader.Count(_servers.Bootstrap, rig.TopicOf("t")));
        rig.Set("gap.policy=resync");
        await rig.StartAsync();
        await rig.VerifiedAsync();
        await rig.AssertFoldsToTableAsync("t");
    }

    /// <summary>A change that no rollback undoes. It makes the server log the rows that a rollback does undo.</summary>
    private string NotUndone(int id) => MixesEngines ? $"INSERT m VALUES ({id})" : "DO 0";
}
