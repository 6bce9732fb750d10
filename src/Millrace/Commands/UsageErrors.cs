using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.RegularExpressions;

namespace Millrace.Commands;

/// <summary>Formats command-line errors. The parser's own messages would repeat misplaced passwords.</summary>
internal static partial class UsageErrors
{
    /// <summary>The message; null if there is no mistake, or if the parser should report it with its help.</summary>
    public static string? Describe(ParseResult parsed, string[] arguments)
    {
        if (parsed.Errors.Select(error => NoNumber().Match(error.Message)).FirstOrDefault(it => it.Success) is { } bad)
            return $"{bad.Groups["option"]} {bad.Groups["value"]}: give a whole number.";
        if (OptionTakenForName(parsed) is { } mistyped)
            return $"There is no option {NameOf(mistyped)}. If it is a name, write -- before it.";
        if (parsed.Errors.Count == 0)
            return null;
        if (arguments is ["verify", var word, ..] && parsed.CommandResult is { Tokens: [], Command.Name: var typed }
            && typed == word && parsed.UnmatchedTokens.Count == 0)
            return $"{parsed.Errors[0].Message} For a pipeline of that name, run 'millrace verify pipeline/{word}', "
                + "and likewise for a stream, source, view or connector.";
        var isLeaf = parsed.CommandResult.Command.Subcommands.Count == 0;
        var mayHaveSecret = arguments is ["user", _, _, ..] || arguments.Any(ArgumentSecrets.NamesSecret);
        if (parsed.UnmatchedTokens is [var first, ..] && (isLeaf || mayHaveSecret || parsed.UnmatchedTokens.Count > 1))
            return Unexpected(first, arguments, mayHaveSecret);
        return isLeaf ? string.Join('\n', parsed.Errors.Select(error => error.Message.Replace("\n\t", " "))) : null;
    }

    /// <summary>Only the first is named: what follows an unknown option is its value.</summary>
    private static string Unexpected(string token, string[] arguments, bool mayHaveSecret)
    {
        var index = Array.IndexOf(arguments, token);
        if (token.StartsWith("--", StringComparison.Ordinal) || (IsOption(token) && !mayHaveSecret))
            return $"There is no option {NameOf(token)}. --help lists the options.";
        return mayHaveSecret && (arguments[0] == "user" || index < 0
            || arguments[..(index + 1)].Any(ArgumentSecrets.NamesSecret))
            ? $"{(index < 0 ? "An argument" : $"Argument {index + 1}")} is not expected; it is not shown because it "
                + "may be a password. Quote values that contain spaces; --help shows the usage."
            : $"Unrecognized command or argument '{token}'. --help shows the usage.";
    }

    /// <summary>Where a command takes names, the parser takes a mistyped option for one: a topic to delete.</summary>
    private static string? OptionTakenForName(ParseResult parsed) =>
        parsed.Tokens.Any(token => token.Type == TokenType.DoubleDash) ? null
            : parsed.CommandResult.Tokens.Select(token => token.Value).FirstOrDefault(IsOption);

    /// <summary>Two dashes and a space start a comment in the statements of <c>millrace sql</c>.</summary>
    private static bool IsOption(string token) =>
        token is ['-', '-' or (>= 'a' and <= 'z') or (>= 'A' and <= 'Z'), ..] and not ['-', '-', ' ', ..];

    /// <summary>The option without a value that is attached to it.</summary>
    private static string NameOf(string option) => option.Split('=', ':', ' ')[0];

    /// <summary>The parser's message for a value that is not of the option's type; all such types are numbers.
    /// </summary>
    [GeneratedRegex("^Cannot parse argument '(?<value>.*)' for option '(?<option>[^']+)' as expected type")]
    private static partial Regex NoNumber();
}
