using System.Text.Json;
using Confluent.Kafka;
using Millrace.Client.Consuming;
using Millrace.Integration.Sql;
using Millrace.Shared;
using Millrace.Streams.Queries;

namespace Millrace.Integration.Cluster;

/// <summary>A view runs on one node, moves when that node is frozen or killed, and counts each record once.</summary>
public sealed class ViewFailoverTests
{
    private int _sent;

    [Fact]
    public async Task AViewLeavesAKilledNode()
    {
        await using var cluster = await MillraceCluster.Start("transaction.state.log.num.partitions=3");
        await using (var sql = new SqlClient(cluster.Bootstrap, nodeId: 99))
            await sql.RunAsync("""
                CREATE STREAM s (n int); INSERT INTO s VALUES (0);
                CREATE MATERIALIZED VIEW v AS SELECT count(*) AS n FROM s
                """);
        var owner = await OwnerAsync(cluster, null);
        if (Environment.GetEnvironmentVariable("MILLRACE_FAULTS") == "full")
        {
            var frozen = owner;
            await frozen.Freeze();
            await OwnerAsync(cluster, frozen);
            frozen.Thaw();
            owner = await OwnerAsync(cluster, null);
        }
        await ReplaceAsync(cluster);
        owner = await OwnerAsync(cluster, null);
        await owner.Kill();
        await OwnerAsync(cluster, owner);
        var counts = (await SqlClient.ReadAsync(Without(cluster, owner), "v")).ConvertAll(CountOf);
        Assert.Equal(counts.Distinct().Order(), counts);
    }

    /// <summary>The statements come from a node that does not run the view. Its one row stays the same.</summary>
    private static async Task ReplaceAsync(MillraceCluster cluster)
    {
        await using var sql = new SqlClient(cluster.Bootstrap, nodeId: 98);
        await sql.RunAsync("CREATE OR REPLACE MATERIALIZED VIEW v AS SELECT count(n) AS n FROM s");
        Assert.Null(sql.Engine.Catalog.Current.Entries["v"].Previous);
    }

    private static string Without(MillraceCluster cluster, ClusterNode? gone) =>
        string.Join(',', cluster.Nodes.Where(node => node != gone).Select(node => node.Bootstrap));

    private static long CountOf(ReadRecord record) => JsonElement.Parse(record.Value).GetProperty("n").GetInt64();

    /// <summary>Adds records, and returns the node that reports having processed them.</summary>
    private async Task<ClusterNode> OwnerAsync(MillraceCluster cluster, ClusterNode? gone)
    {
        var bootstrap = Without(cluster, gone);
        using var producer = new ProducerBuilder<Null, string>(
            new ProducerConfig { BootstrapServers = bootstrap, EnableIdempotence = true })
            .SetLogHandler((_, _) => { }).Build();
        for (var i = 0; i < 5; i++, _sent++)
            await producer.ProduceAsync("s", new() { Value = """{"n":1}""" }, TestContext.Current.CancellationToken);
        int? node = null;
        await Poll.Until(async () =>
        {
            node = (await SqlClient.ReadAsync(bootstrap, Nodes.Topic))
                .SelectMany(beat => JsonSerializer.Deserialize<List<QueryStatus>>(beat.Value) ?? [])
                .LastOrDefault(it => it.State == QueryState.Running && it.Offsets["s"].Values.Sum() >= _sent + 2)?.Node;
            return node is not null && (await SqlClient.ReadAsync(bootstrap, "v")) is [.., var last]
                && CountOf(last) == _sent + 1;
        }, () => cluster.Errors);
        return cluster[node!.Value];
    }
}
