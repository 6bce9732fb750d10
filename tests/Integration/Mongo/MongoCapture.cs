using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json.Nodes;
using Millrace.Connect;
using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Mongo.Source;
using Millrace.Connect.Runtime;
using Millrace.Integration.Connect;
using Millrace.Shared;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Integration.Mongo;

/// <summary>A database, and a connector for it that runs in this process.</summary>
internal sealed class MongoCapture(IMongoDatabase database, string url, string bootstrap) : IAsyncDisposable
{
    private readonly CapturePlugin _plugin = new(new MongoKind());
    private (IConnector Connector, CancellationTokenSource Stop, Task Run)? _running;

    public static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public string Name { get; } = database.DatabaseNamespace.DatabaseName;

    public IMongoDatabase Database { get; set; } = database;

    public IMongoDatabase Admin => Database.Client.GetDatabase("admin");

    public ConcurrentQueue<string> Log { get; } = new();

    public ConnectorStatus Status => _running!.Value.Connector.Status;

    public Dictionary<string, string> Properties => field ??= new()
    {
        ["name"] = Name,
        ["topic.prefix"] = Name,
        ["mongodb.connection.string"] = url,
        ["database.include.list"] = Name,
        ["cursor.max.await.time.ms"] = "100",
        ["errors.retry.delay.initial.ms"] = "50",
        ["key.converter.schemas.enable"] = "false",
        ["value.converter.schemas.enable"] = "false",
    };

    private ConnectorConfig Config => _plugin.Validate(Properties);

    /// <summary>Sets properties that are given as key=value, in which DB stands for the database.</summary>
    public MongoCapture With(params string[] properties)
    {
        foreach (var parts in properties.Select(text => Named(text).Split('=', 2)))
            Properties[parts[0]] = parts[1];
        return this;
    }

    public IMongoCollection<BsonDocument> In(string collection) => Database.GetCollection<BsonDocument>(collection);

    /// <summary>Runs commands in JSON, in which DB stands for the database. An array is one transaction.</summary>
    public async Task RunAsync(params string[] steps)
    {
        foreach (var step in steps)
            await RunAsync(BsonDocument.Parse($"{{step: {Named(step)}}}")["step"]);
    }

    public async Task RunAsync(BsonValue step)
    {
        using var session = await Database.Client.StartSessionAsync(cancellationToken: Cancellation);
        if (step.IsBsonArray)
            session.StartTransaction();
        foreach (var command in (step as BsonArray ?? [step]).Cast<BsonDocument>())
        {
            var isAdmin = command.GetElement(0).Name is "renameCollection" or "configureFailPoint" or "createUser"
                or "grantRolesToUser" or "shardCollection" or "split" or "moveChunk";
            var reply = await (isAdmin ? Admin : Database)
                .RunCommandAsync<BsonDocument>(session, command, cancellationToken: Cancellation);
            Assert.False(reply.Contains("writeErrors"), $"{reply}");
        }
        if (step.IsBsonArray)
            await session.CommitTransactionAsync(Cancellation);
    }

    /// <summary>Starts the connector, after stopping it if it runs.</summary>
    public async Task BeginAsync()
    {
        await DisposeAsync();
        var (connector, stop) = (_plugin.Create(Config, bootstrap, null, notice => Log.Enqueue(notice.Text)),
            new CancellationTokenSource());
        _running = (connector, stop, connector.RunAsync(stop.Token));
    }

    public async Task StartAsync()
    {
        await BeginAsync();
        await CaughtUpAsync();
    }

    /// <summary>Waits until all writes so far are in the topics, and no collection is being read.</summary>
    public async Task CaughtUpAsync()
    {
        await UntilAsync(() => Status.State == ConnectorState.Streaming);
        var end = await EndAsync();
        await UntilAsync(async () =>
        {
            // A signal makes the connector store an idle position at once.
            await _running!.Value.Connector.AskAsync(new Signal("wake", "log", new() { ["message"] = "wake" }));
            return Status.Position.Split('(', ',', ')') is [_, var seconds, var increment, _]
                && new BsonTimestamp(int.Parse(seconds, CultureInfo.InvariantCulture),
                    int.Parse(increment, CultureInfo.InvariantCulture)) > end && Status.SnapshotTables == 0;
        });
    }

    public async Task<BsonTimestamp> EndAsync() =>
        (await Admin.RunCommandAsync<BsonDocument>("{hello: 1}", cancellationToken: Cancellation))
            ["$clusterTime"]["clusterTime"].AsBsonTimestamp;

    /// <summary>Waits until the connector fails, and returns the message.</summary>
    public async Task<string> FailureAsync()
    {
        await UntilFailedAsync();
        return (await Assert.ThrowsAsync<ConnectorException>(() => _running!.Value.Run)).Message;
    }

    public Task UntilFailedAsync() => Poll.Until(() => _running!.Value.Run.IsFaulted, () => $"{Status}");

    public Task UntilAsync(Func<bool> condition) => UntilAsync(() => Task.FromResult(condition()));

    /// <summary>Waits until a collection's events, as <see cref="Events"/> shows them, are the expected ones.</summary>
    public async Task ExpectAsync(string collection, params string[] expected)
    {
        await CaughtUpAsync();
        await UntilAsync(() => Events(collection).Count >= expected.Length); // The markers follow the commit.
        Assert.Equal(expected, Events(collection));
    }

    /// <summary>The events of a collection, each as its operation, key and document; tombstones are left out.</summary>
    public List<string> Events(string collection) =>
    [
        .. Records(collection).Where(record => record.Value is not null)
            .Select(record => (Key: JsonNode.Parse(record.Key ?? "{}")!, Value: JsonNode.Parse(record.Value!)!))
            .Select(record => $"{record.Value["op"]} {record.Key["id"]} {record.Value["after"]}".Trim()
                .Replace("\"", "", StringComparison.Ordinal)),
    ];

    public List<TopicRecord> Records(string collection) => Records(topic => topic == $"{Name}.{Name}.{collection}");

    public List<TopicRecord> Records(Func<string, bool> topics) =>
        TopicReader.Read(bootstrap, TopicReader.Topics(bootstrap, topics));

    public Task<IReadOnlyList<Finding>> PreflightAsync() => _plugin.PreflightAsync(Config, bootstrap, Cancellation);

    public Task StoreAsync(JsonObject offset) => _plugin.AlterOffsetsAsync(
        Config, bootstrap, [new ConnectorOffset(new JsonObject { ["server_id"] = Name }, offset)], Cancellation);

    /// <summary>Runs <c>cdc verify</c>, and returns the number of differences and the report.</summary>
    public async Task<(long Wrong, string Report)> VerifyAsync()
    {
        var lines = new List<string>();
        return (await _plugin.VerifyAsync(Config, bootstrap, lines.Add, Cancellation), string.Join('\n', lines));
    }

    public async Task VerifiedAsync()
    {
        await CaughtUpAsync();
        var (wrong, report) = await VerifyAsync();
        Assert.True(wrong == 0, report);
    }

    public async ValueTask DisposeAsync()
    {
        if (_running is not var (connector, stop, _))
            return;
        _running = null;
        await stop.CancelAsync();
        await connector.DisposeAsync();
        stop.Dispose();
    }

    private Task UntilAsync(Func<Task<bool>> condition) => Poll.Until(
        async () =>
        {
            if (_running!.Value.Run.IsFaulted)
                await _running.Value.Run;
            return await condition();
        },
        () => $"{Status}\n{string.Join('\n', Log.Distinct())}");

    private string Named(string text) => text.Replace("DB", Name, StringComparison.Ordinal);
}
