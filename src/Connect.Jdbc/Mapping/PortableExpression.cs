using System.Text.RegularExpressions;
using Millrace.Connect.Migrations;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Mapping;

/// <summary>Finds the expressions of a catalog that are certain to mean the same in another product. Pure.</summary>
internal static partial class PortableExpression
{
    /// <summary>The keywords and functions that MySQL and MariaDB share.</summary>
    private static readonly HashSet<string> SharedWords =
    [
        .. """
           and or not in is null between like case when then else end true false div mod abs ceiling char_length
           coalesce concat concat_ws floor greatest hex if ifnull json_array json_object json_valid lcase least left
           length lower ltrim month nullif octet_length replace right round rtrim substr trim ucase unhex
           unix_timestamp upper utc_timestamp uuid year
           """.Split(' ', '\n'),
    ];

    /// <summary>Returns an expression of MySQL for MariaDB, or the reverse; null if the other may differ.</summary>
    public static string? WithinMySql(string? sql) => sql is null || !Word().Matches(MySqlDefinitions.Blanked(sql))
        .All(word => SharedWords.Contains(word.Value.ToLowerInvariant())) ? null : Introduced().Replace(sql, "$1");

    /// <summary>Returns a condition that only compares numbers; null for any other.</summary>
    /// <param name="column">Gives a column's name in the target; null if it is no exact number there.</param>
    public static string? Comparison(string sql, Func<string, string?> column) =>
        Rewritten(Range().Replace(List().Replace(sql, Alternatives), "($1 >= $2 AND $1 <= $3)"), column, Comparisons());

    /// <summary>The same for a number that is computed with +, - and *.</summary>
    public static string? Arithmetic(string sql, Func<string, string?> column) => Rewritten(sql, column, Operations());

    /// <summary>An expression without what the products print differently.</summary>
    public static string Outline(string? sql) => Decoration().Replace(sql ?? "", "$1$2")
        .Replace("lcase", "lower", StringComparison.Ordinal).Replace("ucase", "upper", StringComparison.Ordinal)
        .Replace("octet_", "", StringComparison.Ordinal).ToLowerInvariant();

    /// <summary>PostgreSQL would print a list or a range in other words than it was given.</summary>
    private static string Alternatives(Match list) =>
        $"({string.Join(" OR ", list.Groups[2].Value.Split(',').Select(item => $"{list.Groups[1]} = {item}"))})";

    /// <param name="grammar">Sees the tokens without parentheses and spaces, with # for each operand.</param>
    private static string? Rewritten(string sql, Func<string, string?> column, Regex grammar)
    {
        var (shape, isKnown) = ("", true);
        var rewritten = Token().Replace(sql, token =>
        {
            var (number, name) = (token.Groups["number"], token.Groups["name"]);
            var operand = number.Success ? number.Value : name.Success ? column(SqlNames.Split(name.Value)[0]) : null;
            isKnown &= operand is not null || !name.Success;
            shape += operand is null ? token.Value.Trim('(', ')').ToLowerInvariant() : "#";
            return operand ?? token.Value;
        });
        return isKnown && grammar.IsMatch(shape) ? rewritten : null;
    }

    [GeneratedRegex(@"\b[a-z]\w*|[/@]", RegexOptions.IgnoreCase)]
    private static partial Regex Word();

    [GeneratedRegex("""
        [('](?<number>-?[0-9.]+)[)']::(numeric|integer|bigint)|(?<number>[0-9.]+)|\b(and|or|is|not|null)\b
        |(?<name>(`[^`]*`)+|("[^"]*")+|\w+|\#)|\S
        """, RegexOptions.IgnoreCase | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Token();

    [GeneratedRegex(@"\A(#((=|<>|[<>]=?)-?#|is(not)?null)(and|or|\z))+\z")]
    private static partial Regex Comparisons();

    [GeneratedRegex(@"(`\w+`) in \(((?:[-0-9.,]|\([0-9.]+\))+)\)")]
    private static partial Regex List();

    [GeneratedRegex(@"(`\w+`) between (-\([0-9.]+\)|[-0-9.]+) and (-\([0-9.]+\)|[-0-9.]+)")]
    private static partial Regex Range();

    /// <summary>MariaDB cannot read its own definition if such a literal has a quotation mark.</summary>
    [GeneratedRegex(@"(?:\b_utf8\w*)?('(?:[^'\\]|\\.)*'|`[^`]*`)")]
    private static partial Regex Introduced();

    [GeneratedRegex(@"\A-?#([-+*]#)*\z")]
    private static partial Regex Operations();

    [GeneratedRegex(@"'(-?[0-9.]+)'::\w+|(?:\b_\w+)?('(?:[^'\\]|\\.)*')|::\w+|[\s()`""]")]
    private static partial Regex Decoration();
}
