using Millrace.Broker.Cluster;

namespace Millrace.Broker.Etcd.Tunnels;

/// <summary>
/// Corrects this node's list of voters from the other nodes' greetings, so that it finds the quorum although its
/// settings or its data directory are outdated. Thread-safe.
/// <para>1. A node with etcd data takes a list only from nodes of the same etcd cluster.</para>
/// <para>2. A changed list gives way to an older one only if most of its voters have founded another etcd cluster.
/// </para>
/// </summary>
internal sealed class VoterDiscovery(ClusterSettings settings)
{
    private volatile string _founders = "";

    /// <summary>The etcd cluster of the voters that have this node's list; empty until one has responded.</summary>
    public string Founders => _founders;

    private KnownVoters Known => settings.Known;

    /// <summary>Takes in the greeting of a caller. A voter that has lost its disk learns from it that it is one.
    /// </summary>
    public void OnCall(Greeting mine, Greeting theirs)
    {
        var isLost = !mine.HasData && !Known.HasJoined && theirs.KnownList.Find(mine.Node) is not null;
        if (isLost || mine.SharesClusterWith(theirs))
            Known.Learn(theirs.KnownList);
    }

    /// <param name="mine">This node's greeting, with the list that was asked.</param>
    /// <param name="ofMembers">The responses of the list's members.</param>
    /// <param name="ofOthers">The responses at the other addresses in the settings.</param>
    public void OnResponses(Greeting mine, VoterResponse[] ofMembers, VoterResponse[] ofOthers)
    {
        var list = mine.KnownList;
        var confirmed = ofMembers.Where(it => it.Confirms(list)).CountBy(it => it.Greeting!.Founders)
            .OrderByDescending(it => it.Value).FirstOrDefault().Key;
        _founders = confirmed ?? _founders;
        var cluster = mine.HasData ? mine.Founders : confirmed;
        var peers = ofMembers.Concat(ofOthers).Where(it => it.IsOfExpectedNode).Select(it => it.Greeting!)
            .Where(it => it.Process != mine.Process && (cluster is null || it.Founders == cluster))
            .DistinctBy(it => it.Node).ToList();
        if (peers.Select(it => it.KnownList).MaxBy(it => it.Epoch) is { } newest && newest.Epoch > list.Epoch)
        {
            Known.Learn(newest);
            return;
        }

        var differing = peers.FindAll(it => it is { HasData: true, KnownList.Voters.Count: > 0 }
            && !it.KnownList.IsSameAs(list));
        var better = list.Epoch > 0 ? OfNewFounding(mine, differing)
            : list.Voters.Count == 0 ? differing.FirstOrDefault()?.KnownList ?? OfBootstrapServers(mine, ofOthers)
            : cluster is null ? OfOtherVoters(list, differing) ?? OfMajority(differing)
            : OfMajority(differing);
        if (better is not null)
            Known.Adopt(better);
        else if (list.Epoch > 0 && AreAtSeed(list, ofMembers, ofOthers))
            Known.Relocate();
    }

    /// <summary>One node does not decide on other addresses alone: it may be the last that has the former setting.
    /// </summary>
    private static VoterList? OfOtherVoters(VoterList list, List<Greeting> peers) =>
        peers.Select(it => it.KnownList).FirstOrDefault(theirs => theirs.Ids != list.Ids);

    /// <summary>The setting of a majority of the voters.</summary>
    private static VoterList? OfMajority(List<Greeting> peers) => peers.Select(it => it.KnownList)
        .FirstOrDefault(list => peers.Count(it => it.KnownList.IsSameAs(list)) * 2 > list.Voters.Count);

    /// <summary>The first voters of a new cluster, if this node is one and none of them has another list.</summary>
    private static VoterList? OfBootstrapServers(Greeting mine, VoterResponse[] responses)
    {
        if (responses.Any(it => it.Greeting is null) || responses.All(it => it.Greeting!.Process != mine.Process))
            return null;
        var list = new VoterList(0, [.. responses.Select(it => it.Voter with { Id = it.Greeting!.Node })]);
        var isAgreed = responses.Select(it => it.Greeting!.KnownList)
            .All(theirs => theirs.Voters.Count == 0 || theirs.IsSameAs(list));
        return isAgreed && list.Voters.DistinctBy(it => it.Id).Count() == responses.Length ? list : null;
    }

    private VoterList? OfNewFounding(Greeting mine, List<Greeting> peers)
    {
        var list = mine.KnownList;
        return mine.HasData ? null : peers.Where(it => list.IsVoter(it.Node) && it.Founders != _founders)
            .GroupBy(it => it.Founders).FirstOrDefault(founding => founding.Count() * 2 > list.Voters.Count)
            ?.Select(it => it.KnownList).MaxBy(it => it.Epoch);
    }

    /// <summary>Whether most voters have left their addresses, and all are at those of the setting.</summary>
    private bool AreAtSeed(VoterList list, VoterResponse[] ofMembers, VoterResponse[] ofOthers)
    {
        var found = ofMembers.Concat(ofOthers).Where(it => it.Problem is null).Select(it => it.Voter).ToList();
        return ofMembers.Count(it => it.Problem is null) * 2 <= ofMembers.Length
            && !list.HasVotersOf(list.At(settings.Seed).Voters) && list.At(settings.Seed).Voters.All(found.Contains);
    }
}
