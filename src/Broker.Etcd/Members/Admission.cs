using System.Diagnostics;
using System.Text.Json.Nodes;
using Millrace.Base;
using Millrace.Broker.Cluster;
using Millrace.Broker.Etcd.Gateway;
using Millrace.Broker.Etcd.Tunnels;

namespace Millrace.Broker.Etcd.Members;

/// <summary>The result of an admission.</summary>
/// <param name="Founders">The identity of the cluster.</param>
/// <param name="Members">The node ids of the members, this one included.</param>
/// <param name="Sponsor">The voter that added this member; null if this member is a founder.</param>
internal sealed record Admitted(string Founders, IReadOnlyList<int> Members, int? Sponsor);

/// <summary>
/// Makes a voter without data a member. Raft is safe only if a member never forgets its votes and its log, so:
/// <para>1. A cluster is founded only when every voter is reachable and empty. A mere majority of empty voters may have
/// lost their disks while the other one has the data.</para>
/// <para>2. A voter acts as a founder only on the disk that it had at the founding.</para>
/// <para>3. Any other empty voter replaces its former member by a new one, which needs a quorum of the others. It does
/// so only if the voter's address leads to itself, so a duplicate cannot remove a running member.</para>
/// <para>4. A node that joins the voters adds a learner, which does not count for the majority.</para>
/// <para>5. The only voter of a setting waits before it founds a cluster. It may be one of several by now, which call.
/// </para>
/// </summary>
internal sealed class Admission(VoterSurvey survey, Func<Greeting> greeting, Action<Notice> log)
{
    private static readonly TimeSpan FirstReport = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan LoneFoundingDelay = TimeSpan.FromSeconds(1.5);

    /// <summary>Returns null if the list of voters turns out not to have this node.</summary>
    /// <exception cref="RefusedNodeException">This node does not belong in the cluster.</exception>
    public async Task<Admitted?> RunAsync(CancellationToken stop)
    {
        var watch = Stopwatch.StartNew();
        for (var reportAt = FirstReport; ; await Task.Delay(VoterSurvey.Interval, stop))
        {
            var (list, responses) = await survey.AskAllAsync(stop);
            if (!list.Keeps(greeting().Node))
                return null;
            if (list is { Epoch: 0, Voters.Count: 1 } && watch.Elapsed < LoneFoundingDelay)
                continue;
            var (admitted, obstacle) = await TryAsync(list, responses, stop);
            if (admitted is not null)
                return admitted;
            if (watch.Elapsed < reportAt)
                continue;
            reportAt = watch.Elapsed + ReportInterval;
            log($"This voter has no quorum data and waits: {obstacle.As("reason")}.");
        }
    }

    private async Task<(Admitted? Admitted, string? Obstacle)> TryAsync(
        VoterList list, VoterResponse[] responses, CancellationToken stop)
    {
        var own = greeting();
        var all = list.Voters.Select(voter => voter.Id).ToList();
        var voters = Array.FindAll(responses, it => list.IsVoter(it.Voter.Id));
        var members = Array.FindAll(voters, it => it is { Problem: null, Greeting.HasData: true });
        var problem = voters.Select(it => it.Problem).FirstOrDefault(it => it is not null);
        if (members.Length == 0 && list.IsVoter(own.Node))
        {
            var founders = voters.Select(it => it.Greeting?.AsFounder);
            return problem is null
                ? (new Admitted(string.Join(',', founders), all, null), null)
                : (null, $"a new cluster needs all its voters, but {problem}");
        }

        if (Array.Find(members, it => it.Greeting!.Founders.Split(',').Contains(own.AsFounder)) is { } founder)
            return (new Admitted(founder.Greeting!.Founders, Greeting.IdsOf(founder.Greeting.Founders), null), null);
        if (responses.Single(it => it.Voter.Id == own.Node).Problem is { } ofOwnAddress)
            return (null, $"it must reach itself at its address in the list of voters, but {ofOwnAddress}");
        if (members.Length * 2 <= voters.Length)
        {
            return (null, "it can rejoin only while a majority of the voters runs with its data"
                + (problem is null ? "" : $", but {problem}"));
        }

        foreach (var sponsor in members)
        {
            try
            {
                var joined = await ReplaceAsync(list, own, sponsor.Voter, stop);
                return (new Admitted(sponsor.Greeting!.Founders, joined, sponsor.Voter.Id), null);
            }
            catch (EtcdException failure)
            {
                problem = $"voter {sponsor.Voter.Id} cannot add it yet ({failure.Message})";
            }
        }

        return (null, problem);
    }

    /// <summary>Removes this voter's former member, adds a new one, and returns the node ids of all members.</summary>
    private async Task<List<int>> ReplaceAsync(VoterList list, Greeting own, Voter sponsor, CancellationToken stop)
    {
        using var etcd = EtcdEndpoint.Through(async cancellation =>
            (await Tunnel.DialAsync(sponsor, own, Purpose.Client, survey.Security, cancellation)).Stream);
        foreach (var member in await ListedMember.AllAsync(etcd, stop))
        {
            // A cancelled addition can leave a learner behind, and etcd allows only one.
            if (member.NodeId == own.Node || (member.IsLearner && list.Find(member.NodeId) is null))
                await member.RemoveAsync(etcd, stop);
        }

        var request = new JsonObject
        {
            ["peerURLs"] = new JsonArray(JsonValue.Create(MemberFolder.PeerUrl(own.Node))),
            ["isLearner"] = !list.IsVoter(own.Node),
        };
        return ListedMember.In(await etcd.CallAsync("cluster/member/add", request, stop)).ConvertAll(it => it.NodeId);
    }
}
