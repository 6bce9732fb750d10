using System.Text.Json;
using Millrace.Integration.Migrations;
using Millrace.Integration.Restoring;
using Millrace.Integration.Sinks.Stores;
using Millrace.Integration.Sql;
using Millrace.Shared;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>A release's CREATE SOURCE continues with its views and their sink. PostgreSQL says what is right.</summary>
public sealed class RecordedSourceTests
{
    private const int PostgresPort = 11_306;
    private const int RedisPort = 11_307;
    private const string RedisFile = "redis.json";

    private const string Shop = """
        CREATE TYPE state AS ENUM ('new', 'paid', 'done');
        CREATE TABLE customers (id int PRIMARY KEY, name text, code text NOT NULL UNIQUE);
        CREATE TABLE orders (
          id int PRIMARY KEY, customer int, code text, state state, total numeric(10, 2), pieces int);
        CREATE TABLE lines (id int PRIMARY KEY, order_id int, sku text);
        INSERT INTO customers VALUES (1, 'mia', 'c1'), (2, 'Zoe', 'c2');
        INSERT INTO orders VALUES (1, 1, 'c1', 'new', 10, 1), (2, 1, 'c1', 'paid', 20, 2), (3, 2, 'c2', 'done', 30, 3);
        INSERT INTO lines VALUES (1, 1, 'pen'), (2, 1, 'ink'), (3, 2, 'pad'), (4, 3, 'pen')
        """;

    private const string Documents = """
        SELECT o.id, c.name, jsonb_agg(l.sku ORDER BY l.id) AS skus
        FROM orders o JOIN customers c ON c.id = o.customer LEFT JOIN lines l ON l.order_id = o.id
        """;

    /// <summary>The release has given the first three a larger key than the order's id.</summary>
    private static readonly Dictionary<string, string> Views = new()
    {
        ["documents"] = $"{Documents} GROUP BY o.id, c.name",
        ["by_ids"] = $"{Documents} GROUP BY o.id, c.id",
        ["by_code"] = "SELECT o.id, o.state, c.name FROM orders o JOIN customers c ON c.code = o.code",
        ["revenue"] = "SELECT customer, sum(total), count(*), avg(total / pieces) FROM orders GROUP BY customer",
        ["names"] = "SELECT name, count(*) FROM documents GROUP BY name",
    };

    [Fact]
    public async Task ViewsContinueAndKeepTheKeysOfTheirTopics()
    {
        using var recording = await Recording.OpenAsync(format: 3, "sql", RecordAsync);
        await using var postgres = new RecordedPostgres(PostgresPort);
        await postgres.StartFromAsync(recording);
        await using var redis = await StoreTarget.StartAsync(new RedisTarget());
        await using var redisPort = new RecordedPort(RedisPort);
        await redisPort.ForwardAsync(redis.Port);
        await LoadAsync(redis, recording);
        var shop = postgres.Database("shop");
        await shop.RunAsync("UPDATE orders SET pieces = 4 WHERE id = 2; INSERT INTO lines VALUES (5, 3, 'cap')");

        var sqlPort = FreePort.Next();
        await using var server = await recording.StartServerAsync("--sql", $"127.0.0.1:{sqlPort}");
        await using var sql = await SqlOverPort.OpenAsync(sqlPort);
        await UntilEqualAsync(server, sql, shop, redis);

        // The new name sorts first, so the release would delete the documents after it has written them.
        await shop.RunAsync("""
            UPDATE customers SET name = 'ann' WHERE id = 1; DELETE FROM orders WHERE id = 3;
            INSERT INTO orders VALUES (4, 2, 'c2', 'new', 40, 5); INSERT INTO lines VALUES (6, 4, 'nib')
            """);
        await UntilEqualAsync(server, sql, shop, redis);

        foreach (var view in Views.Keys)
        {
            var released = await File.ReadAllLinesAsync(
                recording.PathOf($"{view}.keys"), TestContext.Current.CancellationToken);
            var records = Librdkafka.Read(server.Bootstrap, view).ConvertAll(record => record.Message);
            Assert.Equal(released, records.Take(released.Length).Select(record => record.Key));
            Assert.All(records, record => Assert.Equal(FieldsOf(released[0]), FieldsOf(record.Key)));
            var liveKeys = records.GroupBy(record => record.Key).Count(history => history.Last().Value is not null);
            Assert.Equal((await shop.LinesAsync($"TABLE {view}")).Count, liveKeys);
        }
    }

