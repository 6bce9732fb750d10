using System.Text.Json.Nodes;
using Millrace.Connect.Http.Search;
using Millrace.Connect.Sinks;
using static Millrace.Integration.Sinks.Stores.StoreRig;

namespace Millrace.Integration.Sinks.Stores;

/// <summary>
/// Situations that users of the original sinks have reported, and those of hosted clusters. A number is that of a
/// report in confluentinc/kafka-connect-elasticsearch. #324 and #500, versions that hide records, are in the contract.
/// </summary>
public sealed class SearchReportTests(SearchReportTests.Server server) : IClassFixture<SearchReportTests.Server>
{
    private const string Typed = "value.converter.schemas.enable=true";

    [Fact(Explicit = true)]
    public async Task AnUpdateNeverErasesAFieldThatSourceLeavesOut()
    {
        await using var rig = await RigAsync("""{"mappings":{"_source":{"excludes":["bo*"]}}}""");
        Assert.Equal(["source_excludes_fields"], await rig.FindingsAsync());
        var task = await rig.OpenAsync();
        await WriteAsync(task, rig.Record("1", """{"n":1,"body":"needle","title":"kept"}"""));

        await WriteAsync(task, rig.Record("1", $$"""{"n":2,"body":"needle","title":"{{ContractRow.Unavailable}}"}"""));
        var refusal = await Assert.ThrowsAsync<SinkRecordException>(
            () => WriteAsync(task, rig.Record("1", $$"""{"n":3,"body":"{{ContractRow.Unavailable}}"}""")));

        await using var merging = new StoreRig(new SearchSink(), (await server.StartAsync()).Properties,
            "write.method=upsert", $"name={rig.Topic}", $"topics={rig.Topic}");
        var merger = await merging.OpenAsync();
        var unmerged = await Assert.ThrowsAsync<SinkRecordException>(
            () => WriteAsync(merger, rig.Record("1", """{"n":4}""")));

        Assert.Equal(("body", "body"), (refusal.Field, unmerged.Field));
        Assert.Equal(["1"], await IdsAsync(rig.Topic, "body:needle AND title:kept AND n:2"));
    }

    [Fact(Explicit = true)]
    public async Task DeletesWorkWhereThreeZonesNeedThreeCopies()
    {
        const string Awareness = "cluster.routing.allocation.awareness";
        await using var rig = await RigAsync("{}", "deleted.index=three-zones");
        var task = await rig.OpenAsync();
        await WriteAsync(task, rig.Record("1", "{}"), rig.Record("2", "{}"));
        await SendAsync(HttpMethod.Put, "_cluster/settings", $$$"""
            {"persistent":{"{{{Awareness}}}.attributes":"zone","{{{Awareness}}}.force.zone.values":"a,b,c",
            "{{{Awareness}}}.balance":true}}
            """);
        try
        {
            await WriteAsync(task, rig.Record("1", null));
        }
        finally
        {
            await SendAsync(HttpMethod.Put, "_cluster/settings", $$$"""{"persistent":{"{{{Awareness}}}.*":null}}""");
        }
        Assert.Equal(["2"], await IdsAsync(rig.Topic));
    }

    [Fact(Explicit = true)]
    public async Task AWriteBlockIsRetried()
    {
        await using var rig = await RigAsync("""{"settings":{"blocks.write":true}}""");
        var (task, record) = (await rig.OpenAsync(), rig.Record("1", "{}"));

        var blocked = await Assert.ThrowsAsync<SinkUnavailableException>(() => WriteAsync(task, record));
        await SendAsync(HttpMethod.Put, $"{rig.Topic}/_settings", """{"blocks.write":false}""");
        await WriteAsync(task, record);

        Assert.Contains("index write", blocked.Message, StringComparison.Ordinal);
        Assert.Equal(["1"], await IdsAsync(rig.Topic));
    }

    [Fact(Explicit = true)]
    public async Task AnIndexOfConfluentsSinkKeepsItsNumbersAndADefaultIsNoMapping()
    {
        await using var rig = await RigAsync("""{"mappings":{"properties":{"old":{"type":"long"}}}}""", Typed);

        await WriteAsync(await rig.OpenAsync(), rig.Record("1", """
            {"schema":{"type":"struct","fields":[
            {"field":"old","type":"int64","name":"io.debezium.time.MicroTimestamp"},
            {"field":"new","type":"int64","name":"io.debezium.time.MicroTimestamp"},
            {"field":"at","type":"string","name":"io.debezium.time.ZonedTimestamp","default":"1970-01-01T00:00:00Z"}]},
            "payload":{"old":1700000000000001,"new":1700000000000001,"at":"2024-01-01T00:00:00Z"}}
            """));

        Assert.Equal(["1"], await IdsAsync(rig.Topic, "old:1700000000000001 AND new:2023-11-14 AND at:2024-01-01"));
    }

    /// <summary>#145: the record after a delete by hand is lost. #101: a repeat is a conflict.</summary>
    [Fact(Explicit = true)]
    public async Task TheRecordAfterADeleteByHandAndARepeatedRecordAreWritten()
    {
        await using var rig = await RigAsync("{}");
        var task = await rig.OpenAsync();
        var (first, next) = (rig.Record("1", """{"n":1}"""), rig.Record("1", """{"n":2}"""));
        await WriteAsync(task, first);
        await SendAsync(HttpMethod.Delete, $"{rig.Topic}/_doc/1");

        await WriteAsync(task, next);
        Assert.Equal(["1"], await IdsAsync(rig.Topic, "n:2"));
        await WriteAsync(task, next);
        await WriteAsync(await rig.OpenAsync(), first);
        Assert.Equal(["1"], await IdsAsync(rig.Topic, "n:2"));
    }

