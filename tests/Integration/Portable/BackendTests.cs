using System.Net;
using Millrace.Admin;
using Millrace.Admin.Topics;
using Millrace.Broker.Hosting;
using Millrace.Client;
using Millrace.Core.Configs;
using Millrace.Shared;

namespace Millrace.Integration.Portable;

/// <summary>The portable back end on Linux. <see cref="SuiteTests"/> runs the other tests on it.</summary>
public sealed class BackendTests
{
    private static readonly string[] Portable = ["--set", "io.backend=portable"];

    [Fact]
    public async Task AKillLosesNothing()
    {
        await using var server = await MillraceServer.Start([.. Portable, .. Faults.Load.Settings]);

        await AssertThatKillsLoseNothing(server, kills: 1, server.Kill);

        Assert.Contains("using the portable back end", server.AllErrors);
    }

    [Fact]
    public async Task WhatItLacksIsRefusedOrReported()
    {
        await using var server = await MillraceServer.Start([.. Portable, "--set", "log.page.cache.bytes=100000000"]);
        using var admin = new KafkaCluster(server.Bootstrap);
        var cancellation = TestContext.Current.CancellationToken;
        await admin.Topics.CreateAsync(new NewTopic("orders"), cancellation: cancellation);

        var refusal = await Assert.ThrowsAsync<ClusterException>(
            () => admin.Topics.CreateAsync(new NewTopic("Orders"), cancellation: cancellation));

        Assert.Contains("'Orders' collides with 'orders'", refusal.Message);
        Assert.Contains("log.page.cache.bytes: no effect", server.Errors);
    }

    [Fact]
    public async Task AClusterIsRefused()
    {
        await using var server = MillraceServer.At($"127.0.0.1:{FreePort.Next()}",
        [
            .. Portable, "--set", "node.id=1",
            "--set", "controller.quorum.voters=1@127.0.0.1:1,2@127.0.0.1:2,3@127.0.0.1:3",
        ]);

        Assert.False(await server.TryStartAgain());

        Assert.Contains("--set: io.backend=portable runs only a single node", server.Errors);
    }

    [Fact]
    public async Task OnlyItsOwnProcessMayUseThePrivatePort()
    {
        var folder = Directory.CreateTempSubdirectory("millrace-portable-");
        var settings = new BrokerSettings([new("io.backend", "portable")]);
        using (var node = Node.Start(folder.FullName, new IPEndPoint(IPAddress.Loopback, 0), settings, _ => { }))
        {
            using var admin = new KafkaCluster($"{node.InProcessAddress}");
            Assert.Empty(await admin.Topics.ListAsync(TestContext.Current.CancellationToken));

            // cat ends only if the server closes the connection.
            var address = node.InProcessAddress;
            Assert.Equal("", await ChildProcess.Run("", "bash", "-c", $"cat </dev/tcp/127.0.0.1/{address.Port}"));
        }

        folder.Delete(recursive: true);
    }

    internal static async Task AssertThatKillsLoseNothing(MillraceServer server, int kills, Func<Task> kill)
    {
        await using var load = new Faults.Load(server);
        for (var round = 0; round < kills; round++)
        {
            await load.Bear(2_000);
            await load.BearStop(kill, server.StartAgain);
        }

        await load.Finish();
        var tally = load.Check();
        Assert.True(tally.IsPerfect, $"{tally}\n{server.Errors}");
    }
}
