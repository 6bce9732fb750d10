using System.Text.RegularExpressions;
using Millrace.Integration.Connect;
using Millrace.Integration.Sinks.Stores;
using Millrace.Integration.Sinks.Warehouses;

namespace Millrace.Integration.Pipelines;

/// <summary>What a user has given a table in a store outlives renames and a wider key.</summary>
public sealed class StoreLayoutTests(Servers servers)
{
    private const string Schema = """
        CREATE TABLE orders (id int PRIMARY KEY, name text NOT NULL, made date NOT NULL);
        INSERT INTO orders VALUES (1, 'Keyboard', '2024-02-29')
        """;

    [Fact]
    public async Task ClickHouseKeepsItsPartitionsOrderAndTtl()
    {
        await using var target = await StoreTarget.StartAsync(new ClickHouseTarget());
        await using var scene = await StepScene.StartAsync(servers, Schema);
        await target.QueryAsync("""
            CREATE TABLE orders (id Int32 CODEC(ZSTD), name LowCardinality(String), made Date, _version UInt64,
                _is_deleted UInt8) ENGINE = ReplacingMergeTree(_version, _is_deleted)
            PARTITION BY toYYYYMM(made) ORDER BY (name, id) TTL made + INTERVAL 70 YEAR
            """);
        var layout = await LayoutAsync("orders");
        await scene.ReplicateAsync(target.UrlOf());

        await scene.ChangeAsync("ALTER TABLE orders ALTER id TYPE bigint; UPDATE orders SET id = 5000000000");
        Assert.Equal(layout, await LayoutAsync("orders"));
        await scene.ChangeAsync("ALTER TABLE orders RENAME TO sales");
        Assert.Equal(layout, await LayoutAsync("sales"));
        Assert.Equal("5000000000\tKeyboard", await target.QueryAsync("SELECT id, name FROM sales FINAL"));
        await scene.CommandAsync(0, "delete");

        Task<string> LayoutAsync(string table) =>
            target.QueryAsync($"SELECT engine_full FROM system.tables WHERE name = '{table}'");
    }

    [Fact]
    public async Task ClickHouseKeepsItsDefinitionUnderNewNamesAndANewKey()
    {
        await using var target = await StoreTarget.StartAsync(new ClickHouseTarget());
        await using var scene = await StepScene.StartAsync(servers, Schema);
        await target.QueryAsync(DefinitionOf("orders", "made", "name", "id"));
        await scene.ReplicateAsync(target.UrlOf());

        await scene.ChangeAsync(
            "ALTER TABLE orders RENAME made TO \"seen at\"; ALTER TABLE orders RENAME name TO title");
        await RequireAsync("id");
        await scene.ChangeAsync("ALTER TABLE orders DROP CONSTRAINT orders_pkey, ADD PRIMARY KEY (id, title)");
        await RequireAsync("id, title");
        await scene.CommandAsync(0, "delete");

        async Task RequireAsync(string key)
        {
            await target.QueryAsync(DefinitionOf("model", "`seen at`", "title", key));
            Assert.Equal(await ShownAsync("model"), await ShownAsync("orders"));
        }

        async Task<string> ShownAsync(string table) => Regex.Replace(
            await target.QueryAsync($"SELECT create_table_query FROM system.tables WHERE name = '{table}' FORMAT Raw"),
            $@" COMMENT '\[millrace.*?\]'|copy\.{table}", "");

        static string DefinitionOf(string table, string day, string name, string key) => $"""
            CREATE OR REPLACE TABLE {table} (id Int32, {name} LowCardinality(String), {day} Date CODEC(Delta, ZSTD),
                _version UInt64, _is_deleted UInt8, INDEX by_text lower({name}) TYPE bloom_filter,
                PROJECTION sorted (SELECT * ORDER BY {name})) ENGINE = ReplacingMergeTree(_version, _is_deleted)
            PARTITION BY toYear({day}) ORDER BY ({day}, {key}) TTL {day} + INTERVAL 50 YEAR
            SETTINGS deduplicate_merge_projection_mode = 'rebuild', index_granularity = 512 COMMENT 'made name'
            """;
    }

    [Fact]
    public async Task ClickHouseStopsBeforeItLosesAViewATtlOrAnIndex()
    {
        await using var target = await StoreTarget.StartAsync(new ClickHouseTarget());
        await using var scene = await StepScene.StartAsync(servers, $"{Schema}; ALTER TABLE orders ADD n int");
        await scene.ReplicateAsync(target.UrlOf());
        await target.QueryAsync("CREATE VIEW names AS SELECT upper(name) FROM orders FINAL");
        await target.QueryAsync("CREATE VIEW ids AS SELECT id, count(*) FROM orders FINAL GROUP BY id");
        await target.QueryAsync("ALTER TABLE orders ADD INDEX by_n n + 1 TYPE minmax");
        await target.QueryAsync("ALTER TABLE orders MODIFY TTL made + INTERVAL 50 YEAR");

        await FollowRemedyAsync("ALTER TABLE orders RENAME name TO title", "DROP VIEW `copy`.`names`");
        await scene.Source.RunAsync("ALTER TABLE orders ALTER n TYPE text");
        Assert.Contains("so a copy would lose it", await scene.CommandAsync(1, "verify"));
        Assert.Contains("by_n", await target.QueryAsync("SHOW CREATE TABLE orders"));
        await target.QueryAsync("ALTER TABLE orders DROP INDEX by_n");
        await scene.CommandAsync(0, "resume");
        await scene.CommandAsync(0, "verify");
        await FollowRemedyAsync("ALTER TABLE orders DROP made; INSERT INTO orders VALUES (2, 'Mouse')",
            "ALTER TABLE `copy`.`orders` REMOVE TTL");

        Assert.Equal("1\t1\n2\t1", await target.QueryAsync("SELECT * FROM ids ORDER BY id"));
        await scene.CommandAsync(0, "delete");

        async Task FollowRemedyAsync(string migration, string remedy)
        {
            await scene.Source.RunAsync(migration);
            Assert.Contains(remedy, await scene.CommandAsync(1, "verify"));
            await target.QueryAsync(remedy);
            await scene.CommandAsync(0, "resume");
            await scene.CommandAsync(0, "verify");
        }
    }

