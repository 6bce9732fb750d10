using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Config;
using Npgsql;

namespace Millrace.Connect.Postgres.Streaming;

/// <summary>
/// Completes the updates that may come before a snapshot's row. The log omits their unchanged large values, and a
/// target has no row to keep those from. Owned by the streaming task.
/// </summary>
internal sealed class EarlyUpdates(NpgsqlConnection sql, ConnectorConfig config, IChangeOutput output)
{
    private readonly ReselectedColumns _columns = ReselectedColumns.All(config);

    public bool Includes(TableSchema table, RowChange change) =>
        output.HasPendingReads && change.Operation == Operation.Update && LacksValues(table, change)
        && output.HasPendingReadOf($"{table.Schema}.{table.Table}");

    /// <summary>Returns false if the row has been deleted or the table migrated since.</summary>
    public async ValueTask<bool> TryCompleteAsync(
        TableSchema table, uint relation, RowChange change, uint transaction, CancellationToken cancellation)
    {
        await _columns.CompleteAsync(sql, table, relation, change, transaction, _ => { }, cancellation);
        return !LacksValues(table, change);
    }

    private static bool LacksValues(TableSchema table, RowChange change) =>
        table.Columns.Any(column => change.RowWithNewValue(column.Index).Kind(column.Index) == ValueKind.Unchanged);
}
