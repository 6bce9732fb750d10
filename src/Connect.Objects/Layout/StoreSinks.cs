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
    private const string Sdk1 = "com.amazonaws.auth.";
    private const string Sdk2 = "software.amazon.awssdk.auth.credentials.";
    private const string FromEnvironment = "EnvironmentVariableCredentialsProvider";

    private static readonly SettingList Own = new();

    private static readonly StringSetting SseaName = new(Own, "s3.ssea.name", "",
        "Server-side encryption; empty for the bucket's default.", ConfigRule.Among("", "AES256", "aws:kms"));
    private static readonly StringSetting SseKmsKeyId = new(Own, "s3.sse.kms.key.id", "", "The KMS key of aws:kms.");
    private static readonly StringSetting AclCanned = new(Own, "s3.acl.canned", "", "The canned ACL of the objects.",
        ConfigRule.Among("", "private", "public-read", "public-read-write", "authenticated-read", "aws-exec-read",
            "log-delivery-write", "bucket-owner-read", "bucket-owner-full-control"));
    private static readonly StringSetting Provider = new(Own, "s3.credentials.provider.class",
        Sdk1 + "DefaultAWSCredentialsProviderChain",
        "Where the credentials come from without aws.access.key.id: the default chain, or only the environment.",
        ConfigRule.Among(Sdk1 + "DefaultAWSCredentialsProviderChain", Sdk2 + "DefaultCredentialsProvider",
            Sdk1 + FromEnvironment, Sdk2 + FromEnvironment));

    private protected override IEnumerable<ConfigDefinition> StoreProperties =>
        [.. S3Properties.All.With(S3Properties.BucketName with { Required = true }), .. Own];

    public override IEnumerable<string> Hosts(ConnectorConfig config) => [S3Settings.Of(config).Host];

    /// <exception cref="ConnectorException">The credentials must come from the environment, which has none.</exception>
    internal static S3Settings SettingsOf(ConnectorConfig config, Func<string, string?> environment)
    {
        var settings = S3Settings.Of(config);
        if (settings.AccessKey.Length > 0
            || !config[Provider].EndsWith(FromEnvironment, StringComparison.Ordinal))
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
        if (config[SseKmsKeyId].Length > 0 && config[SseaName] != "aws:kms")
            throw new ConfigException(SseKmsKeyId, null, "needs s3.ssea.name=aws:kms");
    }

    private protected override Task<IObjectStore> OpenStoreAsync(
        ConnectorConfig config, CancellationToken cancellation) =>
        Task.FromResult<IObjectStore>(new S3Store(SettingsOf(config, Environment.GetEnvironmentVariable) with
        {
            Encryption = config[SseaName],
            KmsKey = config[SseKmsKeyId],
            Acl = config[AclCanned],
            FindsRegion = !config.Given.ContainsKey(S3Properties.RegionName),
        }, config.Context.Http));
}

/// <summary>Confluent's AzureBlobStorageSinkConnector.</summary>
public sealed class AzureBlobSink() : ObjectSink("az.compression.type")
{
    private static readonly ConfigRule Name = new("must have only letters, digits and hyphens",
        text => text.All(c => char.IsAsciiLetterOrDigit(c) || c == '-'));

    private static readonly SettingList Own = new();

    private static readonly StringSetting AccountName = new(Own, "azblob.account.name", "",
        "The storage account.", Name)
    { Required = true };
    private static readonly PasswordSetting AccountKey = new(Own, "azblob.account.key", "", "The account's key.");
    private static readonly PasswordSetting SasToken = new(Own, "azblob.sas.token", "",
        "A shared access signature, in place of the key.");
    private static readonly StringSetting ContainerName = new(Own, "azblob.container.name", "default",
        "The container.", Name);
    private static readonly StringSetting StoreUrl = new(Own, "store.url", "",
        "The account's URL; empty for Azure's public cloud.", Url);

    private protected override IEnumerable<ConfigDefinition> StoreProperties => Own;

    public override IEnumerable<string> Hosts(ConnectorConfig config) => [ContainerOf(config).IdnHost];

