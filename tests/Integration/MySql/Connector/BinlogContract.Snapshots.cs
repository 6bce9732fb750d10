using Millrace.Connect;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.MySql;
using Millrace.Connect.MySql.Servers;
using Millrace.Integration.Capture;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Shared;

namespace Millrace.Integration.MySql.Connector;

public abstract partial class BinlogContract
{
    /// <summary>flink-cdc#2676 and #4413: ranges of a text key were compared without the column's collation.</summary>
    [Theory]
    [InlineData("id varchar(9) COLLATE utf8mb4_general_ci", "concat(elt(1 + i % 4, 'a', 'B', 'é', '\\\\'''), i)")]
    [InlineData("id varbinary(9)", "unhex(lpad(hex(i * 4), 2, 0))")]
    [InlineData("id bigint unsigned", "18446744073709551615 - i")]
    [InlineData("id enum('z', 'a', 'm')", "1 + i % 3")]
    [InlineData("id date", "concat('2020-0', i DIV 15, '-', IF(i % 15, 17 + i % 15, 0))")]
    [InlineData("id datetime(3)", "concat(elt(1 + i DIV 20, '0000-00-00', '2020-02-31', '2021-05-00'), ' 1:1:', i)")]
    [InlineData("id timestamp DEFAULT 0", "IF(i < 40, '0000-00-00', '2020-01-01')")]
    public async Task RangesOfAKeyHoldEachRowOnce(string column, string value)
    {
        var key = column.Split(' ', '(')[1] is "enum" or "timestamp" ? "id, n" : "id";
        await using var source = await DatabaseAsync("SET sql_mode = 'ALLOW_INVALID_DATES'",
            $"CREATE TABLE t ({column}, n int, PRIMARY KEY ({key}))",
            "INSERT t WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 59) "
            + $"SELECT {value}, i FROM n");
        await using var rig = Connector(source);
        await using var database = await OpenAsync(source, rig);
        var table = (await database.TablesAsync(Cancellation)).Single(it => it.Schema == source.Database);
        await using var view = await database.OpenViewAsync(2, null, Cancellation);
        await source.SqlAsync("DELETE FROM t");

        var bounds = await view.SplitAsync(0, table with { Rows = 60 }, 4, Cancellation);
        var (numbers, row) = (new List<int>(), new Row());
        Assert.Equal(3, bounds.Count);
        for (var i = 0; i <= bounds.Count; i++)
        {
            var range = new TableQuery(table)
            {
                OrderBy = table.Key,
                After = bounds.ElementAtOrDefault(i - 1),
                UpTo = bounds.ElementAtOrDefault(i),
            };
            var before = numbers.Count;
            await using var reader = await view.ReadAsync(i % 2, range, Cancellation);
            while (await reader.ReadAsync(row, Cancellation))
                numbers.Add(int.Parse(row.Text(1), null));
            Assert.InRange(numbers.Count - before, 10, 20);
        }
        Assert.Equal(Enumerable.Range(0, 60), numbers.Order());
    }

    [Fact]
    public async Task SnapshotNoticesDdlAndGivesWayToIt()
    {
        await using var source = await DatabaseAsync(Simple, "CREATE TABLE u (id int PRIMARY KEY, a int, b int)");
        await using var rig = Connector(source);
        await using var database = await OpenAsync(source, rig);
        await using var view = await database.OpenViewAsync(1, null, Cancellation);
        await source.SqlAsync("ALTER TABLE u CHANGE a b int, CHANGE b a int");
        await Assert.ThrowsAsync<UnreadableTableException>(() => ReadAsync("u"));

        await using (await ReadAsync("t"))
            await source.SqlAsync("SET lock_wait_timeout = 100", "ALTER TABLE t ADD extra int");
        await Assert.ThrowsAnyAsync<IOException>(() => ReadAsync("t"));

        Task<ITableReader> ReadAsync(string table) => view.ReadAsync(0, new(new(source.Database, table)), Cancellation);
    }

