using Millrace.Integration.Cluster;
using Millrace.Shared;

namespace Millrace.Integration.Docs;

public sealed partial class PageTests
{
    /// <summary>The nodes are children of the reader's shell, and end with it.</summary>
    [Fact]
    public async Task OperateCluster()
    {
        SystemPrograms.Require("etcd");
        string[] ports = ["29091", "29092", "29093", "29191", "29192", "29193", "28081", "28082", "28083"];
        await using var reader = new Reader(ports.ToDictionary(port => port, _ => $"{FreePort.Next()}"));
        await reader.Run($"ln -s {MillraceServer.Program} millrace && export PATH=$PWD:$PATH");
        await reader.Follow("operate/cluster");
    }

    [Fact]
    public async Task OperateRecovery()
    {
        var blocks = Page.Read("operate/recovery").Select(block => block.Text).ToList();
        var (backUp, restore, check, shown) = (blocks[0], blocks[1], blocks[2], blocks[3]);
        await using var cluster = await MillraceCluster.Start();
        await OnNode(cluster[1], "millrace topic create t -p 1");
        await OnNode(cluster[1], "echo before | millrace produce t");
        await Task.WhenAll(cluster.Nodes.Select(node => node.Terminate()));
        foreach (var node in cluster.Nodes)
            await OnNode(node, backUp);
        await cluster.StartAll();
        await OnNode(cluster[1], "echo undone | millrace produce t");

        await Task.WhenAll(cluster.Nodes.Select(node => node.Terminate()));
        foreach (var node in cluster.Nodes)
            await OnNode(node, restore);
        await cluster.StartAll();
        await OnNode(cluster[1], check, shown);
        await OnNode(cluster[1], "echo after | millrace produce t");

        Assert.Equal(["before", "after"], NumberedLoad.Read(cluster.Bootstrap, "t", 1)[0]);

        async Task OnNode(ClusterNode node, string commands, string expected = "")
        {
            await using var reader = new Reader(new()
            {
                ["/var/lib/millrace"] = node.Data,
                ["/var/backups/millrace"] = node.Data,
            });
            await reader.Run(
                $"millrace() {{ {MillraceServer.Program} \"$@\" --bootstrap {node.Bootstrap}; }}\n{commands}",
                expected);
        }
    }
}
