using System.Buffers.Text;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Millrace.Integration.Broker;
using Millrace.Integration.Commands;
using Millrace.Integration.Monitoring;
using Millrace.Integration.Sinks;
using Millrace.Integration.Sinks.Objects;
using Millrace.Shared;

namespace Millrace.Integration.Tiering;

/// <summary>A real server with MinIO, as librdkafka, Kafka's tools and an operator see it.</summary>
public sealed class TieredServerTests : IAsyncLifetime
{
    private MinioServer _store = null!;
    private MillraceServer _server = null!;
    private TieredTopic _topic = null!;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private string Url => _store.Minio.RemoteUrl("logs");

    public async ValueTask InitializeAsync()
    {
        _store = new MinioServer(await PrivateMinio.StartAsync());
        _server = await TieredTopic.StartServer(Url);
        _topic = new TieredTopic("t", _server.Bootstrap, () => _server.AllErrors);
        await _topic.Create();
    }

    public async ValueTask DisposeAsync()
    {
        await using (_store)
            await (_server?.DisposeAsync() ?? default);
    }

    /// <summary>The steps share their servers, whose starts are most of the cost.</summary>
    [Fact]
    public async Task HistoryIsReadFromTheStoreThroughAnOutageAndACrash()
    {
        await _topic.Write(210); // A search by time would stop at the first marker, whose time is the present.
        await _topic.WriteTransactions(4);
        await _topic.Write(10);
        await SizesAreThoseOfTheBucket();
        await AnOutageAndACrashLoseNothing();
        await DamageIsNamedAndNeverSkipped();

        Assert.Equal(_topic.Committed, _topic.Read());
        Assert.Equal(_topic.Committed[201].Offset, _topic.OffsetAt(_topic.Committed[201].TimeMs));
        await DeletedRecordsLeaveTheBucket(_topic.Committed[203].Offset);
        var shown = await _topic.Commands.Run("config get broker/1 --all");
        Assert.Contains("remote.log.storage.url", shown, StringComparison.Ordinal);
        Assert.DoesNotContain(PrivateMinio.SecretKey, shown + _server.AllErrors, StringComparison.Ordinal);
    }

    [Fact(Explicit = true)]
    public async Task KafkasToolsFindThePositionsAndShareTheHistory()
    {
        await _topic.Write(500);
        await _topic.Offloaded();
        await Poll.Until(() => LocalSegments().Count() == 1, () => _server.Errors);
        var localStart = LocalSegments().Single();
        (string Time, long Offset)[] positions =
        [
            ("earliest", 0), ("earliest-local", localStart), ("latest-tiered", 499), ("earliest-pending-upload", 500),
            ("max-timestamp", 499), ($"{TieredTopic.FirstTimeMs + 123}", 123),
        ];
        var output = await ChildProcess.Run(
            string.Concat(positions.Select(it => "org.apache.kafka.tools.GetOffsetShell --bootstrap-server "
                + $"{_server.Bootstrap} --topic t --time {it.Time}\n")).Replace(' ', '\t'),
            "env", Java.Command("Tools"));
        Assert.InRange(localStart, 390, 500);
        Assert.Equal(positions.Select(it => $"t:0:{it.Offset}"), output.Split('\n').Where(it => it.StartsWith('t')));

        await ShareMember.Begin(_server.Bootstrap, "queue");
        await using var member = new ShareMember(_server.Bootstrap, "queue", "t", "implicit");
        await Poll.Until(() => Delivered().Count() >= 500, () => $"{member}{_server.Errors}");
        Assert.Equal(_topic.Committed.Select(row => row.Offset), Delivered());

        IEnumerable<long> Delivered() => member.Events.Where(it => it.What == "record").Select(it => it.Offset);
    }

    [Fact(Explicit = true)]
    public async Task CrashesDuringUploadsLeaveNoGapAndNoOrphan()
    {
        for (var round = 0; round < 6; round++)
        {
            var before = (await Segments()).Count;
            var writing = _topic.Write(800);
            await Poll.Often(async () => (await Segments()).Count > before, () => _server.Errors);
            await _server.Kill();
            await _server.StartAgain();
            await writing;
        }

        await _topic.Offloaded();
        Assert.Equal(_topic.Committed, _topic.Read());
        await Poll.Until(async () => (await Verify(0))["findings"]!.AsArray().Count == 0, () => _server.Errors);
        await SizesAreThoseOfTheBucket();
    }

    private async Task SizesAreThoseOfTheBucket()
    {
        var tiers = await _topic.Offloaded();
        var segments = await Segments();
        var metrics = await Scrape.Of(_server);
        var bytes = segments.Sum(segment => segment.Bytes);
        Assert.Equal(bytes, (long)tiers["remote_bytes"]!);
        Assert.Equal(bytes, (long)(await Verify(exitCode: 0))["summary"]!["bytes"]!);
        Assert.Equal(bytes, metrics["""kafka_server_brokertopicmetrics_remotelogsizebytes{topic="t",partition="0"}"""]);
        Assert.NotEqual(0, metrics["""millrace_remote_requests_total{operation="put"}"""]);
        await Poll.Until(() => LocalSegments().Min() == (long)tiers["local_start"]!, () => $"{tiers}");
    }

