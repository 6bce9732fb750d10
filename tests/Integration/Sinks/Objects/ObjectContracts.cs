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
    [InlineData("gcs", "ParquetFormat")]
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
