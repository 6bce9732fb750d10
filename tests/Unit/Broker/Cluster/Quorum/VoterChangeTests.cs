using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Control;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Core.Audit;
using Millrace.Core.Controller;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Unit.Broker.Cluster.Quorum;

/// <summary>Changes of the voters on a simulated store, which has no members, as with an operator's etcd.</summary>
public sealed class VoterChangeTests
{
    private const StringComparison Ordinal = StringComparison.Ordinal;

    private readonly SimCluster _cluster = new();

    [Fact]
    public void TheActiveControllerIsReplacedAndOnlyVotersLead()
    {
        var audit = new RecordedAudit();
        _cluster.Nodes.ForEach(node => node.Audit = audit);
        var added = WithCandidate();
        var former = _cluster.Controller;
        Assert.Contains(added.Notices, it => it.Problem?.Kind == "controller_not_voter");
        var observer = Assert.Single(Describe().Topics[0].Partitions[0].Observers);

        Assert.Equal(ErrorCode.None, Add(4, observer.ReplicaDirectoryId).ErrorCode);
        Assert.Equal(ErrorCode.None, Remove(former.Id).ErrorCode);

        Assert.NotEqual(former, _cluster.Controller);
        int[] voters = [.. Enumerable.Range(1, 4).Except([former.Id])];
        var described = Describe();
        Assert.Equal(voters, described.Topics[0].Partitions[0].CurrentVoters.Select(it => it.ReplicaId));
        Assert.Equal(voters.Select(id => $"node{id}"), described.Nodes.Select(it => it.Listeners[0].Host));
        Assert.DoesNotContain(described.Topics[0].Partitions[0].CurrentVoters, it => it.ReplicaDirectoryId.IsZero);
        Assert.Equal(["added voter 4@node4:9093", $"removed voter {former.Id}"], audit.Changes);
        Assert.Contains(former.Notices, it => it.Problem?.Kind == "voter_change");
        Assert.Contains(former.Notices, it => it.Problem?.Kind == "voters_setting_outdated");
        Assert.Contains(added.Notices, it => it.Resolved?.Item1 == "controller_not_voter");

        // The removed node has the lower id, so it would win.
        Array.ForEach(voters[..2], id => _cluster[id].Kill());
        Assert.Equal(added, _cluster.Controller);
        Assert.True(former.IsRunning);
    }

    [Fact]
    public void AChangeThatCannotWorkIsRefusedWithItsReason()
    {
        _cluster.Nodes.Add(new SimMember(_cluster, 4));
        _cluster.Form().Run(1000);
        var other = new Uuid(1, 2);

        AssertRefused(Add(1), ErrorCode.DuplicateVoter, "already a voter");
        AssertRefused(Add(4), ErrorCode.InvalidRequest, "is only a broker");
        AssertRefused(Add(5), ErrorCode.RequestTimedOut, "does not run in this cluster");
        AssertRefused(Add(4, other), ErrorCode.InvalidVoterKey, "has the directory id");
        AssertRefused(Add(4, host: "node2"), ErrorCode.InvalidRequest, "is the address of voter 2");
        AssertRefused(Add(1, host: "localhost"), ErrorCode.InvalidRequest, "cannot connect to localhost");
        AssertRefused(Add(4, host: "a b,c"), ErrorCode.InvalidRequest, "the host and port");
        Assert.Equal(ErrorCode.VoterNotFound, Remove(4).ErrorCode);
        Assert.Equal(ErrorCode.VoterNotFound, Remove(3, other).ErrorCode);
        _cluster[3].Kill();
        _cluster.Run(10_000);
        Assert.Contains("would lose its majority", Remove(2).ErrorMessage, Ordinal);
        Assert.DoesNotContain(_cluster.Store.Entries, entry => entry.Key == QuorumKeys.Voters);

        Assert.Equal(ErrorCode.None, Remove(3).ErrorCode);
        Assert.Equal(ErrorCode.None, Remove(2).ErrorCode);
        Assert.Contains("the only voter", Remove(1).ErrorMessage, Ordinal);
    }

