using Millrace.Integration.Connect;
using Millrace.Integration.Life.Databases;
using Millrace.Integration.Life.Stores;
using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>Soft deletes and histories, as the target's own client reads them.</summary>
public sealed class StoreModeTests(Servers servers)
{
    private const string Typed = "price, wide, ratio, born, seen, paid, tags, doc, bin, state, body";

    private const string Schema = """
        CREATE TYPE state AS ENUM ('new', 'done');
        CREATE TABLE t (id int PRIMARY KEY, note text NOT NULL UNIQUE, gone int, price numeric(9, 2) DEFAULT -1.5,
            wide numeric DEFAULT 1.23, ratio float8 DEFAULT 0.1, born date DEFAULT '1969-07-20',
            seen timestamptz DEFAULT '2020-01-02 03:04:05.678901+02', paid bool DEFAULT true,
            tags int[] DEFAULT '{1,NULL}', doc jsonb DEFAULT '{"a": 1}', bin bytea DEFAULT '\x00ff',
            state state DEFAULT 'new', body text DEFAULT repeat('x', 9000));
        ALTER TABLE t ALTER body SET STORAGE EXTERNAL;
        CREATE TABLE s (id int PRIMARY KEY, note text);
        CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES s);
        INSERT INTO t VALUES (1, 'a', 5), (2, 'b', 6);
        INSERT INTO s VALUES (1, 'a'), (2, 'b')
        """;

    private readonly string _name = "m" + Guid.NewGuid().ToString("N")[..8];

    private string Copy => $"{_name}_copy";

    [Fact]
    public async Task PostgresKeepsVersionsThroughMigrationsAndRepairs()
    {
        await CreateAsync();
        await using var server = await MillraceServer.Start();
        await RunAsync(server, UrlOf(Copy), final: "", sql =>
            servers.Postgres.ScalarAsync<string>(Copy, $@"SELECT string_agg(line::text, E'\n') FROM ({sql}) q (line)"));

        await servers.Postgres.SqlAsync(Copy, "UPDATE s SET _deleted = NOT _deleted");
        Assert.Contains("is not in the source", await server.RunAsync(1, "pipeline", "verify", _name));
        await server.RunAsync(0, "pipeline", "verify", _name, "--repair");

        Assert.Contains("keeps its mode", await server.RunAsync(2, "pipeline", "alter", _name, "--mode", "t="));
        Assert.Contains("as a mirror", await server.RunAsync(2, "pipeline", "alter", _name, "--mode", "child=history"));
        await server.RunAsync(0, "pipeline", "delete", _name);
    }

    [Fact]
    public async Task ClickHouseKeepsVersionsThroughMigrationsAndRepairs()
    {
        await CreateAsync();
        await using var target = await StoreTarget.StartAsync(new ClickHouseTarget());
        await using var server = await MillraceServer.Start();
        await RunAsync(server, target.UrlOf(), "FINAL", sql => target.QueryAsync(sql));
        await server.RunAsync(0, "pipeline", "delete", _name);
    }

    [Fact]
    public async Task ClickHouseKeepsVersionsThroughTheFixesOfItsStops()
    {
        await CreateAsync();
        await using var target = await StoreTarget.StartAsync(new ClickHouseTarget());
        await using var server = await MillraceServer.Start();
        await server.RunAsync(0, "replicate", UrlOf(_name), target.UrlOf(), "--no-topics", "--mode", "t=history");

        await StopAsync("ALTER TABLE t RENAME gone TO went; ALTER TABLE t ADD gone int; "
            + "UPDATE t SET gone = 7 WHERE id = 1", "rename column gone to went");
        await ResumeAfterAsync("ALTER TABLE t RENAME COLUMN gone TO went");
        await StopAsync("ALTER TABLE t ALTER id TYPE bigint; INSERT INTO t VALUES (5000000000, 'c')", "column id");
        var creation = await target.QueryAsync("SHOW CREATE TABLE t FORMAT TSVRaw");
        await ResumeAfterAsync(creation.Replace("copy.t", "copy.wider").Replace("`id` Int32", "`id` Int64"),
            "INSERT INTO wider SELECT * FROM t", "EXCHANGE TABLES wider AND t");

        Assert.Equal("1\t5\t0\n1\t5\t7\n2\t6\t0\n5000000000\t0\t0", await target.QueryAsync(
            "SELECT id, coalesce(went, 0), coalesce(gone, 0) FROM t FINAL ORDER BY id, _valid_to"));
        await server.RunAsync(0, "pipeline", "delete", _name);

        async Task StopAsync(string migration, string expected)
        {
            await servers.Postgres.SqlAsync(_name, migration);
            Assert.Contains(expected, await server.RunAsync(1, "pipeline", "verify", _name));
        }

        async Task ResumeAfterAsync(params string[] statements)
        {
            foreach (var sql in statements)
                await target.QueryAsync(sql);
            await server.RunAsync(0, "pipeline", "resume", _name);
            await server.RunAsync(0, "pipeline", "verify", _name);
        }
    }

