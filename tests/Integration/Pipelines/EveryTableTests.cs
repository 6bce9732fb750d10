using Millrace.Integration.Migrations;
using Millrace.Integration.MySql.Binlog;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>Tables without a plain primary key, a log or an ordinary name. The databases print both sides.</summary>
[Collection(nameof(BinlogServers))]
public sealed class EveryTableTests(PipelineServers servers, BinlogServers binlogs) : IClassFixture<PipelineServers>
{
    private const string PostgresRows = """
        INSERT INTO log SELECT * FROM (VALUES
          (1, 'a'::citext, '{"a": 1}'::json, 0.1::real, 1.50, '2020-01-01'::date, '(1,2)'::point, 'x'::char(3), '<a/>'),
          (1, 'A', '{"a": 1}', 0.1, 1.50, '2020-01-01', '(1,2)', 'x', '<a/>'::xml),
          (2, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL), (2, NULL, NULL, NULL, 'NaN', NULL, NULL, NULL, NULL),
          (3, (SELECT string_agg(md5(n::text), '')::citext FROM generate_series(1, 500) n), '[]', 'NaN', 1.5,
            'infinity', NULL, '', NULL)) v, (SELECT FROM generate_series(1, 3)) thrice
        """;

    private const string Traits = """
        SELECT relname, relreplident, relpersistence,
          ARRAY(SELECT inhparent::regclass FROM pg_inherits WHERE inhrelid = c.oid ORDER BY inhseqno),
          ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = c.oid AND NOT attislocal ORDER BY 1),
          ARRAY(SELECT conname FROM pg_constraint WHERE conrelid = c.oid AND NOT conislocal ORDER BY 1)
        FROM pg_class c WHERE relkind = 'r' AND relnamespace = 'public'::regnamespace AND relname !~ '^millrace'
        """;

    private readonly string _name = "e" + Guid.NewGuid().ToString("N")[..8];

    [Fact]
    public async Task PostgresRowsWithoutAKeyAreFoundByTheirValues()
    {
        await using var pipeline = await NewAsync("postgresql", "postgresql", $"""
            CREATE EXTENSION citext;
            CREATE TABLE log (n int, word citext, doc json, f real, d numeric, day date, p point, c char(3), x xml);
            CREATE TABLE j (a int NOT NULL, b int NOT NULL, UNIQUE (a, b));
            ALTER TABLE j REPLICA IDENTITY USING INDEX j_a_b_key;
            CREATE TABLE seats (id int PRIMARY KEY DEFERRABLE, who text);
            CREATE TABLE parted (n int) PARTITION BY LIST (n); CREATE TABLE rest PARTITION OF parted DEFAULT;
            CREATE TABLE one PARTITION OF parted FOR VALUES IN (1); INSERT INTO parted VALUES (1), (2), (2);
            CREATE TABLE "größe" (id int PRIMARY KEY); CREATE TABLE "grüße" (LIKE "größe" INCLUDING ALL);
            CREATE TABLE U&"two\000Ali.nes" AS SELECT 1 AS id; CREATE INDEX "a ON ONLY b" ON j (b);
            INSERT INTO j VALUES (1, 1); INSERT INTO seats VALUES (1, 'a'), (2, 'b'); {PostgresRows}
            """);
        await pipeline.ReplicateAsync("--set-replica-identity");
        await pipeline.Source.RunAsync(PostgresRows, "UPDATE seats SET id = id + 1", "UPDATE j SET b = 2",
            "DELETE FROM log WHERE word::text = 'A' OR d = 'NaN'", "DELETE FROM one",
            "UPDATE log SET n = n + 10 WHERE ctid IN (SELECT min(ctid) FROM log GROUP BY n)",
            "INSERT INTO \"größe\" VALUES (1); INSERT INTO \"grüße\" VALUES (1), (2)",
            "CREATE TABLE \"grâße\" (a int NOT NULL UNIQUE); INSERT INTO \"grâße\" VALUES (1)");
        await RequireStreamedAsync(pipeline);
        await UntilTraitsAreEqualAsync(pipeline);
        await RepairAsync(pipeline);
    }

