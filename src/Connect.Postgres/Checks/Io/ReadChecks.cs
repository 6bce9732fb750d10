using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Postgres.Tables.Io;
using Npgsql;

namespace Millrace.Connect.Postgres.Checks.Io;

/// <summary>Checks that the role can read what a start is going to read. The stream needs no privilege on tables, so
/// an obstacle to reading any other table is only a hint.</summary>
internal sealed class ReadChecks(NpgsqlConnection sql, ConnectorConfig config, TableFilter filter)
{
    /// <summary>The tables that a start reads, each with the SELECT that replaces it.</summary>
    /// <param name="selected">The tables that the connector captures.</param>
    /// <param name="position">The stored position; null if there is none.</param>
    public List<SnapshotTable> ReadByStart(SelectedTables selected, CaptureOffset? position)
    {
        var mode = config[PostgresProperties.SnapshotMode];
        var isIncluded = SnapshotSelect.Included(config);
        var isInitial = mode != "no_data" && (position?.Wal is not { SnapshotCompleted: true } || mode == "always");
        var queued = (position?.Queue.Tables ?? [])
            .Where(t => t.IsRequired || t.Signal == TableSnapshot.InitialSignal).ToLookup(t => t.Table);
        var resync = (position?.Wal.Resync ?? []).ToHashSet();
        var covered = mode == "no_data" ? null : selected.Before?.Coverage?.Tables.ToHashSet();
        var gaps = selected.GapsOf(config).FindAll(gap => !gap.IsWarning(config[SnapshotProperties.GapPolicy]));
        var read = new List<SnapshotTable>();
        foreach (var table in selected.Tables)
        {
            if (isInitial && isIncluded(table))
                read.Add(new SnapshotTable(table, SnapshotSelect.Override(config, table)));
            else if (queued[table.FullName].FirstOrDefault() is { } first)
                read.Add(new SnapshotTable(table,
                    first is { IsRequired: true, Select: not null } ? SnapshotSelect.Override(config, table)
                        : first.Select));
            else if (resync.Contains(table.FullName) || gaps.Exists(gap => gap.Concerns(table)))
                read.Add(new SnapshotTable(table));
            else if (covered?.Contains(table.Oid) == false && isIncluded(table))
                read.Add(new SnapshotTable(table, SnapshotSelect.Override(config, table)));
        }
        return read;
    }

    /// <param name="captured">All tables to check.</param>
    /// <param name="read">The captured tables that a snapshot is going to read.</param>
    /// <param name="cancellation">Cancels the checks.</param>
    public async Task<List<Finding>> RunAsync(
        IReadOnlyList<TableDescription> captured, IReadOnlyList<SnapshotTable> read, CancellationToken cancellation)
    {
        var access = await new TableAccessQuery(sql, inTransaction: false)
            .RunAsync(captured.Select(t => t.Oid), cancellation);
        var required = read.Select(t => t.Table.Oid).ToHashSet();
        var doubtful = read.Concat(captured.ExceptBy(required, t => t.Oid).Select(t => new SnapshotTable(t)))
            .Where(t => t.Select is not null || access.GetValueOrDefault(t.Table.Oid)
                is { HasUsage: false } or { HasTable: false } or { HidesRows: true })
            .Select(t => t with { IsKept = filter.KeepsRows(t.Table) }).ToList();
        if (doubtful.Count == 0)
            return [];
        var planner = new ReadPlanner(
            sql, new TableSchemas(filter, config), config[PostgresProperties.PublicationName], inTransaction: false);
        var plans = (await planner.PlanAsync(doubtful, cancellation)).ToLookup(r => required.Contains(r.Table.Oid));
        var user = config[PostgresProperties.User];
        return
        [
            .. ReadFindings.Of([.. plans[true]], user),
            .. plans[true].Where(r => r.SelectError is null).Select(ReadFindings.OfOmittedColumns).OfType<Finding>(),
            .. ReadFindings.Of([.. plans[false]], user).Select(found => found with
            {
                Problem = $"{found.Problem}; streaming works, but a later snapshot, a resync or cdc verify would fail",
                Severity = Severity.Hint,
            }),
        ];
    }
}