    /// <summary>The copy has the same columns, and a view from before the swap sees only a part of its rows.</summary>
    [Fact]
    public async Task SnapshotRefusesACopyThatWasSwappedInAfterItBegan()
    {
        await using var source = await DatabaseAsync(Simple, "INSERT t VALUES (1, 'early'), (2, 'late')",
            "CREATE TABLE u LIKE t", "CREATE TABLE _t_gho LIKE t", "INSERT _t_gho VALUES (1, 'early')");
        await using var rig = Connector(source);
        await using var database = await OpenAsync(source, rig);
        await using var view = await database.OpenViewAsync(1, null, Cancellation);
        await using var plain = await source.SessionAsync("START TRANSACTION WITH CONSISTENT SNAPSHOT");
        await source.SqlAsync("INSERT _t_gho VALUES (2, 'late')");
        await (await ReadAsync("u")).DisposeAsync();
        await source.SqlAsync("RENAME TABLE t TO _t_del, _t_gho TO t");

        Assert.Equal("1", (await plain.QueryAsync("SELECT count(*) FROM t", Cancellation))[0][0]);
        await Assert.ThrowsAsync<UnreadableTableException>(() => ReadAsync("t"));
        await (await ReadAsync("u")).DisposeAsync();

        Task<ITableReader> ReadAsync(string table) => view.ReadAsync(0, new(new(source.Database, table)), Cancellation);
    }

    /// <summary>Only the applier runs, so the server connects to no other.</summary>
    [Fact]
    public async Task PreflightNamesAWritableReplicaThatDoesNotLogWhatItApplies()
    {
        await using var source = await DatabaseAsync(Simple);
        await using var rig = Connector(source, "snapshot.locking.mode=minimal_percona");
        var before = await rig.PreflightAsync();
        Assert.True(before.Any(found => found.Name == "snapshot_locking_mode"), string.Join('\n', before));
        Assert.DoesNotContain(before, found => found.Name == "log_replica_updates");
        if (!source.IsMariaDb)
            return; // MySQL logs what it applies by default.
        await source.SqlAsync("CHANGE MASTER TO MASTER_HOST = '127.0.0.1'", "START REPLICA SQL_THREAD");
        try
        {
            Assert.Contains(await rig.PreflightAsync(), it => it is { Name: "log_replica_updates", IsWrong: true });
        }
        finally
        {
            await source.SqlAsync("STOP REPLICA", "RESET REPLICA ALL");
        }
    }

    [Fact]
    public async Task ServersSessionDefaultsChangeNothing()
    {
        await using var source = await DatabaseAsync(
            "CREATE TABLE t (n int, c char(4), id int AS (n * 2) STORED, UNIQUE (id))",
            "INSERT t (n, c) VALUES (1, 'a'), (2, 'b')");
        await using var root = await source.SessionAsync("SET GLOBAL sql_select_limit = 1, "
            + "GLOBAL sql_mode = 'ANSI,PAD_CHAR_TO_FULL_LENGTH', GLOBAL autocommit = 0");
        try
        {
            await using var rig = Connector(source, $"message.key.columns={source.FullName("t")}:id");
            await rig.StartAsync();
            await root.QueryAsync("DELETE FROM t WHERE n = 1", Cancellation);
            Assert.Equal(["r n=1 c=a id=2", "r n=2 c=b id=4", "d n=1 c=a id=2"], await ChangesAsync(rig, "t", 4));
            await rig.VerifiedAsync();
        }
        finally
        {
            await root.QueryAsync("SET GLOBAL sql_select_limit = DEFAULT, "
                + "GLOBAL sql_mode = DEFAULT, GLOBAL autocommit = 1", CancellationToken.None);
        }
    }

    /// <summary>A writer without pauses leaves no quiet moment. Amazon RDS allows only LOCK TABLES.</summary>
    [Theory]
    [InlineData("RELOAD")]
    [InlineData("LOCK TABLES")]
    [InlineData("USAGE")]
    public async Task SnapshotUnderLoadJoinsTheStream(string privilege)
    {
        await using var source = await DatabaseAsync(Simple);
        var user = source.Database;
        await source.SqlAsync($"CREATE USER {user}", $"GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {user}",
            $"GRANT SELECT, {privilege} ON *.* TO {user}");
        await using var rig = Connector(source, $"database.user={user}", "snapshot.max.threads=3");
        await using var writer = await source.SessionAsync("INSERT t VALUES (0, 'v')");
        var started = rig.StartAsync();
        for (var id = 1; !started.IsCompleted; id++)
            await writer.QueryAsync($"INSERT t VALUES ({id}, 'v')", Cancellation);
        await started;

        await rig.VerifiedAsync();
        var records = await rig.AssertFoldsToTableAsync("t");
        if (source.IsMariaDb || privilege != "USAGE")
            Assert.Equal(records.Count, records.DistinctBy(record => record.Key).Count());
    }

