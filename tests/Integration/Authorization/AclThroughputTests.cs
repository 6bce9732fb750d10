using System.Diagnostics;
using Millrace.Core.Authorization;
using Millrace.Core.Configs;
using Millrace.Integration.Broker;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;
using Millrace.Shared;

namespace Millrace.Integration.Authorization;

/// <summary>
/// Compares a server with 10,000 ACLs and its audit log to one without either. Each request carries one record, which
/// makes authorization as large a share of the work as it can be. Like the table of <c>./dev bench</c>, it fails on a
/// wrong response, and reports a missed goal.
/// </summary>
public sealed class AclThroughputTests
{
    private const double Goal = 0.95;
    private const int Pipelined = 200;
    private const int Warmup = 200;
    private const int Rounds = 400;
    private const int BatchesPerRound = 2;

    [Fact(Explicit = true)]
    public async Task TenThousandAclsBesideNoAuthorizer()
    {
        await using var open = await MillraceServer.Start();
        await using var secured = await MillraceServer.Start(
            "--set", $"{AuthorizationConfigs.Class}={AuthorizationConfigs.StandardAuthorizer}",
            "--set", "allow.everyone.if.no.acl.found=true");
        await Prepare(open, acls: 0);
        await Prepare(secured, acls: 10_000);
        var produce = Shop.Produce(Shop.Orders, bytes: 100);
        produce.Acks = 1;

        foreach (var request in new IMessage[] { produce, Shop.Fetch(Shop.Orders) })
            await Compare(open, secured, request);
    }

    /// <summary>The client is no super user, and both its grant and the topic's prefixes are among many others.
    /// </summary>
    private static async Task Prepare(MillraceServer server, int acls)
    {
        using var caller = await Caller.Open(server.Port, Caller.Anonymous);
        await caller.Succeed(7, Shop.Create(Shop.Orders));
        if (acls == 0)
            return;
        var others = Enumerable.Range(1, acls - 1).Select(i => Shop.Allow(
            i % 2 == 0 ? "ANONYMOUS" : $"user-{i}", AclOperation.Read, ResourceType.Topic,
            i % 4 == 1 ? Shop.Orders : $"{new string('t', i % 30)}{i}-"));
        await caller.Succeed(3, new CreateAclsRequest
        {
            Creations = [.. others, Shop.Allow("ANONYMOUS", AclOperation.All, ResourceType.Topic, "shop-")],
        });
    }

    /// <summary>The median ratio of short rounds that alternate, so that the machine's other load affects both alike.
    /// </summary>
    private static async Task Compare(MillraceServer open, MillraceServer secured, IMessage request)
    {
        var key = Caller.KeyOf(request);
        byte[] frames = [.. Enumerable.Repeat(RawConnection.Request(key, 12, request), Pipelined).SelectMany(it => it)];
        using var first = await RawConnection.Open(open.Port);
        using var second = await RawConnection.Open(secured.Port);
        var rounds = new List<(double Open, double Secured)>();
        for (var i = 0; i < Warmup + Rounds; i++)
        {
            // Each goes first equally often, because the other's writes are still being flushed when it begins.
            var (before, rate, after) =
                (i % 2 == 0 ? await Rate(first) : 0, await Rate(second), i % 2 == 0 ? 0 : await Rate(first));
            rounds.Add((before + after, rate));
        }

        double Median(Func<(double Open, double Secured), double> of) =>
            rounds.Skip(Warmup).Select(of).Order().ElementAt(Rounds / 2);
        var ratio = Median(round => round.Secured / round.Open);
        TestContext.Current.TestOutputHelper!.WriteLine($"{key}: {Median(round => round.Open):F0} requests/s without "
            + $"an authorizer, {Median(round => round.Secured):F0} with 10,000 ACLs; median ratio {ratio:F3}; "
            + $"at least {Goal}: {(ratio >= Goal ? "met" : "not met")}");

        async Task<double> Rate(RawConnection connection)
        {
            var clock = Stopwatch.StartNew();
            for (var batch = 0; batch < BatchesPerRound; batch++)
            {
                await connection.Send(frames);
                var answer = (await connection.Answer())!;
                Assert.Empty(Caller.ErrorsOf(Caller.Parse(key, 12, answer), 12));

                // All responses have one size, so the client can read them at once and is not the bottleneck.
                Assert.NotNull(await connection.Receive((Pipelined - 1) * (answer.Length + sizeof(int))));
            }

            return BatchesPerRound * Pipelined / clock.Elapsed.TotalSeconds;
        }
    }
}
