using System.Text.RegularExpressions;

namespace Millrace.Integration.Sql;

/// <summary>The differences from PostgreSQL that the manual lists, and the expressions that each can explain.</summary>
internal static class KnownDifferences
{
    /// <summary>Words of docs/sql/functions.md, and a regular expression.</summary>
    public static IReadOnlyList<(string Words, string Pattern)> All { get; } =
    [
        ("The inner arrays can differ in length, or be empty", @"^'\{\{\}"),
        ("A float that is too small to be told from 0 becomes 0", "e-[3-9][0-9][0-9]'::float8$"),
        ("A unit can be repeated", "^'[^']*(second|day)[^']*'::interval$"),
        ("Fractions are exact to the microsecond", @"^interval 'P[^']*\.[0-9]{10}"),
        (@"A string can hold `\u0000`", @"^(?=.*jsonb).*\\u0000"),
        ("Numbers stay as they are written", "^'[0-9.]+e[0-9]+'::jsonb$"),
        ("`to_char` casts a float to `numeric` first", @"^to_char\([^,]*::float"),
        ("the first alternative that matches wins", @"^regexp_match\(.*\|"),
        ("Other escapes are .NET's", @"~ '.*\\x"),
        ("`encode` writes Base64 without line breaks", @"^encode\(.*'base64'\)$"),
    ];

    /// <summary>The manual's words on an expression; null if it has none.</summary>
    public static string? Of(string expression) => All.FirstOrDefault(
        it => Regex.IsMatch(expression, it.Pattern, RegexOptions.IgnoreCase | RegexOptions.Singleline)).Words;
}
