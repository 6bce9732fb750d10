using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Millrace.Connect.Config;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Cdc.Rules;

/// <summary>
/// Decides which columns are in record values, and applies Debezium's column.mask.*, column.truncate.* and
/// *.propagate.source.type to them. Record keys are not changed, because masking would give different rows the same
/// key.
/// </summary>
internal sealed partial class ColumnRules
{
    private const int MaxChars = 1_000_000;
    private readonly IReadOnlyList<UserPattern> _sourceTypes;

    /// <exception cref="ConfigException">A number, an algorithm or an expression is wrong.</exception>
    public ColumnRules(ConnectorConfig config)
    {
        _sourceTypes = config.RegexesIfAny(CaptureProperties.DatatypePropagateSourceType);
        Rules = [.. config.Family("column.").Select(property => RuleOf(property.Key, property.Value))
            .OfType<ColumnRule>().Where(rule => rule.Patterns.Count > 0)];
    }

    public IReadOnlyList<ColumnRule> Rules { get; }

    /// <summary>Whether a property is one of the rules whose names hold a number or a salt.</summary>
    public static bool IsRule(string key) => Chars().IsMatch(key) || Hash().IsMatch(key);

    public bool Includes(RuleColumn column) => Rules.All(rule => rule.Kind switch
    {
        ColumnRuleKind.Include => rule.Selects(column),
        ColumnRuleKind.Exclude => !rule.Selects(column),
        _ => true,
    });

    /// <param name="table">The column's table.</param>
    /// <param name="column">The column before the rules.</param>
    /// <param name="names">Its names for the rules.</param>
    /// <param name="typeName">The database's name of its type.</param>
    /// <param name="sourceType">Gives the schema parameters that describe that type.</param>
    public TableColumn Apply(IRuleTable table, TableColumn column, RuleColumn names, string typeName,
        Func<IReadOnlyList<(string Key, string Value)>> sourceType)
    {
        var selecting = Rules.Where(rule => rule.Selects(names)).ToList();
        column = selecting.Aggregate(column, (changed, rule) => rule.Apply(changed));
        return selecting.Exists(rule => rule.Kind == ColumnRuleKind.SourceType)
            || _sourceTypes.Any(type => table.RuleNames.Any(name => type.IsMatch($"{name}.{typeName}")))
            ? column.With(sourceType()) : column;
    }

    private static ColumnRule? RuleOf(string key, string value)
    {
        var salt = Hash().Match(key).Groups["salt"];
        ColumnRuleKind? kind = key switch
        {
            "column.include.list" => ColumnRuleKind.Include,
            "column.exclude.list" => ColumnRuleKind.Exclude,
            "column.propagate.source.type" => ColumnRuleKind.SourceType,
            _ when salt.Success => ColumnRuleKind.Hash,
            _ when !IsRule(key) => null,
            _ => key.Contains("truncate", StringComparison.Ordinal) ? ColumnRuleKind.Truncate : ColumnRuleKind.Mask,
        };
        return kind is null ? null : new ColumnRule(
            kind.Value, salt.Success ? key[..salt.Index] + "********" : key, ConnectorConfig.Regexes(key, value))
        {
            Apply = ChangeOf(key, value) ?? (column => column),
        };
    }

    private static Func<TableColumn, TableColumn>? ChangeOf(string key, string value)
    {
        if (Chars().Match(key) is { Success: true } chars)
        {
            if (!int.TryParse(chars.Groups["n"].Value, CultureInfo.InvariantCulture, out var count)
                || count > MaxChars)
                throw new ConfigException(key, value, "has a number of characters that is too large");
            return chars.Groups["kind"].Value == "truncate.to"
                ? column => Truncated(column, count)
                : column => Hidden(column, $"\"{new string('*', count)}\"");
        }
        if (Hash().Match(key) is not { Success: true } hash)
            return null;
        var hashing = ColumnHash.Of(hash.Groups["alg"].Value, hash.Groups["salt"].Value, hash.Groups["v2"].Success)
            ?? throw new ConfigException(key, value, "names an algorithm that is not known; use SHA-256 or SHA-512");
        return column => Hashed(column, hashing);
    }

    private static TableColumn Truncated(TableColumn column, int count)
    {
        var write = column.Type.IsUtf8 ? column.Type.Write : ValueWriters.String;
        return column.With(IsText(column.Type)
            ? OnText(column.Type, (text, output) => write(ColumnHash.First(text, count), output))
            : column.Type).With([("truncateLength", count.ToString(CultureInfo.InvariantCulture))]);
    }

    private static TableColumn Hashed(TableColumn column, ColumnHash hash) => IsText(column.Type)
        ? column.With(OnText(column.Type, (text, output) => hash.Write(text, column.MaxLength, output)))
            .With([("masked", "true")])
        : Hidden(column, "\"\"");

    /// <summary>Replaces a string type's writer with one that gets the value as UTF-8.</summary>
    private static ColumnType OnText(ColumnType type, ValueWriter write) => type with
    {
        Write = type.IsUtf8 ? write : (bytes, output) =>
        {
            var start = output.Length;
            type.Write(bytes, output);
            var json = new Utf8JsonReader(output.Since(start));
            if (!json.Read() || json.TokenType != JsonTokenType.String)
                return;
            var text = new byte[json.ValueSpan.Length];
            var length = json.CopyString(text);
            output.Truncate(start);
            write(text.AsSpan(0, length), output);
        },
    };

    /// <summary>
    /// Replaces the column with a constant, so that neither its value nor whether it is NULL is visible.
    /// </summary>
    private static TableColumn Hidden(TableColumn column, string text) => column
        .Hidden(IsText(column.Type) ? text : column.NotNull ? column.Type.Zero : "null").With([("masked", "true")]);

    public static bool IsText(ColumnType type) => type.Schema.Type == "string" && !type.Schema.Logical.IsTemporal;

    [GeneratedRegex(@"^column\.(?<kind>mask\.with|truncate\.to)\.(?<n>\d+)\.chars$")]
    private static partial Regex Chars();

    [GeneratedRegex(@"^column\.mask\.hash\.(?<v2>v2\.)?(?<alg>[^.]+)\.with\.salt\.(?<salt>.+)$")]
    private static partial Regex Hash();
}
