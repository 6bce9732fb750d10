using System.Net.Sockets;
using Millrace.Shared;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Integration.Sinks.Stores;

/// <summary>A replica set of one node, or a server without transactions.</summary>
internal sealed class MongoTarget(bool isReplicaSet = true) : StoreTarget, IReleasedOffsets
{
    private MongoClient? _client;

    public string ReplicaSet { get; init; } = "rs0";

    /// <summary>More arguments for the server's next start.</summary>
    public string[] Arguments { get; set; } = [];

    public IMongoDatabase Database => _client!.GetDatabase("copy");

    public override Dictionary<string, string> Properties => new()
    {
        ["connector.class"] = "com.mongodb.kafka.connect.MongoSinkConnector",
        ["connection.uri"] = $"mongodb://127.0.0.1:{Port}/?heartbeatFrequencyMS=500",
        ["database"] = "copy",
        ["change.data.capture.handler"] = "com.mongodb.kafka.connect.sink.cdc.debezium.rdbms.RdbmsHandler",
    };

    protected override string[] Command =>
    [
        TestServers.Require("mongodb", "bin/mongod"), "--dbpath", Folder, "--bind_ip", "127.0.0.1", "--port", $"{Port}",
        "--nounixsocket", "--wiredTigerCacheSizeGB", "0.25", "--quiet",
        .. isReplicaSet ? ["--replSet", ReplicaSet] : Array.Empty<string>(), .. Arguments,
    ];

    public IMongoCollection<BsonDocument> Collection(string name) => Database.GetCollection<BsonDocument>(name);

    public override async Task<Dictionary<string, string>> ConfigureAsync(IReadOnlyList<string> topics)
    {
        foreach (var topic in topics)
            await Database.CreateCollectionAsync(topic,
                new CreateCollectionOptions<BsonDocument> { Validator = BsonDocument.Parse("{name:{$ne:'refused'}}") });
        return Properties;
    }

    public Task StoreAsync(string connector, string topic, long offset) =>
        Collection("millrace_sink_offsets").InsertOneAsync(BsonDocument.Parse($$"""
            {_id: {connector: "{{connector}}", topic: "{{topic}}", partition: 0},
            owner: {id: UUID("{{Guid.NewGuid()}}")}, next: NumberLong({{offset}})}
            """));

    public override async Task<bool> CreateFoldingAsync(string topic)
    {
        await Database.CreateCollectionAsync(topic,
            new CreateCollectionOptions { Collation = new Collation("en", strength: CollationStrength.Secondary) });
        return true;
    }

    public override ContractRow Poisoned(ContractRow row) => row with { Name = "refused" };

    public override async Task<IReadOnlyList<TargetRow>> ReadAsync(string topic) =>
        (await Collection(topic).Find(new BsonDocument()).ToListAsync()).ConvertAll(document =>
            new TargetRow(document.ToDictionary(f => f.Name, f => f.Value.IsBsonNull ? null : f.Value.ToString())));

    public override Task RemoveAsync(string topic, string id) =>
        Collection(topic).DeleteOneAsync(new BsonDocument("_id", new BsonDocument("id", id)));

    public override async Task KillAsync()
    {
        await base.KillAsync();
        if (_client is not null)
            ClusterRegistry.Instance.UnregisterAndDisposeCluster(_client.Cluster);
        _client = null;
    }

    protected override async Task ConnectAsync()
    {
        using (var probe = new TcpClient())
            await probe.ConnectAsync("127.0.0.1", Port);
        _client ??= new MongoClient($"mongodb://127.0.0.1:{Port}/?directConnection=true&heartbeatFrequencyMS=500");
        var admin = _client.GetDatabase("admin");
        var hello = await admin.RunCommandAsync<BsonDocument>(new BsonDocument("hello", 1));
        if (isReplicaSet && !hello.Contains("setName"))
            await admin.RunCommandAsync<BsonDocument>(
                $$$"""{replSetInitiate:{_id:"{{{ReplicaSet}}}",members:[{_id:0,host:"127.0.0.1:{{{Port}}}"}]}}""");
        Assert.True(!isReplicaSet || hello["isWritablePrimary"].AsBoolean);
    }
}
