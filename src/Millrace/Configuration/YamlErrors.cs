using Millrace.Base.Config;
using YamlDotNet.Core;

namespace Millrace.Configuration;

/// <summary>Turns the YAML parser's errors into the line to look at and what to write there.</summary>
internal static class YamlErrors
{
    private const string Layout = "write NAME: VALUE with a space after the colon, indent the keys of one level "
        + "alike, and put a value that has ': ' in quotes";

    /// <summary>A word of the parser's message, and the cause that it stands for.</summary>
    private static readonly (string Word, string Cause)[] Causes =
    [
        ("escape", @"a backslash starts an escape in double quotes; write \\, or use single quotes"),
        ("hexadecimal", @"a backslash starts an escape in double quotes; write \\, or use single quotes"),
        ("quoted scalar", "a quotation mark is not closed, or text follows the closing one"),
        ("flow", "a [ or { is not closed; put a value that starts with one in quotes"),
        ("node content", "a value is missing, or a [ or { is not closed"),
        ("token", "a value starts with a character that YAML reserves; put it in quotes"),
        ("anchor", "a value starts with * or &; put it in quotes"),
        ("tag", "a value starts with !; put it in quotes"),
    ];

    /// <param name="error">What the parser threw.</param>
    /// <param name="text">The whole file.</param>
    /// <param name="lastLine">The line that the parser had reached, for errors that name none.</param>
    public static (long Line, string Cause) Explain(Exception error, string text, long lastLine)
    {
        var (start, end) = error is YamlException yaml ? (yaml.Start.Line, yaml.End.Line) : (lastLine, lastLine);
        // The parser names the line where the value before the tab starts.
        var lines = JavaProperties.Lines(text);
        var tab = Array.FindIndex(lines, (int)Math.Clamp(start - 1, 0, lines.Length), HasTabIndentation) + 1;
        if (tab > 0 && (tab <= end || error.Message.Contains("tab", StringComparison.Ordinal)))
            return (tab, "the line is indented with a tab; indent with spaces");
        var space = Array.FindIndex(lines, line => line.Contains(":\u00a0") || line.TrimStart(' ') is ['\u00a0', ..]);
        if (space >= 0 && space < end)
            return (space + 1, "the line has a no-break space; type a plain one");
        var cause = Array.Find(Causes, known => error.Message.Contains(known.Word, StringComparison.Ordinal)).Cause;
        return (start, cause ?? (end > start ? $"see lines {start} to {end}; {Layout}" : Layout));
    }

    private static bool HasTabIndentation(string line) => line.AsSpan().TrimStart(' ') is ['\t', ..];
}
