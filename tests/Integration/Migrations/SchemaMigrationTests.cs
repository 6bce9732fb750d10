using Millrace.Integration.Connect;
using Millrace.Integration.Sinks.Jdbc;

namespace Millrace.Integration.Migrations;

/// <summary>provide.migrations and migrations.enabled. The databases say whether rows and definitions are equal.
/// </summary>
public sealed class SchemaMigrationTests(Servers servers)
{
    private const string Items =
        "CREATE TABLE items (id int PRIMARY KEY, name varchar(10) NOT NULL, price int, old int)";
    private const string Rows = "INSERT INTO items VALUES (1, 'a', 10, 1), (2, 'b', 20, 2), (3, 'c', NULL, 3)";

    /// <summary>No row of items follows its last ones, so only the catalog shows them.</summary>
    private static readonly string[] PostgresColumns =
    [
        "ALTER TABLE items ADD state text NOT NULL DEFAULT 'new'; ALTER TABLE items ALTER state SET DEFAULT 'later'",
        "CREATE TYPE mood AS ENUM ('sad', 'ok'); ALTER TABLE items ADD mood mood DEFAULT 'ok'",
        "UPDATE items SET price = 11 WHERE id = 1; ALTER TABLE items RENAME name TO title; "
            + "ALTER TABLE items DROP old; INSERT INTO items VALUES (4, 'd', 40)",
        "ALTER TYPE mood ADD VALUE 'fine' BEFORE 'ok'",
        "UPDATE items SET price = 12 WHERE id = 1; UPDATE items SET mood = 'fine' WHERE id = 2",
        "ALTER TABLE items ALTER id TYPE bigint, ALTER title TYPE text; "
            + "INSERT INTO items VALUES (5000000000, 'a long title')",
        "ALTER TABLE items ADD token uuid NOT NULL UNIQUE DEFAULT gen_random_uuid()",
        "ALTER TABLE items ALTER price TYPE bigint USING price * 100, ADD n int GENERATED ALWAYS AS IDENTITY",
    ];

    private static readonly string[] PostgresTables =
    [
        "CREATE SCHEMA sales; CREATE TABLE sales.orders (id serial PRIMARY KEY, item bigint REFERENCES items, "
            + "total numeric(8,2) NOT NULL CHECK (total > 0), twice numeric GENERATED ALWAYS AS (total * 2) STORED); "
            + "CREATE INDEX ON sales.orders (item); INSERT INTO sales.orders (item, total) VALUES (1, 2.5)",
        "CREATE TABLE visits (day int PRIMARY KEY) PARTITION BY RANGE (day); "
            + "CREATE TABLE visits_1 PARTITION OF visits FOR VALUES FROM (0) TO (10); INSERT INTO visits VALUES (1)",
        "CREATE TABLE scratch (id int PRIMARY KEY); INSERT INTO scratch VALUES (1)",
    ];

    /// <summary>These run while the connector is down, so the catalog is ahead of every change.</summary>
    private static readonly string[] PostgresBacklog =
    [
        "ALTER TABLE items RENAME title TO label; UPDATE items SET label = 'one' WHERE id = 1",
        "ALTER TABLE items ADD note text; UPDATE items SET note = 'x' WHERE id = 2",
        "ALTER TABLE items RENAME label TO caption; ALTER TABLE items DROP state; UPDATE items SET note = 'y'",
        "ALTER TABLE items ALTER note SET NOT NULL; ALTER TABLE items ADD state int DEFAULT 7",
        "ALTER TABLE items RENAME TO goods; DELETE FROM goods WHERE id = 3",
        "CREATE TABLE visits_2 PARTITION OF visits FOR VALUES FROM (10) TO (20); INSERT INTO visits VALUES (2), (11)",
        "DROP TABLE visits_1",
        "DROP TABLE scratch; CREATE TABLE scratch (code text PRIMARY KEY); INSERT INTO scratch VALUES ('x')",
        "TRUNCATE sales.orders",
    ];

