using System.Text.Json.Nodes;
using Millrace.Testing;
using Millrace.Testing.Registry;

namespace Millrace.Unit.Registry;

/// <summary>Replays what was recorded from Confluent's registry 8.5: its REST exchanges and its topic.</summary>
public sealed class RecordedExchangeTests
{
    /// <summary>The exchanges whose message differs. docs/schemas/registry.md has the reasons.</summary>
    private static readonly string[] OtherWords =
    [
        "error-064", "error-065", "error-068", "error-069", "error-072", "error-073", "error-074", "error-075",
        "compat-107", "lookup-197", "refs-201", "refs-208", "refs-209",
    ];

    private static readonly Dictionary<string, (int Status, string Body)> OtherResponses = new()
    {
        ["mode-168"] = (422, """
            {"error_code":42204,"message":"Invalid mode. Valid values are READWRITE, READONLY, IMPORT and FORWARD."}
            """),
        ["newer-302"] = (200, """{"version":"8.5.0","commitId":"millrace"}"""),
    };

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private static IEnumerable<(string Key, string? Value)> RecordedTopic =>
        TestRegistry.Recorded("schemas-topic").Select(row => ((string)row["key"]!, (string?)row["value"]));

    [Fact]
    public async Task EveryResponseAndEveryRecordIsAsRecorded()
    {
        await using var broker = await MillraceBroker.StartAsync();
        await using var registry = await MillraceRegistry.StartAsync(broker, _ => { });
        using var client = new HttpClient();
        var (exchanges, wrong) = (TestRegistry.Recorded("rest-confluent"), new List<string>());
        foreach (var exchange in exchanges)
        {
            using var request = RequestOf(exchange, registry.Url);
            using var response = await client.SendAsync(request, Cancellation);
            var body = (await response.Content.ReadAsStringAsync(Cancellation)).Replace(registry.Url, "http://HOST");
            var type = response.Content.Headers.ContentType?.MediaType;
            var (status, expected) = OtherResponses.GetValueOrDefault($"{exchange["id"]}",
                ((int)exchange["status"]!, exchange["response"]?.ToJsonString() ?? $"{exchange["responseText"]}"));
            if ((int)response.StatusCode != status || ((string?)exchange["responseContentType"] ?? type) != type
                || !AreEqual(exchange, expected, body))
                wrong.Add($"{exchange["id"]}: {(int)response.StatusCode} {type} {body}\n  expected {expected}");
        }

        Assert.Equal(338, exchanges.Count);
        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
        Assert.Equal(RecordedTopic.Where(IsData), (await TestRegistry.ReadTopic(broker)).Where(IsData));

        static bool IsData((string Key, string?) record) => !record.Key.Contains("NOOP", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ACopiedTopicIsServedWithItsIds(bool isCompacted)
    {
        await using var broker = await MillraceBroker.StartAsync();
        await TestRegistry.CreateTopic(broker);
        await TestRegistry.Append(broker, isCompacted ? TestRegistry.Compacted(RecordedTopic) : RecordedTopic);
        using var registry = new TestRegistry(broker);

        // These reads were recorded after the last change of what they show.
        var reads = TestRegistry.Recorded("rest-confluent").Where(exchange => $"{exchange["id"]}" is "types-338"
            or "newer-287" or "newer-294" or "newer-304" or "newer-314" or "newer-315" or "newer-311" or "refs-204"
            or "refs-214" or "context-267" or "context-272" or "mode-165" or "mode-187").ToList();
        foreach (var read in reads)
        {
            var body = await registry.Text($"GET {read["path"]}");
            Assert.True(AreEqual(read, read["response"]!.ToJsonString(), body), $"{read["id"]}: {body}");
        }

        Assert.Equal(13, reads.Count);
        Assert.Equal(913, await registry.Register("next", TestRegistry.Body("Next")));
        Assert.Equal(3, await registry.Register(":.ctx:next", TestRegistry.Body("Next")));
        Assert.Empty(registry.Warnings);
    }

    private static HttpRequestMessage RequestOf(JsonNode exchange, string url)
    {
        var request = new HttpRequestMessage(new HttpMethod($"{exchange["method"]}"), $"{url}{exchange["path"]}");
        if (exchange["accept"] is { } accept)
            request.Headers.Add("Accept", $"{accept}");
        if (exchange["body"] is { } body)
        {
            request.Content = new StringContent(body is JsonValue ? $"{body}" : body.ToJsonString(), null,
                (string?)exchange["contentType"] ?? "application/vnd.schemaregistry.v1+json");
        }

        return request;
    }

    private static bool AreEqual(JsonNode exchange, string expected, string actual) =>
        exchange["response"] is null ? expected == actual
            : JsonNode.DeepEquals(Settled(exchange, expected), Settled(exchange, actual));

    /// <summary>Blanks what varies between runs of Confluent's registry, and the wording that is listed.</summary>
    private static JsonNode Settled(JsonNode exchange, string text)
    {
        var (json, path) = (JsonNode.Parse(text)!, $"{exchange["path"]}");
        var isById = path.StartsWith("/schemas/ids/", StringComparison.Ordinal);
        foreach (var item in json is JsonArray items ? items.OfType<JsonObject>() : json is JsonObject one ? [one] : [])
        {
            Blank(item, "ts");
            Blank(item["scope"]?["clusters"]?.AsObject(), "kafka-cluster");
            if (OtherWords.Contains($"{exchange["id"]}"))
                Blank(item, "message");
            if (isById && item == json && !path.Contains("subject=", StringComparison.Ordinal))
                Blank(item, "subject");
        }

        return isById && json is JsonArray list
            ? new JsonArray([.. list.Select(item => item!.DeepClone()).OrderBy(item => item.ToJsonString())]) : json;

        static void Blank(JsonObject? item, string name)
        {
            if (item?.ContainsKey(name) == true)
                item[name] = "";
        }
    }
}
