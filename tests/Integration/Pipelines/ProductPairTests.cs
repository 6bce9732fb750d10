using Millrace.Integration.Connect;
using Millrace.Integration.MySql.Binlog;
using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;
using static Millrace.Integration.Pipelines.PipelineCommands;

namespace Millrace.Integration.Pipelines;

/// <summary>Pipelines between PostgreSQL, MySQL and MariaDB, by users who have only the documented privileges.
/// </summary>
[Collection(nameof(BinlogServers))]
public sealed class ProductPairTests(Servers servers, BinlogServers binlogs)
{
    private const string PostgresShop = """
        CREATE TYPE mood AS ENUM ('sad', 'ok'); CREATE DOMAIN year AS int CHECK (VALUE > 1900);
        CREATE TABLE people (id serial PRIMARY KEY, email text NOT NULL UNIQUE, mood mood DEFAULT 'ok', born year,
          code char(3), is_new bool DEFAULT true, total numeric(8,2) DEFAULT 4.99, any_number numeric, r real,
          d float8, photo bytea, day date, at timestamptz DEFAULT now(), seen timestamp(3), clock time, tags text[],
          doc jsonb, raw json, token uuid, flags bit(3), note text DEFAULT 'it''s', words tsvector, host inet,
          twice int GENERATED ALWAYS AS (id * 2) STORED);
        CREATE TABLE visits (page text, person smallint REFERENCES people ON DELETE CASCADE, n int CHECK (n > 0),
          PRIMARY KEY (person, page));
        CREATE TABLE payments (day int, id serial, PRIMARY KEY (day, id)); INSERT INTO payments VALUES (1), (1);
        CREATE INDEX ON people (note); CREATE INDEX partial ON visits (n) WHERE n > 5;
        INSERT INTO people (email, born, code, any_number, r, d, photo, day, at, seen, clock, tags, doc, raw, token,
          flags, words, host) VALUES ('é😀', 1984, 'ab', 1.50, 0.1, 1e20, '\x00ff', '2024-02-29',
          '2024-01-01 12:00:00.5+02', '1969-12-31 23:59:59.999', '23:59:59.000001', '{a,"b c",NULL}',
          '{"b": 1.50, "a": [null]}', '{"b" : 1}', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '011', 'fat cat', '::1');
        INSERT INTO people (email, mood, is_new, total, at, note) VALUES ('É😀', NULL, NULL, NULL, NULL, NULL);
        INSERT INTO visits SELECT page || n, 1, n FROM unnest('{a,A,_}'::text[]) page, generate_series(1, 200) n
        """;

    private const string MySqlShop = """
        CREATE TABLE people (id bigint unsigned AUTO_INCREMENT PRIMARY KEY, email varchar(40) NOT NULL UNIQUE,
          mood enum('sad','ok') DEFAULT 'ok', roles set('a','b'), born year, is_new tinyint(1) DEFAULT 1, one bit(1),
          flags bit(3), big int unsigned zerofill, total decimal(8,2) DEFAULT 4.99, r float, d double, photo blob,
          day date, at timestamp(3) NULL DEFAULT CURRENT_TIMESTAMP(3), seen datetime, span time(2), doc json,
          place geometry, note text CHARACTER SET latin1, twice int AS (is_new * 2) STORED);
        CREATE TABLE visits (n int, person bigint unsigned, PRIMARY KEY (person, n), KEY people (n),
          FOREIGN KEY (person) REFERENCES people (id));
        INSERT INTO people (email, roles, born, one, flags, big, r, d, photo, day, at, seen, span, doc, place, note)
          VALUES ('é😀', 'a,b', 1984, 1, 3, 4000000000, 0.1, 1e20, X'00ff', '2024-02-29', '2024-01-01 10:00:00.5',
          '1000-01-01 00:00:00', '-838:00:00.5', '{"a": [1.5]}', POINT(1, 2), 'ü');
        INSERT INTO people (email, mood, is_new, total, at) VALUES ('b', NULL, NULL, NULL, NULL);
        CREATE VIEW five AS SELECT 0 n UNION SELECT 1 UNION SELECT 2 UNION SELECT 3 UNION SELECT 4;
        INSERT INTO visits SELECT a.n + b.n * 5 + c.n * 25 + d.n * 125 + e.n * 625 + f.n * 3125, 1 FROM
          five a, five b, five c, five d, five e, five f;
        DROP VIEW five;
        """;

