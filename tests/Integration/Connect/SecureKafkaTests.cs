using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Millrace.Admin.Access;
using Millrace.Connect;
using Millrace.Connect.Postgres;
using Millrace.Integration.Commands;
using Millrace.Shared;
using AclOperation = Millrace.Admin.Access.AclOperation;
using ClusterUnreachableException = Millrace.Client.ClusterUnreachableException;
using KafkaCluster = Millrace.Admin.KafkaCluster;
using ScramMechanism = Confluent.Kafka.Admin.ScramMechanism;

namespace Millrace.Integration.Connect;

/// <summary>Change data capture into Apache Kafka behind TLS and logins.</summary>
public sealed class SecureKafkaTests(Servers servers)
{
    private const int LoginMs = 1000;
    private const string Modules = "org.apache.kafka.common.security.";
    private const string Login = " required username=\"cdc\" password=\"secret\"";
    private readonly int _ssl = FreePort.Next();
    private readonly int _plain = FreePort.Next();
    private readonly int _scram = FreePort.Next();

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task EveryProtocolAndMechanismWorks()
    {
        servers.Require();
        using var files = new CertificateFiles();
        await using var kafka = await StartAsync(files);
        await servers.Postgres.CreateDatabaseAsync("secure");
        await servers.Postgres.SqlAsync("secure", "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (0)");

        await CapturesAsync(1, _ssl, ("security.protocol", "SSL"), ("ssl.ca.location", files.Authority),
            ("ssl.certificate.location", files.Client), ("ssl.key.location", files.ClientKey));
        await CapturesAsync(2, _ssl, ("security.protocol", "SSL"), ("ssl.truststore.location", files.Authority),
            ("ssl.keystore.location", files.Pkcs12), ("ssl.keystore.password", CertificateFiles.Password));
        await CapturesAsync(3, _plain, ("security.protocol", "SASL_PLAINTEXT"), ("sasl.username", "cdc"),
            ("sasl.password", "secret"));
        foreach (var (id, mechanism) in new[] { (4, "SCRAM-SHA-256"), (5, "SCRAM-SHA-512") })
            await CapturesAsync(id, _scram, ("security.protocol", "SASL_SSL"), ("sasl.mechanism", mechanism),
                ("sasl.jaas.config", $"{Modules}scram.ScramLoginModule{Login};"),
                ("ssl.truststore.location", files.Authority));
        Assert.Equal(Enumerable.Range(0, 6).Select(id => $"{{\"id\":{id}}}"),
            TopicReader.Read(kafka.Bootstrap, ["secure.public.t"]).Select(r => r.Key));

        await RefusedAsync("rejected user cdc", _scram, ("security.protocol", "SASL_SSL"), ("sasl.username", "cdc"),
            ("sasl.password", "wrong"), ("sasl.mechanism", "SCRAM-SHA-512"), ("ssl.ca.location", files.Authority));
        await RefusedAsync("does not support SASL mechanism PLAIN", _scram,
            ("security.protocol", "SASL_SSL"), ("sasl.username", "cdc"),
            ("sasl.password", "secret"), ("ssl.ca.location", files.Authority));
        await RefusedAsync("TLS handshake with Kafka broker", _ssl, ("security.protocol", "SSL"));
        await UnreachableAsync("set security.protocol=SSL", $"127.0.0.1:{_ssl}", "PLAINTEXT");
        await UnreachableAsync("set security.protocol=PLAINTEXT", kafka.Bootstrap, "SSL");
        await RefusedAsync("set security.protocol=SASL_SSL, sasl.mechanism to one of SCRAM-SHA-", _scram,
            ("security.protocol", "SSL"), ("ssl.ca.location", files.Authority));
        await BenchAsync(files);
        await LeastRightsAsync(kafka);
    }

