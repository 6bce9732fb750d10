using System.Diagnostics;
using Amazon.S3.Model;
using Millrace.Connect.Config;
using Millrace.Integration.Connect;

namespace Millrace.Integration.Sinks.Objects;

/// <summary>The contract of the object sinks. Each store meets another format and partitioner.</summary>
public sealed class ObjectContracts(Servers servers)
{
    [Fact]
    public Task Files() => RunAsync("file", ("format.class", "ParquetFormat"),
        ("partitioner.class", "FieldPartitioner"), ("partition.field.name", "name"));

    [Theory]
    [InlineData("s3", "JsonFormat")]
    [InlineData("azure", "AvroFormat")]
    public Task InShort(string kind, string format) =>
        new Contract(servers, kind, [("format.class", format)]).KeepsTheShortContract();

    [Fact(Explicit = true)]
    public Task S3() => RunAsync("s3", ("s3.compression.type", "gzip"),
        ("partitioner.class", "FieldPartitioner"), ("partition.field.name", "name"));

    [Fact(Explicit = true)]
    public Task AzureBlob() => RunAsync("azure", ("format.class", "AvroFormat"),
        ("partitioner.class", "HourlyPartitioner"), ("timestamp.extractor", "Record"));

    [Fact(Explicit = true)]
    public Task GoogleCloudStorage() => RunAsync("gcs", ("partitioner.class", "TimeBasedPartitioner"),
        ("path.format", "'second'=HHmmss"), ("partition.duration.ms", "1000"));

    private Task RunAsync(string kind, params (string Key, string Value)[] properties) =>
        new Contract(servers, kind, properties).KeepsTheContract();

    private sealed class Contract(Servers servers, string kind, (string Key, string Value)[] properties)
        : SinkContract(servers)
    {
        protected override async Task<SinkTarget> StartTargetAsync() =>
            new ObjectTarget(await ObjectServer.StartAsync(kind), [("flush.size", "40"), .. properties]);
    }
}

/// <summary>The S3 sink against plain PUTs of the objects that it has written, which are ready in memory.</summary>
public sealed class S3Benchmark(Servers servers) : SinkBenchmark(servers)
{
    private readonly HashSet<string> _loaded = [];

    protected override async Task<SinkTarget> StartTargetAsync() =>
        new ObjectTarget(await ObjectServer.StartAsync("s3"), [("flush.size", "10000")]);

    protected override async Task<TimeSpan> BulkLoadAsync(
        SinkTarget target, string topic, IReadOnlyList<ContractRow> rows)
    {
        var (server, cancellation) =
            ((MinioServer)((ObjectTarget)target).Server, TestContext.Current.CancellationToken);
        var objects =
            await server.ReadAsync($"topics/{topic}/").Where(o => _loaded.Add(o.Key)).ToListAsync(cancellation);
        var start = Stopwatch.GetTimestamp();
        foreach (var (key, content) in objects)
        {
            using var stream = new MemoryStream(content);
            await server.Minio.Client.PutObjectAsync(
                new PutObjectRequest { BucketName = PrivateMinio.Bucket, Key = $"bulk/{key}", InputStream = stream },
                cancellation);
        }
        return Stopwatch.GetElapsedTime(start);
    }
}

internal sealed class ObjectTarget(ObjectServer server, (string Key, string Value)[] properties)
    : SinkTarget, IReleasedOffsets
{
    public ObjectServer Server => server;

    public override Delivery Delivery => Delivery.AppendOnly;

    public override string OddField => properties.Contains(("format.class", "AvroFormat")) ? "odd" : base.OddField;

    public override IEnumerable<string> WorkerSettings =>
        server is LocalFiles files ? [$"{AllowedDirectories.Setting}={files.Root}"] : [];

    public override Task<Dictionary<string, string>> ConfigureAsync(IReadOnlyList<string> topics) =>
        Task.FromResult(server.Properties.Select(p => (p.Key, p.Value)).Concat(properties)
            .Append(("rotate.schedule.interval.ms", "100")).ToDictionary());

    public override async Task<IReadOnlyList<TargetRow>> ReadAsync(string topic) =>
        LakeReaders.RowsOfEvents(await LakeReaders.ReadAsync(await server.DownloadAsync($"topics/{topic}/")));

    public Task StoreAsync(string connector, string topic, long offset) => server.WriteAsync(
        $"topics/_millrace/{connector}/{topic}+0",
        $$"""{"next":{{offset}},"cuts":[],"objects":[],"resets":0,"nonce":"{{Guid.NewGuid()}}"}""");

    public override ContractRow? Poisoned(ContractRow row) =>
        properties.Contains(("partition.field.name", "name")) ? row with { Name = new string('n', 300) } : null;

    public override Task KillAsync() => server.KillAsync();

    public override Task RestartAsync() => server.BootAsync();

    public override ValueTask DisposeAsync() => server.DisposeAsync();
}
