using System.Text;
using System.Text.RegularExpressions;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>Translates the parts of PostgreSQL's regular expressions to which .NET gives another meaning.</summary>
internal static partial class PosixPattern
{
    /// <summary>The start of a group for one character, which in .NET can be two UTF-16 units.</summary>
    private const string PairOrNot = @"(?:[\uD800-\uDBFF][\uDC00-\uDFFF]|[^\uD800-\uDFFF";

    /// <exception cref="NotSupportedException">.NET has no such construct.</exception>
    public static string ToDotNet(string pattern, PatternFlags flags)
    {
        var result = new StringBuilder();
        var isMultiline = flags.HasLineAnchors || pattern.Contains("(?m", StringComparison.Ordinal);
        var excluded = flags.StopsAtNewline ? @"\n" : "";
        for (var at = 0; at < pattern.Length;)
        {
            var c = pattern[at++];
            if (c == '\\' && at < pattern.Length)
                result.Append(Escape(pattern[at++]));
            else if (c == '[')
                result.Append(Bracket(pattern, ref at, excluded));
            else if (c == '.' && !IsRepeated(pattern, at))
                result.Append(PairOrNot).Append(excluded).Append("])");
            else if (c == '$' && !isMultiline)
                result.Append(@"\z");
            else if (char.IsHighSurrogate(c) && at < pattern.Length)
                result.Append("(?:").Append(c).Append(pattern[at++]).Append(')');
            else
                result.Append(c);
        }
        return result.ToString();
    }

    /// <summary>
    /// Translates a pattern of SIMILAR TO. Two escaped double quotes mark the group that substring returns, and what
    /// precedes it matches as little as it can.
    /// </summary>
    public static string OfSimilar(string pattern, string escape)
    {
        if (escape.Length > 1)
            throw new SqlException(SqlState.InvalidEscape, "the escape must be empty or one character");
        List<StringBuilder> parts = [new()];
        var isLazy = escape.Length > 0 && pattern.Contains($"{escape}\"", StringComparison.Ordinal);
        for (var at = 0; at < pattern.Length; at++)
        {
            var c = pattern[at];
            var laziness = isLazy && parts.Count == 1 ? "?" : "";
            var bracket = c == '[' ? BracketExpression().Match(pattern, at).Value : "";
            if (escape.Contains(c) && pattern.AsSpan(at + 1) is ['"', ..])
                parts.Add(new());
            else if (escape.Contains(c) && at + 1 < pattern.Length)
                parts[^1].Append('\\').Append(pattern[at + 1]);
            else if (bracket.Length > 0)
                parts[^1].Append(bracket);
            else if (!escape.Contains(c))
                parts[^1].Append(c switch
                {
                    '%' => $".*{laziness}",
                    '*' or '+' => $"{c}{laziness}",
                    '_' => ".",
                    '(' => "(?:",
                    '\\' or '.' or '^' or '$' => $@"\{c}",
                    _ => $"{c}",
                });
            at += escape.Contains(c) ? 1 : Math.Max(0, bracket.Length - 1);
        }
        return parts switch
        {
            [var all] => $"^(?:{all})$",
            [var before, var group] => $"^(?:{before})({group})$",
            [var before, var group, var after] => $"^(?:{before})({group})(?:{after})$",
            _ => throw new SqlException(SqlState.InvalidUseOfEscape, "the pattern has more than two separators"),
        };
    }

    private static string Escape(char letter) => letter switch
    {
        'y' => @"\b",
        'Y' => @"\B",
        'd' => "[0-9]",
        'D' => "[^0-9]",
        'Z' => @"\z",
        '_' => "_",
        _ => $@"\{letter}",
    };

    [GeneratedRegex(@"\G\[\^?\]?(?>\[:[a-z]+:\]|[^\]])*\]")]
    private static partial Regex BracketExpression();

    /// <summary>An unlimited repetition takes both units of a character anyway, and is faster without the group.
    /// </summary>
    private static bool IsRepeated(string pattern, int at) => pattern.AsSpan(at) is ['*' or '+', ..];

    /// <param name="at">The position after the opening bracket, and then after the closing one.</param>
    /// <param name="excluded">What a negated bracket never matches.</param>
    private static string Bracket(string pattern, ref int at, string excluded)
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
        return IsRepeated(pattern, at) ? $"[^{excluded}{members}]" : $"{PairOrNot}{excluded}{members}])";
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