    private readonly string _name = "p" + Guid.NewGuid().ToString("N")[..8];

    private PrivatePostgres Postgres => servers.Postgres;

    [Theory]
    [InlineData("mysql")]
    [InlineData("mariadb", Explicit = true)]
    public async Task PostgresIsCopiedToMySqlAndRepaired(string product)
    {
        var mysql = await binlogs.GetAsync(product);
        await CreateAsync(
            product, $"GRANT ALL ON {_name}.* TO {_name}; REVOKE DELETE, INDEX ON {_name}.* FROM {_name}");
        await Postgres.SqlAsync(_name, $"ALTER ROLE {_name} REPLICATION; SET ROLE {_name}; {PostgresShop}");
        await using var server = await MillraceServer.Start();
        var file = binlogs.Certificates.Write($"{_name}.password", Password + "\n");
        string[] replicate = ["replicate", PostgresUrl(""), MySqlUrl(product, mysql.Port, $":{Password}")];
        Assert.Contains("cannot use the source", await server.RunAsync(2, replicate));
        replicate = [.. replicate, "--source-password-file", file];
        Assert.Contains("lacks the privileges DELETE, INDEX for", await server.RunAsync(2, replicate));
        await mysql.ScriptAsync($"GRANT ALL ON {_name}.* TO {_name}");

        var printed = await server.RunAsync(0, replicate);
        Assert.Contains($"{file} is not read again: the server may not read that file", printed);
        foreach (var expected in (string[])["after the point: public.people (any_number)", "public.people (twice)",
            "768 characters in a key or unique column: public.people (email)", "partial of public.visits"])
            Assert.Contains(expected, printed);
        Assert.Equal("1\té😀\tok\t1984\tab \t1\t4.99\t1\t0.1\t1e20\t00FF\t2024-02-29\t2024-01-01 10:00:00.500000\t"
            + "1969-12-31 23:59:59.999\t23:59:59.000001\t\"b c\"\t1\t{\"b\" : 1}\t"
            + "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11\t3\tit's\t'cat' 'fat'\t::1\n", await mysql.ScriptAsync("""
            SELECT id, email, mood, born, code, is_new, total, any_number = 1.5, r, d, HEX(photo), day, at, seen, clock,
              JSON_EXTRACT(tags, '$[1]'), JSON_EXTRACT(doc, '$.b') + 0 = 1.5, raw, token, flags + 0, note, words, host
            FROM people WHERE id = 1
            """, _name));

        await Postgres.SqlAsync(_name, "DELETE FROM visits WHERE n > 190; UPDATE people SET note = 'x' WHERE id = 2");
        await server.RunAsync(0, "pipeline", "verify", _name);
        await mysql.ScriptAsync("UPDATE people SET d = 1.0000000000000002e20, tags = '[]' WHERE id = 1; "
            + "DELETE FROM visits WHERE page = 'A7'; INSERT INTO visits VALUES ('stray', 2, 1)", _name);
        var report = await server.RunAsync(1, "pipeline", "verify", _name);
        Assert.Contains("key 1 of table public.people differs in d, tags\n", report);
        Assert.Contains("key 1, A7 of table public.visits is missing", report);
        Assert.Contains("key 2, stray of table public.visits is not in the source", report);
        Assert.Contains("570 rows of the source, 0 differ; 2 repaired",
            await server.RunAsync(0, "pipeline", "verify", _name, "--repair"));

        await Postgres.SqlAsync(_name, "SELECT setval('people_id_seq', 40)");
        await server.RunAsync(0, "pipeline", "cutover", _name, "--accept", "public.people.twice");
        await server.RunAsync(0, "pipeline", "delete", _name);
        Assert.Equal("570\t54435\n41\tok\t1\t4.99\tit's\t1\n0\n3\n", await mysql.ScriptAsync("""
            SELECT COUNT(*), SUM(n) FROM visits; INSERT INTO people (email) VALUES ('new');
            SELECT id, mood, is_new, total, note, at IS NOT NULL FROM people WHERE email = 'new';
            DELETE FROM people WHERE id = 1; SELECT COUNT(*) FROM visits;
            INSERT INTO payments (day) VALUES (2); SELECT id FROM payments WHERE day = 2
            """, _name));
    }

