using System.Globalization;
using System.Text.Json.Nodes;
using Millrace.Connect.MySql.Sessions.Io;
using Millrace.Connect.Runtime;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Shared;

namespace Millrace.Integration.MySql.Connector;

public abstract partial class BinlogContract
{
    /// <summary>debezium#131: a position inside a transaction counts the events and rows to skip.</summary>
    [Fact]
    public async Task TakesOverInsideATransactionAndStopsAtUnknownColumns()
    {
        await using var source = await DatabaseAsync(Simple, "CREATE TABLE u (id int PRIMARY KEY, a int)");
        await using var rig = Connector(source);
        var (end, gtids) = (await source.EndAsync(), await GtidsAsync(source));
        await source.SqlAsync("BEGIN", "INSERT t VALUES (1, 'done')", "INSERT t VALUES (2, 'done'), (3, 'new')",
            "INSERT t VALUES (4, 'new')", "COMMIT");
        var begin = (await source.SqlAsync($"SHOW BINLOG EVENTS IN '{end[0]}' FROM {end[1]}"))
            .First(row => row[5]!.StartsWith("BEGIN", StringComparison.Ordinal));
        var offset = new JsonObject
        {
            ["file"] = end[0],
            ["pos"] = long.Parse(begin[1]!, CultureInfo.InvariantCulture),
            ["gtids"] = HasGtids ? gtids : null,
            ["event"] = 4,
            ["row"] = 1,
            ["server_id"] = 1,
        };
        await source.Plugin.AlterOffsetsAsync(source.Plugin.Validate(rig.Properties), _servers.Bootstrap,
            [new ConnectorOffset(new JsonObject { ["server"] = rig.Name }, offset)], Cancellation);
        await source.SqlAsync("SET GLOBAL binlog_row_metadata = FULL", "INSERT u VALUES (1, 1)",
            "SET GLOBAL binlog_row_metadata = DEFAULT", "ALTER TABLE u CHANGE a b int");
        await rig.StartAsync();
        Assert.Equal(["c id=3 v=new", "c id=4 v=new"], await ChangesAsync(rig, "t", 2));
        Assert.Equal(["c id=1 a=1"], await ChangesAsync(rig, "u", 1));
        await rig.StopAsync();

        await source.SqlAsync("INSERT u VALUES (2, 2)", "ALTER TABLE u CHANGE b c int");
        var failure = await FailureAsync(rig);
        Assert.Matches($"columns that {source.Database}.u had at binlog.* later DDL changes it at", failure.Problem);
    }

    /// <summary>flink-cdc#1947: a quiet connector kept an old position, whose file was then purged.</summary>
    [Fact]
    public async Task PositionFollowsTheBinlogWhileNothingIsCaptured()
    {
        await using var source = await DatabaseAsync(Simple, "CREATE TABLE other (id int)");
        await using var rig = Connector(source, $"table.include.list={source.FullName("t")}");
        await rig.StartAsync();
        await source.SqlAsync("INSERT other VALUES (1)");
        await source.LoseLogAsync(rig.Name);
        var file = (await source.EndAsync())[0];
        await Poll.Until(async () => await source.Plugin.OffsetsAsync(
                source.Plugin.Validate(rig.Properties), _servers.Bootstrap, Cancellation) is [var stored]
            && $"{stored.Offset!["file"]}" == file, () => $"the position is not in {file}");
        await rig.StopAsync();
        await source.SqlAsync("INSERT t VALUES (1, 'one')");
        await rig.StartAsync();

        Assert.Equal(["c id=1 v=one"], await ChangesAsync(rig, "t", 1));
    }

