using System.Net;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Protocol;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster.Control;

/// <summary>The outcome of a request to change the voters.</summary>
/// <param name="Next">The list to store; null if the request is refused, or its change has already begun.</param>
/// <param name="Error">Why the request is refused.</param>
/// <param name="Message">The reason and the remedy.</param>
internal sealed record VoterDecision(VoterList? Next, ErrorCode Error = ErrorCode.None, string Message = "");

/// <summary>
/// Decides whether a change of the voters may begin. Pure. The errors are those of KIP-853 where it has one.
/// 1. The voters that run are a majority of the list after a removal.
/// 2. The first change waits until every node can follow it.
/// </summary>
/// <param name="List">The voters in force.</param>
/// <param name="Epoch">The epoch of the next list.</param>
internal sealed record VoterRules(VoterList List, long Epoch)
{
    public required IEnumerable<int> Brokers { get; init; }

    public required IReadOnlyDictionary<int, NodeRecord> Records { get; init; }

    /// <summary>Whether a node has sent a heartbeat lately.</summary>
    public required Func<int, bool> IsHeard { get; init; }

    /// <summary>The responses at the voters' addresses and the requested one; null if the etcd is the operator's.
    /// </summary>
    public required IReadOnlyList<VoterProbe>? Probes { get; init; }

    public VoterDecision Decide(VoterRequest request) => request.IsAddition
        ? Add(request.Voter, request.DirectoryId)
        : Remove(request.Voter.Id, request.DirectoryId);

    private static VoterDecision Invalid(string message) => new(null, ErrorCode.InvalidRequest, message);

    private static bool IsLoopback(Voter voter) =>
        voter.Host == "localhost" || (IPAddress.TryParse(voter.Host, out var address) && IPAddress.IsLoopback(address));

    /// <summary>Adds a voter, gives one another address, or cancels its removal.</summary>
    private VoterDecision Add(Voter voter, Uuid directory)
    {
        var hasAddress = List.Find(voter.Id)?.HasAddressOf(voter) == true;
        if (hasAddress && List.IsJoining(voter.Id))
            return new VoterDecision(null);
        if (hasAddress && !List.IsLeaving(voter.Id))
            return new VoterDecision(null, ErrorCode.DuplicateVoter, $"Node {voter} is already a voter.");
        if ((OutdatedNode(voter.Id) ?? UnfitAddress(voter)) is { } unfit)
            return unfit;
        if (OtherDirectory(voter.Id, directory) is { } problem)
            return new VoterDecision(null, ErrorCode.InvalidVoterKey, problem);
        var voters = List.At([voter]).Voters;
        if (List.IsVoter(voter.Id) && List.Change?.Voter.Id != voter.Id)
        {
            // A voter that is not at its present address loses nothing by the next, so it may get that in advance.
            var isAway = ProbeOf(List.Find(voter.Id)!)?.Problem is not null;
            return (isAway ? null : Unreachable(voter)) ?? new VoterDecision(new VoterList(Epoch, voters, List.Change));
        }

        if ((OtherChange(voter.Id) ?? UnfitCandidate(voter.Id) ?? Unreachable(voter)) is { } refusal)
            return refusal;
        if (Probes is not null && voters.FirstOrDefault(it => it.Id != voter.Id && !IsUp(it)) is { } down)
        {
            return Invalid($"Voter {down.Id} or its etcd member is down, and etcd adds a member only while all others "
                + $"run. Start it, or first run 'millrace cluster voter remove {down.Id}'.");
        }

        return new VoterDecision(new VoterList(Epoch, voters, new VoterChange(voter, IsAddition: true)));
    }

