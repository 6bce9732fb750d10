using System.Collections.Immutable;
using Millrace.Base.Config;
using Millrace.Core.Authorization;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Controller;

/// <summary>The access control entries, by their ids.</summary>
internal sealed record AclsImage(ImmutableDictionary<Uuid, AccessControlEntryRecord> Entries)
{
    public static readonly AclsImage Empty = new(ImmutableDictionary<Uuid, AccessControlEntryRecord>.Empty);

    public AclIndex Index { get; private init; } = AclIndex.Empty;

    public AclsImage Replay(IMessage record) => record switch
    {
        AccessControlEntryRecord entry =>
            new(Entries.SetItem(entry.Id, entry)) { Index = IndexWithout(entry.Id).With(entry) },
        RemoveAccessControlEntryRecord removed => new(Entries.Remove(removed.Id)) { Index = IndexWithout(removed.Id) },
        _ => this,
    };

    /// <summary>Follows a topic's <see cref="CopySources"/>; null stands for none.</summary>
    public AclsImage WithSources(TopicImage? topic, string? sources) =>
        topic is null || (sources is null && !topic.Configs.ContainsKey(CopySources.Setting))
            ? this
            : this with { Index = Index.WithSources(topic.Name, ConfigText.Items(sources ?? "")) };

    public IEnumerable<IMessage> Records() => Entries.Values;

    private AclIndex IndexWithout(Uuid id) => Entries.TryGetValue(id, out var entry) ? Index.Without(entry) : Index;
}

/// <summary>The SCRAM credentials, by user and mechanism (1: SCRAM-SHA-256, 2: SCRAM-SHA-512).</summary>
internal sealed record ScramImage(
    ImmutableDictionary<(string User, sbyte Mechanism), UserScramCredentialRecord> Credentials)
{
    public static readonly ScramImage Empty =
        new(ImmutableDictionary<(string, sbyte), UserScramCredentialRecord>.Empty);

    public ScramImage Replay(IMessage record) => record switch
    {
        UserScramCredentialRecord credential =>
            new(Credentials.SetItem((credential.Name, credential.Mechanism), credential)),
        RemoveUserScramCredentialRecord removed => new(Credentials.Remove((removed.Name, removed.Mechanism))),
        _ => this,
    };

    public IEnumerable<IMessage> Records() => Credentials.Values;
}

/// <summary>The delegation tokens, by their ids.</summary>
internal sealed record DelegationTokensImage(ImmutableSortedDictionary<string, DelegationTokenRecord> Tokens)
{
    public static readonly DelegationTokensImage Empty =
        new(ImmutableSortedDictionary.Create<string, DelegationTokenRecord>(StringComparer.Ordinal));

    public DelegationTokensImage Replay(IMessage record) => record switch
    {
        DelegationTokenRecord token => new(Tokens.SetItem(token.TokenId, token)),
        RemoveDelegationTokenRecord removed => new(Tokens.Remove(removed.TokenId)),
        _ => this,
    };

    public IEnumerable<IMessage> Records() => Tokens.Values;
}
