namespace Millrace.Broker.Cluster.Quorum;

/// <summary>
/// The store's members, where each voter runs one. A joining node adds its own, as a learner. No method blocks or
/// throws, and each callback runs once, within seconds, on any thread.
/// </summary>
internal interface IQuorumMembers
{
    /// <summary>Contacts the nodes at their controller listeners.</summary>
    void Probe(IReadOnlyList<Voter> nodes, Action<IReadOnlyList<VoterProbe>> done);

    /// <summary>
    /// Removes the members that the stored list does not keep, and gives a joining node's member its vote. The result
    /// is null once the members agree with the list, and otherwise says what is missing.
    /// </summary>
    void Reconcile(VoterList list, Action<string?> done);
}

/// <param name="Voter">The node and the address that were tried.</param>
/// <param name="Problem">Why that node did not respond there; null if it did.</param>
internal sealed record VoterProbe(Voter Voter, string? Problem)
{
    /// <summary>Whether any node responded.</summary>
    public bool HasResponse { get; init; }

    /// <summary>The id of the node at the address, if it is not the voter's.</summary>
    public int? OtherNode { get; init; }

    /// <summary>Whether the node's member serves and votes.</summary>
    public bool IsVoting { get; init; }
}
