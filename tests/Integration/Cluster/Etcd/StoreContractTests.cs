using System.Collections.Concurrent;
using System.Text;
using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Broker.Etcd;
using Millrace.Broker.Etcd.Gateway;
using Millrace.Broker.Etcd.Members;
using Millrace.Broker.Etcd.Tunnels;
using Millrace.Shared;
using Millrace.Shared.Simulated;

namespace Millrace.Integration.Cluster.Etcd;

/// <summary>The simulated store and real etcd behave alike, so what the simulator shows holds for etcd.</summary>
public sealed class StoreContractTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task TheSimulatedStoreKeepsTheContract()
    {
        // Delays of 0 run at once, and timeouts never.
        var quorum = new SimQuorum((milliseconds, work) => (milliseconds == 0 ? work : null)?.Invoke(), _ => 0);
        using var store = quorum.Connect(1);

        await AssertContract(store);
    }

    [Fact]
    public async Task AVotersMemberKeepsItForANodeThatIsOnlyABroker()
    {
        var voters = EtcdNode.Voters(1);
        using var voter = EtcdNode.Of(voters)[0].Start();
        using var broker = new EtcdNode(new ClusterSettings(2, voters), 0).Start();
        await broker.Put("ready");

        await AssertContract(broker.Store);

        Assert.Empty(Directory.GetFileSystemEntries(broker.Data));
    }

    [Fact]
    public async Task AnOperatorsEtcdKeepsItAndSeparatesClustersByPath()
    {
        using var first = new EtcdNode(new ClusterSettings(1, EtcdNode.Voters(1)), 0);
        var (client, peer) = ($"http://127.0.0.1:{FreePort.Next()}", $"http://127.0.0.1:{FreePort.Next()}");
        await using var etcd = ChildProcess.Start(
            "etcd", $"--data-dir={first.Data}/operators", $"--listen-client-urls={client}", "--log-level=error",
            $"--advertise-client-urls={client}", $"--listen-peer-urls={peer}", "--logger=zap",
            $"--initial-advertise-peer-urls={peer}", $"--initial-cluster=default={peer}");
        first.Settings = first.Settings with { EtcdEndpoints = [$"127.0.0.1:{FreePort.Next()}", client] };
        using var second = new EtcdNode(first.Settings with { EtcdEndpoints = [$"{client}/second"] }, 0).Start();
        await second.Put("a");
        await first.Start().Put("ready");

        await AssertContract(first.Store);

        Assert.Equal("a=a", Text((await second.Store.ReadAsync("a", "z"))!.Entries));
    }

    [Fact]
    public async Task AnEtcdWithoutItsGatewayIsNamedWithTheSetting()
    {
        using var node = EtcdNode.Of(EtcdNode.Voters(1))[0];
        var (client, peer) = ($"http://127.0.0.1:{FreePort.Next()}", $"http://127.0.0.1:{FreePort.Next()}");
        await using var etcd = ChildProcess.Start(
            "etcd", $"--data-dir={node.Data}/operators", $"--listen-client-urls={client}", "--log-level=error",
            $"--advertise-client-urls={client}", $"--listen-peer-urls={peer}", "--logger=zap",
            $"--initial-advertise-peer-urls={peer}", $"--initial-cluster=default={peer}",
            "--enable-grpc-gateway=false");
        using var endpoint = new EtcdEndpoint(new Uri(client));

        EtcdException? failure = null;
        await Poll.Until(
            async () =>
            {
                failure = await Assert.ThrowsAsync<EtcdException>(
                    () => endpoint.CallAsync("maintenance/status", [], Cancellation));
                return failure.IsLasting;
            },
            () => $"{failure}");

        Assert.Contains("enable-grpc-gateway: true", failure!.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task MaintenanceShrinksTheDatabaseAndEndsAWatchOfDiscardedHistory()
    {
        using var node = EtcdNode.Of(EtcdNode.Voters(1))[0].Start();
        await node.Put("a");
        var member = node.Store.Member!.Endpoint;
        var maintenance = new EtcdMaintenance(new(() => [member]), member, _ => { }) { MinDefragmentBytes = 0 };
        for (var i = 0; i < 4; i++)
            await node.Store.WriteAsync(new() { Puts = [new("a", new byte[IQuorumStore.MaxWriteBytes])] });
        await node.Put("a");
        var database = $"{node.Data}/{MemberFolder.Name}/data/member/snap/db";

        await Poll.Until(
            async () =>
            {
                await node.Put("a");
                await maintenance.RunOnceAsync(Cancellation);
                return new FileInfo(database).Length < 1 << 20 && await IsDiscarded(revision: 3);
            },
            () => $"The database has {new FileInfo(database).Length} bytes.");

        Assert.Equal("a=a", Text((await node.Store.ReadAsync("a", "z"))!.Entries));

        async Task<bool> IsDiscarded(long revision)
        {
            var ended = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
            using var watch = node.Store.Watch(
                "a", "z", revision, _ => ended.TrySetResult(false), () => ended.TrySetResult(true));
            return await ended.Task;
        }
    }

    [Theory]
    [InlineData("ftp://host:1")]
    [InlineData("http://user:secret@host:1")]
    [InlineData("http://host:1/a", "http://host:2/b")]
    public void UnusableEndpointsAreRefusedWithoutShowingThem(params string[] endpoints)
    {
        var settings = new ClusterSettings(1, []) { EtcdEndpoints = endpoints };
        using var node = new EtcdNode(settings, 0);

        var refusal = Assert.Throws<RefusedNodeException>(() => EtcdStore.Start(settings, node.Data, _ => { }));

        Assert.Contains("metadata.etcd.endpoints", refusal.Message);
        Assert.DoesNotContain("secret", refusal.Message);
    }

    [Fact]
    public void AMissingEtcdIsNamedWithTheRemedy() => Assert.Contains(
        "runs etcd, which is not on PATH: install it (Debian: apt install etcd-server)",
        Assert.Throws<RefusedNodeException>(() => EtcdProcess.Command("/nonexistent")).Message);

    private static async Task AssertContract(IQuorumStore store)
    {
        var empty = (await store.ReadAsync("a", "e"))!;
        Assert.Empty(empty.Entries);
        await Write(WriteOutcome.Applied, new() { Conditions = [("a", null)], Puts = [Put("b", ""), Put("a", "1")] });
        await Write(WriteOutcome.Rejected, new() { Conditions = [("a", null)], Puts = [Put("c", "x")] });
        await Write(WriteOutcome.Rejected, new() { Conditions = [("c", [])], Puts = [Put("c", "x")] });
        await Write(WriteOutcome.Rejected, new() { Conditions = [("b", []), ("a", [0])], Deletes = [("a", "e")] });
        Assert.Equal("a=1", Text((await store.ReadAsync("a", "e", limit: 1))!.Entries));

        var seen = new ConcurrentQueue<string>();
        using var watch = store.Watch(
            "a", "e", empty.Revision, puts => seen.Enqueue(Text(puts)), () => seen.Enqueue("end"));
        await Write(WriteOutcome.Applied, new()
        {
            Conditions = [("b", []), ("a", "1"u8.ToArray())],
            Deletes = [("a", "b")],
            Puts = [Put("d", "4"), Put("e", "5")],
        });
        // On a busy machine the largest write may outlast the store's timeout, which leaves its outcome unknown.
        var largest = new StoreWrite { Puts = [new("f", new byte[IQuorumStore.MaxWriteBytes])] };
        await Poll.Until(async () => await store.WriteAsync(largest) == WriteOutcome.Applied, () => "not written");
        await Write(WriteOutcome.Applied, new() { Puts = [Put("c", "3")] });

        Assert.Equal("b= c=3 d=4", Text((await store.ReadAsync("a", "e"))!.Entries));
        Assert.Equal(IQuorumStore.MaxWriteBytes, (await store.ReadAsync("f", "g"))!.Entries[0].Value.Length);
        await Poll.Until(() => seen.Any(puts => puts.Contains("c=3")), () => string.Join('|', seen));
        Assert.Equal("b= a=1 d=4 c=3", string.Join(' ', seen));
        Assert.Contains(seen, puts => puts.Contains("b= a=1"));

        async Task Write(WriteOutcome expected, StoreWrite write) =>
            Assert.Equal(expected, await store.WriteAsync(write));
    }

    private static StoreEntry Put(string key, string value) => new(key, Encoding.ASCII.GetBytes(value));

    private static string Text(IEnumerable<StoreEntry> entries) =>
        string.Join(' ', entries.Select(entry => $"{entry.Key}={Encoding.ASCII.GetString(entry.Value)}"));
}
