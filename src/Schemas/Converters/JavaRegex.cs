using System.Text.RegularExpressions;
using Millrace.Schemas.Formats;

namespace Millrace.Schemas.Converters;

/// <summary>Translates Java's regular expressions and replacements where .NET would read them differently.</summary>
public static partial class JavaRegex
{
    /// <summary>Each ends in a range, so that a hyphen after it in a class is text.</summary>
    private static readonly Dictionary<char, string> AsciiClasses = new()
    {
        ['d'] = "0-9",
        ['D'] = @"\x00-/:-\uFFFF",
        ['s'] = @" \t-\r",
        ['S'] = @"\x00-\x08\x0E-\x1F!-\uFFFF",
        ['w'] = "_a-zA-Z0-9",
        ['W'] = @"\x00-/:-@\[-\^`{-\uFFFF",
    };

    /// <summary>Translates quoted text and POSIX classes, which .NET refuses.</summary>
    /// <param name="pattern">The expression in Java's syntax.</param>
    /// <param name="isAscii">Whether \d, \s and \w match only ASCII, as in Java.</param>
    public static string Pattern(string pattern, bool isAscii)
    {
        var isInClass = false;
        return PatternPiece().Replace(pattern, piece =>
        {
            isInClass = piece.Value == "[" || (isInClass && piece.Value != "]");
            return piece.Value switch
            {
                ['\\', 'Q', ..] => string.Concat(piece.Groups["quoted"].Value.Select(c => $@"\u{(int)c:X4}")),
                ['\\', 'p', '{', .. var name, '}'] when JsonPatterns.Ranges.TryGetValue(name, out var range) =>
                    isInClass ? range : $"[{range}]",
                ['\\', 'P', '{', .. var name, '}'] when !isInClass
                    && JsonPatterns.Ranges.TryGetValue(name, out var range) => $"[^{range}]",
                ['\\', var letter] when isAscii && AsciiClasses.TryGetValue(letter, out var range) =>
                    isInClass ? range : $"[{range}]",
                var other => other,
            };
        });
    }

    /// <summary>Java reads \x as x, and takes a second digit after $ only if a group has that number.</summary>
    /// <param name="replacement">The replacement in Java's syntax.</param>
    /// <param name="groups">The number of the expression's capturing groups.</param>
    public static string Replacement(string replacement, int groups) => ReplacementPiece().Replace(replacement, found =>
        found.Value[0] == '\\' ? found.Value[1..].Replace("$", "$$", StringComparison.Ordinal)
        : (found.Value[1] - '0') * 10 + found.Value[2] - '0' <= groups ? found.Value
        : $"${{{found.Value[1]}}}{found.Value[2]}");

    [GeneratedRegex(@"\\Q(?<quoted>.*?)(?:\\E|\z)|\\[pP]\{\w+\}|\\.|[\[\]]", RegexOptions.Singleline)]
    private static partial Regex PatternPiece();

    [GeneratedRegex(@"\\.|\$[0-9]{2}")]
    private static partial Regex ReplacementPiece();
}