    /// <summary>
    /// A new binlog file gets its session's time, so each history has the same file, time and GTIDs. The read
    /// transaction's place has one of the same length in the first, and is inside an event in the others.
    /// </summary>
    [Fact]
    public async Task HistoryThatIsReplacedWithinOneSecondIsAGap()
    {
        await using var source = await DatabaseAsync(Simple);
        await using var rig = Connector(source, await source.PlainUserAsync());
        var time = $"SET timestamp = {DateTimeOffset.UtcNow.ToUnixTimeSeconds()}";
        await BeginHistoryAsync("one");
        await rig.StartAsync();
        await source.SqlAsync(time, "INSERT t VALUES (2, 'lost')");
        await rig.RecordsAsync(rig.TopicOf("t"), 2);
        await rig.StopAsync();
        Assert.Null(await rig.FindRewindAsync());

        foreach (var length in new[] { 3, 1, 4, 9, 30, 90 })
        {
            await BeginHistoryAsync(new string('x', length));
            await source.SqlAsync(time, "INSERT t VALUES (2, 'else')", "INSERT t VALUES (3, 'more')");
            Assert.Contains("is not the one that was read", await rig.FindRewindAsync(), StringComparison.Ordinal);
        }
        Assert.Contains("gap.policy=resync", (await FailureAsync(rig)).Remedy, StringComparison.Ordinal);
        rig.Set("gap.policy=resync");
        await rig.StartAsync();
        await rig.VerifiedAsync();
        await rig.AssertFoldsToTableAsync("t");

        Task BeginHistoryAsync(string value) => source.SqlAsync(time, "DELETE FROM t",
            source.IsMariaDb ? "RESET MASTER" : "RESET BINARY LOGS AND GTIDS", $"INSERT t VALUES (1, '{value}')");
    }

    /// <summary>The server keeps a stream open if a reset replaces its file by one of the same name.</summary>
    [Fact]
    public async Task ResetOfTheFirstBinlogStopsARunningConnector()
    {
        await using var source = await DatabaseAsync(Simple);
        await using var rig = Connector(source, await source.PlainUserAsync());
        var reset = source.IsMariaDb ? "RESET MASTER" : "RESET BINARY LOGS AND GTIDS";
        await source.SqlAsync(reset);
        await rig.StartAsync();
        await source.SqlAsync([.. Enumerable.Range(1, 5).Select(id => $"INSERT t VALUES ({id}, 'read')")]);
        await rig.RecordsAsync(rig.TopicOf("t"), 5);

        await source.SqlAsync(reset, "DELETE FROM t WHERE id = 1");

        Assert.Contains("gap.policy=resync", (await FailureAsync(rig, starts: false)).Remedy, StringComparison.Ordinal);
        rig.Set("gap.policy=resync");
        await rig.StartAsync();
        await rig.VerifiedAsync();
        await rig.AssertFoldsToTableAsync("t");
    }

    /// <summary>flink-cdc#4072: a set such as 1-7:9-10 was resumed as 1-10, which lost a transaction.</summary>
    [Fact]
    public async Task GtidsOutOfOrderOrOfANewSourceAreNotLost()
    {
        await using var source = await DatabaseAsync(Simple);
        await using var rig = Connector(source);
        var uuid = Guid.NewGuid();
        await rig.StartAsync();
        foreach (var (count, number) in new[] { 1, 3, 2 }.Index())
        {
            await source.SqlAsync(source.IsMariaDb ? $"SET gtid_domain_id = {number}"
                : HasGtids ? $"SET gtid_next = '{uuid}:{number}'" : "DO 0", $"INSERT t VALUES ({number}, 'v')");
            if (count > 0)
                await rig.StartAsync();
            await rig.RecordsAsync(rig.TopicOf("t"), count + 1);
            await rig.StopAsync();
        }

        await rig.StartAsync();
        await source.SqlAsync("INSERT t VALUES (4, 'v')");
        Assert.Equal(["c id=1 v=v", "c id=3 v=v", "c id=2 v=v", "c id=4 v=v"], await ChangesAsync(rig, "t", 4));
    }

    [Fact]
    public async Task RowsOfAnExcludedGtidSourceAreSkippedButNotItsDdl()
    {
        await using var source = await DatabaseAsync(Simple);
        var uuid = Guid.NewGuid();
        await using var rig = Connector(source, $"gtid.source.excludes={uuid},9-.*");
        await rig.StartAsync();
        await source.SqlAsync(From(1), "ALTER TABLE t CHANGE v w varchar(100)", From(2), "INSERT t VALUES (1, 'a')");
        await source.SqlAsync("INSERT t VALUES (2, 'b')", "ALTER TABLE t CHANGE w x varchar(100)");

        string[] all = ["c id=1 w=a", "c id=2 w=b"];
        Assert.Equal(HasGtids ? all[1..] : all, await ChangesAsync(rig, "t", HasGtids ? 1 : 2));

        string From(int number) =>
            source.IsMariaDb ? "SET gtid_domain_id = 9" : HasGtids ? $"SET gtid_next = '{uuid}:{number}'" : "DO 0";
    }

