using System.Collections.Immutable;
using System.Net;
using Millrace.Protocol.Messages;
using Grants = System.Collections.Immutable.ImmutableDictionary<
    Millrace.Core.Authorization.AclPattern,
    System.Collections.Immutable.ImmutableList<Millrace.Core.Authorization.AclEntry>>;

namespace Millrace.Core.Authorization;

/// <summary>
/// The ACLs by principal and pattern. Immutable. A decision and a change each cost a few lookups, however many ACLs
/// there are.
/// </summary>
internal sealed record AclIndex
{
    public static readonly AclIndex Empty = new();

    private const string AnyPrincipal = "User:*";

    private ImmutableDictionary<string, Grants> ByPrincipal { get; init; } = ImmutableDictionary<string, Grants>.Empty;

    /// <summary>The number of ACLs of each pattern, for any principal.</summary>
    private ImmutableDictionary<AclPattern, int> Counts { get; init; } = ImmutableDictionary<AclPattern, int>.Empty;

    /// <summary>The lengths that prefixes have or had; only these prefixes of a name are looked up.</summary>
    private ImmutableArray<int> PrefixLengths { get; init; } = [];

    /// <summary>For each topic with copies of records, the topics that they come from.</summary>
    private ImmutableDictionary<string, string[]> Sources { get; init; } = ImmutableDictionary<string, string[]>.Empty;

    public AclIndex WithSources(string topic, string[] sources) =>
        this with { Sources = sources.Length == 0 ? Sources.Remove(topic) : Sources.SetItem(topic, sources) };

    /// <summary>The topics whose records were copied into a topic, also by way of other copies.</summary>
    public IReadOnlyList<string> SourcesOf(string topic)
    {
        if (!Sources.TryGetValue(topic, out var direct))
            return [];
        var all = direct.ToList();
        for (var i = 0; i < all.Count; i++)
        {
            if (Sources.TryGetValue(all[i], out var further))
                all = [.. all.Union(further)];
        }

        return all;
    }

    public AclIndex With(AccessControlEntryRecord acl)
    {
        var (pattern, grants) = (AclPattern.Of(acl), GrantsOf(acl.Principal));
        var isKnownLength = pattern.Kind != PatternType.Prefixed || PrefixLengths.Contains(pattern.Name.Length);
        return this with
        {
            ByPrincipal = ByPrincipal.SetItem(
                acl.Principal, grants.SetItem(pattern, grants.GetValueOrDefault(pattern, []).Add(new AclEntry(acl)))),
            Counts = Counts.SetItem(pattern, Counts.GetValueOrDefault(pattern) + 1),
            PrefixLengths = isKnownLength ? PrefixLengths : PrefixLengths.Add(pattern.Name.Length),
        };
    }

    /// <summary>Removes an ACL that <see cref="With"/> added.</summary>
    public AclIndex Without(AccessControlEntryRecord acl)
    {
        var (pattern, grants) = (AclPattern.Of(acl), GrantsOf(acl.Principal));
        var left = grants[pattern].RemoveAll(entry => entry.Record.Id == acl.Id);
        grants = left.IsEmpty ? grants.Remove(pattern) : grants.SetItem(pattern, left);
        return this with
        {
            ByPrincipal =
                grants.IsEmpty ? ByPrincipal.Remove(acl.Principal) : ByPrincipal.SetItem(acl.Principal, grants),
            Counts = Counts[pattern] == 1 ? Counts.Remove(pattern) : Counts.SetItem(pattern, Counts[pattern] - 1),
        };
    }

    /// <summary>Whether an equal ACL exists, under any id.</summary>
    public bool Contains(AccessControlEntryRecord acl) =>
        GrantsOf(acl.Principal).GetValueOrDefault(AclPattern.Of(acl), []).Exists(entry => entry.Record.Host == acl.Host
            && entry.Record.Operation == acl.Operation && entry.Record.PermissionType == acl.PermissionType);

    /// <summary>
    /// Returns the operations that an entry allows and none denies; null if the resource has no ACL for anyone.
    /// </summary>
    public int? OperationsOf(string principal, IPAddress client, ResourceType type, string name) =>
        Match(principal, client, type, name) is (var allowed, var denied, HasAcl: true) ? allowed & ~denied : null;

    /// <summary>Returns the operations that entries allow and deny, and whether the resource has any ACL.</summary>
    public (int Allowed, int Denied, bool HasAcl) Match(
        string principal, IPAddress client, ResourceType type, string name)
    {
        var (own, everyones) = (GrantsOf(principal), GrantsOf(AnyPrincipal));
        var (allowed, denied, hasAcl) = (Operations.None, Operations.None, false);
        Visit(new AclPattern(type, PatternType.Literal, AclPattern.Wildcard.AsMemory()));
        if (type == ResourceType.Topic && name.StartsWith('/'))
            allowed = Operations.None; // No topic has such a name: it is a connector's, which "all topics" leaves out.
        Visit(new AclPattern(type, PatternType.Literal, name.AsMemory()));
        foreach (var length in PrefixLengths)
        {
            if (length <= name.Length)
                Visit(new AclPattern(type, PatternType.Prefixed, name.AsMemory(0, length)));
        }

        return (allowed, denied, hasAcl);

        void Visit(AclPattern pattern)
        {
            if (!Counts.ContainsKey(pattern))
                return;
            hasAcl = true;
            Add(own.GetValueOrDefault(pattern));
            Add(everyones.GetValueOrDefault(pattern));
        }

        void Add(ImmutableList<AclEntry>? entries)
        {
            for (var i = 0; i < entries?.Count; i++)
            {
                var entry = entries[i];
                if (!entry.AppliesTo(client))
                    continue;
                if (entry.IsAllow)
                    allowed |= Operations.AllowedBy(entry.Operation);
                else
                    denied |= Operations.DeniedBy(entry.Operation);
            }
        }
    }

    /// <summary>Whether the entries allow the operation on at least one possible resource of the type.</summary>
    public bool AllowsAny(string principal, IPAddress client, AclOperation operation, ResourceType type) =>
        ExamplesOf(principal, type).Any(name => (OperationsOf(principal, client, type, name) & operation.Bit()) != 0);

    /// <inheritdoc cref="Authorizer.ExamplesOf"/>
    public IEnumerable<string> ExamplesOf(string principal, ResourceType type) =>
        GrantsOf(principal).Keys.Concat(GrantsOf(AnyPrincipal).Keys).Where(it => it.Type == type).Select(Example);

    /// <summary>A name that the pattern covers, and that no literal entry or longer prefix is likely to name.</summary>
    private static string Example(AclPattern pattern) =>
        pattern.Kind == PatternType.Prefixed ? $"{pattern.Name}\0" : pattern.IsWildcard ? "\0" : $"{pattern.Name}";

    private Grants GrantsOf(string principal) => ByPrincipal.GetValueOrDefault(principal, Grants.Empty);
}