    /// <summary>A view is exact if it has as many rows as the server lists inserts before its position.</summary>
    [Fact]
    public async Task BusyServerGivesExactViewsAndIsFlushedOnlyOnRequest()
    {
        await using var source = await DatabaseAsync("CREATE TABLE t (n int)", "FLUSH BINARY LOGS");
        await using var rig = Connector(source, await source.PlainUserAsync());
        var flushes = await FlushesAsync();
        using var stop = new CancellationTokenSource();
        var writing = Task.WhenAll(Enumerable.Range(0, 3).Select(_ => WriteAsync(stop.Token)));
        var counts = new List<(BinlogPosition At, string? Rows)>();
        try
        {
            while (counts.Count < 20)
                await CountAsync();
            Assert.Equal(flushes, await FlushesAsync());
            rig.Set("snapshot.locking.mode=minimal");
            await Poll.Until(async () =>
            {
                await CountAsync();
                return await FlushesAsync() != flushes;
            }, () => "no table is flushed");
        }
        finally
        {
            await stop.CancelAsync();
            await writing;
        }

        var commits = (await source.SqlAsync($"SHOW BINLOG EVENTS IN '{counts[0].At.File}'"))
            .Where(row => row[2] == "Xid").Select(row => long.Parse(row[1]!, null)).ToList();
        Assert.All(counts, seen => Assert.Equal($"{commits.Count(start => start < seen.At.Offset)}", seen.Rows));

        async Task CountAsync()
        {
            await using var database = await OpenAsync(source, rig);
            await using var view = await database.OpenViewAsync(4, null, Cancellation);
            for (var reader = 0; reader < 4; reader++)
            {
                var rows = await view.QueryAsync(reader, "", $"SELECT count(*) FROM {source.Database}.t", Cancellation);
                counts.Add(((BinlogPosition)view.Position, rows[0][0]));
            }
        }

        async Task WriteAsync(CancellationToken stopped)
        {
            await using var writer = await source.SessionAsync();
            while (!stopped.IsCancellationRequested)
                await writer.QueryAsync("INSERT t VALUES (1)", Cancellation);
        }

        async Task<string?> FlushesAsync() => (await source.SqlAsync("SHOW GLOBAL STATUS LIKE 'Com_flush'"))[0][1];
    }

    /// <summary>A commit that waits for a semisynchronous replica is in the binlog, and no query sees it.</summary>
    [Fact]
    public async Task CommitInProgressIsAfterTheViewAndNeverRepeatsARowWithoutAKey()
    {
        Assert.SkipUnless(HasGtids && _product == "mysql", "only MySQL with GTIDs starts during such a commit");
        _servers.Require();
        await using var server =
            await PrivateMySql.StartWithBinlogAsync(_product, "--plugin-load-add=semisync_source.so");
        await using var source = await MySqlTestSource.CreateAsync(server);
        await using var rig = Connector(source, await source.PlainUserAsync());
        await using var owner = await source.SessionAsync("CREATE TABLE t (n int)",
            "SET GLOBAL rpl_semi_sync_source_timeout = 600000, GLOBAL rpl_semi_sync_source_enabled = 1",
            $"SET gtid_next = '{Guid.NewGuid()}:1'");
        var before = await EndAsync();
        var insert = source.SqlAsync("INSERT t VALUES (1)");
        await Poll.Until(async () => await EndAsync() != before, () => "the insert is not in the binlog");

        Assert.Contains("grant LOCK TABLES", (await Assert.ThrowsAnyAsync<TimeoutException>(PositionAsync)).Message);
        rig.Set("snapshot.locking.mode=none");
        Assert.Equal(before, await PositionAsync());
        await source.SqlAsync("SET GLOBAL rpl_semi_sync_source_enabled = 0");
        await insert;
        Assert.Equal(await EndAsync(), await PositionAsync());

        // The GTID that a session still owns looks like a commit in progress.
        await source.SqlAsync($"GRANT LOCK TABLES ON *.* TO {source.Database}");
        rig.Properties.Remove("snapshot.locking.mode");
        Assert.Equal(await EndAsync(), await PositionAsync());
        Assert.Equal("1", (await source.SqlAsync("SHOW GLOBAL STATUS LIKE 'Com_unlock_tables'"))[0][1]);

        async Task<string> EndAsync() => string.Join(':', (await source.EndAsync())[..2]);

        async Task<string> PositionAsync()
        {
            await using var database = await OpenAsync(source, rig);
            await using var view = await database.OpenViewAsync(1, null, Cancellation);
            return $"{view.Position}";
        }
    }

