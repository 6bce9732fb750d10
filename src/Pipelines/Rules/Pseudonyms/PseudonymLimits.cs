using Millrace.Connect.Copying;
using Millrace.Pipelines.Definitions;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>Names what would merge rows, or bring a hidden value to the target in another column. Pure.</summary>
internal static class PseudonymLimits
{
    public const string Fix = "give the column a fitting --pseudonym, change --allow-columns, or leave it out with "
        + "--exclude-columns or its table with --exclude";

    private const string Hashable = "text, an exact number, a uuid, an address, bytes, or an array of texts";

    public static IEnumerable<string> ObstaclesOf(this PseudonymRules rules, DescribedTable described)
    {
        if (described is not { Row: { } row, Creation.Table: var table })
            return [$"table {described.Table.Names.FullName} has no definition, which pseudonyms need"];

        // The rules find a column in the events by its name alone.
        var misplaced = table.Columns.Where(it => rules.Hides(table.FullName, it.Name)
            ? it.Generated is null && row.IndexOf(it.Name) < 0
            : rules.Omits(table, it) && row.IndexOf(it.Name) >= 0);
        return rules.ObstaclesOf(table).Concat(misplaced.Select(
            it => $"{table.FullName}.{it.Name} cannot be hidden, because the events have other fields than the table"));
    }

    public static IEnumerable<string> ObstaclesOf(this PseudonymRules rules, TableDefinition table)
    {
        if (rules.HidesAny(table) && RuleNeeds.Pseudonyms.LackIn(table) is { } lack)
            yield return $"the columns of {table.FullName} cannot have pseudonyms or be excluded: {lack}";
        foreach (var column in table.Columns)
        {
            var isHidden = rules.Hides(table.FullName, column.Name) || rules.Omits(table, column);
            if (isHidden && OfHidden(rules, table, column) is { } obstacle)
                yield return $"{table.FullName}.{column.Name} {obstacle}";
        }

        var linked = rules.SearchOfPseudonyms().Linked([table]).Where(leak => leak.Kind != LeakKind.SharesKey);
        foreach (var problem in rules.ProblemsOf(rules.SearchOfHidden().Computed(table).Concat(linked)))
            yield return problem;
    }

    /// <summary>Names the columns that are hidden in an earlier definition of the same table, and now clear.</summary>
    public static IEnumerable<string> EscapesOf(this PseudonymRules rules, TableDefinition old, TableDefinition now) =>
        rules.ProblemsOf(rules.SearchOfHidden().Renamed(old, now));

    public static IEnumerable<string> HeirsOf(this PseudonymRules rules, TableDefinition old, TableDefinition now) =>
        rules.ProblemsOf(rules.SearchOfPseudonyms().MaybeRenamed(old, now))
            .Select(problem => $"{problem}. If it was dropped, give it to --remove-pseudonym");

    /// <summary>An allow list says which of a new table's columns are wanted.</summary>
    public static IEnumerable<string> CopiesOf(this PseudonymRules rules, TableDefinition old, TableDefinition now) =>
        rules.Options.AllowColumns is [] ? rules.ProblemsOf(rules.SearchOfHidden().Copied(old, now)) : [];

    /// <summary>A rule that a clear column can have; null if none fits.</summary>
    public static string? MethodFor(TableDefinition table, ColumnDefinition column)
    {
        if (RuleNeeds.Pseudonyms.LackIn(table) is not null || DividesRows(table, column) || column.IsMasked)
            return null;
        var takesYear = IsDate(column) && !table.Key.Contains(column.Name);
        return HasOneText(column) ? PseudonymRule.Hmac : takesYear ? PseudonymRule.Year : null;
    }

    private static LeakSearch SearchOfHidden(this PseudonymRules rules) =>
        new((table, column) => rules.Hides(table.FullName, column));

    private static LeakSearch SearchOfPseudonyms(this PseudonymRules rules) =>
        new((table, column) => rules.RuleOf(table.FullName, column) is not null);

    /// <summary>The target gets no value of a column that is masked, generated or excluded.</summary>
    private static IEnumerable<string> ProblemsOf(this PseudonymRules rules, IEnumerable<Leak> leaks) =>
        from leak in leaks
        where leak.Column is { IsMasked: false, Generated: null } && !rules.Hides(leak.Table.FullName, leak.Column.Name)
        select $"{leak}, which would be published in clear";

    private static string? OfHidden(PseudonymRules rules, TableDefinition table, ColumnDefinition column)
    {
        var (isKey, type) = (table.Key.Contains(column.Name), column.BaseType ?? column.Type);
        if (DividesRows(table, column))
            return "cannot be hidden, because the table's partitions depend on it";
        if (rules.Omits(table, column) || rules.RuleOf(table.FullName, column.Name) is not { } rule)
            return isKey ? "is in the key, and so cannot be excluded" : null;
        if (column.IsMasked || rules.IsAmbiguous(table.FullName, column.Name))
            return "has several masks or pseudonyms";
        var hasPerson = table.Find(rule.Argument) is { IsMasked: false, Generated: null } person && HasOneText(person);
        return rule.Method switch
        {
            PseudonymRule.Hmac => HasOneText(column) ? null : $"is {type}, but hmac needs {Hashable}",
            not PseudonymRule.Shift when isKey => $"is in the key, where {rule.Method} would merge rows",
            PseudonymRule.Mask => IsJson(type) ? null : $"is {type}, but paths need json or jsonb",
            _ when !IsDate(column) => $"is {type}, but '{rule.Action}' needs a date or a timestamp",
            PseudonymRule.Shift when !hasPerson =>
                $"cannot be shifted, because its table has no unmasked column named {rule.Argument} that hmac takes",
            PseudonymRule.Shift when isKey && !table.Key.Contains(rule.Argument) =>
                $"is in the key without {rule.Argument}, so a shift could merge rows",
            _ => null,
        };
    }

    private static bool DividesRows(TableDefinition table, ColumnDefinition column) =>
        (table.Partitions ?? []).Select(part => part.Sql).Append(table.PartitionKey ?? "")
            .Any(sql => SqlNames.Mentions(sql, column.Name));

    private static bool IsDate(ColumnDefinition column) => (column.BaseType ?? column.Type) is var type
        && type.Split('(', ' ')[0] is "date" or "datetime" or "timestamp" && type[^1] != ']';

    /// <summary>Some catalogs print a column of documents as the longest text.</summary>
    private static bool IsJson(string type) => type is "json" or "jsonb" or "longtext";

    private static bool HasOneText(ColumnDefinition column) => TextForms.Of(column) is not null;
}
