using System.Text.RegularExpressions;
using Millrace.Unit.Tidy;

namespace Millrace.Unit.Commands.References;

/// <summary>Finds the codes with which sources create findings, gaps and problems, as literals or constants.</summary>
internal static partial class RaisedCodes
{
    private const string Types = "Finding|SqlFinding|Problem|TopicFault|LogGap|Gap";
    private const string Argument = @"(?:""(?<code>[a-z][a-z0-9_]*)""|(?:(?<type>[A-Z]\w*)\.)?(?<name>[A-Z]\w*))";

    public static IEnumerable<string> In(IReadOnlyList<SourceFile> files)
    {
        var constants = (
            from file in files
            from declaration in Declaration().Matches(file.Text)
            from constant in Constant().Matches(declaration.Value)
            select (File: file, Name: constant.Groups["name"].Value, Code: constant.Groups["code"].Value))
            .ToLookup(it => it.Name);
        return files.SelectMany(CodesIn).Distinct();

        IEnumerable<string> CodesIn(SourceFile file)
        {
            var certain = CertainCall().Matches(file.Text).SelectMany(call => ValuesOf(call, file));
            if (!Mention().IsMatch(file.Text))
                return certain;
            var likely = LikelyCall().Matches(file.Text).SelectMany(call => ValuesOf(call, file));
            return [.. certain, .. likely.Where(code => code.Contains('_')), .. StepsOfLink(file)];
        }

        IEnumerable<string> ValuesOf(Match call, SourceFile file) => call.Groups["code"].Success
            ? [call.Groups["code"].Value]
            : constants[call.Groups["name"].Value]
                .Where(it => call.Groups["type"].Success ? Declares(it.File, call.Groups["type"]) : it.File == file)
                .Select(it => it.Code);
    }

    private static bool Declares(SourceFile file, Group type) =>
        file.Types.Any(it => it.Identifier.Text == type.Value);

    /// <summary>A link makes a code from the name of each step that fails.</summary>
    private static IEnumerable<string> StepsOfLink(SourceFile file) =>
        file.Text.Contains("{subject}_not_followed", StringComparison.Ordinal)
            ? Step().Matches(file.Text).Select(it => $"{it.Groups["name"].Value}_not_followed")
            : [];

    [GeneratedRegex(@"(?:\bnew (?:" + Types + @")|\bFinding\.Wrong|\bHint|\bWrongTopic|\b(?:[Mm]eaning|Current)\.Note)"
        + @"\(\s*" + Argument + ",")]
    private static partial Regex CertainCall();

    /// <summary>These forms count only in a file that mentions findings, and for a name in snake case.</summary>
    [GeneratedRegex(@"(?:\b(?:new|Add|Error|Lost|Of|Refuse|Report|Warn|Warning)\(\s*|\bCode = )"
        + Argument + @"\s*[,}]")]
    private static partial Regex LikelyCall();

    [GeneratedRegex(@"\b(?:" + Types + @"|ProblemSeverity|Code)\b")]
    private static partial Regex Mention();

    [GeneratedRegex(@"\bconst string [^;]+;")]
    private static partial Regex Declaration();

    [GeneratedRegex(@"(?<name>\w+) = ""(?<code>[a-z][a-z0-9_]*)""")]
    private static partial Regex Constant();

    [GeneratedRegex(@"StepAsync\(""(?<name>\w+)""")]
    private static partial Regex Step();
}
