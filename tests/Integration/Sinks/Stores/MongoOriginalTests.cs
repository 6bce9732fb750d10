using System.Text.Json;
using Millrace.Connect;
using Millrace.Connect.Mongo;
using Millrace.Connect.Sinks;
using Millrace.Integration.Commands;
using Millrace.Shared;
using MongoDB.Bson;
using MongoDB.Driver;
using static Millrace.Integration.Sinks.Stores.StoreRig;

namespace Millrace.Integration.Sinks.Stores;

/// <summary>Records for which the source of MongoDB's own sink says what a collection must have.</summary>
public sealed class MongoOriginalTests(MongoOriginalTests.Server server) : IClassFixture<MongoOriginalTests.Server>
{
    private const string NoHandler = "change.data.capture.handler=";
    private const string Strategy = "document.id.strategy=" + MongoProperties.Ids;
    private const string Overwrites = "document.id.strategy.overwrite.existing";
    private const string Strings = ".converter=org.apache.kafka.connect.storage.StringConverter";

    [Theory]
    [InlineData("FullKeyStrategy", "false", "{_id:'own',n:1}", "{_id:{_id:2},n:2}")]
    [InlineData("ProvidedInKeyStrategy", "false", "{_id:'own',n:1}", "{_id:2,n:2}")]
    [InlineData("ProvidedInKeyStrategy", "true", "{_id:1,n:1}", "{_id:2,n:2}")]
    public async Task AValueKeepsItsIdUnlessItIsOverwritten(
        string strategy, string overwrites, string first, string second)
    {
        await using var rig = Rig(NoHandler, Strategy + strategy, $"{Overwrites}={overwrites}");
        await WriteAsync(await rig.OpenAsync(),
            rig.Record("""{"_id":1}""", """{"_id":"own","n":1}"""), rig.Record("""{"_id":2}""", """{"n":2}"""));
        await AssertDocumentsAsync(rig, first, second);
        Assert.Equal(overwrites == "true" ? [] : ["id_differs_from_key"], rig.Found);
    }

    [Fact]
    public async Task ADocumentUnderItsKeysIdGetsNoSecondOne()
    {
        await using var rig = Rig(NoHandler, Strategy + "ProvidedInKeyStrategy", $"{Overwrites}=false");
        await StoreAsync(rig, "{_id:1,n:0}");
        var task = await rig.OpenAsync();
        await WriteAsync(task, rig.Record("""{"_id":1}""", """{"_id":1,"n":1}"""),
            rig.Record("""{"_id":2}""", """{"_id":"two"}"""), rig.Record(null, """{"_id":"three"}"""));
        var stop = await Assert.ThrowsAsync<ConnectorException>(
            () => WriteAsync(task, rig.Record("""{"_id":1}""", """{"_id":"own"}""")));
        Assert.Contains(Overwrites, stop.Message, StringComparison.Ordinal);
        await AssertDocumentsAsync(rig, "{_id:1,n:1}", "{_id:'two'}", "{_id:'three'}");
    }

    [Theory]
    [InlineData(true, "{_id:2,n:2}")]
    [InlineData(false, "{_id:'two',n:2}")]
    public async Task OnlyASinkOfRelease03KeepsTheIdsOfItsKeys(bool hasRun, string added)
    {
        await using var rig = Rig(NoHandler, Strategy + "ProvidedInKeyStrategy");
        await StoreAsync(rig, "{_id:1,n:0}");
        if (hasRun)
            await server.Mongo.StoreAsync(rig.Topic, rig.Topic, offset: 0);
        await WriteAsync(await rig.OpenAsync(), rig.Record("""{"_id":2}""", """{"_id":"two","n":2}"""));
        await AssertDocumentsAsync(rig, "{_id:1,n:0}", added);

        var update = WriteAsync(await rig.OpenAsync(), rig.Record("""{"_id":1}""", """{"_id":"one","n":1}"""));
        await (hasRun ? update : Assert.ThrowsAsync<ConnectorException>(() => update));
        await AssertDocumentsAsync(rig, hasRun ? "{_id:1,n:1}" : "{_id:1,n:0}", added);
    }

