using Amazon.S3.Model;
using Azure.Storage;
using Azure.Storage.Blobs;
using Millrace.Shared;

namespace Millrace.Integration.Sinks.Objects;

/// <summary>A store that a test owns, with the properties by which a sink reaches it.</summary>
internal abstract class ObjectServer : IAsyncDisposable
{
    public DirectoryInfo Scratch { get; } = Directory.CreateTempSubdirectory("objects-");

    public abstract Dictionary<string, string> Properties { get; }

    protected static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public static async Task<ObjectServer> StartAsync(string kind)
    {
        if (kind == "s3")
            return new MinioServer(await PrivateMinio.StartAsync());
        ObjectServer server = kind == "azure" ? new AzuriteServer() : kind == "gcs" ? new FakeGcs() : new LocalFiles();
        await server.BootAsync();
        return server;
    }

    /// <summary>Reads the objects below a prefix by the store's own client, in the order of their keys.</summary>
    public abstract IAsyncEnumerable<(string Key, byte[] Content)> ReadAsync(string prefix);

    /// <summary>Creates an object that takes conditional writes, by the store's own client.</summary>
    public abstract Task WriteAsync(string key, string content);

    /// <summary>Copies the objects below a prefix to files with the same endings, and returns their paths.</summary>
    public async Task<List<string>> DownloadAsync(string prefix)
    {
        var (folder, paths) = (Scratch.CreateSubdirectory($"copy-{Guid.NewGuid():N}").FullName, new List<string>());
        await foreach (var (key, content) in ReadAsync(prefix))
        {
            paths.Add(Path.Combine(folder, $"{paths.Count:D6}-{key.Split('+')[^1]}"));
            await File.WriteAllBytesAsync(paths[^1], content, Cancellation);
        }
        return paths;
    }

    public virtual Task BootAsync() => Task.CompletedTask;

    public virtual Task KillAsync() => Task.CompletedTask;

    public virtual async ValueTask DisposeAsync()
    {
        await KillAsync();
        Scratch.Delete(recursive: true);
    }
}

/// <summary>A directory. It has no process that could be killed.</summary>
internal sealed class LocalFiles : ObjectServer
{
    public string Root => Scratch.CreateSubdirectory("lake").FullName;

    public override Dictionary<string, string> Properties =>
        new() { ["connector.class"] = "io.millrace.connect.file.FileSinkConnector", ["store.url"] = $"file://{Root}" };

    public override IAsyncEnumerable<(string Key, byte[] Content)> ReadAsync(string prefix) =>
        (Directory.Exists(Path.Join(Root, prefix))
            ? Directory.GetFiles(Path.Join(Root, prefix), "*", SearchOption.AllDirectories) : [])
        .Where(path => !Path.GetFileName(path).StartsWith('.')).Order(StringComparer.Ordinal)
        .Select(path => (Path.GetRelativePath(Root, path), File.ReadAllBytes(path))).ToAsyncEnumerable();

    /// <summary>Such an object is a directory with its version's content, and an empty file that names it.</summary>
    public override async Task WriteAsync(string key, string content)
    {
        var version = Path.Join(Directory.CreateDirectory(Path.Join(Root, key)).FullName, $"{Guid.NewGuid():N}");
        await File.WriteAllTextAsync(version, content, Cancellation);
        await File.WriteAllTextAsync(version + ".head", "", Cancellation);
    }
}

internal sealed class MinioServer(PrivateMinio minio) : ObjectServer
{
    public PrivateMinio Minio => minio;

    public override Dictionary<string, string> Properties =>
        new(minio.Properties) { ["connector.class"] = "io.confluent.connect.s3.S3SinkConnector" };

    public override async IAsyncEnumerable<(string Key, byte[] Content)> ReadAsync(string prefix)
    {
        var request = new ListObjectsV2Request { BucketName = PrivateMinio.Bucket, Prefix = prefix };
        await foreach (var listed in minio.Client.Paginators.ListObjectsV2(request).S3Objects)
        {
            using var response = await minio.Client.GetObjectAsync(PrivateMinio.Bucket, listed.Key, Cancellation);
            yield return (listed.Key,
                (await BinaryData.FromStreamAsync(response.ResponseStream, Cancellation)).ToArray());
        }
    }

    public override Task WriteAsync(string key, string content) => minio.Client.PutObjectAsync(
        new PutObjectRequest { BucketName = PrivateMinio.Bucket, Key = key, ContentBody = content }, Cancellation);

    public override Task BootAsync() => minio.BootAsync();

    public override Task KillAsync() => minio.KillAsync();

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await minio.DisposeAsync();
    }
}

/// <summary>
/// Microsoft's emulator. It saves its catalog only every few seconds, so kill -9 would lose blobs that it has
/// acknowledged, which Azure does not. It is frozen instead.
/// </summary>
internal sealed class AzuriteServer : ObjectServer
{
    private const string Key = "dGVzdHRlc3Q=";
    private readonly string _program = TestServers.Require("azurite", "node_modules/.bin/azurite-blob");
    private readonly int _port = FreePort.Next();
    private ChildProcess? _process;

    public override Dictionary<string, string> Properties => new()
    {
        ["connector.class"] = "io.confluent.connect.azure.blob.AzureBlobStorageSinkConnector",
        ["store.url"] = $"http://127.0.0.1:{_port}/test",
        ["azblob.account.name"] = "test",
        ["azblob.account.key"] = Key,
        ["azblob.container.name"] = "lake",
    };

    public BlobContainerClient Container =>
        new(new Uri($"http://127.0.0.1:{_port}/test/lake"), new StorageSharedKeyCredential("test", Key));

    public override async IAsyncEnumerable<(string Key, byte[] Content)> ReadAsync(string prefix)
    {
        await foreach (var blob in Container.GetBlobsAsync(default, default, prefix, Cancellation))
        {
            var read = await Container.GetBlobClient(blob.Name).DownloadContentAsync(Cancellation);
            yield return (blob.Name, read.Value.Content.ToArray());
        }
    }

    public override Task WriteAsync(string key, string content) =>
        Container.UploadBlobAsync(key, BinaryData.FromString(content), Cancellation);

    public override async Task BootAsync()
    {
        if (_process is not null)
        {
            _process.Thaw();
            return;
        }
        _process = ChildProcess.Start("env", $"AZURITE_ACCOUNTS=test:{Key}", _program, "--blobHost", "127.0.0.1",
            "--blobPort", $"{_port}", "--inMemoryPersistence", "--disableTelemetry", "--skipApiVersionCheck",
                "--silent");
        using var deadline = ChildProcess.Deadline();
        while (await _process.Output.ReadLineAsync(deadline.Token) is { } line
            && !line.Contains("successfully listens", StringComparison.Ordinal))
        {
            // The lines before it announce the start.
        }
        await Container.CreateAsync(cancellationToken: Cancellation);
    }

    public override Task KillAsync() => _process?.Freeze() ?? Task.CompletedTask;

    public override async ValueTask DisposeAsync()
    {
        if (_process is not null)
            await _process.DisposeAsync();
        _process = null;
        await base.DisposeAsync();
    }
}
