using Millrace.Integration.Commands;
using Millrace.Integration.Connect;
using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Integration.Pipelines;

/// <summary>MongoDB's ways to replace a collection. The targets' own clients read the results.</summary>
public sealed class ReplacedCollectionTests(Servers servers, DocumentServers source) : IClassFixture<DocumentServers>
{
    private const string Stop = "and the target keeps the dropped one";

    private readonly string _name = "r" + Guid.NewGuid().ToString("N")[..8];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private IMongoDatabase Database => source.Mongo!.Database.Client.GetDatabase(_name);

    [Theory]
    [InlineData("postgresql")]
    [InlineData("redis")]
    [InlineData("mongodb", Explicit = true)]
    public async Task AReusedNameStopsThePipelineBeforeDocumentsMix(string product)
    {
        await using var redis = await StoreTarget.StartAsync(new RedisTarget());
        var target = await TargetOfAsync(product, redis);
        await ReplicateAsync(target.Url, "prices", 1, 2);

        // The pause makes one batch of the old collection's last document, its drop and its successor.
        await CommandAsync(0, "pause");
        await InsertAsync("prices", 3);
        await Database.DropCollectionAsync("prices", Token);
        await InsertAsync("prices", 4);
        await CommandAsync(0, "resume");
        await UntilStoppedAsync();
        Assert.Equal("1 2 3", await target.Ids("prices"));
        await target.Drop("prices");
        await CommandAsync(0, "resume");
        await RequireAsync("4", () => target.Ids("prices"));
        await CommandAsync(0, "verify");

        await InsertAsync("prices_new", 5);
        await Database.RenameCollectionAsync("prices", "prices_old", null, Token);
        await Database.RenameCollectionAsync("prices_new", "prices", null, Token);
        await UntilStoppedAsync();
        Assert.Equal("4", await target.Ids("prices"));
        await CommandAsync(0, "alter", "--allow-drops");
        await RequireAsync("5", () => target.Ids("prices"));
        await CommandAsync(0, "verify");
        await CommandAsync(0, "delete");
    }

    [Fact]
    public async Task OnlyTheResultsOfMongoDbsWorkArrive()
    {
        await using var redis = await StoreTarget.StartAsync(new RedisTarget());
        await ReplicateAsync($"redis://127.0.0.1:{redis.Port}", "raw", 1, 2, 3);
        await InsertAsync("tmp.agg_out.mine", 1);
        var raw = Database.GetCollection<BsonDocument>("raw");

        foreach (var least in (int[])[2, 3])
        {
            await raw.Aggregate().Match($"{{_id: {{$gte: {least}}}}}").OutAsync("report", Token);
            await CommandAsync(0, "verify");
        }
        await Database.RunCommandAsync<BsonDocument>("{convertToCapped: 'raw', size: 100000}", null, Token);
        var other = Database.Client.GetDatabase($"{_name}_other");
        await other.GetCollection<BsonDocument>("moved").InsertOneAsync(new("_id", 7), null, Token);
        await Database.Client.GetDatabase("admin").RunCommandAsync<BsonDocument>(
            $"{{renameCollection: '{_name}_other.moved', to: '{_name}.moved'}}", null, Token);

        await RequireAsync("moved:7 raw:1 raw:2 raw:3 report:3 tmp.agg_out.mine:1", () => Task.FromResult(string.Join(
            ' ', redis.Server.Keys().Select(key => $"{key}").Where(key => !key.Contains(":offsets:")).Order())));
        Assert.DoesNotContain("the target keeps", await CommandAsync(0, "status"));
        await CommandAsync(0, "delete");
    }

    private async Task<Target> TargetOfAsync(string product, RedisTarget redis)
    {
        if (product == "redis")
            return new($"redis://127.0.0.1:{redis.Port}",
                table => Task.FromResult(string.Join(' ', KeysOf(table).Select(key => $"{key}".Split(':')[1]).Order())),
                table => redis.Database.KeyDeleteAsync([.. KeysOf(table)]));
        if (product == "mongodb")
        {
            source.Mongo ??= await StoreTarget.StartAsync(new MongoTarget());
            var copy = Database.Client.GetDatabase($"{_name}_copy");
            return new($"mongodb://127.0.0.1:{source.Mongo.Port}/{_name}_copy",
                async table => string.Join(' ', (await copy.GetCollection<BsonDocument>(table).Find("{}")
                    .ToListAsync(Token)).Select(it => $"{it["_id"]}").Order()),
                table => copy.DropCollectionAsync(table, Token));
        }
        servers.Require();
        var postgres = new OwnedSource(servers.Postgres);
        await postgres.CreateAsync();
        return new(postgres.Url,
            async table => await postgres.TextAsync($"SELECT concat(to_regclass('{table}'))") == "" ? ""
                : await postgres.TextAsync($"SELECT concat(string_agg(_id::text, ' ' ORDER BY _id)) FROM {table}"),
            table => postgres.RunAsync($"DROP TABLE {table}"));

        IEnumerable<StackExchange.Redis.RedisKey> KeysOf(string table) => redis.Server.Keys(pattern: $"{table}:*");
    }

    private Task RequireAsync(string expected, Func<Task<string>> read)
    {
        var found = "";
        return Poll.Until(async () => (found = await read()) == expected, () => $"{found}\n{source.Server!.Errors}");
    }

    private Task UntilStoppedAsync() => Poll.Until(
        async () => await InProcess.Try("", "pipeline", "status", _name, "--http", source.Server!.Http)
            is (1, var output, var errors) && (output + errors).Contains(Stop, StringComparison.Ordinal)
            && output.Contains("failed", StringComparison.Ordinal),
        () => source.Server!.Errors);

    private Task InsertAsync(string collection, params int[] ids) => Database.GetCollection<BsonDocument>(collection)
        .InsertManyAsync(ids.Select(id => new BsonDocument("_id", id)), null, Token);

    private Task<string> CommandAsync(int code, string verb, params string[] options) =>
        source.Server!.RunAsync(code, ["pipeline", verb, _name, .. options]);

    private async Task ReplicateAsync(string target, string collection, params int[] ids)
    {
        source.Mongo ??= await StoreTarget.StartAsync(new MongoTarget());
        source.Server ??= await MillraceServer.Start();
        await InsertAsync(collection, ids);
        await source.Server.RunAsync(0, "replicate", $"mongodb://127.0.0.1:{source.Mongo.Port}/{_name}", target);
    }

    private sealed record Target(string Url, Func<string, Task<string>> Ids, Func<string, Task> Drop);
}
