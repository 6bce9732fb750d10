using Millrace.Connect.Config;
using Millrace.Protocol.Config;
using static Millrace.Protocol.Config.ConfigRule;

namespace Millrace.Connect.Redis;

/// <summary>Whose connector a configuration is written for. The defaults differ.</summary>
public enum RedisFlavor
{
    Redis,

    /// <summary>The connector that Confluent distributes: strings in database 1, under the record's own key.</summary>
    Confluent,
}

/// <summary>The properties of the Redis sink.</summary>
internal static class RedisProperties
{
    public static IEnumerable<ConfigDefinition> Of(RedisFlavor flavor) =>
    [
        new("redis.uri", ConfigType.String, "", "redis://user:password@host:port/database, or rediss:// for TLS."),
        new("redis.host", ConfigType.List, "localhost", "Without redis.uri: the server, or nodes of a cluster, each "
            + "as host or host:port.") { Aliases = ["redis.hosts"] },
        new("redis.port", ConfigType.Int, "6379", "The port of hosts that have none.", Between(1, 65535)),
        new("redis.database", ConfigType.Int, flavor == RedisFlavor.Redis ? "0" : "1",
            "The database's number, unless redis.uri has one. A cluster has only database 0.", AtLeast(0)),
        new("redis.username", ConfigType.String, "", "The ACL user."),
        new("redis.password", ConfigType.Password, "", "The password."),
        new("redis.cluster", ConfigType.Boolean, "false", "Whether the server is a cluster."),
        new("redis.tls", ConfigType.Boolean, "false", "Connects with TLS.") { Aliases = ["redis.ssl.enabled"] },
        new("redis.cacert", ConfigType.String, "", "A file of the authorities to trust; the system's if empty.")
        { Aliases = ["redis.ssl.truststore.path"] },
        new("redis.ssl.truststore.password", ConfigType.Password, "", "The password of that file."),
        new("redis.key.cert", ConfigType.String, "", "A file with the client's certificate.")
        { Aliases = ["redis.ssl.keystore.path"] },
        new("redis.key.file", ConfigType.String, "", "A file with the client's private key, if it is separate."),
        new("redis.key.password", ConfigType.Password, "", "The password of the client's key or keystore.")
        { Aliases = ["redis.ssl.keystore.password"] },
        new("redis.timeout", ConfigType.Int, "60", "Seconds to wait for a response.", Between(1, 86_400)),
        new("redis.type", ConfigType.String, flavor == RedisFlavor.Redis ? "STREAM" : "STRING",
            "STRING, HASH or JSON keeps each row under its key; DEL deletes the key at each change; STREAM appends "
            + "each record.", Among("STRING", "HASH", "JSON", "DEL", "STREAM", "SET", "HSET", "JSONSET", "XADD"))
        {
            Instead = "is not supported; use STRING, HASH, JSON, DEL or STREAM",
        },
        new("redis.keyspace", ConfigType.String, flavor == RedisFlavor.Redis ? "${topic}" : "", "The keys' prefix, or "
            + "their whole template if it has ${key} or ${key.FIELD}. It may have ${topic}.")
        { Aliases = ["redis.key"] },
        new("redis.separator", ConfigType.String, ":", "Follows the prefix, and separates the fields of a key."),
        new("redis.key.ttl", ConfigType.Int, "-1", "Seconds from a key's last change until it expires; -1 or 0 for "
            + "never. A record's header of this name overrides it.", AtLeast(-1)),
        new("redis.wait.replicas", ConfigType.Int, "0", "Replicas that must acknowledge each write.", AtLeast(0)),
        new("redis.wait.timeout", ConfigType.Int, "1000", "Milliseconds to wait for those replicas.", AtLeast(1)),
    ];

    public static Dictionary<string, string> Translate(IReadOnlyDictionary<string, string> given)
    {
        var properties = new Dictionary<string, string>(given);
        if (properties.Remove("redis.client.mode", out var mode))
            properties.TryAdd("redis.cluster", $"{mode.Trim().Equals("Cluster", StringComparison.OrdinalIgnoreCase)}");
        if (properties.Remove("redis.command", out var command))
            properties.TryAdd("redis.type", command);
        else if (properties.GetValueOrDefault("redis.type")?.Trim().ToUpperInvariant() == "SET")
            properties["redis.type"] = "SET (a collection)"; // SET is a string only as the name of a command
        return properties;
    }

    public static OriginalProperties Original { get; } = OriginalProperties.None
        .Harmless("each task has one connection", "redis.pool", "redis.request.queue.size")
        .Harmless("writes and offsets are always atomic", "redis.multiexec")
        .Harmless("text is always UTF-8", "redis.charset=UTF-8")
        .Harmless("the server's certificate is always checked; see redis.cacert", "redis.insecure=false")
        .Harmless("errors.retry.* decides about retries",
            "redis.auto.reconnect.enabled", "redis.connection.attempts", "redis.connection.retry.delay.ms")
        .Harmless("redis.timeout applies", "redis.operation.timeout.ms", "redis.socket.connect.timeout.ms")
        .Harmless("it is for the Java client",
            "redis.socket.keep.alive.enabled", "redis.socket.tcp.no.delay.enabled", "redis.ssl.provider");
}
