using System.Text.Json.Nodes;
using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Integration.Sinks.Stores;
using Millrace.Integration.Sql;
using Millrace.Shared;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Integration.Pipelines;

/// <summary>The three commands share one capture of other products than PostgreSQL, with the defaults of 0.7.</summary>
public sealed class OneCaptureProductTests : IAsyncLifetime
{
    private readonly int _sqlPort = FreePort.Next();
    private MillraceServer _server = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() =>
        _server = await MillraceServer.Start("--sql", $"127.0.0.1:{_sqlPort}", "--compatibility", "0.7");

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("mysql")]
    [InlineData("mariadb")]
    public async Task ABinlogHasOneReader(string product)
    {
        await using var mySql = await PrivateMySql.LeaseAsync(product);
        var source = await TestDatabase.CreateAsync(mySql, "store");
        var copy = await TestDatabase.CreateAsync(mySql, "store_copy");
        await source.RunAsync("""
            CREATE TABLE people (id int PRIMARY KEY, card varchar(20)); CREATE TABLE orders (id int PRIMARY KEY);
            CREATE TABLE refunds (id int PRIMARY KEY);
            INSERT INTO people VALUES (1, 'one'); INSERT INTO orders VALUES (1); INSERT INTO refunds VALUES (1)
            """);

        await _server.RunAsync(0, "stream", source.Url, "--tables", "people", "--mask", "people.card");
        await SqlAsync($"CREATE SOURCE live FROM '{source.Url}' FOR TABLES (refunds)");
        await _server.RunAsync(0, "replicate", source.Url, copy.Url, "--exclude", "refunds");
        await source.RunAsync("""
            ALTER TABLE people ADD age int; INSERT INTO people VALUES (2, 'two', 40);
            INSERT INTO orders VALUES (2); INSERT INTO refunds VALUES (2)
            """);
        await RequireOneCaptureAsync();

        Assert.Equal(await source.LinesAsync("SELECT * FROM people"), await copy.LinesAsync("SELECT * FROM people"));
        Assert.Equal(["1", "2"], await copy.LinesAsync("SELECT id FROM orders"));
        Assert.Equal(["1", "2"], await SqlAsync("SELECT id FROM refunds ORDER BY id"));
        Assert.Equal("""{"id":2,"card":"***","age":40}""", LastRowOf("store_events.store.people").ToJsonString());
    }

    [Fact]
    public async Task AnOplogHasOneReader()
    {
        await using var mongo = await StoreTarget.StartAsync(new MongoTarget());
        var (source, url) = (mongo.Database.Client.GetDatabase("store"), $"mongodb://127.0.0.1:{mongo.Port}");
        await InsertAsync(source, id: 1);

        await _server.RunAsync(0, "replicate", $"{url}/store", $"{url}/copy", "--tables", "orders");
        await _server.RunAsync(0, "stream", $"{url}/store", "--tables", "people");
        await SqlAsync($"CREATE SOURCE live FROM '{url}/store' FOR TABLES (refunds)");
        await InsertAsync(source, id: 2);
        await RequireOneCaptureAsync();

        var copied = await mongo.Database.GetCollection<BsonDocument>("orders").Find("{}").ToListAsync(Token);
        Assert.Equal([1, 2], copied.Select(it => it["_id"].AsInt32).Order());
        Assert.DoesNotContain("people", await (await mongo.Database.ListCollectionNamesAsync(null, Token))
            .ToListAsync(Token));
        Assert.Equal(["2"], await SqlAsync("SELECT count(*) FROM refunds"));
        Assert.Equal("people 2", $"{LastRowOf("store_events.store.people")["note"]}");
    }

    private static async Task InsertAsync(IMongoDatabase database, int id)
    {
        foreach (var name in new[] { "people", "orders", "refunds" })
        {
            await database.GetCollection<BsonDocument>(name)
                .InsertOneAsync(new() { ["_id"] = id, ["note"] = $"{name} {id}" }, options: null, Token);
        }
    }

    private async Task RequireOneCaptureAsync()
    {
        await _server.RunAsync(0, "pipeline", "wait", "store");
        await _server.RunAsync(0, "pipeline", "wait", "store_events");
        var connectors = await _server.RunAsync(0, "connector", "list", "-o", "name");
        Assert.Equal(["store", "store-source", "store_events"],
            connectors.Split('\n', StringSplitOptions.RemoveEmptyEntries).Order(StringComparer.Ordinal));
        await _server.RunAsync(0, "verify", "store_events");
        await _server.RunAsync(0, "status");
    }

    private JsonNode LastRowOf(string topic) =>
        JsonNode.Parse(TopicReader.Read(_server.Bootstrap, [topic])[^1].Value!)!["after"]!;

    private async Task<List<string>> SqlAsync(string statement)
    {
        await using var sql = await SqlOverPort.OpenAsync(_sqlPort);
        await sql.RunAsync("FLUSH");
        return await sql.RunAsync(statement);
    }
}