    /// <summary>A session that owns an anonymous transaction looks like a commit that never ends.</summary>
    [Fact]
    public async Task PipelineTakesTheLockIfNothingElseShowsItsPosition()
    {
        Assert.SkipWhen(HasGtids, "GTIDs show which commits are visible");
        await using var source = await DatabaseAsync(Simple);
        await using var rig = Connector(
            source, [.. await source.PlainUserAsync(), "journal.topic=journal", "journal.secret=secret"]);
        await source.SqlAsync($"GRANT LOCK TABLES ON *.* TO {source.Database}");
        await using var owner = await source.SessionAsync("SET gtid_next = 'ANONYMOUS'");
        var locks = await LocksAsync();

        await using (var database = await OpenAsync(source, rig))
        await using (var view = await database.OpenViewAsync(1, null, Cancellation))
            Assert.Equal(string.Join(':', (await source.EndAsync())[..2]), $"{view.Position}");
        Assert.NotEqual(locks, await LocksAsync());

        async Task<string?> LocksAsync() => (await source.SqlAsync("SHOW GLOBAL STATUS LIKE 'Com_lock_tables'"))[0][1];
    }

    /// <summary>A session that owns an anonymous transaction looks like a commit that never ends.</summary>
    [Fact]
    public async Task WithoutLockTablesTheServerIsFlushedUnlessASlowStatementRuns()
    {
        const string Slow = "FROM information_schema.PROCESSLIST WHERE INFO LIKE 'SELECT GET_LOCK%'";
        Assert.SkipWhen(HasGtids, "GTIDs show which commits are visible");
        _servers.Require();
        await using var server =
            await PrivateMySql.StartAsync(_product, "--log-bin=binlog", "--server-id=1", "--performance-schema=ON");
        await using var source = await MySqlTestSource.CreateAsync(server);
        await using var rig = Connector(source, await source.PlainUserAsync());
        await using var owner = await source.SessionAsync(Simple, "INSERT t VALUES (1, 'v')",
            $"DO GET_LOCK('{source.Database}', 0)", "SET gtid_next = 'ANONYMOUS'");
        var report = source.SqlAsync($"SELECT GET_LOCK('{source.Database}', 600) FROM t");
        await Poll.Until(async () => await source.SqlAsync($"SELECT 1 {Slow}") is not [], () => "no slow statement");
        await using var database = await OpenAsync(source, rig);
        var flushes = await FlushesAsync();

        await Assert.ThrowsAnyAsync<TimeoutException>(() => database.OpenViewAsync(1, null, Cancellation));
        Assert.Equal(flushes, await FlushesAsync());
        await owner.QueryAsync("DO RELEASE_ALL_LOCKS()", Cancellation);
        await report;

        await using var view = await database.OpenViewAsync(1, null, Cancellation);
        Assert.Equal(string.Join(':', (await source.EndAsync())[..2]), $"{view.Position}");
        Assert.NotEqual(flushes, await FlushesAsync());

        async Task<string?> FlushesAsync() => (await source.SqlAsync("SHOW GLOBAL STATUS LIKE 'Com_flush'"))[0][1];
    }