    [Theory]
    [InlineData("mysql")]
    [InlineData("mariadb")]
    public async Task MySqlFollowsTablesWithoutAKeyOrTransactions(string product)
    {
        const string Rows = """
            SET sql_mode = '';
            INSERT INTO log (n, word, doc, f, d, day, m)
            SELECT v.* FROM (SELECT 1, 'a', '{"b":1.0,"a":2}', 0.1, 0.1e0 + 0.2e0, '0000-00-00', 1.23
              UNION ALL SELECT 1, 'A', '{"b":1.0,"a":2}', 0.1, 0.1e0 + 0.2e0, '0000-00-00', 1.23
              UNION ALL SELECT 2, 'a ', NULL, NULL, NULL, NULL, NULL) v, (SELECT 1 UNION SELECT 2) twice
            """;
        await using var pipeline = await NewAsync(product, product, $"""
            CREATE TABLE log (n int, word varchar(5), doc json, f float, d double, day date INVISIBLE, m float(5,2));
            {Rows};
            CREATE TABLE shelf (id int PRIMARY KEY, room int NOT NULL); INSERT INTO shelf VALUES (1, 1);
            CREATE TABLE a (k int, id int AUTO_INCREMENT, PRIMARY KEY (k, id)) ENGINE=MyISAM ROW_FORMAT=FIXED;
            CREATE TABLE `größe` (n int UNIQUE); INSERT INTO `größe` VALUES (1), (2);
            CREATE TABLE `grüße` (n int, FOREIGN KEY (n) REFERENCES `größe` (n) ON DELETE CASCADE ON UPDATE CASCADE);
            INSERT INTO `grüße` VALUES (1), (2), (2)
            """);
        Assert.Contains("these tables use MyISAM", await pipeline.ReplicateAsync());
        await pipeline.Source.RunAsync(Rows, "DELETE FROM log WHERE word = BINARY 'A' LIMIT 3",
            "UPDATE log SET n = 12 WHERE n = 2 LIMIT 1", "INSERT INTO a (k) VALUES (1), (2)",
            "DELETE FROM `größe` WHERE n = 1; UPDATE `größe` SET n = 3", "CREATE TABLE backup AS SELECT * FROM shelf",
            "ALTER TABLE shelf DROP PRIMARY KEY", "INSERT INTO shelf VALUES (1, 2)",
            "ALTER TABLE shelf ADD PRIMARY KEY (id, room)", "DELETE FROM shelf WHERE room = 1",
            "CREATE TABLE later (id int PRIMARY KEY) ENGINE=MyISAM; INSERT INTO later VALUES (1)");
        await RequireStreamedAsync(pipeline);
        await pipeline.UntilStatusAsync($"with transactions: {_name}.later");
        await RepairAsync(pipeline);
    }

    [Theory]
    [InlineData("mysql")]
    [InlineData("mariadb")]
    public async Task WideRowsTakeSeveralStatementsAlsoWithAnEmptyEnumOrNoKey(string product)
    {
        const string Rows = """
            SET sql_mode = '';
            INSERT INTO notes (mood, body)
            WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 100)
            SELECT IF(n % 2, 'glad', 'unknown'), REPEAT(MD5(n), 100) FROM numbers
            """;
        const string Query = "SELECT id, mood + 0, MD5(body) FROM notes ORDER BY id";
        await using var pipeline = await NewAsync(product, product, $"""
            CREATE TABLE notes (id int AUTO_INCREMENT PRIMARY KEY, mood enum('glad'), body text); {Rows};
            CREATE TABLE log AS SELECT body FROM notes
            """);
        await pipeline.ReplicateAsync();
        await pipeline.Source.RunAsync(Rows, "UPDATE notes SET body = REVERSE(body)", "DELETE FROM log LIMIT 90");
        await RequireStreamedAsync(pipeline);
        Assert.Equal(await pipeline.Source.LinesAsync(Query), await pipeline.Target.LinesAsync(Query));
    }

