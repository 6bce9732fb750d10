using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Postgres.Tables.Io;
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

    /// <summary>The indexes of partitions that are no part of an index of the partitioned table.</summary>
    private const string PartitionIndexesSql = """
        SELECT indrelid, i.relname FROM pg_index JOIN pg_class i ON i.oid = indexrelid AND NOT i.relispartition
          JOIN pg_class t ON t.oid = indrelid AND t.relispartition
        ORDER BY i.relname COLLATE "C"
        """;

    /// <summary>The names of the tables that have, or have had, a plain connector's topic.</summary>
    public IEnumerable<string> WithTopics { get; init; } = [];

    public static bool Reports(Finding finding) =>
        finding.Name is "not_capturable" or "partition_not_excluded" or "partition_index";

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

        // Without table.include.list, the user does not expect views to be captured. Nor does that of a pipeline.
        var hasList = config.TextOf(CaptureProperties.TableIncludeList).Length > 0;
        if (JournalProperties.HasJournal(config.All))
            others.RemoveAll(t => t.Kind is 'v' or 'm');
        var chosen = (await Inheritance.WithLineageAsync(sql, others, cancellation))
            .Where(t => filter.Includes(t) && (hasList || t.Kind == 'r' || t.Lineage.Count > 0));
        var copied = chosen.ToLookup(t => t.Kind == 'r' && (filter.HasUnlogged || WithTopics.Contains(t.FullName)));
        return
        [
            .. copied[true].Select(table => filter.HasUnlogged ? Outdated(table) : OutdatedTopic(table)),
            .. copied[false].GroupBy(t => t.Kind).Select(NotCapturable),
            .. OfExclusions(all), .. filter.HasUnlogged ? await OfPartitionIndexesAsync(all, cancellation) : [],
        ];
    }

    /// <summary>A pipeline copies an unlogged table at its start and at the cutover.</summary>
    private Finding Outdated(TableDescription table) => Finding.Wrong("not_capturable", table.FullName,
        $"no log has the changes of the unlogged table {table.FullName}, so its copy is outdated until the cutover",
        $"in the source, run ALTER TABLE {table.QuotedName} SET LOGGED. If nothing reads its copy before the cutover, "
        + SourceRemedies.Accept(config, "not_capturable", table.FullName));

    private static Finding OutdatedTopic(TableDescription table) => Finding.Wrong("not_capturable", table.FullName,
        $"{table.FullName} has become unlogged, so its topic lacks its changes",
        $"run ALTER TABLE {table.QuotedName} SET LOGGED, or leave the table out of the lists");

    private async Task<List<Finding>> OfPartitionIndexesAsync(
        IReadOnlyList<TableDescription> all, CancellationToken cancellation)
    {
        var captured = filter.Captured(all).Select(t => t.Oid).ToHashSet();
        var partitions = all.Where(t => t.Ancestors.Any(captured.Contains)).Select(t => t.Oid).ToHashSet();
        if (partitions.Count == 0)
            return [];
        var names = new List<string>();
        await using var command = new NpgsqlCommand(PartitionIndexesSql, sql);
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        while (await reader.ReadAsync(cancellation))
        {
            if (partitions.Contains(reader.GetFieldValue<uint>(0)))
                names.Add(reader.GetString(1));
        }
        return names.Count == 0 ? [] :
        [
            Hint("partition_index", $"these indexes of single partitions are not followed: {TableChecks.Names(names)}",
                "none is needed: the rows are not affected, and a cutover to PostgreSQL creates them"),
        ];
    }

    private static Finding NotCapturable(IGrouping<char, TableDescription> tables)
    {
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
