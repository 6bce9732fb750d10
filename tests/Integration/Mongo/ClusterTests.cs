using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;
using MongoDB.Bson;
using MongoDB.Driver;
using static Millrace.Integration.Mongo.StreamTests;

namespace Millrace.Integration.Mongo;

/// <summary>Deployments of several servers.</summary>
[Collection(nameof(SharedMongo))]
public sealed class ClusterTests(SharedMongo mongo)
{
    private static readonly string[] Quick =
        ["--setParameter", "periodicNoopIntervalSecs=1", "--setParameter", "orphanCleanupDelaySecs=0"];

    private static CancellationToken Cancellation => MongoCapture.Cancellation;

    /// <summary>A record's key is the _id alone, also when the shard key changes (debezium/debezium#8015).</summary>
    [Fact(Explicit = true)]
    public async Task CapturesAShardedClusterThroughMigrationsAndChangedShardKeys()
    {
        await using var config = await MemberAsync("config0", "--configsvr");
        await using var one = await MemberAsync("one", "--shardsvr");
        await using var two = await MemberAsync("two", "--shardsvr");
        var port = FreePort.Next();
        await using var router = ChildProcess.Start("sh", "-c", "exec \"$@\" >&2", "sh",
            TestServers.Require("mongodb", "bin/mongos"), "--configdb", $"config0/127.0.0.1:{config.Port}",
            "--bind_ip", "127.0.0.1", "--port", $"{port}", "--nounixsocket", "--quiet");
        var url = $"mongodb://127.0.0.1:{port}/?heartbeatFrequencyMS=500";
        using var client = new MongoClient(url);
        await using var capture = await mongo.NewAsync(client, url, "signal.data.collection=DB.signals");
        foreach (var shard in new[] { one, two })
            await AdminAsync(client, $"{{addShard: '{shard.ReplicaSet}/127.0.0.1:{shard.Port}'}}");
        await AdminAsync(client, $"{{enableSharding: '{capture.Name}', primaryShard: 'one'}}");
        await capture.RunAsync("{shardCollection: 'DB.a', key: {k: 1}}", "{split: 'DB.a', middle: {k: 0}}",
            "{split: 'DB.a', middle: {k: 100}}", "{moveChunk: 'DB.a', find: {k: 0}, to: 'two', _waitForDelete: true}");
        await capture.In("a").InsertManyAsync(Enumerable.Range(0, 40).Select(
            id => new BsonDocument { ["_id"] = id, ["k"] = id % 2 == 0 ? -1 : 200 }), null, Cancellation);
        await capture.StartAsync();

        await capture.RunAsync("{moveChunk: 'DB.a', find: {k: 200}, to: 'two', _waitForDelete: true}",
            "[{insert: 'a', documents: [{_id: 100, k: -1}, {_id: 101, k: 1}]}]");
        await capture.CaughtUpAsync();
        await capture.UntilAsync(() => capture.Events("a").Count >= 42);
        Assert.Equal(42, capture.Events("a").Count);
        await capture.DisposeAsync();
        for (var id = 0; id < 40; id++)
            await capture.In("a").UpdateOneAsync(new BsonDocument { ["_id"] = id, ["k"] = id % 2 == 0 ? -1 : 200 },
                $"{{$set: {{k: {(id % 2 == 0 ? 200 : -1)}}}}}", cancellationToken: Cancellation);
        await capture.StartAsync();
        await capture.VerifiedAsync();

        await capture.RunAsync(
            "{insert: 'signals', documents: [{type: 'execute-snapshot', data: {'data-collections': ['DB.a']}}]}");
        await capture.UntilAsync(() => capture.Events("a").Count(change => change[0] == 'r') == 82);
        await capture.VerifiedAsync();
    }

    [Fact]
    public async Task FollowsAFailover()
    {
        await using var first = await StoreTarget.StartAsync(new MongoTarget());
        await using var second = await StoreTarget.StartAsync(
            new MongoTarget(isReplicaSet: false) { Arguments = ["--replSet", "rs0"] });
        var url = $"mongodb://127.0.0.1:{first.Port},127.0.0.1:{second.Port}/?replicaSet=rs0&heartbeatFrequencyMS=500";
        var members = (await AdminAsync(first.Database.Client, "{replSetGetConfig: 1}"))["config"].AsBsonDocument;
        members["version"] = members["version"].AsInt32 + 1;
        members["members"].AsBsonArray.Add(new BsonDocument { ["_id"] = 1, ["host"] = $"127.0.0.1:{second.Port}" });
        await AdminAsync(first.Database.Client, $"{{replSetReconfig: {members}}}");
        using var client = new MongoClient(url);
        await using var capture = await mongo.NewAsync(client, url);
        await capture.RunAsync("{insert: 'a', documents: [{_id: 1}], writeConcern: {w: 2}}");
        await capture.StartAsync();

        await capture.RunAsync(Insert("a", 2));
        await Poll.Until(async () => await Record.ExceptionAsync(
            () => AdminAsync(second.Database.Client, "{replSetStepUp: 1}")) is null, () => "no election");
        await Poll.Until(async () => await Record.ExceptionAsync(
            () => capture.In("a").InsertOneAsync(new BsonDocument("_id", 3), null, Cancellation)) is null,
            () => "no primary");

        await capture.ExpectAsync("a", "r 1 {_id: 1}", "c 2 {_id: 2}", "c 3 {_id: 3}");
    }

    private static Task<MongoTarget> MemberAsync(string name, string role) =>
        StoreTarget.StartAsync(new MongoTarget { ReplicaSet = name, Arguments = [role, .. Quick] });

    private static Task<BsonDocument> AdminAsync(IMongoClient client, string command) =>
        client.GetDatabase("admin").RunCommandAsync<BsonDocument>(command, cancellationToken: Cancellation);
}
