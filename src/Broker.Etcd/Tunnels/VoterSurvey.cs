using Millrace.Broker.Cluster;

namespace Millrace.Broker.Etcd.Tunnels;

/// <summary>This node cannot take part in the cluster. The message says why and what to do.</summary>
internal sealed class RefusedNodeException(string message) : Exception(message);

/// <summary>A voter's greeting, or the reason why there is none.</summary>
internal sealed record VoterResponse(Voter Voter, Greeting? Greeting, string? Problem)
{
    public bool IsOfExpectedNode => Greeting is not null && (Greeting.Node == Voter.Id || Voter.Id == Voter.AnyId);

    /// <summary>Whether the node has etcd data and the same list.</summary>
    public bool Confirms(VoterList list) =>
        Problem is null && Greeting is { HasData: true } && Greeting.KnownList.IsSameAs(list);
}

/// <summary>Asks the voters who they are, to find out whether this node belongs with them.</summary>
internal sealed class VoterSurvey(
    ClusterSettings settings, VoterDiscovery discovery, Func<Greeting> own, TunnelSecurity? security)
{
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    /// <summary>Null unless the controller listeners use TLS or SASL.</summary>
    public TunnelSecurity? Security => security;

    /// <summary>The data directory's voters, if the settings have changed to name others; null otherwise.</summary>
    public VoterList? FormerVoters { get; init; }

    /// <summary>
    /// Asks all members of the list at once, this node's own address included, and again if they have a better list. A
    /// response has a problem unless it is from the expected node and that node has the same list.
    /// </summary>
    /// <exception cref="RefusedNodeException">Too many voters disagree, or another process is this voter.</exception>
    public async Task<(VoterList List, VoterResponse[] Responses)> AskAllAsync(CancellationToken stop)
    {
        for (; ; await Task.Delay(Interval, stop))
        {
            var mine = own();
            var list = mine.KnownList;
            var responses = await Task.WhenAll(list.Members.Select(voter => AskAsync(voter, stop)));
            RefuseAsCopy(list, responses);
            var isConfirmed = responses.Count(it => it.Confirms(list)) * 2 > responses.Length;
            var others = isConfirmed ? [] : settings.Seed.Except(list.Members)
                .Concat(settings.BootstrapServers.Where(contact => !list.Members.Any(contact.HasAddressOf)));
            var ofOthers = await Task.WhenAll(others.Select(contact => AskAsync(contact, stop)));
            stop.ThrowIfCancellationRequested();
            if (ReferenceEquals(settings.Known.Newest, list))
                discovery.OnResponses(mine, responses, ofOthers);
            if (!ReferenceEquals(settings.Known.Newest, list))
                continue;
            var opposed = Array.FindAll(responses, it => it is { Greeting: not null, Problem: not null });
            if (opposed is [{ Problem: var reason }, ..] && opposed.Length * 2 >= responses.Length)
                throw new RefusedNodeException($"Node {settings.NodeId} cannot join the cluster: {reason}.");
            return (list, Array.ConvertAll(responses, it =>
                it.Problem is null && !it.Greeting!.KnownList.IsSameAs(list)
                    ? it with { Problem = $"voter {it.Voter.Id} has another version of the list of voters" }
                    : it));
        }
    }

    /// <summary>Waits until this node has found its cluster and a majority of the voters agrees with it.</summary>
    /// <exception cref="RefusedNodeException">Too many voters disagree, or another process is this voter.</exception>
    public async Task ConfirmAsync(CancellationToken stop)
    {
        for (; ; await Task.Delay(Interval, stop))
        {
            var (_, responses) = await AskAllAsync(stop);
            if (discovery.Founders.Length > 0 && responses.Count(it => it.Problem is null) * 2 > responses.Length)
                return;
        }
    }

    /// <exception cref="RefusedNodeException">Another process is this voter.</exception>
    public async Task<VoterResponse> AskAsync(Voter voter, CancellationToken stop)
    {
        var mine = own();
        Greeting theirs;
        try
        {
            (var stream, theirs) = await Tunnel.DialAsync(voter, mine, Purpose.None, security, stop);
            await stream.DisposeAsync();
        }
        catch (IOException failure)
        {
            var reason = failure is EndOfStreamException ? "it closes the connection" : failure.Message;
            return new VoterResponse(voter, null, $"voter {voter} cannot be reached ({reason})");
        }

        if (voter.Id == mine.Node && theirs.Node == mine.Node && theirs.Process != mine.Process)
        {
            throw new RefusedNodeException(
                $"Another running node has node.id {mine.Node}, at {voter.Address}. Give each node its own node.id, or "
                + "stop the other.");
        }

        return new VoterResponse(voter, theirs, theirs.Node == voter.Id || voter.Id == Voter.AnyId
            ? mine.Disagreement(theirs)
            : $"the list of voters names {voter}, but that node has node.id {theirs.Node}. Correct the list");
    }

    /// <summary>A restored copy of a node must not join the cluster that it was taken from.</summary>
    private void RefuseAsCopy(VoterList asked, VoterResponse[] responses)
    {
        var running = responses.Count(it => it is { Problem: null, Greeting.HasData: true });
        if (ReferenceEquals(asked, FormerVoters) && running * 2 > responses.Length)
        {
            throw new RefusedNodeException("controller.quorum.voters names none of the voters of this data directory's "
                + $"cluster, which runs at {asked.Setting}. Correct the setting. To start a copy of that cluster, "
                + "delete the line voters.changed from quorum.properties on each of the copy's nodes.");
        }
    }
}
