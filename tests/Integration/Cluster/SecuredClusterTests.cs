using System.Net;
using Millrace.Admin;
using Millrace.Admin.Access;
using Millrace.Integration.Connect;
using Millrace.Shared;
using static Millrace.Integration.Http.SecuredServer.Running;

namespace Millrace.Integration.Cluster;

public sealed class SecuredClusterTests(Servers servers)
{
    [Fact]
    public async Task AConnectorKeepsItsPrincipalOnEveryNode()
    {
        servers.Require();
        await servers.Postgres.CreateDatabaseAsync("three");
        await servers.Postgres.SqlAsync("three", "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)");
        using var certificates = new TestCertificates();
        await using var cluster = SecuredNodes.Three(certificates, "SASL_PLAINTEXT", "sasl.enabled.mechanisms=PLAIN",
            "listener.name.clients.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule "
                + "required user_admin=\"admin-secret\" user_writer=\"writer-secret\";",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            $"super.users=User:admin;{TestCertificates.NodePrincipal}");
        await cluster.StartAll();
        using var admin = new KafkaCluster(cluster.Bootstrap, SecuredHttp.ClientProperties("admin"));
        await admin.Acls.CreateAsync(
        [
            Allow("writer", AclOperation.All, "/connectors/shop"), Allow("writer", AclOperation.All, "shop"),
            Allow("writer", AclOperation.Write, "millrace-connect-shop", AclResourceType.TransactionalId),
        ], TestContext.Current.CancellationToken);

        var last = "";
        await UntilAsync(cluster[1], "PUT /connectors/shop/config", "User:writer", $$"""
            {"database.hostname":"127.0.0.1","database.port":"{{servers.Postgres.Port}}","database.user":"postgres",
            "database.dbname":"three","slot.name":"three","topic.prefix":"shop","offset.storage.topic":"shop.at",
            "topic.creation.default.partitions":"3"}
            """);
        foreach (var node in cluster.Nodes)
        {
            await UntilAsync(node, "GET /connectors/shop/status", "\"committed\":1");
            using var anonymous = SecuredHttp.Client($"http://{node.Http}");
            Assert.Equal(HttpStatusCode.Unauthorized, (await anonymous.Send("GET /connectors")).Status);
        }

        await UntilAsync(cluster[2], "PATCH /connectors/shop/config", "User:writer",
            """{"topic.prefix":"payroll","slot.name":"three_denied"}""");
        await UntilAsync(cluster[3], "GET /connectors/shop/status", "FAILED");
        Assert.True(last.Contains("authoriz", StringComparison.OrdinalIgnoreCase), last);

        async Task UntilAsync(ClusterNode node, string route, string wanted, string? json = null)
        {
            using var writer = SecuredHttp.Client($"http://{node.Http}");
            writer.DefaultRequestHeaders.Authorization = SecuredHttp.Basic("writer");
            await Poll.Until(
                async () => (last = (await writer.Send(route, json)).Body).Contains(wanted), () => $"{route}: {last}");
        }
    }
}
