using System.Net;
using Confluent.Kafka;
using Millrace.Admin;
using Millrace.Admin.Access;
using Millrace.Base.Config;
using Millrace.Broker;
using Millrace.Broker.Cluster;
using Millrace.Broker.Etcd;
using Millrace.Broker.Etcd.Tunnels;
using Millrace.Broker.Hosting;
using Millrace.Broker.Io.Logins;
using Millrace.Client;
using Millrace.Core.Configs;
using Millrace.Core.Model;
using Millrace.Core.Security;
using Millrace.Integration.Security;
using Millrace.Shared;
using Node = Millrace.Broker.Hosting.Node;
using SecurityProtocol = Millrace.Broker.SecurityProtocol;

namespace Millrace.Integration.Cluster;

/// <summary>Real nodes that log in to each other by SASL, on the listener between brokers and on the controller's.
/// </summary>
public sealed class SaslClusterTests
{
    private const string Modules = "org.apache.kafka.common.security";

    private static readonly string[] Common =
    [
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:node",
        "sasl.scram.initial.credentials=SCRAM-SHA-256=[name=node,password=node-secret];"
        + "SCRAM-SHA-256=[name=app,password=app-secret]",
        "min.insync.replicas=3",
    ];

    [Fact]
    public async Task NodesLogInAndTheirOwnClientsActAsUsersOnEveryNode()
    {
        string[] settings =
        [
            .. Common, "connections.max.reauth.ms=5000",
            $"sasl.jaas.config={Modules}.scram.ScramLoginModule required username=node password=\"node-secret\";",
        ];
        await using var cluster = await MillraceCluster.Start(settings);
        await TlsClient.AssertRoundTrip(cluster.Bootstrap, Scram("node"), "t");
        var voters = cluster.Voters.Split(',')
            .Select((it, i) => new Voter(i + 1, "127.0.0.1", HostPort.Parse(it.Split('@')[1])!.Value.Port)).ToList();

        await AssertOnlyNodesReachEtcd(cluster, voters[0]);

        // The topic is on the other nodes only, so every record passes a relay.
        using var node = StartBroker(cluster.AddBroker(4).Data, voters, settings);
        await node.Ready.WaitAsync(TimeSpan.FromMinutes(2), TestContext.Current.CancellationToken);
        using var admin = new KafkaCluster($"{node.InProcessAddress}", node.ClientPropertiesOf(principal: null));
        var acl = new Acl(
            AclResourceType.Topic, "t", AclPatternType.Literal, "User:app", "192.0.2.7",
            Millrace.Admin.Access.AclOperation.Write, AclPermission.Allow);
        await admin.Acls.CreateAsync([acl], TestContext.Current.CancellationToken);
        var value = new string('x', 900_000);
        await Poll.Until(async () => await Produce(node, "192.0.2.7", value) is null, () => cluster.Errors);
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, await Produce(node, "192.0.2.8", "from elsewhere"));
        using var consumer = new ConsumerBuilder<Ignore, string>(
            new ConsumerConfig(Own(node, principal: null, "127.0.0.1")) { GroupId = "g" }).Build();
        using var deadline = ChildProcess.Deadline();
        consumer.Assign(new TopicPartitionOffset("t", 0, Confluent.Kafka.Offset.Beginning));
        await Poll.Until(() => consumer.Consume(deadline.Token).Message.Value == value, () => "the record is missing");
    }

    [Theory(Explicit = true)]
    [InlineData("PLAIN", "plain.PlainLoginModule required username=node password=x user_node=x;")]
    [InlineData("OAUTHBEARER", "oauthbearer.OAuthBearerLoginModule required clientId=node clientSecret=node-secret;")]
    public async Task NodesLogInByOtherMechanisms(string mechanism, string jaas)
    {
        await using var provider = await OidcProvider.Start();
        await using var cluster = await MillraceCluster.Start(
        [
            .. Common, .. provider.ServerSettings, $"sasl.enabled.mechanisms={mechanism},SCRAM-SHA-256",
            $"sasl.jaas.config={Modules}.{jaas}", $"sasl.oauthbearer.token.endpoint.url={provider.TokenUrl}",
        ]);

        await TlsClient.AssertRoundTrip(cluster.Bootstrap, Scram("node"), "t");
    }

    private static Dictionary<string, string> Scram(string user) => new()
    {
        ["security.protocol"] = "SASL_PLAINTEXT",
        ["sasl.mechanism"] = "SCRAM-SHA-256",
        ["sasl.username"] = user,
        ["sasl.password"] = $"{user}-secret",
    };

    private static async Task AssertOnlyNodesReachEtcd(MillraceCluster cluster, Voter voter)
    {
        await Poll.Until(() => IsGreeted(new("SCRAM-SHA-256", "node", "node-secret")), () => cluster.Errors);
        Assert.False(await IsGreeted(new("SCRAM-SHA-256", "node", "wrong")));
        Assert.False(await IsGreeted(null));
        await Poll.Until(async () =>
        {
            Assert.False(await IsGreeted(new("SCRAM-SHA-256", "app", "app-secret")));
            return cluster[1].AllErrors.Contains("its principal is not in super.users", StringComparison.Ordinal);
        }, () => cluster.Errors);

        async Task<bool> IsGreeted(NodeCredentials? own)
        {
            var security = own is null ? null : new TunnelSecurity(tls: null, new TunnelLogins(new NodeLogin(own)));
            try
            {
                await (await Tunnel.DialAsync(
                    voter, new(9, "", "test"), Purpose.None, security, CancellationToken.None))
                    .Stream.DisposeAsync();
                return true;
            }
            catch (IOException)
            {
                return false;
            }
        }
    }

    /// <summary>Starts a broker in this process, so that the test is one of its own clients.</summary>
    private static Node StartBroker(string data, List<Voter> voters, string[] lines)
    {
        var settings = new BrokerSettings(
            lines.Append("node.id=4").Select(it => it.Split('=', 2)).Select(it => KeyValuePair.Create(it[0], it[1])));
        var protocol = SecurityProtocol.SaslPlaintext;
        var cluster = new ClusterSettings(4, voters) { InterBrokerProtocol = protocol, ControllerProtocol = protocol };
        var logins = new LoginParts(settings, newValidator: null, _ => { });
        return Node.Start(
            data, [new BrokerListener("PLAINTEXT", new IPEndPoint(IPAddress.Loopback, 0)) { Protocol = protocol }],
            settings,
            (tls, _) => new MemberProcess(
                cluster, EtcdStore.Start(cluster, data, _ => { }, tls, logins.TunnelsOf(cluster)), listener: null,
                settings, _ => { }),
            _ => { }, trace: null, logins);
    }

    private static Dictionary<string, string> Own(Node node, KafkaPrincipal? principal, string host) =>
        new ClientSettings($"{node.InProcessAddress}", node.ClientPropertiesOf(principal, IPAddress.Parse(host)))
            .ForLibrdkafka();

    /// <summary>Produces as the user app at an address; returns the error, if any.</summary>
    private static async Task<ErrorCode?> Produce(Node node, string host, string value)
    {
        using var producer = new ProducerBuilder<Null, string>(Own(node, KafkaPrincipal.User("app"), host)).Build();
        using var deadline = ChildProcess.Deadline();
        try
        {
            await producer.ProduceAsync(
                new Confluent.Kafka.TopicPartition("t", 0), new() { Value = value }, deadline.Token);
            return null;
        }
        catch (KafkaException refused)
        {
            return refused.Error.Code;
        }
    }
}
