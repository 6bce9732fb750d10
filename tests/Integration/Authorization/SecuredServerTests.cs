using System.Text.Json.Nodes;
using Millrace.Broker.Io.Audit;
using Millrace.Core.Audit;
using Millrace.Integration.Commands;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Shared;

namespace Millrace.Integration.Authorization;

public sealed class SecuredServerTests(SecuredServer server) : IClassFixture<SecuredServer>
{
    private string Data => server.Node.Data;

    [Fact]
    public void EveryApiAnswersEveryRoleAsApacheKafkaDoes() => TableTests.AssertEqual("broker", server.Table);

    [Fact]
    public void TheTablesHaveEveryApiButTheLoginsThatPrecedeThem() => Assert.Equal(
        [ApiKey.SaslHandshake, ApiKey.SaslAuthenticate],
        Apis.All.Select(api => api.Key)
            .Except(new Cases(server.Shop).OfBroker().Concat(Cases.OfController()).Select(row => row.Key)));

    [Fact]
    public async Task EveryDeniedRequestOfTheTableIsInTheAuditLog()
    {
        string[] codes = ["29", "30", "31", "53"];
        await server.Node.Terminate(); // The table has used up the denials that one window keeps in detail.
        await server.Node.Start();
        using var nobody = await server.Open("nobody");
        using var admin = await server.Open("admin");
        var denied = new HashSet<string>();
        foreach (var row in new Cases(server.Shop).OfBroker())
        {
            var cell = (await row.Run([nobody])).Split(" | ")[1];
            if (codes.Contains(cell.Split(' ')[0]))
                denied.Add($"{row.Key}");
        }

        await admin.Succeed(7, Shop.Create("after-the-denials")); // Its response waits for all earlier entries.

        Assert.Empty(denied.Except(AuditFiles.Newest(Data).Select(entry => entry.Event)
            .Where(it => it is { Principal: "User:nobody", IsAllowed: false }).Select(it => it.Action)));
        Assert.True(denied.Count > 50);
    }

    [Fact]
    public async Task AUsersQuotaThrottlesThatUserOnly()
    {
        using var admin = await server.Open("admin");
        using var writer = await server.Open("writer");
        var quota = new AlterClientQuotasRequest.EntryData
        {
            Entity = [new() { EntityType = "user", EntityName = "writer" }],
            Ops = [new() { Key = "producer_byte_rate", Value = 1000 }],
        };
        await admin.Succeed(1, new AlterClientQuotasRequest { Entries = [quota] });

        var free = (ProduceResponse)await admin.Ask(12, Shop.Produce(Shop.Orders, bytes: 50_000));
        var throttled = (ProduceResponse)await writer.Ask(12, Shop.Produce(Shop.Orders, bytes: 50_000));

        Assert.Equal((0, true), (free.ThrottleTimeMs, throttled.ThrottleTimeMs > 0));
    }

    [Fact]
    public async Task AclsAndAnAcknowledgedChangesAuditEntrySurviveAKill()
    {
        using (var admin = await server.Open("admin"))
            await admin.Succeed(7, Shop.Create("before-the-kill"));
        await server.Node.Kill();
        await server.Node.Start();
        using var reader = await server.Open("reader");

        Assert.Equal([ErrorCode.TopicAuthorizationFailed], await reader.Errors(12, Shop.Fetch(Shop.Secret)));
        await reader.Succeed(12, Shop.Fetch(Shop.Orders));
        var listed = JsonNode.Parse(
            (await Audit("list", Data, "--resource", "before-the-kill", "--kind", "change", "-o", "json")).Output)!;
        var entry = Assert.Single(listed.AsArray())!;
        string[] fields = ["principal", "host", "listener", "action", "allowed"];
        Assert.Equal(
            ["User:admin", "127.0.0.1", "LOGIN", "CreateTopics", "true"], fields.Select(name => $"{entry[name]}"));
        Assert.Contains(AuditFiles.Newest(Data), it => it.Event.Detail.Contains("did not shut down cleanly"));
        Assert.Null(AuditFiles.Verify(Data).Problem);
    }

    [Fact]
    public void TheAuditLogHasLoginsAndReadsButNoPasswordOrRecord()
    {
        var events = AuditFiles.Newest(Data).Select(entry => entry.Event).ToList();
        var text = string.Concat(Directory.GetFiles(Data, "audit-*").Select(File.ReadAllText));

        Assert.Contains(events, it => it is { Kind: AuditKind.Login, Principal: "User:peer", IsAllowed: true });
        Assert.Contains(
            events, it => it is { Principal: "User:reader", Action: "Fetch", Resource: Shop.Orders, IsAllowed: true });
        Assert.DoesNotContain("swordfish", text, StringComparison.Ordinal);
        Assert.DoesNotContain("payload-key", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task VerifyTellsAnIntactLogFromAChangedOneAndFromNone()
    {
        var copy = Directory.CreateTempSubdirectory("millrace-audit-");
        var none = await Audit("verify", copy.FullName);
        var intact = await Audit("verify", Data);
        var file = Directory.GetFiles(Data, "audit-*").Single();
        var text = await File.ReadAllTextAsync(file, TestContext.Current.CancellationToken);
        await File.WriteAllTextAsync(
            Path.Combine(copy.FullName, Path.GetFileName(file)), text.Replace("User:peer", "User:pear"),
            TestContext.Current.CancellationToken);
        var changed = await Audit("verify", copy.FullName, "--expect", intact.Output.Split(' ')[^1].Trim());
        copy.Delete(recursive: true);

        Assert.Equal((2, 0, 1), (none.Code, intact.Code, changed.Code));
        Assert.Contains("was changed: its content does not have its hash", changed.Output, StringComparison.Ordinal);
    }

    private static async Task<(int Code, string Output)> Audit(params string[] arguments)
    {
        using var deadline = ChildProcess.Deadline();
        await using var command = InProcess.Start(["audit", .. arguments]);
        var output = await command.Output.ReadToEndAsync(deadline.Token);
        return (await command.Exit(deadline.Token), output);
    }
}