    /// <summary>
    /// flink-cdc#200: the position was looked up by its file on the new primary. SYNCLE#75: without GTIDs, it was used
    /// there unchecked.
    /// </summary>
    [Fact]
    public async Task FailoverContinuesByGtidsAndReportsLostTransactions()
    {
        _servers.Require();
        await using var primary = await PrivateMySql.StartWithBinlogAsync(_product, _settings);
        await using var replica = await PrivateMySql.StartWithBinlogAsync(
            _product, [.. _settings, "--server-id=2", "--log-slave-updates"]);
        await using var source = await ReplicateAsync(primary, replica);
        await using var promoted = new MySqlTestSource(replica) { Database = source.Database };
        await using var rig = Connector(source, $"database.hostname=127.0.0.1,127.0.0.1:{replica.Port}");
        await using var ahead = Connector(source, $"database.hostname=127.0.0.1,127.0.0.1:{replica.Port}");
        await source.SqlAsync(Simple, "INSERT t VALUES (1, 'snapshot')");
        await rig.StartAsync();
        await source.SqlAsync("INSERT t VALUES (2, 'primary')");
        await rig.RecordsAsync(rig.TopicOf("t"), 2);
        await rig.StopAsync();
        await source.SqlAsync("ALTER TABLE t ADD extra int FIRST", "INSERT t VALUES (0, 3, 'unread')");
        await Poll.Until(async () => await Record.ExceptionAsync(async () =>
            Assert.Equal(3, (await promoted.RowsAsync("t")).Count)) is null, () => "the replica lags");
        await promoted.SqlAsync("STOP REPLICA", "SET GLOBAL read_only = 0", "FLUSH BINARY LOGS");
        await source.SqlAsync("INSERT t VALUES (0, 4, 'lost')");
        await ahead.StartAsync();
        await ahead.RecordsAsync(ahead.TopicOf("t"), 4);
        await primary.KillAsync();

        Assert.Contains(HasGtids ? "which the server lacks" : "without GTIDs",
            (await FailureAsync(ahead, starts: false)).Problem, StringComparison.Ordinal);
        if (!HasGtids)
            return;
        await promoted.SqlAsync("INSERT t VALUES (0, 5, 'promoted')");
        await rig.StartAsync();
        Assert.Equal(["r id=1 v=snapshot", "c id=2 v=primary", "c extra=0 id=3 v=unread", "c extra=0 id=5 v=promoted"],
            await ChangesAsync(rig, "t", 4));
        Assert.Null(await rig.AskAsync("execute-snapshot", "t"));
        await rig.VerifiedAsync();
    }

    /// <summary>The table is altered after each start, so only the DDL before it gives its columns.</summary>
    [Fact]
    public async Task FirstStartMayBeTheBinlogsBeginningOrATime()
    {
        await using var source = await DatabaseAsync();
        await source.LoseLogAsync("");
        var time = DateTimeOffset.UtcNow;
        await source.SqlAsync(Simple, "INSERT t VALUES (1, 'before')", "ALTER TABLE t ADD a int FIRST");
        var last = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        await Poll.Until(() => (time = DateTimeOffset.UtcNow).ToUnixTimeSeconds() > last, () => "the clock stands");
        await source.SqlAsync("INSERT t VALUES (7, 2, 'after')", "ALTER TABLE t DROP a");
        await using var whole = Connector(source, "snapshot.mode=never");
        await using var timed =
            Connector(source, "snapshot.mode=no_data", "binlog.start.time=2001-01-01T00:00:00+02:00");
        Assert.Contains("is before the binlog", (await FailureAsync(timed)).Problem, StringComparison.Ordinal);
        timed.Set($"binlog.start.time={time:yyyy-MM-dd'T'HH:mm:ss.ffffff}Z");
        await Task.WhenAll(whole.StartAsync(), timed.StartAsync());
        await timed.RecordsAsync(timed.TopicOf("t"), 1);
        await timed.StopAsync();
        await source.SqlAsync("INSERT t VALUES (3, 'new')");
        await timed.StartAsync();

        string[] all = ["c id=1 v=before", "c a=7 id=2 v=after", "c id=3 v=new"];
        Assert.Equal(all, await ChangesAsync(whole, "t", 3));
        Assert.Equal(all[1..], await ChangesAsync(timed, "t", 2));
        var stored = await source.Plugin.OffsetsAsync(
            source.Plugin.Validate(whole.Properties), _servers.Bootstrap, Cancellation);
        Assert.Equal(HasGtids, stored[0].Offset!["gtids"] is not null);
    }

