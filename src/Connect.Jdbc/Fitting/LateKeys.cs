using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Config;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Fitting;

/// <summary>
/// Chooses the new tables that get their primary key after their rows. PostgreSQL appends to an index cheaply only at
/// its end, so all ranges but the last would search it for each row. One sort costs less. Pure.
/// </summary>
internal static class LateKeys
{
    /// <summary>A smaller table is one range, and does not repay another reading of its definition.</summary>
    public const int MinRows = 40_000;

    /// <summary>
    /// True only for a table that no reader or change needs before its load ends, and that gets the source's own values
    /// as keys, which are unique. The user's consent to lack indexes must not cover the key.
    /// </summary>
    public static bool Suits(WantedTable table, CopyOrder order, JdbcSettings settings) =>
        table is { IsTranslated: false, Described.Table.EstimatedRows: >= MinRows }
        && table.Definition is { KeyPart.Role: PartRole.PrimaryKey, PartitionKey: null, Ancestors: null }
        && order.Incomplete.Contains(table.FullName) && !order.Of(table.FullName).KeepsExtraRows
        && order.Limit?.Tables.ContainsKey(table.FullName) != true // A later view replaces rows by their keys.
        && order.Of(table.FullName).FirstLoad?.MayHaveDeletes != true
        && settings is { KeepsFields: true, Casts.Texts.Count: 0, SkippedMigrations.Count: 0 }
        && order.View is IRawCopyView raw && raw.CanCopy(table.Described.Table);
}
