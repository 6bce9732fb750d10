using System.Text.RegularExpressions;

namespace Millrace.Integration.Sql;

/// <summary>The differences from PostgreSQL that the manual lists, and the expressions that each can explain.</summary>
internal static class KnownDifferences
{
    /// <summary>Words of docs/sql/functions.md, and a regular expression.</summary>
    public static IReadOnlyList<(string Words, string Pattern)> All { get; } =
    [
    ];

    /// <summary>The manual's words on an expression; null if it has none.</summary>
    public static string? Of(string expression) => All.FirstOrDefault(
        it => Regex.IsMatch(expression, it.Pattern, RegexOptions.IgnoreCase | RegexOptions.Singleline)).Words;
}
