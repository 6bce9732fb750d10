using Millrace.Integration.MySql.Binlog;

namespace Millrace.Integration.Pipelines;

/// <summary>Only the forms of ALTER TABLE that change values read rows, as the source's general log shows.</summary>
[Collection(nameof(BinlogServers))]
public sealed class AlterTableCostTests(PipelineServers servers, BinlogServers binlogs) : IClassFixture<PipelineServers>
{
    private static readonly string[] Schema =
    [
        "CREATE TABLE parent (id int PRIMARY KEY)",
        "INSERT INTO parent VALUES (1)",
        """
        CREATE TABLE t (id int AUTO_INCREMENT PRIMARY KEY, v varchar(20) NOT NULL DEFAULT 'a', n int DEFAULT 1,
            m int DEFAULT 2, owner int DEFAULT 1, code varchar(9), mood enum('x', 'y') DEFAULT 'y', gone int,
            price decimal(8, 2) DEFAULT 1.5, cost decimal(8, 2) DEFAULT 2.75, title varchar(9) DEFAULT 'é',
            seen datetime DEFAULT '2024-02-29 01:02:03', KEY by_n (n), UNIQUE KEY by_code (code)) CHARSET latin1
        """,
        "INSERT INTO t (code, mood) VALUES ('one', 'x'), ('two', 'y')",
    ];

    /// <summary>They come first, so that no copy repairs a fault of the others.</summary>
    private static readonly string[] ChangingValues =
    [
        "MODIFY cost decimal(8, 0) DEFAULT 3",
        "ADD stamp datetime DEFAULT CURRENT_TIMESTAMP",
    ];

    private static readonly string[] KeepingValues =
    [
        "ADD a int",
        "ADD b int NOT NULL DEFAULT 7, ALGORITHM=INSTANT",
        "ADD c varchar(9) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT 'c' AFTER v",
        "ADD f double DEFAULT 0.1e0, ADD g longtext DEFAULT ('a') NOT NULL",
        "ADD d int NOT NULL",
        "ALTER d SET DEFAULT 4",
        "MODIFY v varchar(20) NOT NULL DEFAULT 'a' COMMENT 'the name'",
        "ALTER n SET DEFAULT 5",
        "ALTER b DROP DEFAULT, ALGORITHM=INSTANT",
        "ADD INDEX by_m (m) COMMENT 'hot', ALGORITHM=INPLACE, LOCK=NONE",
        "RENAME INDEX by_m TO of_m",
        "DROP INDEX by_n",
        "DROP INDEX by_code",
        "ADD UNIQUE KEY once (id, v)",
        "ADD CONSTRAINT positive CHECK (n > 0)",
        "ADD CONSTRAINT owned FOREIGN KEY (owner) REFERENCES parent (id)",
        "CHANGE title label varchar(9) DEFAULT 'é'",
        "RENAME COLUMN a TO e",
        "MODIFY v varchar(80) NOT NULL DEFAULT 'a'",
        "MODIFY v varchar(80) NULL DEFAULT 'a'",
        "MODIFY owner int NOT NULL DEFAULT 1",
        "MODIFY n bigint DEFAULT 5",
        "MODIFY m int unsigned DEFAULT 4000000000",
        "MODIFY mood enum('x', 'y', 'z') DEFAULT 'z'",
        "MODIFY mood enum('q', 'x', 'y', 'z') DEFAULT 'q'",
        "MODIFY price decimal(12, 4) DEFAULT 1.2345",
        "MODIFY seen datetime(6) DEFAULT '2024-02-29 01:02:03.000004'",
        "CONVERT TO CHARACTER SET utf8mb4",
        "ENGINE=InnoDB, COMMENT 'rebuilt', AUTO_INCREMENT=1000",
        "DROP gone",
    ];

