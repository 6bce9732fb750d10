using System.Text.RegularExpressions;

namespace Millrace.Connect.ClickHouse.Sessions;

/// <summary>Quotes names and texts, and reads the expressions that ClickHouse's catalog prints.</summary>
internal static partial class SqlText
{
    /// <summary>The server's version as an array of numbers.</summary>
    public const string Version = "arrayMap(n -> toUInt32OrZero(n), splitByChar('.', version()))";

    public static string Quoted(string name) => $"`{Special().Replace(name, @"\$0")}`";

    public static string Quoted(IEnumerable<string> names) => string.Join(", ", names.Select(Quoted));

    public static string Literal(string text) => $"'{Special().Replace(text, @"\$0")}'";

    /// <summary>The content of a quoted name or text. Any other expression stays as it is.</summary>
    public static string Unquoted(string text) =>
        text is ['`' or '\'', ..] && FirstToken(text) == text ? Regex.Unescape(text[1..^1]) : text;

    public static string FirstToken(string text) => Token().Match(text).Value;

    public static List<string> Tokens(string text) => [.. Token().Matches(text).Select(token => token.Value)];

    /// <summary>The tokens that are in no parentheses, without those.</summary>
    public static IEnumerable<Match> OuterTokens(string text)
    {
        var depth = 0;
        foreach (Match token in Token().Matches(text))
        {
            if (token.Value is "(" or ")")
                depth += token.Value == "(" ? 1 : -1;
            else if (depth == 0)
                yield return token;
        }
    }

    /// <summary>Replaces names, apart from those of functions.</summary>
    public static string Renamed(string text, Dictionary<string, string> names) => Token().Replace(text, token =>
        token.Value is not ['\'', ..] && !text.AsSpan(token.Index + token.Length).StartsWith('(')
        && names.TryGetValue(Unquoted(token.Value), out var name) ? Quoted(name) : token.Value);

    /// <summary>Splits a list at the commas that are in no parentheses or quotes, up to its end.</summary>
    public static List<string> Items(string list)
    {
        var (items, start, depth) = (new List<string>(), 0, 0);
        for (var token = Token().Match(list + ")"); depth >= 0 && token.Success; token = token.NextMatch())
        {
            depth += token.Value switch { "(" => 1, ")" => -1, _ => 0 };
            if (depth < 0 || (depth == 0 && token.Value == ","))
            {
                items.Add(list[start..token.Index].Trim());
                start = token.Index + 1;
            }
        }
        return items;
    }

    /// <summary>The arguments of the type or engine that a text begins with.</summary>
    public static List<string> Arguments(string call) =>
        call[FirstToken(call).Length..] is ['(', .. var list] ? Items(list) : [];

    [GeneratedRegex(@"[\\`']")]
    private static partial Regex Special();

    [GeneratedRegex(@"`(\\.|[^`\\])*`|'(\\.|[^'\\])*'|\w+|\S")]
    private static partial Regex Token();
}