    /// <summary>Valid in all three products.</summary>
    private static readonly string[] Portable =
    [
        "ALTER TABLE items ADD COLUMN state varchar(10) NOT NULL DEFAULT 'new'",
        "UPDATE items SET price = 11 WHERE id = 1; ALTER TABLE items RENAME COLUMN name TO title; "
            + "UPDATE items SET title = 'one' WHERE id = 1",
        "ALTER TABLE items DROP COLUMN old; INSERT INTO items VALUES (4, 'd', 40, 'x')",
        "CREATE TABLE orders (id int PRIMARY KEY, total decimal(8,2) NOT NULL); INSERT INTO orders VALUES (1, 2.50)",
        "CREATE TABLE scratch (id int PRIMARY KEY); INSERT INTO scratch VALUES (1)",
        "ALTER TABLE items RENAME TO goods; DELETE FROM goods WHERE id = 3",
        "ALTER TABLE goods ADD COLUMN note varchar(10); UPDATE goods SET note = 'x' WHERE id = 2",
        "DROP TABLE scratch; TRUNCATE TABLE orders; INSERT INTO orders VALUES (2, 1.25)",
    ];

    private static readonly string[] MySqlOnly =
    [
        "ALTER TABLE {0}.goods ADD mood enum('sad','ok') DEFAULT 'ok' AFTER id, ADD INDEX by_title (title)",
        "ALTER TABLE goods MODIFY mood enum('sad','ok','fine'), CHANGE id id bigint, CHANGE title note varchar(30), "
            + "CHANGE note title varchar(10); "
            + "INSERT INTO goods (id, mood, note) VALUES (5000000000, 'fine', 'a long title')",
        "ALTER TABLE goods ADD at datetime(6) DEFAULT CURRENT_TIMESTAMP(6)",
        "SET foreign_key_checks = 0; DELETE FROM teams WHERE id = 6; SET foreign_key_checks = 1",
        "ALTER TABLE members ADD at timestamp NULL ON UPDATE CURRENT_TIMESTAMP; UPDATE teams SET id = 4 WHERE id = 40",
        "CREATE TABLE fresh LIKE orders; INSERT INTO fresh VALUES (7, 7); "
            + "RENAME TABLE orders TO stale, fresh TO orders",
    ];

    private const string Family = """
        CREATE TABLE teams (id int PRIMARY KEY, code varchar(5) UNIQUE, boss int,
            FOREIGN KEY (boss) REFERENCES teams (id) ON DELETE CASCADE);
        CREATE TABLE members (team int, n int, PRIMARY KEY (team, n),
            FOREIGN KEY (team) REFERENCES teams (id) ON DELETE CASCADE ON UPDATE CASCADE);
        CREATE TABLE badges (id int PRIMARY KEY, team int, n int, code varchar(5),
            FOREIGN KEY (team, n) REFERENCES members (team, n) ON DELETE SET NULL ON UPDATE CASCADE,
            FOREIGN KEY (code) REFERENCES teams (code) ON DELETE SET NULL ON UPDATE CASCADE)
        """;

    /// <summary>InnoDB logs only the changes of teams.</summary>
    private static readonly string[] Cascading =
    [
        "INSERT INTO teams VALUES (1, 'a', NULL), (2, 'b', 1), (3, 'c', 2), (4, 'd', NULL), (5, 'e', NULL)",
        "INSERT INTO teams VALUES (6, 'f', NULL)",
        "INSERT INTO members SELECT id, 1 FROM teams; INSERT INTO badges SELECT id, id, 1, code FROM teams",
        "DELETE FROM teams WHERE id = 1",
        "UPDATE teams SET id = 40 WHERE id = 4; UPDATE teams SET code = 'x' WHERE id = 5",
    ];

    private readonly string _name = "m" + Guid.NewGuid().ToString("N")[..8];

