using Millrace.Base.Config;
using Millrace.Connect.Config;
using static Millrace.Base.Config.ConfigRule;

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
    private static readonly SettingList All = new();

    public static readonly StringSetting Uri = new(All, "redis.uri", "",
        "redis://user:password@host:port/database, or rediss:// for TLS.");
    public static readonly ListSetting Host = new(All, "redis.host", "localhost",
        "Without redis.uri: the server, or nodes of a cluster, each as host or host:port.")
    { Aliases = ["redis.hosts"] };
    public static readonly IntSetting Port = new(All, "redis.port", 6379,
        "The port of hosts that have none.", Between(1, 65535));
    public static readonly IntSetting Database = new(All, "redis.database", 0,
        "The database's number, unless redis.uri has one. A cluster has only database 0.", AtLeast(0));
    public static readonly StringSetting Username = new(All, "redis.username", "", "The ACL user.");
    public static readonly PasswordSetting Password = new(All, "redis.password", "", "The password.");
    public static readonly BoolSetting Cluster = new(All, "redis.cluster", false, "Whether the server is a cluster.");
    public static readonly BoolSetting Tls = new(All, "redis.tls", false,
        "Connects with TLS.")
    { Aliases = ["redis.ssl.enabled"] };
    public static readonly PathSetting CaCert = new(All, "redis.cacert", "",
        "A file of the authorities to trust; the system's if empty.")
    { Aliases = ["redis.ssl.truststore.path"] };
    public static readonly PasswordSetting SslTruststorePassword = new(All, "redis.ssl.truststore.password", "",
        "The password of that file.");
    public static readonly PathSetting KeyCert = new(All, "redis.key.cert", "",
        "A file with the client's certificate.")
    { Aliases = ["redis.ssl.keystore.path"] };
    public static readonly PathSetting KeyFile = new(All, "redis.key.file", "",
        "A file with the client's private key, if it is separate.");
    public static readonly PasswordSetting KeyPassword = new(All, "redis.key.password", "",
        "The password of the client's key or keystore.")
    { Aliases = ["redis.ssl.keystore.password"] };
    public static readonly IntSetting Timeout = new(All, "redis.timeout", 60,
        "Seconds to wait for a response.", Between(1, 86_400));
    public static readonly StringSetting Type = new(All, "redis.type", "STREAM",
        "STRING, HASH or JSON keeps each row under its key; DEL deletes the key at each change; STREAM appends each "
        + "record.", Among("STRING", "HASH", "JSON", "DEL", "STREAM", "SET", "HSET", "JSONSET", "XADD"))
    { Instead = "is not supported; use STRING, HASH, JSON, DEL or STREAM" };
    public static readonly StringSetting Keyspace = new(All, "redis.keyspace", "${topic}",
        "The keys' prefix, or their whole template if it has ${key} or ${key.FIELD}. It may have ${topic}.")
    { Aliases = ["redis.key"] };
    public static readonly BoolSetting RecordKeyIsUnique = new(All, "record.key.is.unique", false,
        "Lets ${key.FIELD} name a field of the row that the record's key lacks. CREATE SINK sets it for a view.");
    public static readonly StringSetting Separator = new(All, "redis.separator", ":",
        "Follows the prefix, and separates the fields of a key.");
    public static readonly IntSetting KeyTtl = new(All, "redis.key.ttl", -1,
        "Seconds from a key's last change until it expires; -1 or 0 for never. A record's header of this name "
        + "overrides it.", AtLeast(-1));
    public static readonly IntSetting WaitReplicas = new(All, "redis.wait.replicas", 0,
        "Replicas that must acknowledge each write.", AtLeast(0));
    public static readonly IntSetting WaitTimeout = new(All, "redis.wait.timeout", 1000,
        "Milliseconds to wait for those replicas.", AtLeast(1));

    public static IEnumerable<ConfigDefinition> Of(RedisFlavor flavor) => flavor == RedisFlavor.Redis ? All
        : All.With(Database with { Default = "1" }, Type with { Default = "STRING" }, Keyspace with { Default = "" });

    public static Dictionary<string, string> Translate(IReadOnlyDictionary<string, string> given)
    {
        var properties = new Dictionary<string, string>(given);
        if (properties.Remove("redis.client.mode", out var mode))
            properties.TryAdd("redis.cluster", $"{mode.Trim().Equals("Cluster", StringComparison.OrdinalIgnoreCase)}");
        if (properties.Remove("redis.command", out var command))
            properties.TryAdd("redis.type", command);
        else if (properties.GetValueOrDefault(Type)?.Trim().ToUpperInvariant() == "SET")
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
