using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;
using MongoDB.Bson;
using MongoDB.Bson.IO;
using MongoDB.Driver;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>MongoDB, recorded as its oplog, from which the collections are rebuilt with their UUIDs.</summary>
internal sealed class RecordedMongo(int port) : IRecordedServer
{
    private const string OplogFile = "oplog.json";
    private const string ReplicaSetFile = "replica-set.json";

    private static readonly string[] AsMember = ["--replSet", "rs0"];

    private readonly MongoTarget _server = new(isReplicaSet: false);

    public RecordedPort Port { get; } = new(port);

    private IMongoCollection<BsonDocument> Oplog => Collection("local", "oplog.rs");

    /// <summary>The configuration, with the id that a position names.</summary>
    private IMongoCollection<BsonDocument> ReplicaSet => Collection("local", "system.replset");

    public async Task StartEmptyAsync()
    {
        _server.Arguments = AsMember;
        await _server.RestartAsync();
        await CommandAsync(BsonDocument.Parse(
            $$$"""{replSetInitiate: {_id: "rs0", members: [{_id: 0, host: "127.0.0.1:{{{_server.Port}}}"}]}}"""));
        await ServeAsPrimaryAsync();
    }

    /// <summary>The oplog can be written only before the server joins a replica set.</summary>
    public async Task StartFromAsync(Recording recording)
    {
        var entries = (await File.ReadAllLinesAsync(recording.PathOf(OplogFile))).Select(BsonDocument.Parse).ToList();
        await _server.RestartAsync();
        foreach (var entry in entries.Where(it => it["ns"].AsString.Split('.')[0] is not ("" or "admin" or "config")))
        {
            var change = new BsonDocument(entry.Where(it => it.Name is "op" or "ns" or "ui" or "o"));
            if (entry["op"] == "u")
                change["o2"] = entry["o2"];
            await CommandAsync(new("applyOps", new BsonArray { change }));
        }
        await Oplog.Database.CreateCollectionAsync("oplog.rs", new() { Capped = true, MaxSize = 1 << 30 });
        foreach (var entry in entries)
        {
            // The driver's own insert would add an _id.
            var insert = new BsonDocument { ["insert"] = "oplog.rs", ["documents"] = new BsonArray { entry } };
            var response = await Oplog.Database.RunCommandAsync<BsonDocument>(insert);
            Assert.True(response["n"] == 1, $"{response}");
        }
        var replicaSet = BsonDocument.Parse(await File.ReadAllTextAsync(recording.PathOf(ReplicaSetFile)));
        replicaSet["members"][0]["host"] = $"127.0.0.1:{_server.Port}";
        await ReplicaSet.InsertOneAsync(replicaSet);
        await CommandAsync(new("fsync", 1));
        await _server.KillAsync();
        _server.Arguments = AsMember;
        await _server.RestartAsync();
        await ServeAsPrimaryAsync();
    }

    public async Task SaveAsync(Recording recording)
    {
        var exact = new JsonWriterSettings { OutputMode = JsonOutputMode.CanonicalExtendedJson };
        var entries = await Oplog.Find(new BsonDocument()).ToListAsync();
        await File.WriteAllLinesAsync(recording.PathOf(OplogFile), entries.Select(entry => entry.ToJson(exact)));
        var replicaSet = await ReplicaSet.Find(new BsonDocument()).SingleAsync();
        await File.WriteAllTextAsync(recording.PathOf(ReplicaSetFile), replicaSet.ToJson(exact));
    }

    public string UrlOf(string database) => $"mongodb://127.0.0.1:{Port.Number}/{database}?directConnection=true";

    public IMongoCollection<BsonDocument> Collection(string database, string name) =>
        _server.Database.Client.GetDatabase(database).GetCollection<BsonDocument>(name);

    public async ValueTask DisposeAsync()
    {
        await Port.DisposeAsync();
        await _server.DisposeAsync();
    }

    private async Task ServeAsPrimaryAsync()
    {
        await Poll.Until(async () => (await CommandAsync(new("hello", 1)))["isWritablePrimary"].AsBoolean,
            () => "MongoDB elects no primary");
        await Port.ForwardAsync(_server.Port);
    }

    private Task<BsonDocument> CommandAsync(BsonDocument command) =>
        _server.Database.Client.GetDatabase("admin").RunCommandAsync<BsonDocument>(command);
}
