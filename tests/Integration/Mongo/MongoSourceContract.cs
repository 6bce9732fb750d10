using System.Text.Json.Nodes;
using Millrace.Connect.Mongo.Source;
using Millrace.Connect.Runtime;
using Millrace.Integration.Capture;
using Millrace.Integration.Connect;
using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Integration.Mongo;

public sealed class MongoSourceContract(Servers servers, MongoSourceContract.Server server)
    : SourceContract(servers), IClassFixture<MongoSourceContract.Server>
{
    private protected override async Task<TestSource> NewSourceAsync() =>
        new Source(await server.StartedAsync(), $"d{Guid.NewGuid():N}"[..9]);

    /// <summary>A replica set with a tiny oplog, which only its minimum retention keeps from rolling over.</summary>
    public sealed class Server : IAsyncDisposable
    {
        private MongoTarget? _target;

        public ValueTask DisposeAsync() => _target?.DisposeAsync() ?? default;

        internal async Task<MongoTarget> StartedAsync() => _target ??= await StoreTarget.StartAsync(
            new MongoTarget { Arguments = ["--oplogSize", "1", "--oplogMinRetentionHours", "1", "--syncdelay", "1"] });
    }

    private sealed class Source(MongoTarget server, string database) : TestSource
    {
        private readonly MongoClient _client = new($"{UrlOf(server)}&appName={database}");

        public override IConnectorPlugin Plugin { get; } = MongoSource.Create();

        public override bool IsRelational => false;

        private IMongoDatabase Database => _client.GetDatabase(database);

        /// <summary>The contract tells an update's transaction by its value, which a lookup could not keep.</summary>
        public override Dictionary<string, string> Properties(string name) => new()
        {
            ["connector.class"] = "io.debezium.connector.mongodb.MongoDbConnector",
            ["mongodb.connection.string"] = UrlOf(server),
            ["database.include.list"] = database,
            ["capture.mode.full.update.type"] = "post_image",
        };

        public override string FullName(string table) => $"{database}.{table}";

        public override Task CreateAsync(string table) => Database.CreateCollectionAsync(
            table, new() { ChangeStreamPreAndPostImagesOptions = new() { Enabled = true } });

        public override async Task ApplyAsync(IReadOnlyList<Write> writes)
        {
            using var session = await _client.StartSessionAsync();
            session.StartTransaction();
            foreach (var table in writes.GroupBy(write => write.Table))
                await Database.GetCollection<BsonDocument>(table.Key).BulkWriteAsync(session, table.Select(ModelOf));
            await session.CommitTransactionAsync();
        }

        public override Task AlterAsync(string table, int step) => Database.RunCommandAsync<BsonDocument>(step % 2 == 0
            ? $"{{createIndexes: '{table}', indexes: [{{key: {{extra: 1}}, name: 'extra', sparse: true}}]}}"
            : $"{{dropIndexes: '{table}', index: '*'}}");

        public override async Task<Dictionary<long, string>> RowsAsync(string table) =>
            (await Database.GetCollection<BsonDocument>(table).Find(new BsonDocument()).ToListAsync())
                .ToDictionary(document => document["_id"].AsInt64, document => document["v"].AsString);

        /// <summary>Writes until the server has truncated everything that is in its oplog now.</summary>
        public override async Task LoseLogAsync(string connector)
        {
            var admin = _client.GetDatabase("admin");
            var oplog = _client.GetDatabase("local").GetCollection<BsonDocument>("oplog.rs");
            var end = (await admin.RunCommandAsync<BsonDocument>("{replSetResizeOplog: 1, minRetentionHours: 0}"))
                ["operationTime"];
            using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
            await Poll.Until(async () =>
            {
                await _client.GetDatabase("filler").GetCollection<BsonDocument>("bytes")
                    .InsertOneAsync(new BsonDocument("b", new byte[400_000]));
                await pace.WaitForNextTickAsync(); // The server truncates only after a checkpoint.
                return (await oplog.Find(new BsonDocument()).Project("{ts: 1}").FirstAsync())["ts"] > end;
            }, () => "the oplog does not roll over");
            await admin.RunCommandAsync<BsonDocument>("{replSetResizeOplog: 1, minRetentionHours: 1}");
        }

        public override string DataDirectory => server.Folder;

        public override Task KillAsync() => server.KillAsync();

        public override Task BootAsync() => server.RestartAsync();

        public override string ValueOf(JsonNode after) => BsonDocument.Parse(after.ToString())["v"].AsString;

        public override ValueTask DisposeAsync()
        {
            ClusterRegistry.Instance.UnregisterAndDisposeCluster(_client.Cluster);
            return default;
        }

        private static string UrlOf(MongoTarget server) =>
            $"mongodb://127.0.0.1:{server.Port}/?replicaSet=rs0&heartbeatFrequencyMS=500";

        private static WriteModel<BsonDocument> ModelOf(Write write) => write.Value is null
            ? new DeleteOneModel<BsonDocument>(new BsonDocument("_id", write.Id))
            : new UpdateOneModel<BsonDocument>(new BsonDocument("_id", write.Id),
                new BsonDocument("$set", new BsonDocument("v", write.Value)))
            { IsUpsert = true };
    }
}
