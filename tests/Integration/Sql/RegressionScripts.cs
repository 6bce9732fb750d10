using System.Text.RegularExpressions;

namespace Millrace.Integration.Sql;

/// <summary>Finds the scalar expressions in the scripts of PostgreSQL's regression tests.</summary>
internal static partial class RegressionScripts
{
    /// <summary>The items of each SELECT that has no other clause and no subquery, without their names.</summary>
    public static IEnumerable<string> ExpressionsOf(string script)
    {
        var tokens = new List<string>();
        foreach (var token in Token().Matches(script).Select(match => match.Value))
        {
            if (token != ";" && token[0] != '\\')
            {
                tokens.Add(token is ['-', '-', ..] or ['/', '*', ..] ? " " : token);
                continue;
            }
            foreach (var item in ItemsOf([.. tokens.SkipWhile(string.IsNullOrWhiteSpace)]))
                yield return Alias().Replace(item.Trim(), "");
            tokens.Clear();
        }
    }

    private static List<string> ItemsOf(List<string> tokens)
    {
        if (tokens.FindLastIndex(token => token.ToUpperInvariant() == "SELECT") != 0)
            return [];
        List<string> items = [""];
        var depth = 0;
        foreach (var token in tokens.Skip(1))
        {
            depth += token switch { "(" or "[" => 1, ")" or "]" => -1, _ => 0 };
            var isClause = token.ToUpperInvariant() is "FROM" or "WHERE" or "UNION" or "EXCEPT" or "INTERSECT" or "INTO"
                or "ORDER" or "GROUP" or "LIMIT";
            if (depth == 0 && isClause && !items[^1].TrimEnd().EndsWith("DISTINCT", StringComparison.OrdinalIgnoreCase))
                return [];
            if (depth == 0 && token == ",")
                items.Add("");
            else
                items[^1] += token;
        }
        return items;
    }

    [GeneratedRegex("""
        --[^\n]*|/\*.*?\*/|\\[^\n]*|[eE]'([^'\\]|\\.|'')*'|'([^']|'')*'|"[^"]*"|\$(?<tag>\w*)\$.*?\$\k<tag>\$|\w+|\s+|.
        """, RegexOptions.Singleline)]
    private static partial Regex Token();

    [GeneratedRegex("""\s+as\s+(\w+|U&"[^"]*"( UESCAPE '.')?|"[^"]*")\z""", RegexOptions.IgnoreCase)]
    private static partial Regex Alias();
}
