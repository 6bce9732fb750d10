using System.Diagnostics;
using Millrace.Admin;
using Millrace.Base.Config;
using Millrace.Bench.Compare;
using Millrace.Bench.Measurements;
using Millrace.Bench.Scenarios;
using Millrace.Bench.Wire;
using Millrace.Integration.Monitoring;
using Millrace.Integration.Sinks;
using Millrace.Protocol.Records;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>Measures tiered topics with a MinIO that shares the machine's cores and disk.</summary>
internal static class TieringPart
{
    private const string Tiered = "tiered";
    private const string Local = "local";
    private const string Seconds = "s";
    private const string Uploaded = "MB/s uploaded";
    private const string StoreCores = "MinIO's CPU cores";
    private const string StoreCpu = "MinIO's CPU s/GB";

    /// <summary>More than the default cache, so that each replay downloads everything again.</summary>
    private const long ReplayBytes = 1_300_000_000;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public static async Task RunAsync(Report report)
    {
        await using (var minio = await PrivateMinio.StartAsync())
        await using (var server = await StartServer(minio.RemoteUrl("node")))
        {
            await ReplayAsync(report, minio, server);
            Produce(report, minio, server);
        }

        await RefillAsync(report);
    }

    public static Task<MillraceServer> StartServer(string url) =>
        MillraceServer.Start([.. Settings(url).SelectMany(setting => new[] { "--set", setting })]);

    public static Side SideOf(MillraceServer server) =>
        new("Millrace", Cluster.Endpoint(new HostPort("127.0.0.1", server.Port)), [server.Process.Id]);

    /// <summary>Fetches at least the offsets below an end, checks that none is missing, and returns the bytes.
    /// </summary>
    public static long Read(Cluster cluster, TopicPartitions topic, long end)
    {
        using var exchange = new FetchExchange(cluster.Bootstrap, topic);
        using var deadline = ChildProcess.Deadline();
        long bytes = 0;
        for (long next = 0; next < end; deadline.Token.ThrowIfCancellationRequested())
        {
            foreach (var batch in RecordBatch.Enumerate(exchange.Fetch(0, next, 1 << 20)))
            {
                Assert.True(batch.BaseOffset == next);
                next = batch.LastOffset + 1;
                bytes += batch.SizeInBytes;
            }
        }

        return bytes;
    }

    /// <summary>The intervals are short, so that uploads run throughout a measurement.</summary>
    private static string[] Settings(string url) =>
    [
        "remote.log.storage.system.enable=true", $"remote.log.storage.url={url}",
        "remote.log.manager.task.interval.ms=250", "remote.log.upload.interval.ms=2000",
        "remote.log.deleted.retention.ms=0",
    ];

    private static void Produce(Report report, PrivateMinio minio, MillraceServer server)
    {
        using var side = SideOf(server);
        report.WarmUp("Millrace with tiering", side.Pids, Plan.WarmUp / 4, () => Measure(Tiered));
        var results = report.Alternate([Tiered, Local], Measure);
        report.Add(Row.Throughput("Generator, acks=all, tiered, beside untiered", results) with { AtLeast = 0.85 });
        var (rate, cores) = (results[0][Uploaded].Median, results[0][StoreCores].Median);
        report.Note($"The tiered topic was uploaded at {rate:0} MB/s meanwhile, and MinIO took {cores:0.0} cores.");

        Figure[] Measure(string kind)
        {
            var (before, storeCpu, watch) = (Transferred(server, "put"), CpuSeconds(minio), Stopwatch.StartNew());
            var figures = side.Produce(
                Side.Load(Side.Small, 4, Side.All), configs: [("remote.storage.enable", $"{kind == Tiered}")]);
            var (uploaded, seconds) = (Transferred(server, "put") - before, watch.Elapsed.TotalSeconds);
            var storeCores = (CpuSeconds(minio) - storeCpu) / seconds;
            return [.. figures, new(Uploaded, uploaded / 1e6 / seconds), new(StoreCores, storeCores)];
        }
    }

    private static async Task ReplayAsync(Report report, PrivateMinio minio, MillraceServer server)
    {
        using var side = SideOf(server);
        var topic = await FillAsync(side.Cluster, server.Bootstrap, Tiered, ReplayBytes, localBytes: 0);
        var end = side.Cluster.EndOffset(topic, topic.Partitions[0]);
        Fetch(); // This compiles the code and fills the cache, as in a long replay.
        var results = report.Alternate(["replay", "GETs"], Measure);
        var row = Row.Of("Replay from the store, beside one GET after another, MB/s", results, Results.Rate);
        report.Add(row with { AtLeast = 0.6 });
        var (own, store, plain) = (results[0][Results.Cpu], results[0][StoreCpu], results[1][StoreCpu]);
        report.Note($"A replayed GB took {own.Median:0.00} s of Millrace's CPU and {store.Median:0.00} s of MinIO's.");
        report.Note($"A GB of plain GETs took {plain.Median:0.00} s of MinIO's CPU.");

        Figure[] Measure(string kind)
        {
            var before = CpuSeconds(minio);
            var figures = kind == "replay" ? Fetch() : GetAllAsync(minio).Result;
            return [.. figures, new(StoreCpu, (CpuSeconds(minio) - before) / (ReplayBytes / 1e9))];
        }

        Figure[] Fetch()
        {
            var downloaded = Transferred(server, "get");
            var (cpu, watch) = (side.CpuSeconds, Stopwatch.StartNew());
            var bytes = Read(side.Cluster, topic, end);
            Figure[] figures = [Rate(bytes, watch), new(Results.Cpu, (side.CpuSeconds - cpu) / (bytes / 1e9))];
            Assert.True(Transferred(server, "get") - downloaded > 0.95 * bytes, "The replay came from the cache.");
            return figures;
        }
    }

