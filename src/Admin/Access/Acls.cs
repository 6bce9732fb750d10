using Millrace.Admin.Settings;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Admin.Access;

/// <summary>An ACL's resource type. This and the other ACL enums use Kafka's wire values.</summary>
public enum AclResourceType : sbyte
{
    Any = 1,
    Topic = 2,
    Group = 3,
    Cluster = 4,
    TransactionalId = 5,
    DelegationToken = 6,
    User = 7,
}

public enum AclPatternType : sbyte
{
    Any = 1,

    /// <summary>Filters only: matches the literal, prefixed and wildcard patterns that apply to the resource.</summary>
    Match = 2,
    Literal = 3,
    Prefixed = 4,
}

public enum AclOperation : sbyte
{
    Any = 1,
    All = 2,
    Read = 3,
    Write = 4,
    Create = 5,
    Delete = 6,
    Alter = 7,
    Describe = 8,
    ClusterAction = 9,
    DescribeConfigs = 10,
    AlterConfigs = 11,
    IdempotentWrite = 12,
    CreateTokens = 13,
    DescribeTokens = 14,
    TwoPhaseCommit = 15,
}

public enum AclPermission : sbyte
{
    Any = 1,
    Deny = 2,
    Allow = 3,
}

/// <summary>An access control entry. The name * means all resources of the type, the host * all hosts.</summary>
public sealed record Acl(
    AclResourceType ResourceType, string ResourceName, AclPatternType PatternType, string Principal, string Host,
    AclOperation Operation, AclPermission Permission);

/// <summary>Selects ACL entries. A property left at its default matches every entry.</summary>
public sealed record AclFilter
{
    public AclResourceType ResourceType { get; init; } = AclResourceType.Any;

    public string? ResourceName { get; init; }

    public AclPatternType PatternType { get; init; } = AclPatternType.Any;

    public string? Principal { get; init; }

    public string? Host { get; init; }

    public AclOperation Operation { get; init; } = AclOperation.Any;

    public AclPermission Permission { get; init; } = AclPermission.Any;

    /// <summary>Returns a filter that matches exactly one entry.</summary>
    public static AclFilter Of(Acl acl) => new()
    {
        ResourceType = acl.ResourceType,
        ResourceName = acl.ResourceName,
        PatternType = acl.PatternType,
        Principal = acl.Principal,
        Host = acl.Host,
        Operation = acl.Operation,
        Permission = acl.Permission,
    };
}

/// <summary>Lists, creates and deletes a cluster's ACLs.</summary>
public sealed class Acls
{
    private const string Subject = "Access control";
    private const string UserType = "User:";
    private readonly RequestRouter _router;

    internal Acls(RequestRouter router) => _router = router;

    public async Task<IReadOnlyList<Acl>> ListAsync(AclFilter filter, CancellationToken cancellation = default)
    {
        var response = await _router.AnyAsync(Describe(filter), cancellation);
        ClusterException.Check(response.ErrorCode, Subject, BrokerMessage(response.ErrorCode, response.ErrorMessage),
            NeededPermission.OnCluster("Describe"));
        return AclsOf(response);
    }

    /// <summary>Returns <c>ann</c> or <c>user:ann</c> as <c>User:ann</c>, and any other principal as it is.</summary>
    public static string Normalized(string principal) =>
        principal.StartsWith(UserType, StringComparison.OrdinalIgnoreCase) ? UserType + principal[UserType.Length..]
        : principal.Contains(':') ? principal : UserType + principal;

