using Millrace.Integration.Migrations;
using Millrace.Shared;
using Npgsql;

namespace Millrace.Integration.Pipelines;

/// <summary>A target with its own objects, logins and writers. The role app owns the source, and loader the target.
/// </summary>
public sealed class CutoverGuestTests(PipelineServers servers) : IClassFixture<PipelineServers>
{
    private const string Orders = """
        CREATE TABLE orders (id serial PRIMARY KEY, n int DEFAULT 0); INSERT INTO orders DEFAULT VALUES;
        CREATE FUNCTION bump() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.n = NEW.n + 1; RETURN NEW; END';
        CREATE TRIGGER bump BEFORE INSERT ON orders FOR EACH ROW EXECUTE FUNCTION bump()
        """;

    private readonly string _name = "g" + Guid.NewGuid().ToString("N")[..8];

    [Fact]
    public async Task TheTargetsOwnObjectsStayInBothDirections()
    {
        const string Own = """
            SELECT f(), * FROM early, edited, kept, lo_get(7); SELECT indexdef FROM pg_indexes WHERE indexname = 'i';
            SELECT pg_get_triggerdef(oid), tgenabled FROM pg_trigger WHERE tgname = 'bump'
            """;
        await using var pipeline = await NewAsync($"""
            {Early(1)}; CREATE VIEW edited AS SELECT 1 AS e; CREATE INDEX i ON orders (n);
            ALTER TABLE orders ADD CHECK (f() > 0); CREATE RULE told AS ON DELETE TO orders DO ALSO NOTIFY told;
            RESET ROLE; GRANT @loader TO @app; ALTER ROLE @loader REPLICATION
            """);
        await RunAsync(pipeline.Target, $"SET LOCAL ROLE @loader; {Early(2)}");
        Assert.Contains("the target keeps its own",
            await pipeline.ReplicateAsync("--no-topics", "--adopt") + await pipeline.UntilStatusAsync("following"));
        await RunAsync(pipeline.Target, """
            SET LOCAL ROLE @loader; CREATE OR REPLACE VIEW edited AS SELECT 2 AS e; DROP INDEX i;
            CREATE INDEX i ON orders (n, id); DROP TRIGGER bump ON orders;
            CREATE TRIGGER bump BEFORE UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION bump()
            """);
        var (theirs, own) = (await pipeline.Source.LinesAsync(Own), await pipeline.Target.LinesAsync(Own));
        Assert.StartsWith("2|2|2|2|", own[0]);

        var accepted = (await pipeline.CommandAsync(1, "cutover")).Split("--accept ")[^1].Split('\'')[0];
        Assert.Equal("pg_largeobject.taken early edited f kept orders.bump orders.i",
            string.Join(' ', accepted.Split(',').Order()).Replace("public.", ""));
        await pipeline.CommandAsync(0, "cutover", "--accept", accepted, "--reverse");
        var server = await servers.MillraceAsync();
        await server.RunAsync(1, "pipeline", "cutover", $"{_name}-back");
        await server.RunAsync(0, "pipeline", "delete", $"{_name}-back");

        Assert.Equal(own, await pipeline.Target.LinesAsync(Own));
        Assert.Equal(theirs, await pipeline.Source.LinesAsync(Own));
        Assert.Contains("told", await pipeline.Source.LinesAsync("SELECT rulename FROM pg_rules"));

        static string Early(int n) => $"""
            CREATE VIEW early AS SELECT {n} AS a; CREATE MATERIALIZED VIEW kept AS SELECT {n} AS k;
            CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT {n}'; SELECT lo_from_bytea(7, '{n}')
            """;
    }