    /// <summary>The server ends a deadlock between LOCK TABLES and a transaction by failing the transaction.</summary>
    [Theory]
    [InlineData("a", "b")]
    [InlineData("b", "a")]
    public async Task TheLockGivesWayToATransactionOfSeveralTables(string first, string second)
    {
        Assert.SkipWhen(HasGtids, "the server must start without GTIDs, for a commit that never ends");
        await using var source = await DatabaseAsync("CREATE TABLE a (id int PRIMARY KEY)",
            "CREATE TABLE b (id int PRIMARY KEY, a int, FOREIGN KEY (a) REFERENCES a (id))");
        await using var rig = Connector(source, await source.PlainUserAsync());
        await source.SqlAsync($"GRANT LOCK TABLES ON *.* TO {source.Database}");
        await using var owner = await source.SessionAsync("SET gtid_next = 'ANONYMOUS'");
        await using var application = await source.SessionAsync(
            "SET lock_wait_timeout = 4", "BEGIN", $"INSERT {first} (id) VALUES (1)");
        await using var database = await OpenAsync(source, rig);

        var opening = database.OpenViewAsync(1, null, Cancellation);
        await Poll.Often(async () => await source.SqlAsync("SELECT 1 FROM information_schema.PROCESSLIST "
            + "WHERE INFO LIKE 'LOCK TABLES%' AND STATE LIKE 'Waiting%'") is not [], () => "no lock waits");
        await application.QueryAsync($"INSERT {second} (id) VALUES (1)", Cancellation);
        await application.QueryAsync("COMMIT", Cancellation);

        await using var view = await opening;
        Assert.Equal(string.Join(':', (await source.EndAsync())[..2]), $"{view.Position}");
    }

    /// <summary>A session that owns a GTID looks like a commit in progress, so the start needs a lock.</summary>
    [Fact]
    public async Task PipelineLocksOnlyTablesWithoutAKey()
    {
        Assert.SkipUnless(HasGtids && _product == "mysql", "only MySQL with GTIDs starts during such a commit");
        await using var source = await DatabaseAsync(Simple, "CREATE TABLE u (n int)");
        await using var rig = Connector(
            source, [.. await source.PlainUserAsync(), "journal.topic=journal", "journal.secret=secret"]);
        await source.SqlAsync($"GRANT LOCK TABLES ON *.* TO {source.Database}");
        await using var owner = await source.SessionAsync($"SET gtid_next = '{Guid.NewGuid()}:1'");
        await using var application = await source.SessionAsync("BEGIN", "INSERT t VALUES (1, 'open')");
        var unlocks = await UnlocksAsync();

        await using (var database = await OpenAsync(source, rig))
        await using (var view = await database.OpenViewAsync(1, null, Cancellation))
            Assert.Equal(string.Join(':', (await source.EndAsync())[..2]), $"{view.Position}");
        Assert.Equal(unlocks + 1, await UnlocksAsync());

        async Task<long> UnlocksAsync() =>
            long.Parse((await source.SqlAsync("SHOW GLOBAL STATUS LIKE 'Com_unlock_tables'"))[0][1]!, null);
    }

    /// <summary>eventuate-cdc#115: a change arrived from the binlog before a query could see it.</summary>
    [Fact]
    public async Task ChunkWaitsForACommitThatIsPublishedButNotVisible()
    {
        await using var source = await DatabaseAsync(Simple, "INSERT t VALUES (1, 'old')");
        await using var rig = Connector(source, "snapshot.mode=no_data");
        await rig.StartAsync();
        var setting = $"SET GLOBAL rpl_semi_sync_{(source.IsMariaDb ? "master" : "source")}";
        await source.SqlAsync(source.IsMariaDb ? $"{setting}_wait_point = AFTER_SYNC"
            : "INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'",
            $"{setting}_timeout = 600000", $"{setting}_enabled = 1");
        var update = source.SqlAsync("UPDATE t SET v = 'new'");
        try
        {
            await rig.RecordsAsync(rig.TopicOf("t"), 1);
            Assert.Equal("old", await source.ScalarAsync("SELECT v FROM t"));
            var before = await QuestionsAsync();
            Assert.Null(await rig.AskAsync("execute-snapshot", "t"));
            await Poll.Until(async () => await QuestionsAsync() > before + 200, () => "no queries");
        }
        finally
        {
            await source.SqlAsync($"{setting}_enabled = 0");
            await update;
        }

        Assert.Equal(["u id=1 v=new", "r id=1 v=new"], await ChangesAsync(rig, "t", 2));

        async Task<long> QuestionsAsync() =>
            long.Parse((await source.SqlAsync("SHOW GLOBAL STATUS LIKE 'Questions'"))[0][1]!, null);
    }