    private async Task BenchAsync(CertificateFiles files)
    {
        const string Trust = " --limit-seconds 0 -X {0} -X security.protocol=";
        var authority = $"ssl.ca.location={files.Authority}";
        await new CommandLine($"127.0.0.1:{_ssl}").Run(
            "bench produce --bytes 1MiB --warm-up 0" + Trust + "SSL -X {1} -X {2}",
            authority, $"ssl.certificate.location={files.Client}", $"ssl.key.location={files.ClientKey}");
        await new CommandLine($"127.0.0.1:{_scram}").Run("bench connections --count 1" + Trust
            + "SASL_SSL -X sasl.mechanism=SCRAM-SHA-256 -X sasl.username=cdc -X sasl.password=secret", authority);
    }

    /// <summary>User app gets one right after another, and then a quota that outlasts its logins.</summary>
    private async Task LeastRightsAsync(PeerKafka kafka)
    {
        const string Id = "millrace-connect-least-least";
        using var admin = new KafkaCluster(kafka.Bootstrap);
        await servers.Postgres.CreateDatabaseAsync("least");
        await servers.Postgres.SqlAsync("least", "CREATE TABLE t (id int PRIMARY KEY, v text); "
            + "INSERT INTO t SELECT i, repeat('x', 10000) FROM generate_series(1, 400) i");
        var properties = ConnectorUnderTest.Properties(servers.Postgres, "least", "s_least");
        (properties["security.protocol"], properties["sasl.username"], properties["sasl.password"]) =
            ("SASL_PLAINTEXT", "app", "secret");
        properties["bootstrap.servers"] = $"127.0.0.1:{_plain}";
        foreach (var topic in new[] { "offsets-least", "least.public.t" })
            await admin.Topics.CreateAsync(new(topic), cancellation: Cancellation);

        await AllowAsync(AclResourceType.Topic, "offsets-least", AclOperation.Write);
        await ProblemsAsync("transactional ID " + Id, "topic least.public.t", "topic offsets-least");
        await using (var refused = new ConnectorUnderTest(properties, ""))
            Assert.Contains(Id, (await Assert.ThrowsAsync<ConnectorException>(refused.EndAsync)).Message);
        await AllowAsync(AclResourceType.TransactionalId, Id, AclOperation.Write);
        await AllowAsync(AclResourceType.Topic, "offsets-least", AclOperation.Read);
        await AllowAsync(AclResourceType.Topic, "least.public.t", AclOperation.Write);
        properties["transaction.timeout.ms"] = "900001";
        await ProblemsAsync("above the broker's transaction.max.timeout.ms");
        properties.Remove("transaction.timeout.ms");

        await admin.Quotas.AlterAsync(new QuotaEntity("app"),
            new Dictionary<string, double?> { ["producer_byte_rate"] = 1_000_000 }, cancellation: Cancellation);
        for (var start = 0; start < 2; start++)
        {
            await using var connector = new ConnectorUnderTest(properties, "");
            await connector.StreamingAsync();
            await ProblemsAsync(); // It must not fence the running connector.
            await connector.CaughtUpAsync(servers.Postgres, "least");
            Assert.DoesNotContain(connector.Log, line => line.Contains("trying again", StringComparison.Ordinal));
        }
        Assert.Equal(400, TopicReader.Count(kafka.Bootstrap, "least.public.t"));

        async Task AllowAsync(AclResourceType type, string name, AclOperation operation)
        {
            var acl = new Acl(type, name, AclPatternType.Literal, "User:app", "*", operation, AclPermission.Allow);
            await admin.Acls.CreateAsync([acl], Cancellation);
            await Poll.Until(async () => (await admin.Acls.ListAsync(AclFilter.Of(acl), Cancellation)).Count > 0,
                () => $"{acl} is not in effect");
        }

        async Task ProblemsAsync(params string[] expected)
        {
            var preflight = await new PostgresPlugin().PreflightAsync(
                PostgresConfig.Of(properties), $"127.0.0.1:{_plain}", Cancellation);
            var found = preflight.Where(f => f.Name == "kafka_refused").ToList();
            Assert.Equal(expected.Length, found.Count);
            Assert.All(expected.Zip(found), pair => Assert.EndsWith(pair.First, pair.Second.Problem));
        }
    }