    [Theory]
    [InlineData(false, "later d, log d, own f, quiet n, rest d")]
    [InlineData(true, "later f, log f, own f, quiet f, rest f")]
    public async Task TheTargetGetsTheApplicationsReplicaIdentitiesUnlessItIsPublished(bool reverses, string expected)
    {
        const string Identities = """
            SELECT string_agg(concat(relname, ' ', relreplident), ', ' ORDER BY relname) FROM pg_class
            WHERE relname IN ('later', 'log', 'own', 'quiet', 'rest')
            """;
        await using var pipeline = await NewAsync("""
            CREATE TABLE log AS SELECT 1 AS n; CREATE TABLE later (id int PRIMARY KEY);
            CREATE TABLE own (n int); ALTER TABLE own REPLICA IDENTITY FULL;
            CREATE TABLE quiet (n int); ALTER TABLE quiet REPLICA IDENTITY NOTHING;
            CREATE TABLE parted (n int) PARTITION BY LIST (n); CREATE TABLE rest PARTITION OF parted DEFAULT;
            RESET ROLE; GRANT @loader TO @app; ALTER ROLE @loader REPLICATION
            """);
        await pipeline.ReplicateAsync("--no-topics", "--set-replica-identity", "--allow-drops");
        await pipeline.Source.RunAsync("ALTER TABLE later DROP CONSTRAINT later_pkey");
        await Poll.Until(
            async () => await pipeline.Target.LinesAsync(Identities) is ["later f, log f, own f, quiet f, rest f"],
            () => "a table gets no identity");

        string[] options = reverses ? ["--reverse"] : [];
        var report = await pipeline.CommandAsync(0, "cutover", options);
        Assert.Contains("only it needs that: public.own", report);
        Assert.DoesNotContain("the target lacks", report);
        await pipeline.CommandAsync(0, "cutover", options);

        Assert.Equal([expected], await pipeline.Target.LinesAsync(Identities));
        await pipeline.Target.RunAsync("UPDATE log SET n = 2");
        if (reverses)
            await (await servers.MillraceAsync()).RunAsync(0, "pipeline", "delete", $"{_name}-back");
    }

    [Fact]
    public async Task TheNewestDefaultsKeepTheReplicaIdentityAndPrintItsRemoval()
    {
        const string Identity = "SELECT relreplident::text FROM pg_class WHERE relname = 'log'";
        await using var pipeline = await NewAsync("CREATE TABLE log (n int); RESET ROLE; GRANT @loader TO @app");
        await pipeline.ReplicateAsync("--no-topics", "--set-replica-identity", "--compatibility", "0.7");

        var report = await pipeline.CommandAsync(0, "cutover");

        Assert.Equal(["f"], await pipeline.Target.LinesAsync(Identity));
        await pipeline.Target.RunAsync(report.Split("To remove it, run in the target: ")[1].Split('\n')[0]);
        Assert.Equal(["d"], await pipeline.Target.LinesAsync(Identity));
    }

    [Fact]
    public async Task TheDefaultsOfRelease05WarnOfALoginsRightsButNotOfOtherResults()
    {
        await using var pipeline = await NewAsync(
            $"RESET ROLE; ALTER ROLE @app IN DATABASE {_name} SET TimeZone = 'Asia/Tokyo'");
        await pipeline.ReplicateAsync("--no-topics", "--compatibility", "0.5");
        await RunAsync(pipeline.Target, $"ALTER ROLE @app IN DATABASE {_name}_copy SET TimeZone = 'UTC'");

        var accepted = (await pipeline.CommandAsync(1, "cutover")).Split("--accept ")[^1].Split('\'')[0];

        Assert.Equal($"{_name}_app.TimeZone", accepted, ignoreCase: true);
        Assert.Contains(
            $"warning: ownership {_name}_app", await pipeline.CommandAsync(0, "cutover", "--accept", accepted));
    }

    [Fact]
    public async Task TheDefaultsOfRelease03LeaveOnlyViewsTriggersAndRoutinesToTheUser()
    {
        await using var server = await MillraceServer.StartWithEnvironment("MILLRACE_COMPATIBILITY=0.3");
        await using var pipeline = await NewAsync("""
            CREATE VIEW items AS TABLE orders; ALTER TABLE orders ENABLE ROW LEVEL SECURITY;
            CREATE POLICY few ON orders USING (n < 5); RESET ROLE; GRANT @loader TO @app
            """, server);
        await pipeline.ReplicateAsync("--no-topics");
        await RunAsync(pipeline.Target, """
            SET LOCAL ROLE @loader; ALTER TABLE orders ADD CONSTRAINT small CHECK (n < 9);
            DROP POLICY IF EXISTS few ON orders; CREATE POLICY few ON orders USING (true)
            """);

        var refusal = await pipeline.CommandAsync(1, "cutover");

        var accepted = refusal.Split("--accept ")[^1].Split('\'')[0];
        Assert.Equal(["public.orders.few", "public.orders.small"], accepted.Split(',').Order());
        Assert.Contains("warning: view public.items", await pipeline.CommandAsync(0, "cutover", "--accept", accepted));
    }

