using System.Security.Cryptography.X509Certificates;
using Millrace.Base.Config;
using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Broker.Etcd;
using Millrace.Broker.Etcd.Tunnels;
using Millrace.Broker.Io.Tls;
using Millrace.Core.Configs;
using Millrace.Integration.Cluster.Etcd;
using Millrace.Integration.Security;
using Millrace.Shared;

namespace Millrace.Integration.Cluster;

/// <summary>TLS between real nodes, and to a real etcd.</summary>
public sealed class TlsClusterTests : IDisposable
{
    private readonly TestCertificates _certificates = new();

    public void Dispose() => _certificates.Dispose();

    [Fact]
    public async Task NodesReplicateOverTlsAndOnlyTheyReachEtcd()
    {
        await using var cluster = SecuredNodes.Three(
            _certificates, "SSL", "min.insync.replicas=3",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            $"super.users={TestCertificates.NodePrincipal};User:CN=admin", "ssl.client.auth=required");
        await cluster.StartAll();

        await TlsClient.AssertRoundTrip(cluster.Bootstrap, _certificates.ClientProperties("admin"), "t");

        var port = HostPort.Parse(cluster.Voters.Split(',')[0].Split('@')[1])!.Value.Port;
        Assert.True(await IsGreeted(_certificates.Server("CN=node")));
        Assert.False(await IsGreeted(_certificates.Client("CN=alice")));
        Assert.False(await IsGreeted(TestCertificates.NewAuthority("CN=node", issuer: null)));
        Assert.False(await IsGreeted(null));
        var voter = new Voter(1, "127.0.0.1", port);
        await Assert.ThrowsAsync<IOException>(
            () => Tunnel.DialAsync(voter, Greeting(), Purpose.None, security: null, CancellationToken.None));
        await Poll.Until(
            () => cluster[1].AllErrors.Contains("'CN=alice' is not a node's", StringComparison.Ordinal),
            () => cluster.Errors);

        static Greeting Greeting() => new(9, "", "test");

        async Task<bool> IsGreeted(X509Certificate2? own)
        {
            using var deadline = ChildProcess.Deadline();
            try
            {
                using var client = await TlsClient.Open(port, _certificates, own, first: [0xFE]);
                await Greeting().WriteAsync(client.Stream, Purpose.None, deadline.Token);
                return await client.Stream.ReadAsync(new byte[1], deadline.Token) == 1;
            }
            catch (IOException)
            {
                return false;
            }
        }
    }

    [Fact]
    public async Task AnExternalEtcdIsReachedWithAClientCertificate()
    {
        var (url, peers) = ($"https://127.0.0.1:{FreePort.Next()}", $"http://127.0.0.1:{FreePort.Next()}");
        var (own, ca) = (_certificates.ServerFile, _certificates.CaFile);
        await using var etcd = ChildProcess.Start(
            "etcd", "--data-dir", Path.Combine(Path.GetDirectoryName(ca)!, "etcd"), "--listen-client-urls", url,
            "--advertise-client-urls", url, "--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers,
            "--initial-cluster", $"default={peers}", "--cert-file", own, "--key-file", own, "--client-cert-auth",
            "--trusted-ca-file", ca);
        var trust = KeyValuePair.Create("listener.name.etcd.ssl.truststore.location", ca);
        using var known = Store(trust, new("listener.name.etcd.ssl.keystore.location", own));
        using var unknown = Store(trust, new("ssl.keystore.location", own));
        var write = new StoreWrite { Puts = [new("a", [1])] };

        await Poll.Until(async () => await known.WriteAsync(write) == WriteOutcome.Applied, () => etcd.Errors);

        Assert.Null(await unknown.ReadAsync("a", "z"));

        EtcdStore Store(params KeyValuePair<string, string>[] settings) => EtcdStore.Start(
            new ClusterSettings(1, []) { EtcdEndpoints = [url] }, Path.GetDirectoryName(ca)!, _ => { },
            new NodeTls(new BrokerSettings(settings), _ => { }));
    }
}