    private protected override void CheckStore(ConnectorConfig config)
    {
        var key = config[AccountKey];
        if (key.Length > 0 == config[SasToken].Length > 0)
            throw new ConfigException(AccountKey, null, "give either it or azblob.sas.token");
        if (!Base64.IsValid(key))
            throw new ConfigException(AccountKey, null, "must be Base64, as the Azure portal shows it");
    }

    private protected override Task<IObjectStore> OpenStoreAsync(
        ConnectorConfig config, CancellationToken cancellation) =>
        Task.FromResult<IObjectStore>(new AzureStore(ContainerOf(config), config[AccountName],
            config[AccountKey], config[SasToken], config.Context.Http));

    private static Uri ContainerOf(ConnectorConfig config) => new((config[StoreUrl] is { Length: > 0 } url
        ? url.TrimEnd('/') : $"https://{config[AccountName]}.blob.core.windows.net")
        + $"/{config[ContainerName]}");
}

/// <summary>Confluent's GcsSinkConnector.</summary>
public sealed class GcsSink() : ObjectSink("gcs.compression.type")
{
    private static readonly SettingList Own = new();

    private static readonly StringSetting BucketName = new(Own, "gcs.bucket.name", "", "The bucket.",
        new ConfigRule(
            "must be a bucket's name: letters, digits, dots, underscores and hyphens",
            text => text.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_')))
    { Required = true };
    private static readonly PasswordSetting Json = new(Own, "gcs.credentials.json", "",
        "A service account's key; without one, Application Default Credentials.");
    private static readonly StringSetting KeyFile = new(Own, "gcs.credentials.path", "", "The file of that key.");
    private static readonly StringSetting StoreUrl = new(Own, "store.url", "",
        "The URL of the service; empty for Google's.", Url);

    private protected override IEnumerable<ConfigDefinition> StoreProperties => Own;

    public override IEnumerable<string> Hosts(ConnectorConfig config) =>
        config[StoreUrl] is { Length: > 0 } url
        ? [new Uri(url).IdnHost] : ["storage.googleapis.com", "oauth2.googleapis.com"];

    private protected override void CheckStore(ConnectorConfig config)
    {
        if (config[Json].Length > 0 && config[KeyFile].Length > 0)
            throw new ConfigException(KeyFile, null, $"excludes {Json}; give only one of them");
        if (config[StoreUrl].Length > 0 && config[Json].Length == 0)
            throw new ConfigException(StoreUrl, null,
                $"needs {Json}: the server's own credentials go only to Google");
    }

    private protected override async Task<IObjectStore> OpenStoreAsync(
        ConnectorConfig config, CancellationToken cancellation) =>
        await GcsStore.OpenAsync(config[BucketName], config[StoreUrl],
            await KeyAsync(config, cancellation), config.Context.Http, cancellation);

    private static async Task<GoogleKey?> KeyAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        var (path, json) = (config[KeyFile], config[Json]);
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
    private static readonly SettingList Own = new();

    private static readonly StringSetting StoreUrl = new(Own, "store.url", "",
        $"The directory, which {AllowedDirectories.Setting} must allow.",
        new ConfigRule("must be an absolute path or a file:/// URL", text => !text.Any(char.IsControl)
            && (text is "" or ['/', ..] || text.StartsWith("file:///", StringComparison.Ordinal))))
    { Required = true };

    private protected override IEnumerable<ConfigDefinition> StoreProperties => Own;

    public override IEnumerable<string> Hosts(ConnectorConfig config) => [];

    private protected override void CheckStore(ConnectorConfig config)
    {
        if (RootOf(config).Contains('\0'))
            throw new ConfigException(StoreUrl, null, "must not contain %00");
    }

    private protected override Task<IObjectStore> OpenStoreAsync(
        ConnectorConfig config, CancellationToken cancellation) =>
        Task.FromResult<IObjectStore>(new FileStore(Path.GetFullPath(RootOf(config)), config.Context.Directories));

    private static string RootOf(ConnectorConfig config) => config[StoreUrl] is ['/', ..] path ? path
        : Uri.UnescapeDataString(config[StoreUrl]["file://".Length..]);
}
