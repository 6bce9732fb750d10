using Millrace.Broker.Cluster;
using Millrace.Broker.Etcd.Gateway;
using Millrace.Broker.Etcd.Members;
using Millrace.Shared;

namespace Millrace.Integration.Cluster.Etcd;

/// <summary>Three voters with real etcd members: founding, faults, lost disks and nodes that do not belong.</summary>
public sealed class EtcdMemberTests : IDisposable
{
    private readonly Voter[] _voters = EtcdNode.Voters(3);
    private readonly EtcdNode[] _nodes;

    public EtcdMemberTests() => _nodes = EtcdNode.Of(_voters);

    public void Dispose() => Parallel.ForEach(_nodes, node => node.Dispose());

    [Fact]
    public async Task NoAcknowledgedWriteIsLostWhenMembersAreKilledOrFrozen()
    {
        await StartAll();
        List<string> keys = ["a"];
        var leader = await Leader();
        var killed = leader.ProcessId;
        await leader.Signal("KILL");
        await Put(leader, "b");
        await leader.Logs("etcd exited with code 137 and is restarted");
        await leader.OwnKeys();
        Assert.NotEqual(killed, leader.ProcessId);

        leader = await Leader();
        await leader.Signal("STOP");
        await Put(leader, "c");
        await leader.Signal("CONT");

        // The followers must have made the last write durable, because they form the next quorum alone.
        leader = await Leader();
        await Put(leader, "d");
        await ChildProcess.Run("", "sh", "-c", $"kill -KILL {string.Join(' ', _nodes.Select(it => it.ProcessId))}");
        Parallel.ForEach(_nodes, node => node.Stop());
        var followers = _nodes.Where(node => node != leader).Select(node => node.Start()).ToList();
        await Put(followers[0], "e");
        leader.Start();

        foreach (var node in _nodes)
            Assert.Equal(string.Join(' ', keys), await node.OwnKeys());

        Task Put(EtcdNode node, string key)
        {
            keys.Add(key);
            return node.Put(key);
        }
    }

    [Fact]
    public async Task AFailedCallDoesNotLeadToAMemberThatHangs()
    {
        await StartAll();
        await _nodes[1].Signal("STOP");
        await _nodes[0].OwnKeys();
        var client = new EtcdClient(() => [.. _nodes.Select(node => node.Store.Member!.Endpoint)]);
        var stop = TestContext.Current.CancellationToken;

        // etcd refuses a read without a key.
        await Assert.ThrowsAsync<EtcdException>(() => client.CallAsync("kv/range", [], stop));

        await client.UseAsync(
            member =>
            {
                Assert.NotSame(_nodes[1].Store.Member!.Endpoint, member);
                return Task.CompletedTask;
            },
            stop);
        await _nodes[1].Signal("CONT");
    }

    [Fact]
    public async Task AWipedVoterWaitsForAQuorumOfOthersAndRejoinsAsANewMember()
    {
        await StartAll();
        var former = await MemberId(_nodes[2]);
        _nodes[1].Stop();
        await _nodes[0].Put("b");
        _nodes[0].Stop();
        _nodes[2].Wipe();

        // With the wiped voter's vote, the stale one would become leader without "b".
        _nodes[1].Start();
        await _nodes[2].Start().Waits("it can rejoin only while a majority of the voters runs with its data");
        _nodes[0].Start();

        Assert.Equal("a b", await _nodes[2].OwnKeys());
        Assert.NotEqual(former, await MemberId(_nodes[2]));
        _nodes[0].Stop();
        await _nodes[2].Put("c");
    }

    [Fact]
    public async Task AMajorityOfEmptyVotersDoesNotFoundACluster()
    {
        _nodes[2].Start();
        await _nodes[1].Start().Waits($"a new cluster needs all its voters, but voter {_voters[0]} cannot be reached");
        Assert.Equal(0, _nodes[2].ProcessId);

        await _nodes[0].Start().Put("a");
    }

    [Fact]
    public async Task NodesThatDoNotBelongAreRefusedAndHarmNothing()
    {
        await StartAll();
        var member = await MemberId(_nodes[2]);
        var port = FreePort.Next();
        using var duplicate = new EtcdNode(_nodes[2].Settings, port).Start();
        Assert.Contains("Another running node has node.id 3", await duplicate.Fails());
        duplicate.Stop();
        duplicate.Settings = new ClusterSettings(3, [.. _voters[..2], _voters[2] with { Port = port }]);
        Assert.Contains("Another running node has node.id 3", await duplicate.Start().Fails());

        _nodes[2].Stop();
        using (var foreign = new EtcdNode(_nodes[2].Settings, _voters[2].Port))
        {
            using (var folder = new MemberFolder(foreign.Data))
                folder.Save(new MemberState(Phase.Founding, "z", "1=x,2=y,3=z"));
            Assert.Contains("belong to different clusters", await foreign.Start().Fails());
        }

        // A voter whose setting differs follows the majority's.
        _nodes[2].Settings = new ClusterSettings(3, [.. _voters, new Voter(4, "127.0.0.1", port)]);
        duplicate.Stop();

        Assert.Equal("a", await _nodes[2].Start().OwnKeys());
        Assert.Equal(_voters, _nodes[2].Settings.Voters);
        Assert.Equal(member, await MemberId(_nodes[2]));
    }

    [Fact(Explicit = true)]
    public async Task ADiskThatReturnsAfterItWasReplacedJoinsAgain()
    {
        await StartAll();
        _nodes[2].Stop();
        using (var replacement = new EtcdNode(_nodes[2].Settings, _voters[2].Port).Start())
            await replacement.OwnKeys();
        await _nodes[0].Put("b");

        // The node hears first either that it was replaced, or the leader's heartbeat for its replacement.
        await _nodes[2].Start().Logs("It joins as a new etcd member");

        Assert.Equal("a b", await _nodes[2].OwnKeys());
    }

    private async Task StartAll()
    {
        foreach (var node in _nodes)
            node.Start();
        await _nodes[0].Put("a");
        foreach (var node in _nodes)
            await node.OwnKeys();
    }

    private async Task<EtcdNode> Leader()
    {
        EtcdNode? leader = null;
        await Poll.Until(
            async () =>
            {
                foreach (var node in _nodes)
                {
                    await node.OwnKeys();
                    var status = await node.Store.Member!.Endpoint.CallAsync("maintenance/status", [], default);
                    leader = $"{status["leader"]}" == $"{status["header"]!["member_id"]}" ? node : leader;
                }

                return leader is not null;
            },
            () => "There is no leader.");
        return leader!;
    }

    private static async Task<string> MemberId(EtcdNode node) =>
        $"{(await node.Store.Member!.Endpoint.CallAsync("maintenance/status", [], default))["header"]!["member_id"]}";
}