    [Fact]
    public async Task AnAdoptedMirrorIsRefusedAModeAndADroppedHistoryIsReported()
    {
        await using var scene = await StepScene.StartAsync(servers,
            "CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE s (LIKE t INCLUDING ALL); INSERT INTO t VALUES (1)");
        await using var target = await StoreTarget.StartAsync(new ClickHouseTarget());
        await scene.ReplicateAsync(target.UrlOf(), "--mode", "s=history");

        await scene.Source.RunAsync("DROP TABLE s");
        await Poll.Until(() => scene.Server.Errors.Contains("versions_kept", StringComparison.Ordinal),
            () => scene.Server.Errors);
        Assert.Contains("not marked as deleted", await scene.CommandAsync(0, "status"));
        await scene.CommandAsync(0, "delete");

        Assert.Contains("no versions of that mode", await scene.Server.RunAsync(
            2, "replicate", scene.Source.Url, target.UrlOf(), "--no-topics", "--adopt", "--mode", "t=history"));
        Assert.DoesNotContain(scene.Source.Name, await scene.Server.RunAsync(0, "pipeline", "list"));
    }

    [Fact]
    public async Task AKeyInAnotherSpellingAndAFormerlyGeneratedColumnKeepTheirVersions()
    {
        await using var scene = await StepScene.StartAsync(servers, """
            CREATE EXTENSION citext;
            CREATE TABLE n (id numeric PRIMARY KEY, v int);
            CREATE TABLE u (id citext PRIMARY KEY, v int);
            CREATE TABLE g (id int PRIMARY KEY, q int, v int GENERATED ALWAYS AS (q * 2) STORED);
            INSERT INTO n VALUES (2.50, 1); INSERT INTO u VALUES ('Bob', 1); INSERT INTO g VALUES (1, 4)
            """);
        await using var target = (SqlDatabase)Database.Of("postgresql", Side.Target);
        await target.StartAsync();
        Assert.Contains("generated columns are left out", await scene.Server.RunAsync(0, "replicate",
            scene.Source.Url, target.Url, "--no-topics", "--compare=off", "--mode", "n=history,u=history,g=history"));

        // The pause puts both transactions into one batch.
        await scene.CommandAsync(0, "pause");
        await scene.Source.RunAsync("DELETE FROM n");
        await scene.Source.RunAsync("INSERT INTO n VALUES (2.5, 7); UPDATE u SET id = 'bob'");
        await scene.CommandAsync(0, "resume");
        await scene.ChangeAsync("ALTER TABLE g ALTER v DROP EXPRESSION; INSERT INTO g VALUES (2, 0, 9)");

        // An upsert leaves the stored key as it is, so either scale is right.
        Assert.Matches("^2.50 1 false, 2.50 1 true, 2.50? 7 false$", await VersionsAsync("n", "true", "_valid_from"));
        Assert.Equal("Bob 1 false, Bob 1 true, bob 1 false",
            await VersionsAsync("u", "true", "_valid_from, _current"));
        Assert.Equal("1 8 false, 2 9 false", await VersionsAsync("g", "_current", "id"));
        await scene.CommandAsync(0, "delete");

        async Task<string?> VersionsAsync(string table, string condition, string order) =>
            (await target.QueryAsync($"""
                SELECT string_agg(id || ' ' || v || ' ' || _deleted, ', ' ORDER BY {order}) AS versions
                FROM {table} WHERE {condition}
                """))[0]["versions"];
    }

    [Theory]
    [InlineData("clickhouse", "t = 'N/A'")]
    [InlineData("iceberg", "n = 'NaN'")]
    public async Task AResyncLeavesOutAVersionThatTheTargetCannotHold(string product, string mistake)
    {
        await using var scene = await StepScene.StartAsync(servers,
            "CREATE TABLE c (id int PRIMARY KEY, t text, n numeric(9, 2)); INSERT INTO c VALUES (1, '12', 0)");
        await using var shared = new SharedServers();
        await using var target = TargetStores.Of(product, shared);
        await target.StartAsync();
        await scene.ReplicateAsync(target.Url, "--mode", "c=history", "--cast", "column c.t to bigint");
        await scene.Source.RunAsync($"UPDATE c SET {mistake}");
        Assert.Contains("resync", await scene.CommandAsync(1, "verify"));

        await scene.Source.RunAsync("UPDATE c SET t = '13', n = 1");
        await scene.CommandAsync(0, "resync", "--tables", "c");
        await scene.CommandAsync(0, "verify");

        Assert.Contains("could not write as versions: 1", await scene.CommandAsync(0, "status"));
        var versions = await target.RowsAsync(new Table(0, "c", KeyKind.Number));
        Assert.Equal("12 true, 13 true",
            string.Join(", ", versions.Select(row => $"{row["t"]} {row["_uncertain"]}").Order()), ignoreCase: true);
        await scene.CommandAsync(0, "delete");
    }

