using System.Text;
using Millrace.Streams.Values;
using static Millrace.Streams.Flink.FlinkText;

namespace Millrace.Streams.Flink;

/// <summary>LIKE and regular expressions with constant patterns.</summary>
internal static class PatternTerms
{
    /// <summary>With these flags, Java's dot and classes mean what they do in the server.</summary>
    private const string Flags = "(?sU)";

    public static string? Of(FlinkCall call)
    {
        if (call.Args.Length < 2 || call.Text(1) is not { } pattern)
            return null;
        var text = call[0].Text;
        var count = call.Args.Length;
        return call.Name switch
        {
            "like" or "ilike" when (count == 2 ? @"\" : call.Text(2)) is { Length: <= 1 } escape => call.Name == "like"
                ? Like(text, pattern, escape) : Like($"LOWER({text})", pattern.ToLowerInvariant(), escape),
            "~" or "!~" or "~*" or "!~*" => $"({(call.Name[0] == '!' ? "NOT " : "")}REGEXP({text}, "
                + $"{Checked(call.Name[^1] == '*' ? $"(?i){pattern}" : pattern, out _)}))",
            "substring" when call.TypeOf(1).Kind == TypeKind.Text =>
                $"REGEXP_EXTRACT({text}, {Checked(pattern, out var groups)}, {Math.Min(groups, 1)})",
            "regexp_extract" => $"REGEXP_EXTRACT({text}, {Checked(pattern, out _)}, {(count == 3 ? call[2] : "0")})",
            "regexp_like" when call.Text(2) is "" or "i" =>
                $"REGEXP({text}, {Checked(call.Text(2) == "i" ? $"(?i){pattern}" : pattern, out _)})",
            "regexp_replace" when count == 4 && call.Text(3) is "g" or "gi" or "ig"
                && call.Text(2) is { } replacement && !replacement.AsSpan().ContainsAny('\\', '$') =>
                $"REGEXP_REPLACE({text}, {Checked(call.Text(3) == "g" ? pattern : $"(?i){pattern}", out _)}, "
                + $"{call[2]})",
            _ => null,
        };
    }

    /// <summary>Flink's LIKE has no default escape character, and mistakes underscores and quotes.</summary>
    private static string Like(string text, string pattern, string escape)
    {
        if (pattern.Trim('%').All(c => char.IsAsciiLetterOrDigit(c) && $"{c}" != escape) && escape != "%")
            return $"({text} LIKE {Quoted(pattern)})";
        var regex = new StringBuilder(@"(?s)\A");
        for (var at = 0; at < pattern.Length; at++)
        {
            var isEscaped = $"{pattern[at]}" == escape && at + 1 < pattern.Length;
            var next = pattern[isEscaped ? ++at : at];
            regex.Append(next switch
            {
                '%' when !isEscaped => ".*",
                '_' when !isEscaped => ".",
                _ when char.IsAscii(next) && !char.IsAsciiLetterOrDigit(next) => $@"\x{(int)next:x2}",
                _ => $"{next}",
            });
        }
        return $"REGEXP({text}, {Quoted($@"{regex}\z")})";
    }

    /// <summary>Translates a pattern. Syntax that Java lacks is refused, since Flink would find no match.</summary>
    private static string Checked(string pattern, out int groups)
    {
        groups = 0;
        var java = new StringBuilder(Flags);
        for (var (at, isInClass) = (0, false); at < pattern.Length; at++)
        {
            var start = at;
            var rest = pattern.AsSpan(at + 1);
            var isCommon = pattern[at] switch
            {
                '\\' => ++at < pattern.Length && char.IsAscii(pattern[at]) && (!char.IsAsciiLetterOrDigit(pattern[at])
                    || (isInClass ? "dDwWsStnrf" : "dDwWsStnrfbByYAzZ").Contains(pattern[at])),
                '[' => !isInClass && !rest.TrimStart('^').StartsWith(']') && (isInClass = true),
                ']' => !(isInClass = false),
                '&' => !isInClass || !rest.StartsWith('&'),
                _ when isInClass => true,
                '(' => rest.StartsWith('?') ? rest.StartsWith("?:") || rest.StartsWith("?i)") : ++groups > 0,
                '{' => rest.IndexOf('}') is > 0 and var end && char.IsAsciiDigit(rest[0])
                    && !rest[..end].ContainsAnyExcept("0123456789,"),
                var other => !char.IsSurrogate(other),
            };
            if (!isCommon)
                throw Refused($"the regular expression \"{pattern}\"", "Java reads a part of it differently.");
            java.Append(pattern[start..(at + 1)] switch
            {
                var part when isInClass => part,
                "$" => @"\z",
                @"\d" => "[0-9]",
                @"\y" => @"\b",
                @"\Y" => @"\B",
                var part => part,
            });
        }
        return Quoted(java.ToString());
    }
}
