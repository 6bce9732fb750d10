using Millrace.Base.Config;
using Millrace.Base.Io;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.ObjectStores;

namespace Millrace.Connect.Objects.Layout;

/// <summary>Confluent's S3SinkConnector.</summary>
public sealed class S3Sink() : BucketSink(new S3Kind(), "s3.compression.type")
{
    private protected override bool MayLackConditions(ConnectorConfig config) =>
        config[S3Properties.StoreUrl].Length > 0;
}

/// <summary>Confluent's AzureBlobStorageSinkConnector.</summary>
public sealed class AzureBlobSink() : BucketSink(new AzureKind(), "az.compression.type");

/// <summary>Confluent's GcsSinkConnector.</summary>
public sealed class GcsSink() : BucketSink(new GcsKind(), "gcs.compression.type");

/// <summary>A sink for a cloud's storage service.</summary>
public abstract class BucketSink(StoreKind kind, string compression) : ObjectSink(compression)
{
    private protected override IEnumerable<ConfigDefinition> StoreProperties => kind.Properties;

    public override IEnumerable<string> Hosts(ConnectorConfig config) =>
        kind.Hosts(config, config.Given.Keys, new SinkStoreContext(config.Context));

    private protected override void CheckStore(ConnectorConfig config) =>
        kind.Check(config, new SinkStoreContext(config.Context));

    private protected override Task<IObjectStore> OpenStoreAsync(
        ConnectorConfig config, CancellationToken cancellation) =>
        kind.OpenAsync(config, config.Given.Keys, new SinkStoreContext(config.Context), cancellation);
}

/// <summary>The same objects as files below a directory.</summary>
public sealed class FileSink() : ObjectSink("file.compression.type")
{
    private static readonly SettingList Own = new();

    private static readonly PathSetting StoreUrl = new(Own, "store.url", "",
        $"The directory, which {AllowedDirectories.Setting} must allow.",
        new ConfigRule("must be an absolute path or a file:/// URL", text => !text.Any(char.IsControl)
            && (text is "" || Path.IsPathFullyQualified(text)
                || text.StartsWith("file:///", StringComparison.Ordinal))))
    { Required = true };

    private protected override IEnumerable<ConfigDefinition> StoreProperties => Own;

    public override IEnumerable<string> Hosts(ConnectorConfig config) => [];

    private protected override void CheckStore(ConnectorConfig config)
    {
        if (RootOf(config).Contains('\0'))
            throw new ConfigException(StoreUrl, null, "must not contain %00");
    }

    private protected override Task<IObjectStore> OpenStoreAsync(
        ConnectorConfig config, CancellationToken cancellation)
    {
        var root = Path.GetFullPath(RootOf(config));
        return Task.FromResult<IObjectStore>(new FileStore(
            root, new SinkStoreContext(config.Context), key => CheckKey(root, key, config.Context.Directories)));
    }

    private static void CheckKey(string root, string key, AllowedDirectories allowed)
    {
        var path = Path.Join(root, key);
        if (key.Split('/').Contains("..") || !allowed.Contains(path))
            throw new ConnectorException($"{path} is not in a directory that connectors may write to",
                $"check store.url and symbolic links; an operator can add a directory to {AllowedDirectories.Setting}");
    }

    private static string RootOf(ConnectorConfig config) => Path.IsPathFullyQualified(config[StoreUrl])
        ? config[StoreUrl]
        : LocalPaths.OfUrl(Uri.UnescapeDataString(config[StoreUrl]["file://".Length..]));
}
