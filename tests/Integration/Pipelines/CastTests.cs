using System.Text.RegularExpressions;
using Millrace.Integration.Migrations;
using Millrace.Integration.MySql.Binlog;

namespace Millrace.Integration.Pipelines;

/// <summary>Values and definitions that one product has and another lacks. The databases are the judges.</summary>
[Collection(nameof(BinlogServers))]
public sealed partial class CastTests(PipelineServers servers, BinlogServers binlogs) : IClassFixture<PipelineServers>
{
    private const string Postgres = "postgresql";
    private const string Lax = "SET sql_mode = 'ALLOW_INVALID_DATES', foreign_key_checks = 0; ";

    private readonly string _name = "c" + Guid.NewGuid().ToString("N")[..8];

    [Theory]
    [InlineData("mysql")]
    [InlineData("mariadb", Explicit = true)]
    public async Task RefusedValuesAreCountedAndEachNamedRuleHeals(string product)
    {
        await using var pipeline = await NewAsync(product, Postgres, Lax + """
            CREATE TABLE t (id int PRIMARY KEY, at datetime NOT NULL DEFAULT 0, day date, note text, flag tinyint(1),
              tags set('a', 'b c'), p point, l linestring);
            INSERT INTO t VALUES (1, 0, NULL, 'a\0b', 2, 'a,b c', POINT(1, .1), LINESTRING(POINT(1, 2), POINT(3, 4))),
              (2, '2020-02-31', '2020-01-01', '', 0, '', NULL, NULL);
            CREATE TABLE plain (id int PRIMARY KEY)
            """);
        Assert.Contains("at character 17, but found zero", await RefusedAsync(pipeline, "type date using zero"));
        var found = await RefusedAsync(
            pipeline, "type int to nope", "column t.day using right-trim", "column t.p to date");
        foreach (var expected in (string[])["has no type nope", "t.day is date, to which right-trim does not apply",
            "t.p is point, which cannot be converted", $"2 in {_name}.t.at"])
            Assert.Contains(expected, found);

        Assert.Contains("\"type blob to text\" has no effect",
            await pipeline.ReplicateAsync([.. RulesIn(found), "--cast", "type blob to text"]));
        await pipeline.Source.RunAsync(Lax + "UPDATE t SET day = 0, note = 'c\\0' WHERE id = 2");
        await HealAsync(pipeline, $"column {_name}.t.day using zero-dates-to-null");
        await pipeline.CommandAsync(0, "alter", "--cast", "defaults");
        await pipeline.CommandAsync(0, "verify");
        Assert.Contains($"copying {_name}.t: its cast rules",
            await pipeline.SendAsync(HttpMethod.Get, $"pipelines/{_name}"));

        await pipeline.Source.RunAsync(Lax + "CREATE TABLE later (PRIMARY KEY (id)) SELECT id, at, flag FROM t");
        await pipeline.CommandAsync(0, "verify");
        await pipeline.Source.RunAsync(Lax + "ALTER TABLE later ADD b bool; INSERT INTO later VALUES (3, 0, 0, 5)");
        await pipeline.Target.RunAsync("UPDATE t SET at = now(), flag = 'f', tags = '{a}', p = '(0.1,1)' WHERE id = 1");
        Assert.Contains("differs in at, flag, tags, p\n", await pipeline.CommandAsync(0, "verify", "--repair"));
        Assert.Equal(["1|NULL|NULL|ab|t|{a,\"b c\"}|(1,0.1)|[(1,2),(3,4)]", "2|NULL|NULL|c|f|{}|NULL|NULL"],
            await pipeline.Target.LinesAsync("TABLE t"));
        Assert.Equal(["1|NULL|t|NULL", "2|NULL|f|NULL", "3|NULL|f|t"], await pipeline.Target.LinesAsync("TABLE later"));
    }

