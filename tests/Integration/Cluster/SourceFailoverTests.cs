using Millrace.Integration.Connect;
using Millrace.Integration.Sql;
using Millrace.Shared;

namespace Millrace.Integration.Cluster;

/// <summary>A source's views run on one node, are read on any, and move together when that node is killed.</summary>
public sealed class SourceFailoverTests(Servers servers)
{
    [Fact]
    public async Task ASourceLeavesAKilledNode()
    {
        await using var bank = await CapturedBank.CreateAsync(servers);
        await using var cluster = new MillraceCluster("transaction.state.log.num.partitions=3");
        var ports = cluster.Nodes.ToDictionary(node => node, _ => FreePort.Next());
        foreach (var (node, port) in ports)
            node.Settings["sql.listeners"] = $"127.0.0.1:{port}";
        await cluster.StartAll();
        ClusterNode? owner = null;
        await using (var first = await SqlOverPort.OpenAsync(ports[cluster[1]]))
        {
            await bank.CaptureAsync(first);
            await Poll.Until(async () =>
            {
                var queries = await first.RunAsync("SHOW QUERIES");
                owner = cluster.Nodes.Find(node => queries.TrueForAll(it => it.Split('|')[2] == $"{node.Id}"));
                return owner is not null;
            }, () => cluster.Errors);
        }

        var survivors = cluster.Nodes.FindAll(node => node != owner);
        await using var sql = await SqlOverPort.OpenAsync(ports[survivors[0]]);
        await bank.WhileBusyAsync(async () =>
        {
            await sql.RunAsync("PAUSE digits; RESUME digits");
            await owner!.Kill();
        });
        await bank.TransferAsync();
        foreach (var node in survivors)
        {
            await using var reader = await SqlOverPort.OpenAsync(ports[node]);
            await Poll.Until(async () => await reader.RunAsync("FLUSH") is [] && reader.Notices == "",
                () => $"{reader.Notices}\n{cluster.Errors}");
            await bank.JudgeAsync(reader, node.Bootstrap);
        }
    }
}
