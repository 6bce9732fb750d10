using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Cdc.Migrations;

/// <summary>Applies a capture's masks and lists of columns to definitions. Immutable.</summary>
/// <param name="aliasesOf">The other names by which the rules select a table.</param>
internal sealed class HiddenColumns(ConnectorConfig config, Func<TableDefinition, IEnumerable<string>> aliasesOf)
{
    private readonly List<ColumnRule> _rules =
        [.. new ColumnRules(config).Rules.Where(rule => rule.Hides).OrderBy(rule => rule.Kind)];

    public bool IsEmpty => _rules.Count == 0;

    /// <summary>The rule that excludes, masks, hashes or cuts a column; null if none does.</summary>
    public ColumnRule? RuleOf(TableDefinition table, string column) => RulesOf(table, column).FirstOrDefault();

    /// <summary>
    /// The table as its targets get it. It lacks the excluded columns with all that uses them, and the constraints that
    /// could refuse a mask. A column that is computed from a masked one counts as masked.
    /// </summary>
    public TableDefinition Apply(TableDefinition table)
    {
        if (IsEmpty)
            return table;
        var hidden = IdsOf(table, rule => rule is not null);
        var excluded = IdsOf(table, rule => rule?.Kind == ColumnRuleKind.Exclude);
        excluded.ExceptWith(table.KeyIds); // Record keys have them all the same.
        var parts = (table.Parts ?? []).ToLookup(IsPossible);
        return table with
        {
            Columns = [.. table.Columns.Where(column => !excluded.Contains(column.Id))
                .Select(column => column with { IsMasked = hidden.Contains(column.Id) })],
            Parts = table.Parts is null ? null : [.. parts[true]],
            LeftOut = [.. parts[false]],
        };

        bool IsPossible(PartDefinition part) => !part.UsesAny(part.RefusesRows ? hidden : excluded)
            && !(part.Parent is { } parent && IsHidden(parent));
    }

    public Migration Apply(Migration migration)
    {
        if (IsEmpty)
            return migration;
        var before = migration.Before is null ? null : Apply(migration.Before);
        var after = migration.After is null ? null : Apply(WithChangedMasks(migration));

        // A remembered column does not say what it is computed from.
        var computed = migration.Kept.Where(it => it.New.Generated is not null && after!.Find(it.New.Id) is null)
            .Select(it => it.Old.Id);
        before = before is null ? null : before with { Columns = [.. before.Columns.ExceptBy(computed, it => it.Id)] };
        var applied = migration with { Before = before, After = after, KeepsMasks = KeepsMasks(migration) };
        if (migration.Statement is not { } sql || after is null
            || !(NamesHidden(sql, migration.Before) || NamesHidden(sql, migration.After)))
            return applied;

        // A target cannot run the source's statement, so only the rows show what that does to them.
        var columns = after.Columns.Select(it => it with { IsRewritten = it.IsRewritten || it.IsFilled });
        return applied with { Statement = null, After = after with { Columns = [.. columns] } };
    }

    /// <summary>A masked value that is no text is null in a nullable column, and zero in a required one.</summary>
    public bool MaskDependsOnNotNull(TableDefinition table, ColumnDefinition column) => column.Generated is null
        && RulesOf(table, column.Name).Any(rule => rule.Kind is ColumnRuleKind.Mask or ColumnRuleKind.Hash)
        && !IsTextInEvents(column.BaseType ?? column.Type);

    /// <summary>False if that is not certain.</summary>
    private static bool IsTextInEvents(string type) =>
        ColumnTypes.IsText(type) || type.Split('(')[0] is "uuid" or "json" or "jsonb" or "enum";

    private TableDefinition WithChangedMasks(Migration migration)
    {
        var table = migration.Table;
        var columns = table.Columns.Select(it =>
            migration.Before?.Find(it.Id) is { } old && old.NotNull != it.NotNull && MaskDependsOnNotNull(table, it)
                ? it with { IsRewritten = true } : it);
        return table with { Columns = [.. columns] };
    }

    private IEnumerable<ColumnRule> RulesOf(TableDefinition table, string column)
    {
        var names = aliasesOf(table).Prepend(table.Parked?.From ?? table.FullName);
        return _rules.Where(rule => rule.Selects(new RuleColumn(names.Select(name => $"{name}.{column}"), [])));
    }

    /// <summary>A reader's rules come after those of its capture, which must have kept its masks too.</summary>
    private bool KeepsMasks(Migration migration)
    {
        if (migration is not { Before: { } before, After: { } after })
            return false;

        // A reader does not notice that its own rules have changed for a column's former name.
        var renamesHidden = migration.Kept
            .Any(it => it.Old.Name != it.New.Name && RuleOf(before, it.Old.Name) is not null);
        var isComparable = renamesHidden
            ? migration.Product == "PostgreSQL" && JournalProperties.HasJournal(config.Given)
                && config.ReaderSelection is null
            : migration.RenamesTable || migration.KeepsMasks;
        var captureKeepsMasks = migration.KeepsMasks || !migration.Kept.Any(it => it.Old.IsMasked || it.New.IsMasked);
        return isComparable && captureKeepsMasks
            && migration.Kept.All(it => RulesOf(before, it.Old.Name).SequenceEqual(RulesOf(after, it.New.Name)));
    }

    /// <summary>A pipeline's target can get the indexes and defaults from a copy, and a plain sink cannot.</summary>
    private bool NamesHidden(string sql, TableDefinition? table) => table is not null && table.Columns.Any(column =>
        sql.Contains(column.Name, StringComparison.OrdinalIgnoreCase) && RuleOf(table, column.Name) is { } rule
        && (rule.Kind == ColumnRuleKind.Exclude || JournalProperties.HasJournal(config.Given)));

    private bool IsHidden(ReferencedKey key) =>
        key.Columns.Any(column => RuleOf(new TableDefinition(key.Schema, key.Name, [], []), column) is not null);

    private HashSet<int> IdsOf(TableDefinition table, Predicate<ColumnRule?> selects)
    {
        var ids = table.Columns.Where(it => selects(RuleOf(table, it.Name))).Select(it => it.Id).ToHashSet();
        foreach (var column in table.Columns.Where(it => ids.Overlaps(it.Uses ?? [])))
            ids.Add(column.Id);
        return ids;
    }
}
