using System.Text.Json.Nodes;
using Millrace.Connect.Runtime;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Integration.Mongo;

/// <summary>The change stream. A test names the public reports of other tools whose faults it looks for.</summary>
[Collection(nameof(SharedMongo))]
public sealed class StreamTests(SharedMongo mongo)
{
    private const string WithImages = "{create: 'a', changeStreamPreAndPostImages: {enabled: true}}";

    private static CancellationToken Cancellation => MongoCapture.Cancellation;

    /// <summary>
    /// damianiandrea/mongodb-nats-connector#13, estuary/connectors#3220, PeerDB-io/peerdb#3087, apache/flink-cdc#1963.
    /// </summary>
    [Theory]
    [InlineData("collection", "DB.a", "{drop: 'a'}", "")]
    [InlineData("database", "DB", "{dropDatabase: 1}", "[{$match: {operationType: {$in: ['insert', 'drop']}}}]")]
    public async Task ContinuesAfterAnInvalidationAndARestart(string scope, string target, string drop, string stages)
    {
        await using var capture = await mongo.NewAsync(
            $"capture.scope={scope}", $"capture.target={target}", $"cursor.pipeline={stages}",
            "skipped.operations=none");
        await capture.RunAsync(Insert("a", 1));
        await capture.StartAsync();
        await capture.RunAsync(drop);
        await capture.CaughtUpAsync();
        await capture.DisposeAsync();
        await capture.RunAsync(Insert("a", 2), drop, Insert("a", 3));
        await capture.StartAsync();

        await capture.ExpectAsync("a", "r 1 {_id: 1}", "t", "c 2 {_id: 2}", "t", "c 3 {_id: 3}");
    }

    [Fact]
    public async Task ACollectionThatIsRenamedIntoPlaceIsReadAgain()
    {
        await using var capture = await mongo.NewAsync("collection.include.list=DB.a");
        await capture.RunAsync(Insert("a", 1), Insert("staged", 2));
        await capture.StartAsync();
        await capture.RunAsync("{renameCollection: 'DB.staged', to: 'DB.a', dropTarget: true}");

        await capture.ExpectAsync("a", "r 1 {_id: 1}", "r 2 {_id: 2}");
        await capture.VerifiedAsync();
        Assert.Contains(capture.Records("a"), record => record is { Key: """{"id":"1"}""", Value: null });
    }

    /// <summary>
    /// PeerDB-io/peerdb#3105, powersync-ja/powersync-service#130, estuary/connectors#1756, meteor/meteor#14763.
    /// </summary>
    [Fact]
    public async Task AnEventAbove16MiBArrivesWholeOrFailsWithItsRemedy()
    {
        await using var capture = await mongo.NewAsync("capture.mode=change_streams_update_full_with_pre_image",
            "field.exclude.list=DB.a.big", "cursor.oversize.handling.mode=fail");
        await capture.RunAsync(WithImages);
        await capture.In("a").InsertOneAsync(
            new BsonDocument { ["_id"] = 1, ["big"] = new byte[9 << 20], ["n"] = 1 }, null, Cancellation);
        await capture.StartAsync();
        await capture.RunAsync(Set(1, "n: 2"), Insert("a", 2));
        Assert.Contains("cursor.oversize.handling.mode=split", await capture.FailureAsync(), StringComparison.Ordinal);

        await capture.With("cursor.oversize.handling.mode=split").StartAsync();
        await capture.ExpectAsync("a", "r 1 {_id: 1,n: 1}", "u 1 {_id: 1,n: 2}", "c 2 {_id: 2}");
        var update = JsonNode.Parse(capture.Records("a")[1].Value!)!;
        Assert.Equal("""{"_id": 1,"n": 1}""", $"{update["before"]}");
        Assert.Equal("""{"n": 2}""", $"{update["updateDescription"]!["updatedFields"]}");

        await capture.With("cursor.oversize.handling.mode=skip", "cursor.oversize.skip.threshold=1000").StartAsync();
        await capture.RunAsync(Set(1, "n: 3"), Insert("a", 3));
        await capture.ExpectAsync("a", "r 1 {_id: 1,n: 1}", "u 1 {_id: 1,n: 2}", "c 2 {_id: 2}", "c 3 {_id: 3}");
        await capture.RunAsync("{drop: 'a'}");
    }

