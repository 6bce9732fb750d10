using System.Buffers.Text;
using Millrace.Connect.Config;
using Millrace.Connect.Gcp;
using Millrace.Connect.Objects.Stores;
using Millrace.Connect.S3;
using Millrace.Protocol.Config;

namespace Millrace.Connect.Objects.Layout;

/// <summary>Confluent's S3SinkConnector.</summary>
public sealed class S3Sink() : ObjectSink("s3.compression.type")
{
    private const string Provider = "s3.credentials.provider.class";
    private const string Sdk1 = "com.amazonaws.auth.";
    private const string Sdk2 = "software.amazon.awssdk.auth.credentials.";
    private const string FromEnvironment = "EnvironmentVariableCredentialsProvider";

    private protected override IEnumerable<ConfigDefinition> StoreProperties =>
    [
        .. S3Settings.Properties.Select(p => p.Name == "s3.bucket.name" ? p with { Required = true } : p),
        new("s3.ssea.name", ConfigType.String, "", "Server-side encryption; empty for the bucket's default.",
            ConfigRule.Among("", "AES256", "aws:kms")),
        new("s3.sse.kms.key.id", ConfigType.String, "", "The KMS key of aws:kms."),
        new("s3.acl.canned", ConfigType.String, "", "The canned ACL of the objects.",
            ConfigRule.Among("", "private", "public-read", "public-read-write", "authenticated-read", "aws-exec-read",
                "log-delivery-write", "bucket-owner-read", "bucket-owner-full-control")),
        new(Provider, ConfigType.String, Sdk1 + "DefaultAWSCredentialsProviderChain",
            "Where the credentials come from without aws.access.key.id: the default chain, or only the environment.",
            ConfigRule.Among(Sdk1 + "DefaultAWSCredentialsProviderChain", Sdk2 + "DefaultCredentialsProvider",
                Sdk1 + FromEnvironment, Sdk2 + FromEnvironment)),
    ];

    public override IEnumerable<string> Hosts(ConnectorConfig config) => [S3Settings.Of(config).Host];

    /// <exception cref="ConnectorException">The credentials must come from the environment, which has none.</exception>
    internal static S3Settings SettingsOf(ConnectorConfig config, Func<string, string?> environment)
    {
        var settings = S3Settings.Of(config);
        if (settings.AccessKey.Length > 0
            || !config.String(Provider).EndsWith(FromEnvironment, StringComparison.Ordinal))
            return settings;
        var token = environment("AWS_SESSION_TOKEN") ?? "";
        return (environment("AWS_ACCESS_KEY_ID"), environment("AWS_SECRET_ACCESS_KEY"))
            is ({ Length: > 0 } id, { Length: > 0 } secret)
            ? settings with { AccessKey = id, SecretKey = secret, SessionToken = token }
            : throw new ConnectorException($"{Provider} names the environment, which has no access key",
                "start the worker with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or remove the property");
    }

    private protected override void CheckStore(ConnectorConfig config)
    {
        _ = S3Settings.Of(config);
        if (config.String("s3.sse.kms.key.id").Length > 0 && config.String("s3.ssea.name") != "aws:kms")
            throw new ConfigException("s3.sse.kms.key.id", null, "needs s3.ssea.name=aws:kms");
    }

    private protected override Task<IObjectStore> OpenStoreAsync(
        ConnectorConfig config, CancellationToken cancellation) =>
        Task.FromResult<IObjectStore>(new S3Store(SettingsOf(config, Environment.GetEnvironmentVariable) with
        {
            Encryption = config.String("s3.ssea.name"),
            KmsKey = config.String("s3.sse.kms.key.id"),
            Acl = config.String("s3.acl.canned"),
            FindsRegion = !config.Given.ContainsKey("s3.region"),
        }, config.Context.Http));
}

/// <summary>Confluent's AzureBlobStorageSinkConnector.</summary>
public sealed class AzureBlobSink() : ObjectSink("az.compression.type")
{
    private static readonly ConfigRule Name = new("must have only letters, digits and hyphens",
        text => text.All(c => char.IsAsciiLetterOrDigit(c) || c == '-'));

    private protected override IEnumerable<ConfigDefinition> StoreProperties =>
    [
        new("azblob.account.name", ConfigType.String, "", "The storage account.", Name) { Required = true },
        new("azblob.account.key", ConfigType.Password, "", "The account's key."),
        new("azblob.sas.token", ConfigType.Password, "", "A shared access signature, in place of the key."),
        new("azblob.container.name", ConfigType.String, "default", "The container.", Name),
        new("store.url", ConfigType.String, "", "The account's URL; empty for Azure's public cloud.", Url),
    ];

    public override IEnumerable<string> Hosts(ConnectorConfig config) => [ContainerOf(config).IdnHost];

