using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Integration.Pipelines;

/// <summary>A cutover from MongoDB to MongoDB, judged by both catalogs.</summary>
public sealed class CollectionCutoverTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task TheTargetGetsEveryDefinitionAndLeadsBack()
    {
        await using var mongo = await StoreTarget.StartAsync(new MongoTarget());
        await using var server = await MillraceServer.Start();
        var (source, target) = (mongo.Database.Client.GetDatabase("shop"), mongo.Database);
        await RunAsync(source, "{create: 'users', validator: {email: {$type: 'string'}}, validationLevel: 'strict', "
                + "validationAction: 'error'}",
            "{insert: 'users', documents: [{_id: 1, email: 'a'}]}", "{insert: 'old', documents: [{_id: 1}]}",
            "{createIndexes: 'users', indexes: [{name: 'e', key: {email: 1}, unique: true}, "
                + "{name: 't', key: {seen: 1}, expireAfterSeconds: 60}]}",
            "{create: 'readings', timeseries: {timeField: 't', metaField: 'm', granularity: 'hours'}}",
            "{insert: 'readings', documents: [{t: ISODate('2024-01-01T00:00:00Z'), m: 1, v: 1}]}");
        var url = $"mongodb://127.0.0.1:{mongo.Port}";
        await server.RunAsync(0, "replicate", $"{url}/shop", $"{url}/copy", "--no-topics", "--allow-drops=false");
        await RunAsync(source, "{createIndexes: 'users', indexes: [{name: 'n', key: {name: 1}, unique: true}]}",
            "{create: 'tags', collation: {locale: 'en', strength: 2}}", "{insert: 'tags', documents: [{_id: 'A'}]}",
            "{createIndexes: 'tags', indexes: [{name: 'w', key: {n: 'text'}, collation: {locale: 'simple'}}]}",
            "{create: 'empty'}", "{create: 'emails', viewOn: 'users', pipeline: [{$project: {email: 1}}]}",
            "{drop: 'old'}");

        Assert.Contains("alter shop --allow-drops", await server.RunAsync(1, "pipeline", "cutover", "shop"));
        Assert.Contains("old", await ContentsAsync(target));
        await server.RunAsync(0, "pipeline", "alter", "shop", "--allow-drops");
        Assert.Contains("index shop.users.n: the target lacks", await server.RunAsync(1, "pipeline", "diff", "shop"));
        var original = await ContentsAsync(source);
        await server.RunAsync(0, "pipeline", "cutover", "shop", "--reverse");
        Assert.Equal(original, await ContentsAsync(target));
        Assert.DoesNotContain("unique", await ContentsAsync(source));

        await RunAsync(target, "{insert: 'users', documents: [{_id: 2, email: 'b', name: 'b'}]}",
            "{insert: 'readings', documents: [{t: ISODate('2024-01-02T00:00:00Z'), m: 1, v: 2}]}");
        await server.RunAsync(0, "pipeline", "cutover", "shop-back");
        Assert.Equal(await ContentsAsync(target), await ContentsAsync(source));
    }

    [Fact]
    public async Task OnlyThePipelinesOwnDefinitionsAreReplaced()
    {
        await using var mongo = await StoreTarget.StartAsync(new MongoTarget());
        await using var server = await MillraceServer.Start();
        var (source, target) = (mongo.Database.Client.GetDatabase("shop"), mongo.Database);
        await RunAsync(source, "{insert: 'users', documents: [{_id: 1}]}", Index("copied", "old"));
        var url = $"mongodb://127.0.0.1:{mongo.Port}";
        await server.RunAsync(0, "replicate", $"{url}/shop", $"{url}/copy", "--no-topics");
        await RunAsync(target, Definitions("mine", seconds: 9000));
        var before = await ContentsAsync(target);
        await RunAsync(source, Definitions("theirs", seconds: 60));
        await RunAsync(source, "{dropIndexes: 'users', index: 'copied'}", Index("copied", "new"));

        var accepted = (await server.RunAsync(1, "pipeline", "cutover", "shop")).Split("--accept ")[^1].Split('\'')[0];
        await server.RunAsync(0, "pipeline", "cutover", "shop", "--accept", accepted);

        Assert.Equal(["shop.users.i", "shop.users.t", "shop.users.validator", "shop.v"], accepted.Split(',').Order());
        Assert.Equal(before.Replace("old", "new"), await ContentsAsync(target));

        static string Index(string name, string field, string options = "") =>
            $$"""{createIndexes: 'users', indexes: [{name: '{{name}}', key: { {{field}}: 1} {{options}} }]}""";

        static string[] Definitions(string field, int seconds) =>
        [
            Index("i", field), Index("t", "seen", $", expireAfterSeconds: {seconds}"),
            $$"""{create: 'v', viewOn: 'users', pipeline: [{$unset: '{{field}}'}]}""",
            $$"""{collMod: 'users', validator: { {{field}}: null} }""",
        ];
    }

    private static async Task RunAsync(IMongoDatabase database, params string[] commands)
    {
        foreach (var command in commands)
            Assert.False((await database.RunCommandAsync<BsonDocument>(command, null, Token)).Contains("writeErrors"));
    }

    private static async Task<string> ContentsAsync(IMongoDatabase database)
    {
        var lines = new List<string>();
        var filter = new ListCollectionsOptions { Filter = "{name: {$not: /^(system|millrace)/}}" };
        foreach (var listed in await (await database.ListCollectionsAsync(filter, Token)).ToListAsync(Token))
        {
            var collection = database.GetCollection<BsonDocument>(listed["name"].AsString);
            var parts = await collection.Find("{}").ToListAsync(Token);
            if (listed["type"] != "view")
                parts.AddRange(await (await collection.Indexes.ListAsync(Token)).ToListAsync(Token));
            lines.AddRange(parts.Append(listed["options"].AsBsonDocument).Select(
                part => $"{listed["name"]} {string.Join(' ', part.Select(field => $"{field}").Order())}"));
        }
        return string.Join('\n', lines.Order());
    }
}