    /// <summary>
    /// The position passes writes to other collections (airbytehq/airbyte#48435), a restart without changes repeats no
    /// snapshot (redpanda-data/connect#3425), and a position stays valid when its last event is no longer captured
    /// (apache/flink-cdc#1938, airbytehq/airbyte#33790).
    /// </summary>
    [Fact]
    public async Task ThePositionAdvancesWithoutCapturedChangesAndSurvivesAnotherFilter()
    {
        await using var capture = await mongo.NewAsync("collection.include.list=DB.a,DB.b");
        await capture.RunAsync(Insert("a", 1), Insert("other", 1));
        await capture.StartAsync();
        var before = capture.Status.Position;
        await capture.RunAsync(Insert("other", 2));
        await capture.UntilAsync(() => capture.Status.Position != before);
        await capture.StartAsync();
        await capture.RunAsync(Insert("b", 1));
        await capture.ExpectAsync("b", "c 1 {_id: 1}");
        await capture.With("collection.include.list=DB.a", "filters.match.mode=literal").StartAsync();
        await capture.RunAsync(Insert("b", 2), Insert("a", 2));

        await capture.ExpectAsync("a", "r 1 {_id: 1}", "c 2 {_id: 2}");
        await capture.ExpectAsync("b", "c 1 {_id: 1}");
        Assert.Empty(capture.Events("other"));
    }

    /// <summary>Debezium stops anywhere, also between the events of one cluster time (airbytehq/airbyte#80250).
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task TakesOverDebeziumsPositionWithinATransaction(bool isBase64)
    {
        await using var capture = await mongo.NewAsync();
        await capture.RunAsync(Insert("a", 1));
        using var stream = await capture.In("a").WatchAsync(cancellationToken: Cancellation);
        await capture.RunAsync($"[{Insert("a", 2)}, {Insert("a", 3)}, {Insert("a", 4)}]");
        while (await stream.MoveNextAsync(Cancellation) && !stream.Current.Any())
            Cancellation.ThrowIfCancellationRequested();
        var last = stream.Current.First();
        await capture.StoreAsync(new JsonObject
        {
            ["sec"] = last.ClusterTime.Timestamp,
            ["ord"] = last.ClusterTime.Increment,
            ["resume_token"] = isBase64 ? Convert.ToBase64String(last.ResumeToken.ToBson()) : $"{last.ResumeToken[0]}",
        });
        await capture.StartAsync();

        await capture.ExpectAsync("a", "c 3 {_id: 3}", "c 4 {_id: 4}");
    }

    [Fact]
    public async Task StartsAtAGivenClusterTime()
    {
        await using var capture = await mongo.NewAsync("snapshot.mode=no_data");
        await capture.RunAsync(Insert("a", 1), Insert("a", 2));
        var time = await capture.EndAsync();
        await capture.RunAsync(Insert("a", 3));
        await capture.With($"capture.start.op.time={time.Value}").StartAsync();

        await capture.ExpectAsync("a", "c 2 {_id: 2}", "c 3 {_id: 3}");
    }

    /// <summary>The cursor is lost after the transaction's first batch, and no part of it becomes visible.</summary>
    [Fact]
    public async Task ATransactionOfSeveralBatchesIsCommittedWholeAndOnce()
    {
        await using var capture = await mongo.NewAsync("errors.max.retries=0");
        await capture.RunAsync(Insert("a", 0));
        await capture.StartAsync();
        await capture.DisposeAsync();
        await capture.RunAsync($"[{Insert("a", [.. Enumerable.Range(1, 4500)])}]");
        await capture.RunAsync(FailPoint("{skip: 1}", "getMore", 43));
        await capture.BeginAsync();
        await capture.UntilFailedAsync();
        await capture.RunAsync(FailPoint("'off'", "getMore", 43));
        Assert.Equal(["r 0 {_id: 0}"], capture.Events("a"));
        await capture.StartAsync();

        await capture.ExpectAsync(
            "a", [.. Enumerable.Range(0, 4501).Select(id => $"{(id == 0 ? 'r' : 'c')} {id} {{_id: {id}}}")]);
    }

