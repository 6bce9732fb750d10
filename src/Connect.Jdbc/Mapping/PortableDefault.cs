using System.Globalization;
using System.Text.RegularExpressions;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Mapping;

/// <summary>A column's default that PostgreSQL, MySQL and MariaDB all understand.</summary>
/// <param name="Constant">Its text, with 0 and 1 for booleans; null for the current time.</param>
internal sealed partial record PortableDefault(string? Constant)
{
    /// <summary>Reads a default as a product's catalog prints it. Returns null for any other expression.</summary>
    public static PortableDefault? Of(string product, string? sql)
    {
        if (sql is "true" or "false")
            return new(sql == "true" ? "1" : "0");
        if (Now().IsMatch(sql ?? ""))
            return new(Constant: null);
        if (Literal().Match(sql ?? "").Groups["text"] is not { Success: true, Value: var text })
            return null;
        text = text.Replace("''", "'", StringComparison.Ordinal);
        return new(product == TypeMapping.Postgres ? text : Escape().Replace(
            text, escape => escape.Value[1] switch { 'n' => "\n", 'r' => "\r", '0' => "\0", var other => $"{other}" }));
    }

    /// <summary>Returns null if a column of this type cannot have it.</summary>
    public string? SqlFor(DataType type, SqlDialect dialect) => Constant switch
    {
        null => type.Kind is LogicalKind.Timestamp or LogicalKind.ZonedTimestamp
            ? $"CURRENT_TIMESTAMP({type.Scale})" : null,
        _ when type.IsNumeric || type.Kind == LogicalKind.Boolean =>
            double.TryParse(Constant, CultureInfo.InvariantCulture, out var number) && double.IsFinite(number)
                ? $"'{Constant}'" : null,

        // MySQL takes the default of a long text only as an expression.
        _ when type is { Kind: LogicalKind.String, Length: null } && dialect.Product != TypeMapping.Postgres =>
            $"({dialect.Literal(Constant)})",
        _ => type.Kind == LogicalKind.String || type.Subtype is "enum" or "set" ? dialect.Literal(Constant) : null,
    };

    [GeneratedRegex("""
        \A((?<text>-?[0-9.]+)|b'(?<text>[01])'|'(?<text>([^']|'')*)'(::[\w ."]+)?|\(_\w+'(?<text>([^'\\]|\\.)*)'\))\z
        """)]
    private static partial Regex Literal();

    [GeneratedRegex(@"\A(now|(CURRENT_|LOCAL)TIMESTAMP)(\([0-6]?\))?\z", RegexOptions.IgnoreCase)]
    private static partial Regex Now();

    [GeneratedRegex(@"\\.")]
    private static partial Regex Escape();
}