    [Fact]
    public async Task EachLoginGetsTheStatementsForWhatItLoses()
    {
        await using var pipeline = await NewAsync($"""
            ALTER TABLE orders ENABLE ROW LEVEL SECURITY; RESET ROLE; CREATE ROLE @web LOGIN IN ROLE @app;
            CREATE ROLE @cdc LOGIN REPLICATION IN ROLE @app;
            CREATE ROLE @stranger LOGIN; ALTER ROLE @app SET search_path = "$user", 'A, b', public;
            ALTER ROLE @app IN DATABASE {_name}_copy SET search_path = public;
            ALTER ROLE @app IN DATABASE {_name} SET statement_timeout = '1h';
            ALTER DATABASE {_name}_copy SET DateStyle = 'ISO, YMD'; GRANT SELECT ON orders TO PUBLIC;
            CREATE ROLE @monitor LOGIN IN ROLE pg_monitor; GRANT SELECT ON orders TO @monitor;
            ALTER ROLE @monitor SET lock_timeout = 9; ALTER ROLE @monitor IN DATABASE {_name}_copy SET lock_timeout = 0;
            ALTER ROLE @stranger SET search_path = other;
            ALTER ROLE @stranger IN DATABASE {_name}_copy SET search_path = public;
            ALTER ROLE @web SET lock_timeout = '1min';
            ALTER ROLE @web IN DATABASE {_name}_copy SET lock_timeout = 60000;
            ALTER ROLE @web IN DATABASE {_name}_copy SET search_path = "$user", public, extensions
            """);
        pipeline.SourceUrl = pipeline.SourceUrl.Replace("_app@", "_cdc@");
        await pipeline.ReplicateAsync("--no-topics");

        var refusal = (await pipeline.CommandAsync(1, "cutover")).Split("  Fix: remove each")[0];
        var differences = refusal.Split("differs: ")[1..];
        Assert.Equal(
            [
                "ownership app", "ownership web", "rights app", "rights web", "row security app", "row security web",
                "setting DateStyle", "setting app.search_path", "setting app.statement_timeout",
            ],
            differences.Select(it => it.Split(':')[0].Replace($"{_name}_", "")).Order(StringComparer.Ordinal));
        await pipeline.Target.RunAsync(
            refusal.Split('\n').Where(it => it.StartsWith("    ", StringComparison.Ordinal)));
        Assert.Contains($"warning: setting {_name}_stranger.search_path", await pipeline.CommandAsync(0, "cutover"));

        Assert.Equal(await UseAsync(_name), await UseAsync($"{_name}_copy"));

        async Task<object?> UseAsync(string database)
        {
            await using var connection = await LogInAsAppAsync(database);
            return await ScalarAsync(connection, """
                BEGIN; ALTER TABLE orders ADD x int; INSERT INTO orders DEFAULT VALUES;
                SELECT concat(count(*), current_setting('search_path'), current_setting('statement_timeout'),
                  current_setting('DateStyle')) FROM orders
                """);
        }
    }

