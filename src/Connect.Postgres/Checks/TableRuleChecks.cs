using Millrace.Base.Config;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Postgres.Types;

namespace Millrace.Connect.Postgres.Checks;

/// <summary>Finds the patterns without effect in properties that select tables. Pure; all findings are hints.</summary>
internal static class TableRuleChecks
{
    public static readonly string[] Names = ["pattern_without_table", "pattern_without_type"];

    public static IEnumerable<Finding> Of(ConnectorConfig config, TableFilter filter,
        IReadOnlyList<TableDescription> all, IReadOnlyList<TableDescription> captured, TypeMapping types)
    {
        const string Tables = "table names have the form schema.table";
        var capturedNames = captured.SelectMany(t => t.RuleNames);
        var typeNames = captured.SelectMany(t => t.Columns,
            (table, column) => table.RuleNames.Select(name => $"{name}.{types.NameOf(column.Catalog.TypeOid)}"));
        var usedKeys = captured.Select(filter.Keys.RuleOf).ToHashSet();
        return
        [
            .. Unmatched(CaptureProperties.TableExcludeList, all.Select(t => t.FullName),
                "table, so it excludes nothing", Tables),
            .. Unmatched(PostgresProperties.SchemaExcludeList, all.Select(t => t.Schema).Distinct(),
                "schema that has tables, so it excludes nothing", "it names schemas only"),
            .. Unmatched(PostgresProperties.RowStateIncludeList, capturedNames, "captured table", Tables),
            .. Unmatched(SnapshotProperties.IncludeCollectionList, capturedNames, "captured table", Tables),
            .. Unmatched(CaptureProperties.DatatypePropagateSourceType, typeNames.SelectMany(names => names),
                    "type of a captured column", "type names have the form schema.table.type")
                .Select(finding => finding with { Name = "pattern_without_type" }),
            .. config[CaptureProperties.SelectOverrides].Except(captured.Select(t => t.FullName)).Select(name => Hint(
                $"'{name}' in snapshot.select.statement.overrides is not a captured table, so its SELECT has no effect",
                $"correct or remove it; {Tables} with their exact letter case, and a partition or child table that "
                + "has its own topic needs its own SELECT")),
            .. filter.Keys.Rules.Where(rule => !usedKeys.Contains(rule)).Select(rule => Hint(
                $"'{rule.Table}' in {RecordKeys.Property} sets the key of no captured table",
                $"correct or remove it; {Tables}, the first entry that matches counts, and a partition that is "
                + "published under its root has the root's key")),
        ];

        IEnumerable<Finding> Unmatched(
            ConfigDefinition property, IEnumerable<string> names, string what, string form) =>
            config.Regexes(property).Where(pattern => !names.Any(pattern.IsMatch))
                .Select(pattern => Hint($"'{pattern}' in {property.Name} matches no {what}",
                    $"correct or remove it; {form}, and a pattern must match the whole name"));
    }

    private static Finding Hint(string problem, string remedy) =>
        new("pattern_without_table", problem, remedy) { Severity = Severity.Hint };
}
