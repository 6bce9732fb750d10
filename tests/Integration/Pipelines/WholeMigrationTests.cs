using System.Text.RegularExpressions;
using Millrace.Integration.Migrations;
using Millrace.Integration.MySql.Binlog;

namespace Millrace.Integration.Pipelines;

/// <summary>Migrations that concern more than one table's columns. The databases' catalogs are the judges.</summary>
[Collection(nameof(BinlogServers))]
public sealed partial class WholeMigrationTests(PipelineServers servers, BinlogServers binlogs)
    : IClassFixture<PipelineServers>
{
    private const string Schema = """
        CREATE TYPE state AS ENUM ('new', 'old', 'done'); CREATE TYPE kind AS ENUM ('a');
        CREATE TYPE place AS (x int, y int); CREATE DOMAIN small AS int CONSTRAINT below CHECK (VALUE < 10);
        CREATE TABLE jobs (id int PRIMARY KEY, state state NOT NULL DEFAULT 'new', past state[]);
        CREATE TABLE kinds (kind kind PRIMARY KEY); CREATE TABLE sizes (id int PRIMARY KEY, size small);
        CREATE TABLE pins (id int PRIMARY KEY, at place); CREATE TABLE pairs (a int, b int, PRIMARY KEY (a, b));
        CREATE TABLE accounts (id char(4) PRIMARY KEY);
        CREATE TABLE notes (id serial PRIMARY KEY, account char(4) REFERENCES accounts, n int);
        CREATE TABLE items (id serial PRIMARY KEY, v text UNIQUE);
        CREATE TABLE parts (id serial PRIMARY KEY, item int CONSTRAINT up REFERENCES items);
        ALTER TABLE parts ADD CONSTRAINT positive CHECK (item > 0) NOT VALID;
        INSERT INTO jobs VALUES (1, 'old', '{new}'), (2, 'done', NULL); INSERT INTO kinds VALUES ('a');
        INSERT INTO sizes VALUES (1, 1); INSERT INTO pins VALUES (1, (1, 2)); INSERT INTO pairs VALUES (1, 2);
        INSERT INTO accounts VALUES ('abc'); INSERT INTO notes (account) VALUES ('abc');
        INSERT INTO items (v) VALUES ('a'); INSERT INTO parts (item) VALUES (1)
        """;

    /// <summary>What <see cref="TestDatabase.ContentsAsync"/> leaves out.</summary>
    private const string Objects = """
        SELECT concat_ws(' ', conrelid::regclass, conname, pg_get_constraintdef(oid)) FROM pg_constraint
          WHERE oid >= 16384 AND conname NOT LIKE 'millrace%'
        UNION ALL SELECT concat_ws(' ', typname, typnotnull, typdefault,
            ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = typrelid AND attnum > 0 AND NOT attisdropped))
          FROM pg_type WHERE oid >= 16384 AND typelem = 0 AND typname !~ '^millrace_(pipelines|copy)'
        UNION ALL SELECT concat_ws(' ', seqrelid::regclass, refobjid::regclass)
          FROM pg_sequence LEFT JOIN pg_depend ON objid = seqrelid AND deptype = 'a'
        """;

    private static readonly string[] Derivable =
    [
        "ALTER TABLE parts ALTER CONSTRAINT up DEFERRABLE INITIALLY DEFERRED, VALIDATE CONSTRAINT positive",
        "ALTER TYPE kind RENAME TO sort; ALTER INDEX kinds_pkey RENAME TO by_sort",
        "ALTER TABLE notes RENAME TO memos; ALTER SEQUENCE notes_id_seq RENAME TO memos_id_seq",
        "ALTER TABLE pairs ADD n serial",
    ];

    private static readonly string[] Copied =
    [
        "ALTER DOMAIN small DROP CONSTRAINT below; UPDATE sizes SET size = 50",
        "ALTER DOMAIN small ADD CONSTRAINT above CHECK (VALUE > 20); ALTER DOMAIN small SET DEFAULT 30",
        "ALTER TABLE accounts ALTER id TYPE varchar(40); ALTER TABLE memos ALTER account TYPE varchar(40)",
        """
        UPDATE jobs SET state = 'new' WHERE state = 'old'; CREATE TYPE next AS ENUM ('done', 'new', 'lost');
        ALTER TABLE jobs ALTER state DROP DEFAULT, ALTER state TYPE next USING state::text::next,
          ALTER past TYPE next[] USING past::text::next[], ALTER state SET DEFAULT 'lost';
        DROP TYPE state; ALTER TYPE next RENAME TO state; INSERT INTO jobs VALUES (3)
        """,
        "ALTER TYPE place ADD ATTRIBUTE z int; INSERT INTO pins VALUES (2, (1, 2, 3))",
        "ALTER TABLE pairs DROP CONSTRAINT pairs_pkey, ADD PRIMARY KEY (b, a)",
        "DROP SEQUENCE pairs_n_seq CASCADE; ALTER TABLE pairs ALTER n ADD GENERATED ALWAYS AS IDENTITY",
    ];

    private static readonly string[] Shadows =
    [
        "CREATE TABLE shadow (LIKE items INCLUDING ALL, n int NOT NULL DEFAULT 5); INSERT INTO shadow TABLE items",
        "ALTER TABLE memos ADD wide bigint NOT NULL DEFAULT nextval('memos_id_seq')",
    ];

    private static readonly string[] Swaps =
    [
        """
        ALTER SEQUENCE items_id_seq OWNED BY shadow.id; DROP TABLE items CASCADE; ALTER TABLE shadow RENAME TO items;
        ALTER INDEX shadow_pkey RENAME TO items_pkey; ALTER INDEX shadow_v_key RENAME TO items_v_key;
        ALTER TABLE parts ADD CONSTRAINT up FOREIGN KEY (item) REFERENCES items; INSERT INTO items (v) VALUES ('b')
        """,
        """
        ALTER SEQUENCE memos_id_seq OWNED BY memos.wide; ALTER TABLE memos DROP id, ADD PRIMARY KEY (wide);
        ALTER TABLE memos RENAME wide TO id
        """,
        """
        ALTER TABLE parts RENAME TO former; ALTER INDEX parts_pkey RENAME TO former_pkey;
        ALTER SEQUENCE parts_id_seq RENAME TO former_id_seq;
        CREATE TABLE parts (id bigserial PRIMARY KEY, item int REFERENCES items); INSERT INTO parts TABLE former
        """,
    ];

    /// <summary>The second swap leaves a foreign key to the name as it is.</summary>
    private static readonly string[] MySqlSwaps =
    [
        """
        CREATE INDEX noted ON tags (note) COMMENT 'ON DELETE CASCADE';
        CREATE TABLE _tags_gho LIKE tags; ALTER TABLE _tags_gho ADD n int NOT NULL DEFAULT 5;
        INSERT INTO _tags_gho SELECT *, 6 FROM tags; RENAME TABLE tags TO _tags_del, _tags_gho TO tags;
        DROP TABLE _tags_del; CREATE TABLE _users_new LIKE users; INSERT INTO _users_new SELECT * FROM users
        """,
        "SET foreign_key_checks = 0; DROP TABLE users; RENAME TABLE _users_new TO users; SET foreign_key_checks = 1",
    ];

    private readonly string _name = "w" + Guid.NewGuid().ToString("N")[..8];

    [Fact]
    public async Task PostgresFollowsTypesKeysAndSwaps()
    {
        await using var pipeline = await OfOwnerAsync(Schema);
        await pipeline.ReplicateAsync();
        await FollowAsync(pipeline, Derivable);
        Assert.DoesNotMatch("left_to_copy|migration_unreadable|keys_replaced|key_changed|domain_changed",
            await pipeline.UntilStatusAsync("following"));
        await FollowAsync(pipeline, [.. Copied, .. Shadows]);
        await MigrateAsync(pipeline, Swaps);
        await pipeline.UntilFailedAsync($"millrace pipeline alter {_name} --allow-drops");
        await pipeline.CommandAsync(0, "alter", "--allow-drops");
        await FollowAsync(pipeline);
    }

    [Theory(Explicit = true)]
    [InlineData(1)]
    [InlineData(100)]
    public async Task PostgresFollowsThemAtAnySpeed(int atOnce)
    {
        await using var pipeline = await OfOwnerAsync(Schema);
        await pipeline.ReplicateAsync("--allow-drops");
        foreach (var some in Derivable.Concat(Copied).Concat(Shadows).Concat(Swaps).Chunk(atOnce))
            await FollowAsync(pipeline, some);
        var indexes = Enumerable.Range(1, 40).ToList();
        await FollowAsync(pipeline, string.Concat(indexes.Select(n => $"CREATE INDEX i{n} ON memos (n);")));
        await FollowAsync(pipeline, indexes.Select(n => $"DROP INDEX i{n}; UPDATE memos SET n = {n}"));
    }

    [Fact]
    public async Task AMigrationArrivesWithTheRowsOfItsTransaction()
    {
        await using var pipeline = await NewAsync("postgresql", "postgresql", """
            CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE gone (id int PRIMARY KEY);
            CREATE TABLE versions (n int PRIMARY KEY); CREATE TABLE log (n int PRIMARY KEY)
            """);
        Assert.Contains("--event-trigger", await pipeline.ReplicateAsync("--allow-drops"));
        await pipeline.Source.RunAsync("ALTER TABLE t ADD a int; INSERT INTO versions VALUES (1)");
        Assert.Equal(["2|gone"], await FirstSeenWithAsync("versions"));

        await pipeline.CommandAsync(0, "alter", "--event-trigger");
        await pipeline.UntilAsync(async _ => await TriggersAsync() is [_, ..], () => "the triggers");
        await pipeline.Source.RunAsync(
            "BEGIN; SAVEPOINT s; ALTER TABLE t ADD b int; DROP TABLE gone; INSERT INTO log VALUES (1); COMMIT");
        Assert.Equal(["3|NULL"], await FirstSeenWithAsync("log"));

        await pipeline.Source.RunAsync($"CREATE ROLE {_name}; ALTER TABLE t OWNER TO {_name}",
            $"REVOKE SELECT ON pg_locks FROM PUBLIC; SET LOCAL ROLE {_name}; ALTER TABLE t ADD c int");
        await pipeline.UntilEqualAsync();
        await pipeline.CommandAsync(0, "delete");
        Assert.Empty(await TriggersAsync());

        Task<List<string>> TriggersAsync() => pipeline.Source.LinesAsync(
            "SELECT evtname FROM pg_event_trigger UNION SELECT nspname FROM pg_namespace WHERE nspname ~ 'millrace'");

        async Task<List<string>> FirstSeenWithAsync(string table)
        {
            List<string> seen = [];
            await pipeline.UntilAsync(async _ => (seen = await pipeline.Target.LinesAsync(
                $"SELECT relnatts, (SELECT relname FROM pg_class WHERE relname = 'gone') FROM pg_class, {table} "
                + "WHERE relname = 't'")).Count > 0, () => table);
            return seen;
        }
    }

    [Fact]
    public async Task TheSteadyComparisonScansNoTableThatLacksStatistics()
    {
        await using var pipeline = await OfOwnerAsync("""
            CREATE TABLE t (id int PRIMARY KEY) WITH (autovacuum_enabled = off);
            INSERT INTO t SELECT generate_series(1, 20000)
            """);
        await pipeline.ReplicateAsync("--no-topics");

        // A pass reads each row for a bound and for a checksum. Only the first copy may scan the table.
        await pipeline.UntilAsync(_ => HasCountedAsync("idx_tup_fetch >= 40000"), () => "a pass by the index");
        Assert.True(await HasCountedAsync("seq_tup_read < 40000"));

        async Task<bool> HasCountedAsync(string condition) => await pipeline.Source.LinesAsync(
            $"SELECT 1 FROM pg_stat_user_tables WHERE relname = 't' AND {condition}") is [_];
    }

    [Theory]
    [InlineData("ALTER TABLE t DROP v, ADD v jsonb[] DEFAULT '{}'", false)]
    [InlineData("ALTER TABLE t DROP v, ADD v varchar", true)]
    [InlineData("ALTER TABLE t ALTER id TYPE bigint, ALTER COLUMN \"n\" TYPE bigint USING \"n\"::bigint", false)]
    [InlineData("ALTER TABLE t ALTER COLUMN \"n\" TYPE bigint USING \"n\"::bigint * 2", true)]
    [InlineData("ALTER TABLE t ALTER n TYPE int USING n * 2; ALTER TABLE t ALTER n TYPE bigint", true)]
    [InlineData("DO $$BEGIN EXECUTE 'ALTER TABLE t ALTER n TYPE bigint US' || 'ING 7'; END$$", true)]
    [InlineData("DO $$BEGIN EXECUTE 'ALTER TABLE t ALTER n TY' || 'PE oid'; END$$; ALTER TABLE t ALTER n TYPE bigint",
        true)]
    public async Task OnlyAChangeWhoseValuesAreUnknownIsCopied(string migration, bool isCopied)
    {
        await using var pipeline = await NewAsync("postgresql", "postgresql", """
            CREATE TABLE t (id int PRIMARY KEY, n int NOT NULL UNIQUE, v text, witness int);
            INSERT INTO t VALUES (1, -1, 'a', 0); ALTER TABLE t ADD filled bool DEFAULT true
            """);
        await pipeline.ReplicateAsync("--allow-drops", "--event-trigger", "--no-topics", "--compare", "off");
        await pipeline.UntilEqualAsync();
        await pipeline.Target.RunAsync("UPDATE t SET witness = 1"); // Only a copy undoes this.

        await pipeline.Source.RunAsync(migration, "INSERT INTO t (id, n) VALUES (2, 2)");

        if (!isCopied)
        {
            await pipeline.SendAsync(HttpMethod.Get, $"pipelines/{_name}?wait=true");
            Assert.Equal(["2|1"], await pipeline.Target.LinesAsync("SELECT count(*), max(witness) FROM t"));
            await pipeline.Target.RunAsync("UPDATE t SET witness = 0 WHERE id = 1");
        }
        await pipeline.UntilEqualAsync();
    }

    [Fact]
    public async Task TheEventTriggerTellsItsReplicaIdentityFromTheApplications()
    {
        await using var pipeline = await NewAsync("postgresql", "postgresql",
            "CREATE TABLE own (n int); CREATE TABLE later (id int PRIMARY KEY)");
        await pipeline.ReplicateAsync("--allow-drops", "--event-trigger", "--set-replica-identity", "--no-topics");
        await pipeline.Source.RunAsync(
            "ALTER TABLE own REPLICA IDENTITY FULL", "ALTER TABLE later DROP CONSTRAINT later_pkey");
        await pipeline.UntilEqualAsync();

        // The capture stores its record of the identities when it takes up a new table.
        await pipeline.Source.RunAsync("CREATE TABLE fresh AS SELECT 1 AS n");
        await pipeline.UntilEqualAsync();
        await pipeline.CommandAsync(0, "cutover");

        Assert.Equal(["own"], await pipeline.Target.LinesAsync(
            "SELECT relname FROM pg_class WHERE relreplident = 'f' AND relname !~ '^millrace'"));
    }

    [Fact]
    public async Task WhatACopyCannotMendStopsOnceAndWrongOptionsAreRefused()
    {
        await using var pipeline = await OfOwnerAsync("CREATE TABLE t (id int PRIMARY KEY, n int)");
        Assert.DoesNotContain("give --event-trigger", await pipeline.ReplicateAsync());
        Assert.Contains("cannot have an event trigger", await pipeline.CommandAsync(2, "alter", "--event-trigger"));
        Assert.Contains("the id t-1-2", await pipeline.CommandAsync(2, "alter", "--skip-migration", "t-1-2"));

        await pipeline.Target.RunAsync("CREATE TABLE own (whole t)");
        await MigrateAsync(pipeline, "ALTER TABLE t ALTER n TYPE bigint");
        await pipeline.UntilFailedAsync($"millrace pipeline resync {_name} --tables public.t");
        await pipeline.Target.RunAsync("DROP TABLE own");
        await pipeline.CommandAsync(0, "resync", "--tables", "public.t");
        await FollowAsync(pipeline);

        const string Audit = "CREATE TABLE audit (id int PRIMARY KEY); INSERT INTO audit VALUES (1)";
        await pipeline.Target.RunAsync($"SET LOCAL ROLE {_name}; {Audit}");
        await MigrateAsync(pipeline, Audit);
        var status = await pipeline.UntilFailedAsync("has rows already");
        await pipeline.CommandAsync(0, "alter", NamedOption().Match(status).Value.Split(' '));
        await FollowAsync(pipeline);
    }

    /// <summary>The same statements have the same effect in both databases.</summary>
    [Theory]
    [InlineData("mariadb", "postgresql")]
    [InlineData("postgresql", "mariadb")]
    [InlineData("mariadb", "mysql", Explicit = true)]
    public async Task AnotherProductGetsLaterDefinitions(string from, string to)
    {
        await using var pipeline = await NewAsync(from, to, """
            CREATE TABLE users (id int PRIMARY KEY, email varchar(9), code int, role varchar(9) DEFAULT 'admin',
              CONSTRAINT once UNIQUE (code));
            CREATE TABLE tags (id int PRIMARY KEY, name varchar(9) DEFAULT 'old');
            INSERT INTO users (id, email, code) VALUES (1, 'a', 1)
            """);
        await pipeline.ReplicateAsync("--allow-drops");
        await pipeline.Source.RunAsync("ALTER TABLE tags ALTER name SET DEFAULT 'new'",
            "ALTER TABLE tags ADD note int", "INSERT INTO tags (id) VALUES (1)");
        await pipeline.UntilEqualAsync(withDdl: false);
        await pipeline.Source.RunAsync("ALTER TABLE users DROP CONSTRAINT once",
            "INSERT INTO users (id, email, code) VALUES (2, 'b', 1)", "CREATE UNIQUE INDEX e ON users (email)",
            "ALTER TABLE users ADD active int NOT NULL DEFAULT 1",
            "CREATE TABLE posts (id int PRIMARY KEY, author int, "
            + "FOREIGN KEY (author) REFERENCES users (id) ON DELETE CASCADE); INSERT INTO posts VALUES (1, 1), (2, 2)");
        await pipeline.UntilEqualAsync(withDdl: false);
        foreach (var swap in pipeline.Source.IsPostgres ? [] : MySqlSwaps)
        {
            await pipeline.Source.RunAsync(swap);
            await pipeline.CommandAsync(0, "verify");
        }
        await pipeline.Source.RunAsync("DELETE FROM users WHERE id = 2");
        await pipeline.UntilEqualAsync(withDdl: false);
        await pipeline.CommandAsync(0, "verify");
        await pipeline.CommandAsync(0, "delete");

        foreach (var database in new[] { pipeline.Source, pipeline.Target })
        {
            await database.RunAsync("INSERT INTO tags (id) VALUES (2); INSERT INTO users (id) VALUES (3)");
            Assert.NotNull(await Record.ExceptionAsync(() => database.RunAsync("UPDATE users SET email = 'a'")));
            Assert.NotNull(await Record.ExceptionAsync(() => database.RunAsync("UPDATE users SET active = NULL")));
            await database.RunAsync("DELETE FROM users WHERE id = 1");
        }
        Assert.Equal(
            await pipeline.Source.ContentsAsync(withDdl: false), await pipeline.Target.ContentsAsync(withDdl: false));
    }

    [Fact]
    public async Task AStatementThatMariaDbRefusesOrThatFitsNoKnownTableIsLeftToACopy()
    {
        await using var pipeline = await NewAsync("mariadb", "mariadb", """
            CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1);
            CREATE TABLE c (id int PRIMARY KEY, t int, CONSTRAINT up FOREIGN KEY (t) REFERENCES t (id))
            """);
        await pipeline.ReplicateAsync();
        await pipeline.Source.RunAsync("CREATE INDEX wider ON c (t, id)");
        await pipeline.UntilEqualAsync();
        await pipeline.Target.RunAsync("CREATE INDEX by_v ON t (v)");
        await pipeline.Source.RunAsync("ALTER TABLE t ADD n int DEFAULT 2, ADD INDEX by_v (v)");
        await pipeline.UntilEqualAsync();
        await pipeline.Source.RunAsync("SET sql_log_bin = 0; ALTER TABLE t ADD x int DEFAULT 3; SET sql_log_bin = 1; "
            + "ALTER TABLE t MODIFY x bigint");
        await pipeline.UntilEqualAsync();
        await pipeline.Source.RunAsync("ALTER TABLE t RENAME COLUMN n TO m; INSERT INTO t VALUES (2, 2, 2, 2)");
        await pipeline.UntilEqualAsync();
    }

    private Task MigrateAsync(TestPipeline pipeline, params IEnumerable<string> migrations) =>
        pipeline.Source.RunAsync(migrations.Select(sql => $"SET LOCAL ROLE {_name}; {sql}"));

    private async Task FollowAsync(TestPipeline pipeline, params IEnumerable<string> migrations)
    {
        await MigrateAsync(pipeline, migrations);
        await pipeline.UntilEqualAsync();
        var (expected, found) = (await pipeline.Source.LinesAsync(Objects), new List<string>());
        await pipeline.UntilAsync(
            async _ => await Record.ExceptionAsync(async () => found = await pipeline.Target.LinesAsync(Objects))
                is null && expected.SequenceEqual(found),
            () => $"missing: {string.Join('\n', expected.Except(found))}\n"
                + $"extra: {string.Join('\n', found.Except(expected))}");
    }

    /// <summary>A pipeline within PostgreSQL whose user owns both databases, and is no superuser.</summary>
    private async Task<TestPipeline> OfOwnerAsync(string schema)
    {
        var pipeline = await NewAsync("postgresql", "postgresql", $"""
            CREATE ROLE {_name} LOGIN REPLICATION; GRANT SET ON PARAMETER session_replication_role TO {_name};
            ALTER DATABASE {_name} OWNER TO {_name}; ALTER DATABASE {_name}_copy OWNER TO {_name}
            """);
        await MigrateAsync(pipeline, schema);
        pipeline.SourceUrl = pipeline.SourceUrl.Replace("postgres@", $"{_name}@", StringComparison.Ordinal);
        pipeline.TargetUrl = pipeline.TargetUrl.Replace("postgres@", $"{_name}@", StringComparison.Ordinal);
        return pipeline;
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

    [GeneratedRegex(@"--skip-migration [\w.-]+|--adopt")]
    private static partial Regex NamedOption();
}
