using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Publications;
using Millrace.Connect.Postgres.Publications.Io;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Tables;

namespace Millrace.Connect.Postgres.Checks;

/// <summary>Checks a planned publication's effect on the connector, other readers and the application. Pure.</summary>
internal sealed class PublicationChecks(ConnectorConfig config, PublicationPlanner planner, PublicationPlan plan)
{
    private const string OwnPublication = "give the connector a publication of its own with publication.name";
    private readonly string _name = config[PostgresProperties.PublicationName];
    private readonly PublishedTables _now = new(plan.Now);
    private readonly PublishedTables _after = new(plan.After);

    private string Alter => $"ALTER PUBLICATION {PostgresEndpoint.Quoted(_name)}";

    /// <summary>Returns the findings that prevent capturing the tables.</summary>
    public List<Finding> OfTables(IReadOnlyList<TableDescription> tables) =>
        [.. Unpublished(tables), .. OfOtherReaders(), .. OfWrites(tables), .. OfGeneratedKeys(tables)];

    /// <summary>Finds publication options that will still differ from the connector's properties.</summary>
    public IEnumerable<Finding> OfOptions(IReadOnlyList<TableDescription> tables)
    {
        var after = plan.After;
        if (planner.Wanted.Except(after.OperationList).ToList() is { Count: > 0 } lacking)
            yield return Finding.Wrong("publication_lacks_operations", table: null,
                $"publication {_name} leaves out {string.Join(", ", lacking)}: such changes will be missing in the "
                + "topics", $"{Alter} SET (publish = '{string.Join(", ", after.OperationList.Union(planner.Wanted))}');"
                + " or list them in skipped.operations");
        if (config.TextOf(PostgresProperties.RowStateIncludeList).Length > 0
            && new[] { "insert", "update", "delete" }.Except(after.OperationList).ToList() is { Count: > 0 } needed)
            yield return new Finding("row_state_operations",
                $"the publication leaves out {string.Join(", ", needed)}, so row state cannot be maintained",
                "publish all operations, or remove row.state.include.list");
        var wanted = planner.WantsViaRoot ? "true" : "false";
        if (after.ViaRoot != planner.WantsViaRoot && tables.Any(t => t.Kind == 'p' || t.IsPartition))
            yield return Hint("publication_partition_root", $"publish.via.partition.root={wanted} has no effect, "
                + $"because publication {_name} says the opposite: " + (after.ViaRoot
                    ? "partitions are captured in the topic of their root" : "each partition has a topic of its own"),
                $"{Alter} SET (publish_via_partition_root = {wanted}); or {OwnPublication}");
        var readers = planner.Use.Readers.Concat(planner.Use.PossibleReaders).ToList();
        if (planner is { IsExplicit: true, MayChange: false, Surplus.Count: > 0 })
            yield return Hint("publication_not_narrowed",
                $"publication {_name} keeps {TableChecks.Names(planner.Surplus.Select(m => m.Table))}, which this "
                + "connector does not capture, although publication.autocreate.mode is filtered: " + (readers.Count > 0
                    ? $"{TableChecks.Names(readers)} may read it too" : "the connector's role does not own it"),
                $"remove publication.autocreate.mode, or {OwnPublication}");
    }

    private IEnumerable<Finding> Unpublished(IReadOnlyList<TableDescription> tables)
    {
        var missing = tables.Where(t => !_after.Names(t)).ToLookup(_after.Brings);
        if (missing[false].Any())
            yield return new Finding("publication_lacks_tables",
                $"publication {_name} does not contain {Names(missing[false])}",
                $"{Alter} ADD TABLE {string.Join(", ", missing[false].Select(PublicationSql.NameOf))}; or narrow "
                + "table.include.list")
            {
                Severity = planner.Mode == "no_tables" ? Severity.Hint : Severity.Wait,
            };
        var roots = missing[true].Where(t => t.IsPartition).Select(t => t.Lineage[^1].FullName);
        if (missing[true].Any())
            yield return new Finding("partition_published_as_root",
                $"publication {_name} sends the changes of {Names(missing[true])} under the name of a partitioned "
                + "table that the lists do not choose (publish_via_partition_root)",
                $"choose {TableChecks.Names(roots.Distinct())} in table.include.list, or {OwnPublication}");
    }

