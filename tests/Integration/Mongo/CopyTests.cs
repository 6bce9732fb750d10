using System.Text.Json.Nodes;
using Millrace.Connect.Config;
using Millrace.Connect.Mongo;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Shared;
using MongoDB.Bson;
using MongoDB.Driver;
using static Millrace.Integration.Mongo.MongoCapture;

namespace Millrace.Integration.Mongo;

/// <summary>From MongoDB through the source, a topic and the sink to MongoDB. The driver reads both ends as bytes.
/// </summary>
[Collection(nameof(SharedMongo))]
public sealed class CopyTests(SharedMongo mongo)
{
    /// <summary>A type's byte and a value's bytes.</summary>
    private static readonly string[] Values =
    [
        "01 0000000000000000", "01 0000000000000080", "01 0100000000000000", "01 FFFFFFFFFFFFEF7F",
        "01 000000000000F03F", "01 000000000000F07F", "01 000000000000F0FF", "01 000000000000F87F",
        "01 000000000000F8FF", "01 070000000000F47F", "02 0100000000", "02 09000000610022F09F98805C00",
        "02 040000004E614E00", "03 0500000000", "04 0500000000", "04 0F0000000A30001031000700000000", "05 0000000000",
        "05 06000000020200000001FF", "05 040000000200000000", "05 010000008000", "05 01000000FF7F",
        "05 1000000004000102030405060708090A0B0C0D0E0F", "06 ", "07 000000000000000000000000",
        "07 FFFFFFFFFFFFFFFFFFFFFFFF", "08 00", "08 01", "09 0000000000000080", "09 FFFFFFFFFFFFFF7F",
        "09 FFFFFFFFFFFFFFFF", "0A ", "0B 0000", "0B 5E222F5C6400696D7800", "0C 020000006300000102030405060708090A0B",
        "0D 03000000C3A900", "0E 020000007300", "0F 160000000200000078000C0000001078000100000000", "10 00000080",
        "10 FFFFFF7F", "11 0100000000000000", "11 FFFFFFFFFFFFFFFF", "12 0100000000000000", "12 0000000000000080",
        "12 FFFFFFFFFFFFFF7F", "13 96000000000000000000000000003C30", "13 000000000000000000000000000040B0",
        "13 01000000000000000000000000000000", "13 FFFFFFFF638E8D37C087ADBE09EDFF5F",
        "13 00000000000000000000000000000078", "13 000000000000000000000000000000F8",
        "13 0000000000000000000000000000007C", "13 050000000000000000000000000000FE",
        "13 0100000000000000000000000000106C", "13 FFFFFFFFFFFFFFFFFFFFFFFFFFFF4130", "7F ", "FF ",
    ];

    /// <summary>Documents that extended JSON cannot tell from other types.</summary>
    private static readonly BsonDocument[] Lookalikes =
    [
        new("$numberLong", "1"), new("$oid", "000000000000000000000000"), new("$date", 5), new("$minKey", 1),
        new() { ["$regex"] = "a", ["$options"] = "i" }, new() { ["$ref"] = "c", ["$id"] = ObjectId.Empty },
        new() { ["a.b"] = 1, [""] = 2 },
    ];

    [Fact]
    public async Task EveryTypeArrivesByteEqualAndDeletesAreApplied()
    {
        List<byte[]> fields =
        [
            .. Values.Select(value => Convert.FromHexString(value.Replace(" ", "7600", StringComparison.Ordinal))),
            .. Lookalikes.Select(document => new BsonDocument("v", document).ToBson()[4..^1]),
            new BsonDocument("$price", 1).ToBson()[4..^1],
        ];
        BsonValue[] ids =
            [ObjectId.GenerateNewId(), 1L << 40, 0.5, "a\"b", new BsonDocument("n", 7L), new BsonDateTime(-1)];
        await using var capture = await mongo.NewAsync();
        await InsertAsync(capture, fields.Select((field, i) => Document(i, field)));
        await capture.StartAsync();
        await InsertAsync(capture, fields.Select((field, i) => Document(1000 + i, field))
            .Concat(ids.Select(id => Document(id, []))));
        await CopyAsync(capture, "debezium.mongodb.ChangeStreamHandler", async () =>
        {
            await capture.In("c").UpdateManyAsync("{}", "{$set: {n: NumberLong(1)}}", null, Cancellation);
            await capture.In("c").DeleteManyAsync(MongoConnection.Among([0, .. ids]), Cancellation);
        });
    }

