using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Postgres.Tables.Io;
using Millrace.Pipelines.Products;
using Npgsql;

namespace Millrace.Connect.Postgres.Checks.Io;

/// <summary>Finds include and exclude lists that may not have the effect their author expects.</summary>
internal sealed class ChoiceChecks(NpgsqlConnection sql, ConnectorConfig config, TableFilter filter)
{
    private const string UnloggedSql = """
        SELECT c.oid, n.nspname, c.relname, c.relkind::text
        FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
        WHERE (c.relkind IN ('v', 'm', 'f') OR c.relkind = 'r' AND c.relpersistence = 'u') AND n.nspname !~ '^pg_'
          AND n.nspname <> 'information_schema'
        ORDER BY n.nspname COLLATE "C", c.relname COLLATE "C"
        """;

    public static bool Reports(Finding finding) => finding.Name is "not_capturable" or "partition_not_excluded";

    public async Task<List<Finding>> RunAsync(IReadOnlyList<TableDescription> all, CancellationToken cancellation)
    {
        var others = new List<TableDescription>();
        await using (var command = new NpgsqlCommand(UnloggedSql, sql))
        {
            await using var reader = await command.ExecuteReaderAsync(cancellation);
            while (await reader.ReadAsync(cancellation))
                others.Add(new TableDescription(reader.GetFieldValue<uint>(0), reader.GetString(1),
                    reader.GetString(2), reader.GetString(3)[0], 'n'));
        }

        // Without table.include.list, the user does not expect views to be captured.
        var hasList = config.TextOf(CaptureProperties.TableIncludeList).Length > 0;
        var chosen = (await Inheritance.WithLineageAsync(sql, others, cancellation))
            .Where(t => filter.Includes(t) && (hasList || t.Kind == 'r' || t.Lineage.Count > 0));
        return [.. chosen.GroupBy(t => t.Kind).Select(NotCapturable), .. OfExclusions(all)];
    }

    private Finding NotCapturable(IGrouping<char, TableDescription> tables)
    {
        if (tables.Key == 'r' && filter.HasUnlogged)
            return TableCaveats.OfUnlogged(tables.Select(t => t.FullName)) with { Name = "not_capturable" };
        var (kind, remedy) = tables.Key switch
        {
            'r' => ("unlogged tables", string.Join(' ', tables.Select(t => $"ALTER TABLE {t.QuotedName} SET LOGGED;"))),
            'f' => ("foreign tables", "capture them with a connector on the server that stores them,"),
            _ => (tables.Key == 'm' ? "materialized views" : "views", "choose the tables that they read,"),
        };
        return Hint("not_capturable", $"changes of {TableChecks.Names(tables.Select(t => t.FullName))} are not "
            + $"captured: PostgreSQL does not publish {kind}", $"{remedy} or leave them out of the lists");
    }

    private IEnumerable<Finding> OfExclusions(IReadOnlyList<TableDescription> all)
    {
        var topics = filter.Captured(all).Select(t => t.Oid).ToHashSet();
        var merged = all.Where(t => t.Ancestors.Any(topics.Contains) && filter.Excludes(t.Schema, t.Name)).ToList();
        if (merged.Count > 0)
            yield return Hint("partition_not_excluded", $"the lists exclude "
                + $"{TableChecks.Names(merged.Select(t => t.FullName))}, but the rows are captured in the topic of "
                + "the partitioned table", "set publish.via.partition.root=false to choose among partitions");
        var parents = all.Where(t => topics.Contains(t.Oid)).SelectMany(t => t.Lineage)
            .Where(a => filter.Excludes(a.Schema, a.Name)).Select(a => a.FullName).Distinct().ToList();
        if (parents.Count > 0)
            yield return Hint("partition_not_excluded", $"the lists exclude {TableChecks.Names(parents)}, but not the "
                + "partitions or child tables, whose rows are captured", "add those to table.exclude.list too");
    }

    private static Finding Hint(string name, string problem, string remedy) =>
        new(name, problem, remedy) { Severity = Severity.Hint };
}