    private static async Task RecordAsync(Recording recording)
    {
        await using var postgres = new RecordedPostgres(PostgresPort);
        await postgres.StartEmptyAsync();
        await postgres.CreateDatabaseAsync("shop");
        await using var redis = await StoreTarget.StartAsync(new RedisTarget());
        await using var redisPort = new RecordedPort(RedisPort);
        await redisPort.ForwardAsync(redis.Port);
        var shop = postgres.Database("shop");
        await shop.RunAsync(Shop);

        var sqlPort = FreePort.Next();
        await using var server = await recording.StartServerAsync("--sql", $"127.0.0.1:{sqlPort}");
        await using var sql = await SqlOverPort.OpenAsync(sqlPort);
        await sql.RunAsync($"CREATE SOURCE shop FROM '{postgres.UrlOf("shop")}' FOR ALL TABLES");
        foreach (var (view, query) in Views)
        {
            await shop.RunAsync($"CREATE VIEW {view} AS {query}");
            await sql.RunAsync($"CREATE MATERIALIZED VIEW {view} AS {query}");
        }
        await sql.RunAsync($$"""
            CREATE SINK cache FROM documents WITH (connector.class = 'com.redis.kafka.connect.RedisSinkConnector',
              redis.uri = 'redis://127.0.0.1:{{RedisPort}}', redis.type = 'STRING', redis.keyspace = 'order:${key.id}')
            """);
        await UntilEqualAsync(server, sql, shop, redis);

        // The release leaves this row out of revenue, because it divides by zero.
        await shop.RunAsync("UPDATE orders SET pieces = 0 WHERE id = 2");
        await sql.RunAsync("FLUSH");
        foreach (var view in Views.Keys)
            await File.WriteAllLinesAsync(recording.PathOf($"{view}.keys"),
                Librdkafka.Read(server.Bootstrap, view).Select(record => record.Message.Key));
        Assert.Equal(0, await server.Terminate());
        await postgres.SaveAsync(recording);
        var dumps = redis.Server.Keys().ToDictionary(key => $"{key}", key => redis.Database.KeyDump(key));
        await File.WriteAllTextAsync(recording.PathOf(RedisFile), JsonSerializer.Serialize(dumps));
    }

    private static async Task LoadAsync(RedisTarget redis, Recording recording)
    {
        var dumps = JsonElement.Parse(await File.ReadAllTextAsync(recording.PathOf(RedisFile)));
        foreach (var dump in dumps.EnumerateObject())
            await redis.Database.KeyRestoreAsync(dump.Name, dump.Value.GetBytesFromBase64());
    }

    private static async Task UntilEqualAsync(
        MillraceServer server, SqlOverPort sql, TestDatabase shop, RedisTarget redis)
    {
        await Poll.Until(async () =>
        {
            await sql.RunAsync("FLUSH");
            return sql.Notices.Length == 0; // It gives a notice while the source is starting.
        }, () => $"{sql.Notices}\n{server.Errors}");
        foreach (var relation in Views.Keys.Append("orders"))
        {
            Assert.Equal(await shop.LinesAsync($"TABLE {relation}"), await sql.RunAsync($"TABLE {relation}"));
            Assert.Equal("", sql.Notices);
        }

        var expected = await shop.LinesAsync("SELECT to_jsonb(documents) FROM documents");
        List<string> cached = [];
        await Poll.Until(async () =>
        {
            var values = await redis.Database.StringGetAsync([.. redis.Server.Keys(pattern: "order:*")]);
            var array = $"[{string.Join(',', values.Where(value => value.HasValue))}]";
            cached = await shop.LinesAsync($"SELECT jsonb_array_elements('{array}')");
            return cached.SequenceEqual(expected);
        }, () => $"Redis has {string.Join(", ", cached)}\n{server.Errors}");
    }

    private static string FieldsOf(string key) =>
        string.Join(',', JsonElement.Parse(key).EnumerateObject().Select(field => field.Name));
}
