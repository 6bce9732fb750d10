using System.Diagnostics;
using Millrace.Bench.Compare;
using Millrace.Bench.Measurements;
using Millrace.Bench.Scenarios;
using Millrace.Bench.Wire;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Core.Tiering;
using Millrace.Protocol.Records;
using Millrace.Shared;
using Millrace.Shared.Simulated;

namespace Millrace.Load.Table;

/// <summary>
/// Measures a node's start with 100,000 remote segments, beside 10,000. A broker would take hours to upload them one
/// by one, so its own writer puts them into a directory here, with one small batch each.
/// </summary>
internal static class TieredStartPart
{
    private const string Topic = "history";
    private const string Time = "ms";
    private const string Memory = "MB";

    public static async Task RunAsync(Report report)
    {
        var folder = Directory.CreateTempSubdirectory("millrace-store-");
        try
        {
            await using var many = await PrepareAsync(folder.CreateSubdirectory("many").FullName, 100_000);
            await using var few = await PrepareAsync(folder.CreateSubdirectory("few").FullName, 10_000);
            var results = report.Alternate(["many", "few"], name => StartAsync(name == "many" ? many : few).Result);
            const string title = "100,000 remote segments, beside 10,000";
            report.Add(Row.Of($"{title}: start until the oldest is read, ms", results, Time) with { AtMost = 1.5 });
            report.Add(Row.Of($"{title}: resident memory then, MB", results, Memory) with { AtMost = 1.5 });
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static async Task<Figure[]> StartAsync(MillraceServer server)
    {
        var watch = Stopwatch.StartNew();
        await server.StartAgain();
        using var side = TieringPart.SideOf(server);
        TieringPart.Read(side.Cluster, side.Cluster.FindTopic(Topic), end: 1);
        Figure[] figures =
            [new(Time, watch.ElapsedMilliseconds), new(Memory, ProcessUsage.Of(server.Process.Id)!.RssBytes / 1e6)];
        await server.Terminate();
        return figures;
    }

    /// <summary>Returns a stopped server whose log continues the history in the directory.</summary>
    private static async Task<MillraceServer> PrepareAsync(string directory, int segments)
    {
        var server = await TieringPart.StartServer($"file://{directory}");
        using var side = TieringPart.SideOf(server);
        var topic = side.Cluster.CreateTopic(Topic, 1, 1, ("remote.storage.enable", "true"), ("retention.ms", "-1"));
        await server.Terminate();
        using var store = new MemoryRemoteStore();
        var end = await WriteAsync(new(new RemoteObjects(store), topic.Id, 0, new SeededIds(new Random(1))), segments);
        foreach (var (key, bytes) in store.Objects)
        {
            var file = new FileInfo(Path.Combine(directory, key));
            file.Directory!.Create();
            await File.WriteAllBytesAsync(file.FullName, bytes, TestContext.Current.CancellationToken);
        }

        await server.StartAgain();
        await Poll.Until(() => server.Errors.Contains($"continues at {end}"), () => server.Errors);
        FetchScenario.Fill(side.Cluster, topic, Side.Small, bytes: 1);
        await server.Terminate();
        return server;
    }

    private static async Task<Offset> WriteAsync(RemoteLog log, int count)
    {
        var now = new Instant(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        var batch = new BatchSpec(100, 1 << 10).Build(seed: 0, now.Milliseconds);
        var manifest = new RemoteManifest { Topic = Topic, Epochs = [new(0, Offset.Zero)] };
        var end = Offset.Zero;
        List<RemoteSegment> segments = [];
        RecordBatchHeader.SetPartitionLeaderEpoch(batch, 0);
        while (segments.Count < count)
        {
            using var writer = new RemoteSegmentWriter(end, cipher: null, now);
            RecordBatchHeader.SetBaseOffset(batch, end.Value);
            writer.Append(batch);
            segments.Add(await log.WriteAsync(manifest, writer, [], ProducerSnapshot.Encode(new ProducerStates())));
            end = writer.EndOffset;
        }

        await log.CommitAsync(await log.ReplaceAsync(manifest, Offset.Zero, end, segments) with { EndOffset = end });
        return end;
    }
}
