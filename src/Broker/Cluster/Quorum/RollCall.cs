namespace Millrace.Broker.Cluster.Quorum;

/// <summary>
/// Decides from the nodes' announcements whose metadata a store without a cluster starts from. Pure.
/// 1. A single node with topics forms the cluster as soon as the store has a quorum.
/// 2. Otherwise all voters must have announced, because a missing one may be such a node.
/// 3. A rebuild also waits for every broker that the newest copy knows, unless an operator has given it up.
/// </summary>
internal sealed class RollCall
{
    public RollCall(StoreState state, ClusterSettings settings)
    {
        var voters = settings.Voters.Select(voter => voter.Id).ToList();
        var order = RebuildOrder.In(state);
        Announced = state.ByNode(QuorumKeys.Announcements, Announcement.Of);
        var ofVoters = Announced.Where(it => voters.Contains(it.Key) && !it.Value.IsSuperseded)
            .Select(it => it.Value).MaxBy(it => it.Rank);
        var reference = order is null ? ofVoters : Announced.GetValueOrDefault(order.Node) ?? ofVoters;
        var candidates = Announced.Where(it => voters.Contains(it.Key) || Continues(it.Value, reference)).ToList();
        var chosen = order is { IsChosen: true } ? candidates.FindAll(it => it.Key == order.Node) : [];
        if (candidates.Count > 0)
            (Source, Best) = chosen.Count > 0 ? chosen[0] : candidates.MaxBy(it => it.Value.Rank);
        Related = [.. candidates.Select(it => it.Value)];

        IEnumerable<int> ordered = order is null ? [] : [order.Node];
        var expected = voters.Concat(Best?.Brokers ?? []).Concat(ordered).Except(GivenUp(state));
        var present = Announced.Where(it => it.Value.VoterIds == VoterIds(settings)).Select(it => it.Key);
        Missing = Best?.Kind == DirectoryKind.Single ? [] : [.. expected.Except(present).Order()];
    }

    public SortedDictionary<int, Announcement> Announced { get; }

    /// <summary>The announcements that may be of this cluster.</summary>
    public IReadOnlyList<Announcement> Related { get; }

    /// <summary>The node with the most, or the one that an operator has chosen; -1 if none has announced.</summary>
    public int Source { get; } = -1;

    /// <summary>The announcement of <see cref="Source"/>.</summary>
    public Announcement? Best { get; }

    /// <summary>The nodes that may have more, and have not announced.</summary>
    public IReadOnlyList<int> Missing { get; }

    /// <summary>Whether the store continues a cluster that had another one.</summary>
    public bool IsRebuild => Best is { Lineage.Length: > 0 };

    public static int[] GivenUp(StoreState state) =>
        state[QuorumKeys.GivenUp] is { } ids ? QuorumKeys.Ids(QuorumKeys.Decode(ids, 1)[0]) : [];

    public static string VoterIds(ClusterSettings settings) =>
        string.Join(',', settings.Voters.Select(voter => voter.Id).Order());

    /// <summary>A broker's copy counts unless the voters have the data of another cluster or of a single node.
    /// </summary>
    private static bool Continues(Announcement broker, Announcement? reference) =>
        broker.Lineage.Length > 0
        && (reference is null or { Kind: DirectoryKind.WithoutTopics } or { End: 0 }
            || reference.Lineage == broker.Lineage);
}
