using System.Text.RegularExpressions;
using Millrace.Integration.Migrations;
using Millrace.Integration.MySql.Binlog;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Shared;
using Npgsql;

namespace Millrace.Integration.Pipelines;

/// <summary>Targets that are damaged, rebuilt, adopted or pooled. The databases say whether they are equal.</summary>
[Collection(nameof(BinlogServers))]
public sealed partial class RelationalTargetTests(PipelineServers servers, BinlogServers binlogs)
    : IClassFixture<PipelineServers>
{
    private const string Postgres = "postgresql";

    private const string Shop = """
        CREATE TABLE accounts (id int PRIMARY KEY, email varchar(20) UNIQUE);
        CREATE TABLE orders (id int PRIMARY KEY, account int,
          CONSTRAINT owner FOREIGN KEY (account) REFERENCES accounts (id) ON DELETE CASCADE);
        INSERT INTO accounts VALUES (1, 'a'), (2, 'b'), (3, 'c'), (4, 'd'); INSERT INTO orders VALUES (1, 1), (2, 2)
        """;

    private const string Docs = "CREATE TABLE docs (id int PRIMARY KEY, n int, body text); "
        + "ALTER TABLE docs ALTER body SET STORAGE EXTERNAL; INSERT INTO docs VALUES (7, 0, repeat('z', 9000))";

    /// <summary>Swaps two unique values, moves a third to another key, and changes only the case of the last.</summary>
    private const string Damage = """
        UPDATE accounts SET email = NULL WHERE id = 1; UPDATE accounts SET email = 'a' WHERE id = 2;
        UPDATE accounts SET email = 'b' WHERE id = 1; UPDATE accounts SET id = 9 WHERE id = 3;
        UPDATE accounts SET email = 'D' WHERE id = 4
        """;

    private readonly string _name = "t" + Guid.NewGuid().ToString("N")[..8];

    private string Copy => $"{_name}_copy";

    [Fact]
    public async Task ARefusedRowIsNamedAndThePrintedCommandRepairsItsTable()
    {
        await using var pipeline = await NewAsync(Postgres, Postgres, Docs);
        await pipeline.ReplicateAsync();
        await pipeline.Target.RunAsync("DELETE FROM docs");
        await pipeline.Source.RunAsync("INSERT INTO docs VALUES (8); UPDATE docs SET n = 1");
        await pipeline.UntilStatusAsync("\"failed\"");

        var status = await pipeline.CommandAsync(1, "status");
        Assert.Contains("key id=7 of table public.docs, column body", status);
        await RunFixAsync(status);
        await pipeline.UntilEqualAsync();
    }

    [Theory]
    [InlineData("mysql")]
    [InlineData("mariadb")]
    public async Task AnUpsertNeverChangesTheRowThatItMeetsInAnotherUniqueIndex(string product)
    {
        await using var pipeline = await NewAsync(Postgres, product, Shop);
        await pipeline.ReplicateAsync();
        await pipeline.Source.RunAsync("INSERT INTO accounts VALUES (5, 'new'); UPDATE accounts SET email = 'e' "
            + "WHERE id = 4; UPDATE accounts SET email = 'd' WHERE id = 5");
        await pipeline.UntilEqualAsync(withDdl: false);

        await pipeline.Target.RunAsync("INSERT INTO accounts VALUES (7, 'taken')");
        await pipeline.Source.RunAsync("INSERT INTO accounts VALUES (8, 'taken')");
        await pipeline.UntilStatusAsync("\"failed\"");

        var status = await pipeline.CommandAsync(1, "status");
        Assert.Contains("Duplicate entry 'taken'", status);
        await RunFixAsync(status);
        await pipeline.UntilEqualAsync(withDdl: false);
    }

    /// <summary>A trigger gives the answer of Aurora while it is patched.</summary>
    [Fact]
    public async Task ATransactionThatMaintenanceAbortsIsRetried()
    {
        const string Aborted = "The last transaction was aborted due to Zero Downtime Patch. Please retry.";
        await using var pipeline = await NewAsync(Postgres, "mysql", Shop);
        await pipeline.ReplicateAsync();
        await pipeline.Target.RunAsync("CREATE TRIGGER patch BEFORE INSERT ON accounts FOR EACH ROW "
            + $"SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1105, MESSAGE_TEXT = '{Aborted}'");

        await pipeline.Source.RunAsync("INSERT INTO accounts VALUES (5, 'e')");
        await pipeline.UntilStatusAsync("Zero Downtime Patch");
        await pipeline.Target.RunAsync("DROP TRIGGER patch");

        await pipeline.UntilEqualAsync(withDdl: false);
    }

    [Fact]
    public async Task ARowThatAConstraintRefusesAtTheSwitchIsNamed()
    {
        await using var pipeline = await NewAsync(Postgres, Postgres, Shop);
        await pipeline.ReplicateAsync();
        await pipeline.Target.RunAsync("DELETE FROM accounts; ALTER TABLE accounts ADD CHECK (email <> 'c')");
        await pipeline.CommandAsync(0, "resync");
        await pipeline.UntilStatusAsync("\"failed\"");

        var status = await pipeline.CommandAsync(1, "status");
        Assert.Contains("key id=3 of table public.accounts", status);
        await pipeline.Target.RunAsync("ALTER TABLE accounts DROP CONSTRAINT accounts_email_check");
        await RunFixAsync(status);
        await pipeline.UntilEqualAsync();
    }

    [Theory]
    [InlineData(Postgres)]
    [InlineData("mysql")]
    public async Task TheOtherTablesFollowWhileOneIsSetAside(string product)
    {
        await using var pipeline = await NewAsync(Postgres, product, Shop);
        await pipeline.ReplicateAsync("--on-error", "set-aside");
        await pipeline.Target.RunAsync("INSERT INTO accounts VALUES (50, 'e')");
        await pipeline.Source.RunAsync("INSERT INTO accounts VALUES (5, 'e')", "INSERT INTO orders VALUES (3, 5)");
        await pipeline.UntilStatusAsync("\"set_aside\"");
        await UntilAsync(pipeline.Target, "SELECT account FROM orders WHERE id = 3");

        var status = await pipeline.CommandAsync(1, "status");
        Assert.Contains("key id=5 of table public.accounts, column email", status);
        await RunFixAsync(status);
        await pipeline.UntilEqualAsync(withDdl: false);
    }

    [Fact]
    public async Task ADatabaseOrTableThatIsCreatedAgainGetsItsDefinitionsAndRows()
    {
        var postgres = await servers.PostgresAsync();
        await using var pipeline = await NewAsync(Postgres, Postgres, Shop, Docs);
        await pipeline.ReplicateAsync();

        await postgres.SqlAsync("postgres", $"DROP DATABASE {Copy} WITH (FORCE)");
        await postgres.CreateDatabaseAsync(Copy);
        await pipeline.Source.RunAsync("INSERT INTO orders VALUES (3, 1)");
        await pipeline.UntilEqualAsync();

        await pipeline.Target.RunAsync(
            "DROP TABLE orders, docs; CREATE TABLE docs (id int PRIMARY KEY, n int, body text)");
        await pipeline.Source.RunAsync("INSERT INTO orders VALUES (4, 1)");
        await pipeline.UntilEqualAsync();
    }

    [Theory]
    [InlineData(Postgres, Postgres)]
    [InlineData("mysql", "mysql")]
    [InlineData(Postgres, "mariadb")]
    [InlineData("mariadb", Postgres)]
    public async Task AnAdoptedTargetKeepsItsOwnColumnsAndViews(string from, string to)
    {
        await using var pipeline = await NewAsync(from, to, Shop);
        await pipeline.Target.RunAsync(Shop, Damage, "ALTER TABLE accounts ADD note int NOT NULL DEFAULT 0",
            "UPDATE accounts SET note = 10 * id", "CREATE VIEW noted AS SELECT * FROM accounts");

        await pipeline.ReplicateAsync("--adopt");

        Assert.Equal(["1|a|10", "2|b|20", "3|c|0", "4|d|40"], await pipeline.Target.LinesAsync("SELECT * FROM noted"));
        Assert.Equal(["1|1", "2|2"], await pipeline.Target.LinesAsync("SELECT * FROM orders"));
    }

    /// <summary>The second range of B is equal, but the target also has it in the range after the last a.</summary>
    [Fact]
    public async Task ATargetThatSortsItsKeysOtherwiseLosesNoRow()
    {
        const string Summary = "SELECT k, count(*) FROM t GROUP BY k";
        const string Rows = "INSERT INTO t SELECT k, n FROM unnest('{B,a}'::text[]) k, generate_series(1, 20000) n";
        await using var pipeline = await NewAsync(
            Postgres, "mariadb", "CREATE TABLE t (k varchar(1) COLLATE \"C\", n int, PRIMARY KEY (k, n))", Rows);
        await pipeline.Target.RunAsync("CREATE TABLE t (k varchar(1), n int, PRIMARY KEY (k, n))",
            "INSERT INTO t SELECT k, seq FROM (SELECT 'B' k UNION SELECT 'a') letters, seq_1_to_20000");

        await pipeline.ReplicateAsync("--adopt");

        Assert.Equal(["B|20000", "a|20000"], await pipeline.Target.LinesAsync(Summary));
    }

    [Fact]
    public async Task AReaderSeesTheOldRowsUntilAResyncIsComplete()
    {
        var postgres = await servers.PostgresAsync();
        await using var pipeline = await NewAsync(Postgres, Postgres, Shop);
        await pipeline.ReplicateAsync();
        await pipeline.Target.RunAsync(Damage, "DELETE FROM orders");
        var damaged = await pipeline.Target.ContentsAsync(withDdl: true);

        await using (var holder = await postgres.HoldAsync(Copy, "BEGIN; LOCK orders IN SHARE MODE"))
        {
            await pipeline.CommandAsync(0, "resync");
            await pipeline.UntilStatusAsync($"lock in table orders, held by session {holder.ProcessID}");
            Assert.Equal(damaged, await pipeline.Target.ContentsAsync(withDdl: true));
        }

        await pipeline.UntilEqualAsync();
        Assert.Empty(await pipeline.Target.LinesAsync("SELECT 1 FROM pg_tables WHERE tablename ~ '^millrace_copy'"));
    }

    [Fact]
    public async Task AKilledCopyKeepsTheRowsThatItHasLoaded()
    {
        const string Versions = "SELECT id, xmin FROM t";
        var (postgres, millrace) = (await servers.PostgresAsync(), await servers.MillraceAsync());
        await using var pipeline = await NewAsync(Postgres, Postgres,
            "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 50000); ANALYZE t");
        await pipeline.Target.RunAsync("CREATE SEQUENCE loaded; CREATE TABLE t (id int PRIMARY KEY, gate text "
            + "DEFAULT CASE nextval('loaded') WHEN 50000 THEN pg_advisory_xact_lock(1)::text END)");
        await using var gate = await postgres.HoldAsync(Copy, "SELECT pg_advisory_lock(1)");
        await pipeline.SendAsync(
            HttpMethod.Post, "pipelines", new { source = pipeline.SourceUrl, target = pipeline.TargetUrl, jobs = 2 });
        await UntilAsync(pipeline.Target, "SELECT 1 FROM t, pg_locks WHERE NOT granted LIMIT 1");

        await millrace.Kill();
        var loaded = await pipeline.Target.LinesAsync($"{Versions} WHERE id % 7000 > 0");
        await pipeline.Source.RunAsync("DELETE FROM t WHERE id % 7000 = 0");
        await millrace.StartAgain();
        await Poll.Until(() => millrace.Errors.Contains($"[{_name}] the initial copy is"), () => millrace.Errors);

        Assert.Equal(await pipeline.Source.LinesAsync("TABLE t"), await pipeline.Target.LinesAsync("SELECT id FROM t"));
        Assert.Empty(loaded.Except(await pipeline.Target.LinesAsync(Versions)));
    }

    [Fact]
    public async Task APoolersSessionKeepsItsSettingsAndTriggersStayOff()
    {
        const string Settings = "SELECT name, setting FROM pg_settings WHERE name <> 'application_name'";
        await using var pipeline = await NewAsync(Postgres, Postgres, Shop);
        var port = FreePort.Next();
        await using var pooler = await PgBouncer.StartAsync(new Uri(pipeline.TargetUrl), port, resets: false);
        var pooled = new TestDatabase(Postgres, port, "pooled",
            () => new NpgsqlConnection($"Host=127.0.0.1;Port={port};Database=pooled;Username=postgres;Pooling=false"));

        // A session lists the settings of PL/pgSQL only after its first use, and a migration uses it.
        await pooled.RunAsync("DO 'BEGIN END'");
        var before = await pooled.LinesAsync(Settings);
        pipeline.TargetUrl = pooled.Url;

        await pipeline.ReplicateAsync();
        await pipeline.Target.RunAsync(Damage, """
            CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'fired'; END $$;
            CREATE TRIGGER refuse BEFORE INSERT OR DELETE ON orders FOR EACH ROW EXECUTE FUNCTION refuse()
            """);
        await pipeline.Source.RunAsync("INSERT INTO orders VALUES (3, 1); ALTER TABLE orders ADD n int");
        await pipeline.CommandAsync(0, "verify", "--repair");
        await pipeline.UntilEqualAsync();

        Assert.Equal(before, await pooled.LinesAsync(Settings));
    }

    [Fact]
    public async Task MySqlGetsEachPartOfAMigratingTransactionOnce()
    {
        await using var pipeline = await NewAsync(Postgres, "mysql", Shop);
        await pipeline.ReplicateAsync();

        // The rename commits the first insert. The new column then has the transaction written again.
        await pipeline.Source.RunAsync("""
            INSERT INTO accounts VALUES (5, 'e'); ALTER TABLE accounts RENAME email TO mail;
            INSERT INTO accounts VALUES (6, 'f'); ALTER TABLE orders ADD n int; INSERT INTO orders VALUES (3, 6, 1)
            """);

        await pipeline.UntilEqualAsync(withDdl: false);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(200, Explicit = true)]
    public async Task ALargeRowArrivesByTheLogAndByACopy(int megabytes)
    {
        await using var pipeline = await NewAsync(Postgres, Postgres, Docs);
        await pipeline.ReplicateAsync();
        var digests = await pipeline.Source.LinesAsync(
            $"INSERT INTO docs VALUES (1, NULL, repeat(md5('a'), {megabytes} * 31250)) RETURNING md5(body)");
        var hasRow = $"SELECT 1 FROM docs WHERE id = 1 AND n IS NULL AND md5(body) = '{digests[0]}'";

        await UntilAsync(pipeline.Target, hasRow);
        await pipeline.Target.RunAsync("UPDATE docs SET n = 5");
        await pipeline.CommandAsync(0, "resync");
        await UntilAsync(pipeline.Target, hasRow);
    }

    [GeneratedRegex("Fix: .*'millrace ([^']+)'")]
    private static partial Regex Fix();

    private async Task RunFixAsync(string status) =>
        await (await servers.MillraceAsync()).RunAsync(0, Fix().Match(status).Groups[1].Value.Split(' '));

    private async Task UntilAsync(TestDatabase database, string hasRows)
    {
        var millrace = await servers.MillraceAsync();
        await Poll.Until(async () => await database.LinesAsync(hasRows) is [_, ..], () => millrace.Errors);
    }

    private async Task<TestPipeline> NewAsync(string from, string to, params string[] schema)
    {
        var (source, target) = (await CreateAsync(from, _name), await CreateAsync(to, Copy));
        await source.RunAsync(schema);
        return new TestPipeline(await servers.MillraceAsync(), _name, source, target);

        async Task<TestDatabase> CreateAsync(string product, string name) => await (product == Postgres
            ? TestDatabase.CreateAsync(await servers.PostgresAsync(), name)
            : TestDatabase.CreateAsync(await binlogs.GetAsync(product), name));
    }
}
