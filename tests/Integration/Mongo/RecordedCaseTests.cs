using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using MongoDB.Bson;

namespace Millrace.Integration.Mongo;

/// <summary>
/// Our records equal those that Debezium 3.4 wrote for the same changes, apart from clocks, versions and sessions, and
/// from the differences that docs/cdc/mongodb.md lists.
/// </summary>
[Collection(nameof(SharedMongo))]
public sealed partial class RecordedCaseTests(SharedMongo mongo)
{
    private static readonly string[] ShortForm =
        ["schemas", "types", "keys", "transactions", "field-renames", "unwrap-shapes"];

    private static readonly JsonNode File = JsonNode.Parse(System.IO.File.ReadAllText(PathOf("cases.json")))!;

    public static TheoryData<string> Cases => [.. File["cases"]!.AsObject().Select(test => test.Key)
        .Where(name => Environment.GetEnvironmentVariable("MILLRACE_FAULTS") == "full" || ShortForm.Contains(name))];

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task RecordsEqualDebeziums(string name)
    {
        var test = File["cases"]![name]!;
        var script = File["scripts"]![$"{test["script"]}"]!;
        await using var capture = await mongo.NewAsync("database.include.list=app", "errors.tolerance=all");
        capture.Database = capture.Database.Client.GetDatabase("app");
        await capture.RunAsync("{dropDatabase: 1}");
        foreach (var (key, value) in test["properties"]!.AsObject())
            capture.Properties[key] = $"{value}";
        if (name.StartsWith("outbox", StringComparison.Ordinal))
            capture.Properties["transforms.t.route.topic.replacement"] =
                capture.Name + ".outbox.event.${routedByValue}";
        foreach (var step in script["setup"]!.AsArray())
            await capture.RunAsync(Bson(step!));
        await capture.StartAsync();
        foreach (var step in script["changes"]!.AsArray())
        {
            await capture.RunAsync(Bson(step!));
            await capture.CaughtUpAsync();
        }

        var expected = Expected(name);
        List<JsonNode> actual = [];
        await capture.UntilAsync(
            () => (actual = Actual(capture)).Count >= expected.Count(record => record is not null));
        if (expected.Contains(null))
            actual.RemoveAll(record => !expected.Exists(other => JsonNode.DeepEquals(other?["key"], record["key"])));
        Assert.Equal(Lines(expected.OfType<JsonNode>()), Lines(actual));
    }

    private static string PathOf(string name) => Checkout.File("tests", "Data", "debezium-mongodb", name);

    /// <summary>The driver cannot write the deprecated DBPointer, so it goes as a DBRef, which has the same text.
    /// </summary>
    private static BsonValue Bson(JsonNode step) =>
        Signed(BsonDocument.Parse($"{{step: {DbPointer().Replace(step.ToJsonString(), "$1")}}}"
            .Replace("""{"$numberDouble":"-0.0"}""", "'-0.0'", StringComparison.Ordinal))["step"]);

    /// <summary>The driver's parser loses the sign of zero.</summary>
    private static BsonValue Signed(BsonValue value) => value switch
    {
        BsonDocument fields => new BsonDocument(fields.Select(one => new BsonElement(one.Name, Signed(one.Value)))),
        BsonArray items => new BsonArray(items.Select(Signed)),
        _ => value == "-0.0" ? new BsonDouble(double.NegativeZero) : value,
    };

    /// <summary>Debezium's records; null for one on which its transform has failed.</summary>
    private static List<JsonNode?> Expected(string name)
    {
        var lines = System.IO.File.ReadAllText(PathOf($"{name}.jsonl"))
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var records = lines.Select(line => JsonNode.Parse(line))
            .Select(it => it!["error"] is null ? it : null).ToList();

        // Debezium reads views once although it never sees them change, and repeats END for each later change.
        records.RemoveAll(record => $"{record?["topic"]}" is "p.app.view" or "p.app.system.views");
        var ends = new HashSet<string>();
        records.RemoveAll(record => record?["value"] is JsonObject value && $"{value["status"]}" == "END"
            && !ends.Add($"{value["id"]}"));
        foreach (var record in name == "unwrap-avro-names" ? records : [])
        {
            if (record?["value"]!.AsObject().ContainsKey("none") == true)
                record["value"]!["none"] = new JsonArray(); // Debezium turns an empty array into null here.
        }
        return records;
    }

    private static List<JsonNode> Actual(MongoCapture capture) =>
    [
        .. capture.Records(topic => topic.StartsWith(capture.Name + ".", StringComparison.Ordinal))
            .Select(record => JsonNode.Parse(new JsonObject
            {
                ["topic"] = record.Topic.Replace(capture.Name + ".outbox.", "outbox.", StringComparison.Ordinal),
                ["key"] = JsonNode.Parse(record.Key ?? "null"),
                ["value"] = JsonNode.Parse(record.Value ?? "null"),
                ["headers"] = new JsonObject(record.Headers
                    .Where(header => !header.Name.StartsWith("__debezium.context.", StringComparison.Ordinal)
                        && !header.Name.StartsWith("__millrace.", StringComparison.Ordinal))
                    .Select(header => KeyValuePair.Create(header.Name, (JsonNode?)header.Value))),
            }.ToJsonString().Replace(capture.Name, "p", StringComparison.Ordinal))!),
    ];

    private static string[] Lines(IEnumerable<JsonNode> records) =>
    [
        .. records.OrderBy(record => $"{record["topic"]}", StringComparer.Ordinal)
            .Select(record => Steady(record, "")!.ToJsonString()),
    ];

    /// <summary>Replaces what differs from run to run by its shape.</summary>
    private static JsonNode? Steady(JsonNode? node, string name) => (node, name) switch
    {
        (null, _) => null,
        (JsonObject members, _) =>
            new JsonObject(members.Select(member => KeyValuePair.Create(member.Key, Steady(member.Value, member.Key)))),
        (JsonArray items, "data_collections") => new JsonArray([.. items.Select(item => Steady(item, ""))
            .OrderBy(item => $"{item}", StringComparer.Ordinal)]),
        (JsonArray items, _) => new JsonArray([.. items.Select(item => Steady(item, ""))]),
        (_, "ts_ms" or "ts_us" or "ts_ns" or "wallTime") => $"{node.ToJsonString().Length} digits",
        (_, "version") when node.GetValueKind() == System.Text.Json.JsonValueKind.String => "version",
        (_, "ord" or "txnNumber") => (long)node > 0 ? 1 : (long)node,
        (_, "snapshot") => $"{node}" is "false" ? "false" : "true",
        (_, "id" or "lsid") when $"{node}".Contains("\"uid\"", StringComparison.Ordinal) =>
            Session().Replace($"{node}", "*"),
        _ => node.DeepClone(),
    };

    [GeneratedRegex(@"[\w+/]{22}==|(?<=:)\d+$")]
    private static partial Regex Session();

    [GeneratedRegex("""\{"\$dbPointer":(.*?\}\})\}""")]
    private static partial Regex DbPointer();
}