    /// <summary>#193: a struct as the key.</summary>
    [Fact(Explicit = true)]
    public async Task AStructIsAKeyForUpsertsAndDeletes()
    {
        await using var rig = await RigAsync("{}");
        var task = await rig.OpenAsync();

        await WriteAsync(task, rig.Record("""{"id":1}""", "{}"), rig.Record("""{"id":"b"}""", """{"_id":"b"}"""));
        await WriteAsync(task, rig.Record("""{"id":1}""",
            """{"before":{"id":1},"after":null,"source":{"table":"t"},"op":"d"}"""));

        Assert.Equal(["b"], await IdsAsync(rig.Topic));
    }

    /// <summary>#110: whether a tombstone deletes.</summary>
    [Fact(Explicit = true)]
    public async Task AivensClassKeepsADocumentAtItsTombstoneAndSaysSo()
    {
        await using var rig = new StoreRig(new SearchSink(SearchFlavor.Aiven), (await server.StartAsync()).Properties);

        await WriteAsync(await rig.OpenAsync(), rig.Record("1", "{}"), rig.Record("1", null));

        Assert.Equal(["1"], await IdsAsync(rig.Topic));
        Assert.Equal(["tombstones_ignored"], await rig.FindingsAsync());
    }

    /// <summary>#195: a value that is no object.</summary>
    [Theory(Explicit = true)]
    [InlineData(null, "{}", "no key")]
    [InlineData("1", "\"a line of a log\"", "not a struct")]
    [InlineData("1", """{"_id":2}""", "ReplaceField")]
    public async Task ARecordThatIsNoDocumentIsRefusedAlone(string? key, string value, string reason)
    {
        await using var rig = await RigAsync("{}");
        var task = await rig.OpenAsync();

        var refusal = await Record.ExceptionAsync(() => WriteAsync(task, rig.Record(key, value)));
        await WriteAsync(task, rig.Record("3", "{}"));

        Assert.True(refusal is SinkRecordException or FormatException, $"{refusal}");
        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
        Assert.Equal(["3"], await IdsAsync(rig.Topic));
    }

    /// <summary>#99: an index that a transform names.</summary>
    [Fact(Explicit = true)]
    public async Task WithoutKeysARoutedRecordIsOneDocumentHoweverOftenItComes()
    {
        await using var rig = await RigAsync("{}", "key.ignore=true", "transforms=day",
            "transforms.day.type=org.apache.kafka.connect.transforms.TimestampRouter");
        SinkRecord[] records = [rig.Record("1", "{}"), rig.Record("1", "{}")];

        await WriteAsync(await rig.OpenAsync(), records);
        await WriteAsync(await rig.OpenAsync(), records);

        Assert.Equal([$"{rig.Topic}+0+0", $"{rig.Topic}+0+1"], await IdsAsync($"{rig.Topic}-19700101"));
    }

    [Fact(Explicit = true)]
    public async Task AnAliasThatHasRolledOverIsReported()
    {
        await using var rig = new StoreRig(new SearchSink(), (await server.StartAsync()).Properties);
        await SendAsync(HttpMethod.Put, $"{rig.Topic}-000001",
            $$"""{"aliases":{"{{rig.Topic}}":{"is_write_index":true} } }""");
        await WriteAsync(await rig.OpenAsync(), rig.Record("1", """{"n":1}"""));
        Assert.DoesNotContain("index_alias", rig.Found);

        await SendAsync(HttpMethod.Post, $"{rig.Topic}/_rollover");
        await WriteAsync(await rig.OpenAsync(), rig.Record("1", """{"n":2}"""));

        Assert.Contains("index_alias", rig.Found);
        Assert.Contains("index_alias", await rig.FindingsAsync());
    }

    [Fact]
    public void AGatewayTimeoutIsRetried() => Assert.IsType<SinkUnavailableException>(
        SearchClient.Failure(504, System.Text.Json.JsonElement.Parse("""{"error":"Gateway Time-out"}""")));

    private async Task<StoreRig> RigAsync(string definition, params string[] properties)
    {
        var rig = new StoreRig(new SearchSink(), (await server.StartAsync()).Properties, properties);
        await SendAsync(HttpMethod.Put, rig.Topic, definition);
        return rig;
    }

    private async Task<JsonNode> SendAsync(HttpMethod method, string path, string? body = null) =>
        await (await server.StartAsync()).SendAsync(method, path, body);

    private async Task<List<string?>> IdsAsync(string index, string query = "*")
    {
        await SendAsync(HttpMethod.Post, $"{index}/_refresh");
        var found = await SendAsync(HttpMethod.Get, $"{index}/_search?q={Uri.EscapeDataString(query)}");
        return [.. found["hits"]!["hits"]!.AsArray().Select(hit => (string?)hit!["_id"]).Order(StringComparer.Ordinal)];
    }

    /// <summary>Starts OpenSearch for the first test that needs it.</summary>
    public sealed class Server : IAsyncDisposable
    {
        private SearchTarget? _search;

        public ValueTask DisposeAsync() => _search?.DisposeAsync() ?? default;

        internal async Task<SearchTarget> StartAsync() => _search ??= await StoreTarget.StartAsync(new SearchTarget());
    }
}