    private protected override void CheckStore(ConnectorConfig config)
    {
        var key = config.String("azblob.account.key");
        if (key.Length > 0 == config.String("azblob.sas.token").Length > 0)
            throw new ConfigException("azblob.account.key", null, "give either it or azblob.sas.token");
        if (!Base64.IsValid(key))
            throw new ConfigException("azblob.account.key", null, "must be Base64, as the Azure portal shows it");
    }

    private protected override Task<IObjectStore> OpenStoreAsync(
        ConnectorConfig config, CancellationToken cancellation) =>
        Task.FromResult<IObjectStore>(new AzureStore(ContainerOf(config), config.String("azblob.account.name"),
            config.String("azblob.account.key"), config.String("azblob.sas.token"), config.Context.Http));

    private static Uri ContainerOf(ConnectorConfig config) => new((config.String("store.url") is { Length: > 0 } url
        ? url.TrimEnd('/') : $"https://{config.String("azblob.account.name")}.blob.core.windows.net")
        + $"/{config.String("azblob.container.name")}");
}

/// <summary>Confluent's GcsSinkConnector.</summary>
public sealed class GcsSink() : ObjectSink("gcs.compression.type")
{
    private const string Json = "gcs.credentials.json";
    private const string KeyFile = "gcs.credentials.path";

    private protected override IEnumerable<ConfigDefinition> StoreProperties =>
    [
        new("gcs.bucket.name", ConfigType.String, "", "The bucket.", new ConfigRule(
            "must be a bucket's name: letters, digits, dots, underscores and hyphens",
            text => text.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_'))) { Required = true },
        new(Json, ConfigType.Password, "", "A service account's key; without one, Application Default Credentials."),
        new(KeyFile, ConfigType.String, "", "The file of that key."),
        new("store.url", ConfigType.String, "", "The URL of the service; empty for Google's.", Url),
    ];

    public override IEnumerable<string> Hosts(ConnectorConfig config) =>
        config.String("store.url") is { Length: > 0 } url
        ? [new Uri(url).IdnHost] : ["storage.googleapis.com", "oauth2.googleapis.com"];

    private protected override void CheckStore(ConnectorConfig config)
    {
        if (config.String(Json).Length > 0 && config.String(KeyFile).Length > 0)
            throw new ConfigException(KeyFile, null, $"excludes {Json}; give only one of them");
        if (config.String("store.url").Length > 0 && config.String(Json).Length == 0)
            throw new ConfigException("store.url", null,
                $"needs {Json}: the server's own credentials go only to Google");
    }

    private protected override async Task<IObjectStore> OpenStoreAsync(
        ConnectorConfig config, CancellationToken cancellation) =>
        await GcsStore.OpenAsync(config.String("gcs.bucket.name"), config.String("store.url"),
            await KeyAsync(config, cancellation), config.Context.Http, cancellation);

    private static async Task<GoogleKey?> KeyAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        var (path, json) = (config.String(KeyFile), config.String(Json));
        try
        {
            if (path.Length > 0)
                return await GoogleKey.ReadAsync(path, cancellation);
            return json.Length > 0 ? GoogleKey.Parse(json) : null;
        }
        catch (IOException)
        {
            throw new ConnectorException($"{path} is not a key file", $"check {KeyFile}");
        }
        catch (FormatException wrong)
        {
            throw new ConnectorException(wrong.Message, GcsStore.KeyRemedy);
        }
    }
}

/// <summary>The same objects as files below a directory.</summary>
public sealed class FileSink() : ObjectSink("file.compression.type")
{
    private protected override IEnumerable<ConfigDefinition> StoreProperties =>
    [
        new("store.url", ConfigType.String, "", $"The directory, which {AllowedDirectories.Setting} must allow.",
            new ConfigRule("must be an absolute path or a file:/// URL", text => !text.Any(char.IsControl)
                && (text is "" or ['/', ..] || text.StartsWith("file:///", StringComparison.Ordinal))))
        {
            Required = true,
        },
    ];

    public override IEnumerable<string> Hosts(ConnectorConfig config) => [];

    private protected override void CheckStore(ConnectorConfig config)
    {
        if (RootOf(config).Contains('\0'))
            throw new ConfigException("store.url", null, "must not contain %00");
    }

    private protected override Task<IObjectStore> OpenStoreAsync(
        ConnectorConfig config, CancellationToken cancellation) =>
        Task.FromResult<IObjectStore>(new FileStore(Path.GetFullPath(RootOf(config)), config.Context.Directories));

    private static string RootOf(ConnectorConfig config) => config.String("store.url") is ['/', ..] path ? path
        : Uri.UnescapeDataString(config.String("store.url")["file://".Length..]);
}
