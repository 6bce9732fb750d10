using System.CommandLine;
using System.Text.RegularExpressions;
using Millrace.Admin.Access;
using Millrace.Commands.Access;
using Millrace.Configuration;

namespace Millrace.Commands.Pipelines;

/// <summary><c>millrace pipeline grant</c>: the ACLs that a team needs for its own pipelines, and no others.</summary>
internal static partial class GrantCommand
{
    /// <summary>How the names of the topics begin that all users share.</summary>
    private static readonly string[] SharedNames = ["connect-", "millrace-"];

    public static Command Create()
    {
        var user = new Option<string>("--user") { Description = "The user.", HelpName = "NAME", Required = true };
        var prefix = new Option<string>("--prefix")
        {
            Description = "How the names of the user's pipelines begin. The user gets every topic that begins so.",
            HelpName = "PREFIX",
            Required = true,
        };
        return new ClusterCommand("grant", "Let a user create and manage the pipelines whose names have a prefix.",
            "millrace pipeline grant --user bob --prefix billing-") { user, prefix }.Runs(async run =>
        {
            var acls = AclsOf(run.Get(user)!, run.Get(prefix)!);
            await run.Cluster.Acls.CreateAsync(acls, run.Cancelled);
            run.Answer.Show(acls.Select(AclCommand.Row));
        });
    }

    private static List<Acl> AclsOf(string user, string prefix)
    {
        if (!StartOfName().IsMatch(prefix))
            throw new UsageException(
                "--prefix: give lower-case letters, digits, _ and -, and begin with a letter or digit.");
        if (SharedNames.FirstOrDefault(shared => Begins(shared, prefix) || Begins(prefix, shared)) is { } covered)
            throw new UsageException(
                $"--prefix {prefix}: that could cover the server's topics {covered}*. Give another.");
        var principal = Begins(user, "User:") ? user : $"User:{user}";
        return
        [
            Allow(AclResourceType.Topic, $"/connectors/{prefix}"),
            Allow(AclResourceType.Topic, prefix),
            Allow(AclResourceType.Group, $"connect-{prefix}"),
            Allow(AclResourceType.TransactionalId, $"millrace-connect-{prefix}"),
        ];

        Acl Allow(AclResourceType type, string name) =>
            new(type, name, AclPatternType.Prefixed, principal, "*", AclOperation.All, AclPermission.Allow);

        static bool Begins(string text, string start) => text.StartsWith(start, StringComparison.Ordinal);
    }

    [GeneratedRegex(@"\A[a-z0-9][a-z0-9_-]*\z")]
    private static partial Regex StartOfName();
}
