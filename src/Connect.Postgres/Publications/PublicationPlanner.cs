using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Tables;

namespace Millrace.Connect.Postgres.Publications;

/// <summary>
/// Decides what the connector changes in its publication, which other connectors and subscriptions may read. Pure.
/// 1. Missing tables are added in mode filtered, which is the default.
/// 2. Members are dropped only if the configuration itself says filtered and no other slot may need them,
///    or from the publication that a pipeline has created for itself.
/// 3. Options change only under 2, or in a publication that the connector created and that no other slot may read.
/// 4. Otherwise the connector takes the publication as it is, also in how it names partitions.
/// </summary>
internal sealed class PublicationPlanner
{
    private static readonly string[] AllOperations = ["insert", "update", "delete", "truncate"];
    private readonly ConnectorConfig _config;

    /// <param name="config">The connector's properties.</param>
    /// <param name="now">The publication; null if there is none.</param>
    /// <param name="use">The publication's owner and other readers.</param>
    /// <param name="all">All tables.</param>
    /// <param name="chosen">The tables that the lists choose.</param>
    public PublicationPlanner(ConnectorConfig config, PublicationState? now, PublicationUse use,
        IReadOnlyList<TableDescription> all, IReadOnlyList<TableDescription> chosen)
    {
        (_config, Now, Use, All) = (config, now, use, all);
        Wanted = OperationsOf(config);
        var needed = chosen.Select(t => t.Oid).ToHashSet();
        var unneeded = all.Where(t => t.Kind == 'r' || WantsViaRoot)
            .Where(t => !t.Ancestors.Append(t.Oid).Any(needed.Contains)).SelectMany(MemberKey.Above).ToHashSet();
        Surplus = [.. now?.Members.Where(m => unneeded.Contains(m.Key)) ?? []];
        var isAlone = use.PossibleReaders.Count == 0;
        MayChange = Mode != "disabled" && use is { IsOwner: true, Readers.Count: 0 }
            && (IsExplicit ? isAlone || Surplus.Count == 0 : isAlone && use.IsCreator);
    }

    public PublicationState? Now { get; }

    public PublicationUse Use { get; }

    public IReadOnlyList<TableDescription> All { get; }

    /// <summary>The operations that the properties want.</summary>
    public IReadOnlyList<string> Wanted { get; }

    /// <summary>The members that publish a table which the connector does not capture.</summary>
    public IReadOnlyList<PublicationMember> Surplus { get; }

    public bool MayChange { get; }

    /// <summary>Whether a pipeline has created the publication for itself.</summary>
    public bool IsPipelines => JournalProperties.HasJournal(_config.All) && Mode == "filtered"
        && Use is { IsOwner: true, IsCreator: true, IsReadOnly: false, Readers.Count: 0 };

    /// <summary>The members that a pipeline gives up, because they make the application's writes fail.</summary>
    public IEnumerable<PublicationMember> Unidentified => !IsPipelines || !HasOldRows(Wanted) ? []
        : (Now?.Members ?? []).IntersectBy(
            All.Where(t => t.Columns.Count > 0 && t.WithoutIdentity.Any()).Select(t => t.Oid), m => m.Relation);

    public string Mode => _config[PostgresProperties.PublicationAutocreateMode];

    /// <summary>The configuration itself says filtered, and the publication has a list of tables.</summary>
    public bool IsExplicit => Mode == "filtered" && Now is not { AllTables: true }
        && !string.IsNullOrWhiteSpace(_config.Given.GetValueOrDefault(PostgresProperties.PublicationAutocreateMode));

    public bool WantsViaRoot => _config[PostgresProperties.PublishViaPartitionRoot];

    /// <summary>How partitions are named once the connector has started.</summary>
    public bool ViaRoot => Now is null || MayChange ? WantsViaRoot : Now.ViaRoot;

    public static IReadOnlyList<string> OperationsOf(ConnectorConfig config)
    {
        var skipped = config[CaptureProperties.SkippedOperations];
        return [.. AllOperations.Where(name => !skipped.Contains(name == "insert" ? "c" : name[..1]))];
    }

    /// <summary>Whether PostgreSQL needs a replica identity to publish one of the operations.</summary>
    public static bool HasOldRows(IEnumerable<string> operations) => operations.Any(o => o is "update" or "delete");

