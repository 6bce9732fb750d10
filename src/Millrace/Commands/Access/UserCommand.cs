using System.CommandLine;
using Millrace.Admin.Access;
using Millrace.Admin.Settings;
using Millrace.Client;
using Millrace.Commands.Answers;
using Millrace.Commands.Options;
using Millrace.Configuration;
using Millrace.Protocol;
using Spectre.Console;

namespace Millrace.Commands.Access;

/// <summary><c>millrace user list|set|delete</c>: users that log in by SCRAM.</summary>
internal static class UserCommand
{
    private static readonly Dictionary<string, ScramMechanism> Mechanisms = new()
    {
        ["scram-sha-512"] = ScramMechanism.ScramSha512,
        ["scram-sha-256"] = ScramMechanism.ScramSha256,
    };

    private static readonly Argument<string> User = new("user") { Description = "The user name." };

    private static readonly Option<string> Mechanism = CommonOptions.Among(
        "--mechanism", "-m", "The SCRAM mechanism.", [.. Mechanisms.Keys]);

    public static Command Create() => new("user", "Users that log in with a password (SCRAM).")
    {
        ListUsers(), SetPassword(), DeleteUser(),
    };

    private static ClusterCommand ListUsers() => new ClusterCommand("list", "List users.", "millrace user list")
        .Runs(async run => run.Answer.Show((await run.Cluster.Users.ListAsync(run.Cancelled)).Select(found => new
        {
            found.User,
            Mechanism = Mechanisms.First(known => known.Value == found.Mechanism).Key,
            found.Iterations,
        })));

    private static ClusterCommand SetPassword()
    {
        return new ClusterCommand("set", "Create a user or change its password, from a prompt or stdin.",
            "millrace user set ann < password.txt")
        {
            User, Mechanism,
        }.Runs(async run =>
        {
            using var input = new StreamReader(Terminal.OpenInput());
            var password = Terminal.IsInputRedirected ? await input.ReadLineAsync(run.Cancelled)
                : await new TextPrompt<string>("Password:").Secret(null).ShowAsync(AnsiConsole.Console, run.Cancelled);
            if (string.IsNullOrEmpty(password))
                throw new UsageException("Give the password on standard input.");
            await run.Cluster.Users.SetPasswordAsync(
                run.Get(User), password, Mechanisms[run.Get(Mechanism)!], cancellation: run.Cancelled);
            run.Answer.Did("set", run.Get(User));
            if (!await RequiresLoginAsync(run))
                await Console.Error.WriteLineAsync(
                    "No listener requires authentication: any client that reaches the cluster needs no password.");
        });
    }

    /// <summary>Whether any listener uses SASL, according to listener.security.protocol.map.</summary>
    private static async Task<bool> RequiresLoginAsync(ClusterRun run)
    {
        try
        {
            var broker = (await run.Cluster.DescribeAsync(run.Cancelled)).Brokers[0];
            var settings = (await run.Cluster.Configs.DescribeAsync(
                new ConfigResource(ConfigResourceType.Broker, $"{broker.Id}"), run.Cancelled))
                .ToDictionary(setting => setting.Name, setting => setting.Value ?? "");
            var protocols = settings.GetValueOrDefault("listener.security.protocol.map", "").Split(',')
                .Select(pair => pair.Split(':')).ToDictionary(pair => pair[0].Trim(), pair => pair[^1].Trim());
            return settings.GetValueOrDefault("listeners", "SASL_SSL").Split(',')
                .Select(listener => listener.Split("://")[0].Trim())
                .Any(name => protocols.GetValueOrDefault(name, name).StartsWith("SASL_", StringComparison.Ordinal));
        }
        catch (ClusterException)
        {
            return true; // a principal that may set passwords may lack permission to describe configs
        }
    }

    private static ClusterCommand DeleteUser()
    {
        var ifExists = ClusterRun.IfExists();
        return new ClusterCommand("delete", "Delete a user's password.", "millrace user delete ann")
        {
            User, Mechanism, ifExists,
        }.Runs(run => run.EachAsync("deleted", [run.Get(User)],
            user => run.Cluster.Users.DeleteAsync(user, Mechanisms[run.Get(Mechanism)!], run.Cancelled),
            run.Get(ifExists) ? ErrorCode.ResourceNotFound : null));
    }
}