    [Fact]
    public async Task TheApplicationsTablesKeepTheirTypes()
    {
        const string Columns = "SELECT column_name, data_type, is_nullable, column_default "
            + "FROM information_schema.columns WHERE table_name = 'topic'";
        await using var pipeline = await NewAsync("mysql", Postgres, """
            CREATE TABLE topic (token char(32) PRIMARY KEY, public tinyint(1) NOT NULL DEFAULT 1, at datetime(6),
              n int unsigned, raw binary(16), body blob, doc text, day date, code varchar(9), r float, d double);
            INSERT INTO topic VALUES (MD5('a'), 1, '2020-01-01 10:00:00.5', 4000000000, UNHEX(MD5('a')), 'é',
              '{"a":1}', '2020-01-02', 'x', 0.1, 0.1);
            CREATE TABLE post (id int PRIMARY KEY AUTO_INCREMENT, up int); INSERT INTO post VALUES (1, NULL), (2, 1)
            """);
        await pipeline.Target.RunAsync("CREATE TABLE topic (token uuid PRIMARY KEY, public boolean, at timestamptz, "
            + "n int NOT NULL DEFAULT 7, raw uuid, body text, doc jsonb, day timestamp, code char(2), r float8, "
            + $"d real); ALTER TABLE topic OWNER TO {_name}", $"SET LOCAL ROLE {_name}; "
            + "CREATE TABLE post (id int PRIMARY KEY, up int REFERENCES post ON DELETE CASCADE); "
            + "CREATE SEQUENCE post_id_seq; CREATE SEQUENCE ids");
        var columns = await pipeline.Target.LinesAsync(Columns);
        Assert.Contains($"do not fit integer: 1 in {_name}.topic.n", await RefusedAsync(pipeline));

        await pipeline.Source.RunAsync("UPDATE topic SET n = 3");
        await pipeline.ReplicateAsync();
        await pipeline.Target.RunAsync("UPDATE topic SET raw = gen_random_uuid(), body = 'e'");
        Assert.Contains("differs in raw, body\n", await pipeline.CommandAsync(0, "verify", "--repair"));
        Assert.Contains("may repeat copied ids",
            await pipeline.CommandAsync(0, "cutover", "--accept", "case-sensitivity,public.ids"));
        Assert.Equal(["3"], await pipeline.Target.LinesAsync("SELECT nextval('post_id_seq')"));
        await pipeline.CommandAsync(0, "cutover", "--undo");
        Assert.Equal(columns, await pipeline.Target.LinesAsync(Columns));
        Assert.Equal(["t|t|2020-01-01 10:00:00.5|é|1|2020-01-02 00:00:00|x |0.1|0.1"], await pipeline.Target.LinesAsync(
            "SELECT token = raw, public, at AT TIME ZONE 'UTC', body, doc -> 'a', day, code, r, d FROM topic"));

        await pipeline.Source.RunAsync("UPDATE topic SET n = 4000000000");
        await HealAsync(pipeline, $"column {_name}.topic.n to bigint");
        await pipeline.Source.RunAsync("UPDATE topic SET n = NULL; DELETE FROM post WHERE id = 1");
        await HealAsync(pipeline, $"column {_name}.topic.n to bigint drop not null");
    }

    [Theory]
    [InlineData("mysql")]
    [InlineData("mariadb", Explicit = true)]
    public async Task PostgresGetsWhatItCanHaveAndTheCutoverNamesTheRest(string product)
    {
        await using var pipeline = await NewAsync(product, Postgres, Lax + """
            CREATE TABLE team (id int PRIMARY KEY, name varchar(99), FULLTEXT words (name), KEY opening (name(9)));
            CREATE TABLE person (id int PRIMARY KEY, team int, day date DEFAULT '2000-01-02', bits bit(3) DEFAULT 1,
              salt binary(3) DEFAULT 'ab', n int DEFAULT 4 CHECK (n BETWEEN -1 AND 9), twice int AS (n * 2),
              at datetime(2) DEFAULT '2000-01-01' ON UPDATE now(2), FOREIGN KEY (team) REFERENCES team (id));
            CREATE TABLE hidden (id int PRIMARY KEY, n int INVISIBLE);
            INSERT INTO person (id, team) VALUES (1, 9)
            """);
        await pipeline.ReplicateAsync();
        Assert.Contains("NOT VALID", await pipeline.CommandAsync(0, "status"));
        Assert.Contains($"{_name}.team.name", await pipeline.CommandAsync(1, "cutover"));
        Assert.Contains("use id in the source, and id, n in the target", await pipeline.CommandAsync(
            0, "cutover", "--accept", $"case-sensitivity,{_name}.team.words,{_name}.hidden"));

        Assert.Equal(["2000-01-02|001|\\x616200|8|2000-01-01 00:00:00"], await pipeline.Target.LinesAsync(
            "INSERT INTO person (id) VALUES (2) RETURNING day, bits, salt, twice, at"));
        Assert.Equal(["10|t", "8|f"],
            await pipeline.Target.LinesAsync("UPDATE person SET n = id + 3 RETURNING twice, at > '2001-01-01'"));
        Assert.Equal(["c|t", "f|f", "opening", "p|t"], await pipeline.Target.LinesAsync("SELECT contype, convalidated "
            + "FROM pg_constraint WHERE conrelid = 'person'::regclass AND contype <> 'n'; SELECT 'opening'::regclass"));
        await pipeline.CommandAsync(0, "cutover", "--undo");
        Assert.Empty(await pipeline.Target.LinesAsync("SELECT 1 FROM pg_trigger WHERE tgname = 'millrace_fill'"));
    }

