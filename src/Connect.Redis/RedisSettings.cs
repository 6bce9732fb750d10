using System.Net;
using System.Net.Security;
using Millrace.Connect.Config;
using Millrace.Protocol.Io.Certificates;
using StackExchange.Redis;

namespace Millrace.Connect.Redis;

/// <summary>What a change does to its key.</summary>
internal enum RedisMode
{
    Invalidate,
    String,
    Hash,
}

/// <summary>The Redis sink's properties, parsed.</summary>
internal sealed class RedisSettings
{
    private readonly Uri? _uri;

    /// <exception cref="ConfigException">An address or the key template is invalid.</exception>
    public RedisSettings(ConnectorConfig config)
    {
        (Config, IsCluster, Ttl) = (config, config.Bool("redis.cluster"), config.Int("redis.key.ttl"));
        Mode = config.String("redis.type") switch
        {
            "DEL" => RedisMode.Invalidate,
            "HASH" or "HSET" => RedisMode.Hash,
            _ => RedisMode.String,
        };
        Keys = new(config.String("redis.keyspace"), config.String("redis.separator"), config.List("topics").Count == 1);
        _uri = config.String("redis.uri") is { Length: > 0 } uri ? Parse("redis.uri", uri) : null;
        Uri[] servers = _uri is not null ? [_uri]
            : [.. config.List("redis.host").Select(host => Parse("redis.host", "redis://" + host))];
        Servers = [.. servers.Select(at => (at.IdnHost, at.Port > 0 ? at.Port : config.Int("redis.port")))];
        if (servers.Length == 0)
            throw new ConfigException("redis.host", null, "is required, unless redis.uri is given");
        Database = IsCluster ? 0 : _uri?.AbsolutePath.Trim('/') is { Length: > 0 } path
            ? int.TryParse(path, out var number) && number >= 0 ? number
                : throw new ConfigException("redis.uri", null, "must end with the number of a database, or with none")
            : config.Int("redis.database");
    }

    public ConnectorConfig Config { get; }

    public RedisMode Mode { get; }

    public KeyTemplate Keys { get; }

    public bool IsCluster { get; }

    /// <summary>Seconds; -1 if keys do not expire.</summary>
    public int Ttl { get; }

    public int Database { get; }

    public IReadOnlyList<(string Host, int Port)> Servers { get; }

    public ConfigurationOptions Options()
    {
        var login = (_uri?.UserInfo ?? "").Split(':', 2).Select(Uri.UnescapeDataString).ToArray();
        var usesTls = Config.Bool("redis.tls") || _uri?.Scheme is "rediss" or "valkeys";
        var options = new ConfigurationOptions
        {
            User = Given("redis.username") ?? (login is [{ Length: > 0 } user, _] ? user : null),
            Password = Given("redis.password") ?? (login[^1].Length > 0 ? login[^1] : null),
            Ssl = usesTls,
            SslClientAuthenticationOptions = Tls,
            DefaultDatabase = Database,
            ClientName = "millrace",
            AllowAdmin = true, // for INFO
            AbortOnConnectFail = true,
            ConnectRetry = 1,
            ConnectTimeout = 10_000,
            AsyncTimeout = Config.Int("redis.timeout") * 1000,
            BacklogPolicy = BacklogPolicy.FailFast,
            IncludeDetailInExceptions = false, // the details have keys
            TieBreaker = "",
            ConfigurationChannel = "",

            // A cluster names its other nodes itself.
            BeforeSocketConnect = (at, _, _) => AllowedHosts.Current.Check(
                "redis.host", at is IPEndPoint ip ? ip.Address.ToString() : ((DnsEndPoint)at).Host),
        };
        if (usesTls)
            Tls(Servers[0].Host); // The driver would report a file that cannot be used as an unreachable server.
        foreach (var (host, port) in Servers.Distinct())
            options.EndPoints.Add(host, port);
        return options;
    }

    private static Uri Parse(string key, string text) => Uri.TryCreate(text, UriKind.Absolute, out var uri)
        && uri is { Scheme: "redis" or "rediss" or "valkey" or "valkeys", Host.Length: > 0, Query: "", Fragment: "" }
            ? uri : throw new ConfigException(key, null, key == "redis.host" ? "must list host or host:port"
                : "must be redis://host:port/database or rediss://..., without parameters");

    private string? Given(string key) => Config.String(key) is { Length: > 0 } value ? value : null;

    private SslClientAuthenticationOptions Tls(string host)
    {
        var truststore = new Truststore(Config.Tls("redis.cacert"), Config.Tls("redis.ssl.truststore.password"));
        var keystore = new Keystore(Config.Tls("redis.key.cert"), Config.Tls("redis.key.password"))
        {
            KeyLocation = Config.Tls("redis.key.file"),
        };
        try
        {
            return new SslClientAuthenticationOptions
            {
                TargetHost = host,
                CertificateChainPolicy = truststore.Policy(),
                ClientCertificateContext = keystore.Context(),
            };
        }
        catch (CertificateException wrong)
        {
            throw new ConnectorException(wrong);
        }
    }
}
