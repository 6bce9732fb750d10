using System.Net;
using System.Net.Sockets;
using Millrace.Integration.Commands;
using Millrace.Shared;

namespace Millrace.Integration.Cluster;

/// <summary>What operators see of a voter's etcd member, and how they move the voters. With real etcd.</summary>
public sealed class VoterTests
{
    private const StringComparison Ordinal = StringComparison.Ordinal;
    private const string Kind = "etcd_member_down";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task AVoterWhoseEtcdCannotStartIsReportedUntilItServes()
    {
        using var proxy = new TcpListener(IPAddress.Loopback, 0);
        proxy.Start();
        await using var cluster = new MillraceCluster();
        foreach (var node in cluster.Nodes)
            node.Launcher = ["env", $"HTTP_PROXY=http://{proxy.LocalEndpoint}", "NO_PROXY=localhost", "no_proxy="];
        await cluster.StartAll();
        await Run(cluster, 0, "topic", "create", "t");
        var voter = cluster[3];
        Assert.Equal(0, await voter.Terminate());
        var report = await InProcess.Run("", "log", "verify", voter.Data);
        Assert.False(report.Contains("unknown-file", Ordinal), report);

        // etcd cannot listen while a folder is in the place of its socket.
        var socket = $"{voter.Data}/__cluster_metadata-0/etcd/node3:0";
        File.Delete(socket);
        Directory.CreateDirectory($"{socket}/obstacle");
        await voter.Start();
        await Poll.Until(
            async () => (await Run(cluster, null, "cluster", "status")).Contains("does not run", Ordinal),
            () => cluster.Errors);
        var version = (await ChildProcess.Run("", "etcd", "--version")).Split('\n')[0].Split(' ')[^1];
        var status = await Run(cluster, 1, "cluster", "status", "--wait", "1");
        Assert.Contains($"node 3: This voter's etcd member (version {version}) does not run", status, Ordinal);
        Assert.Contains("node3:0", status, Ordinal);
        Assert.Matches(@"(?m)^ *3 .* starting *$", status);
        Assert.Contains(Kind, await Run(cluster, 1, "doctor", "-o", "json"), Ordinal);
        await Responds(voter, "/metrics", $"millrace_node_problems{{kind=\"{Kind}\",severity=\"error\"}} 1");
        await Responds(voter, "/readyz", "200 ok");
        await Responds(voter, "/readyz?rejoined", "503 This voter's etcd member");

        Directory.Delete(socket, recursive: true);
        status = await Run(cluster, 0, "cluster", "status", "--wait", "100");
        Assert.Equal(3, status.Split('\n').Count(line => line.TrimEnd().EndsWith(version, Ordinal)));
        await Responds(voter, "/metrics", $"millrace_etcd_member_info{{version=\"{version}\"}} 1");
        await Responds(voter, "/readyz?rejoined", "200 ok");
        Assert.False(proxy.Pending());
    }

    [Fact]
    public async Task TheVotersGetOtherAddressesByRestartingTogether()
    {
        await using var cluster = await MillraceCluster.Start();
        await Run(cluster, 0, "topic", "create", "before");
        await Task.WhenAll(cluster.Nodes.Select(node => node.Terminate()));
        var addresses = cluster.Nodes.ToDictionary(node => node.Id, _ => $"127.0.0.1:{FreePort.Next()}");
        var voters = string.Join(',', addresses.Select(it => $"{it.Key}@{it.Value}"));
        foreach (var node in cluster.Nodes)
        {
            node.Settings["controller.quorum.voters"] = voters;
            node.Settings["listeners"] = $"PLAINTEXT://{node.Bootstrap},CONTROLLER://{addresses[node.Id]}";
        }

        await cluster.StartAll();
        await Run(cluster, 0, "cluster", "status", "--wait", "100");
        await Run(cluster, 0, "topic", "create", "after");
        Assert.Contains("before", await Run(cluster, 0, "topic", "list"), Ordinal);
    }

    /// <summary>Waits until the status code, a space and the body contain the text.</summary>
    private static async Task Responds(ClusterNode node, string path, string text)
    {
        using var http = new HttpClient();
        var seen = "";
        await Poll.Until(
            async () =>
            {
                using var response = await http.GetAsync($"http://{node.Http}{path}", Cancellation);
                seen = $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync(Cancellation)}";
                return seen.Contains(text, Ordinal);
            },
            () => $"{path}: {seen}");
    }

    private static async Task<string> Run(MillraceCluster cluster, int? exitCode, params string[] arguments)
    {
        await using var command = InProcess.Start([.. arguments, "--bootstrap", cluster[1].Bootstrap]);
        using var deadline = ChildProcess.Deadline();
        var output = await command.Output.ReadToEndAsync(deadline.Token);
        var code = await command.Exit(deadline.Token);
        Assert.True(exitCode is null || code == exitCode, $"{code}\n{output}{command.Errors}{cluster.Errors}");
        return output;
    }
}
