using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Rules;

/// <summary>Finds column rules that do not do what they say, pattern by pattern. Pure; returns hints only.</summary>
internal sealed class ColumnRuleChecks(ColumnRules rules, IEnumerable<CheckedColumn> columns)
{
    public static readonly string[] Names =
        ["pattern_without_column", "rule_on_non_text_column", "rule_for_partition", "hidden_column_in_key"];

    /// <summary>Follows the advice to choose another key.</summary>
    public string KeyCaveat { get; init; } = "";

    public IEnumerable<Finding> Run() => rules.Rules
        .SelectMany(rule => rule.Patterns.SelectMany(pattern => Of(rule, pattern)).Concat(OfKeys(rule)))
        .Select(finding => finding with { Severity = Severity.Hint });

    private IEnumerable<Finding> Of(ColumnRule rule, UserPattern pattern)
    {
        var quoted = $"'{pattern}' in {rule.Property}";
        var matches = columns.Where(c => rule.Selects(pattern, c.Names)).ToList();
        if (matches.Count == 0)
            yield return new Finding("pattern_without_column", $"{quoted} matches no column of a captured table"
                + (rule.Hides ? ", so it hides nothing" : ""), Correction(pattern));
        var widened = matches.FindAll(c => !c.Names.Names.Any(pattern.IsMatch));
        if (widened.Count > 0)
            yield return new Finding("rule_for_partition", $"{quoted} names a partition whose rows are published "
                + $"under the root, so it applies to all rows of {Join(widened)}",
                "write the rule for the root, or set publish.via.partition.root=false");
        if (rule.Kind is not (ColumnRuleKind.Mask or ColumnRuleKind.Hash or ColumnRuleKind.Truncate))
            yield break;
        var others = matches.FindAll(c => rules.Includes(c.Names) && c.IsNotText());
        if (others.Count > 0)
            yield return new Finding("rule_on_non_text_column", $"{quoted} matches {Join(others)}, which is not text: "
                + (rule.Kind == ColumnRuleKind.Truncate ? "the rule has no effect, and values are published whole"
                    : "values are published as null, or as zero in a NOT NULL column"),
                "leave the column out with column.exclude.list, or narrow the pattern");
    }

    /// <summary>
    /// A key is never changed, because rows must keep distinct keys. A list of columns may only be meant to keep the
    /// key out of the values, but a mask is meant to hide it.
    /// </summary>
    private IEnumerable<Finding> OfKeys(ColumnRule rule)
    {
        var exposed = columns.Where(c => (rule.Kind == ColumnRuleKind.Include
            ? !rule.Selects(c.Names) : rule.Hides && rule.Selects(c.Names)) && c.IsKey()).ToList();
        foreach (var table in exposed.GroupBy(column => column.Table.FullName))
            yield return new Finding("hidden_column_in_key", $"{rule.Property} hides {Join(table)} in record values, "
                + "but the column is part of the record key, where it is published unchanged",
                $"choose another key with {RecordKeys.Property}{KeyCaveat}")
            {
                IsWrong = rule.Kind is ColumnRuleKind.Mask or ColumnRuleKind.Hash or ColumnRuleKind.Truncate,
                Table = table.Key,
            };
    }

    /// <summary>
    /// Suggests a correction: looks for the column that the pattern would match without a common mistake.
    /// </summary>
    private string Correction(UserPattern pattern)
    {
        const string Form = "column names have the form schema.table.column, and a pattern must match the whole name";
        if (pattern.ToString().Contains('#', StringComparison.Ordinal))
            return $"move the comment to a line of its own, because '#' inside a value is part of the value; {Form}";
        var meant = columns.Where(c => pattern.IsMatch($"{c.Table.Name}.{c.Name}")
            || pattern.IsMatch(c.Name)
            || pattern.ToString().EndsWith($".{c.Table.Name}.{c.Name}", StringComparison.OrdinalIgnoreCase)
            || c.Names.Aliases.Any(pattern.IsMatch)).ToList();
        return meant.Count == 0 ? $"correct or remove it; {Form}" : $"{Form}. Did you mean {Join(meant)}?";
    }

    private static string Join(IEnumerable<CheckedColumn> some) =>
        NameList.Of(some.Select(c => $"{c.Table.FullName}.{c.Name}"));
}

/// <summary>A column of a captured table.</summary>
internal sealed record CheckedColumn(IRuleTable Table, string Name, RuleColumn Names)
{
    public required Func<bool> IsKey { get; init; }

    /// <summary>Whether its values are known to be published as something other than text.</summary>
    public Func<bool> IsNotText { get; init; } = () => false;
}
