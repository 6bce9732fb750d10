using System.Text.RegularExpressions;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Sinks;

/// <summary>
/// Lists a table's partitions: their names by their ids. A table without an id has them only in the text of its DDL,
/// and their names stand for ids. Pure.
/// </summary>
internal static partial class TablePartitions
{
    public static Dictionary<string, string> Of(TableDefinition table) => table.Id is null
        ? DeclaredIn(table.PartitionKey ?? "").ToDictionary(name => name)
        : (table.Partitions ?? []).ToDictionary(part => part.Id, part => part.Name);

    public static Dictionary<string, string> After(Dictionary<string, string> before, Migration migration)
    {
        if (migration.RemovedRows == "rows of EXCHANGE PARTITION")
            return before;
        if (migration is not { Table.Id: null, Statement: { } sql })
            return Of(migration.Table);
        var untouched = migration.Before is null || Repartitioning().IsMatch(sql) ? []
            : before.Keys.Except(Word().Matches(sql).Select(NameOf), StringComparer.OrdinalIgnoreCase);
        return untouched.Union(DeclaredIn(sql)).ToDictionary(name => name);
    }

    /// <summary>Names what a migration drops or detaches; null for nothing. A truncate is no drop.</summary>
    public static string? DroppedBy(Migration migration) =>
        migration.Changes.HasFlag(Alterations.DropPartition) ? migration.RemovedRows : null;

    private static IEnumerable<string> DeclaredIn(string sql) => Declaration().Matches(sql).Select(NameOf).Distinct();

    private static string NameOf(Match match) => match.Groups["name"].Value;

    [GeneratedRegex(@"\bPARTITION\s+(`(?<name>[^`]+)`|(?<name>\w+))\s+VALUES\b", RegexOptions.IgnoreCase)]
    private static partial Regex Declaration();

    [GeneratedRegex(@"`(?<name>[^`]+)`|(?<name>\w+)")]
    private static partial Regex Word();

    [GeneratedRegex(@"\b(PARTITION\s+BY|REMOVE\s+PARTITIONING)\b", RegexOptions.IgnoreCase)]
    private static partial Regex Repartitioning();
}
