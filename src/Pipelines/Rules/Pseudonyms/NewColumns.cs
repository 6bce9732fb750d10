using Millrace.Base.Config;
using Millrace.Connect;
using Millrace.Pipelines.Definitions;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>
/// Keeps <see cref="PipelineDefinition.DecidedColumns"/>, and words what a user must decide. Only a command changes
/// that list, so every session and comparison withholds the same columns, whenever they were added. Pure.
/// </summary>
internal static class NewColumns
{
    public const string Withheld = "column_withheld", NotWithheld = "new_columns_published";

    /// <summary>Returns a definition with its present list. A table's first list has all its columns.</summary>
    /// <param name="wanted">Has the request's options, and the former list.</param>
    /// <param name="former">The rules before the request. Taking a pseudonym away publishes its column.</param>
    /// <param name="request">Its --include-columns may name a column before that exists.</param>
    public static PipelineDefinition Decide(PipelineDefinition wanted, PseudonymRules former, PipelineRequest request,
        Compatibility defaults, IEnumerable<TableDefinition> tables)
    {
        var keepsList = wanted.DecidedColumns is not null && request.Compatibility is null;
        if (wanted is not { Pseudonym: [_, ..], AllowColumns: [] } || !(defaults.WithholdsNewColumns || keepsList))
            return wanted with { DecidedColumns = null };
        var included = request.IncludeColumns;
        var rules = new PseudonymRules(wanted);
        var present = tables.SelectMany(it => it.Columns, (table, column) => (table.FullName, column.Name))
            .ToLookup(it => it.FullName, it => it.Name);
        var patterns = included.Select(PseudonymRules.PatternOf).ToList();
        var announced = included.Select(name => name.Split('.')[^1]).Where(column => !column.Contains('*')).ToList();
        var decided = new SortedDictionary<string, string[]>(StringComparer.Ordinal);
        foreach (var table in present.Select(it => it.Key).Union(wanted.DecidedColumns?.Keys ?? []))
        {
            var published = announced.Where(column => IsIncluded(table, column))
                .Union(present[table].Where(it => IsIncluded(table, it) || former.RuleOf(table, it) is not null));
            var known = wanted.DecidedColumns?.GetValueOrDefault(table) ?? present[table];
            string[] columns = [.. known.Union(published)];
            if (columns.Concat(present[table]).Any(column => rules.RuleOf(table, column) is not null))
                decided[table] = columns;
        }
        return wanted with { DecidedColumns = decided };

        bool IsIncluded(string table, string column) =>
            patterns.Exists(it => it.IsMatch(rules.ListedNameOf(table, column)));
    }

    /// <summary>The warnings about a table as the capture publishes it.</summary>
    public static IEnumerable<Finding> FindingsOf(PseudonymRules rules, TableDefinition table, string pipeline)
    {
        var name = table.FullName;
        if (rules.Decided?.ContainsKey(name) == false && rules.HidesAny(table))
            yield return Warning(NotWithheld,
                $"table {name} has got its pseudonyms after the last command, so a new column of it would be published",
                "to withhold its future columns, run "
                + Publish(pipeline, $"{CommandOption.PatternOf(table.ListedName)}.*"));
        foreach (var column in table.Columns.Where(it => rules.Withholds(name, it.Name)))
        {
            var pattern = CommandOption.PatternOf(rules.ListedNameOf(name, column.Name));
            var fix = "to publish it, run " + Publish(pipeline, pattern);
            if (column.Generated is null && PseudonymLimits.MethodFor(table, column) is { } method)
                fix += ". To give it a pseudonym, run " + Remedy.Alter(pipeline, "--pseudonym", $"{pattern}:{method}");
            yield return Warning(Withheld,
                $"the target lacks the new column {name}.{column.Name}, because its table has pseudonyms",
                fix + ". To leave it out for good, run " + Remedy.Alter(pipeline, "--exclude-columns", pattern));
        }

        Finding Warning(string code, string problem, Remedy fix) =>
            new(code, problem, fix) { Severity = Severity.Hint, Table = name };
    }

    /// <summary>The list has names, so a rename needs a decision before it drops a column or publishes one.</summary>
    /// <param name="old">An earlier definition with the same column ids; null if none is known.</param>
    public static IEnumerable<Finding> StopsOf(
        PseudonymRules rules, TableDefinition? old, TableDefinition table, string pipeline)
    {
        foreach (var column in rules.Decided is null ? [] : table.Columns)
        {
            var name = rules.ListedNameOf(table.FullName, column.Name);
            var isWithheld = rules.Withholds(table.FullName, column.Name);
            if (isWithheld && table.Key.Contains(column.Name))
                yield return Stop($"the new column {name} is withheld, but the table's key needs it", name);
            if (old?.Find(column.Id)?.Name is not { } former)
                continue;
            var oldName = rules.ListedNameOf(old.FullName, former);
            if (isWithheld && rules.RuleOf(old.FullName, former) is { } rule)
                yield return new(Withheld, $"the hidden column {oldName} has become {name}, which has no rule",
                    "run " + Remedy.Alter(pipeline, "--pseudonym", $"{CommandOption.PatternOf(name)}:{rule.Action}"));
            if (isWithheld && !rules.Hides(old.FullName, former))
                yield return Stop($"{oldName} has become {name}, which would be withheld as a new column", name);
            if (rules.Withholds(old.FullName, former) && !rules.Hides(table.FullName, column.Name) && !column.IsMasked)
                yield return Stop($"{oldName} is withheld, and has become {name}, which is not", oldName);
        }

        Finding Stop(string problem, string column) => new(Withheld, problem,
            "to publish it, run " + Publish(pipeline, CommandOption.PatternOf(column)) + $". Or {PseudonymLimits.Fix}");
    }

    private static Remedy Publish(string pipeline, string columns) =>
        Remedy.Alter(pipeline, "--include-columns", columns);
}
