using Millrace.Admin;
using Millrace.Integration.Commands;
using Millrace.Integration.Sinks;
using Millrace.Integration.Sinks.Objects;
using Millrace.Shared;

namespace Millrace.Integration.Tiering;

/// <summary>Three real nodes with MinIO. The simulator has the short forms.</summary>
public sealed class TieredClusterTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task ARefilledReplicaCopiesTheTailAndLeadsTheWholeEncryptedHistory()
    {
        await using var store = new MinioServer(await PrivateMinio.StartAsync());
        var (url, key) = (store.Minio.RemoteUrl("logs"), await NewKey(store, "master.key"));
        await using var cluster = await MillraceCluster.Start(
            [.. TieredTopic.Settings(url), $"encryption.master.key.file={key}", "log.encryption.enable=true"]);
        var events = new TieredTopic("events", cluster.Bootstrap, () => cluster.Errors);
        var table = new TieredTopic("table", cluster.Bootstrap, () => cluster.Errors);
        await events.Create("-r 3");
        await table.Create("-r 3 -c cleanup.policy=compact -c min.cleanable.dirty.ratio=0");
        await events.WriteTransactions(7);
        await table.Write(50);
        await table.Write(1000, keys: 10);
        await events.Offloaded();
        await table.Offloaded();
        await table.Tiers(tiers => (long?)tiers["remote_bytes"] < 3_000_000);

        await cluster[3].Kill();
        cluster[3].Wipe();
        await events.Write(10);
        await cluster[3].Start();
        await Lead(cluster, "events", [3, 1, 2]);
        await Lead(cluster, "table", [3, 1, 2]);

        using var http = new HttpClient();
        var metrics = new Monitoring.Scrape(
            await http.GetStringAsync($"http://{cluster[3].Http}/metrics", Cancellation));
        Assert.InRange(metrics["""kafka_server_brokertopicmetrics_bytesin_total{topic="events"}"""], 0, 2_000_000);
        await events.WriteTransactions(3);
        await events.Offloaded();
        Assert.Equal(events.Committed, events.Read());
        var compacted = table.Read();
        Assert.Equal(Latest(table.Committed), Latest(compacted));
        Assert.InRange(compacted.Count, 50, 300);

        await InProcess.Run("", "log", "verify", url, "--master-key-file", key);
        var wrong = await InProcess.Try("", "log", "verify", url, "--master-key-file", await NewKey(store, "other"));
        Assert.Contains("[remote-key] events-0", wrong.Output, StringComparison.Ordinal);
        await Task.WhenAll(cluster.Nodes.Select(node => node.Kill()));
        await foreach (var (name, content) in store.ReadAsync("logs/"))
            Assert.True(content.IndexOf("xxxxxxxxxxxxxxxx"u8) < 0, $"{name} has plain text");
    }

    private static Dictionary<string, TieredTopic.Row> Latest(List<TieredTopic.Row> rows) =>
        rows.GroupBy(row => row.Key).ToDictionary(key => key.Key, key => key.Last());

    private static async Task<string> NewKey(ObjectServer store, string name)
    {
        var file = Path.Combine(store.Scratch.FullName, name);
        await InProcess.Run("", "security", "key", file);
        return file;
    }

    private static async Task Lead(MillraceCluster cluster, string topic, int[] replicas)
    {
        using var admin = new KafkaCluster(cluster.Bootstrap);
        await admin.Replication.ReassignAsync([new(new(topic, 0), [], replicas)], Cancellation);
        await Poll.Until(
            async () =>
            {
                var partition = (await admin.Topics.DescribeAsync(topic, Cancellation)).Partitions[0];
                if (partition.InSync.Count == replicas.Length)
                    await admin.Replication.ElectPreferredAsync([new(topic, 0)], Cancellation);
                return partition.Leader == replicas[0];
            },
            () => cluster.Errors);
    }
}