    [Theory]
    [InlineData("mariadb", "mysql")]
    [InlineData("mysql", "mariadb", Explicit = true)]
    [InlineData("mysql", "mysql", Explicit = true)]
    public async Task MySqlAndMariaDbBehaveAlike(string from, string to)
    {
        const string Use = """
            INSERT INTO later (email) VALUES ('Bo'); UPDATE u SET day = '2001-01-01';
            SELECT id, s, day, e + 0, at > '2001-01-01', low FROM u
              WHERE email = 'ann' AND MATCH (body) AGAINST ('word');
            SELECT s, day, HEX(salt), body, low, n, CONCAT(zero) FROM later WHERE email = 'BO' AND s <> 'NEW';
            SELECT table_name, index_name, sub_part, index_type, non_unique FROM information_schema.statistics
              WHERE table_schema = DATABASE() AND table_name IN ('u', 'later')
            """;
        await using var pipeline = await NewAsync(from, to, Lax + """
            ALTER DATABASE CHARACTER SET utf8mb4;
            CREATE TABLE u (id int PRIMARY KEY AUTO_INCREMENT, email varchar(50) UNIQUE, s varchar(9) DEFAULT 'new',
              at timestamp NOT NULL DEFAULT '2000-01-01' ON UPDATE now(), day date NOT NULL DEFAULT '2000-01-01',
              e enum('a', 'b') NOT NULL, salt varbinary(3) DEFAULT 0xFF, body text DEFAULT ('word'), doc json,
              low varchar(50) AS (concat(lower(email), '''s')) STORED, zero date DEFAULT 0,
              n int DEFAULT (1 + 2) CHECK (n > 0), FULLTEXT (body), KEY opening (body(20)));
            INSERT INTO u (email, e) VALUES ('Ann', ''), ('Cy', 'b')
            """);
        await pipeline.ReplicateAsync();
        await pipeline.Source.RunAsync(Lax + "UPDATE u SET e = '' WHERE id = 2");
        await pipeline.CommandAsync(0, "verify");
        await pipeline.Source.RunAsync(
            Lax + "ALTER TABLE u MODIFY s varchar(20) COLLATE utf8mb4_bin DEFAULT 'new'; CREATE TABLE later LIKE u");
        await pipeline.CommandAsync(0, "cutover");
        await pipeline.CommandAsync(0, "delete");
        Assert.Equal(await pipeline.Source.LinesAsync(Lax + Use), await pipeline.Target.LinesAsync(Lax + Use));
    }

    [Fact]
    public async Task MySqlGetsRulesForWhatOnlyPostgresHolds()
    {
        await using var pipeline = await NewAsync(Postgres, "mysql", """
            CREATE TABLE t (id uuid PRIMARY KEY, day date NOT NULL, n numeric, r float8, at timestamptz);
            INSERT INTO t VALUES (md5('a')::uuid, 'infinity', 1e40, 1, '2020-01-01 00:00:00.5+00')
            """);
        await pipeline.ReplicateAsync([.. RulesIn(await RefusedAsync(pipeline)),
            "--cast", "type uuid to binary(16)", "--cast", "type timestamptz to text"]);
        await pipeline.Source.RunAsync("UPDATE t SET r = 'NaN'");
        await HealAsync(pipeline, "column public.t.r using infinity-to-null");
        Assert.Equal(["1|NULL|41|NULL|2020-01-01 00:00:00.5"],
            await pipeline.Target.LinesAsync("SELECT id = UNHEX(MD5('a')), day, LENGTH(n), r, at FROM t"));
    }

    private static string[] RulesIn(string text) =>
        [.. NamedRule().Matches(text).SelectMany(rule => new[] { "--cast", rule.Groups[1].Value })];

    private static async Task HealAsync(TestPipeline pipeline, string rule)
    {
        await pipeline.UntilFailedAsync(rule);
        await pipeline.CommandAsync(0, "alter", "--cast", rule);
        await pipeline.CommandAsync(0, "verify");
    }

    private async Task<string> RefusedAsync(TestPipeline pipeline, params string[] rules) =>
        await (await servers.MillraceAsync()).RunAsync(
            2, ["replicate", pipeline.SourceUrl, pipeline.TargetUrl, .. rules.Select(rule => $"--cast={rule}")]);

    /// <summary>A target in PostgreSQL is written by its plain owner.</summary>
    private async Task<TestPipeline> NewAsync(string from, string to, string schema)
    {
        var (source, target) = (await CreateAsync(from, _name), await CreateAsync(to, $"{_name}_copy"));
        await source.RunAsync(schema);
        if (target.IsPostgres)
            await target.RunAsync($"CREATE ROLE {_name} LOGIN; ALTER DATABASE {_name}_copy OWNER TO {_name}");
        return new TestPipeline(await servers.MillraceAsync(), _name, source, target)
        {
            TargetUrl = target.Url.Replace("postgres@", $"{_name}@", StringComparison.Ordinal),
        };

        async Task<TestDatabase> CreateAsync(string product, string name) => await (product == Postgres
            ? TestDatabase.CreateAsync(await servers.PostgresAsync(), name)
            : TestDatabase.CreateAsync(await binlogs.GetAsync(product), name));
    }

    [GeneratedRegex("--cast \"([^\"]+)\"")]
    private static partial Regex NamedRule();
}