    /// <summary>All of these dates have the record key of 1970-01-01.</summary>
    [Theory]
    [InlineData("mysql")]
    [InlineData("mariadb")]
    public async Task ZeroAndPartialDatesInKeysAreExact(string product)
    {
        const string Mode = "SET sql_mode = '';";
        const string Dates = "('0000-00-00'), ('2020-00-00'), ('2020-05-00'), ('2020-02-00'), ('1970-01-01')";
        string[] tables = ["days", "times", "stamps"];
        await using var pipeline = await NewAsync(product, product, $"""
            {Mode} CREATE TABLE days (at date PRIMARY KEY, v int DEFAULT 0);
            CREATE TABLE times (n int DEFAULT 1, at datetime(3), v int DEFAULT 0, PRIMARY KEY (n, at));
            CREATE TABLE stamps (n int, at timestamp NOT NULL DEFAULT 0, v int DEFAULT 0, PRIMARY KEY (at, n));
            CREATE TABLE child (at date PRIMARY KEY,
              FOREIGN KEY (at) REFERENCES days (at) ON DELETE CASCADE ON UPDATE CASCADE);
            INSERT days (at) VALUES {Dates}; INSERT times (at) VALUES {Dates}; INSERT child VALUES {Dates};
            INSERT stamps (n) VALUES (1), (2), (3)
            """);
        await pipeline.ReplicateAsync();
        await RequireEqualAsync();
        await pipeline.Source.RunAsync($"""
            {Mode} UPDATE days SET v = MONTH(at) + 1; UPDATE times SET v = MONTH(at) + 1; UPDATE stamps SET v = n;
            DELETE FROM days WHERE at = '0000-00-00'; DELETE FROM times WHERE v = 3; DELETE FROM stamps WHERE n = 1;
            UPDATE days SET at = '2021-00-00' WHERE v = 6; UPDATE times SET at = '2021-00-00' WHERE v = 6;
            UPDATE days SET at = '0000-00-00' WHERE v = 2; UPDATE days SET at = '1970-01-01' WHERE v = 3;
            UPDATE stamps SET at = '2020-01-01' WHERE n = 2; INSERT stamps (n) VALUES (4)
            """);
        await RequireEqualAsync();

        await pipeline.Target.RunAsync($"{Mode} UPDATE stamps SET v = 9; DELETE FROM times WHERE v = 1; "
            + "INSERT days VALUES ('1999-00-30', 0)");
        await pipeline.CommandAsync(1, "verify");
        await pipeline.CommandAsync(0, "verify", "--repair");
        await RequireEqualAsync();

        async Task RequireEqualAsync()
        {
            await pipeline.CommandAsync(0, "verify");
            var rows = string.Concat(tables.Select(it => $"SELECT CONCAT('{it} ', at, ' ', v) FROM {it} UNION ALL "))
                + "SELECT CONCAT('child ', at) FROM child";
            Assert.Equal(await pipeline.Source.LinesAsync(rows), await pipeline.Target.LinesAsync(rows));
        }
    }

    [Theory]
    [InlineData("mariadb")]
    [InlineData("postgresql")]
    public async Task ZeroDateOutsideAFilterLeavesTheRowOf1970Alone(string to)
    {
        await using var pipeline = await NewAsync("mariadb", to,
            "CREATE TABLE days (at date PRIMARY KEY, v int); INSERT days VALUES ('1970-01-01', 1), ('0000-00-00', 7)");
        await pipeline.ReplicateAsync("--where", "days:v < 5");
        await pipeline.Source.RunAsync("UPDATE days SET v = 8 WHERE v = 7", "DELETE FROM days WHERE v = 8");
        await pipeline.CommandAsync(0, "verify");
        Assert.Equal(["1"], await pipeline.Target.LinesAsync("SELECT v FROM days"));
    }

    [Theory]
    [InlineData("postgresql", "mysql", "--set-replica-identity")]
    [InlineData("mysql", "postgresql", "--jobs=2")]
    public async Task RowsWithoutAKeyEnterAndLeaveAFilterInAnotherProduct(string from, string to, string option)
    {
        const string Rows = "INSERT INTO log VALUES (1, 'a', 1e20, 1.5, '{\"b\": 1, \"aa\": [1.5]}'), "
            + "(9, 'b', NULL, NULL, NULL)";
        await using var pipeline = await NewAsync(from, to, "CREATE TABLE log (n int, word text, f float, "
            + $"d numeric, doc {(from == "mysql" ? "json" : "jsonb")}); {Rows}; {Rows}");
        await pipeline.ReplicateAsync(option, "--where", "log:n < 5");
        await pipeline.Source.RunAsync("UPDATE log SET n = 10 - n", "DELETE FROM log WHERE n = 9", Rows);
        await pipeline.CommandAsync(0, "verify");
        Assert.Equal(["1|a", "1|b", "1|b"], await pipeline.Target.LinesAsync("SELECT n, word FROM log"));
        Assert.DoesNotContain("lacks a row", await pipeline.UntilStatusAsync("following"));
    }

