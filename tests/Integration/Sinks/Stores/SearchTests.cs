using Millrace.Connect.Config;
using Millrace.Connect.Http.Search;
using Millrace.Connect.Sinks;
using Millrace.Integration.Sinks.Jdbc;
using static Millrace.Integration.Sinks.Stores.StoreRig;

namespace Millrace.Integration.Sinks.Stores;

public sealed class SearchTests
{
    private const string Url = "connection.url=http://127.0.0.1:1";

    [Theory]
    [InlineData("connection.url=127.0.0.1:1")]
    [InlineData("connection.url=http://user:secret@127.0.0.1:1")]
    [InlineData("topic.index.map=a:../b")]
    [InlineData("topic.index.map=a:*")]
    [InlineData("deleted.index=a,b")]
    public void RefusesBadAddresses(string property) => Assert.Equal(property.Split('=')[0],
        Assert.Throws<ConfigException>(() => new StoreRig(new SearchSink(), [], Url, property)).Key);

    [Fact]
    public async Task NamesIndicesAndDocuments()
    {
        await using var rig = new StoreRig(new SearchSink(), [], Url, "topic.index.map=a:b");
        var settings = new SearchSettings(rig.Config);
        Assert.Equal(("b", "shop.orders"), (settings.IndexOf("a"), settings.IndexOf("Shop.Orders")));
        Assert.Throws<SinkRecordException>(() => settings.IndexOf("_all"));
        Assert.Equal("9007199254740993", settings.IdOf(rig.Record("""{"id":9007199254740993}""", "{}")));
        Assert.Equal("""{"a":1,"b":"x"}""", settings.IdOf(rig.Record("""{"a":1,"b":"x"}""", "{}")));
        Assert.Throws<SinkRecordException>(() => settings.IdOf(rig.Record(null, "{}")));
    }

    /// <summary>Confluent's #422: a delete out of order. #719: a tombstone stops the task.</summary>
    [Fact(Explicit = true)]
    public async Task ADeletedDocumentNeverComesBack()
    {
        await using var search = await StoreTarget.StartAsync(new SearchTarget());
        await using var rig = new StoreRig(new SearchSink(), search.Properties, "write.method=upsert");
        Assert.Equal(["index_missing"], await rig.FindingsAsync());
        await search.ConfigureAsync([rig.Topic]);
        var (frozen, task) = (await rig.OpenAsync(), await rig.OpenAsync());
        var (truncated, truncate, deleted) = (rig.Record("1", """{"n":1}"""), rig.Truncate(), rig.Record("2", "{}"));
        await WriteAsync(task, truncated);
        await WriteAsync(task, truncate);
        await WriteAsync(task, deleted);
        await WriteAsync(task, rig.Record("2", null), rig.Record("3", """{"n":3}"""), rig.Record("3", """{"m":4}"""));
        await search.ReadAsync(rig.Topic); // the refresh makes the server forget the deletes
        await WriteAsync(frozen, truncate);
        await WriteAsync(frozen, truncated, deleted);
        var fields = Assert.Single(await search.ReadAsync(rig.Topic)).Fields;
        Assert.Equal(("3", "4"), (fields["n"], fields["m"]));

        await search.SendAsync(HttpMethod.Put, $"{rig.Topic}/_doc/5?version=5000&version_type=external", "{}");
        var ignored = new SinkBatch([rig.Record("5", """{"__deleted":"true"}""")], []);
        await task.WriteAsync(ignored, Cancellation);
        var (softDelete, version) = Assert.Single(ignored.Conflicts);
        Assert.Equal((ChangeKind.Upsert, 5000), (softDelete.Kind, version));

        var refusal = await Assert.ThrowsAsync<SinkRecordException>(
            () => WriteAsync(task, rig.Record("4", """{"n":"private"}""")));
        Assert.Equal("n", refusal.Field);
        Assert.DoesNotContain("private", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>Confluent's #248: partial updates.</summary>
    [Fact(Explicit = true)]
    public async Task TheSchemaGivesTheMappingAndAnUpsertMergesObjects()
    {
        await using var search = await StoreTarget.StartAsync(new SearchTarget());
        await using var rig = new StoreRig(new SearchSink(), search.Properties, "value.converter.schemas.enable=true");
        await search.SendAsync(HttpMethod.Put, rig.Topic,
            """{"mappings":{"properties":{"whole":{"type":"long"},"single":{"type":"float"}}}}""");
        var task = await rig.OpenAsync();
        SinkRecord Product(string id, string price, string note, string whole) => rig.Record(id, TypedRow.With(
            $"price double {price}", $"note string \"{note}\"", $"whole double {whole}", "single double 1.0"));
        await WriteAsync(task, Product("1", "10", "2026-01-01", "1.0"));
        await WriteAsync(task, Product("2", "10.99", "call back", "2.0"), rig.Record("3", TypedRow.Json()));
        var refusal =
            await Assert.ThrowsAsync<SinkRecordException>(() => WriteAsync(task, Product("4", "1", "", "2.5")));
        Assert.Equal(("whole", "mapping_rounds"), (refusal.Field, Assert.Single(rig.Found.Distinct())));
        await search.ReadAsync(rig.Topic);
        foreach (var query in (string[])["price:{10.5 TO 11}", "note:call", "zoned:[2039-12-31 TO 2040-01-01}"])
            Assert.Equal(1, (int)(await search.SendAsync(
                HttpMethod.Get, $"{rig.Topic}/_count?q={Uri.EscapeDataString(query)}"))["count"]!);

        await using var merging = new StoreRig(new SearchSink(), search.Properties, "write.method=upsert");
        await WriteAsync(await merging.OpenAsync(), merging.Record("1", """{"address":{"city":"Oslo","zip":"0150"}}"""),
            merging.Record("1", """{"address":{"zip":"0151"}}"""));
        Assert.Equal("""{"address":{"city":"Oslo","zip":"0151"}}""",
            (await search.SendAsync(HttpMethod.Get, $"{merging.Topic}/_source/1")).ToJsonString());
    }
}