    /// <summary>MILLRACE_BSON_CORPUS is the folder source/bson-corpus/tests of MongoDB's specifications.</summary>
    [Fact(Explicit = true)]
    public async Task TheBsonCorpusArrivesByteEqual()
    {
        var folder = Environment.GetEnvironmentVariable("MILLRACE_BSON_CORPUS");
        Assert.SkipWhen(folder is null, "MILLRACE_BSON_CORPUS is not set");
        var corpus = Directory.GetFiles(folder, "*.json").Order(StringComparer.Ordinal)
            .SelectMany(file => JsonNode.Parse(File.ReadAllText(file))!["valid"]?.AsArray() ?? [])
            .Where(valid => (string?)valid!["description"] != "subtype 0x07") // MongoDB refuses to store it
            .Select(valid => Convert.FromHexString((string)valid!["canonical_bson"]!)).ToList();

        // A document that has its own _id becomes the field v.
        byte[] FieldsOf(byte[] document) =>
            document.AsSpan(5).StartsWith("_id\0"u8) ? [3, (byte)'v', 0, .. document] : document[4..^1];
        await using var capture = await mongo.NewAsync();
        await InsertAsync(capture, corpus.Select((document, i) => Document(i, FieldsOf(document))));
        await capture.StartAsync();
        await CopyAsync(capture, "debezium.mongodb.ChangeStreamHandler",
            () => InsertAsync(capture, corpus.Select((document, i) => Document(10_000 + i, FieldsOf(document)))));
        Assert.Equal(2 * corpus.Count, (await BytesAsync(capture.Database)).Count);
    }

    [Fact]
    public async Task APartialUpdateLeavesTheOtherFields()
    {
        await using var capture = await mongo.NewAsync("capture.mode=change_streams");
        await capture.StartAsync();
        var items = string.Join(',', Enumerable.Range(0, 50).Select(i => $"'a long item, number {i}'"));
        await capture.RunAsync(
            $$"""{insert: "c", documents: [{_id: 1, at: {city: "Bonn", zip: 1}, old: 1, list: [{{items}}]}]}""",
            """{insert: "c", documents: [{_id: 2}]}""",
            """{update: "c", updates: [{q: {_id: 2}, u: {$set: {n: 1}} }]}""");
        await CopyAsync(capture, "debezium.mongodb.MongoDbHandler", () => capture.RunAsync(
            """{update: "c", updates: [{q: {_id: 1}, u: [{$set: {list: {$slice: ["$list", 48]} } }] }]}""",
            """{update: "c", updates: [{q: {_id: 1}, u: {$set: {"at.city": "Ulm"}, $unset: {old: 1}} }]}""",
            """{update: "c", updates: [{q: {_id: 1}, u: {$set: {n: NumberLong(2)}} }]}"""));
    }

    private static RawBsonDocument Document(BsonValue id, byte[] fields)
    {
        byte[] bytes = [.. new BsonDocument("_id", id).ToBson()[..^1], .. fields, 0];
        BitConverter.TryWriteBytes(bytes, bytes.Length);
        return new RawBsonDocument(bytes);
    }

    private static Task InsertAsync(MongoCapture capture, IEnumerable<BsonDocument> documents) =>
        capture.In("c").InsertManyAsync(documents, null, Cancellation);

    private static async Task<List<string>> BytesAsync(IMongoDatabase database) =>
    [
        .. (await database.GetCollection<RawBsonDocument>("c").Find("{}").ToListAsync(Cancellation))
            .Select(document => Convert.ToHexString(document.ToBson())).Order(StringComparer.Ordinal),
    ];

    /// <summary>Expects an equal copy before and after the changes, and that verify notices a changed type.</summary>
    private async Task CopyAsync(MongoCapture capture, string handler, Func<Task> change)
    {
        var (plugin, copy) = (new SinkPlugin(new MongoSink(MongoFlavor.MongoDb)),
            capture.Database.Client.GetDatabase($"{capture.Name}copy"));
        var config = ConfigOf(plugin, capture, handler);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        await capture.CaughtUpAsync();
        var sink = plugin.CreateTask(config, 0, mongo.Bootstrap, notice => capture.Log.Enqueue(notice.Text));
        var run = sink.RunAsync(_ => Task.CompletedTask, stop.Token);
        try
        {
            await EqualAsync();
            await change();
            await EqualAsync();
            var report = new List<string>();
            Assert.True(await plugin.VerifyAsync(config, mongo.Bootstrap, report.Add, Cancellation) == 0,
                string.Join('\n', report));
            await copy.GetCollection<BsonDocument>("c").UpdateOneAsync("{_id: 1}", "{$set: {n: 1.0}}", null,
                Cancellation);
            Assert.Equal(1, await plugin.VerifyAsync(config, mongo.Bootstrap, report.Add, Cancellation));
        }
        finally
        {
            await stop.CancelAsync();
            await run.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        async Task EqualAsync()
        {
            var (expected, found) = (await BytesAsync(capture.Database), new List<string>());
            await Poll.Until(async () => run.IsFaulted || (found = await BytesAsync(copy)).SequenceEqual(expected),
                () => string.Join('\n', expected.Except(found).Take(20).Concat(capture.Log.Distinct())));
            Assert.Null(run.Exception);
        }
    }

    private static ConnectorConfig ConfigOf(SinkPlugin plugin, MongoCapture capture, string handler) =>
        plugin.Validate(new Dictionary<string, string>
        {
            ["name"] = $"{capture.Name}sink",
            ["connector.class"] = "com.mongodb.kafka.connect.MongoSinkConnector",
            ["topics"] = $"{capture.Name}.{capture.Name}.c",
            ["connection.uri"] = capture.Properties["mongodb.connection.string"],
            ["database"] = $"{capture.Name}copy",
            ["collection"] = "c",
            ["change.data.capture.handler"] = $"com.mongodb.kafka.connect.sink.cdc.{handler}",
            ["key.converter.schemas.enable"] = "false",
            ["value.converter.schemas.enable"] = "false",
        });
}