    [Fact]
    public async Task ATableWithoutAnIdentityIsNotFollowedAndCanBeWritten()
    {
        await using var pipeline = await NewAsync("postgresql", "postgresql", """
            CREATE TABLE f (id int PRIMARY KEY, a int NOT NULL, b int NOT NULL); CREATE TABLE g (id int PRIMARY KEY);
            INSERT INTO f VALUES (1, 1, 1), (2, 1, 1), (3, 1, 2); INSERT INTO g VALUES (1), (2)
            """);
        await pipeline.ReplicateAsync("--allow-drops");
        await pipeline.Source.RunAsync("ALTER TABLE f REPLICA IDENTITY FULL, DROP CONSTRAINT f_pkey; "
            + "DELETE FROM f WHERE id = 2; ALTER TABLE f ADD PRIMARY KEY (a, b), REPLICA IDENTITY DEFAULT",
            "ALTER TABLE g DROP CONSTRAINT g_pkey");
        await pipeline.UntilStatusAsync("table public.g is not followed");
        Assert.Contains("is not followed", await pipeline.CommandAsync(1, "cutover"));
        await pipeline.Source.RunAsync("UPDATE g SET id = 5");
        await pipeline.CommandAsync(0, "alter", "--set-replica-identity");
        await pipeline.UntilEqualAsync();

        await pipeline.Source.RunAsync("ALTER TABLE f DROP CONSTRAINT f_pkey; INSERT INTO f TABLE f");
        await Poll.Until(
            async () => await pipeline.Target.LinesAsync("SELECT 1 FROM pg_class WHERE relreplident = 'f'") is [_, _],
            () => "f gets no identity");
        await pipeline.Source.RunAsync("DELETE FROM f WHERE id = 1");
        await pipeline.UntilEqualAsync();
    }

    [Fact]
    public async Task TheEventTriggerSetsAnIdentityWithinTheMigration()
    {
        await using var pipeline = await NewAsync("postgresql", "postgresql", """
            CREATE TABLE f (id int PRIMARY KEY, a int NOT NULL); INSERT INTO f VALUES (1, 1), (2, 1);
            CREATE TABLE parted (n int) PARTITION BY LIST (n); CREATE TABLE one PARTITION OF parted FOR VALUES IN (1)
            """);
        await pipeline.ReplicateAsync("--allow-drops", "--event-trigger", "--set-replica-identity");

        await pipeline.Source.RunAsync(
            "ALTER TABLE f DROP CONSTRAINT f_pkey; DELETE FROM f WHERE id = 2; ALTER TABLE f ADD PRIMARY KEY (a)",
            "CREATE TABLE rest PARTITION OF parted DEFAULT; INSERT INTO parted VALUES (2); UPDATE parted SET n = 3");

        await pipeline.UntilEqualAsync();
    }

    [Fact]
    public async Task AParentKeepsItsRowsApartFromItsChildren()
    {
        await using var pipeline = await NewAsync("postgresql", "postgresql", """
            CREATE TABLE log (id serial PRIMARY KEY, n int CHECK (n > 0), old text); CREATE TABLE z (tag text);
            CREATE TABLE child (own int, PRIMARY KEY (id)) INHERITS (log, z); ALTER TABLE child ALTER n SET DEFAULT 7;
            CREATE TABLE baby () INHERITS (child);
            CREATE TABLE audit (id int PRIMARY KEY, former z);
            INSERT INTO log VALUES (1, 1), (2, 2); INSERT INTO child VALUES (1, 3), (2, 4); INSERT INTO baby VALUES (1)
            """);
        await pipeline.ReplicateAsync("--set-replica-identity");
        await pipeline.Source.RunAsync("DELETE FROM ONLY log WHERE id = 1", "UPDATE ONLY child SET id = id + 10");
        await RequireStreamedAsync(pipeline);
        await pipeline.Source.RunAsync("ALTER TABLE log RENAME old TO new; ALTER TABLE log ADD k int DEFAULT 3, "
            + "ALTER n TYPE bigint, ADD CHECK (n < 99); UPDATE baby SET k = 4",
            "CREATE TABLE late () INHERITS (log); INSERT INTO late VALUES (2, 2)");
        await pipeline.UntilEqualAsync();
        await pipeline.Target.RunAsync("INSERT INTO log VALUES (1, 1)");
        await pipeline.CommandAsync(0, "verify", "--repair");
        await pipeline.UntilEqualAsync();
        await UntilTraitsAreEqualAsync(pipeline);
    }

