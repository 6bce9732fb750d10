using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>All that is no table, between two plain owners with different names. pg_dump is the judge.</summary>
public sealed class PostgresObjectTests(PipelineServers servers) : IClassFixture<PipelineServers>
{
    private const string Application = """
        CREATE EXTENSION pgcrypto; CREATE EXTENSION unaccent;
        CREATE SCHEMA store; CREATE TYPE store.state AS ENUM ('open'); CREATE TYPE unused AS ENUM ('a');
        CREATE DOMAIN positive AS int CHECK (VALUE > 0); CREATE TYPE pair AS (a int, b text);
        CREATE FUNCTION token() RETURNS text LANGUAGE plpgsql AS $$BEGIN RETURN encode(gen_random_bytes(8), 'hex');
          END$$;
        CREATE FUNCTION plain(text) RETURNS text LANGUAGE sql IMMUTABLE AS $$SELECT public.unaccent('public.unaccent',
          $1)$$;
        CREATE FUNCTION small(int) RETURNS boolean LANGUAGE sql AS 'SELECT $1 < 10';
        CREATE TABLE k (id serial PRIMARY KEY, tok text DEFAULT token(), v text, hits int DEFAULT 0 CHECK (small(hits)))
          WITH (fillfactor = 70);
        CREATE INDEX k_plain ON k (plain(v));
        ALTER TABLE k CLUSTER ON k_pkey, ALTER v SET STATISTICS 50, ALTER tok SET STORAGE MAIN;
        CREATE TABLE store.o (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, s store.state, k int REFERENCES k, n
          positive CHECK (n < 9));
        CREATE TABLE n (id int PRIMARY KEY, who varchar(9));
        INSERT INTO n VALUES (1, 'web'), (2, 'other');
        ALTER TABLE n ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
        CREATE POLICY own ON n TO web, shop USING (who = current_user);
        CREATE TABLE p (id int PRIMARY KEY, hits int) PARTITION BY RANGE (id); CREATE TABLE p1 PARTITION OF p DEFAULT;
        CREATE FUNCTION hit() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN NEW.hits = NEW.hits + 1; RETURN NEW; END$$;
        CREATE TRIGGER hit BEFORE INSERT ON k FOR EACH ROW EXECUTE FUNCTION hit();
        ALTER TABLE k ENABLE ALWAYS TRIGGER hit;
        CREATE TRIGGER hit BEFORE INSERT ON p FOR EACH ROW EXECUTE FUNCTION hit();
        CREATE RULE told AS ON UPDATE TO k DO ALSO (NOTIFY a; NOTIFY b);
        CREATE VIEW grouped AS SELECT id, v, count(*) FROM k GROUP BY id;
        CREATE VIEW "Odd view" AS SELECT id, who FROM n WHERE who IN ('web', 'x');
        CREATE VIEW above AS SELECT * FROM "Odd view";
        ALTER VIEW above ALTER id SET DEFAULT 1;
        CREATE MATERIALIZED VIEW mv AS SELECT count(*) FROM k; CREATE UNIQUE INDEX ON mv (count);
        CREATE FUNCTION total(a int DEFAULT 1) RETURNS bigint LANGUAGE sql BEGIN ATOMIC SELECT 1; SELECT count(*) FROM
          k; END;
        CREATE AGGREGATE joined(text) (sfunc = textcat, stype = text); CREATE PROCEDURE nothing() LANGUAGE sql AS '';
        CREATE TEXT SEARCH CONFIGURATION words (COPY = simple);
        CREATE STATISTICS st ON id, v FROM k;
        CREATE SEQUENCE free START 5;
        CREATE INDEX ON k USING gin (to_tsvector('words', v));
        GRANT SELECT ON n, above TO web;
        GRANT UPDATE (v) ON k TO web;
        GRANT USAGE ON k_id_seq TO web;
        REVOKE ALL ON FUNCTION total FROM PUBLIC;
        GRANT CREATE ON SCHEMA public TO web;
        ALTER DEFAULT PRIVILEGES IN SCHEMA store GRANT SELECT ON TABLES TO web;
        COMMENT ON TABLE k IS 'it''s;
        k';
        COMMENT ON COLUMN k.v IS 'v';
        COMMENT ON VIEW above IS 'a';
        COMMENT ON TRIGGER hit ON k IS 't';
        COMMENT ON CONSTRAINT k_pkey ON k IS 'c';
        ALTER DATABASE shop SET timezone = 'Asia/Tokyo';
        ALTER DATABASE shop SET search_path = public, store;
        COMMENT ON DATABASE shop IS 'db';
        ALTER ROLE shop IN DATABASE shop SET work_mem='5MB';
        GRANT CONNECT ON DATABASE shop TO web;
        INSERT INTO k (v) VALUES ('é'); INSERT INTO p VALUES (1, 0);
        """;

