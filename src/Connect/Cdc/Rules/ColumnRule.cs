using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Rules;

internal enum ColumnRuleKind
{
    Include,
    Exclude,
    Mask,
    Hash,
    Truncate,
    SourceType,
}

/// <summary>
/// One property that selects columns as schema.table.column.
/// </summary>
/// <param name="Kind">The rule's effect.</param>
/// <param name="Property">The property's name for messages, without the salt of a hash.</param>
/// <param name="Patterns">The patterns that select columns.</param>
internal sealed record ColumnRule(ColumnRuleKind Kind, string Property, IReadOnlyList<UserPattern> Patterns)
{
    /// <summary>Changes how a selected column is written.</summary>
    public Func<TableColumn, TableColumn> Apply { get; init; } = column => column;

    public bool Hides => Kind is not (ColumnRuleKind.Include or ColumnRuleKind.SourceType);

    public bool Selects(RuleColumn column) => Patterns.Any(pattern => Selects(pattern, column));

    public bool Selects(UserPattern pattern, RuleColumn column) =>
        column.Names.Any(pattern.IsMatch) || (Hides && column.Aliases.Any(pattern.IsMatch));
}

/// <summary>A column as the rules see it.</summary>
/// <param name="Names">The names by which any rule selects it.</param>
/// <param name="Aliases">Further names by which a rule that hides it selects it.</param>
internal readonly record struct RuleColumn(IEnumerable<string> Names, IEnumerable<string> Aliases)
{
    public static RuleColumn Of(IRuleTable table, string column) =>
        new(table.RuleNames.Concat(table.Originals).Select(name => $"{name}.{column}"), []);
}
