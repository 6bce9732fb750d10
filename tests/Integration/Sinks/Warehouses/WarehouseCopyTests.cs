using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Millrace.Integration.Connect;
using Millrace.Integration.Pipelines;
using Millrace.Shared;

namespace Millrace.Integration.Sinks.Warehouses;

/// <summary>Pipelines from PostgreSQL to the stand-ins of the warehouses.</summary>
public sealed class WarehouseCopyTests(Servers servers)
{
    private const string Tables = """
        CREATE TABLE empty (id int PRIMARY KEY);
        CREATE TABLE docs (id int, part text DEFAULT E'o''\\é', n int DEFAULT 0, body text, tags text[] DEFAULT '{a}',
          price numeric(20,2) DEFAULT 123456789012345678.91, ratio float8 DEFAULT 0.1::float8 + 0.2,
          at timestamptz DEFAULT now(), day date DEFAULT now(), raw bytea DEFAULT '\x00ff', meta jsonb DEFAULT '[1]',
          ok bool DEFAULT true, PRIMARY KEY (id, part));
        ALTER TABLE docs ALTER body SET STORAGE EXTERNAL;
        INSERT INTO docs (id, body) SELECT i, repeat('x', 3000 + i) FROM generate_series(1, 9) i
        """;

    private const string Small = """
        CREATE TABLE docs (id int, part int, n int, gone int, PRIMARY KEY (id, part));
        INSERT INTO docs VALUES (1, 1, 1, 7)
        """;

    private static readonly string[] Steps =
    [
        """
        UPDATE docs SET body = repeat('y', 4000) WHERE id = 1; UPDATE docs SET body = NULL WHERE id = 2;
        UPDATE docs SET n = n + 1; DELETE FROM docs WHERE id IN (3, 4); INSERT INTO docs (id, body) VALUES (3, '');
        INSERT INTO empty VALUES (1); TRUNCATE empty; INSERT INTO empty VALUES (2)
        """,
        "ALTER TABLE docs ADD more int, ALTER n TYPE bigint; UPDATE docs SET more = 1, tags = NULL WHERE id > 5",
        "ALTER TABLE docs RENAME more TO most; ALTER TABLE docs DROP ok; UPDATE docs SET n = 7 WHERE id = 7",
        "UPDATE docs SET id = 50 WHERE id = 5",
        "ALTER TABLE docs ALTER n TYPE text USING 'n' || n; DROP TABLE empty",
    ];

    private readonly string _name = $"w{Guid.NewGuid():N}"[..9];

    private string Source => $"postgresql://postgres@127.0.0.1:{servers.Postgres.Port}/{_name}";

    [Fact(Explicit = true)]
    public async Task SnowflakeFollowsChangesAndMigrationsAndIsRepaired()
    {
        await using var warehouse = new FakeWarehouse();
        await using var fake = new FakeSnowflake { Warehouse = warehouse };
        await using var server = await StartAsync(fake, Tables);
        var url = UrlOf(fake);
        Assert.Contains("merged every", await server.RunAsync(0, "replicate", Source, url, "--allow-drops"));

        fake.LoseResponseTo = "MAX_BY(IS_DELETE";
        await FollowAsync(server, () => Query("SELECT concat_ws(' ', id, n, length(body)) FROM SHOP.DATA.DOCS"));
        Query("UPDATE SHOP.DATA.DOCS SET id = 77 WHERE id = 1");
        await RepairAsync(server);

        Assert.Equal(["DOCS"], Query("SELECT table_name FROM duckdb_tables()"));

        List<string> Query(string sql)
        {
            lock (fake.Gate)
                return warehouse.Run(sql).ConvertAll(row => $"{row[0]}");
        }
    }

    [Fact(Explicit = true)]
    public async Task BigQueryFollowsChangesAndMigrationsAndIsRepaired()
    {
        await using var fake = new FakeBigQuery();
        await using var server = await StartAsync(fake, Tables);
        Assert.Contains("NULL as an array",
            await server.RunAsync(0, "replicate", Source, $"{UrlOf(fake)}&emptyNullArrays=true", "--allow-drops"));

        await FollowAsync(server, () =>
        {
            lock (fake.Gate)
                return fake.Sql.Tables["docs"].Rows
                    .ConvertAll(row => $"{row["id"]} {row["n"]} {row["body"]?.ToString().Length}".Trim());
        });
        lock (fake.Gate)
            fake.Sql.Tables["docs"].Rows[0]["kafka_key"]!["id"] = "77";
        await RepairAsync(server);

        Assert.Equal(["docs"], fake.Sql.Tables.Keys);
    }