    private readonly string _name = "o" + Guid.NewGuid().ToString("N")[..8];

    [Fact]
    public async Task TheTargetIsPassiveAndFollowsUntilTheCutoverMakesBothDumpsEqual()
    {
        await using var server = await ServerAsync(DumpProgram());
        await using var pipeline = await NewAsync(server, Application);
        await pipeline.ReplicateAsync("--allow-drops");
        Assert.Equal(["0|2"], await pipeline.Target.LinesAsync($"SET LOCAL ROLE {_name}_web; "
            + "SELECT count(*), (SELECT reltuples FROM pg_class WHERE relname = 'n') FROM n"));
        await pipeline.Target.RunAsync($"SET LOCAL ROLE {_name}_new; CREATE VIEW mine AS SELECT who FROM above; "
            + $"GRANT SELECT (who) ON mine TO {_name}_web");

        await MigrateAsync(pipeline, """
            CREATE OR REPLACE FUNCTION small(int) RETURNS boolean LANGUAGE sql AS 'SELECT $1 < 100';
            INSERT INTO k (hits) VALUES (50); UPDATE k SET v = 'è'; INSERT INTO p VALUES (2, 0)
            """, """
            DROP VIEW "Odd view" CASCADE; DROP POLICY own ON n; ALTER TABLE n ALTER who TYPE text;
            CREATE VIEW "Odd view" AS SELECT who, id FROM n; CREATE VIEW above AS SELECT who FROM "Odd view";
            CREATE POLICY own ON n USING (who = current_user); DROP PROCEDURE nothing; DROP TYPE unused;
            REVOKE SELECT ON n FROM web; CREATE VIEW latest AS SELECT 1 AS one
            """);
        await pipeline.UntilAsync(
            async _ => await pipeline.Target.LinesAsync("SELECT to_regclass('latest')") is ["latest"], () => "a view");
        await pipeline.UntilEqualAsync(withDdl: false);
        await pipeline.Target.RunAsync($"SET LOCAL ROLE {_name}_web; TABLE mine",
            "DROP VIEW mine; ALTER INDEX k_pkey RENAME TO other; ALTER TABLE k ALTER hits SET DEFAULT 7");

        Assert.Contains("It is safe to switch", await pipeline.CommandAsync(0, "cutover", "--accept", _name));
        Assert.Equal(await DumpAsync(_name), await DumpAsync($"{_name}_copy"));
        Assert.Equal(["2", "2024-01-02"],
            await pipeline.Target.LinesAsync("TABLE mv; SELECT '2024-01-01 23:30Z'::timestamptz::date"));

        await pipeline.CommandAsync(0, "cutover", "--undo");
        await MigrateAsync(pipeline, "INSERT INTO k DEFAULT VALUES; INSERT INTO n VALUES (3, 'c')");
        await pipeline.UntilEqualAsync(withDdl: false);
        Assert.Contains("rule public.k.told", await pipeline.CommandAsync(0, "delete"));
        const string States = "SELECT tgrelid::regclass, tgenabled FROM pg_trigger WHERE tgname = 'hit'";
        Assert.Equal(await pipeline.Source.LinesAsync(States), await pipeline.Target.LinesAsync(States));
    }