    /// <summary>Removes a voter, or cancels its addition.</summary>
    private VoterDecision Remove(int nodeId, Uuid directory)
    {
        if (List.IsLeaving(nodeId))
            return new VoterDecision(null);
        if (List.Find(nodeId) is not { } voter)
            return new VoterDecision(null, ErrorCode.VoterNotFound, $"Node {nodeId} is not among voters {List.Ids}.");
        if (OtherDirectory(nodeId, directory) is { } problem)
            return new VoterDecision(null, ErrorCode.VoterNotFound, problem);
        if ((OtherChange(nodeId) ?? OutdatedNode(nodeId)) is { } refusal)
            return refusal;
        var staying = List.Voters.Where(it => it.Id != nodeId).ToList();
        if (staying.Count == 0)
            return Invalid($"Node {nodeId} is the only voter. Add another one first.");
        var down = staying.Where(it => !IsUp(it)).Select(it => it.Id).ToList();
        if (down.Count * 2 >= staying.Count)
        {
            return Invalid($"Without node {nodeId} the quorum would lose its majority, because voter "
                + $"{string.Join(" and ", down)} or its etcd member is down. Start or remove that one first.");
        }

        return new VoterDecision(new VoterList(Epoch, List.Voters, new VoterChange(voter, IsAddition: false)));
    }

    private VoterProbe? ProbeOf(Voter voter) => Probes?.FirstOrDefault(probe => probe.Voter == voter);

    private bool IsUp(Voter voter) => Probes is null ? IsHeard(voter.Id) : ProbeOf(voter)?.IsVoting == true;

    private VoterDecision? OtherChange(int nodeId) => List.Change is { } change && change.Voter.Id != nodeId
        ? new VoterDecision(null, ErrorCode.RequestTimedOut,
            $"{change.Description}. Wait for that, or cancel it with {change.CommandToCancel}.")
        : null;

    /// <summary>A voter that is down can be removed or moved, whichever version it ran.</summary>
    private VoterDecision? OutdatedNode(int subject)
    {
        var outdated = List.Voters.Select(voter => voter.Id).Union(Brokers)
            .Where(id => !Records.ContainsKey(id) && (id != subject || IsHeard(id))).Order().ToList();
        return List.Epoch > 0 || outdated.Count == 0 ? null : new VoterDecision(null, ErrorCode.UnsupportedVersion,
            $"Node {string.Join(" and ", outdated)} has not yet run a version that can follow a change of the voters. "
            + "Upgrade and start it, or decommission it.");
    }

    private VoterDecision? UnfitAddress(Voter voter)
    {
        if (List.Members.FirstOrDefault(it => it.Id != voter.Id && it.HasAddressOf(voter)) is { } other)
            return Invalid($"{voter.Address} is the address of voter {other.Id}.");
        if (IsLoopback(voter) && !List.Voters.Any(IsLoopback))
        {
            return Invalid($"Other nodes cannot connect to {voter.Host}: give the name of node {voter.Id}'s machine. "
                + "Kafka's tool takes it from advertised.listeners.");
        }

        if (ProbeOf(voter)?.OtherNode is { } found)
            return Invalid($"Node {found} is at {voter.Address}. Did you mean {found}@{voter.Address}?");
        return ProbeOf(voter) is { HasResponse: true, Problem: { } problem }
            ? Invalid($"Another node is at {voter.Address}: {problem}.")
            : null;
    }

    private VoterDecision? UnfitCandidate(int nodeId)
    {
        if (!IsHeard(nodeId) || !Records.TryGetValue(nodeId, out var record))
        {
            return new VoterDecision(null, ErrorCode.RequestTimedOut, $"Node {nodeId} does not run in this cluster. "
                + "Start it with controller in process.roles, and wait until it is ready.");
        }

        return record.IsController ? null
            : Invalid($"Node {nodeId} is only a broker. Restart it with controller in process.roles.");
    }

    private VoterDecision? Unreachable(Voter voter) => ProbeOf(voter)?.Problem is { } problem
        ? new VoterDecision(null, ErrorCode.RequestTimedOut,
            $"The active controller cannot use that address: {problem}. Give that of the controller listener.")
        : null;

    private string? OtherDirectory(int nodeId, Uuid directory) =>
        !directory.IsZero && Records.TryGetValue(nodeId, out var record) && record.DirectoryId != directory
            ? $"Node {nodeId} has the directory id {record.DirectoryId}, not {directory}. A voter that starts on an "
                + "empty disk takes its former place by itself."
            : null;
}
