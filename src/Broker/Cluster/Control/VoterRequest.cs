using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster.Control;

/// <summary>An AddRaftVoter or RemoveRaftVoter request.</summary>
/// <param name="IsAddition">Which of the two it is.</param>
/// <param name="Voter">It has no address in a removal, and if the request lacks the controller listener.</param>
/// <param name="DirectoryId">The id of the node's metadata directory; zero for any.</param>
internal sealed record VoterRequest(bool IsAddition, Voter Voter, Uuid DirectoryId)
{
    public string? ClusterId { get; init; }

    /// <summary>How long the response may wait for the end of the change; null if it must not wait.</summary>
    public int? TimeoutMs { get; init; } = int.MaxValue;

    public bool HasAddress => Voter is { Id: >= 0, Port: > 0, Host: { Length: > 0 and < 256 } host }
        && host is not ("0.0.0.0" or "::")
        && host.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_' or ':' or '%')
        && Voter.Parse($"{Voter}") == Voter;

    /// <summary>Returns null for a request of another API.</summary>
    public static VoterRequest? Of(IMessage request, string listener)
    {
        if (request is RemoveRaftVoterRequest remove)
        {
            return new(false, new Voter(remove.VoterId, "", 0), remove.VoterDirectoryId)
            {
                ClusterId = remove.ClusterId,
            };
        }

        if (request is not AddRaftVoterRequest add)
            return null;
        var at = add.Listeners.Find(it => string.Equals(it.Name, listener, StringComparison.OrdinalIgnoreCase));
        return new(true, new Voter(add.VoterId, at?.Host ?? "", at?.Port ?? 0), add.VoterDirectoryId)
        {
            ClusterId = add.ClusterId,
            TimeoutMs = add.AckWhenCommitted ? add.TimeoutMs : null,
        };
    }

    public bool IsFulfilledBy(VoterList list) => IsAddition
        ? list.Find(Voter.Id)?.HasAddressOf(Voter) == true && list.Change?.Voter.Id != Voter.Id
        : list.Find(Voter.Id) is null;

    public override string ToString() => IsAddition ? $"added voter {Voter}" : $"removed voter {Voter.Id}";
}