    [Fact]
    public async Task PostgresFollowsAlsoFromABacklogAndStopsBeforeItDropsOrUnmasks()
    {
        var (source, target) = await CreateAsync("postgresql", "postgresql", null);
        await using var rig = await MigrationRig.StartAsync(source, target, appliesDrops: false);
        await source.RunAsync([.. PostgresColumns, .. PostgresTables]);
        await rig.UntilStoppedAsync("would drop data in the target (column old): ALTER TABLE");
        Assert.Equal(["1|10|1", "2|20|2", "3|NULL|3"], await target.LinesAsync("SELECT id, price, old FROM items"));
        await rig.ConfigureSinkAsync(new() { ["migrations.drop.enabled"] = "true" });
        await rig.UntilEqualAsync();

        await rig.Server.Kill();
        await source.RunAsync(PostgresBacklog);
        await rig.Server.StartAgain();
        await rig.UntilEqualAsync();

        await rig.ConfigureSourceAsync(new() { ["column.mask.with.3.chars"] = "public.goods.caption" });
        await source.RunAsync("ALTER TABLE goods RENAME caption TO secret");
        await rig.UntilStoppedAsync("has become public.goods.secret and would be published unchanged");
    }

    [Fact]
    public Task MariaDbGetsTheSourcesStatementsAndCascades() => FollowAsync("mariadb", "mariadb", kills: false);

    [Fact]
    public async Task AMigrationThatMariaDbRefusesRunsOnceTheCauseIsRemoved()
    {
        await using var mariadb = await PrivateMySql.LeaseAsync("mariadb");
        var (source, target) = await CreateAsync("mariadb", "mariadb", mariadb);
        await using var rig = await MigrationRig.StartAsync(source, target);
        await target.RunAsync("ALTER TABLE items ADD own int");
        await source.RunAsync("ALTER TABLE items CHANGE old own int");
        await rig.UntilStoppedAsync("remove the cause and resume");

        await target.RunAsync("ALTER TABLE items DROP own");
        await rig.ConfigureSinkAsync(new() { ["migrations.drop.enabled"] = "false" });
        await rig.UntilEqualAsync();
    }

    [Theory(Explicit = true)]
    [InlineData("postgresql", "mysql")]
    [InlineData("mysql", "postgresql")]
    [InlineData("mysql", "mysql")]
    public Task EveryPairFollowsAcrossKills(string from, string to) => FollowAsync(from, to, kills: true);

    private async Task FollowAsync(string from, string to, bool kills)
    {
        await using var mysql = new[] { from, to }.FirstOrDefault(product => product != "postgresql") is { } product
            ? await PrivateMySql.LeaseAsync(product) : null;
        var (source, target) = await CreateAsync(from, to, mysql);
        await source.RunAsync(Family);
        await target.RunAsync(Family);
        await using var rig = await MigrationRig.StartAsync(source, target);
        await source.RunAsync([.. Cascading, .. Portable[..4]]);
        if (kills)
        {
            await rig.UntilEqualAsync();
            await source.RunAsync(Portable[4..6]);
            await rig.Server.Kill();
            await rig.Server.StartAgain();
        }
        await source.RunAsync(Portable[(kills ? 6 : 4)..]);
        if (!source.IsPostgres)
        {
            // The drivers print times differently.
            await source.RunAsync(
                MySqlOnly.Where(sql => from == to || !sql.Contains("datetime", StringComparison.Ordinal))
                .Select(sql => sql.Replace("{0}", _name, StringComparison.Ordinal)));
        }
        await rig.UntilEqualAsync();
    }

    private async Task<(TestDatabase Source, TestDatabase Target)> CreateAsync(
        string from, string to, PrivateMySql? mysql)
    {
        servers.Require();
        var (source, target) = (await OneAsync(from, _name), await OneAsync(to, $"{_name}_copy"));
        await source.RunAsync(Items, Rows);
        await target.RunAsync(Items);
        return (source, target);

        Task<TestDatabase> OneAsync(string product, string name) => product == "postgresql"
            ? TestDatabase.CreateAsync(servers.Postgres, name) : TestDatabase.CreateAsync(mysql!, name);
    }
}