    [Fact]
    public async Task TheCutoverCopiesWhatNoLogCarriesAndNamesWhatIsLeftOut()
    {
        await using var pipeline = await NewAsync("postgresql", "postgresql", """
            CREATE UNLOGGED TABLE cache (id serial, v text); INSERT INTO cache (v) VALUES ('old');
            CREATE TABLE doc (id int PRIMARY KEY, body oid);
            INSERT INTO doc SELECT n, lo_from_bytea(0, repeat('x', n)::bytea) FROM unnest(ARRAY[0, 262144, 600000]) n;
            CREATE TABLE audit (id int, body oid) PARTITION BY RANGE (id);
            CREATE TABLE audit_1 PARTITION OF audit DEFAULT; INSERT INTO audit VALUES (1, lo_from_bytea(0, 'private'));
            CREATE ROLE supabase_auth_admin; CREATE SCHEMA auth CREATE TABLE users (id int)
            """);
        Assert.Contains("are left out: auth.users", await pipeline.ReplicateAsync("--exclude", "audit"));
        await pipeline.Source.RunAsync("ALTER TABLE cache ADD n int; UPDATE cache SET n = 1",
            "CREATE UNLOGGED TABLE fresh AS SELECT 1 AS n");
        await pipeline.UntilStatusAsync("\"public.fresh\"");
        await pipeline.Source.RunAsync("SELECT lo_from_bytea(7, 'theirs'); GRANT SELECT ON LARGE OBJECT 7 TO PUBLIC");
        await pipeline.Target.RunAsync("SELECT lo_from_bytea(7, 'ours')");
        var refusal = await pipeline.CommandAsync(1, "cutover");
        Assert.Contains("are left out: auth.users", refusal);
        Assert.Contains("pg_largeobject.taken", refusal);
        await pipeline.Target.RunAsync("SELECT lo_unlink(7)");
        await pipeline.Source.RunAsync("SELECT lo_put(body, 500000, 'y') FROM doc WHERE id = 600000",
            "SELECT lo_unlink(body) FROM doc WHERE id = 0; DELETE FROM doc WHERE id = 0");
        await pipeline.CommandAsync(0, "cutover", "--accept", "auth");

        await pipeline.Source.RunAsync("SELECT lo_unlink(body) FROM audit; DROP TABLE audit, auth.users");
        const string Objects = $"SELECT oid, md5(lo_get(oid)), lomacl IS NULL FROM pg_largeobject_metadata; {Traits}";
        Assert.Equal(await pipeline.Source.LinesAsync(Objects), await pipeline.Target.LinesAsync(Objects));
        Assert.Equal(await pipeline.Source.ContentsAsync(true), await pipeline.Target.ContentsAsync(true));
    }

    /// <summary>A copy would hide that a change has not found its row.</summary>
    private static async Task RequireStreamedAsync(TestPipeline pipeline)
    {
        await pipeline.UntilEqualAsync(withDdl: pipeline.Source.IsPostgres);
        Assert.DoesNotContain("lacks a row", await pipeline.UntilStatusAsync("following"));
    }

    /// <summary>The capture sets a new table's identity later, in a migration of its own.</summary>
    private static async Task UntilTraitsAreEqualAsync(TestPipeline pipeline)
    {
        var (expected, found) = ("", "");
        await pipeline.UntilAsync(async _ =>
        {
            expected = string.Join('\n', await pipeline.Source.LinesAsync(Traits));
            found = string.Join('\n', await pipeline.Target.LinesAsync(Traits));
            return found == expected;
        }, () => $"expected:\n{expected}\nfound:\n{found}");
    }

    private static async Task RepairAsync(TestPipeline pipeline)
    {
        await pipeline.Target.RunAsync("INSERT INTO log SELECT * FROM log WHERE n = 2 LIMIT 1");
        Assert.Contains("which has no key, is not in the source", await pipeline.CommandAsync(0, "verify", "--repair"));
        await pipeline.Target.RunAsync("DELETE FROM log WHERE n = 2");
        await pipeline.Source.RunAsync("UPDATE log SET n = 4 WHERE n = 2");
        await pipeline.UntilEqualAsync(withDdl: false);
    }

    private async Task<TestPipeline> NewAsync(string from, string to, string schema)
    {
        var (source, target) = (await CreateAsync(from, _name), await CreateAsync(to, $"{_name}_copy"));
        await source.RunAsync(schema);
        var pipeline = new TestPipeline(await servers.MillraceAsync(), _name, source, target);
        if (!target.IsPostgres)
            return pipeline;
        await target.RunAsync($"CREATE ROLE {_name} LOGIN; ALTER DATABASE {_name}_copy OWNER TO {_name}");
        pipeline.TargetUrl = target.Url.Replace("postgres@", $"{_name}@", StringComparison.Ordinal);
        return pipeline;

        async Task<TestDatabase> CreateAsync(string product, string name) => await (product == "postgresql"
            ? TestDatabase.CreateAsync(await servers.PostgresAsync(), name)
            : TestDatabase.CreateAsync(await binlogs.GetAsync(product), name));
    }
}
