using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Rules;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Postgres.Tables;

/// <summary>
/// Applies column rules and message.key.columns to PostgreSQL's tables. A rule for a partitioned table or an INHERITS
/// parent holds for the same column of its partitions and children. A rule that hides a column of a partition holds for
/// all rows that are published under the root, because a change does not say which partition it is from.
/// </summary>
internal static class RulesOfTables
{
    public static RuleColumn NamesOf(this TableDescription table, ColumnDefinition column) => new(
        (column.Catalog.IsInParent ? table.RuleNames : [table.FullName]).Select(name => $"{name}.{column.Name}"),
        table.Partitions.Select(p => p.FullName).Concat(table.Aliases).Select(name => $"{name}.{column.Name}")
            .Concat(table.HiddenAs?[column.Id] ?? []));

    public static bool Selects(this ColumnRule rule, TableDescription table, ColumnDefinition column) =>
        rule.Selects(table.NamesOf(column));

    public static bool Includes(this ColumnRules rules, TableDescription table, ColumnDefinition column) =>
        rules.Includes(table.NamesOf(column));

    public static TableColumn Apply(
        this ColumnRules rules, TableDescription table, TableColumn column, ColumnDefinition shape, string typeName) =>
        rules.Apply(table, column, table.NamesOf(shape), typeName, () => SourceType.Parameters(shape, typeName));

    /// <summary>The key columns of the table as the catalog has it. A configured one may not exist.</summary>
    public static IReadOnlyList<string> Of(this RecordKeys keys, TableDescription table) =>
        keys.RuleOf(table)?.ColumnsAmong(table.Columns.Select(c => c.Name)) ?? table.KeyColumns;

    /// <summary>
    /// The key columns of the changes that follow a Relation message, which may lack some of them. Under DEFAULT and
    /// USING INDEX the message marks the key columns that it has. Their order and the key under FULL come from the
    /// catalog, which may be ahead of the stream.
    /// </summary>
    public static IReadOnlyList<string> Of(this RecordKeys keys, TableDescription table, Relation relation)
    {
        var sent = relation.Columns.Select(c => c.Name).ToList();
        if (keys.RuleOf(table) is { } rule)
            return rule.ColumnsAmong(sent);
        var marked = relation.Columns.Where(c => c.InIdentity).Select(c => c.Name).ToList();
        if (marked.Count == 0 || relation.ReplicaIdentity is 'f' or 'n')
            return table.KeyColumns;
        // A column after the last one sent may have been added since, so the marked columns were the whole key.
        var addedSince = table.Columns.Reverse().TakeWhile(c => !sent.Contains(c.Name))
            .Where(c => c.Generated is null);
        var isSameKey = marked.ToHashSet(StringComparer.Ordinal).SetEquals(table.KeyColumns.Intersect(sent))
            && !addedSince.Any(c => table.KeyColumns.Contains(c.Name));
        return isSameKey ? table.KeyColumns : marked;
    }
}
