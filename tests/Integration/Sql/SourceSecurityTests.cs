using System.Net;
using System.Text;
using Millrace.Admin;
using Millrace.Admin.Access;
using Millrace.Admin.Settings;
using Millrace.Integration.Connect;
using Millrace.Integration.Http;
using Millrace.Shared;

namespace Millrace.Integration.Sql;

/// <summary>A source's view reads no topic, but has the permissions and the encryption of its tables' topics.</summary>
public sealed class SourceSecurityTests(Servers servers)
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task AViewNeedsItsOwnersPermissionAndLeavesNoPlainCopy()
    {
        await using var bank = await CapturedBank.CreateAsync(servers);
        await using var server = MillraceServer.At(
            $"127.0.0.1:{FreePort.Next()}", SecuredHttp.Arguments(["admin", "ann"]));
        server.Environment = [$"MILLRACE_ENCRYPTION_MASTER_KEY={new string('a', 64)}"];
        await server.StartAgain();
        using var cluster = new KafkaCluster(server.Bootstrap, SecuredHttp.ClientProperties("admin"));
        var reads = SecuredServer.Running.Allow("ann", AclOperation.Read, bank.Name);
        await cluster.Acls.CreateAsync(
            [reads, SecuredServer.Running.Allow("ann", AclOperation.All, "ann_")], Cancellation);
        await RunAsync("admin", $"{bank.CreateSource}; FLUSH");
        foreach (var topic in new[] { $"{bank.Name}.public.accounts", $"{bank.Name}-journal" })
            await cluster.Configs.AlterAsync(new ConfigResource(ConfigResourceType.Topic, topic),
                new Dictionary<string, string?> { ["encryption.enable"] = "true" }, cancellation: Cancellation);
        await RunAsync("ann", "CREATE MATERIALIZED VIEW ann_v AS SELECT holder, cents FROM accounts");

        await cluster.Acls.DeleteAsync(AclFilter.Of(reads), Cancellation);
        await Poll.Until(() => server.Errors.Contains("view ann_v restarts"), () => server.Errors);
        await bank.Postgres.RunAsync("UPDATE accounts SET holder = 'newcomer'");
        Assert.DoesNotContain("newcomer", await RunAsync("admin", "FLUSH; TABLE ann_v"));
        await cluster.Acls.CreateAsync([reads], Cancellation);
        await Poll.Until(async () => (await RunAsync("ann", "TABLE ann_v")).Contains("newcomer"), () => server.Errors);

        Assert.Equal(0, await server.Terminate());
        Assert.DoesNotContain(Directory.GetFiles(server.Data, "*", SearchOption.AllDirectories),
            file => File.ReadAllText(file, Encoding.Latin1).Contains("newcomer"));

        async Task<string> RunAsync(string user, string sql)
        {
            using var http = SecuredHttp.Client($"http://{server.Http}");
            var (status, body) = await http.Send("POST /sql", sql, ("Authorization", $"{SecuredHttp.Basic(user)}"));
            Assert.True(status == HttpStatusCode.OK, $"{sql}: {body}\n{server.Errors}");
            return body;
        }
    }
}
