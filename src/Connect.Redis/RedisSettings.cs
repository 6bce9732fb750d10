using System.Globalization;
using System.Net;
using System.Net.Security;
using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Credentials.Certificates;
using Millrace.Schemas.Types;
using StackExchange.Redis;

namespace Millrace.Connect.Redis;

/// <summary>What a change does to its key.</summary>
internal enum RedisMode
{
    Invalidate,
    String,
    Hash,
    Json,

    /// <summary>Each record becomes an entry of its topic's stream.</summary>
    Stream,
}

/// <summary>The Redis sink's properties, parsed.</summary>
internal sealed class RedisSettings
{
    private const string TtlProperty = "redis.key.ttl";

    /// <exception cref="ConfigException">An address or the key template is invalid.</exception>
    public RedisSettings(ConnectorConfig config)
    {
        Config = config;
        IsCluster = config[RedisProperties.Cluster];
        Ttl = config[RedisProperties.KeyTtl] is var ttl and > 0 ? ttl : -1;
        AllowedLosses = config.AllowedLosses;
        Mode = config[RedisProperties.Type] switch
        {
            "DEL" => RedisMode.Invalidate,
            "HASH" or "HSET" => RedisMode.Hash,
            "JSON" or "JSONSET" => RedisMode.Json,
            "STREAM" or "XADD" => RedisMode.Stream,
            _ => RedisMode.String,
        };
        Keys = new(config[RedisProperties.Keyspace], config[RedisProperties.Separator],
            config[SinkProperties.Topics].Count == 1,
            appendsKey: Mode != RedisMode.Stream)
        {
            UsesRow = config[RedisProperties.RecordKeyIsUnique],
        };
        if (HasKeyIndex && IsCluster)
            throw new ConfigException(RedisProperties.Keyspace, config[RedisProperties.Keyspace],
                "may have only fields of the record's key in a cluster; create a view WITH (key = ...) of all of them");
        Uri = config[RedisProperties.Uri] is { Length: > 0 } uri ? RedisUri.Parse(RedisProperties.Uri, uri) : null;
        Uri[] servers = Uri is not null ? [Uri.Address]
            : [.. config[RedisProperties.Host].Select(host =>
                RedisUri.Parse(RedisProperties.Host, "redis://" + host).Address)];
        Servers = [.. servers.Select(at => (at.IdnHost, at.Port > 0 ? at.Port : config[RedisProperties.Port]))];
        if (servers.Length == 0)
            throw new ConfigException(RedisProperties.Host, null, "is required, unless redis.uri is given");
        Database = IsCluster ? 0 : Uri?.Database ?? config[RedisProperties.Database];
    }

    public ConnectorConfig Config { get; }

    public RedisMode Mode { get; }

    public KeyTemplate Keys { get; }

    /// <summary>Whether a row's key depends on its values, so that only the <see cref="KeyIndex"/> finds it.</summary>
    public bool HasKeyIndex => Keys.UsesRow && Mode != RedisMode.Stream;

    public bool IsCluster { get; }

    /// <summary>Seconds; -1 if keys do not expire.</summary>
    public int Ttl { get; }

    public Loss AllowedLosses { get; }

    /// <summary>Null without redis.uri.</summary>
    public RedisUri? Uri { get; }

    public int Database { get; }

    public IReadOnlyList<(string Host, int Port)> Servers { get; }

    /// <summary>The seconds until a record's key expires, which its header may give; -1 for never.</summary>
    /// <exception cref="SinkRecordException">The header is not a whole number.</exception>
    public int TtlOf(SinkRecord record)
    {
        for (var i = 0; i < record.Headers.Count; i++)
        {
            if (record.Headers[i] is not { Name: TtlProperty, Value.IsNull: false } header)
                continue;
            if (!int.TryParse(header.Value.Text, CultureInfo.InvariantCulture, out var seconds))
                throw new SinkRecordException($"the header {TtlProperty} is not a number of seconds", null, record);
            return seconds > 0 ? seconds : Ttl;
        }
        return Ttl;
    }

    public ConfigurationOptions Options()
    {
        var login = (Uri?.Address.UserInfo ?? "").Split(':', 2).Select(System.Uri.UnescapeDataString).ToArray();
        var usesTls = Config[RedisProperties.Tls] || Uri?.Address.Scheme is "rediss" or "valkeys";
        var options = new ConfigurationOptions
        {
            User = Given(RedisProperties.Username) ?? (login is [{ Length: > 0 } user, _] ? user : null),
            Password = Given(RedisProperties.Password) ?? (login[^1].Length > 0 ? login[^1] : null),
            Ssl = usesTls,
            SslClientAuthenticationOptions = Tls,
            DefaultDatabase = Database,
            ClientName = "millrace",
            AllowAdmin = true, // for INFO
            AbortOnConnectFail = true,
            ConnectRetry = 1,
            ConnectTimeout = 10_000,
            AsyncTimeout = Config[RedisProperties.Timeout] * 1000,
            BacklogPolicy = BacklogPolicy.FailFast,
            IncludeDetailInExceptions = false, // the details have keys
            TieBreaker = "",
            ConfigurationChannel = "",

            // A cluster names its other nodes itself.
            BeforeSocketConnect = (at, _, _) => Config.Context.Hosts.Check(
                "redis.host", at is IPEndPoint ip ? ip.Address.ToString() : ((DnsEndPoint)at).Host),
        };
        if (usesTls)
            Tls(Servers[0].Host); // The driver would report a file that cannot be used as an unreachable server.
        foreach (var (host, port) in Servers.Distinct())
            options.EndPoints.Add(host, port);
        return options;
    }

    private string? Given(StringSetting key) => Config[key] is { Length: > 0 } value ? value : null;

    private SslClientAuthenticationOptions Tls(string host)
    {
        var truststore =
            new Truststore(Config.Tls(RedisProperties.CaCert), Config.Tls(RedisProperties.SslTruststorePassword));
        var keystore = new Keystore(Config.Tls(RedisProperties.KeyCert), Config.Tls(RedisProperties.KeyPassword))
        {
            KeyLocation = Config.Tls(RedisProperties.KeyFile),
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
