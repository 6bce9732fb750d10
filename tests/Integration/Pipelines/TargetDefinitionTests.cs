using Millrace.Integration.Migrations;
using Millrace.Integration.MySql.Binlog;

namespace Millrace.Integration.Pipelines;

/// <summary>A copy gives a table the source's definition, whatever it had. The databases print both.</summary>
[Collection(nameof(BinlogServers))]
public sealed class TargetDefinitionTests(PipelineServers servers, BinlogServers binlogs)
    : IClassFixture<PipelineServers>
{
    private const string Shop = """
        CREATE TABLE parents (id int PRIMARY KEY, code varchar(5), old int, n int NOT NULL, word varchar(5),
          CONSTRAINT once UNIQUE (code), CONSTRAINT small CHECK (n < 10));
        CREATE TABLE children (id int PRIMARY KEY, parent int,
            CONSTRAINT up FOREIGN KEY (parent) REFERENCES parents (id));
        CREATE TABLE pairs (id int PRIMARY KEY, x int, y varchar(5));
        INSERT INTO parents VALUES (1, 'a', 1, 1, 'one'), (2, 'b', 2, 2, 'two');
        INSERT INTO children VALUES (1, 1); INSERT INTO pairs VALUES (1, 1, 'y'), (2, 1, 'y')
        """;

    private const string Swap = "ALTER TABLE pairs RENAME COLUMN x TO z; ALTER TABLE pairs RENAME COLUMN y TO x; "
        + "ALTER TABLE pairs RENAME COLUMN z TO y";

    private readonly string _name = "d" + Guid.NewGuid().ToString("N")[..8];

    [Theory]
    [InlineData("postgresql", "postgresql")]
    [InlineData("mysql", "mysql")]
    [InlineData("mariadb", "mariadb", Explicit = true)]
    [InlineData("postgresql", "mysql", Explicit = true)]
    [InlineData("mysql", "postgresql", Explicit = true)]
    public async Task UnknownMigrationsAreMadeUpForAndTheUsersAdditionsStay(string from, string to)
    {
        await using var pipeline = await NewAsync(from, to, Shop);
        await pipeline.ReplicateAsync();
        await pipeline.Target.RunAsync("ALTER TABLE parents ADD own int; CREATE INDEX mine ON parents (own)",
            "CREATE VIEW codes AS SELECT code FROM parents");
        await UnseenAsync(pipeline, "parents,pairs",
            "ALTER TABLE parents DROP CONSTRAINT once; ALTER TABLE parents DROP CONSTRAINT small; "
            + "ALTER TABLE parents DROP COLUMN old; UPDATE parents SET code = 'a', n = 50, word = '7'; "
            + "UPDATE pairs SET x = id; CREATE INDEX by_n ON parents (n)",
            pipeline.Source.IsPostgres
                ? "ALTER TABLE parents ALTER word TYPE int USING 7, ADD state text NOT NULL DEFAULT 'new'; "
                    + $"ALTER TABLE pairs DROP CONSTRAINT pairs_pkey, ADD CONSTRAINT by_x PRIMARY KEY (x); {Swap}"
                : "ALTER TABLE parents MODIFY word int NOT NULL, ADD state char(3) NOT NULL DEFAULT 'new' AFTER id; "
                    + "ALTER TABLE pairs DROP PRIMARY KEY, ADD PRIMARY KEY (x), MODIFY y varchar(5) FIRST");

        await pipeline.UntilFailedAsync($"millrace pipeline alter {_name} --allow-drops");
        Assert.Equal(["1|2"], await pipeline.Target.LinesAsync("SELECT min(old), max(pairs.id) FROM parents, pairs"));
        await pipeline.CommandAsync(0, "alter", "--allow-drops");
        await pipeline.CommandAsync(0, "verify");

        await pipeline.Target.RunAsync("DROP VIEW codes; DROP INDEX mine"
            + (pipeline.Target.IsPostgres ? "" : " ON parents") + "; ALTER TABLE parents DROP COLUMN own");
        await pipeline.UntilEqualAsync(withDdl: from == to);
    }

    [Theory]
    [InlineData("postgresql")]
    [InlineData("mysql")]
    public async Task MissedRenamesNeedNoConsentAndLostTablesGetTheirForeignKeysBack(string product)
    {
        await using var pipeline = await NewAsync(product, product, Shop);
        await pipeline.ReplicateAsync();
        await pipeline.CommandAsync(0, "pause");
        await pipeline.Source.RunAsync(Swap,
            "ALTER TABLE pairs RENAME TO former; ALTER TABLE children RENAME TO pairs; "
            + "ALTER TABLE former RENAME TO children; ALTER TABLE parents RENAME COLUMN old TO older");
        await pipeline.Target.RunAsync(
            pipeline.Target.IsPostgres ? "DROP TABLE parents CASCADE"
                : "SET foreign_key_checks = 0; DROP TABLE parents");
        await pipeline.CommandAsync(0, "resume");
        await pipeline.UntilEqualAsync();

        await pipeline.Target.RunAsync("ALTER TABLE pairs DROP CONSTRAINT up; DROP TABLE parents");
        await pipeline.UntilEqualAsync();
    }

    [Fact]
    public async Task PostgresGetsLabelsPartitionsAndConstraintsThatOldRowsRefuse()
    {
        await using var pipeline = await NewAsync("postgresql", "postgresql", """
            CREATE TYPE mood AS ENUM ('sad', 'ok');
            CREATE TABLE days (id int PRIMARY KEY, mood mood) PARTITION BY LIST (id);
            CREATE TABLE day1 PARTITION OF days FOR VALUES IN (1); CREATE INDEX of_day1 ON day1 (mood);
            CREATE TABLE plain (id int PRIMARY KEY, n int); CREATE INDEX "a ON ONLY b" ON plain (n);
            CREATE TABLE U&"two\000Alines" (id int PRIMARY KEY); INSERT INTO U&"two\000Alines" VALUES (1);
            INSERT INTO days VALUES (1, 'sad'); INSERT INTO plain VALUES (1, -1);
            CREATE TYPE tone AS ENUM ('low', 'ok');
            CREATE TABLE felt (id int PRIMARY KEY, tone tone DEFAULT 'ok'); INSERT INTO felt VALUES (1);
            ALTER TABLE plain ADD CHECK (n > 0) NOT VALID
            """);
        await pipeline.ReplicateAsync();
        await UnseenAsync(pipeline, "days",
            "ALTER TYPE mood RENAME VALUE 'sad' TO 'low'; ALTER TYPE mood ADD VALUE 'fine'",
            "ALTER TABLE day1 RENAME TO monday; CREATE TABLE day2 PARTITION OF days FOR VALUES IN (2); "
            + "INSERT INTO days VALUES (2, 'fine')");
        await pipeline.Source.RunAsync("ALTER TABLE plain ADD token uuid NOT NULL UNIQUE DEFAULT gen_random_uuid(), "
            + "ADD serial int GENERATED ALWAYS AS IDENTITY");

        await pipeline.UntilEqualAsync();
        Assert.Equal(["of_day1"], await pipeline.Target.LinesAsync("SELECT 'of_day1'::regclass"));

        // In one transaction, the catalog is certain to have the rename when the stream reads the first row.
        await pipeline.Source.RunAsync("UPDATE felt SET tone = 'low'; ALTER TYPE tone RENAME VALUE 'ok' TO 'well'",
            "INSERT INTO felt VALUES (2)");
        await pipeline.UntilEqualAsync();
        Assert.DoesNotMatch(
            @"copying public\.felt: (a migration|the target cannot)", (await servers.MillraceAsync()).Errors);
        Assert.DoesNotContain("refuses", await pipeline.CommandAsync(0, "status"));
    }

    [Fact]
    public async Task APipelineWithoutAChoiceWarnsThatCodeOfTheSourceRunsAsSuperuser()
    {
        await using var pipeline = await NewAsync("postgresql", "postgresql", Shop);
        await pipeline.ReplicateAsync();
        var name = new Uri(pipeline.SourceUrl).AbsolutePath[1..];

        // Release 0.4.0 has not stored the property.
        await pipeline.SendAsync(HttpMethod.Patch, $"connectors/{name}/config",
            new Dictionary<string, string?> { ["migrations.code.enabled"] = null });
        await pipeline.UntilStatusAsync("source_code_runs");

        await pipeline.CommandAsync(0, "alter", "--allow-source-code=false");
        await pipeline.UntilAsync(status => Task.FromResult(!status.Contains("source_code_runs")), () => "no warning");
    }

    [Fact]
    public async Task CodeOfTheSourceDoesNotRunAsTheTargetsSuperuser()
    {
        await using var pipeline = await NewAsync("postgresql", "postgresql", Shop);
        await pipeline.Source.RunAsync("""
            CREATE FUNCTION noted(int) RETURNS boolean IMMUTABLE LANGUAGE sql AS 'SELECT true';
            CREATE DOMAIN known AS int DEFAULT 1 CHECK (noted(VALUE));
            ALTER TABLE pairs ADD CONSTRAINT asks CHECK (query_to_xml('SELECT 1', true, true, '') IS NOT NULL),
              ADD k known, ADD made boolean GENERATED ALWAYS AS (noted(id)) STORED
            """);
        Assert.Contains("--allow-source-code", await (await servers.MillraceAsync())
            .RunAsync(2, "replicate", pipeline.SourceUrl, pipeline.TargetUrl));
        await pipeline.Source.RunAsync("ALTER TABLE pairs DROP made");
        Assert.Contains("CONSTRAINT asks", await pipeline.ReplicateAsync());

        await pipeline.Source.RunAsync("ALTER TABLE pairs ADD CHECK (noted(id)), ADD b boolean DEFAULT noted(1); "
            + "CREATE INDEX ON pairs (noted(x)); CREATE TABLE later (id int PRIMARY KEY, b boolean DEFAULT noted(2)); "
            + "INSERT INTO later VALUES (1); INSERT INTO pairs VALUES (3)");
        await pipeline.UntilEqualAsync(withDdl: false);
        Assert.Contains("public.pairs.asks", await pipeline.CommandAsync(1, "cutover"));
        Assert.Equal(["NULL|0"], await pipeline.Target.LinesAsync(
            "SELECT to_regproc('noted'), count(*) FROM pg_constraint WHERE conname = 'asks'"));

        await pipeline.CommandAsync(0, "alter", "--allow-source-code");
        await pipeline.CommandAsync(0, "cutover");
        await pipeline.CommandAsync(0, "cutover", "--undo");
        await pipeline.UntilEqualAsync();
    }

    [Theory]
    [InlineData("postgresql")]
    [InlineData("mysql")]
    public async Task HiddenColumnsTakeOnlyTheirOwnConstraintsWithThem(string product)
    {
        await using var pipeline = await NewAsync(product, product, """
            CREATE TABLE people (id int PRIMARY KEY, email varchar(9) UNIQUE, email_hash int, pay int CHECK (pay > 0),
              CONSTRAINT hashes UNIQUE (email_hash), low varchar(9) GENERATED ALWAYS AS (lower(email)) STORED);
            INSERT INTO people (id, email, email_hash, pay) VALUES (1, 'A', 1, 1), (2, 'B', 2, 2)
            """);
        await pipeline.ReplicateAsync("--exclude-columns", "people.pay");
        await pipeline.CommandAsync(
            0, "alter", "--mask", pipeline.Source.IsPostgres ? "people.email" : "people.email,people.low");
        await pipeline.CommandAsync(0, "verify");
        await pipeline.Source.RunAsync("ALTER TABLE people ADD n int DEFAULT 5, ADD UNIQUE (pay); "
            + "INSERT INTO people (id, email, email_hash) VALUES (3, 'C', 3)");

        await pipeline.CommandAsync(0, "verify");
        Assert.Equal(["1|***|1|***|5", "2|***|2|***|5", "3|***|3|***|5"],
            await pipeline.Target.LinesAsync("SELECT * FROM people"));
        await pipeline.Target.RunAsync("ALTER TABLE people DROP CONSTRAINT hashes");
    }

    [Fact]
    public async Task AMigrationThatWouldShowMaskedValuesStopsTheCaptureFirst()
    {
        await using var pipeline = await NewAsync("postgresql", "postgresql", """
            CREATE TABLE part (id int PRIMARY KEY, email text) PARTITION BY RANGE (id);
            CREATE TABLE part1 PARTITION OF part FOR VALUES FROM (0) TO (10);
            CREATE TABLE swap (id int PRIMARY KEY, email text);
            INSERT INTO part VALUES (1, 'hidden'); INSERT INTO swap VALUES (1, 'hidden')
            """);
        await pipeline.ReplicateAsync("--mask", "part.email,swap.email", "--allow-drops");
        (string Migration, string Fix)[] cases =
        [
            ("CREATE TABLE copy (LIKE swap INCLUDING ALL); INSERT INTO copy TABLE swap", "--mask public.copy.email"),
            ("ALTER TABLE part DETACH PARTITION part1", "--mask public.part1.email"),
            ("ALTER TABLE swap RENAME email TO mail; UPDATE swap SET id = 2", "--mask public.swap.mail"),
            ("ALTER TABLE swap DROP CONSTRAINT swap_pkey, ADD PRIMARY KEY (id, mail); UPDATE swap SET id = 3",
                "--exclude public.swap"),
        ];
        foreach (var (migration, fix) in cases)
        {
            await pipeline.Source.RunAsync(migration);
            await pipeline.UntilFailedAsync($"millrace pipeline alter {_name} {fix}");
            Assert.DoesNotContain("hidden", await pipeline.Target.ContentsAsync(withDdl: false));
            await pipeline.CommandAsync(0, "alter", fix.Split(' '));
            await pipeline.CommandAsync(0, "verify");
        }
        Assert.Equal(["1|***", "1|***", "2|***"],
            await pipeline.Target.LinesAsync("TABLE copy UNION ALL TABLE part1 UNION ALL TABLE swap"));
    }

    [Fact]
    public async Task AMaskedColumnThatMySqlRenamesUnloggedOrComputesFromStopsTheCaptureFirst()
    {
        await using var pipeline = await NewAsync("mysql", "postgresql", Shop);
        await pipeline.ReplicateAsync("--mask", "parents.word", "--allow-drops");
        await pipeline.Source.RunAsync("SET sql_log_bin = 0; ALTER TABLE parents RENAME COLUMN word TO secret");
        await pipeline.SendAsync(HttpMethod.Post, $"pipelines/{_name}/resync");
        await pipeline.UntilFailedAsync($"--mask {_name}.parents.secret");
        await pipeline.CommandAsync(0, "alter", "--mask", "parents.secret");
        await pipeline.CommandAsync(0, "verify");

        await pipeline.Source.RunAsync("ALTER TABLE parents ADD loud varchar(5) AS (upper(secret)) STORED");
        await pipeline.UntilFailedAsync($"--mask {_name}.parents.loud");
        await pipeline.CommandAsync(0, "alter", "--mask", "parents.loud");
        await pipeline.CommandAsync(0, "verify");
        Assert.Equal(["***|***"], await pipeline.Target.LinesAsync("SELECT DISTINCT secret, loud FROM parents"));
    }

    [Fact]
    public async Task CodeOfTheSourceDoesNotRunWithMySqlsSuper()
    {
        await using var pipeline = await NewAsync("mariadb", "mariadb", Shop);
        await pipeline.Source.RunAsync("CREATE TRIGGER noted BEFORE INSERT ON pairs FOR EACH ROW SET NEW.x = 7");

        Assert.Contains("--allow-source-code", await pipeline.ReplicateAsync());

        await pipeline.UntilEqualAsync(withDdl: false);
        Assert.Contains("noted", await pipeline.CommandAsync(1, "cutover"));
        Assert.Empty(await pipeline.Target.LinesAsync("SHOW TRIGGERS"));
    }

    /// <summary>Migrates tables while the pipeline leaves them out.</summary>
    private static async Task UnseenAsync(TestPipeline pipeline, string tables, params string[] migrations)
    {
        await pipeline.CommandAsync(0, "alter", "--exclude", tables);
        await pipeline.Source.RunAsync(migrations);
        await pipeline.CommandAsync(0, "verify");
        await pipeline.CommandAsync(0, "alter", "--include", tables);
    }

    private async Task<TestPipeline> NewAsync(string from, string to, string schema)
    {
        var (source, target) = (await CreateAsync(from, _name), await CreateAsync(to, $"{_name}_copy"));
        await source.RunAsync(schema);
        return new TestPipeline(await servers.MillraceAsync(), _name, source, target);

        async Task<TestDatabase> CreateAsync(string product, string name) => await (product == "postgresql"
            ? TestDatabase.CreateAsync(await servers.PostgresAsync(), name)
            : TestDatabase.CreateAsync(await binlogs.GetAsync(product), name));
    }
}
