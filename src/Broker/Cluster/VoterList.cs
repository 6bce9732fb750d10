using System.Globalization;
using System.Text;
using Millrace.Base.Config;
using Millrace.Core.Model;

namespace Millrace.Broker.Cluster;

/// <summary>A node and the address of its controller listener, as in <c>controller.quorum.voters</c>.</summary>
internal sealed record Voter(int Id, string Host, int Port)
{
    /// <summary>The id of an entry of <c>controller.quorum.bootstrap.servers</c>, which has only an address.</summary>
    public const int AnyId = -1;

    public PeerAddress Address => new(Host, Port);

    /// <summary>Parses ID@HOST:PORT; null if the text has another form.</summary>
    public static Voter? Parse(string entry) =>
        entry.Split('@') is [var id, var address]
        && int.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
        && HostPort.Parse(address) is { Port: > 0 } at && !at.Host.Contains('/')
            ? new Voter(number, at.Host, at.Port)
            : null;

    public bool HasAddressOf(Voter other) =>
        Port == other.Port && string.Equals(Host, other.Host, StringComparison.OrdinalIgnoreCase);

    public override string ToString() => Id == AnyId ? $"{Address}" : $"{Id}@{Address}";
}

/// <summary>A change that has begun. It ends when etcd's members agree with it.</summary>
internal sealed record VoterChange(Voter Voter, bool IsAddition)
{
    public string Description => $"Node {Voter.Id} is being {(IsAddition ? "added to" : "removed from")} the voters";

    public string CommandToCancel => $"'millrace cluster voter {(IsAddition ? $"remove {Voter.Id}" : $"add {Voter}")}'";

    public override string ToString() => $"{(IsAddition ? "add" : "remove")}={Voter}";
}

/// <summary>
/// A cluster's voters. Every node that has an etcd member is in <see cref="Members"/>, so the others can reach it.
/// 1. A joining node is in <see cref="Voters"/> only once its member votes, and a leaving one until its member is gone.
/// 2. At most one change is in progress.
/// </summary>
/// <param name="Epoch">0 for the list of the setting, which is not stored. Each step of a change raises it.</param>
/// <param name="Voters">The nodes that vote.</param>
/// <param name="Change">Null unless a change is under way.</param>
internal sealed record VoterList(long Epoch, IReadOnlyList<Voter> Voters, VoterChange? Change = null)
{
    public IReadOnlyList<Voter> Voters { get; } = [.. Voters.OrderBy(voter => voter.Id)];

    /// <summary>The voters and a joining node.</summary>
    public IReadOnlyList<Voter> Members =>
        Change is { Voter: var subject } && !IsVoter(subject.Id) ? [.. Voters, subject] : Voters;

    /// <summary>The voters as a value of <c>controller.quorum.voters</c>.</summary>
    public string Setting => string.Join(',', Voters);

    public string Ids => string.Join(',', Voters.Select(voter => voter.Id));

    public byte[] Bytes => Encoding.UTF8.GetBytes(ToString());

    /// <summary>Returns null if the text is not the result of <see cref="ToString"/>.</summary>
    public static VoterList? Parse(string text)
    {
        if (text.Split(' ') is not [var first, var setting, .. var rest]
            || !long.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var epoch))
            return null;
        var voters = setting.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(Voter.Parse).ToList();
        var change = rest is [var word] && word.Split('=') is [("add" or "remove") and var verb, var entry]
            && Voter.Parse(entry) is { } subject
            ? new VoterChange(subject, verb == "add")
            : null;
        var isWhole = !voters.Contains(null) && (change is not null || rest.Length == 0);
        return isWhole ? new VoterList(epoch, [.. voters.OfType<Voter>()], change) : null;
    }

    /// <exception cref="FormatException">The value is no list.</exception>
    public static VoterList Of(byte[] value) =>
        Parse(Encoding.UTF8.GetString(value)) ?? throw new FormatException("the list of voters is malformed");

    public Voter? Find(int nodeId) => Members.FirstOrDefault(voter => voter.Id == nodeId);

    public bool IsVoter(int nodeId) => Voters.Any(voter => voter.Id == nodeId);

    public bool IsJoining(int nodeId) => Change is { IsAddition: true } && Change.Voter.Id == nodeId;

    public bool IsLeaving(int nodeId) => Change is { IsAddition: false } && Change.Voter.Id == nodeId;

    /// <summary>Whether the node is to have an etcd member once the change has ended.</summary>
    public bool Keeps(int nodeId) => Find(nodeId) is not null && !IsLeaving(nodeId);

    public bool HasVotersOf(IEnumerable<Voter> voters) =>
        string.Equals(Setting, new VoterList(0, [.. voters]).Setting, StringComparison.OrdinalIgnoreCase);

    public bool IsSameAs(VoterList other) => Epoch == other.Epoch && (Epoch > 0 || HasVotersOf(other.Voters));

    /// <summary>The same voters, each at its address in <paramref name="addresses"/> if it has one there.</summary>
    public VoterList At(IReadOnlyList<Voter> addresses) =>
        new(Epoch, [.. Voters.Select(voter => addresses.FirstOrDefault(it => it.Id == voter.Id) ?? voter)], Change);

    /// <summary>Epochs follow the clock, so that a change after a restore outranks those that the backup lacks.
    /// </summary>
    public long NextEpoch(Instant now) => Math.Max(Epoch + 1, now.Milliseconds);

    /// <summary>The list after its change has ended.</summary>
    public VoterList Finished() => new(Epoch + 1, [.. Members.Where(voter => Keeps(voter.Id))]);

    public override string ToString() => $"{Epoch} {Setting}{(Change is null ? "" : $" {Change}")}";
}
