using System.Text;
using Millrace.Configuration;
using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Connect.Postgres;
using Millrace.Integration.Connect;
using Millrace.Integration.Upgrade.Recorded;
using Millrace.Shared;

namespace Millrace.Integration.Capture;

/// <summary>A view of PostgreSQL never returns rows that its snapshot does not have. Its user only reads.</summary>
public sealed class PostgresViewTests : IAsyncLifetime
{
    private const string Tables = """
        DROP SCHEMA public CASCADE; CREATE SCHEMA public; GRANT USAGE ON SCHEMA public TO reader;
        CREATE TABLE t (id int PRIMARY KEY, a text, b text) PARTITION BY RANGE (id);
        CREATE TABLE low PARTITION OF t FOR VALUES FROM (0) TO (10);
        CREATE TABLE other (LIKE t INCLUDING ALL);
        INSERT INTO t VALUES (1, 'a', 'b'); INSERT INTO other VALUES (11, 'c', 'd');
        GRANT SELECT ON t, other TO reader;
        """;

    private const string Policy = "ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t USING ";

    private PrivatePostgres _postgres = null!;
    private ICopySource _source = null!;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        PrivatePostgres.Require();
        _postgres = await PrivatePostgres.StartAsync("max_replication_slots=1");
        await SqlAsync($"CREATE ROLE reader LOGIN REPLICATION; {Tables}");
        var properties = ConnectorUnderTest.Properties(_postgres, "postgres", "view");
        properties["name"] = properties["topic.prefix"] = "view";
        properties["database.user"] = "reader";
        properties["publish.via.partition.root"] = "true";
        _source = new PostgresKind().NewCopySource(PostgresConfig.Of(properties), _ => { });
    }

    public ValueTask DisposeAsync() => _postgres?.DisposeAsync() ?? default;

    [Fact]
    public async Task DdlAfterTheSnapshotIsNoticed()
    {
        string[] harmful =
        [
            "TRUNCATE t", "ALTER TABLE t ALTER a TYPE varchar USING b", "DROP TABLE low",
            "ALTER TABLE t DETACH PARTITION low", "ALTER TABLE t ATTACH PARTITION other DEFAULT",
            "ALTER TABLE t RENAME a TO c; ALTER TABLE t RENAME b TO a; ALTER TABLE t RENAME c TO b",
            "ALTER TABLE t RENAME TO old; ALTER TABLE other RENAME TO t",
            "DROP TABLE t; CREATE TABLE t (LIKE other); GRANT SELECT ON t TO reader",
            "ALTER POLICY p ON t USING (id > 1)",
        ];
        foreach (var ddl in harmful)
        {
            await SqlAsync($"{Tables} {Policy} (true)");
            await using var view = await _source.OpenViewAsync(1, Cancellation);
            Assert.Equal("1\ta\n", await CopyAsync(view));
            await SqlAsync("UPDATE t SET a = 'x'; ALTER TABLE t ADD z int; ALTER TABLE other ADD z int; "
                + "CREATE TABLE high PARTITION OF t FOR VALUES FROM (20) TO (30); INSERT INTO t VALUES (21)");
            Assert.Equal("a", Assert.Single(await view.QueryAsync("", "SELECT a FROM t", Cancellation))[0]);

            await SqlAsync(ddl);

            Assert.True(await Record.ExceptionAsync(() => CopyAsync(view)) is IOException, ddl);
            await Assert.ThrowsAsync<IOException>(() => view.QueryAsync("", "SELECT count(a) FROM t", Cancellation));
        }
        await Assert.ThrowsAsync<ConnectorException>(async () =>
        {
            await using var hidden = await _source.OpenViewAsync(1, Cancellation);
            await CopyAsync(hidden);
        });
    }

    [Fact]
    public async Task ItsWaitsHaveReasonsAndItYieldsToAMigration()
    {
        await using var writer = await _postgres.HoldAsync("postgres", "BEGIN; INSERT INTO t VALUES (2)");
        var opening = _source.OpenViewAsync(1, Cancellation);
        await UntilActivityAsync($"(process {writer.ProcessID}, user postgres)");
        await writer.CloseAsync();
        await using var view = await opening;
        Assert.Equal(0, await _postgres.ScalarAsync<long>("postgres", "SELECT count(*) FROM pg_replication_slots"));
        Assert.Null(await _source.ActivityAsync(Cancellation));

        var endless = view.QueryAsync("", "SELECT pg_sleep(600) FROM t", Cancellation);
        await Poll.Until(() => _postgres.ScalarAsync<bool>("postgres",
            "SELECT EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'PgSleep')"), () => $"{endless.Exception}");
        await UntilActivityAsync("runs a query");
        await SqlAsync("ALTER TABLE t ADD z int");

        Assert.Contains("waited for its lock on t", (await Assert.ThrowsAsync<IOException>(() => endless)).Message);
    }

    /// <summary>The rows do not fit in the sockets' buffers, so the server is still sending them.</summary>
    [Theory]
    [InlineData("ADD z int DEFAULT 1", true)]
    [InlineData("ALTER a TYPE varchar(1) USING 'y'", false)]
    public async Task AReadGivesWayToAMigrationAndContinuesIfItsRowsRemain(string change, bool continues)
    {
        await SqlAsync("CREATE TABLE big AS SELECT id, repeat('x', 999) AS a FROM generate_series(1, 20000) id; "
            + "GRANT SELECT ON big TO reader");
        await using var view = (IRawCopyView)await _source.OpenViewAsync(1, Cancellation);
        var table = view.Tables.Single(it => it.Names.Name == "big");
        var ids = new List<string>();

        var error = await Record.ExceptionAsync(async () =>
        {
            await foreach (var block in view.CopyAsync(table, ["id", "a"], null, Cancellation))
            {
                if (ids.Count == 0)
                    await SqlAsync($"SET lock_timeout = '1s'; ALTER TABLE big {change}; DELETE FROM big");
                ids.AddRange(Encoding.UTF8.GetString(block.Span).TrimEnd().Split('\n').Select(it => it.Split('\t')[0]));
            }
        });

        Assert.True(continues ? error is null : error is IOException, $"{error}");
        Assert.Equal(Enumerable.Range(1, continues ? 20_000 : ids.Count).Select(id => $"{id}"), ids);
    }

    [Fact]
    public async Task WithoutAFreeSlotItWaitsForRunningTransactionsToo()
    {
        await SqlAsync("SELECT pg_create_physical_replication_slot('other')");
        await using var writer = await _postgres.HoldAsync("postgres", "BEGIN; INSERT INTO t VALUES (2)");
        var opening = _source.OpenViewAsync(1, Cancellation);
        await UntilActivityAsync($"(process {writer.ProcessID})");
        await writer.CloseAsync();
        await using var view = await opening;
        await SqlAsync("DELETE FROM t");

        Assert.Equal("1\ta\n", await CopyAsync(view));
        Assert.Null(await _source.ActivityAsync(Cancellation));
    }

    [Fact]
    public async Task AFrozenViewLeavesNoSessionAlthoughThePasswordInItsFileHasChanged()
    {
        await using var proxy = new RecordedPort(FreePort.Next());
        await proxy.ForwardAsync(_postgres.Port);
        var secret = Path.Combine(_postgres.SocketDirectory, "secret");
        await SetPasswordAsync("first");
        await _postgres.RequirePasswordAsync("reader", "scram-sha-256");
        await File.WriteAllLinesAsync($"{secret}.properties", [
            "name=view", "topic.prefix=view", "database.hostname=127.0.0.1", $"database.port={proxy.Number}",
            "database.dbname=postgres", "database.user=reader", $"database.password=${{file:{secret}}}",
        ], Cancellation);
        var config = new GivenProperties().WithConnectorFile($"{secret}.properties").Check(PostgresConfig.Of);
        _source = new PostgresKind().NewCopySource(config, _ => { });

        await using (var view = await _source.OpenViewAsync(1, Cancellation))
        {
            using var stop = new CancellationTokenSource();
            var endless = view.QueryAsync("", "SELECT pg_sleep(600) FROM t", stop.Token);
            await UntilActivityAsync("runs a query");
            proxy.Freeze();
            await SetPasswordAsync("second");
            await stop.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => endless);
        }

        await Poll.Until(() => _postgres.ScalarAsync<bool>("postgres",
            "SELECT count(*) = 0 FROM pg_stat_activity WHERE application_name ~ 'copy'"), () => "sessions are left");

        Task SetPasswordAsync(string password) => Task.WhenAll(
            SqlAsync($"ALTER ROLE reader PASSWORD '{password}'"),
            File.WriteAllTextAsync(secret, password, Cancellation));
    }

    private static async Task<string> CopyAsync(ISourceSnapshot view)
    {
        var table = view.Tables.Single(it => it.Names.Name == "t");
        var text = new StringBuilder();
        await foreach (var block in ((IRawCopyView)view).CopyAsync(table, ["id", "a"], null, Cancellation))
            text.Append(Encoding.UTF8.GetString(block.Span));
        return text.ToString();
    }

    private Task UntilActivityAsync(string part)
    {
        var activity = "";
        return Poll.Until(
            async () => (activity = $"{await _source.ActivityAsync(Cancellation)}").Contains(part), () => activity);
    }

    private Task SqlAsync(string sql) => _postgres.SqlAsync("postgres", sql);
}
