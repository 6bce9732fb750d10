using System.Text.RegularExpressions;
using Millrace.Base;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>The options of a regular expression, which PostgreSQL writes as letters.</summary>
/// <param name="StopsAtNewline">Whether a dot and a negated bracket match no newline.</param>
/// <param name="HasLineAnchors">Whether ^ and $ also match at a newline.</param>
internal readonly partial record struct PatternFlags(bool IsGlobal = false, bool IgnoresCase = false,
    bool StopsAtNewline = false, bool HasLineAnchors = false, bool IsExpanded = false, bool IsLiteral = false)
{
    private const int MaxPatternLength = 2000;

    /// <exception cref="SqlException">A letter is no option.</exception>
    public PatternFlags With(string letters) => letters.Aggregate(this, (flags, letter) => letter switch
    {
        'g' => flags with { IsGlobal = true },
        'i' or 'c' => flags with { IgnoresCase = letter == 'i' },
        'x' or 't' => flags with { IsExpanded = letter == 'x' },
        'q' => flags with { IsLiteral = true },
        'n' or 'm' or 'p' or 'w' or 's' =>
            flags with { StopsAtNewline = letter is 'n' or 'm' or 'p', HasLineAnchors = letter is 'n' or 'm' or 'w' },
        _ => throw new SqlException(SqlState.InvalidParameter, "the flags can have only the letters cgimnpqstwx"),
    });

    /// <summary>Compiles for matching in linear time, so that no pattern can stall a query.</summary>
    /// <exception cref="SqlException">The pattern is invalid, or needs backtracking.</exception>
    public Regex Compile(string pattern)
    {
        try
        {
            if (pattern.Length > MaxPatternLength)
                throw new NotSupportedException($"it has more than {MaxPatternLength} characters");
            var prefix = IsLiteral ? "" : Embedded().Match(pattern).Value;
            var flags = With(prefix == "***=" ? "q" : prefix.Trim('(', '?', ')', '*', ':'));
            var options = (flags.StopsAtNewline ? 0 : RegexOptions.Singleline)
                | (flags.IgnoresCase ? RegexOptions.IgnoreCase : 0)
                | (flags.HasLineAnchors ? RegexOptions.Multiline : 0)
                | (flags.IsExpanded ? RegexOptions.IgnorePatternWhitespace : 0);
            var body = pattern[prefix.Length..];
            return LinearRegex.Compile(
                flags.IsLiteral ? Regex.Escape(body) : PosixPattern.ToDotNet(body, flags), options);
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            throw new SqlException(SqlState.InvalidRegex, $"invalid regular expression: {e.Message}");
        }
    }

    [GeneratedRegex(@"\A(\*\*\*[=:]|\(\?[cimnpqstwx]+\))")]
    private static partial Regex Embedded();
}