    /// <summary>No release notes its choice. With the property, a sink writes the ids of 0.3.0 or of 0.5.0.</summary>
    [Theory]
    [InlineData(true, 8, 9, "{_id:1,n:1}", "{_id:2,n:2}", "{_id:3,n:3}")]
    [InlineData(true, 2, 1, "{_id:1,n:1}", "{_id:2,n:2}", "{_id:3,n:3}")]
    [InlineData(false, 8, 1, "{_id:8,n:1}", "{_id:1,n:2}", "{_id:7,n:3}")]
    public async Task TheLastRecordsShowWhichIdsOfOneTypeAnEarlierReleaseHasUsed(
        bool usedKeys, int firstId, int secondId, params string[] expected)
    {
        await using var rig = Rig(NoHandler, Strategy + "ProvidedInKeyStrategy");
        await using var millrace = await MillraceServer.Start();
        using var http = SecuredHttp.Client($"http://{millrace.Http}");
        var (cli, properties) = (new CommandLine(millrace.Bootstrap), rig.Config.Given.ToDictionary());
        properties["connector.class"] = server.Mongo.Properties["connector.class"];
        await cli.Run($"topic create {rig.Topic}");
        await PutAsync(new(properties) { [Overwrites] = usedKeys ? "true" : "false" });
        await AddAsync(1, firstId);
        await AddAsync(2, secondId);

        await http.Send($"DELETE /connectors/{rig.Topic}");
        await PutAsync(properties);
        await AddAsync(3, 7);

        await AssertDocumentsAsync(rig, expected);

        Task PutAsync(Dictionary<string, string> config) =>
            http.Send($"PUT /connectors/{rig.Topic}/config", JsonSerializer.Serialize(config));

        async Task AddAsync(int key, int id)
        {
            var record = $$"""{"_id":{{key}}}|{"_id":{{id}},"n":{{key}}}""";
            await cli.Feed(record, $"produce {rig.Topic} --key-separator |");
            await Poll.Until(async () => (await ReadAsync(rig)).Count == key, () => millrace.Errors);
        }
    }

    [Fact]
    public async Task AKeyOfJsonTextIsADocumentUnlessItIsStoredAsText()
    {
        await using var rig = Rig("key" + Strings);
        await StoreAsync(rig, """{_id:'{"id":1}',n:0}""", """{_id:'{"id":2}',n:0}""", "{_id:{id:3},n:0}");
        var task = await rig.OpenAsync();
        string[] keys = ["""{"id":1}""", """{ "id": 4 }""", "{plain}"];
        var records = Array.ConvertAll(keys, key => rig.Record(key, Event("c", "null", """{"n":1}""")));
        await WriteAsync(task, records);
        await WriteAsync(task, rig.Record("""{"id":2}""", null), rig.Record("""{"id":3}""", null));
        await AssertDocumentsAsync(rig, """{_id:'{"id":1}',n:1}""", "{_id:{id:4},n:1}", "{_id:'{plain}',n:1}");

        await using var reader = await new MongoSink(MongoFlavor.MongoDb).OpenReaderAsync(rig.Config, Cancellation);
        Assert.All(await reader!.ReadAsync(records, Cancellation), Assert.NotNull);
    }

