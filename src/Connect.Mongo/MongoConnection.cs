using Millrace.Connect.Mongo.Tls;
using Millrace.Connect.Sinks;
using Millrace.Credentials.Certificates;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>A client of its own, which reads from the primary and writes to a majority.</summary>
internal sealed class MongoConnection : IDisposable
{
    private const int Unauthorized = 13;

    private MongoConnection(MongoSettings settings, bool buildsIndexes)
    {
        var options = MongoClientSettings.FromUrl(settings.Url);

        // The driver shares connections and sessions between clients with equal settings.
        options.ApplicationName = $"millrace-{Guid.NewGuid():N}";
        (options.ReadPreference, options.WriteConcern) = (ReadPreference.Primary, WriteConcern.WMajority);
        (options.ReadConcern, options.RetryReads, options.RetryWrites) = (ReadConcern.Local, false, false);
        if (!settings.Url.Url.Contains("serverSelectionTimeout", StringComparison.OrdinalIgnoreCase))
            options.ServerSelectionTimeout = TimeSpan.FromSeconds(5);
        if (options.SocketTimeout == TimeSpan.Zero && !buildsIndexes)
            options.SocketTimeout = TimeSpan.FromMinutes(2);
        var config = settings.Config;
        var truststore = new Truststore(
            config.Tls(StoreProperties.SslTruststore), config.Tls(StoreProperties.SslTruststorePassword));
        var keystore =
            new Keystore(config.Tls(StoreProperties.SslKeystore), config.Tls(StoreProperties.SslKeystorePassword));
        if (settings.HasStores)
            options.UseStores(truststore, keystore, allowsAnyName: false);
        Client = new MongoClient(options);
        (Settings, Database) = (settings, Client.GetDatabase(settings.Config[MongoProperties.Database]));
    }

    public MongoSettings Settings { get; }

    public MongoClient Client { get; }

    public IMongoDatabase Database { get; }

    public KeyIds KeyIds => field ??= new(Settings, Collection(Settings.Config[MongoProperties.OffsetsCollection]));

    /// <summary>False for a server that is not in a replica set.</summary>
    public bool HasTransactions { get; private set; }

    /// <param name="buildsIndexes">Whether a command may take any time.</param>
    public static async Task<MongoConnection> OpenAsync(
        MongoSettings settings, CancellationToken cancellation, bool buildsIndexes = false)
    {
        var mongo = new MongoConnection(settings, buildsIndexes);
        try
        {
            var hello = await mongo.AdminAsync(new BsonDocument("hello", 1), cancellation);
            mongo.HasTransactions = hello.Contains("setName") || hello.GetValue("msg", "") == "isdbgrid";

            // A replica set names its other members itself.
            var hosts = settings.Config.Context.Hosts;
            foreach (var server in mongo.Client.Cluster.Description.Servers)
                hosts.Check("connection.uri", server.EndPoint is System.Net.DnsEndPoint named
                    ? named.Host : ((System.Net.IPEndPoint)server.EndPoint).Address.ToString());
            return mongo;
        }
        catch (Exception e)
        {
            mongo.Dispose();
            if (e is TimeoutException)
                throw new TimeoutException($"cannot reach a primary at {string.Join(", ", settings.Url.Servers)}");
            throw;
        }
    }

    public static BsonDocument Among(IEnumerable<BsonValue> ids) =>
        new("_id", new BsonDocument("$in", new BsonArray(ids)));

    /// <summary>Commits the session's transaction, if it has one.</summary>
    public static Task CommitAsync(IClientSessionHandle session, CancellationToken cancellation) =>
        session.IsInTransaction ? session.CommitTransactionAsync(cancellation) : Task.CompletedTask;

    /// <summary>Starts a transaction, unless one is open or the server has none.</summary>
    public void Begin(IClientSessionHandle session)
    {
        if (HasTransactions && !session.IsInTransaction)
            session.StartTransaction();
    }

    public IMongoCollection<BsonDocument> Collection(string name) => Database.GetCollection<BsonDocument>(name);

    public Task<BsonDocument> AdminAsync(BsonDocument command, CancellationToken cancellation) =>
        Client.GetDatabase("admin").RunCommandAsync<BsonDocument>(command, cancellationToken: cancellation);

    /// <summary>Ends the open transactions of earlier writers, which would block the next until they expire.</summary>
    public async Task EndSessionsAsync(BsonArray sessions, CancellationToken cancellation)
    {
        try
        {
            if (sessions.Count > 0) // An empty list means all of the user's sessions.
                await AdminAsync(new BsonDocument("killSessions", sessions), cancellation);
        }
        catch (MongoCommandException e) when (!TransientErrors.OfMongo(e.Code))
        {
            // Atlas Free and Flex lack the command. The claim that follows still fences those writers.
        }
    }

    /// <summary>Counts the documents of a topic; null if other topics share its collection.</summary>
    public async Task<long?> CountAsync(string topic, CancellationToken cancellation) => !Settings.OwnsCollection(topic)
        ? null : await Collection(Settings.CollectionOf(topic)).CountDocumentsAsync(new BsonDocument(), null,
            cancellation);

    /// <summary>False too if the user may not read the options of collections.</summary>
    public async Task<bool> IsCappedAsync(string name, CancellationToken cancellation)
    {
        var capped = new ListCollectionsOptions { Filter = new BsonDocument("name", name).Add("options.capped", true) };
        try
        {
            using var found = await Database.ListCollectionsAsync(capped, cancellation);
            return await found.AnyAsync(cancellation);
        }
        catch (MongoCommandException e) when (e.Code == Unauthorized)
        {
            return false;
        }
    }

    /// <summary>Returns each record's _id. A document that is stored under its JSON key's text keeps that.</summary>
    public async Task<List<BsonValue>> IdsOfAsync(IMongoCollection<BsonDocument> collection,
        IClientSessionHandle session, IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        var texts = records.Select(Settings.TextIdOf).ToList();
        var stored = await FindAsync(collection, session, texts.OfType<BsonValue>(), onlyIds: true, cancellation);
        var prefersKeys = await KeyIds.ApplyToAsync(collection, records, cancellation);
        return [.. records.Zip(texts, (record, text) => text is not null && stored.ContainsKey(text) ? text
            : prefersKeys && Settings.OverriddenIdOf(record) is { } ofKey ? MongoSettings.Valid(ofKey, record)
            : Settings.IdOf(record))];
    }

    /// <summary>Reads documents by _id. As on the server, numbers of different types can be equal.</summary>
    public static async Task<SortedDictionary<BsonValue, BsonDocument>> FindAsync(
        IMongoCollection<BsonDocument> collection, IClientSessionHandle session, IEnumerable<BsonValue> ids,
        bool onlyIds, CancellationToken cancellation)
    {
        var found = new SortedDictionary<BsonValue, BsonDocument>();
        foreach (var chunk in ids.Chunk(5000))
        {
            var query = collection.Find(session, Among(chunk));
            foreach (var document in await (onlyIds ? query.Project(new BsonDocument("_id", 1)) : query)
                .ToListAsync(cancellation))
                found[document["_id"]] = document;
        }
        return found;
    }

    public void Dispose()
    {
        var cluster = Client.Cluster;
        Client.Dispose();
        ClusterRegistry.Instance.UnregisterAndDisposeCluster(cluster);
    }
}
