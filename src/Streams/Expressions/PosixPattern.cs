using System.Text;

namespace Millrace.Streams.Expressions;

/// <summary>Translates the parts of PostgreSQL's regular expressions to which .NET gives another meaning.</summary>
internal static class PosixPattern
{
    /// <summary>The start of a group for one character, which in .NET can be two UTF-16 units.</summary>
    private const string PairOrNot = @"(?:[\uD800-\uDBFF][\uDC00-\uDFFF]|[^\uD800-\uDFFF";

    /// <exception cref="NotSupportedException">.NET has no such construct.</exception>
    public static string ToDotNet(string pattern)
    {
        var result = new StringBuilder();
        var isMultiline = pattern.Contains("(?m", StringComparison.Ordinal);
        for (var at = 0; at < pattern.Length;)
        {
            var c = pattern[at++];
            if (c == '\\' && at < pattern.Length)
                result.Append(pattern[at++] switch { 'y' => @"\b", 'Y' => @"\B", 'd' => "[0-9]", var it => $@"\{it}" });
            else if (c == '[')
                result.Append(Bracket(pattern, ref at));
            else if (c == '.' && !IsRepeated(pattern, at))
                result.Append(PairOrNot).Append("])");
            else if (c == '$' && !isMultiline)
                result.Append(@"\z");
            else if (char.IsHighSurrogate(c) && at < pattern.Length)
                result.Append("(?:").Append(c).Append(pattern[at++]).Append(')');
            else
                result.Append(c);
        }
        return result.ToString();
    }

    /// <summary>An unlimited repetition takes both units of a character anyway, and is faster without the group.
    /// </summary>
    private static bool IsRepeated(string pattern, int at) => pattern.AsSpan(at) is ['*' or '+', ..];

    /// <param name="at">The position after the opening bracket, and then after the closing one.</param>
    private static string Bracket(string pattern, ref int at)
    {
        var members = new StringBuilder();
        var isNegated = pattern.AsSpan(at) is ['^', ..];
        for (at += isNegated ? 1 : 0; at < pattern.Length && (pattern[at] != ']' || members.Length == 0); at++)
        {
            if (pattern.AsSpan(at) is ['[', ':' or '=' or '.', ..]
                && pattern.IndexOf($"{pattern[at + 1]}]", at + 2, StringComparison.Ordinal) is > 0 and var end)
            {
                members.Append(Class(pattern[(at + 1)..(end + 1)]));
                at = end + 1;
            }
            else if (char.IsSurrogate(pattern[at]))
                throw new NotSupportedException("a character above U+FFFF cannot be in brackets; use (a|b)");
            else if (pattern[at] == '\\' && at + 1 < pattern.Length)
                members.Append('\\').Append(pattern[++at]);
            else if (pattern[at] is '[' or ']' || (pattern[at] == '-' && members.Length == 0))
                members.Append('\\').Append(pattern[at]);
            else
                members.Append(pattern[at]);
        }
        if (at++ == pattern.Length)
            throw new NotSupportedException("brackets [] not balanced");
        if (!isNegated)
            return $"[{members}]";
        return IsRepeated(pattern, at) ? $"[^{members}]" : $"{PairOrNot}{members}])";
    }

    private static string Class(string name) => name switch
    {
        ":alpha:" => @"\p{L}",
        ":upper:" => @"\p{Lu}",
        ":lower:" => @"\p{Ll}",
        ":digit:" => "0-9",
        ":xdigit:" => "0-9A-Fa-f",
        ":alnum:" => @"0-9\p{L}",
        ":word:" => @"\w",
        ":space:" => @"\s",
        ":blank:" => @" \t",
        ":punct:" => @"\p{P}\p{S}",
        ":cntrl:" => @"\p{Cc}",
        ":ascii:" => @"\x00-\x7F",
        _ => throw new NotSupportedException($"the class [{name}] is not supported"),
    };
}