    [Fact(Explicit = true)]
    public async Task BigQueryKeepsItsPartitionsUnderANewNameOrStops()
    {
        await using var fake = new FakeBigQuery();
        await fake.StartAsync();
        await using var scene = await StepScene.StartAsync(servers, Schema);
        await scene.ReplicateAsync($"bigquery://:{Uri.EscapeDataString(fake.Properties["keyfile"])}@shop-1/data"
            + $"?bigquery.endpoint={fake.Url}&mergeIntervalMs=100&timestampPartitionFieldName=made");

        await scene.ChangeAsync("ALTER TABLE orders RENAME made TO seen");
        await scene.Source.RunAsync("ALTER TABLE orders ALTER seen TYPE text");

        Assert.Contains("would lose that layout", await scene.CommandAsync(1, "verify"));
        lock (fake.Gate)
            Assert.Equal("seen", (string?)fake.Sql.Tables["orders"].Resource["timePartitioning"]?["field"]);
        await scene.CommandAsync(0, "delete");
    }

    [Fact]
    public async Task AMaterializedViewGetsOnlyWhatACopyChanges()
    {
        await using var target = await StoreTarget.StartAsync(new ClickHouseTarget());
        await using var scene = await StepScene.StartAsync(
            servers, "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 1), (2, NULL), (3, NULL)");
        await scene.ReplicateAsync(target.UrlOf());
        await target.QueryAsync("CREATE MATERIALIZED VIEW seen ENGINE = Log AS SELECT id, n, _is_deleted FROM t");

        // The volatile default needs a copy, which stands for the changes after it.
        await scene.ChangeAsync("""
            ALTER TABLE t ADD r float8 DEFAULT random();
            DELETE FROM t WHERE id = 1; UPDATE t SET n = 0 WHERE id = 2; INSERT INTO t VALUES (4, 4)
            """);

        Assert.Equal("1\t1\t1\n2\t0\t0\n4\t4\t0", await target.QueryAsync("SELECT * FROM seen ORDER BY id"));

        await target.QueryAsync("TRUNCATE TABLE seen");
        await scene.ChangeAsync("ALTER TABLE t ALTER n TYPE bigint USING n * 2");
        Assert.Equal("4\t8\t0", await target.QueryAsync("SELECT * FROM seen"));
        await scene.ChangeAsync("TRUNCATE t; INSERT INTO t VALUES (5, 5)");
        Assert.Equal("2\n3\n4", await target.QueryAsync("SELECT id FROM seen WHERE _is_deleted ORDER BY id"));
        Assert.DoesNotContain("have not seen", scene.Server.Errors);

        await scene.Source.RunAsync("ALTER TABLE t ALTER n TYPE float8 USING n + 0.5");
        await scene.RequireAsync("5.5", () => target.QueryAsync("SELECT n FROM t FINAL"));
        Assert.Contains("wrong (views_outdated:t)", await scene.CommandAsync(1, "status"));
        await target.QueryAsync("INSERT INTO t SELECT * REPLACE (toInt32(9) AS id) FROM t FINAL");
        await scene.CommandAsync(0, "resync");
        await scene.RequireAsync("5", () => target.QueryAsync("SELECT id FROM t FINAL"));
        Assert.Contains("wrong (views_outdated:t)", await scene.CommandAsync(1, "status"));
        await scene.CommandAsync(0, "delete");
    }

    [Fact(Explicit = true)]
    public async Task SearchKeepsItsAnalyzerAndAlias()
    {
        await using var target = await StoreTarget.StartAsync(new SearchTarget());
        await using var scene = await StepScene.StartAsync(servers, Schema);
        await target.SendAsync(HttpMethod.Put, "shop_orders", """
            {"aliases": {"app": {}}, "mappings": {"properties": {"name": {"type": "text", "analyzer": "prefix"}}},
             "settings": {"analysis": {"filter": {"edge": {"type": "edge_ngram", "min_gram": 3, "max_gram": 9}},
               "analyzer": {"prefix": {"tokenizer": "standard", "filter": ["lowercase", "edge"]}}}}}
            """);
        await scene.ReplicateAsync($"opensearch://127.0.0.1:{target.Port}/shop?sslmode=disable");
        Assert.Equal(1, await CountAsync("name:key"));

        await scene.ChangeAsync("ALTER TABLE orders RENAME name TO title");
        Assert.Equal(1, await CountAsync("title:key"));
        await scene.ChangeAsync("ALTER TABLE orders RENAME TO sales; ALTER TABLE sales RENAME title TO label");
        await scene.ChangeAsync("INSERT INTO sales VALUES (2, 'Keypad', '2024-03-01')");
        Assert.Equal(2, await CountAsync("label:key"));
        Assert.Equal(2, await CountAsync("*"));
        await scene.CommandAsync(0, "delete");

        async Task<int?> CountAsync(string query)
        {
            await target.SendAsync(HttpMethod.Post, "app/_refresh");
            return (int?)(await target.SendAsync(HttpMethod.Get, $"app/_count?q={query}"))["count"];
        }
    }
}