    [Theory]
    [InlineData("mysql")]
    [InlineData("mariadb", Explicit = true)]
    public async Task MySqlIsCopiedToPostgresAndVerifiedUnderWrites(string product)
    {
        var mysql = await binlogs.GetAsync(product);
        await CreateSourceAsync(product);
        await using var server = await MillraceServer.Start();
        string[] replicate =
            ["replicate", MySqlUrl(product, mysql.Port, ""), PostgresUrl($":{Password}"), "--http", server.Http];
        const string Variable = $"MILLRACE_SOURCE_PASSWORD={Password}";
        await Postgres.SqlAsync(_name, $"GRANT SET ON PARAMETER session_replication_role TO {_name}");

        Assert.Contains("give --cast defaults", await RunWithAsync(Variable, 0, replicate));
        Assert.Equal("1|é😀|ok|a,b|1984|1|t|011|4000000000|4.99|0.1|1e+20|\\x00ff|2024-02-29|2024-01-01 10:00:00.5|"
            + "1000-01-01 00:00:00|-838:00:00.5|[1.5]|SRID=0;0101000000000000000000F03F0000000000000040|ü|2",
            await Postgres.ScalarAsync<string>(_name, "SELECT concat_ws('|', id, email, mood, roles, born, is_new, "
                + "one, flags, big, total, r, d, photo, day, at AT TIME ZONE 'UTC', seen, span, doc::jsonb -> 'a', "
                + "place, note, twice) FROM people WHERE id = 1"));

        await Postgres.SqlAsync(_name, "DELETE FROM visits WHERE n = 12000");
        var verifying = server.RunAsync(1, "pipeline", "verify", _name);
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (!verifying.IsCompleted && await pace.WaitForNextTickAsync(TestContext.Current.CancellationToken))
            await mysql.ScriptAsync("UPDATE people SET d = d * 1.001", _name);
        Assert.Contains("people: 2 rows of the source, 0 differ", await verifying);
        Assert.Contains("visits: 15625 rows of the source, 1 differ", await verifying);
        await server.RunAsync(0, "pipeline", "verify", _name, "--repair");
        var accepted = "case-sensitivity";
        if (product == "mariadb")
        {
            // MariaDB's JSON is a text with a check, and the target's text takes any value.
            var refusal = await server.RunAsync(1, "pipeline", "cutover", _name, "--accept", accepted);
            Assert.Contains("people.doc_check: the target has no counterpart of CHECK (json_valid(`doc`))", refusal);
            accepted += $",{_name}.people.doc_check";
            Assert.Contains($"--accept {accepted}'", refusal);
        }
        await server.RunAsync(0, "pipeline", "cutover", _name, "--accept", accepted);
        await server.RunAsync(0, "pipeline", "delete", _name);
        Assert.Equal("3 ok 4.99 15625 1", await Postgres.ScalarAsync<string>(_name, "INSERT INTO people (email) "
            + "VALUES ('new') RETURNING concat_ws(' ', id, mood, total, (SELECT count(*) FROM visits), "
            + "(SELECT count(*) FROM pg_constraint WHERE contype = 'f' AND conrelid = 'visits'::regclass))"));
    }

