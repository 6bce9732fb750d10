using System.Diagnostics;
using Millrace.Base;
using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Broker.Etcd.Gateway;
using Millrace.Broker.Etcd.Tunnels;

namespace Millrace.Broker.Etcd.Members;

/// <summary>
/// The voters' etcd members, as a controller sees and changes them through etcd's membership API.
/// <para>1. A member is changed only if the list was still stored after the member was listed. Member ids are never
/// used again, so a controller that acts late cannot touch a later member.</para>
/// </summary>
internal sealed class EtcdMembers(
    ClusterSettings settings, VoterSurvey survey, VoterEndpoints voters, EtcdClient client, EtcdKeyValues keys,
    CancellationToken stop) : IQuorumMembers
{
    private const string Unreachable = "voter_unreachable";
    private static readonly TimeSpan ReportAfter = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan AddressCheck = TimeSpan.FromMilliseconds(500);

    public void Probe(IReadOnlyList<Voter> nodes, Action<IReadOnlyList<VoterProbe>> done) =>
        _ = Task.Run(async () => done(await Task.WhenAll(nodes.Select(ProbeAsync))));

    public void Reconcile(VoterList list, Action<string?> done) => _ = Task.Run(async () =>
    {
        string? obstacle = null;
        try
        {
            await client.UseAsync(async etcd => obstacle = await ReconcileAsync(etcd, list), stop);
        }
        catch (EtcdException failure)
        {
            obstacle = $"etcd does not respond ({failure.Message})";
        }

        done(obstacle);
    });

    /// <summary>Keeps <see cref="KnownVoters.IsMisplaced"/> up to date, until the store stops.</summary>
    public async Task CheckOwnAddressAsync(Action<Notice> log)
    {
        Voter? reached = null;
        var isReported = false;
        for (var failing = Stopwatch.StartNew(); ; await Task.Delay(AddressCheck, stop))
        {
            // While the settings give the addresses, a voter need not be able to connect to itself, as behind NAT.
            var list = settings.Known.InForce;
            var listed = list.Epoch == 0 && list.HasVotersOf(settings.Seed) ? null : list.Find(settings.NodeId);
            var problem = listed is null || listed == reached ? null : (await ProbeAsync(listed)).Problem;
            settings.Known.IsMisplaced = problem is not null;
            if (problem is null)
            {
                if (isReported)
                    log.Resolve(Unreachable);
                reached = listed;
                isReported = false;
                failing.Restart();
            }
            else if (!isReported && await NewAddressAsync() is var moved
                && (moved is not null || failing.Elapsed > ReportAfter))
            {
                isReported = true;
                var entry = moved is null ? $"{settings.NodeId}@HOST:PORT" : $"{moved}";
                log.Report(new Problem(Unreachable, ProblemSeverity.Error,
                    $"This voter is not at its address in the list of voters: {problem}.",
                    $"If it has moved, run 'millrace cluster voter add {entry}'."));
            }
        }
    }

    /// <summary>This voter's entry in its own setting, if that is not the listed one and the node is there.</summary>
    private async Task<Voter?> NewAddressAsync()
    {
        var own = settings.Seed.FirstOrDefault(voter => voter.Id == settings.NodeId);
        var isNew = own is not null && !settings.Known.InForce.Members.Any(own.HasAddressOf);
        return isNew && (await ProbeAsync(own!)).Problem is null ? own : null;
    }

    private async Task<VoterProbe> ProbeAsync(Voter voter)
    {
        try
        {
            var (_, greeting, problem) = await survey.AskAsync(voter, stop);
            return new VoterProbe(voter, problem)
            {
                HasResponse = greeting is not null,
                OtherNode = greeting?.Node == voter.Id ? null : greeting?.Node,
                IsVoting = problem is null && greeting!.IsVoting,
            };
        }
        catch (RefusedNodeException duplicate)
        {
            return new VoterProbe(voter, duplicate.Message) { HasResponse = true };
        }
    }

    private async Task<string?> ReconcileAsync(EtcdEndpoint etcd, VoterList list)
    {
        var members = await ListedMember.AllAsync(etcd, stop);
        var (from, to) = QuorumKeys.Only(QuorumKeys.Voters);
        var stored = keys.RangeOf(await etcd.CallAsync("kv/range", keys.Range(from, to), stop)).Entries;
        if (stored is not [{ Value: var value }] || !value.AsSpan().SequenceEqual(list.Bytes))
            return "the list of voters has changed";
        try
        {
            foreach (var member in members.Where(it => !list.Keeps(it.NodeId)))
            {
                await TakeLeadershipAsync(etcd, member, list);
                await member.RemoveAsync(etcd, stop);
            }

            if (list.Change is not { IsAddition: true, Voter.Id: var joining })
                return null;
            if (members.Find(it => it.NodeId == joining) is not { } added)
                return "it has not added its etcd member; its log says why";
            if (added.IsLearner)
                await etcd.CallAsync("cluster/member/promote", new() { ["ID"] = added.Id }, stop);
            return null;
        }
        catch (EtcdException refusal)
        {
            return $"etcd does not allow that yet ({refusal.Message})";
        }
    }

    /// <summary>The removal of etcd's leader would stop the quorum until the others have elected one.</summary>
    private async Task TakeLeadershipAsync(EtcdEndpoint etcd, ListedMember leaving, VoterList list)
    {
        var status = await etcd.CallAsync("maintenance/status", [], stop);
        var successor = $"{status["header"]!["member_id"]}";
        if ($"{status["leader"]}" != leaving.Id || successor == leaving.Id || list.Find(leaving.NodeId) is not { } at)
            return;
        try
        {
            await voters.Of(at).CallAsync("maintenance/transfer-leadership", new() { ["targetID"] = successor }, stop);
        }
        catch (EtcdException)
        {
            // The removal works without it, and some versions respond without the usual header.
        }
    }
}
