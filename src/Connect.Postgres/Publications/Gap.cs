using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Tables;

namespace Millrace.Connect.Postgres.Publications;

/// <summary>Changes that the connector has certainly or possibly missed and can no longer read.</summary>
/// <param name="Name">The cause's code in logs and metrics, such as slot_dropped or table_readded.</param>
/// <param name="Missing">A sentence that describes the cause and the missing changes.</param>
internal sealed record Gap(string Name, string Missing)
{
    /// <summary>The OIDs of the affected tables; null for all.</summary>
    public IReadOnlyList<uint>? Tables { get; init; }

    /// <summary>Whether the slot is unusable and must be replaced.</summary>
    public bool NeedsSlot { get; init; }

    public GapRisk Risk { get; init; }

    /// <summary>Whether the database lacks transactions that were read from it.</summary>
    public bool IsRewind => Name is "history_changed" or "other_system" or "server_behind" or "timeline_changed";

    /// <summary>False for a recreated publication whose stream would fail at a change that it lacks.</summary>
    public bool MayHideChanges => Risk != GapRisk.Unlikely || Name == "publication_altered";

    public bool Concerns(TableDescription table) => Tables?.Contains(table.Oid) ?? true;

    /// <summary>
    /// Whether the gap is only logged under this gap.policy: streaming continues, without a new snapshot.
    /// </summary>
    public bool IsWarning(string policy) => Risk == GapRisk.Unlikely || (Risk == GapRisk.Possible && policy == "warn");

    /// <summary>The tables that a pipeline compares after gaps that are only logged, and may have lost changes.
    /// </summary>
    public static IEnumerable<TableDescription> InDoubt(IReadOnlyList<Gap> gaps, IEnumerable<TableDescription> all) =>
        all.Where(table => gaps.Any(gap => gap.Risk == GapRisk.Unlikely && gap.Concerns(table)));

    /// <summary>Whether it is no gap, because a migration tells the topic's readers that the old table is gone.
    /// </summary>
    public bool IsMigration(ConnectorConfig config) => Name == "table_replaced" && config[MigrationProperties.Provide];

    public override string ToString() => $"{Name}: {Missing}";
}

internal enum GapRisk
{
    /// <summary>The slot or the publication still lacks something.</summary>
    Certain,

    /// <summary>The publication is as before, but lacked something for an unknown time.</summary>
    Possible,

    /// <summary>The publication is as before, and nothing shows that a change was left out.</summary>
    Unlikely,
}
