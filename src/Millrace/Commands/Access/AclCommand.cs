using System.CommandLine;
using System.Text.Json;
using Millrace.Admin.Access;
using Millrace.Configuration;

namespace Millrace.Commands.Access;

/// <summary><c>millrace acl list|create|delete</c>: manages ACLs, with the option names of Kafka's tool.</summary>
internal static class AclCommand
{
    private static readonly Option<string?> Topic = Name("--topic", "A topic; * for all.");
    private static readonly Option<string?> Group = Name("--group", "A group; * for all.");
    private static readonly Option<string?> TransactionalId = Name("--transactional-id",
        "A transactional id; * for all.");
    private static readonly Option<bool> Cluster = new("--cluster") { Description = "The cluster itself." };

    private static readonly Option<bool> Prefixed = new("--prefixed")
    {
        Description = "Treat the resource name as a prefix.",
    };

    private static readonly Option<string[]> Operations = new("--operation")
    {
        Description = "read, write, create, delete, alter, describe, describe-configs, alter-configs, "
            + "idempotent-write, cluster-action or all. Repeatable.",
        HelpName = "OPERATION",
    };

    private static readonly Option<string?> Host = new("--host")
    {
        Description = "The client address that the entry applies to; any by default.",
        HelpName = "IP",
    };

    public static Command Create() => new("acl", "Manage access control lists (ACLs).")
    {
        ListAcls(), CreateAcls(), DeleteAcls(),
    };

    private static ClusterCommand ListAcls()
    {
        var principal = Principal("--principal", "Only entries of this principal, as User:NAME.");
        return new ClusterCommand("list", "List access control entries.",
            "millrace acl list", "millrace acl list --principal User:ann")
        {
            principal, Topic, Group, TransactionalId, Cluster, Prefixed, Operations, Host,
        }.Runs(async run => run.Answer.Show(
            (await run.Cluster.Acls.ListAsync(Filter(run, run.Get(principal)), run.Cancelled)).Select(Row)));
    }

    private static ClusterCommand CreateAcls()
    {
        var allow = Principal("--allow", "The principal to allow, as User:NAME; User:* for all.");
        var deny = Principal("--deny", "The principal to deny; overrides any entry that allows.");
        return new ClusterCommand("create", "Create access control entries.",
            "millrace acl create --allow User:ann --operation read --topic orders",
            "millrace acl create --allow User:billing --operation all --group billing- --prefixed")
        {
            allow, deny, Operations, Topic, Group, TransactionalId, Cluster, Prefixed, Host,
        }.Runs(async run =>
        {
            var (principal, permission) = (run.Get(allow), run.Get(deny)) switch
            {
                ({ } user, null) => (user, AclPermission.Allow),
                (null, { } user) => (user, AclPermission.Deny),
                _ => throw new UsageException("Give --allow or --deny, once."),
            };
            var (type, name) = Resource(run)
                ?? throw new UsageException("Specify a resource: --topic, --group, --transactional-id or --cluster.");
            var operations = run.Get(Operations) is { Length: > 0 } given ? given.Select(Operation)
                : throw new UsageException("Specify an operation: --operation read, write, ... or all.");
            List<Acl> acls = [.. operations.Select(operation => new Acl(type, name,
                run.Get(Prefixed) ? AclPatternType.Prefixed : AclPatternType.Literal, principal, run.Get(Host) ?? "*",
                operation, permission))];
            await run.Cluster.Acls.CreateAsync(acls, run.Cancelled);
            run.Answer.Show(acls.Select(Row));
        });
    }

    private static ClusterCommand DeleteAcls()
    {
        var principal = Principal("--principal", "Only entries of this principal, as User:NAME.");
        var execute = ClusterRun.Execute();
        return new ClusterCommand("delete",
            "Delete the matching access control entries. A dry run unless --execute is given.",
            "millrace acl delete --principal User:ann --topic orders --execute")
        {
            principal, Topic, Group, TransactionalId, Cluster, Prefixed, Operations, Host, execute,
        }.Runs(async run =>
        {
            var filter = Filter(run, run.Get(principal));
            if (filter == new AclFilter())
                throw new UsageException(
                    "This would delete every entry. Give a filter, such as --principal or --topic.");
            var acls = run.Get(execute) ? await run.Cluster.Acls.DeleteAsync(filter, run.Cancelled)
                : await run.Cluster.Acls.ListAsync(filter, run.Cancelled);
            run.Answer.Show(acls.Select(Row));
            run.ReportDryRun(execute);
        });
    }

    private static AclFilter Filter(ClusterRun run, string? principal)
    {
        var resource = Resource(run);
        return new AclFilter
        {
            ResourceType = resource?.Type ?? AclResourceType.Any,
            ResourceName = resource?.Name,
            PatternType = run.Get(Prefixed) ? AclPatternType.Prefixed : AclPatternType.Any,
            Principal = principal,
            Host = run.Get(Host),
            Operation = run.Get(Operations) switch
            {
                null or [] => AclOperation.Any,
                [var one] => Operation(one),
                _ => throw new UsageException("Give one --operation at a time here."),
            },
        };
    }

    /// <summary>The resource that the options name; null if they name none.</summary>
    private static (AclResourceType Type, string Name)? Resource(ClusterRun run)
    {
        (AclResourceType Type, string? Name)[] named =
        [
            (AclResourceType.Topic, run.Get(Topic)),
            (AclResourceType.Group, run.Get(Group)),
            (AclResourceType.TransactionalId, run.Get(TransactionalId)),
            (AclResourceType.Cluster, run.Get(Cluster) ? "kafka-cluster" : null),
        ];
        return Array.FindAll(named, resource => resource.Name is not null) switch
        {
            [] => null,
            [var one] => (one.Type, one.Name!),
            _ => throw new UsageException("Give one of --topic, --group, --transactional-id and --cluster."),
        };
    }

    private static AclOperation Operation(string text)
    {
        if (Enum.TryParse<AclOperation>(text.Replace("-", "", StringComparison.Ordinal), true, out var operation)
            && Enum.IsDefined(operation))
            return operation;
        var known = Enum.GetNames<AclOperation>().Select(JsonNamingPolicy.KebabCaseLower.ConvertName);
        throw new UsageException($"--operation {text}: give one of {string.Join(", ", known)}.");
    }

    private static Option<string?> Name(string option, string description) =>
        new(option) { Description = description, HelpName = "NAME" };

    private static Option<string?> Principal(string option, string description) =>
        new(option) { Description = description, HelpName = "User:NAME" };

    public static object Row(Acl acl) => new
    {
        acl.Principal,
        acl.Permission,
        acl.Operation,
        Resource = acl.ResourceType,
        Name = acl.ResourceName,
        Pattern = acl.PatternType,
        acl.Host,
    };
}