    [Fact]
    public async Task AFunctionThatThePipelineCreatesDuringACutoverIsCreatedOnceAndStaysFollowed()
    {
        const string Function = "CREATE OR REPLACE FUNCTION answer() RETURNS int LANGUAGE sql AS";
        await using var server = await ServerAsync(DumpProgram());
        await using var pipeline = await NewAsync(server, "CREATE TABLE n (id int PRIMARY KEY, v int); "
            + "CREATE INDEX missing ON n (v); CREATE VIEW shown AS TABLE n");
        await pipeline.ReplicateAsync();

        // The cutover's index waits for the pipeline's function, whose commit waits until the cutover has read.
        await pipeline.Target.RunAsync("DROP INDEX missing", """
            CREATE FUNCTION interleave() RETURNS event_trigger LANGUAGE plpgsql AS $$BEGIN
              PERFORM pg_advisory_xact_lock(CASE tg_tag WHEN 'CREATE INDEX' THEN 1 ELSE 2 END);
              WHILE NOT EXISTS (SELECT FROM pg_locks l JOIN pg_database d ON d.oid = l.database
                  WHERE datname = current_database() AND locktype = 'advisory'
                    AND CASE tg_tag WHEN 'CREATE INDEX' THEN objid = 2 ELSE NOT granted END)
                  AND to_regproc('public.answer') IS NULL LOOP
                PERFORM pg_sleep(0.05);
              END LOOP;
            END$$;
            CREATE EVENT TRIGGER interleave ON ddl_command_start WHEN TAG IN ('CREATE INDEX', 'CREATE FUNCTION')
              EXECUTE FUNCTION interleave();
            ALTER EVENT TRIGGER interleave ENABLE ALWAYS
            """);
        var cutover = pipeline.CommandAsync(0, "cutover", "--accept", _name);
        await UntilTargetAsync("SELECT count(*) FROM pg_stat_activity "
            + "WHERE datname = current_database() AND wait_event = 'PgSleep'", "1");
        await MigrateAsync(pipeline, $"{Function} 'SELECT 1'");

        Assert.DoesNotContain("already exists", await cutover);
        await pipeline.CommandAsync(0, "cutover", "--undo");
        await MigrateAsync(pipeline, $"{Function} 'SELECT 2'");
        await UntilTargetAsync("SELECT answer()", "2");

        Task UntilTargetAsync(string query, string expected) => pipeline.UntilAsync(
            async _ => (await pipeline.Target.LinesAsync(query)).Single() == expected, () => $"{expected}: {query}");
    }

    [Fact]
    public async Task WhatCannotBeCopiedIsNamedAndOpensNoRows()
    {
        await using var other = await PrivatePostgres.StartAsync();
        await using var server = await ServerAsync(DumpProgram());
        await using var pipeline = await NewAsync(server, """
            CREATE TABLE n (id int PRIMARY KEY, who text); CREATE TABLE private (id serial PRIMARY KEY);
            COMMENT ON TABLE private IS 'secret'; CREATE VIEW shown AS TABLE private;
            CREATE FUNCTION one() RETURNS int LANGUAGE sql AS 'SELECT 1';
            ALTER TABLE n ENABLE ROW LEVEL SECURITY; CREATE POLICY anyone ON n USING (true);
            CREATE POLICY but ON n AS RESTRICTIVE TO web USING (id > 1)
            """);
        var target = await TestDatabase.CreateAsync(other, "copy");
        pipeline.TargetUrl = target.Url;
        var plan = await pipeline.ReplicateAsync("--exclude", "private");
        Assert.All([$"CREATE ROLE {_name}_web;", "view public.shown", "--allow-source-code"],
            text => Assert.Contains(text, plan));
        Assert.Equal(["t|0|NULL|NULL"], await target.LinesAsync("SELECT relrowsecurity, (SELECT count(*) FROM "
            + "pg_policy), to_regproc('one'), to_regclass('private_id_seq') FROM pg_class WHERE relname = 'n'"));
        Assert.Contains("public.n.but", await pipeline.CommandAsync(1, "cutover"));

        await target.RunAsync($"CREATE ROLE {_name}_web");
        await pipeline.CommandAsync(0, "cutover", "--accept", "public.shown,public.one");
        Assert.Equal(["anyone", "but"], await target.LinesAsync("SELECT polname FROM pg_policy"));
    }

