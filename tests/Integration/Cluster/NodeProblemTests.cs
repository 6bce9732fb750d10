using System.Net;
using System.Security.Cryptography;
using Millrace.Integration.Commands;
using Millrace.Shared;

namespace Millrace.Integration.Cluster;

/// <summary>What nodes report about themselves shows in the status, in doctor and in the metrics.</summary>
public sealed class NodeProblemTests
{
    private const string Sink = """
        {"connector.class": "HttpSinkConnector", "topics": "none", "http.api.url": "http://HTTP/livez",
         "auth.type": "BASIC", "connection.user": "u", "connection.password": "PASSWORD"}
        """;

    [Fact]
    public async Task ABrokersOverriddenSettingsAndAForgottenThrottleAreReported()
    {
        await using var cluster = new MillraceCluster();
        var broker = cluster.AddBroker(4);
        broker.Settings["min.insync.replicas"] = "3";
        broker.Settings["num.partitions"] = "4";
        await cluster.StartAll();
        var command = new CommandLine(cluster[1].Bootstrap);
        await command.Run("topic create moved -c leader.replication.throttled.replicas=0:1");

        await UntilStatus(command, "node 4: min.insync.replicas=3 is not in force",
            "node 4: num.partitions=4 is not in force", "The replication of topic moved is throttled");
        using var http = SecuredHttp.Client($"http://{broker.Http}");
        Assert.Contains("""millrace_node_problems{kind="setting_not_in_force",severity="warning"} 2""",
            (await http.Send("GET /metrics")).Body, StringComparison.Ordinal);

        // A new controller reports the throttle only after it has seen it twice.
        await Poll.Until(
            async () => (await command.Try("", "doctor -o json")).Output
                .Contains("throttle_forgotten", StringComparison.Ordinal),
            () => cluster.Errors);
    }

    [Fact]
    public async Task AnExpiredCertificateIsAnErrorUntilItIsReplaced()
    {
        using var certificates = new TestCertificates();
        using var expired = certificates.Server("CN=node", days: -1);
        using var valid = certificates.Server("CN=node");
        await using var server = MillraceServer.In(Path.Combine(Path.GetDirectoryName(certificates.CaFile)!, "data"),
            "--set", $"listener.name.https.ssl.truststore.location={certificates.CaFile}",
            "--set", $"listener.name.https.ssl.keystore.location={certificates.Pem("https.pem", expired)}");
        server.HttpScheme = "https://";
        await server.StartAgain();
        var command = new CommandLine(server.Bootstrap);

        var (code, status, _) = await command.Try("", "cluster status");
        Assert.Equal(1, code);
        Assert.Contains("certificate of listener HTTPS was valid only until", status, StringComparison.Ordinal);
        certificates.Pem("https.pem", valid);
        await command.Run("cluster status --wait 120");

        using var endingSoon = TestCertificates.NewAuthority(certificates.Authority.Subject, issuer: null, days: 5);
        certificates.Write("ca.pem", endingSoon.ExportCertificatePem());
        await UntilStatus(command, "CN=Test CA in the chain of listener HTTPS is valid only until");
    }

    [Fact]
    public async Task AConnectorWhoseKeyIsLostFailsAndCanBeCreatedAgainOrDeleted()
    {
        await using var cluster = await MillraceCluster.Start($"encryption.master.key={NewKey()}");
        using var http = SecuredHttp.Client($"http://{cluster[1].Http}");
        foreach (var name in new[] { "again", "gone" })
            Assert.Equal(HttpStatusCode.Created, (await Put(name, "hunter2")).Status);
        await Task.WhenAll(cluster.Nodes.Select(node => node.Terminate()));
        var key = NewKey();
        cluster.Nodes.ForEach(node => node.Settings["encryption.master.key"] = key);
        await cluster.StartAll();

        await UntilStatus(new CommandLine(cluster.Bootstrap), "The secrets of connector gone need the key");
        Assert.Contains("is hidden; give it again", (await Put("again", "********")).Body, StringComparison.Ordinal);
        Assert.Matches("FAILED.*need the key", (await http.Send("GET /connectors/again/status")).Body);
        Assert.Equal(HttpStatusCode.OK, (await Put("again", "hunter3")).Status);
        Assert.Equal(HttpStatusCode.NoContent, (await http.Send("DELETE /connectors/gone")).Status);
        Assert.DoesNotContain("FAILED", (await http.Send("GET /connectors/again/status")).Body);

        Task<(HttpStatusCode Status, string Body)> Put(string name, string password) => http.Send(
            $"PUT /connectors/{name}/config",
            Sink.Replace("HTTP/", $"{cluster[1].Http}/", StringComparison.Ordinal)
                .Replace("PASSWORD", password, StringComparison.Ordinal));
    }

    private static string NewKey() => Convert.ToHexString(RandomNumberGenerator.GetBytes(32));

    private static Task UntilStatus(CommandLine command, params string[] texts)
    {
        var status = "";
        return Poll.Until(
            async () =>
            {
                status = (await command.Try("", "cluster status")).Output;
                return texts.All(text => status.Contains(text, StringComparison.Ordinal));
            },
            () => status);
    }
}