    [Fact]
    public async Task GtidModeThatChangesDuringAStopIsAGap()
    {
        Assert.SkipWhen(HasGtids, "the server must start without GTIDs");
        _servers.Require();
        await using var server = await PrivateMySql.StartWithBinlogAsync(_product, _settings);
        await using var source = await MySqlTestSource.CreateAsync(server);
        await source.SqlAsync(
            "CREATE TABLE IF NOT EXISTS t (id bigint PRIMARY KEY, v text)", "INSERT t VALUES (1, 'a')",
            "ALTER TABLE t ADD n int", "SET GLOBAL enforce_gtid_consistency = ON");
        await using var rig = Connector(source, "snapshot.mode=never");
        await rig.StartAsync();
        Assert.Equal(["c id=1 v=a"], await ChangesAsync(rig, "t", 1));
        foreach (var modes in new[] { "OFF_PERMISSIVE ON_PERMISSIVE ON", "ON_PERMISSIVE OFF_PERMISSIVE OFF" })
        {
            await rig.StopAsync();
            await source.SqlAsync(
                ["UPDATE t SET id = id + 1", .. modes.Split(' ').Select(mode => $"SET GLOBAL gtid_mode = {mode}")]);
            rig.Set("gap.policy=fail");
            Assert.Contains(await rig.PreflightAsync(), found => found.Name == "gtid_mode_changed");
            Assert.Contains("gap.policy=resync", (await FailureAsync(rig)).Remedy, StringComparison.Ordinal);
            rig.Set("gap.policy=resync");
            await rig.StartAsync();
            await rig.VerifiedAsync();
            await rig.AssertFoldsToTableAsync("t");
        }
    }

    /// <summary>eventuate-local#33: two readers with one ID kept ending each other's stream.</summary>
    [Fact]
    public async Task SharedServerIdIsNamed()
    {
        await using var source = await DatabaseAsync(Simple);
        await using var first = Connector(source, "database.server.id=77");
        await using var second = Connector(source, "database.server.id=77");
        await first.StartAsync();
        await second.StartAsync();

        Assert.Contains("database.server.id", (await FailureAsync(first, starts: false)).Remedy);
    }

    private static Task<string> GtidsAsync(MySqlTestSource source) =>
        source.ScalarAsync(source.IsMariaDb ? "SELECT @@gtid_binlog_pos" : "SELECT @@GLOBAL.gtid_executed");

    /// <summary>Both servers are copies of one directory, so the replica needs an identity of its own.</summary>
    private async Task<MySqlTestSource> ReplicateAsync(PrivateMySql primary, PrivateMySql replica)
    {
        if (_product == "mysql")
        {
            await replica.KillAsync();
            File.Delete(Path.Combine(replica.Data, "auto.cnf"));
            await replica.BootAsync();
        }
        await using var session = await ServerConnection.OpenAsync(replica.Endpoint, Cancellation);
        string[] statements = _product == "mysql"
            ?
            [
                "DROP DATABASE shop", "RESET BINARY LOGS AND GTIDS", "CHANGE REPLICATION SOURCE TO SOURCE_HOST = "
                + $"'127.0.0.1', SOURCE_PORT = {primary.Port}, SOURCE_USER = 'root', GET_SOURCE_PUBLIC_KEY = 1, "
                + $"SOURCE_AUTO_POSITION = {(HasGtids ? 1 : 0)}",
            ]
            :
            [
                "DROP DATABASE shop", "RESET MASTER", "CHANGE MASTER TO MASTER_HOST = '127.0.0.1', "
                + $"MASTER_PORT = {primary.Port}, MASTER_USER = 'root', MASTER_USE_GTID = slave_pos",
            ];
        foreach (var sql in statements.Concat(["SET GLOBAL read_only = 1", "START REPLICA"]))
            await session.QueryAsync(sql, Cancellation);
        return await MySqlTestSource.CreateAsync(primary);
    }
}