    public async Task CreateAsync(IReadOnlyList<Acl> acls, CancellationToken cancellation = default)
    {
        // A broker stores an entry for user:ann, which then matches no client.
        if (acls.Select(acl => acl.Principal).FirstOrDefault(it => it != Normalized(it)) is { } wrong)
        {
            throw ClusterException.Of(ErrorCode.InvalidRequest, wrong,
                $"no client has this principal; did you mean {Normalized(wrong)}?");
        }

        var response = await _router.ControllerAsync(new Request<CreateAclsResponse>(
            ApiKey.CreateAcls, new CreateAclsRequest
            {
                Creations = [.. acls.Select(acl => new CreateAclsRequest.AclCreation
                {
                    ResourceType = (sbyte)acl.ResourceType,
                    ResourceName = acl.ResourceName,
                    ResourcePatternType = (sbyte)acl.PatternType,
                    Principal = acl.Principal,
                    Host = acl.Host,
                    Operation = (sbyte)acl.Operation,
                    PermissionType = (sbyte)acl.Permission,
                })],
            }, 3, created => created.Results.FirstOrDefault()?.ErrorCode ?? ErrorCode.None), cancellation);
        foreach (var result in response.Results)
            CheckChange(result.ErrorCode, result.ErrorMessage);
        await _router.UntilBrokersShowAsync(
            Describe(new AclFilter()), described => !acls.Except(AclsOf(described)).Any(), cancellation);
    }

    /// <summary>Deletes the matching entries and returns them.</summary>
    public async Task<IReadOnlyList<Acl>> DeleteAsync(AclFilter filter, CancellationToken cancellation = default)
    {
        var response = await _router.ControllerAsync(new Request<DeleteAclsResponse>(
            ApiKey.DeleteAcls, new DeleteAclsRequest
            {
                Filters =
                [
                    new()
                    {
                        ResourceTypeFilter = (sbyte)filter.ResourceType,
                        ResourceNameFilter = filter.ResourceName,
                        PatternTypeFilter = (sbyte)filter.PatternType,
                        PrincipalFilter = filter.Principal,
                        HostFilter = filter.Host,
                        Operation = (sbyte)filter.Operation,
                        PermissionType = (sbyte)filter.Permission,
                    },
                ],
            }, 3, deleted => deleted.FilterResults[0].ErrorCode), cancellation);
        var result = response.FilterResults[0];
        CheckChange(result.ErrorCode, result.ErrorMessage);
        foreach (var acl in result.MatchingAcls)
            ClusterException.Check(acl.ErrorCode, Subject, acl.ErrorMessage);
        await _router.UntilBrokersShowAsync(Describe(filter), described => AclsOf(described) is [], cancellation);
        return [.. result.MatchingAcls.Select(acl => new Acl(
            (AclResourceType)acl.ResourceType, acl.ResourceName, (AclPatternType)acl.PatternType, acl.Principal,
            acl.Host, (AclOperation)acl.Operation, (AclPermission)acl.PermissionType))];
    }

    private static Request<DescribeAclsResponse> Describe(AclFilter filter) =>
        new(ApiKey.DescribeAcls, new DescribeAclsRequest
        {
            ResourceTypeFilter = (sbyte)filter.ResourceType,
            ResourceNameFilter = filter.ResourceName,
            PatternTypeFilter = (sbyte)filter.PatternType,
            PrincipalFilter = filter.Principal,
            HostFilter = filter.Host,
            Operation = (sbyte)filter.Operation,
            PermissionType = (sbyte)filter.Permission,
        }, 3, described => described.ErrorCode);

    private static List<Acl> AclsOf(DescribeAclsResponse response) =>
        [.. response.Resources.SelectMany(resource => resource.Acls, (resource, acl) => new Acl(
            (AclResourceType)resource.ResourceType, resource.ResourceName, (AclPatternType)resource.PatternType,
            acl.Principal, acl.Host, (AclOperation)acl.Operation, (AclPermission)acl.PermissionType))];

    private static void CheckChange(ErrorCode code, string? message) =>
        ClusterException.Check(code, Subject, BrokerMessage(code, message), NeededPermission.OnCluster("Alter"));

    /// <summary>Drops the broker's text for SECURITY_DISABLED, since ours also explains the consequence.</summary>
    private static string? BrokerMessage(ErrorCode code, string? message) =>
        code == ErrorCode.SecurityDisabled ? null : message;
}
