using System.Text.Json.Nodes;
using Millrace.Connect.Mongo.Native;
using Millrace.Connect.Runtime;
using Millrace.Integration.Capture;
using Millrace.Integration.Connect;
using MongoDB.Bson;

namespace Millrace.Integration.Mongo;

/// <summary>MongoDB's own source class against a real replica set.</summary>
[Collection(nameof(SharedMongo))]
public sealed class NativeSourceTests(SharedMongo mongo)
{
    private const string Text = "org.apache.kafka.connect.storage.StringConverter";

    [Fact]
    public async Task EventsAreWrittenOnceAcrossRestartsAndDrops()
    {
        await using var data = await mongo.NewAsync();
        await using var rig = Rig(data, "collection=a", "heartbeat.interval.ms=1");
        rig.Set($"heartbeat.topic.name={rig.Name}.beat");
        Assert.Empty(await rig.PreflightAsync());
        await data.RunAsync("{insert: 'a', documents: [{_id: 0}]}");
        await rig.StartAsync();
        var partition = Assert.Single(await rig.OffsetsAsync()).Partition;
        Assert.Matches($@"^mongodb://127\.0\.0\.1:\d+/{data.Name}\.a$", $"{partition["ns"]}");
        await rig.DisposeAsync();
        await data.RunAsync("[{insert: 'a', documents: [{_id: 1, n: NumberLong(2)}, {_id: 2}]}]",
            "{update: 'a', updates: [{q: {_id: 1}, u: {$set: {n: 3}}}]}",
            "{delete: 'a', deletes: [{q: {_id: 1}, limit: 1}]}", "{drop: 'a'}");
        await rig.StartAsync();
        var topic = $"{rig.Name}.{data.Name}.a";
        await rig.RecordsAsync(topic, 5);
        await rig.StartAsync();
        await data.RunAsync("{insert: 'a', documents: [{_id: 3}]}", "{insert: 'b', documents: [{_id: 4}]}");

        var records = await rig.RecordsAsync(topic, 6);
        Assert.Equal(["insert", "insert", "update", "delete", "drop", "insert"],
            records.Select(record => $"{JsonNode.Parse(record.Value!)!["operationType"]}"));
        Assert.Equal("""{"_id": 1}""", records[0].Key);
        Assert.Contains("""fullDocument": {"_id": 1, "n": {"$numberLong": "2"}}, """, records[0].Value);
        Assert.StartsWith("""{"_id": {"_data": "82""", records[4].Key);
        Assert.StartsWith("""{"_data": "82""", (await rig.RecordsAsync($"{rig.Name}.beat", 1))[0].Key);
        Assert.Contains("offset.partition.name=mongodb://", await rig.FailureAsync("collection=b"));

        // The offset of MongoDB's connector is only the resume token, and here the pipeline hides its event.
        var token = JsonNode.Parse(records[0].Value!)!["_id"]!.ToJsonString();
        await rig.StoreAsync(partition.ToJsonString(), new JsonObject { ["_id"] = token }.ToJsonString());
        await rig.StartAsync("collection=a", "topic.suffix=again",
            "pipeline=[{$match: {operationType: 'INSERT', 'documentKey._id': {$ne: 1}}}]",
            """collation={"locale": "en", "strength": 1}""");
        Assert.Equal(["""{"_id": 2}""", """{"_id": 3}"""],
            (await rig.RecordsAsync($"{topic}.again", 2)).Select(record => record.Key));
    }