    [Fact]
    public async Task WithoutPgDumpTheTablesAreCopiedAndTheRestIsNamed()
    {
        await using var server = await ServerAsync("absent");
        await using var pipeline = await NewAsync(server, Application.Split("CREATE TEXT SEARCH")[0]);
        Assert.Contains("it needs pg_dump", await pipeline.ReplicateAsync());
        await MigrateAsync(pipeline, "CREATE TABLE later (id int PRIMARY KEY); INSERT INTO later VALUES (1); "
            + "ALTER TABLE later ENABLE ROW LEVEL SECURITY");
        await pipeline.UntilEqualAsync(withDdl: false);
        Assert.Equal(["later", "n"],
            await pipeline.Target.LinesAsync("SELECT relname FROM pg_class WHERE relrowsecurity"));
        var report = await pipeline.CommandAsync(1, "cutover");
        Assert.All(["public.k.hit", "public.n.own", "public.mv", "public.total"],
            name => Assert.Contains(name, report));
    }

    private static string DumpProgram()
    {
        PrivatePostgres.Require();
        return Path.Combine(PrivatePostgres.Binaries()!, "pg_dump");
    }

    private static Task<MillraceServer> ServerAsync(string program) =>
        MillraceServer.StartWithEnvironment($"MILLRACE_PG_DUMP={program}");

    private Task MigrateAsync(TestPipeline pipeline, params string[] transactions) => pipeline.Source.RunAsync(
        transactions.Select(sql => $"SET LOCAL ROLE {_name}; DO $all$ BEGIN EXECUTE $sql${sql}$sql$; END $all$"
            .Replace(" web", $" {_name}_web").Replace(" shop", $" {_name}")));

    private async Task<string> DumpAsync(string database)
    {
        var port = (await servers.PostgresAsync()).Port;
        var dump = await ChildProcess.Run("", DumpProgram(), ["--schema-only", "--create", "--no-publications",
            "-T", "*.millrace_*", $"postgresql://postgres@127.0.0.1:{port}/{database}"]);
        return string.Join('\n', dump.Split('\n').Where(line => !line.StartsWith('\\')))
            .Replace($"{_name}_copy", _name).Replace($"{_name}_new", _name);
    }

    private async Task<TestPipeline> NewAsync(MillraceServer server, string schema)
    {
        var postgres = await servers.PostgresAsync();
        var pipeline = new TestPipeline(server, _name,
            await TestDatabase.CreateAsync(postgres, _name), await TestDatabase.CreateAsync(postgres, $"{_name}_copy"))
        {
            SourceUrl = $"postgresql://{_name}@127.0.0.1:{postgres.Port}/{_name}",
            TargetUrl = $"postgresql://{_name}_new@127.0.0.1:{postgres.Port}/{_name}_copy",
        };
        await pipeline.Source.RunAsync($"""
            CREATE ROLE {_name}_web; CREATE ROLE {_name} LOGIN REPLICATION BYPASSRLS; CREATE ROLE {_name}_new LOGIN;
            ALTER DATABASE {_name} OWNER TO {_name}; ALTER DATABASE {_name}_copy OWNER TO {_name}_new
            """);
        await MigrateAsync(pipeline, schema);
        return pipeline;
    }
}