    [Fact(Explicit = true)]
    public async Task TheCostOfACopyInBigQueryGrowsWithItsRowsAndThatOfAMergeDoesNot()
    {
        await using var fake = new FakeBigQuery();
        await using var server = await StartAsync(fake, """
            CREATE TABLE small (id int PRIMARY KEY, body text); CREATE TABLE large (LIKE small INCLUDING ALL);
            INSERT INTO large SELECT i, repeat('x', 1000) FROM generate_series(1, 30000) i;
            INSERT INTO small SELECT * FROM large WHERE id <= 3000
            """);
        await server.RunAsync(0, "replicate", Source, UrlOf(fake));

        // A request has 4 MiB, and one more renames the table.
        Assert.Equal(((2, 0), (9, 0)), (CostOf("small"), CostOf("large")));
        await servers.Postgres.SqlAsync(_name,
            "DELETE FROM small WHERE id IN (1, 2, 3000); DELETE FROM large WHERE id IN (1, 2, 30000)");
        await Poll.Until(() => CostOf("large").Rows >= 3, () => server.Errors);
        Assert.Equal((3, 3), (CostOf("small").Rows, CostOf("large").Rows));
        await server.RunAsync(0, "pipeline", "delete", _name);

        (int Requests, int Rows) CostOf(string table)
        {
            lock (fake.Gate)
                return (fake.Sql.Scripts.Count(script => script.Contains($"{table}`", StringComparison.Ordinal)),
                    fake.Sql.Tables[table].RowsRead);
        }
    }

    [Fact]
    public async Task SnowflakeKeepsTheUsersColumnAndADroppedOne()
    {
        await using var warehouse = new FakeWarehouse();
        await using var fake = new FakeSnowflake { Warehouse = warehouse };
        await using var server = await StartAsync(fake, Small);
        await server.RunAsync(0, "replicate", Source, UrlOf(fake));
        lock (fake.Gate)
            warehouse.Run("ALTER TABLE SHOP.DATA.DOCS ADD MINE VARCHAR; UPDATE SHOP.DATA.DOCS SET MINE = 'mine'; "
                + "INSERT INTO SHOP.DATA.DOCS (ID, PART) VALUES (9, 1)");

        await MigrateSmallAsync(server, hasUsersRow: true);

        lock (fake.Gate)
            Assert.Equal(["1 n2 7 mine", "2"], warehouse
                .Run("SELECT concat_ws(' ', ID, N, GONE, MINE) FROM SHOP.DATA.DOCS ORDER BY 1").Select(row => row[0]));
    }

    [Fact]
    public async Task SnowflakeWarnsIfItReplacesAColumnAndMayNotListPolicies()
    {
        await using var warehouse =
            new FakeWarehouse { HidesPolicies = true, MaskedColumn = "ID", TaggedColumn = "ID" };
        await using var fake = new FakeSnowflake { Warehouse = warehouse };
        await using var server = await StartAsync(fake, Small);
        await server.RunAsync(0, "replicate", Source, UrlOf(fake));

        await servers.Postgres.SqlAsync(_name, "ALTER TABLE docs ALTER n TYPE text USING 'n' || n");
        await server.RunAsync(0, "pipeline", "verify", _name);

        Assert.Contains("may not list the policies", await server.RunAsync(0, "pipeline", "status", _name));
        lock (fake.Gate)
            Assert.Equal("n1", warehouse.Run("SELECT N FROM SHOP.DATA.DOCS").Single()[0]);
        await server.RunAsync(0, "pipeline", "delete", _name);
    }

