using System.CommandLine;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using System.Text.RegularExpressions;
using Millrace.Bench.Commands;
using Millrace.Commands;
using Millrace.Commands.Access;
using Millrace.Commands.Cdc;
using Millrace.Commands.Cluster;
using Millrace.Commands.Config;
using Millrace.Commands.Doctor;
using Millrace.Commands.Groups;
using Millrace.Commands.Records;
using Millrace.Commands.Topics;

namespace Millrace;

/// <summary>The program: one command line over everything.</summary>
public static partial class Program
{
    private static readonly string[] Commands =
    [
        "server", "demo", "topic", "produce", "consume", "group", "config", "acl", "user", "quota", "cluster",
        "transaction", "doctor", "verify", "cdc", "log", "bench", "completion", "version",
    ];

    public static int Main(string[] arguments)
    {
        if (arguments is ["server", ..])
            new Thread(Broker.Node.Prepare) { IsBackground = true }.Start();
        var parsed = Root(arguments.FirstOrDefault())
            .Parse(arguments, new ParserConfiguration { ResponseFileTokenReplacer = null });
        if (parsed.Action is ParseErrorAction wrong && parsed.CommandResult.Command.Subcommands.Count == 0)
            wrong.ShowHelp = false;
        if (parsed.Errors.Select(error => NoNumber().Match(error.Message)).FirstOrDefault(it => it.Success) is { } bad)
            return Failure.Usage($"{bad.Groups["option"]} {bad.Groups["value"]}: give a whole number.");
        if (UnknownOption(parsed) is { } unknown)
            return Failure.Usage($"There is no option {unknown}. If it is a name, write -- before it.");

        // Commands that have something to finish watch for SIGINT and SIGTERM themselves; the others just end.
        var invoked = parsed.Invoke(new InvocationConfiguration { ProcessTerminationTimeout = null });
        return parsed.Errors.Count > 0 ? ExitCode.Usage : invoked;
    }

    /// <param name="only">One command, alone: to make the others would take a tenth of the start.</param>
    internal static RootCommand Root(string? only = null)
    {
        var root = new RootCommand("Millrace: Kafka-compatible event streaming with change data capture built in.");
        if (only is not null && Create(only) is { } named)
            root.Add(named);
        else
            Array.ForEach(Commands, name => root.Add(Create(name)!));
        HelpText.Extend(root);
        return root;
    }

    /// <summary>How the parser tells of a value that is none of the option's type, which are all numbers.</summary>
    [GeneratedRegex("^Cannot parse argument '(?<value>.*)' for option '(?<option>[^']+)' as expected type")]
    private static partial Regex NoNumber();

    /// <summary>Where a command takes names, the parser takes a mistyped option for one: a topic to delete.</summary>
    private static string? UnknownOption(ParseResult parsed) =>
        parsed.Tokens.Any(token => token.Type == TokenType.DoubleDash) ? null
            : parsed.CommandResult.Tokens.Select(token => token.Value)
                .FirstOrDefault(value => value is ['-', '-' or (>= 'a' and <= 'z'), ..]);

    private static Command? Create(string name) => name switch
    {
        "server" => ServerCommand.Create(),
        "demo" => DemoCommand.Create(),
        "topic" => TopicCommand.Create(),
        "produce" => ProduceCommand.Create(),
        "consume" => ConsumeCommand.Create(),
        "group" => GroupCommand.Create(),
        "config" => ConfigCommand.Create(),
        "acl" => AclCommand.Create(),
        "user" => UserCommand.Create(),
        "quota" => QuotaCommand.Create(),
        "cluster" => ClusterInfo.Create(),
        "transaction" => TransactionCommand.Create(),
        "doctor" => DoctorCommand.Create(),
        "verify" => VerifyCommand.Create(Console.OpenStandardOutput),
        "cdc" => CdcCommand.Create(),
        "log" => LogCommand.Create(Console.OpenStandardOutput),
        "bench" => BenchCommand.Create(),
        "completion" => CompletionCommand.Create(),
        "version" => VersionCommand.Create(),
        _ => null,
    };
}