    private IEnumerable<Finding> OfOtherReaders()
    {
        if (plan.Now is null || plan.Adds.Count == 0)
            yield break;
        var added = plan.Adds.Select(a => a.Table).ToList();
        if (planner is { IsExplicit: false, Use.Subscriptions.Count: > 0 })
            yield return new Finding("publication_shared",
                $"publication {_name} lacks {Names(added)} and is read by a subscription "
                + $"({TableChecks.Names(planner.Use.Subscriptions)}), which fails at a table that it does not have",
                $"{OwnPublication}, or set publication.autocreate.mode=filtered to add the tables anyway");
        var renamed = planner.MayChange ? [] : added.SelectMany(t => t.Partitions).Where(_now.Names).ToList();
        if (renamed.Count > 0)
            yield return new Finding("publication_shared",
                $"publication {_name} sends {Names(renamed)} under their own names, and adding their root would change "
                + "that for its other readers", $"choose the partitions in table.include.list, or {OwnPublication}");
    }

    /// <summary>A column list overrides the option, and <see cref="KeyChecks"/> checks it.</summary>
    private IEnumerable<Finding> OfGeneratedKeys(IReadOnlyList<TableDescription> tables)
    {
        if (plan.After.Generated)
            yield break;
        var keys = new RecordKeys(config);
        var listed = plan.After.Members.Where(m => m.Columns.Length > 0).Select(m => m.Relation).ToHashSet();
        var lacking = tables.Where(t => !listed.Contains(t.Oid) && t.Columns.Any(
            c => c is { Generated: not null, Catalog.IsUnsent: false } && keys.Of(t).Contains(c.Name))).ToList();
        if (lacking.Count > 0)
            yield return new Finding("publication_generated_key", $"the key of {Names(lacking)} contains a generated "
                + $"column, which publication {_name} leaves out, so different rows would get the same key",
                $"{Alter} SET (publish_generated_columns = stored); or {OwnPublication}");
    }

    /// <summary>
    /// Finds tables on which the change would make PostgreSQL reject the application's UPDATE and DELETE. The replica
    /// identity of tables whose old rows the connector needs is checked with those tables instead.
    /// </summary>
    private IEnumerable<Finding> OfWrites(IReadOnlyList<TableDescription> tables)
    {
        if (plan.IsEmpty || !PublicationPlanner.HasOldRows(plan.After.OperationList))
            yield break;
        var isWidened = PublicationPlanner.HasOldRows(plan.After.OperationList.Except(plan.Now?.OperationList ?? []));
        var exposed = planner.All.Where(t => t.Kind == 'r' && _after.Brings(t) && (isWidened || !_now.Brings(t)))
            .ToList();
        var known = PublicationPlanner.HasOldRows(planner.Wanted) ? tables.Select(t => t.Oid).ToHashSet() : [];
        var described = exposed.Where(t => t.Columns.Count > 0 && !t.Ancestors.Append(t.Oid).Any(known.Contains));
        foreach (var finding in TableChecks.OfIdentity(described, config))
            yield return known.Count > 0 ? finding : finding with { Cure = $"{finding.Cure}; or {OwnPublication}" };
        if (!plan.After.Generated && exposed.FindAll(t => t.NeedsGeneratedColumns) is { Count: > 0 } generated)
            yield return new Finding("replica_identity",
                $"PostgreSQL would refuse every UPDATE and DELETE on {Names(generated)} once published: the replica "
                + $"identity includes generated columns, which publication {_name} leaves out",
                $"{Alter} SET (publish_generated_columns = stored); or {OwnPublication}");
        foreach (var (table, _) in plan.Adds.Where(a => a.Table.ReplicaIdentity == 'f' && a.Member.Columns.Length > 0))
            yield return new Finding("replica_identity", $"{table.FullName} has REPLICA IDENTITY FULL and a column "
                + $"list in publication {_name}: PostgreSQL would refuse every UPDATE and DELETE on it",
                $"ALTER TABLE {table.QuotedName} REPLICA IDENTITY DEFAULT; or put the table into the publication "
                + "without the list");
    }

    private static string Names(IEnumerable<TableDescription> tables) =>
        TableChecks.Names(tables.Select(t => t.FullName));

    private static Finding Hint(string name, string problem, string remedy) =>
        new(name, problem, remedy) { Severity = Severity.Hint };
}