    private static async Task UnreachableAsync(string said, string address, string protocol)
    {
        using var cluster = new KafkaCluster(
            address, new Dictionary<string, string> { ["security.protocol"] = protocol });
        var away = await Assert.ThrowsAsync<ClusterUnreachableException>(
            () => cluster.DescribeAsync(TestContext.Current.CancellationToken));
        Assert.Contains(said, away.Message, StringComparison.Ordinal);
    }

    private async Task<PeerKafka> StartAsync(CertificateFiles files)
    {
        var listeners = $"SSL://127.0.0.1:{_ssl},SASL_PLAINTEXT://127.0.0.1:{_plain},SASL_SSL://127.0.0.1:{_scram}";
        var kafka = await PeerKafka.StartAsync(
            $"listeners=PLAINTEXT://127.0.0.1:{{port}},CONTROLLER://127.0.0.1:{{controller}},{listeners}",
            $"advertised.listeners=PLAINTEXT://127.0.0.1:{{port}},{listeners}",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL,"
                + "SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL",
            "ssl.keystore.type=PEM", $"ssl.keystore.location={files.Broker}",
            "ssl.truststore.type=PEM", $"ssl.truststore.location={files.Authority}",
            "listener.name.ssl.ssl.client.auth=required",
            "listener.name.sasl_plaintext.sasl.enabled.mechanisms=PLAIN",
            "listener.name.sasl_ssl.sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512",
            $"listener.name.sasl_plaintext.plain.sasl.jaas.config={Modules}plain.PlainLoginModule{Login}"
                + " user_cdc=\"secret\" user_app=\"secret\";",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:ANONYMOUS;User:cdc", "ssl.principal.mapping.rules=RULE:^.*$/cdc/", "quota.window.num=2",
            $"listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config={Modules}scram.ScramLoginModule required;",
            $"listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config={Modules}scram.ScramLoginModule required;",
            $"connections.max.reauth.ms={LoginMs}");
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = kafka.Bootstrap }).Build();
        foreach (var mechanism in new[] { ScramMechanism.ScramSha256, ScramMechanism.ScramSha512 })
            await admin.AlterUserScramCredentialsAsync(
            [
                new UserScramCredentialUpsertion
                {
                    User = "cdc",
                    ScramCredentialInfo = new ScramCredentialInfo { Mechanism = mechanism, Iterations = 4096 },
                    Password = "secret"u8.ToArray(),
                },
            ]);
        return kafka;
    }

    private async Task CapturesAsync(int id, int port, params (string Key, string Value)[] security)
    {
        await using var connector = Connector(port, security);
        await connector.StreamingAsync();
        connector.Log.Clear();
        await servers.Postgres.SqlAsync("secure", $"INSERT INTO t VALUES ({id})");
        // Longer than a login counts: the broker closes the connections of who does not log in again.
        for (var end = Environment.TickCount64 + (2 * LoginMs); Environment.TickCount64 < end;)
            await connector.CaughtUpAsync(servers.Postgres, "secure");
        Assert.DoesNotContain(connector.Log, line => line.Contains("trying again", StringComparison.Ordinal));
    }

    private async Task RefusedAsync(string said, int port, params (string Key, string Value)[] security)
    {
        await using var connector = Connector(port, security);
        var refused = await Assert.ThrowsAsync<ConnectorException>(() => connector.EndAsync());
        Assert.Contains(said, refused.Message, StringComparison.Ordinal);
    }

    private ConnectorUnderTest Connector(int port, (string Key, string Value)[] security)
    {
        var properties = ConnectorUnderTest.Properties(servers.Postgres, "secure", "s_secure");
        properties["bootstrap.servers"] = $"127.0.0.1:{port}";
        properties["key.converter.schemas.enable"] = "false";
        foreach (var (key, value) in security)
            properties[key] = value;
        return new ConnectorUnderTest(properties, "");
    }
}
