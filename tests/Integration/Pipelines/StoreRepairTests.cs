using Millrace.Integration.Connect;
using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Integration.Pipelines;

/// <summary>Damaged targets that are not relational, without topics. Their own clients judge them.</summary>
public sealed class StoreRepairTests(Servers servers)
{
    private readonly string _name = "r" + Guid.NewGuid().ToString("N")[..8];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task RedisIsRepairedAfterDamageAndByItselfAfterALoss()
    {
        await using var redis = await StoreTarget.StartAsync(new RedisTarget());
        await using var server = await MillraceServer.Start();
        await ReplicateAsync(server, $"redis://127.0.0.1:{redis.Port}");
        var offsets = await redis.Database.HashGetAllAsync($"millrace:offsets:{_name}");

        await redis.Database.HashSetAsync("users:1", "email", "wrong");
        await redis.Database.HashSetAsync("users:9", "email", "stray");
        await redis.Database.HashSetAsync("unused:9", "id", "9");
        await redis.Database.StringSetAsync("other:1", "not ours");
        var report = await server.RunAsync(0, "pipeline", "verify", _name, "--repair");

        Assert.Contains("key users:1 differs in email", report);
        Assert.Contains("users: 3 rows of the source, 0 differ; 2 repaired", report);
        Assert.Equal("a b c", await EmailsAsync());
        Assert.False(await redis.Database.KeyExistsAsync("unused:9"));
        Assert.True(await redis.Database.KeyExistsAsync("other:1"));

        // The source is idle while Redis returns to an earlier state, and while it loses everything.
        await redis.Database.HashSetAsync("users:1", "email", "old");
        await redis.Database.HashSetAsync($"millrace:offsets:{_name}", offsets);
        await Poll.Until(async () => await EmailsAsync() == "a b c", () => server.Errors);
        await redis.Server.FlushDatabaseAsync();
        await Poll.Until(async () => await EmailsAsync() == "a b c", () => server.Errors);
        await server.RunAsync(0, "pipeline", "delete", _name);
        Assert.False(await redis.Database.KeyExistsAsync($"millrace:offsets:{_name}"));

        async Task<string> EmailsAsync() => string.Join(' ', (await Task.WhenAll(redis.Server.Keys(pattern: "users:*")
            .Select(key => redis.Database.HashGetAsync(key, "email")))).Order());
    }

    [Fact]
    public async Task MongoIsRepairedDespiteAUniqueIndexAndByItselfAfterADrop()
    {
        await using var mongo = await StoreTarget.StartAsync(new MongoTarget());
        await using var server = await MillraceServer.Start();
        await ReplicateAsync(server, $"mongodb://127.0.0.1:{mongo.Port}/copy");
        var users = mongo.Collection("users");
        await users.UpdateOneAsync("{id: 1}", "{$set: {email: 'b'}}", cancellationToken: Token);
        await users.UpdateOneAsync("{id: 2}", "{$set: {email: 'a'}}", cancellationToken: Token);
        await users.InsertOneAsync(BsonDocument.Parse("{_id: 9, email: 'd'}"), null, Token);
        await MakeEmailsUniqueAsync(users);

        await servers.Postgres.SqlAsync(_name, "INSERT INTO unused VALUES (1); INSERT INTO users VALUES (4, 'd')");
        var report = await server.RunAsync(1, "pipeline", "verify", _name);

        Assert.Contains("""key { "id" : 4 } of table public.users: collection users""", report);
        Assert.Empty(await mongo.ReadAsync("unused"));
        await server.RunAsync(0, "pipeline", "verify", _name, "--repair");
        Assert.Equal("a b c d", await EmailsOfAsync(users));

        // The next change creates the collection again.
        await mongo.Database.DropCollectionAsync("users", Token);
        await servers.Postgres.SqlAsync(_name, "INSERT INTO users VALUES (5, 'e')");
        await Poll.Until(async () => await EmailsOfAsync(users) == "a b c d e", () => server.Errors);
        await server.RunAsync(0, "pipeline", "delete", _name);
        Assert.Empty(await mongo.ReadAsync("millrace_sink_offsets"));
    }

    [Fact(Explicit = true)]
    public async Task MongoIsRepairedInPlaceIfTooMuchDiffersForOneTransaction()
    {
        await using var mongo = await StoreTarget.StartAsync(new MongoTarget());
        await using var server = await MillraceServer.Start();
        await ReplicateAsync(server, $"mongodb://127.0.0.1:{mongo.Port}/copy");
        await servers.Postgres.SqlAsync(_name,
            "TRUNCATE users; INSERT INTO users SELECT n, n, repeat('x', 1000000) FROM generate_series(1, 12) n");
        await server.RunAsync(0, "pipeline", "verify", _name);
        var users = mongo.Collection("users");
        foreach (var id in Enumerable.Range(1, 12))
            await users.ReplaceOneAsync($"{{id: {id}}}", new("email", $"{13 - id}"), cancellationToken: Token);
        await MakeEmailsUniqueAsync(users);

        await server.RunAsync(0, "pipeline", "verify", _name, "--repair");

        Assert.Contains("differs too much for one transaction", server.Errors);
        Assert.Equal(string.Join(' ', Enumerable.Range(1, 12)), await EmailsOfAsync(users));
        await server.RunAsync(0, "pipeline", "delete", _name);
    }

    private static Task<string> MakeEmailsUniqueAsync(IMongoCollection<BsonDocument> users) => users.Indexes
        .CreateOneAsync(new CreateIndexModel<BsonDocument>("{email: 1}", new() { Unique = true }), null, Token);

    private static async Task<string> EmailsOfAsync(IMongoCollection<BsonDocument> users) =>
        string.Join(' ', (await users.Find("{}").Sort("{_id: 1}").ToListAsync(Token)).Select(user => user["email"]));

    private async Task ReplicateAsync(MillraceServer server, string target)
    {
        servers.Require();
        await servers.Postgres.CreateDatabaseAsync(_name);
        await servers.Postgres.SqlAsync(_name, """
            CREATE TABLE users (id int PRIMARY KEY, email text, photo text);
            CREATE TABLE unused (id int PRIMARY KEY);
            INSERT INTO users VALUES (1, 'a'), (2, 'b'), (3, 'c')
            """);
        await server.RunAsync(
            0, "replicate", $"postgresql://postgres@127.0.0.1:{servers.Postgres.Port}/{_name}", target, "--no-topics");
    }
}