    [Fact]
    public async Task ARehearsalContinuesUntilOthersWriteTheTarget()
    {
        await using var pipeline = await NewAsync("""
            CREATE MATERIALIZED VIEW total AS SELECT count(*) FROM orders; RESET ROLE; GRANT @loader TO @app;
            GRANT SET ON PARAMETER session_replication_role TO @loader
            """);
        await pipeline.ReplicateAsync("--no-topics");
        await pipeline.CommandAsync(0, "cutover");
        await RunAsync(pipeline.Source, "INSERT INTO orders DEFAULT VALUES");
        await RunAsync(pipeline.Source, "ALTER TABLE orders ADD v text; INSERT INTO orders DEFAULT VALUES");
        await pipeline.UntilEqualAsync(withDdl: false);
        await RunAsync(pipeline.Source,
            "SET LOCAL ROLE @app; CREATE TABLE later (id int PRIMARY KEY); INSERT INTO later VALUES (1)");
        await pipeline.UntilEqualAsync(withDdl: false);
        await pipeline.Source.RunAsync("UPDATE later SET id = 2");
        Assert.Contains("The target stays active", await pipeline.CommandAsync(0, "cutover"));
        Assert.Equal(["3|2"], await pipeline.Target.LinesAsync("SELECT * FROM total, later"));

        // A session that has just reported its statistics keeps the next ones for ten seconds.
        await using var application = await LogInAsAppAsync($"{_name}_copy");
        await ScalarAsync(application, "SELECT pg_stat_force_next_flush()::text FROM orders");
        Assert.Equal(1, await ScalarAsync(application, "INSERT INTO orders VALUES (9) RETURNING n"));
        await pipeline.Source.RunAsync("INSERT INTO orders VALUES (9, 5)");
        await pipeline.UntilFailedAsync("a second time");
        Assert.Equal(["1"], await pipeline.Target.LinesAsync("SELECT n FROM orders WHERE id = 9"));

        await pipeline.CommandAsync(0, "cutover", "--undo");
        await pipeline.UntilEqualAsync(withDdl: false);
        await pipeline.UntilAsync(status => Task.FromResult(!status.Contains("stays active", StringComparison.Ordinal)),
            () => "the warning's end");
    }

    [Fact]
    public async Task ADeletionWarnsOfRowSecurityThatIsNotForced()
    {
        await using var pipeline = await NewAsync(
            "ALTER TABLE orders ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; RESET ROLE; "
            + "ALTER ROLE @app BYPASSRLS");
        await pipeline.ReplicateAsync("--no-topics");

        Assert.Contains("forced row security", await pipeline.SendAsync(HttpMethod.Delete, $"pipelines/{_name}"));
        Assert.Equal(["1"], await pipeline.Target.LinesAsync("INSERT INTO orders VALUES (9) RETURNING n"));
    }

    private static async Task<object?> ScalarAsync(NpgsqlConnection connection, string sql)
    {
        await using var command = connection.CreateCommand();
        command.CommandText = sql;
        return await command.ExecuteScalarAsync(TestContext.Current.CancellationToken);
    }

    private async Task<NpgsqlConnection> LogInAsAppAsync(string database)
    {
        var connection = new NpgsqlConnection("Host=127.0.0.1;Pooling=false;"
            + $"Port={(await servers.PostgresAsync()).Port};Username={_name}_app;Database={database}");
        await connection.OpenAsync(TestContext.Current.CancellationToken);
        return connection;
    }

    /// <summary>Roles are shared by a server's databases, so @ stands for this test's prefix.</summary>
    private Task RunAsync(TestDatabase database, string sql) => database.RunAsync(sql.Replace("@", $"{_name}_"));

    private async Task<TestPipeline> NewAsync(string schema, MillraceServer? server = null)
    {
        var postgres = await servers.PostgresAsync();
        var source = await TestDatabase.CreateAsync(postgres, _name);
        var target = await TestDatabase.CreateAsync(postgres, $"{_name}_copy");
        await RunAsync(source, $"""
            CREATE ROLE @app LOGIN REPLICATION; CREATE ROLE @loader LOGIN; ALTER DATABASE {_name} OWNER TO @app;
            ALTER DATABASE {_name}_copy OWNER TO @loader; SET LOCAL ROLE @app; {Orders}; {schema}
            """);
        return new(server ?? await servers.MillraceAsync(), _name, source, target)
        {
            SourceUrl = $"postgresql://{_name}_app@127.0.0.1:{postgres.Port}/{_name}",
            TargetUrl = $"postgresql://{_name}_loader@127.0.0.1:{postgres.Port}/{_name}_copy",
        };
    }
}
