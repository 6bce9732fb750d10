using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Mongo.Tls;
using Millrace.Credentials.Certificates;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo.Source;

/// <summary>Turns the connector's properties into the driver's settings. The connection string's options win.</summary>
internal static class ClientSettings
{
    public const string Url = "mongodb.connection.string";

    /// <summary>No wait of a pipeline is endless. This is the limit of a query in the other sources.</summary>
    private static readonly TimeSpan PipelineTimeout = TimeSpan.FromMinutes(10);

    /// <exception cref="ConfigException">The connection string is invalid, or asks for what is not supported.
    /// </exception>
    public static MongoUrl UrlOf(ConnectorConfig config)
    {
        MongoUrl url;
        try
        {
            url = new MongoUrl(config[SourceSettings.ConnectionString]);
        }
        catch (Exception e) when (e is MongoConfigurationException or ArgumentException or FormatException)
        {
            // The driver's message quotes the string.
            throw new ConfigException(Url, null, "must be a connection string: mongodb://host:27017/?replicaSet=rs0");
        }
        return url.AuthenticationMechanism?.ToUpperInvariant() is "MONGODB-AWS" or "MONGODB-OIDC" or "GSSAPI"
            ? throw new ConfigException(Url, null, "has an authMechanism that is not supported; use SCRAM or X.509")
            : url.LoadBalanced ? throw new ConfigException(Url, null, "has loadBalanced, which is not supported")
            : Has(config, "tlsCAFile") || Has(config, "tlsCertificateKeyFile") || Has(config, "proxyHost")
                ? throw new ConfigException(Url, null, "names a TLS file or a proxy, which is not supported; give "
                    + "files in mongodb.ssl.truststore and mongodb.ssl.keystore")
            : url;
    }

    /// <summary>The user and the database that holds it; null without a login.</summary>
    public static (string User, string Source)? LoginOf(ConnectorConfig config)
    {
        var url = UrlOf(config);
        return url.Username is { } named ? (named, url.AuthenticationSource ?? url.DatabaseName ?? "admin")
            : config[SourceSettings.User] is { Length: > 0 } user
                ? (user, url.AuthenticationSource ?? config[SourceSettings.Authsource]) : null;
    }

    public static MongoClientSettings Of(ConnectorConfig config)
    {
        var url = UrlOf(config);
        var settings = MongoClientSettings.FromUrl(url);
        settings.ApplicationName ??= $"millrace-{config.Name[..Math.Min(config.Name.Length, 24)]}";
        if (settings.Credential is null && LoginOf(config) is var (user, source))
            settings.Credential = MongoCredential.CreateCredential(source, user, config[SourceSettings.Password]);
        settings.ConnectTimeout = Time("connectTimeoutMS", settings.ConnectTimeout, SourceSettings.ConnectTimeoutMs);
        settings.SocketTimeout = Time("socketTimeoutMS", settings.SocketTimeout, SourceSettings.SocketTimeoutMs);
        if (settings.SocketTimeout == TimeSpan.Zero && JournalProperties.HasJournal(config.All))
            settings.SocketTimeout = PipelineTimeout;
        settings.HeartbeatInterval =
            Time("heartbeatFrequencyMS", settings.HeartbeatInterval, SourceSettings.HeartbeatFrequencyMs);
        settings.ServerSelectionTimeout =
            Time("serverSelectionTimeoutMS", settings.ServerSelectionTimeout, SourceSettings.ServerSelectionTimeoutMs);
        settings.UseTls |= config[SourceSettings.SslEnabled];
        settings.UseStores(
            new Truststore(config.Tls(SourceSettings.SslTruststore), config.Tls(SourceSettings.SslTruststorePassword)),
            new Keystore(config.Tls(SourceSettings.SslKeystore), config.Tls(SourceSettings.SslKeystorePassword)),
            config[SourceSettings.SslInvalidHostnameAllowed]);
        return settings;

        TimeSpan Time(string option, TimeSpan given, IntSetting property) =>
            Has(config, option) ? given : TimeSpan.FromMilliseconds(config[property]);
    }

    private static bool Has(ConnectorConfig config, string option) =>
        config[SourceSettings.ConnectionString].Contains(option + "=", StringComparison.OrdinalIgnoreCase);
}
