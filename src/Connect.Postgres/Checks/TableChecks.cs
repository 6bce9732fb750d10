using Millrace.Base.Config;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Tables;

namespace Millrace.Connect.Postgres.Checks;

/// <summary>Checks from their catalog descriptions whether tables can be captured. Pure.</summary>
internal static class TableChecks
{
    /// <summary>Finds include lists that match no table, or that contain a pattern that matches none.</summary>
    public static IEnumerable<Finding> OfChoice(
        ConnectorConfig config, IReadOnlyList<TableDescription> all, IReadOnlyList<TableDescription> captured)
    {
        const string Remedy = "correct table.include.list / schema.include.list (they match schema.table as a whole), "
            + "or create the tables first";
        if (captured.Count == 0)
        {
            // A connector that only takes a snapshot is a batch job, which must end.
            yield return new Finding("no_table", "no table matches the include and exclude lists", Remedy)
            {
                Severity = config[PostgresProperties.SnapshotMode] == "initial_only" ? Severity.Error : Severity.Wait,
            };
            yield break;
        }
        foreach (var (list, name) in new (ListSetting, Func<TableDescription, string>)[]
        {
            (CaptureProperties.TableIncludeList, t => t.FullName),
            (PostgresProperties.SchemaIncludeList, t => t.Schema),
        })
        {
            var unused = config.Regexes(list).Zip(ConnectorConfig.Split(config.TextOf(list)))
                .Where(e => !all.Any(t => e.First.IsMatch(name(t)))).Select(e => e.Second).ToList();
            if (unused.Count > 0)
                yield return new Finding("pattern_without_table",
                    $"{Names(unused)} in {list} matches nothing in the database", Remedy)
                {
                    Severity = Severity.Hint,
                };
        }
    }

    /// <summary>Checks that each table has columns, including all its key columns.</summary>
    /// <exception cref="ConfigException">message.key.columns names a column that a table does not have.</exception>
    public static IEnumerable<Finding> OfTables(IReadOnlyList<TableDescription> captured, TableFilter filter)
    {
        foreach (var table in captured.Where(t => t.Columns.Count == 0))
            yield return new Finding("no_columns", $"table {table.FullName} has no columns",
                "leave it out with table.exclude.list");
        foreach (var table in captured)
        {
            if (filter.Keys.Of(table).Except(table.Columns.Select(c => c.Name)).FirstOrDefault() is { } unknown)
                throw new ConfigException(RecordKeys.Property, unknown, $"{table.FullName} has no such column");
        }
    }

    /// <summary>Publishing a table without usable replica identity makes the server refuse the application's UPDATE
    /// and DELETE.</summary>
    public static IEnumerable<Finding> OfIdentity(IEnumerable<TableDescription> published, ConnectorConfig config)
    {
        var without = published.Where(t => !t.HasUsableIdentity).ToList();
        if (without.Count == 0)
            yield break;
        var remedies = without.Select(t => t.Columns.Any(c => c.IsVirtual)
            ? $"ALTER TABLE {t.QuotedName} REPLICA IDENTITY DEFAULT; (virtual generated columns rule out FULL)"
            : $"ALTER TABLE {t.QuotedName} REPLICA IDENTITY FULL;");
        yield return new Finding("replica_identity",
            "without a replica identity PostgreSQL would refuse every UPDATE and DELETE on "
            + $"{Names(without.Select(t => t.FullName))} once published",
            JournalProperties.HasJournal(config.Given)
                ? $"run {string.Join(' ', remedies)} or give --set-replica-identity, which does that, also for later "
                    + "tables; or leave the tables out with --exclude"
                : string.Join(' ', remedies) + " or add a primary key, or leave the table out with table.exclude.list, "
                    + "or capture inserts only with skipped.operations=u,d,t");
    }

    public static string Names(IEnumerable<string> names) => NameList.Of(names);
}
