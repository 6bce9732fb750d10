using System.Globalization;
using Millrace.Connect.Sinks;
using StackExchange.Redis;

namespace Millrace.Connect.Redis;

/// <summary>A connection to a server or a cluster, and the names of the hashes that keep the sink's offsets.</summary>
internal sealed class RedisConnection(ConnectionMultiplexer client, RedisSettings settings) : IAsyncDisposable
{
    public const string OffsetsPrefix = "millrace:offsets:";
    private const int Slots = 16384;

    /// <summary>A hash tag for each slot of a cluster.</summary>
    private static int[]? _tags;

    private volatile bool _wasInterrupted;

    /// <summary>Whether a connection has broken. The driver connects again by itself.</summary>
    public bool WasInterrupted => _wasInterrupted;

    public RedisSettings Settings => settings;

    public IDatabase Database { get; } = client.GetDatabase();

    public IEnumerable<IServer> Primaries => client.GetServers().Where(server => !server.IsReplica);

    public IEnumerable<RedisKey> AllOffsetKeys => Enumerable.Range(0, settings.IsCluster ? Slots : 1).Select(OffsetKey);

    public static async Task<RedisConnection> OpenAsync(RedisSettings settings, CancellationToken cancellation)
    {
        ConnectionMultiplexer client;
        var options = settings.Options();
        try
        {
            client = await ConnectionMultiplexer.ConnectAsync(options);
        }
        catch (RedisConnectionException e) when (e.FailureType == ConnectionFailureType.AuthenticationFailure)
        {
            throw LoginFailed(e);
        }
        catch (RedisConnectionException e)
        {
            throw new SinkUnavailableException(
                $"cannot connect to Redis at {settings.Servers[0].Host}:{settings.Servers[0].Port}", e);
        }
        try
        {
            if (client.GetServers().Any(server => server.ServerType == ServerType.Cluster) != settings.IsCluster)
                throw new ConnectorException($"the Redis server is {(settings.IsCluster ? "not " : "")}a cluster",
                    $"set redis.cluster={(settings.IsCluster ? "false" : "true")}");
            if (options.User is not (null or "default") && await IsDefaultUserAsync(client).WaitAsync(cancellation))
                throw LoginFailed(null);
            var connection = new RedisConnection(client, settings);
            client.ConnectionFailed += (_, failure) =>
                connection._wasInterrupted |= failure.FailureType != ConnectionFailureType.UnableToConnect;
            return connection;
        }
        catch
        {
            await client.DisposeAsync();
            throw;
        }
    }

    /// <summary>Keys of one slot can be changed by one script. A single server has only slot 0.</summary>
    public int SlotOf(RedisKey key) => settings.IsCluster ? client.GetHashSlot(key) : 0;

    public RedisKey OffsetKey(int slot) => (settings.IsCluster ? $"{{{(_tags ??= FindTags())[slot]}}}" : "")
        + OffsetsPrefix + settings.Config.Name;

    public ValueTask DisposeAsync() => new(CloseAsync());

    private static ConnectorException LoginFailed(Exception? cause) => new(
        "the login to Redis or its TLS handshake failed",
        "check redis.username, redis.password and redis.cacert", cause);

    /// <summary>After a failed login the driver continues as the default user, if that needs no password.</summary>
    private static async Task<bool> IsDefaultUserAsync(ConnectionMultiplexer client)
    {
        try
        {
            return (string?)await client.GetDatabase().ExecuteAsync("ACL", "WHOAMI") == "default";
        }
        catch (RedisServerException)
        {
            return false;
        }
    }

    private async Task CloseAsync()
    {
        await client.CloseAsync(allowCommandsToComplete: false);
        await client.DisposeAsync();
    }

    private int[] FindTags()
    {
        var tags = new int[Slots];
        for (var (tag, missing) = (1, Slots); missing > 0; tag++)
        {
            var slot = client.GetHashSlot(tag.ToString(CultureInfo.InvariantCulture));
            if (tags[slot] == 0)
                (tags[slot], missing) = (tag, missing - 1);
        }
        return tags;
    }
}
