using System.Text.Json;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Demo;

/// <summary>The shop in a MongoDB replica set of one member. Each row is a document whose _id is its key.</summary>
internal sealed class MongoDatabase(string directory, Guard guard) : ServerDatabase("mongodb", directory, guard)
{
    private static readonly string[] Colors = ["red", "green", "blue", "plain", "striped"];
    private static readonly string[] Things = ["lamp", "chair", "kettle", "clock", "basket", "shelf", "carpet"];
    private static readonly string[] People = ["Ada Lind", "Grace Moss", "Edsger Reyes", "Radia Sato"];
    private MongoClient? _client;

    public override string Name => "MongoDB";

    public override string ConnectorProperties => $"""
        connector.class=io.debezium.connector.mongodb.MongoDbConnector
        mongodb.connection.string=mongodb://127.0.0.1:{Port}/?replicaSet=shop&heartbeatFrequencyMS=500
        collection.include.list={string.Join(',', Shop.Tables.Select(table => $"{Database}.{table}"))}
        capture.mode.full.update.type=post_image

        """;

    public override string SinkTransforms => """
        transforms=unwrap,table
        transforms.unwrap.type=io.debezium.connector.mongodb.transforms.ExtractNewDocumentState
        """;

    protected override (string Program, string Package) Installation => ("mongod", "mongodb");

    protected override string[] Command =>
    [
        Program, "--dbpath", Home, "--bind_ip", "127.0.0.1", "--port", $"{Port}", "--nounixsocket", "--replSet", "shop",
        "--wiredTigerCacheSizeGB", "0.25", "--quiet",
    ];

    private string Url =>
        $"mongodb://127.0.0.1:{Port}/?directConnection=true&heartbeatFrequencyMS=500&serverSelectionTimeoutMS=1000";

    /// <summary>Made once the replica set exists, because an earlier connection has no sessions.</summary>
    private IMongoDatabase Data => (_client ??= new MongoClient($"{Url}&w=majority")).GetDatabase(Database);

    public override async Task<IShopSession> OpenSessionAsync(CancellationToken cancelled)
    {
        // A restarted server accepts connections before it is the primary again.
        var hello = await Data.RunCommandAsync<BsonDocument>("{hello: 1}", cancellationToken: cancelled);
        if (!hello["isWritablePrimary"].AsBoolean)
            throw new TimeoutException("MongoDB is not the primary yet");
        return new MongoSession(Data, await Data.Client.StartSessionAsync(cancellationToken: cancelled));
    }

    public override bool IsOutage(Exception failure) => failure is MongoException or TimeoutException;

    public override void Dispose()
    {
        _client?.Dispose();
        base.Dispose();
    }

    protected override async Task<bool> ServesAsync(CancellationToken cancelled)
    {
        try
        {
            using var client = new MongoClient(Url);
            var admin = client.GetDatabase("admin");
            var hello = await admin.RunCommandAsync<BsonDocument>("{hello: 1}", cancellationToken: cancelled);
            if (_client is null && !hello.Contains("setName"))
                await admin.RunCommandAsync<BsonDocument>(
                    $$$"""{replSetInitiate: {_id: "shop", members: [{_id: 0, host: "127.0.0.1:{{{Port}}}"}]}}""",
                    cancellationToken: cancelled);
            return hello["isWritablePrimary"].AsBoolean;
        }
        catch (Exception e) when (IsOutage(e))
        {
            return false;
        }
    }

    protected override async Task FillAsync(CancellationToken cancelled)
    {
        await InsertAsync("products", Shop.Products, i => MongoSession.Row(i, new()
        {
            ["name"] = $"{Colors[i % Colors.Length]} {Things[i % Things.Length]} {i}",
            ["price"] = MongoSession.Money(MongoSession.PriceOf(i)),
            ["stock"] = 1000,
        }));
        await InsertAsync("customers", Shop.Customers,
            i => MongoSession.Customer(i, People[i % People.Length], $"customer{i}@example.org"));
        await InsertAsync("orders", Shop.Orders, i => MongoSession.Order(i, i, "shipped"));
        await InsertAsync("order_lines", (int)Shop.FirstRowsOf(["order_lines"]),
            i => MongoSession.Line((i + 1) / 2, 1 + (i % 2), i, 1));
        await Data.GetCollection<BsonDocument>("order_lines").Indexes.CreateOneAsync(
            new CreateIndexModel<BsonDocument>("{order_id: 1}"), cancellationToken: cancelled);
        await Data.CreateCollectionAsync(MongoSession.Progress, cancellationToken: cancelled);

        async Task InsertAsync(string name, int count, Func<int, BsonDocument> make)
        {
            await Data.CreateCollectionAsync(
                name, new() { ChangeStreamPreAndPostImagesOptions = new() { Enabled = true } }, cancelled);
            await Data.GetCollection<BsonDocument>(name)
                .InsertManyAsync(Enumerable.Range(1, count).Select(make), cancellationToken: cancelled);
        }
    }

    protected override async Task<IEnumerable<JsonElement>> ReadAsync(string table, CancellationToken cancelled) =>
        (await Data.GetCollection<BsonDocument>(table).Find(new BsonDocument()).ToListAsync(cancelled))
            .Select(document => JsonElement.Parse(document.ToJson()));
}
