using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Integration.Restoring;
using Millrace.Integration.Sinks.Relays;
using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;
using MongoDB.Bson;

namespace Millrace.Integration.Pipelines;

/// <summary>Keys as users spell them, for a trace and an erasure. Each row has a word that tells it from the others.
/// </summary>
public sealed class TraceKeyTests
{
    private const string Hex = "65a1b2c3d4e5f6a7b8c9d0e1", Uuid = "A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11";

    private static readonly string[] Prompt =
        Bucket.Set(["log.cleaner.backoff.ms=200", "log.segment.delete.delay.ms=100"]);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task ADocumentIsFoundByItsIdAndItsEventsHaveAnOp()
    {
        (string Id, string Word, string[] Spellings)[] documents =
        [
            ($"ObjectId('{Hex}')", "object", [Hex, Hex.ToUpperInvariant(), $$"""{ "$oid" :"{{Hex}}"}"""]),
            ("'ann'", "text", ["ann", "\"ann\""]), ("NumberLong(5)", "five", ["5", "5.0", """{"$numberInt":"5"}"""]),
            ("'5'", "quoted", ["\"5\""]), ("'10115'", "digits", ["10115"]), ($"UUID('{Uuid}')", "binary", [Uuid]),
            ("ISODate('2024-01-01T10:00:00Z')", "dated", ["2024-01-01T12:00:00+02:00"]),
            ("{a: 1, b: 'x'}", "nested", ["""{"a":1.0,"b":"x"}"""]),
        ];
        await using var mongo = await StoreTarget.StartAsync(new MongoTarget());
        await using var receiver = await new HttpTarget().StartAsync();
        await using var server = await MillraceServer.Start(Prompt);
        var users = mongo.Database.Client.GetDatabase("app").GetCollection<BsonDocument>("users");
        var url = $"mongodb://127.0.0.1:{mongo.Port}/app";
        await users.InsertManyAsync(
            documents.Select(it => BsonDocument.Parse($"{{_id: {it.Id}, word: 'word:{it.Word}'}}")), null, Token);
        await server.RunAsync(0, "replicate", url, receiver.Url, "--name", "app");
        await users.InsertOneAsync(BsonDocument.Parse("{_id: 'bob'}"), null, Token);
        await users.UpdateOneAsync("{_id: 'bob'}", "{$set: {n: 1}}", null, Token);
        await server.RunAsync(0, "pipeline", "wait", "app");
        await users.DeleteOneAsync("{_id: 'bob'}", Token);
        await server.RunAsync(0, "pipeline", "wait", "app");

        var events = receiver.Accepted.Where(it => it.Body.Contains("\"row.", StringComparison.Ordinal))
            .Select(it => JsonNode.Parse(it.Body)!);
        Assert.Equal("rrrrrrrrcud", string.Concat(events.Select(it => $"{it["op"]}")));
        foreach (var (_, word, spellings) in documents)
        {
            foreach (var spelling in spellings)
                AssertOnly(word, await server.RunAsync(0, "trace", "users", spelling, "-o", "json"));
        }
        await users.DeleteManyAsync("{_id: {$ne: '5'}}", Token);
        await server.RunAsync(0, "pipeline", "wait", "app");
        Assert.Contains("not deleted", await server.RunAsync(1, "erase", "users", "\"5\""));
        await EraseAsync(server, "users", documents.Where(it => it.Word != "quoted").Select(it => it.Spellings[^1]));
        AssertOnly("quoted", Read(server, "app.app.users"));
    }

    [Theory]
    [InlineData("json")]
    [InlineData("debezium", Explicit = true)]
    public async Task ARowIsFoundByTheValueOfItsKeysType(string events)
    {
        PrivatePostgres.Require();
        await using var postgres = await PrivatePostgres.LeaseAsync();
        await using var server = await MillraceServer.Start(Prompt);
        var shop = await TestDatabase.CreateAsync(postgres, "shop");
        await shop.RunAsync("""
            CREATE TABLE people (id uuid PRIMARY KEY, word text); CREATE TABLE codes (id text PRIMARY KEY, word text);
            CREATE TABLE calls (id int PRIMARY KEY, person uuid REFERENCES people ON DELETE CASCADE, word text);
            CREATE TABLE marks (n int, price numeric(6,2), at timestamptz, word text, PRIMARY KEY (n, price, at))
            """);
        await server.RunAsync(0, "stream", shop.Url, "--name", "shop", "--events", events);
        await shop.RunAsync($"""
            INSERT INTO people VALUES ('{Uuid}', 'word:person'); INSERT INTO calls VALUES (1, '{Uuid}', 'word:call');
            INSERT INTO marks VALUES (7, 6.5, '2024-01-01 10:00Z', 'word:mark');
            INSERT INTO codes VALUES (lower('{Uuid}'), 'word:lower'), ('7', 'word:seven')
            """, "DELETE FROM people; DELETE FROM marks; DELETE FROM codes");
        await server.RunAsync(0, "pipeline", "wait", "shop");
        string[] mark = ["007", "6.5", "2024-01-01 12:00:00+02"];

        AssertOnly("person", await server.RunAsync(0, "trace", "people", Uuid, "-o", "json"));
        AssertOnly("mark", await server.RunAsync(0, ["trace", "marks", .. mark, "-o", "json"]));
        await server.RunAsync(5, "trace", "codes", "007");
        await server.RunAsync(5, "erase", "codes", "007");
        await server.RunAsync(5, "erase", "codes", Uuid);
        await EraseAsync(server, "people", [Uuid]);
        await EraseAsync(server, "marks", [string.Join('\t', mark)]);
        foreach (var table in (string[])["people", "calls", "marks"])
            Assert.DoesNotContain("word:", Read(server, $"shop.public.{table}"));
    }

    private static void AssertOnly(string word, string printed) =>
        Assert.Equal([word], Regex.Matches(printed, @"(?<=word:)\w+").Select(it => it.Value).Distinct());

    private static string Read(MillraceServer server, string topic) =>
        string.Concat(Librdkafka.Read(server.Bootstrap, topic).Select(it => it.Message.Value));

    private static async Task EraseAsync(MillraceServer server, string table, IEnumerable<string> keys)
    {
        var file = Path.Combine(server.Data, "keys.txt");
        await File.WriteAllLinesAsync(file, keys, Token);
        await server.RunAsync(0, "erase", table, "--keys", file, "--execute");
    }
}