    [Theory]
    [InlineData("mysql", "postgresql")]
    [InlineData("mysql", "clickhouse")]
    [InlineData("mariadb", "postgresql", Explicit = true)]
    public async Task OnlyChangedValuesAreRead(string from, string to)
    {
        await using var scene = await MySqlScene.CreateAsync(servers, binlogs, from, to, Schema);
        await scene.ReplicateAsync("--no-topics", "--allow-drops");
        var wrong = new List<string>();
        await scene.Source.RunAsync("SET GLOBAL log_output = 'TABLE', GLOBAL general_log = 1");
        try
        {
            foreach (var clause in ChangingValues.Concat(KeepingValues))
            {
                var (sql, changesValues) = ($"ALTER TABLE t {clause}", ChangingValues.Contains(clause));
                var step = await scene.ExplainAsync(sql, isCheap: !changesValues);
                await scene.ChangeAsync("TRUNCATE mysql.general_log", sql, InsertAfter(clause));
                var reads = await scene.Source.LinesAsync("SELECT CAST(argument AS char) FROM mysql.general_log "
                    + "WHERE argument LIKE CONCAT('%SELECT %', '`t`%') AND argument NOT LIKE '%LIMIT 0%'");
                if ((step == "copy", reads.Count > 0) != (changesValues, changesValues))
                    wrong.Add($"{clause}: explained as {step}, and read by [{string.Join("; ", reads)}]");
            }
        }
        finally
        {
            await scene.Source.RunAsync("SET GLOBAL general_log = 0");
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
        Assert.Equal(await scene.SourceRowsAsync("t"), await scene.TargetRowsAsync("t"));
        if (to == "postgresql")
            await RequireDefinitionAsync(scene);
    }

    [Fact]
    public async Task ABacklogOfMigrationsReadsNoRow()
    {
        await using var scene = await MySqlScene.CreateAsync(servers, binlogs, "mysql", "postgresql", Schema);
        await scene.ReplicateAsync("--no-topics", "--allow-drops");
        await scene.Postgres.RunAsync("UPDATE t SET code = 'mine' WHERE id = 2");
        await scene.CommandAsync(0, "pause");
        await scene.Source.RunAsync("CREATE TABLE later (id int PRIMARY KEY)");
        foreach (var clause in KeepingValues)
            await scene.Source.RunAsync($"ALTER TABLE t {clause}", "INSERT IGNORE INTO t () VALUES ()");

        await scene.CommandAsync(0, "resume");
        await scene.ChangeAsync("UPDATE t SET n = 9 WHERE id = 1");

        Assert.Equal(["mine"], await scene.Postgres.LinesAsync("SELECT code FROM t WHERE id = 2"));
        await scene.ChangeAsync("UPDATE t SET n = 9 WHERE id = 2");
        Assert.Equal(await scene.SourceRowsAsync("t"), await scene.TargetRowsAsync("t"));
        await RequireDefinitionAsync(scene);
    }

    [Fact]
    public async Task ARowThatADroppedConstraintRefusesCausesACopy()
    {
        await using var scene = await MySqlScene.CreateAsync(servers, binlogs, "mysql", "postgresql", Schema);
        await scene.ReplicateAsync("--no-topics");
        await scene.CommandAsync(0, "pause");
        await scene.Source.RunAsync("ALTER TABLE t DROP INDEX by_code", "INSERT INTO t (code) VALUES ('one')",
            "ALTER TABLE parent ADD x int");

        await scene.CommandAsync(0, "resume");
        await scene.CommandAsync(0, "wait");

        Assert.Equal(await scene.SourceRowsAsync("t"), await scene.TargetRowsAsync("t"));
    }

    [Fact]
    public async Task AHistoryContinuesThroughTypesThatItsTargetHolds()
    {
        await using var scene = await MySqlScene.CreateAsync(servers, binlogs, "mysql", "clickhouse",
            "CREATE TABLE t (id int PRIMARY KEY, n int, mood enum('x', 'y'))", "INSERT INTO t VALUES (1, -1, 'x')");
        await scene.ReplicateAsync("--no-topics", "--mode", "t=history");

        await scene.ChangeAsync("UPDATE t SET n = 1", "ALTER TABLE t MODIFY mood enum('q', 'x', 'y')",
            "UPDATE t SET mood = 'q'", "ALTER TABLE t MODIFY n int unsigned", "UPDATE t SET n = 4000000000",
            "ALTER TABLE t MODIFY mood enum('q', 'z')", "UPDATE t SET mood = 'z'");

        var versions = await scene.Store.RowsAsync(new(0, "t", Life.Databases.KeyKind.Number));
        Assert.Equal(["-1 x", "1 q", "1 x", "4000000000 q", "4000000000 z"],
            versions.Select(it => $"{it["n"]} {it["mood"]}").Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task MariaDbsJsonInAUsersJsonbAllowsTheCutover()
    {
        await using var scene = await MySqlScene.CreateAsync(servers, binlogs, "mariadb", "postgresql",
            "CREATE TABLE t (id int PRIMARY KEY, doc json)", "INSERT INTO t VALUES (1, '[1]')");
        await scene.Postgres.RunAsync("CREATE TABLE t (id int PRIMARY KEY, doc jsonb)");
        await scene.ReplicateAsync("--no-topics");

        await scene.CommandAsync(0, "cutover");
    }

    /// <summary>Once the unique index is gone, each row has a value that it would refuse.</summary>
    private static string InsertAfter(string clause) =>
        Array.IndexOf(KeepingValues, clause) >= Array.IndexOf(KeepingValues, "DROP INDEX by_code")
            ? "INSERT INTO t (code, b) VALUES ('one', 8)" : "INSERT IGNORE INTO t () VALUES ()";

    private static async Task RequireDefinitionAsync(MySqlScene scene)
    {
        Assert.Equal(["(id)", "(id, v)", "(m)", "(owner)"], await scene.Postgres.LinesAsync(
            "SELECT substring(indexdef from '\\(.*') FROM pg_indexes WHERE tablename = 't'"));
        Assert.Equal(["c", "f", "p"], await scene.Postgres.LinesAsync(
            "SELECT contype FROM pg_constraint WHERE conrelid = 't'::regclass AND contype <> 'n'"));
        Assert.Equal(["b|NO|NULL", "d|NO|4", "owner|NO|1", "v|YES|'a'::character varying"],
            await scene.Postgres.LinesAsync("SELECT column_name, is_nullable, column_default FROM "
                + "information_schema.columns WHERE table_name = 't' AND column_name IN ('b', 'd', 'owner', 'v')"));
    }
}
