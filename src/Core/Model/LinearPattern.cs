using System.Diagnostics.CodeAnalysis;
using System.Text.RegularExpressions;
using Millrace.Base;

namespace Millrace.Core.Model;

/// <summary>
/// An untrusted regular expression, matched against whole strings. Matching time is proportional to the input length
/// times the automaton size, which is bounded. Immutable.
/// </summary>
internal sealed class LinearPattern
{
    /// <summary>The maximum length of an expression. Kafka has no such limit.</summary>
    public const int MaxCharacters = 1000;

    /// <summary>The default limit on automaton nodes; a{100} has this many.</summary>
    public const int MaxNodes = 500;

    private readonly Regex _regex;

    private LinearPattern(Regex regex) => _regex = regex;

    public bool Matches(string text) => _regex.IsMatch(text);

    /// <summary>Parses an expression. Returns false, with the reason, if it is invalid or too large.</summary>
    public static bool TryParse(
        string text, [NotNullWhen(true)] out LinearPattern? pattern, [NotNullWhen(false)] out string? problem) =>
        TryParse(text, text, MaxNodes, out pattern, out problem);

    /// <summary>Parses an expression written in another syntax, given its .NET translation.</summary>
    public static bool TryParse(
        string text, string translation, int maxNodes, [NotNullWhen(true)] out LinearPattern? pattern,
        [NotNullWhen(false)] out string? problem)
    {
        pattern = null;
        problem = LengthError(text);
        if (problem is not null)
            return false;
        try
        {
            // Parse it alone first: inside the anchoring group a stray parenthesis could pass as valid.
            _ = new Regex(translation, RegexOptions.CultureInvariant);
            pattern = new LinearPattern(
                LinearRegex.Compile($@"\A(?:{translation})\z", RegexOptions.CultureInvariant, maxNodes: maxNodes));
            return true;
        }
        catch (Exception failure) when (failure is ArgumentException or NotSupportedException)
        {
            problem = failure.Message;
            return false;
        }
    }

    /// <summary>The error for an expression that is too long; null if its length is acceptable.</summary>
    public static string? LengthError(string text) =>
        text.Length > MaxCharacters ? $"it is longer than {MaxCharacters} characters" : null;
}
