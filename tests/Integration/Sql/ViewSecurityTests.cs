using System.Net;
using System.Text;
using Millrace.Admin;
using Millrace.Admin.Access;
using Millrace.Admin.Topics;
using Millrace.Integration.Http;
using Millrace.Shared;

namespace Millrace.Integration.Sql;

/// <summary>A view has its owner's permissions, and the encryption of its inputs.</summary>
public sealed class ViewSecurityTests
{
    private const string Secret = "a-patient-name";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task AViewReadsAsItsOwnerAndLeavesNoPlainCopy()
    {
        await using var server = MillraceServer.At(
            $"127.0.0.1:{FreePort.Next()}", SecuredHttp.Arguments(["admin", "ann", "bob"]));
        server.Environment = [$"MILLRACE_ENCRYPTION_MASTER_KEY={new string('a', 64)}"];
        await server.StartAgain();
        using var cluster = new KafkaCluster(server.Bootstrap, SecuredHttp.ClientProperties("admin"));
        await cluster.Topics.CreateAsync(
            new NewTopic("visits") { Configs = new Dictionary<string, string> { ["encryption.enable"] = "true" } },
            cancellation: Cancellation);
        var reads = SecuredServer.Running.Allow("ann", AclOperation.Read, "visits");
        await cluster.Acls.CreateAsync(
        [
            reads, SecuredServer.Running.Allow("ann", AclOperation.All, "ann_"),
            SecuredServer.Running.Allow("bob", AclOperation.Read, "ann_"),
            SecuredServer.Running.Allow("bob", AclOperation.All, "bob_"),
        ], Cancellation);
        const string Query = "SELECT name, sum(1 / n) AS n FROM visits GROUP BY name";
        var insert = $"INSERT INTO visits VALUES ('{Secret}', 1), ('{Secret}', 0)";
        await ExpectAsync("admin", $"CREATE STREAM visits (name text, n int); {insert}", "INSERT");
        await ExpectAsync("ann", $"CREATE MATERIALIZED VIEW ann_v AS {Query}; TABLE ann_v", "\"n\":1");
        await ExpectAsync("bob", "CREATE MATERIALIZED VIEW bob_v AS TABLE ann_v; TABLE bob_v", "\"n\":1");
        await ExpectAsync("ann", $"CREATE MATERIALIZED VIEW other AS {Query}", "Create on Topic other", denied: true);
        await ExpectAsync("ann", "INSERT INTO visits SELECT 'x', 1 EMIT CHANGES", "Write", denied: true);
        string[] forbidden =
        [
            $"CREATE MATERIALIZED VIEW bob_w AS {Query}", "DROP VIEW ann_v CASCADE", "PAUSE ann_v",
            "TEST ann_v EXPECT NO ROWS", "CREATE STREAM c (x text) WITH (topic = 'millrace-sql-catalog')",
            "CREATE INDEX ON ann_v (n)", "ALTER STREAM visits ADD x int",
        ];
        foreach (var sql in forbidden)
            await ExpectAsync("bob", sql, "42501", denied: true);
        var source = $"CREATE SOURCE shop FROM 'postgresql://bob@{server.Bootstrap}/shop' FOR ALL TABLES";
        Assert.Matches("Create.*shop-source", (await SendAsync("bob", source)).Body);

        // The view stops when its owner loses the permission, and continues when it returns.
        await cluster.Acls.DeleteAsync(AclFilter.Of(reads), Cancellation);
        await Poll.Until(() => server.Errors.Contains("view ann_v restarts"), () => server.Errors);
        await ExpectAsync("admin", $"{insert}; FLUSH; TABLE ann_v", "\"n\":1");
        await cluster.Acls.CreateAsync([reads], Cancellation);
        await Poll.Until(async () => (await SendAsync("bob", "TABLE bob_v")).Body.Contains("\"n\":2"),
            () => server.Errors);

        Assert.Equal(0, await server.Terminate());
        var files = Directory.GetFiles(server.Data, "*", SearchOption.AllDirectories);
        Assert.Contains(files, file => file.Contains("ann_v.dropped-0"));
        Assert.Contains(files, file => file.EndsWith(".state", StringComparison.Ordinal));
        Assert.DoesNotContain(files, file => File.ReadAllText(file, Encoding.Latin1).Contains(Secret));

        async Task<(HttpStatusCode Status, string Body)> SendAsync(string user, string sql)
        {
            using var http = SecuredHttp.Client($"http://{server.Http}");
            return await http.Send("POST /sql", sql, ("Authorization", $"{SecuredHttp.Basic(user)}"));
        }

        async Task ExpectAsync(string user, string sql, string part, bool denied = false)
        {
            var (status, body) = await SendAsync(user, sql);
            Assert.True(status == (denied ? HttpStatusCode.Forbidden : HttpStatusCode.OK) && body.Contains(part),
                $"{sql}: {status} {body}\n{server.Errors}");
        }
    }
}
