using Amazon.Runtime;
using Amazon.S3;
using Millrace.Shared;

namespace Millrace.Integration.Sinks;

/// <summary>A MinIO server in a temporary directory on a free loopback port, with one bucket.</summary>
internal sealed class PrivateMinio : IAsyncDisposable
{
    public const string Bucket = "test";
    public const string AccessKey = "test";
    public const string SecretKey = "testtest";
    private readonly string _program = TestServers.Require("minio", "bin/minio");
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("minio-");
    private readonly int _port = FreePort.Next();
    private ChildProcess? _process;

    private PrivateMinio() => Client = new AmazonS3Client(new BasicAWSCredentials(AccessKey, SecretKey),
        new AmazonS3Config { ServiceURL = Url, AuthenticationRegion = "us-east-1", ForcePathStyle = true });

    public string Url => $"http://127.0.0.1:{_port}";

    public AmazonS3Client Client { get; }

    public int Pid => _process!.Id;

    /// <summary>The properties with which a sink reaches the bucket.</summary>
    public Dictionary<string, string> Properties => new()
    {
        ["store.url"] = Url,
        ["s3.bucket.name"] = Bucket,
        ["aws.access.key.id"] = AccessKey,
        ["aws.secret.access.key"] = SecretKey,
    };

    /// <summary>The remote.log.storage.url of a prefix in the bucket.</summary>
    public string RemoteUrl(string prefix) =>
        $"s3://{Bucket}/{prefix}?store.url={Url}&aws.access.key.id={AccessKey}&aws.secret.access.key={SecretKey}";

    public static async Task<PrivateMinio> StartAsync()
    {
        var server = new PrivateMinio();
        await server.BootAsync();
        await server.Client.PutBucketAsync(Bucket, TestContext.Current.CancellationToken);
        return server;
    }

    /// <summary>Starts the process without waiting for it, and returns its id.</summary>
    /// <param name="launcher">A command, such as nsenter, that replaces itself with the program.</param>
    public int Launch(string address, params string[] launcher)
    {
        _process = ChildProcess.Start("env",
        [
            $"MINIO_ROOT_USER={AccessKey}", $"MINIO_ROOT_PASSWORD={SecretKey}", "MINIO_UPDATE=off", "MINIO_BROWSER=off",
            "MINIO_CALLHOME_ENABLE=off", .. launcher, _program, "server", "--quiet",
            Path.Combine(_directory.FullName, "data"), "--address", address,
            "--certs-dir", Path.Combine(_directory.FullName, "certs"),
        ]);
        return _process.Id;
    }

    public async Task BootAsync()
    {
        Launch($"127.0.0.1:{_port}");
        using var http = new HttpClient();
        await Poll.Until(async () =>
        {
            try
            {
                using var response = await http.GetAsync($"{Url}/minio/health/cluster");
                return response.IsSuccessStatusCode;
            }
            catch (HttpRequestException)
            {
                return false;
            }
        }, () => $"MinIO does not start: {_process!.Errors}");
    }

    /// <summary>kill -9.</summary>
    public async Task KillAsync()
    {
        if (_process is not null)
            await _process.DisposeAsync();
        _process = null;
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        Client.Dispose();
        _directory.Delete(recursive: true);
    }
}