    [Theory(Explicit = true)]
    [InlineData("mysql", "mariadb")]
    [InlineData("mariadb", "mysql")]
    public async Task MySqlAndMariaDbAreCopiedToEachOther(string from, string to)
    {
        const string Rows = "SELECT id, email, mood, roles, born, one + 0, big, r, d, HEX(photo), at, seen, span, "
            + "JSON_EXTRACT(doc, '$.a[0]'), ST_AsText(place), note, twice FROM people; SELECT SUM(n) FROM visits";
        var (source, target) = (await binlogs.GetAsync(from), await binlogs.GetAsync(to));
        await CreateSourceAsync(from);
        await target.ScriptAsync(UserScript($"GRANT ALL ON {_name}.* TO {_name}"));
        await using var server = await MillraceServer.Start();

        await server.RunAsync(
            0, "replicate", MySqlUrl(from, source.Port, $":{Password}"), MySqlUrl(to, target.Port, $":{Password}"));
        await server.RunAsync(0, "pipeline", "cutover", _name);
        Assert.Equal(await source.ScriptAsync(Rows, _name), await target.ScriptAsync(Rows, _name));
    }

    [Fact(Explicit = true)]
    public async Task ATargetThatCannotRepeatCascadesIsRefusedAlsoIfItWouldShareTheCapture()
    {
        var mysql = await binlogs.GetAsync("mysql");
        await CreateSourceAsync("mysql");
        await mysql.ScriptAsync("DROP TABLE visits; CREATE TABLE pets (id int PRIMARY KEY, person bigint unsigned, "
            + "FOREIGN KEY (person) REFERENCES people (id) ON DELETE CASCADE)", _name);
        await Postgres.SqlAsync(_name, $"GRANT SET ON PARAMETER session_replication_role TO {_name}");
        await using var redis = await StoreTarget.StartAsync(new RedisTarget());
        await using var server = await MillraceServer.Start();
        var source = MySqlUrl("mysql", mysql.Port, $":{Password}");
        await server.RunAsync(0, "replicate", source, PostgresUrl($":{Password}"));

        string[] second = ["replicate", source, $"redis://127.0.0.1:{redis.Port}"];
        Assert.Contains("give --ignore-cascades", await server.RunAsync(2, second));
        Assert.Contains("from the journal of", await server.RunAsync(0, [.. second, "--ignore-cascades"]));
    }

    private string PostgresUrl(string password) => $"postgresql://{_name}{password}@127.0.0.1:{Postgres.Port}/{_name}";

    private string MySqlUrl(string product, int port, string password) =>
        $"{product}://{_name}{password}@127.0.0.1:{port}/{_name}"
        + $"?sslmode=verify-ca&sslrootcert={binlogs.Certificates.CaFile}";

    private string UserScript(string grants) =>
        $"CREATE DATABASE {_name} CHARACTER SET utf8mb4; "
        + $"CREATE USER {_name} IDENTIFIED BY '{Password}' REQUIRE SSL; {grants}";

    private async Task CreateSourceAsync(string product)
    {
        await CreateAsync(product, $"GRANT SELECT, SHOW VIEW, TRIGGER, EVENT, EXECUTE ON {_name}.* TO {_name}; "
            + $"GRANT RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {_name}");
        await (await binlogs.GetAsync(product)).ScriptAsync(MySqlShop, _name);
    }

    /// <summary>Creates a database and a user of the test's name in both servers.</summary>
    private async Task CreateAsync(string product, string grants)
    {
        servers.Require();
        await (await binlogs.GetAsync(product)).ScriptAsync(UserScript(grants));
        await Postgres.SqlAsync("postgres", $"CREATE ROLE {_name} LOGIN PASSWORD '{Password}'");
        await Postgres.CreateDatabaseAsync(_name, $"OWNER {_name}");
        await Postgres.RequirePasswordAsync(_name, "scram-sha-256");
    }
}