    [Fact]
    public void TheFirstChangeWaitsForNodesOfTheLastRelease()
    {
        WithCandidate();
        using var store = _cluster.Store.Connect(9);
        store.Write(new StoreWrite { Deletes = [QuorumKeys.Only(QuorumKeys.Nodes + 2)] }, _ => { });
        _cluster.Run(100);

        AssertRefused(Add(4), ErrorCode.UnsupportedVersion, "Node 2 has not yet run a version");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void AChangeSurvivesTheLossOrRestoreOfTheStore(bool isRestored)
    {
        var added = WithCandidate();
        Assert.Equal(ErrorCode.None, _cluster.Create(_cluster[1], "kept", replicas: 1));
        _cluster[1].Kill();
        var disk = _cluster[1].Disk.Crash();
        _cluster.Form().Run(1000);
        var backup = _cluster.Store.Entries.ToList();
        Assert.Equal(ErrorCode.None, Add(4).ErrorCode);
        Assert.Equal(ErrorCode.None, Remove(3).ErrorCode);
        _cluster.Run(1000);
        _cluster.Nodes.ForEach(node => node.Kill());

        // Node 1 returns from before the change, and all settings are from before it.
        _cluster[1].Disk = disk;
        _cluster.Store.Restore(isRestored ? backup : []);
        _cluster.RunUntil(() =>
        {
            foreach (var node in _cluster.Nodes.Where(it => !it.IsRunning && it.Failure is null or Restarts.ToRejoin))
                node.Start();
            return _cluster.Nodes.TrueForAll(node => node.IsReady && node.Parts.Metadata.Voters?.Ids == "1,2,4");
        });

        Assert.Equal(["kept"], added.Image.Topics.Names);
    }

    [Theory]
    [InlineData("1,2,3", "add 4", "1,2,3 add=4@node4:9093")]
    [InlineData("1,2", "add 4", "etcd adds a member only while all others run")]
    [InlineData("1,2", "remove 2", "would lose its majority")]
    [InlineData("1,2", "remove 3", "1,2,3 remove=3@node3:9093")]
    public void WithItsOwnEtcdTheMembersDecideWhoIsUp(string voting, string asked, string expected)
    {
        Voter[] nodes = [.. Enumerable.Range(1, 4).Select(id => new Voter(id, $"node{id}", 9093))];
        var rules = new VoterRules(new VoterList(1, nodes[..3]), Epoch: 2)
        {
            Brokers = [],
            Records = nodes.ToDictionary(it => it.Id, _ => new NodeRecord(Uuid.Zero, IsController: true)),
            IsHeard = _ => true,
            Probes = [.. nodes.Select(it => new VoterProbe(it, null) { IsVoting = voting.Contains($"{it.Id}") })],
        };

        var decision = rules.Decide(new VoterRequest(asked[0] == 'a', nodes[asked[^1] - '1'], Uuid.Zero));

        Assert.Contains(expected, decision.Next is { } next ? $"{next.Ids} {next.Change}" : decision.Message, Ordinal);
    }

    private static void AssertRefused(AddRaftVoterResponse response, ErrorCode error, string message)
    {
        Assert.Contains(message, response.ErrorMessage, Ordinal);
        Assert.Equal(error, response.ErrorCode);
    }

    /// <summary>Forms the cluster with a fourth node that can become a voter.</summary>
    private SimMember WithCandidate()
    {
        _cluster.Nodes.Add(new SimMember(_cluster, 4) { Settings = { ["process.roles"] = "broker,controller" } });
        _cluster.Form().Run(1000);
        return _cluster[4];
    }

    private DescribeQuorumResponse Describe()
    {
        _cluster.Run(1000);
        var request = new DescribeQuorumRequest
        {
            Topics = [new() { TopicName = TopicName.ClusterMetadata, Partitions = [new()] }],
        };
        return _cluster.Ask<DescribeQuorumResponse>(_cluster[4], ApiKey.DescribeQuorum, request);
    }

    private AddRaftVoterResponse Add(int id, Uuid directory = default, string? host = null)
    {
        var request = new AddRaftVoterRequest
        {
            ClusterId = null,
            TimeoutMs = 30_000,
            VoterId = id,
            VoterDirectoryId = directory,
            Listeners = [new() { Name = "CONTROLLER", Host = host ?? $"node{id}", Port = 9093 }],
        };
        return _cluster.Ask<AddRaftVoterResponse>(_cluster[4], ApiKey.AddRaftVoter, request);
    }

    private RemoveRaftVoterResponse Remove(int id, Uuid directory = default)
    {
        _cluster.Run(1000);
        var request = new RemoveRaftVoterRequest { ClusterId = null, VoterId = id, VoterDirectoryId = directory };
        return _cluster.Ask<RemoveRaftVoterResponse>(_cluster[4], ApiKey.RemoveRaftVoter, request);
    }

    private sealed class RecordedAudit : IAuditLog
    {
        public List<string?> Changes { get; } = [];

        public bool IsEnabled => true;

        public bool RecordsReads => false;

        public void Record(AuditEvent happened)
        {
            if (happened.Kind == AuditKind.Change)
                Changes.Add(happened.Detail);
        }

        public void WhenStored(Action then) => then();
    }
}