    [Fact]
    public async Task ACopyContinuesAfterAStopAndTheStreamFollowsIt()
    {
        await using var data = await mongo.NewAsync();
        List<BsonValue> ids = [.. Enumerable.Range(0, 300).Select(id => (BsonValue)id), "text"];
        await data.In("a").InsertManyAsync(ids.Select(id => new BsonDocument("_id", id)
            .Add("n", id == 250 ? 0.5 : 1)), cancellationToken: MongoCapture.Cancellation);
        await data.RunAsync("{insert: 'b', documents: [{_id: 1, n: 1}]}", "{insert: 'skipped', documents: [{n: 1}]}");
        await using var rig = Rig(data, "startup.mode=copy_existing", @"copy.existing.namespace.regex=\.[ab]$",
            "publish.full.document.only=true", "publish.full.document.only.tombstone.on.delete=true",
            """topic.namespace.map={"/.*": "{coll}"}""", "output.format.value=schema", "value.converter=json",
            "value.converter.schemas.enable=false",
            """output.schema.value={"type": "record", "name": "r", "fields": [{"name": "n", "type": "int"}]}""");
        Assert.Contains("field n: ", await rig.FailureAsync());

        // What a failing task has queued may not be committed, so the progress is set to that of its first batch.
        var offset = new JsonObject
        {
            ["copy"] = "true",
            ["next_cluster_time"] = $"{(await data.EndAsync()).Value + 1}",
            ["copy_namespace"] = $"{data.Name}.a",
            ["copy_after"] = Convert.ToBase64String(new BsonDocument("_id", 100).ToBson()),
        };
        rig.Set("offset.partition.name=own", "topic.suffix=rest");
        await rig.StoreAsync("""{"ns":"own"}""", offset.ToJsonString());
        await data.RunAsync("{delete: 'a', deletes: [{q: {_id: 5}, limit: 1}]}");
        await rig.StartAsync("mongo.errors.tolerance=all", $"errors.deadletterqueue.topic.name={rig.Name}.dead");

        var records = await rig.RecordsAsync($"{rig.Name}.a.rest", 200);
        Assert.Equal([.. ids.Skip(101).Where(id => id != 250), 5],
            records.Select(record => BsonDocument.Parse(record.Key)["_id"]));
        Assert.Equal(("""{"n":1}""", null), (records[0].Value, records[^1].Value));
        Assert.Contains("0.5", Assert.Single(await rig.RecordsAsync($"{rig.Name}.dead", 1)).Value);
        await rig.StartAsync();
        await data.RunAsync("{update: 'b', updates: [{q: {_id: 1}, u: {$set: {n: 2}}}]}");
        Assert.Equal(["""{"n":1}""", """{"n":2}"""],
            (await rig.RecordsAsync($"{rig.Name}.b.rest", 2)).Select(record => record.Value));
        Assert.Empty(TopicReader.Topics(mongo.Bootstrap, topic => topic.Contains($"{rig.Name}.skipped")));
    }

    [Fact]
    public async Task TheDefaultSchemasALargeEventAndAStartTimeWork()
    {
        await using var data = await mongo.NewAsync();
        await data.RunAsync("{create: 'a', changeStreamPreAndPostImages: {enabled: true}}");
        var start = await data.EndAsync();
        await data.RunAsync("{insert: 'a', documents: [{_id: 1}]}");
        await data.In("a").InsertOneAsync(new BsonDocument { ["_id"] = 2, ["s"] = new string('x', 9 << 20) },
            cancellationToken: MongoCapture.Cancellation);
        await data.RunAsync("{update: 'a', updates: [{q: {_id: 2}, u: {$set: {n: 1}}}]}");
        await using var rig = Rig(data, "startup.mode=timestamp", "output.format.key=schema",
            $"startup.mode.timestamp.start.at.operation.time={start.ToJson()}",
            "output.format.value=schema", "key.converter=json", "value.converter=json", "compression.type=lz4",
            "change.stream.full.document=required", "change.stream.full.document.before.change=required",
            "pipeline=[{$match: {$or: [{operationType: 'update'}, {'documentKey._id': 1}]}}]", "transforms=small",
            "transforms.small.type=org.apache.kafka.connect.transforms.ReplaceField$Value",
            "transforms.small.exclude=fullDocumentBeforeChange,fullDocument");
        await rig.StartAsync();

        var records = await rig.RecordsAsync($"{rig.Name}.{data.Name}.a", 2);
        var update = JsonNode.Parse(records[1].Value!)!["payload"]!;
        Assert.Equal(("update", """{"n": 1}""", "a"),
            ($"{update["operationType"]}", $"{update["updateDescription"]!["updatedFields"]}",
                $"{update["ns"]!["coll"]}"));
        Assert.Equal($"{update["_id"]}", $"{JsonNode.Parse(records[1].Key!)!["payload"]!["_id"]}");
        Assert.Equal(2, records.Count);
    }

    [Fact]
    public async Task AnOffsetOfAnotherHistoryStopsUnlessErrorsAreTolerated()
    {
        await using var data = await mongo.NewAsync();
        await using var rig = Rig(data, "offset.partition.name=own");
        await rig.StoreAsync("""{"ns":"own"}""", """{"next_cluster_time":"5","deployment_id":"other"}""");
        Assert.Contains("is from the deployment other", await rig.FailureAsync());
        await rig.StartAsync("errors.tolerance=all", "pipeline=[{$project: {ns: 0}}]");
        await rig.FindingAsync("other_deployment");
        await rig.UntilAsync(() => rig.Status is { State: ConnectorState.Streaming, Transactions: > 0 });
        await rig.DisposeAsync();
        await data.RunAsync("{insert: 'a', documents: [{_id: 1}]}");
        Assert.Contains("let pipeline keep ns", await rig.FailureAsync());
    }

    private RecordRig Rig(MongoCapture data, params string[] properties) => new(NativeSource.Create(), mongo.Bootstrap,
    [
        $"connection.uri={data.Properties["mongodb.connection.string"]}", $"database={data.Name}",
        "poll.await.time.ms=100", $"key.converter={Text}", $"value.converter={Text}", .. properties,
    ]);
}