    private static double CpuSeconds(PrivateMinio minio) => ProcessUsage.Of(minio.Pid)!.CpuSeconds;

    private static double Transferred(MillraceServer server, string operation) =>
        Scrape.Of(server).Result[$"millrace_remote_bytes_total{{operation=\"{operation}\"}}"];

    private static async Task<Figure[]> GetAllAsync(PrivateMinio minio)
    {
        var segments = await minio.Client.Paginators.ListObjectsV2(new() { BucketName = PrivateMinio.Bucket }).S3Objects
            .Where(it => Path.GetExtension(it.Key) == ".log").ToListAsync(Cancellation);
        var watch = Stopwatch.StartNew();
        foreach (var segment in segments)
        {
            // With a range, the SDK verifies no checksum.
            using var response = await minio.Client.GetObjectAsync(
                new() { BucketName = PrivateMinio.Bucket, Key = segment.Key, ByteRange = new("bytes=0-") },
                Cancellation);
            await response.ResponseStream.CopyToAsync(Stream.Null, 1 << 20, Cancellation);
        }

        return [Rate(segments.Sum(segment => segment.Size!.Value), watch)];
    }

    private static Figure Rate(long bytes, Stopwatch watch) =>
        new(Results.Rate, bytes / 1e6 / watch.Elapsed.TotalSeconds);

    private static async Task RefillAsync(Report report)
    {
        await using var minio = await PrivateMinio.StartAsync();
        await using var nodes = await MillraceCluster.Start(Settings(minio.RemoteUrl("cluster")));
        using var cluster = new Cluster(Cluster.Endpoint(new HostPort("127.0.0.1", nodes[1].Port)));
        using var admin = new KafkaCluster(nodes.Bootstrap);
        await FillAsync(cluster, nodes.Bootstrap, Tiered, Plan.HistoryBytes, Plan.HistoryBytes / 100);
        FetchScenario.Fill(cluster, cluster.CreateTopic(Local, 1, 1), Side.Large, Plan.HistoryBytes);

        // One copy of the whole history lasts long enough to be its own average, and needs its size on the disk.
        List<Results> results =
        [
            .. report.Alternate([Tiered], topic => AddReplicaAsync(topic).Result),
            .. report.Alternate([Local], topic => AddReplicaAsync(topic).Result, maxRounds: 1),
        ];
        var title = $"A new replica of {Plan.HistoryBytes / 1e9} GB is in sync, 1 % local, beside a local topic, s";
        report.Add(Row.Of(title, results, Seconds) with { AtMost = 0.1 });

        async Task<Figure[]> AddReplicaAsync(string topic)
        {
            var leader = (await admin.Topics.DescribeAsync(topic, Cancellation)).Partitions[0].Leader;
            var watch = Stopwatch.StartNew();
            await AssignAsync(topic, [leader, (leader % nodes.Nodes.Count) + 1]);
            var seconds = watch.Elapsed.TotalSeconds;
            await AssignAsync(topic, [leader]);
            return [new(Seconds, seconds)];
        }

        async Task AssignAsync(string topic, int[] replicas)
        {
            await admin.Replication.ReassignAsync([new(new(topic, 0), [], replicas)], Cancellation);
            await Poll.Often(
                async () => (await admin.Topics.DescribeAsync(topic, Cancellation)).Partitions[0].InSync.Count
                    == replicas.Length,
                () => nodes.Errors, TimeSpan.FromMinutes(30));
        }
    }

    /// <summary>Fills a tiered topic, and waits until it is uploaded and its local retention is applied.</summary>
    private static async Task<TopicPartitions> FillAsync(
        Cluster cluster, string bootstrap, string name, long bytes, long localBytes)
    {
        const int segmentBytes = 32 << 20;
        var topic = cluster.CreateTopic(name, 1, 1, ("remote.storage.enable", "true"),
            ("local.retention.bytes", $"{localBytes}"), ("segment.bytes", $"{segmentBytes}"));
        FetchScenario.Fill(cluster, topic, Side.Large, bytes);
        var end = cluster.EndOffset(topic, topic.Partitions[0]);
        using var admin = new KafkaCluster(bootstrap);
        await Poll.Until(
            async () => (await admin.LogDirectoriesAsync(Cancellation)).SelectMany(directory => directory.Replicas)
                .Any(replica => replica.Remote?.EndOffset == end && replica.Bytes <= localBytes + segmentBytes),
            () => $"{name} is not uploaded.", TimeSpan.FromMinutes(30));
        return topic;
    }
}