    [Fact]
    public async Task ATargetThatCannotKeepAModeIsRefused()
    {
        await CreateAsync();
        await using var redis = await StoreTarget.StartAsync(new RedisTarget());
        await using var server = await MillraceServer.Start();

        var refusal = await server.RunAsync(
            2, "replicate", UrlOf(_name), $"redis://127.0.0.1:{redis.Port}", "--mode", "s=history");

        Assert.Contains("--mode needs a target that can scan its rows", refusal);
        Assert.Contains("--source-name needs a target that can scan its rows", await server.RunAsync(
            2, "replicate", UrlOf(_name), $"redis://127.0.0.1:{redis.Port}", "--source-name", "a"));
        Assert.Equal(0, (int)await redis.Database.ExecuteAsync("DBSIZE"));
    }

    private async Task RunAsync(MillraceServer server, string target, string final, Func<string, Task<string>> query)
    {
        await server.RunAsync(0,
            "replicate", UrlOf(_name), target, "--no-topics", "--allow-drops", "--mode", "t=history,s=soft-delete");
        string[] transactions =
        [
            "UPDATE t SET note = 'never' WHERE id = 1; UPDATE t SET note = 'c' WHERE id = 1",
            "ALTER TABLE t DROP gone; UPDATE t SET id = 3 WHERE id = 2; DELETE FROM s WHERE id = 1",
            "TRUNCATE t; INSERT INTO t VALUES (1, 'a')",
        ];
        foreach (var sql in transactions)
        {
            await servers.Postgres.SqlAsync(_name, sql);
            await server.RunAsync(0, "pipeline", "verify", _name);
        }
        await server.RunAsync(0, "pipeline", "resync", _name);
        await server.RunAsync(0, "pipeline", "verify", _name);

        const string Flags = "CASE WHEN _deleted THEN '-' ELSE '' END, CASE WHEN _uncertain THEN '?' ELSE '' END";
        Assert.Equal("1a5? 1c5 1a0 2b6? 2b6- 3b0 3b0-",
            await WordsAsync($"SELECT concat(id, note, coalesce(gone, 0), {Flags}) FROM t {final} "
                + "ORDER BY id, _valid_to"));
        Assert.Equal("1a- 2b?", await WordsAsync($"SELECT concat(id, note, {Flags}) FROM s {final} ORDER BY id"));
        Assert.Equal("1", await WordsAsync($"SELECT count(*) FROM (SELECT DISTINCT {Typed} FROM t {final}) d"));

        await servers.Postgres.SqlAsync(_name, "ALTER TABLE t ALTER price TYPE numeric(11, 4)");
        await servers.Postgres.SqlAsync(_name, "UPDATE t SET price = 1.2345");
        await server.RunAsync(0, "pipeline", "verify", _name);
        Assert.Equal("1.2345", await WordsAsync($"SELECT price FROM t {final} WHERE _current"));
        Assert.Equal("7", await WordsAsync($"SELECT count(*) FROM t {final} WHERE price = -1.5"));

        string[] withDeletes =
        [
            "INSERT INTO s SELECT generate_series(3, 7)",
            "ALTER TABLE s ADD z int DEFAULT 5; DELETE FROM s WHERE id = 3",
            "ALTER TABLE s DROP note, ADD y int DEFAULT 6; UPDATE s SET y = NULL WHERE id = 5; "
                + "DELETE FROM s WHERE id IN (4, 5)",
            "ALTER TABLE s ADD r float8 DEFAULT random(); DELETE FROM s WHERE id = 6; UPDATE s SET r = 1 WHERE id = 7",
        ];
        foreach (var sql in withDeletes)
        {
            await servers.Postgres.SqlAsync(_name, sql);
            await server.RunAsync(0, "pipeline", "verify", _name);
        }
        Assert.Equal("350- 456- 550- 656-? 756", await WordsAsync(
            $"SELECT concat(id, coalesce(z, 0), coalesce(y, 0), {Flags}) FROM s {final} WHERE id > 2 ORDER BY id"));

        async Task<string> WordsAsync(string select) => (await query(select)).ReplaceLineEndings(" ");
    }

    private string UrlOf(string database) => $"postgresql://{_name}@127.0.0.1:{servers.Postgres.Port}/{database}";

    private async Task CreateAsync()
    {
        servers.Require();
        await servers.Postgres.SqlAsync("postgres",
            $"CREATE USER {_name} REPLICATION; GRANT SET ON PARAMETER session_replication_role TO {_name}");
        await servers.Postgres.CreateDatabaseAsync(_name, $"OWNER {_name}");
        await servers.Postgres.CreateDatabaseAsync(Copy, $"OWNER {_name}");
        await servers.Postgres.SqlAsync(_name, $"SET ROLE {_name}; {Schema}; RESET ROLE");
    }
}