    [Fact]
    public async Task ACopyTakesAKeyOfJsonText()
    {
        await using var rig = Rig("key" + Strings, NoHandler + MongoProperties.Copier);
        await StoreAsync(rig, "{_id:1}", "{_id:2}");
        await WriteAsync(await rig.OpenAsync(), rig.Record("""{"id":"1"}""", null));
        await AssertDocumentsAsync(rig, "{_id:2}");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ACappedCollectionKeepsTheLastRecords(bool isKeyed)
    {
        await using var rig = isKeyed ? Rig() : Rig(NoHandler);
        await server.Mongo.Database.CreateCollectionAsync(
            rig.Topic, new CreateCollectionOptions { Capped = true, MaxSize = 4096, MaxDocuments = 2 }, Cancellation);
        var task = await rig.OpenAsync();
        await WriteAsync(task,
            [.. Enumerable.Range(1, 3).Select(n => rig.Record($"{n}", Event("c", "null", $$"""{"n":{{n}}}""")))]);
        Assert.Equal([2, 3], (await ReadAsync(rig)).Select(it => it.GetValue("after", it)["n"].ToInt32()));
        Assert.Equal(["capped_collection"], rig.Found);
        Assert.Equal(3, (await (await rig.OpenAsync()).StoredOffsetsAsync(Cancellation))[rig.Partition]);

        await WriteAsync(await rig.OpenAsync(), rig.Truncate());
        Assert.Equal(isKeyed ? 0 : 2, (await ReadAsync(rig)).Count);
    }

    [Fact]
    public async Task AnEventWithoutAKeyChangesOneEqualDocument()
    {
        // A plain query would take each of these rows for another.
        string[] rows =
        [
            """{"a":[null]}""", """{"a":"X"}""", """{"a":1,"b.c":1}""",
            """{"a":null}""", """{"a":"x"}""", """{"a":1,"b.c":2}""", """{"a":{"$ne":0}}""",
        ];
        await using var rig = Rig();
        await server.Mongo.CreateFoldingAsync(rig.Topic);
        var task = await rig.OpenAsync();
        await WriteAsync(task, [.. rows.Select(row => Keyless("r", "null", row))]);
        await WriteAsync(task, [.. rows[3..].Select(row => Keyless("d", row, "null")), rig.Record(null, null)]);
        await WriteAsync(task, Keyless("c", "null", """{"a":2}"""), Keyless("c", "null", """{"a":2}"""),
            Keyless("u", """{"a":2}""", """{"a":3}"""));
        Assert.Empty(rig.Found);

        await WriteAsync(task, Keyless("u", """{"a":4}""", """{"a":5}"""));
        Assert.Equal(["row_not_found"], rig.Found);
        await Assert.ThrowsAsync<SinkRecordException>(() => WriteAsync(task, Keyless("u", "null", """{"a":6}""")));

        var documents = await ReadAsync(rig);
        documents.ForEach(document => document.Remove("_id"));
        AssertEqual([.. rows[..3], "{a:2}", "{a:3}", "{a:5}"], documents);

        SinkRecord Keyless(string op, string before, string after) => rig.Record(null, Event(op, before, after));
    }

    [Theory]
    [InlineData("""{"op":"d","before":{"n":1},"after":null,"source":{"table":"t"}}""", "value" + Strings)]
    [InlineData("""{"op":"c","after":{"n":1}}""")]
    public async Task AHandlerStoresNoEnvelopeAsARow(string value, params string[] properties)
    {
        await using var rig = Rig(properties);
        var task = await rig.OpenAsync();
        await Assert.ThrowsAsync<SinkRecordException>(() => WriteAsync(task, rig.Record("1", value)));
        await AssertDocumentsAsync(rig);
    }

    [Fact]
    public async Task AHandlerSkipsSchemaChangesAndReportsAColumnNamedId()
    {
        await using var rig = Rig();
        var task = await rig.OpenAsync();
        await WriteAsync(task, rig.Record("""{"databaseName":"d"}""", """{"source":{"db":"d"},"ddl":"DROP"}"""),
            rig.Record("""{"id":1}""", Event("c", "null", """{"_id":1}""")));
        await AssertDocumentsAsync(rig, "{_id:{id:1}}");
        Assert.Empty(rig.Found);
        await WriteAsync(task, rig.Record("""{"id":2}""", Event("c", "null", """{"_id":"other"}""")));
        Assert.Equal(["fields_left_out"], rig.Found);
    }

    [Fact]
    public async Task AnInsertReplacesNoDocument()
    {
        await using var rig = Rig(NoHandler, $"writemodel.strategy={MongoProperties.InsertOne}");
        var task = await rig.OpenAsync();
        await WriteAsync(task, rig.Record(null, """{"_id":1,"n":1}"""));
        await Assert.ThrowsAsync<SinkRecordException>(() => WriteAsync(task, rig.Record(null, """{"_id":1}""")));
        await AssertDocumentsAsync(rig, "{_id:1,n:1}");
    }

    private static string Event(string op, string before, string after) =>
        $$"""{"before":{{before}},"after":{{after}},"source":{"table":"t"},"op":"{{op}}"}""";

    private static void AssertEqual(string[] expected, List<BsonDocument> documents) => Assert.Equal(
        expected.Select(text => BsonDocument.Parse(text).ToJson()).Order(StringComparer.Ordinal),
        documents.Select(document => document.ToJson()).Order(StringComparer.Ordinal));

    private StoreRig Rig(params string[] more) =>
        new(new MongoSink(MongoFlavor.MongoDb), server.Mongo.Properties, more);

    private Task StoreAsync(StoreRig rig, params string[] documents) =>
        server.Mongo.Collection(rig.Topic).InsertManyAsync(documents.Select(BsonDocument.Parse), null, Cancellation);

    private Task<List<BsonDocument>> ReadAsync(StoreRig rig) =>
        server.Mongo.Collection(rig.Topic).Find(new BsonDocument()).ToListAsync(Cancellation);

    private async Task AssertDocumentsAsync(StoreRig rig, params string[] expected) =>
        AssertEqual(expected, await ReadAsync(rig));

    public sealed class Server : IAsyncLifetime
    {
        internal MongoTarget Mongo { get; } = new();

        public async ValueTask InitializeAsync() => await StoreTarget.StartAsync(Mongo);

        public ValueTask DisposeAsync() => Mongo.DisposeAsync();
    }
}