    [Fact]
    public async Task SnowflakeReportsARowThatAPolicyHides()
    {
        await using var warehouse = new FakeWarehouse { HidesPolicies = true };
        await using var fake = new FakeSnowflake { Warehouse = warehouse };
        await using var server = await StartAsync(fake, Small);
        await server.RunAsync(0, "replicate", Source, UrlOf(fake));
        lock (fake.Gate)
            warehouse.HiddenId = 1;

        await servers.Postgres.SqlAsync(_name, "UPDATE docs SET n = 2");

        await Poll.Until(() => server.Errors.Contains("hides rows", StringComparison.Ordinal), () => server.Errors);
        await server.RunAsync(0, "pipeline", "delete", _name);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task SnowflakeWarnsOfMissedDeletesIfItMayNotListPolicies(bool hidesPolicies)
    {
        await using var warehouse = new FakeWarehouse { HidesPolicies = hidesPolicies };
        await using var fake = new FakeSnowflake { Warehouse = warehouse };
        await using var server = await StartAsync(fake, Small);
        await server.RunAsync(0, "replicate", Source, UrlOf(fake));

        await servers.Postgres.SqlAsync(_name, "DELETE FROM docs");
        await server.RunAsync(0, "pipeline", "verify", _name);

        var status = await server.RunAsync(0, "pipeline", "status", _name);
        Assert.Equal(hidesPolicies, status.Contains("may not list row access policies", StringComparison.Ordinal));
        await server.RunAsync(0, "pipeline", "delete", _name);
    }

    [Theory]
    [InlineData("N", null)]
    [InlineData(null, "N")]
    public async Task SnowflakeAsksBeforeItReplacesAColumnThatMayHaveAPolicy(string? masked, string? tagged)
    {
        await using var warehouse =
            new FakeWarehouse { HidesPolicies = true, MaskedColumn = masked, TaggedColumn = tagged };
        await using var fake = new FakeSnowflake { Warehouse = warehouse };
        await using var server = await StartAsync(fake, Small);
        await server.RunAsync(0, "replicate", Source, UrlOf(fake));
        await servers.Postgres.SqlAsync(_name, "ALTER TABLE docs ADD gift boolean DEFAULT false");
        await server.RunAsync(0, "pipeline", "verify", _name);

        await servers.Postgres.SqlAsync(_name, "ALTER TABLE docs ALTER n TYPE text USING 'n' || n");
        var stop = await server.RunAsync(1, "pipeline", "verify", _name);
        lock (fake.Gate)
            warehouse.Run(Regex.Match(stop, @"ALTER TABLE .*?(?=\. Then set the policies)").Value);
        await server.RunAsync(0, "pipeline", "resume", _name);
        await server.RunAsync(0, "pipeline", "verify", _name);

        lock (fake.Gate)
            Assert.Equal("n1", warehouse.Run("SELECT N FROM SHOP.DATA.DOCS").Single()[0]);
        await server.RunAsync(0, "pipeline", "delete", _name);
    }

    [Fact]
    public async Task BigQueryKeepsTheUsersColumnAndADroppedOne()
    {
        await using var fake = new FakeBigQuery();
        await using var server = await StartAsync(fake, Small);
        await server.RunAsync(0, "replicate", Source, UrlOf(fake));
        lock (fake.Gate)
        {
            fake.Sql.Tables["docs"].Resource["schema"]!["fields"]!.AsArray()
                .Add(JsonNode.Parse("""{"name":"mine","type":"STRING"}"""));
            fake.Sql.Tables["docs"].Rows[0]["mine"] = "mine";
        }

        await MigrateSmallAsync(server);

        lock (fake.Gate)
            Assert.Equal(["1 n2 7 mine", "2"], fake.Sql.Tables["docs"].Rows
                .Select(row => $"{row["id"]} {row["n"]} {row["gone"]} {row["mine"]}".Trim()).Order());
    }

    [Fact]
    public async Task SnowflakeMigratesWithoutAReadOfTheSource()
    {
        await using var warehouse = new FakeWarehouse();
        await using var fake = new FakeSnowflake { Warehouse = warehouse };
        await fake.StartAsync();
        await MigrateInPlaceAsync(UrlOf(fake), renamesColumns: true, table =>
        {
            lock (fake.Gate)
                return warehouse.Run($"SELECT 1 FROM duckdb_tables() WHERE lower(table_name) = '{table}'") is []
                    ? 0 : warehouse.Run($"SELECT ID FROM SHOP.DATA.{table}").Count;
        });
    }

    [Fact]
    public async Task BigQueryMigratesWithoutAReadOfTheSource()
    {
        await using var fake = new FakeBigQuery();
        await fake.StartAsync();
        await MigrateInPlaceAsync(UrlOf(fake), renamesColumns: false, table =>
        {
            lock (fake.Gate)
                return fake.Sql.Tables.GetValueOrDefault(table)?.Rows.Count ?? 0;
        });
    }

    [Fact]
    public async Task BigQueryCopiesARenamedTableThatCouldExpire()
    {
        await using var fake = new FakeBigQuery();
        await fake.StartAsync();
        await using var scene = await StepScene.StartAsync(servers, Small);
        await scene.ReplicateAsync(UrlOf(fake));
        lock (fake.Gate)
            fake.Dataset["defaultTableExpirationMs"] = "3600000";

        await scene.ChangeAsync("ALTER TABLE docs RENAME TO papers");

        lock (fake.Gate)
            Assert.DoesNotContain(fake.Sql.Scripts, it => it.Contains(".docs` RENAME", StringComparison.Ordinal));
        await scene.CommandAsync(0, "delete");
    }

    [Fact]
    public async Task BigQuerySwapsALoadAfterAnotherTablesMigration()
    {
        await using var fake = new FakeBigQuery();
        await fake.StartAsync();
        await using var scene = await StepScene.StartAsync(
            servers, $"{Small}; CREATE TABLE b (id int PRIMARY KEY); INSERT INTO b SELECT generate_series(1, 400)");
        await scene.ReplicateAsync(UrlOf(fake), "--flow-during-copy");

        await scene.BeginResyncAsync("public.b", rowsPerSecond: 100);
        await scene.ChangeAsync("DELETE FROM b WHERE id = 1; ALTER TABLE docs ADD v int; UPDATE docs SET v = 7");

        Assert.Equal(2, scene.Server.Errors.Split("copying public.b: ").Length);
        await scene.CommandAsync(0, "delete");
    }

    private static string UrlOf(FakeSnowflake fake) =>
        $"snowflake://loader:{Uri.EscapeDataString(FakeCloud.PrivateKey)}@{new Uri(fake.Url).Authority}"
        + $"/shop/data?snowflake.url.name={fake.Url}&snowflake.merge.warehouse=w&snowflake.merge.interval.ms=100";

    private static string UrlOf(FakeBigQuery fake) => $"bigquery://:{Uri.EscapeDataString(fake.Properties["keyfile"])}"
        + $"@shop-1/data?bigquery.endpoint={fake.Url}&mergeIntervalMs=100";

    private async Task<MillraceServer> StartAsync(FakeCloud fake, string tables)
    {
        servers.Require();
        await servers.Postgres.CreateDatabaseAsync(_name);
        await servers.Postgres.SqlAsync(_name, tables);
        await fake.StartAsync();
        return await MillraceServer.Start();
    }

    /// <summary>A new row shows that the migration before it has arrived.</summary>
    private async Task MigrateInPlaceAsync(string url, bool renamesColumns, Func<string, int> countRows)
    {
        await using var scene = await StepScene.StartAsync(servers, Small);
        await scene.ReplicateAsync(url);
        var read = await scene.Source.RowsReadAsync("docs");
        var rows = 1;
        var name = "docs";

        await MigrateAsync("docs", "ADD note varchar(9) DEFAULT 'it''s', ADD tags text[] DEFAULT '{a}', "
            + "ADD price numeric(20, 2) DEFAULT 123456789012345678.91, ADD day date DEFAULT '2024-02-29'");
        await MigrateAsync("docs", "ALTER note TYPE text, ALTER price TYPE numeric(30, 2)");
        await MigrateAsync("papers", "RENAME TO papers");
        await MigrateAsync("papers", "RENAME n TO m", isInPlace: renamesColumns);
        await scene.CommandAsync(0, "verify");
        await scene.CommandAsync(0, "delete");

        async Task MigrateAsync(string table, string clauses, bool isInPlace = true)
        {
            await scene.Source.RunAsync($"ALTER TABLE {name} {clauses}; INSERT INTO {table} VALUES ({++rows}, 1)");
            name = table;
            await Poll.Until(() => countRows(table) == rows, () => scene.Server.Errors);
            if (isInPlace)
                Assert.Equal(read, await scene.Source.RowsReadAsync(table));
        }
    }

    private async Task FollowAsync(MillraceServer server, Func<List<string>> read)
    {
        foreach (var step in Steps)
        {
            await servers.Postgres.SqlAsync(_name, step);
            await server.RunAsync(0, "pipeline", "verify", _name);
            var rows = await servers.Postgres.ScalarAsync<string[]>(
                _name, "SELECT array_agg(concat_ws(' ', id, n, length(body))) FROM docs");
            Assert.Equivalent(rows, read(), strict: true);
        }
    }

    /// <summary>A copy that retypes a column, and then a merge.</summary>
    private async Task MigrateSmallAsync(MillraceServer server, bool hasUsersRow = false)
    {
        await servers.Postgres.SqlAsync(_name, "ALTER TABLE docs DROP gone, ALTER n TYPE text USING 'n' || n");
        if (hasUsersRow)
        {
            Assert.Contains("would delete 1 row", await server.RunAsync(1, "pipeline", "verify", _name));
            await server.RunAsync(0, "pipeline", "resync", _name);
        }
        await server.RunAsync(0, "pipeline", "verify", _name);
        await servers.Postgres.SqlAsync(_name, "UPDATE docs SET n = 'n2'; INSERT INTO docs VALUES (2, 1)");
        await server.RunAsync(0, "pipeline", "verify", _name);
        await server.RunAsync(0, "pipeline", "delete", _name);
    }

    private async Task RepairAsync(MillraceServer server)
    {
        Assert.Matches(@"key \S*77", await server.RunAsync(0, "pipeline", "verify", _name, "--repair"));
        await server.RunAsync(0, "pipeline", "delete", _name);
    }
}