    /// <summary>The lookup finds no document if it was deleted since (apache/paimon#9336).</summary>
    [Fact]
    public async Task TheUpdateOfADeletedDocumentIsNotFlattenedToARow()
    {
        await using var capture = await mongo.NewAsync("transforms=t",
            "transforms.t.type=io.debezium.connector.mongodb.transforms.ExtractNewDocumentState");
        await capture.RunAsync(Insert("a", 1, 2));
        await capture.StartAsync();
        await capture.RunAsync($"[{Set(1, "n: 1")}, {{delete: 'a', deletes: [{{q: {{_id: 1}}, limit: 1}}]}}]");

        await capture.VerifiedAsync();
        Assert.Equal(["""{"_id":1}""", """{"_id":2}""", null],
            capture.Records("a").Select(record => record.Value));
    }

    [Fact]
    public async Task AMissingPostImageIsReportedWithItsCommandAndReplacedByTheDocument()
    {
        await using var capture = await mongo.NewAsync("capture.mode.full.update.type=post_image");
        await capture.RunAsync(Insert("a", 1));
        var finding = Assert.Single(await capture.PreflightAsync(), found => found.Name == "pre_images");
        await capture.StartAsync();
        await capture.RunAsync(Set(1, "n: 1"));
        await capture.ExpectAsync("a", "r 1 {_id: 1}", "u 1 {_id: 1,n: 1}");
        Assert.Contains(finding, capture.Status.Findings);
        Assert.DoesNotContain(capture.Status.Findings, found => found.IsWrong);
        await capture.RunAsync($"[{Set(1, "n: 2")}]");
        await capture.UntilAsync(() => capture.Status.Findings.Any(it => it is { Name: "post_images", IsWrong: true }));

        await capture.RunAsync(finding.Cure[(finding.Cure.IndexOf('{', StringComparison.Ordinal))..^1]);
        Assert.DoesNotContain(await capture.PreflightAsync(), found => found.Name == "pre_images");
        await capture.RunAsync(Set(1, "n: 3"));
        await capture.UntilAsync(() => !capture.Status.Findings.Any(it => it.IsWrong));
    }

    /// <summary>MongoDB stores strings that are not UTF-8 (cweijan/vscode-database-client#1080).</summary>
    [Fact]
    public async Task InvalidTextFollowsTheFailureMode()
    {
        await using var capture = await mongo.NewAsync();
        await capture.StartAsync();
        var bson = new BsonDocument { ["_id"] = 1, ["s"] = "a?c" }.ToBson();
        bson[Array.IndexOf(bson, (byte)'?')] = 0xC3;
        await capture.RunAsync(
            new BsonDocument { ["insert"] = "a", ["documents"] = new BsonArray { new RawBsonDocument(bson) } });
        Assert.Contains("0xC3", await capture.FailureAsync(), StringComparison.Ordinal);

        await capture.With("event.processing.failure.handling.mode=warn").StartAsync();
        await capture.ExpectAsync("a", "c 1 {_id: 1,s: a\uFFFDc}");
    }

    [Theory]
    [InlineData("other_deployment")]
    [InlineData("position_ahead")]
    public async Task APositionOfAnotherHistoryIsAGap(string gap)
    {
        await using var capture = await mongo.NewAsync();
        await capture.RunAsync(Insert("a", 1));
        var now = (await capture.EndAsync()).Timestamp;
        await capture.StoreAsync(gap == "position_ahead" ? new JsonObject { ["sec"] = now + 3600, ["ord"] = 1 }
            : new JsonObject { ["sec"] = now, ["ord"] = 1, ["deployment_id"] = "another" });
        Assert.Contains(await capture.PreflightAsync(), found => found.Name == gap);
        await capture.BeginAsync();
        Assert.Contains("gap.policy=resync", await capture.FailureAsync(), StringComparison.Ordinal);

        await capture.With("gap.policy=resync").StartAsync();
        await capture.ExpectAsync("a", "r 1 {_id: 1}");
        Assert.Equal(ConnectorState.Streaming, capture.Status.State);
    }

    internal static string Insert(string collection, params int[] ids) =>
        $"{{insert: '{collection}', documents: [{string.Join(',', ids.Select(id => $"{{_id: {id}}}"))}]}}";

    internal static string Set(int id, string fields) =>
        $"{{update: 'a', updates: [{{q: {{_id: {id}}}, u: {{$set: {{{fields}}}}}}}]}}";

    /// <summary>Makes the server fail the connector's commands of one kind.</summary>
    internal static string FailPoint(string mode, string command, int code) =>
        $"{{configureFailPoint: 'failCommand', mode: {mode}, "
        + $"data: {{failCommands: ['{command}'], errorCode: {code}, appName: 'millrace-DB'}}}}";
}
