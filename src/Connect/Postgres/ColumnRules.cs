using System.Globalization;
using System.Text.RegularExpressions;
using Millrace.Connect.Changes;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Types;

namespace Millrace.Connect.Postgres;

/// <summary>
/// What Debezium's column.mask.*, column.truncate.* and *.propagate.source.type do to the columns they name. Values in
/// record keys stay as they are: a masked key would make one row of many.
/// </summary>
internal sealed partial class ColumnRules
{
    private const int MostChars = 1_000_000;
    private readonly List<(IReadOnlyList<UserPattern> Columns, Func<TableColumn, TableColumn> Apply)> _rules = [];
    private readonly IReadOnlyList<UserPattern> _sourceTypeColumns;
    private readonly IReadOnlyList<UserPattern> _sourceTypes;

    /// <exception cref="ConfigException">A number, an algorithm or an expression is wrong.</exception>
    public ColumnRules(ConnectorConfig config)
    {
        _sourceTypeColumns = config.Regexes("column.propagate.source.type");
        _sourceTypes = config.Regexes("datatype.propagate.source.type");
        foreach (var (key, value) in config.Family("column."))
        {
            if (Rule(key, value) is { } rule)
                _rules.Add((ConnectorConfig.Regexes(key, value), rule));
        }
    }

    /// <summary>Whether a property is one of these rules; their names hold a number or a salt.</summary>
    public static bool IsRule(string key) => Chars().IsMatch(key) || Hash().IsMatch(key);

    public TableColumn Apply(string table, TableColumn column, ColumnDescription description, string typeName)
    {
        var name = $"{table}.{column.Name}";
        foreach (var (columns, apply) in _rules)
        {
            if (columns.Any(c => c.IsMatch(name)))
                column = apply(column);
        }
        if (!_sourceTypeColumns.Any(c => c.IsMatch(name)) && !_sourceTypes.Any(t => t.IsMatch($"{table}.{typeName}")))
            return column;
        return column.With(SourceType.Parameters(description, typeName));
    }

    private static Func<TableColumn, TableColumn>? Rule(string key, string value)
    {
        if (Chars().Match(key) is { Success: true } chars)
        {
            if (!int.TryParse(chars.Groups["n"].Value, CultureInfo.InvariantCulture, out var count)
                || count > MostChars)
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
        var write = column.Type.Write;
        return column.With(IsText(column.Type)
            ? column.Type with { Write = (text, output) => write(ColumnHash.First(text, count), output) }
            : column.Type).With([("truncateLength", count.ToString(CultureInfo.InvariantCulture))]);
    }

    private static TableColumn Hashed(TableColumn column, ColumnHash hash) => IsText(column.Type)
        ? column.With(column.Type with { Write = (text, output) => hash.Write(text, column.MaxLength, output) })
            .With([("masked", "true")])
        : Hidden(column, "\"\"");

    /// <summary>One value for all rows, so that nothing of the true one can be seen, not even whether there is one.
    /// </summary>
    private static TableColumn Hidden(TableColumn column, string text) => column
        .Hidden(IsText(column.Type) ? text : column.NotNull ? column.Type.Zero : "null").With([("masked", "true")]);

    private static bool IsText(ColumnType type) => type.Schema.Type == "string"
        && type.Schema.Name?.StartsWith("io.debezium.time.", StringComparison.Ordinal) != true;

    [GeneratedRegex(@"^column\.(?<kind>mask\.with|truncate\.to)\.(?<n>\d+)\.chars$")]
    private static partial Regex Chars();

    [GeneratedRegex(@"^column\.mask\.hash\.(?<v2>v2\.)?(?<alg>[^.]+)\.with\.salt\.(?<salt>.+)$")]
    private static partial Regex Hash();
}
