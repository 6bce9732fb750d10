using System.Net;
using Millrace.Connect.Config;
using Millrace.Connect.Mongo.Events;
using MongoDB.Bson;
using MongoDB.Driver;
using MongoDB.Driver.Core.Clusters;
using MongoDB.Driver.Core.Clusters.ServerSelectors;
using MongoDB.Driver.Core.Servers;

namespace Millrace.Connect.Mongo.Source;

/// <summary>A client that stays with one member or router while that is eligible, because cursors live there.</summary>
internal sealed class MongoServer : IServerSelector, IDisposable
{
    private const int WireVersion7 = 21;
    private readonly AllowedHosts _hosts;
    private volatile EndPoint? _chosen;

    private MongoServer(MongoClientSettings settings, AllowedHosts hosts)
    {
        _hosts = hosts;
        settings.ClusterConfigurator = builder =>
            builder.ConfigureCluster(cluster => cluster.With(postServerSelector: this));

        // The driver would otherwise leave out the chosen server whenever another one responds faster.
        settings.LocalThreshold = TimeSpan.FromHours(1);
        Client = new MongoClient(settings);
    }

    public MongoClient Client { get; }

    public bool IsSharded { get; private set; }

    public bool IsStandalone { get; private set; }

    /// <summary>Whether the server can send an event of more than 16 MiB in fragments.</summary>
    public bool CanSplit { get; private set; }

    /// <summary>The replica set's or cluster's ID; null if the user may not read it.</summary>
    public string? Deployment { get; private set; }

    public static async Task<MongoServer> OpenAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        var settings = ClientSettings.Of(config.Fresh());
        var server = new MongoServer(settings, config.Context.Hosts);
        try
        {
            var hello = await server.RunAsync("admin", new("hello", 1), cancellation);
            server.IsSharded = hello.GetValue("msg", "") == "isdbgrid";
            server.IsStandalone = !server.IsSharded && !hello.Contains("setName");
            server.CanSplit = hello["maxWireVersion"].ToInt32() >= WireVersion7;
            server.Deployment = await server.DeploymentAsync(cancellation);
            return server;
        }
        catch (Exception e)
        {
            var cause = server.Client.Cluster.Description.Servers
                .Select(member => member.HeartbeatException?.GetBaseException().Message).OfType<string>().ToList();
            server.Dispose();
            if (e is TimeoutException) // The driver's message is its whole view of the cluster.
                throw new TimeoutException($"cannot reach MongoDB at {string.Join(", ", settings.Servers)}: "
                    + (cause.FirstOrDefault() ?? "no member matches the replica set's name and the read preference"));
            throw;
        }
    }

    public static BsonTimestamp Timestamp(ulong time) => new((long)time);

    /// <summary>The read concern of a query that sees what is committed up to a cluster time, or more.</summary>
    public static BsonDocument After(ulong time) =>
        new() { ["level"] = "majority", ["afterClusterTime"] = Timestamp(time) };

    public Task<BsonDocument> RunAsync(string database, BsonDocument command, CancellationToken cancellation) =>
        Client.GetDatabase(database)
            .RunCommandAsync<BsonDocument>(command, Client.Settings.ReadPreference, cancellation);

    /// <summary>Runs a command that returns a cursor, and reads all its documents.</summary>
    public async Task<List<byte[]>> ReadAllAsync(string database, BsonDocument command, CancellationToken cancellation)
    {
        var documents = new List<byte[]>();
        await using var cursor = new RawCursor(this, database, command);
        while (await cursor.FetchAsync(cancellation))
        {
            while (cursor.Next(out var document))
                documents.Add(document.ToArray());
        }
        return documents;
    }

    /// <summary>The position after the server's last write, and whether that server is a primary.</summary>
    public async Task<(MongoPosition End, bool IsPrimary)> EndAsync(CancellationToken cancellation)
    {
        var hello = await RunAsync("admin", new("hello", 1), cancellation);
        var time = IsSharded ? hello["$clusterTime"]["clusterTime"]
            : hello.GetValue("lastWrite", null)?["opTime"]["ts"]
                ?? throw new IOException("the server is not a running member of a replica set");
        return (new((ulong)time.AsBsonTimestamp.Value + 1, "", Deployment),
            !IsSharded && hello["isWritablePrimary"].ToBoolean());
    }

    public IEnumerable<ServerDescription> SelectServers(
        ClusterDescription cluster, IEnumerable<ServerDescription> servers)
    {
        var eligible = servers.ToList();
        if (eligible.Find(server => server.EndPoint.Equals(_chosen)) is { } same)
            return [same];
        if (eligible.MinBy(server => server.AverageRoundTripTime) is not { } nearest)
            return [];

        // A replica set or an SRV record names servers that the connection string does not.
        _hosts.Check(ClientSettings.Url, nearest.EndPoint is DnsEndPoint named
            ? named.Host : ((IPEndPoint)nearest.EndPoint).Address.ToString());
        _chosen = nearest.EndPoint;
        return [nearest];
    }

    public void Dispose()
    {
        var cluster = Client.Cluster;
        Client.Dispose();
        ClusterRegistry.Instance.UnregisterAndDisposeCluster(cluster);
    }

    private async Task<string?> DeploymentAsync(CancellationToken cancellation)
    {
        try
        {
            return IsStandalone ? null : IsSharded
                ? (await RunAsync("config", new("find", "version"), cancellation))["cursor"]["firstBatch"].AsBsonArray
                    .FirstOrDefault()?.AsBsonDocument.GetValue("clusterId", null)?.ToString()
                : (await RunAsync("admin", new("replSetGetConfig", 1), cancellation))["config"]["settings"]
                    .AsBsonDocument.GetValue("replicaSetId", null)?.ToString();
        }
        catch (MongoCommandException e) when (MongoErrors.IsRefusal(e))
        {
            return null;
        }
    }
}