    private async Task AnOutageAndACrashLoseNothing()
    {
        await _store.KillAsync();
        await _topic.Write(150);
        await _topic.Tiers(tiers => (long)tiers["lag_bytes"]! >= 1_500_000);
        await _server.Kill();
        await _server.StartAgain();
        await _topic.Write(150);
        await Doctor("remote_storage_failing", isReported: true);
        var tail = _topic.Committed[^300..].ConvertAll(row => row.Offset);
        Assert.Equal(tail, _topic.ReadFrom(tail[0]).Offsets);
        Assert.NotEqual(0, (await Scrape.Of(_server))["""millrace_remote_request_errors_total{operation="list"}"""]);

        await _store.BootAsync();
        await _topic.Offloaded();
        await Doctor("remote_storage_failing", isReported: false);
    }

    private async Task DamageIsNamedAndNeverSkipped()
    {
        var segments = await Segments();
        var intact = await _store.ReadAsync(await Folder() + "0/data/")
            .Where(it => it.Key == segments[1].Key || it.Key == segments[3].Key).ToListAsync(Cancellation);
        await _store.Minio.Client.DeleteObjectAsync(PrivateMinio.Bucket, segments[1].Key, Cancellation);
        await Put(segments[3].Key, [.. intact[1].Content[..^1], (byte)~intact[1].Content[^1]]);

        var findings = (await Verify(exitCode: 1))["findings"]!.AsArray();
        foreach (var damaged in (int[])[1, 3])
        {
            var (from, first, end) = (segments[damaged - 1].Base, segments[damaged].Base, segments[damaged + 1].Base);
            var (offsets, error) = _topic.ReadFrom(from);
            Assert.Equal(ErrorCode.InvalidMsg, error);
            Assert.Equal(_topic.Committed.Select(row => row.Offset).Where(it => it >= from && it < first), offsets);
            Assert.Contains(findings, it => (long?)it!["first_offset"] == first && (long?)it["last_offset"] == end - 1);
            await Poll.Until(() => _server.Errors.Contains($"offsets {first} to {end - 1} "), () => _server.Errors);
        }

        await Doctor("remote_log_damaged", isReported: true);
        foreach (var (key, content) in intact)
            await Put(key, content);
        await Poll.Until(() => _topic.ReadFrom(0).Error == ErrorCode.NoError, () => _server.Errors);
        await Doctor("remote_log_damaged", isReported: false);
    }

    private async Task DeletedRecordsLeaveTheBucket(long start)
    {
        using var admin = new AdminClientBuilder([new("bootstrap.servers", _server.Bootstrap)]).Build();
        await admin.DeleteRecordsAsync([new TopicPartitionOffset("t", 0, start)]);
        Assert.Equal(_topic.Committed.Where(row => row.Offset >= start), _topic.Read());
        Assert.Empty(_topic.ReadFrom(start - 1).Offsets);
        await Poll.Until(async () => (await Segments()).Count(it => it.Base <= start) == 1, () => _server.Errors);

        var folder = await Folder();
        await _topic.Commands.Run("config set broker remote.log.deleted.retention.ms=0");
        await admin.DeleteTopicsAsync(["t"]);
        await Poll.Until(async () => (await Listed(folder)).Count == 0, () => _server.Errors);
    }

    private Task Doctor(string finding, bool isReported) => Poll.Until(
        async () => (await _topic.Commands.Try("", "doctor -o json")).Output.Contains(finding) == isReported,
        () => $"{finding}: {_server.Errors}");

    private async Task<JsonNode> Verify(int exitCode)
    {
        var (code, output, errors) = await InProcess.Try("", "log", "verify", Url, "--topic", "t", "-o", "json");
        Assert.True(code == exitCode, output + errors);
        return JsonNode.Parse(output)!;
    }

    private IEnumerable<long> LocalSegments() => Directory.GetFiles(Path.Combine(_server.Data, "t-0"), "*.log")
        .Select(file => long.Parse(Path.GetFileNameWithoutExtension(file)));

    /// <summary>The topic's folder in the bucket, by the documented layout.</summary>
    private async Task<string> Folder()
    {
        var id = (string)JsonNode.Parse(await _topic.Commands.Run("topic describe t -o json"))!["id"]!;
        return $"logs/topics/{Convert.ToHexStringLower(Base64Url.DecodeFromChars(id))}/";
    }

    private async Task<List<(string Key, long Base, long Bytes)>> Segments() =>
    [
        .. from listed in await Listed(await Folder())
           where Path.GetExtension(listed.Key) == ".log"
           select (listed.Key, long.Parse(Path.GetFileName(listed.Key)[..20]), listed.Size!.Value),
    ];

    private async Task<List<Amazon.S3.Model.S3Object>> Listed(string prefix) =>
        (await _store.Minio.Client.ListObjectsAsync(PrivateMinio.Bucket, prefix, Cancellation)).S3Objects ?? [];

    private async Task Put(string key, byte[] content)
    {
        using var stream = new MemoryStream(content);
        await _store.Minio.Client.PutObjectAsync(
            new() { BucketName = PrivateMinio.Bucket, Key = key, InputStream = stream }, Cancellation);
    }
}
