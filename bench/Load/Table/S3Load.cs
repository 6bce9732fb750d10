using System.Diagnostics;
using Amazon.S3.Model;
using Millrace.Integration.Sinks;
using Millrace.Integration.Sinks.Objects;

namespace Millrace.Load.Table;

/// <summary>The S3 sink against plain PUTs of the objects that it has written, which are ready in memory.</summary>
internal sealed class S3Load : SinkLoad
{
    private readonly HashSet<string> _seen = [];

    /// <summary>The objects of the sink's first load of each size. Later rounds upload the same.</summary>
    private readonly Dictionary<int, List<(string Key, byte[] Content)>> _objects = [];

    public override string Title => "S3 (MinIO) beside PUT of the finished objects";

    public override async Task<SinkTarget> StartTargetAsync() =>
        new ObjectTarget(await ObjectServer.StartAsync("s3"), [("flush.size", "10000")]);

    public override async Task<TimeSpan> BulkLoadAsync(SinkTarget target, string topic, IReadOnlyList<ContractRow> rows)
    {
        var server = (MinioServer)((ObjectTarget)target).Server;
        if (!_objects.TryGetValue(rows.Count, out var objects))
            _objects[rows.Count] = objects =
                await server.ReadAsync($"topics/{topic}/").Where(it => _seen.Add(it.Key)).ToListAsync();
        var start = Stopwatch.GetTimestamp();
        foreach (var (key, content) in objects)
        {
            using var stream = new MemoryStream(content);
            await server.Minio.Client.PutObjectAsync(new PutObjectRequest
            {
                BucketName = PrivateMinio.Bucket,
                Key = $"bulk{start}/{key}",
                InputStream = stream,
            });
        }
        return Stopwatch.GetElapsedTime(start);
    }
}
