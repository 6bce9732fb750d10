using System.Text.Json.Nodes;
using Millrace.Integration.Connect.Source;

namespace Millrace.Integration.Connect.Reads;

public sealed class ChunkSizeTests(Servers servers)
{
    /// <summary>64 of these rows have 32 MiB.</summary>
    [Fact]
    public async Task AChunkOfWideRowsEndsEarlyAndNoRowIsLost()
    {
        var scene = await CaptureScene.CreateAsync(servers, "wide_chunks", """
            CREATE TABLE t (id int PRIMARY KEY, v text);
            INSERT INTO t SELECT g, repeat('x', 512 * 1024) FROM generate_series(1, 70) g
            """, "snapshot.mode=no_data column.truncate.to.1.chars=public.t.v notification.enabled.channels=sink "
            + "notification.sink.topic.name=wide_chunks_notices");
        await using var connector = scene.Start();

        await scene.SnapshotAsync(connector, servers, "public.t");

        Assert.Equal(Enumerable.Range(1, 70),
            scene.Values(servers, "t").Select(value => (int)JsonNode.Parse(value)!["after"]!["id"]!));
        Assert.Equal(["64", "70"], TopicReader.Read(servers.Bootstrap, ["wide_chunks_notices"])
            .Select(notice => (string?)JsonNode.Parse(notice.Value!)!["additional_data"]?["last_processed_key"])
            .OfType<string>());
    }
}