    /// <summary>Plans the changes for a connector start.</summary>
    /// <param name="tables">The tables to capture.</param>
    /// <param name="before">The publication as it was while the connector last ran. A table that has been taken out
    /// since comes back with the column list and row filter that it had.</param>
    public PublicationPlan ForStart(IReadOnlyList<TableDescription> tables, PublicationState? before)
    {
        var former = (before?.Members ?? []).ToLookup(m => m.Relation);
        if (Now is null)
        {
            var created = new PublicationState(0, string.Join(", ", Wanted), [])
            {
                AllTables = Mode == "all_tables",
                ViaRoot = ViaRoot,
            };
            return Plan(created, [], Mode is "filtered" or "disabled" ? tables : [], Restored);
        }
        var options = Narrowed(Now, tables);
        if (MayChange)
            options = options with
            {
                Operations = string.Join(", ", AllOperations.Intersect(options.OperationList.Union(Wanted))),
                ViaRoot = ViaRoot,
            };
        var refiltered = !MayChange || !IsExplicit ? [] : Now.Members.Except(Surplus)
            .Where(m => m.Filter.Length > 0 && former[m.Relation].Any(was => was.Filter != m.Filter))
            .ToDictionary(m => m.Relation);
        var unwanted = Surplus.Union(Unidentified);
        return Plan(options, (MayChange && IsExplicit) || IsPipelines ? [.. unwanted, .. refiltered.Values] : [],
            Mode == "filtered" ? tables : [], table => refiltered.TryGetValue(table.Oid, out var member)
                ? member with { Filter = Restored(table).Filter } : Restored(table));

        PublicationMember Restored(TableDescription table) => former[table.Oid].FirstOrDefault() ?? Whole(table);
    }

    /// <summary>Plans the changes for adding tables to a running connector.</summary>
    /// <param name="tables">The tables to add.</param>
    /// <param name="isRequested">Whether a user requested the tables, which adds them in every mode.</param>
    public PublicationPlan ForAddition(IReadOnlyList<TableDescription> tables, bool isRequested) => Now is null
        ? throw new IOException($"publication {_config[PostgresProperties.PublicationName]} has been dropped")
        : Plan(Narrowed(Now, tables), [], isRequested || Mode == "filtered" ? tables : [], Whole);

    private static PublicationMember Whole(TableDescription table) => new(0, table.Oid, table.FullName, "", "");

    /// <summary>The options under which PostgreSQL still accepts UPDATE and DELETE on the tables.</summary>
    private PublicationState Narrowed(PublicationState now, IReadOnlyList<TableDescription> tables)
    {
        if (!MayChange)
            return now;
        var isRefused = HasOldRows(now.OperationList.Except(Wanted))
            && tables.SelectMany(t => t.Partitions.Append(t)).Any(t => !t.HasUsableIdentity);
        return now with
        {
            Operations = isRefused ? string.Join(", ", now.OperationList.Intersect(Wanted)) : now.Operations,
            Generated = now.Generated || tables.Any(t => t.NeedsGeneratedColumns),
        };
    }

    private PublicationPlan Plan(PublicationState options, IReadOnlyList<PublicationMember> drops,
        IReadOnlyList<TableDescription> tables, Func<TableDescription, PublicationMember> memberOf)
    {
        var kept = options with { Members = [.. options.Members.Except(drops)] };
        var published = new PublishedTables(kept);
        var adds = tables.Where(t => !published.Brings(t)).Select(t => (Table: t, Member: memberOf(t))).ToList();
        return new PublicationPlan(
            Now, kept with { Members = [.. kept.Members, .. adds.Select(a => a.Member)] }, drops, adds);
    }
}

/// <param name="Now">The publication; null if it is to be created.</param>
/// <param name="After">The publication after the changes.</param>
/// <param name="Drops">The members to drop.</param>
/// <param name="Adds">The tables to add, each with its column list and row filter.</param>
internal sealed record PublicationPlan(PublicationState? Now, PublicationState After,
    IReadOnlyList<PublicationMember> Drops, IReadOnlyList<(TableDescription Table, PublicationMember Member)> Adds)
{
    public bool IsEmpty => Now is not null && Drops.Count + Adds.Count == 0
        && (Now.Operations, Now.ViaRoot, Now.Generated) == (After.Operations, After.ViaRoot, After.Generated);
}

/// <summary>The ownership and the other readers of a publication.</summary>
/// <param name="IsOwner">The connector's role may alter it.</param>
/// <param name="IsCreator">This connector created it.</param>
/// <param name="IsReadOnly">The server is a standby.</param>
internal sealed record PublicationUse(bool IsOwner, bool IsCreator, bool IsReadOnly)
{
    /// <summary>Other connectors and slots that are reading it now.</summary>
    public IReadOnlyList<string> Readers { get; init; } = [];

    /// <summary>The slots among the readers that belong to PostgreSQL subscriptions.</summary>
    public IReadOnlyList<string> Subscriptions { get; init; } = [];

    /// <summary>Other pgoutput slots of the database that are idle, or whose session the role may not see.</summary>
    public IReadOnlyList<string> PossibleReaders { get; init; } = [];
}