    [Fact]
    public async Task SnapshotHonoursColumnGrantsAndOverrides()
    {
        await using var source = await DatabaseAsync(
            "CREATE TABLE t (id int PRIMARY KEY, secret text, v text)", "INSERT t VALUES (1, 'hidden', 'one')",
            "CREATE TABLE u (id int PRIMARY KEY, a int, b int)", "INSERT u VALUES (1, 1, 1), (2, 2, 2)");
        var user = source.Database;
        await source.SqlAsync($"CREATE USER {user}", $"GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {user}",
            $"GRANT SELECT (id, v) ON t TO {user}", $"GRANT SELECT ON u TO {user}");
        await using var rig = Connector(source, $"database.user={user}", $"column.exclude.list={user}.t.secret",
            $"snapshot.select.statement.overrides={user}.u",
            $"snapshot.select.statement.overrides.{user}.u=SELECT b, id FROM {user}.u WHERE a > 1");
        var finding = Assert.Single(await rig.PreflightAsync(), found => found.Severity == Severity.Error);
        await source.SqlAsync(finding.Cure);
        await rig.StartAsync();
        await source.SqlAsync("INSERT t VALUES (2, 'hidden', 'two')");

        Assert.Equal(["r id=1 v=one", "c id=2 v=two"], await ChangesAsync(rig, "t", 2));
        Assert.Equal(["r id=2 a= b=2"], await ChangesAsync(rig, "u", 1));
    }

    [Fact]
    public async Task TableWithoutAKeyIsReadOnRequestAndABadFilterOnlyFailsItsSnapshot()
    {
        await using var source = await DatabaseAsync("CREATE TABLE t (v int)", "INSERT t VALUES (1), (2), (2)");
        await using var rig = Connector(source, "snapshot.mode=no_data");
        await rig.StartAsync();

        await RequestAsync("missing > 1");
        await rig.UntilAsync(() => rig.Status.Findings.Any(found => found.Name == "snapshot_failed"));
        await RequestAsync("v > 1");
        await rig.UntilAsync(() => rig.Log.Any(line => line.EndsWith("SUCCEEDED, 2 rows", StringComparison.Ordinal)));
        await source.SqlAsync("INSERT t VALUES (3)");

        Assert.Equal(["r v=2", "r v=2", "c v=3"], await ChangesAsync(rig, "t", 3));

        async Task RequestAsync(string filter) => Assert.Null(await rig.AskAsync(Signal.Parse($$$"""
            {"type": "execute-snapshot", "data": {"data-collections": ["{{{source.FullName("t")}}}"],
             "additional-conditions": [{"data-collection": ".*", "filter": "{{{filter}}}"}]}}
            """)!));
    }

    [Fact]
    public async Task PreflightNamesEachProblemWithAStatementThatFixesIt()
    {
        await using var source = await DatabaseAsync(Simple,
            "CREATE TABLE child (id bigint PRIMARY KEY, FOREIGN KEY (id) REFERENCES t (id) ON DELETE CASCADE)");
        await source.SqlAsync($"CREATE USER {source.Database}", "SET GLOBAL binlog_format = MIXED",
            "SET GLOBAL binlog_row_image = NOBLOB");
        await using var rig = Connector(source, $"database.user={source.Database}");
        var errors = (await rig.PreflightAsync()).Where(found => found.Severity == Severity.Error).ToList();
        foreach (var error in errors)
            await source.SqlAsync(error.Cure);

        Assert.Equal(
            ["binlog_format", "binlog_row_image", "replication_client", "replication_slave", "select_privilege"],
            errors.Select(error => error.Name));
        var after = await rig.PreflightAsync();
        Assert.All(after, found => Assert.Equal(Severity.Hint, found.Severity));
        Assert.Contains(after, found => found.Name == "foreign_key_cascade");
        rig.Set("database.password=wrong");
        Assert.Contains("database.password", (await FailureAsync(rig)).Remedy, StringComparison.Ordinal);
    }

    private static Task<ISourceDatabase> OpenAsync(TestSource source, SourceRig rig)
    {
        var kind = new MySqlKind("MySQL", rig.Properties["connector.class"]);
        return kind.OpenAsync(kind.ContextOf(source.Plugin.Validate(rig.Properties)), Cancellation);
    }
}
