using System.Text.RegularExpressions;
using Millrace.Connect.Copying;
using Millrace.Pipelines.Definitions;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>Names what would merge rows, or bring a hidden value to the target in another column. Pure.</summary>
internal static class PseudonymLimits
{
    public const string Fix = "give the column a fitting --pseudonym, change --allow-columns, or leave it out with "
        + "--exclude-columns or its table with --exclude";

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
        if (table.Key.Count == 0 && rules.HidesAny(table))
            yield return $"table {table.FullName} has no key, so its columns cannot have pseudonyms or be excluded";
        foreach (var column in table.Columns)
        {
            var isHidden = rules.Hides(table.FullName, column.Name) || rules.Omits(table, column);
            if ((isHidden ? OfHidden(rules, table, column) : OfClear(rules, table, column)) is { } obstacle)
                yield return $"{table.FullName}.{column.Name} {obstacle}";
        }
    }

    /// <summary>Names the columns that are hidden in an earlier definition of the same table, and now clear.</summary>
    public static IEnumerable<string> EscapesOf(this PseudonymRules rules, TableDefinition old, TableDefinition now) =>
        from column in ClearOf(rules, now)
        join former in old.Columns on column.Id equals former.Id
        where rules.Hides(old.FullName, former.Name) || rules.IsDerived(old, former)
        select $"the hidden column {old.FullName}.{former.Name} has become {now.FullName}.{column.Name}, "
            + "which would be published in clear";

    /// <summary>A rename looks like a dropped and an added column where the ids are uncertain, as after a restore.
    /// </summary>
    public static IEnumerable<string> HeirsOf(this PseudonymRules rules, TableDefinition old, TableDefinition now)
    {
        var gone = OnlyIn(old, now);
        return gone.Count <= OnlyIn(now, old).Count ? [] : ClearOf(rules, now).Where(it => old.Find(it.Name) is null)
            .Select(it => $"{old.FullName}.{gone[0].Name} is gone, and may have become {now.FullName}.{it.Name}, which "
                + "would be published in clear. If it was dropped, give it to --remove-pseudonym");

        List<ColumnDefinition> OnlyIn(TableDefinition table, TableDefinition other) =>
        [
            .. table.Columns.Where(
                it => rules.RuleOf(table.FullName, it.Name) is not null && other.Find(it.Name) is null),
        ];
    }

    /// <summary>A rebuilt table, a backup or a detached partition has all columns of its original, or no others.
    /// </summary>
    public static IEnumerable<string> CopiesOf(this PseudonymRules rules, TableDefinition old, TableDefinition created)
    {
        var names = created.Columns.Select(column => column.Name).ToHashSet();
        var theirs = old.Columns.Select(column => column.Name).ToList();
        var mayBeCopy = rules.Options.AllowColumns is [] && (names.IsSubsetOf(theirs) || names.IsSupersetOf(theirs));
        return from column in ClearOf(rules, created)
               where mayBeCopy && theirs.Contains(column.Name) && rules.Hides(old.FullName, column.Name)
               select $"{created.FullName}.{column.Name} may be a copy of the hidden column of {old.FullName}, "
                   + "and would be published in clear";
    }

    private static IEnumerable<ColumnDefinition> ClearOf(PseudonymRules rules, TableDefinition table) =>
        table.Columns.Where(it => it is { IsMasked: false, Generated: null } && !rules.Hides(table.FullName, it.Name));

    private static string? OfClear(PseudonymRules rules, TableDefinition table, ColumnDefinition column)
    {
        if (column.IsMasked)
            return null;
        if (rules.IsDerived(table, column))
            return "is computed from a hidden column, and would be published in clear";
        var origins = (table.Ancestors ?? []).Select(it => (Table: it, Column: column.Name)).ToList();
        foreach (var part in table.AllParts)
        {
            if (part.Parent is { } parent && table.NamesOf(part.Columns).IndexOf(column.Name) is >= 0 and var place)
                origins.Add((parent.FullName, parent.Columns[place]));
        }

        return origins.Where(it => rules.RuleOf(it.Table, it.Column) is not null)
            .Select(it => $"has the values of {it.Table}.{it.Column}, and would publish them in clear")
            .FirstOrDefault();
    }

    private static string? OfHidden(PseudonymRules rules, TableDefinition table, ColumnDefinition column)
    {
        var (isKey, type) = (table.Key.Contains(column.Name), column.BaseType ?? column.Type);
        var word = $@"(?<!\w){Regex.Escape(column.Name.Replace("\"", "\"\"", StringComparison.Ordinal))}(?!\w)";
        var partitioning = (table.Partitions ?? []).Select(part => part.Sql).Append(table.PartitionKey ?? "");
        if (partitioning.Any(sql => Regex.IsMatch(sql, word)))
            return "cannot be hidden, because the table's partitions depend on it";
        if (rules.Omits(table, column) || rules.RuleOf(table.FullName, column.Name) is not { } rule)
            return isKey ? "is in the key, and so cannot be excluded" : null;
        if (column.IsMasked || rules.IsAmbiguous(table.FullName, column.Name))
            return "has several masks or pseudonyms";
        var isDate = type == "date" || (type.StartsWith("timestamp", StringComparison.Ordinal) && type[^1] != ']');
        var hasPerson = table.Find(rule.Argument) is { IsMasked: false, Generated: null } person && HasOneText(person);
        return rule.Method switch
        {
            PseudonymRule.Hmac => HasOneText(column) ? null : $"is {type}, but hmac needs text, an integer or a uuid",
            not PseudonymRule.Shift when isKey => $"is in the key, where {rule.Method} would merge rows",
            PseudonymRule.Mask => type is "json" or "jsonb" ? null : $"is {type}, but paths need json or jsonb",
            _ when !isDate => $"is {type}, but '{rule.Action}' needs a date or a timestamp",
            PseudonymRule.Shift when !hasPerson =>
                $"cannot be shifted, because its table has no unmasked text, integer or uuid named {rule.Argument}",
            PseudonymRule.Shift when isKey && !table.Key.Contains(rule.Argument) =>
                $"is in the key without {rule.Argument}, so a shift could merge rows",
            _ => null,
        };
    }

    /// <summary>Whether equal values have equal texts, which padded text and decimals do not.</summary>
    private static bool HasOneText(ColumnDefinition column) => (column.BaseType ?? column.Type) is var type
        && (type is "uuid" or "text" || ColumnTypes.IsInteger(type)
            || (ColumnTypes.IsText(type) && type.Contains("var", StringComparison.Ordinal)));
}
