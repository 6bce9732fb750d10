using System.Text.RegularExpressions;

namespace Millrace.Schemas.Tables;

/// <summary>Reads names as the catalogs of PostgreSQL and MySQL print them.</summary>
internal static partial class SqlNames
{
    /// <summary>Whether an expression has a column's name as a word.</summary>
    public static bool Mentions(string sql, string column) =>
        Regex.IsMatch(sql, $@"(?<!\w){Regex.Escape(column.Replace("\"", "\"\"", StringComparison.Ordinal))}(?!\w)");

    /// <summary>An expression for one name, with or without quotation marks.</summary>
    public const string One = """(?>(?:"[^"]*")+|(?:`[^`]*`)+|[^\s."`(]+)""";

    /// <summary>The same, perhaps after its schema.</summary>
    public const string Qualified = $@"{One}(?:\.{One})?";

    /// <summary>The parts of a name, without their quotation marks.</summary>
    public static List<string> Split(string name) =>
    [
        .. Name().Matches(name).Select(part => part.Value is [('"' or '`') and var mark, .. var text, _]
            ? text.Replace($"{mark}{mark}", $"{mark}", StringComparison.Ordinal) : part.Value),
    ];

    /// <summary>The name that PostgreSQL makes of one that is not quoted. It folds only ASCII.</summary>
    public static string Lower(string name) =>
        string.Concat(name.Select(c => char.IsAsciiLetterUpper(c) ? char.ToLowerInvariant(c) : c));

    [GeneratedRegex(One)]
    private static partial Regex Name();
}
