using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.SqlServer.Config;
using Millrace.Connect.SqlServer.Driver;

namespace Millrace.Connect.SqlServer.Catalog;

/// <summary>Checks that a database can be captured, and gives the statement that fixes each finding.</summary>
internal sealed class DatabaseChecks(SourceContext context, DatabaseCatalog catalog)
{
    private readonly string _use = $"USE {TSql.Name(catalog.Name)};";

    private bool IsRds =>
        context.Config[SqlServerProperties.Hostname].EndsWith(".rds.amazonaws.com", StringComparison.OrdinalIgnoreCase);

    public async Task<List<Finding>> RunAsync(IReadOnlyList<SourceTable> captured, CancellationToken cancellation)
    {
        var state = await catalog.StateAsync(cancellation);
        var user = TSql.Name(state.User);
        var tables = await catalog.TablesAsync(cancellation);
        var chosen = tables.IntersectBy(captured.Select(t => t.FullName), listed => listed.Table.FullName).ToList();
        if (state.Name != catalog.Name)
            return [new("database_name", $"the server spells database {catalog.Name} as {state.Name}, and the name is "
                + "part of each topic's", $"write {state.Name} in database.names")];
        var large = new LargeValues(await catalog.TextLimitAsync(cancellation), state, IsRds);
        List<Finding> found = [.. large.Findings(chosen)];
        if (!state.IsEnabled)
            return [.. found, new("cdc_disabled", $"CDC is not enabled in database {catalog.Name}", Enabling(state)),
                .. chosen.Select(listed => Unlogged(listed, large))];
        if (!state.MayReadChanges)
            return [new("select_privilege", $"user {state.User} may not read the change tables of {catalog.Name}",
                $"{_use} GRANT SELECT ON SCHEMA::cdc TO {user};")];
        found.AddRange(chosen.SelectMany(
            listed => listed.Instance is { } instance ? OfTable(listed, instance, user) : [Unlogged(listed, large)]));
        var instances = chosen.Select(listed => listed.Instance).OfType<CaptureInstance>().ToList();
        found.AddRange(new ReadChecks(context, state).Of(instances));
        found.AddRange(HiddenTables.Findings(catalog));
        found.AddRange(await CaptureJob.CheckAsync(catalog, await catalog.LogAsync(cancellation), cancellation));
        if (context.Config[SqlServerProperties.SnapshotIsolationMode] == "snapshot" && !state.AllowsSnapshots)
            found.Add(new("snapshot_isolation", $"database {catalog.Name} does not allow snapshot isolation",
                $"ALTER DATABASE {TSql.Name(catalog.Name)} SET ALLOW_SNAPSHOT_ISOLATION ON;"));
        var skipped = tables.Except(chosen)
            .Where(it => it.Table.IsUnlogged && context.Tables.Includes(it.Table with { IsUnlogged = false })).ToList();
        if (skipped is [var first, ..])
            found.Add(new("tables_without_cdc", "CDC is not enabled for "
                + $"{NameList.Of(skipped.Select(it => it.Table.FullName))}, so they are not captured",
                FirstInstance(first, large))
            { Severity = Severity.Hint });
        return found;
    }

    /// <summary>No user of RDS or Cloud SQL may call the system's procedure. Cloud SQL has no telling host name.
    /// </summary>
    private string Enabling(DatabaseState state) => IsRds
        ? $"EXEC msdb.dbo.rds_cdc_enable_db {TSql.Text(catalog.Name)};"
        : $"{_use} EXEC sys.sp_cdc_enable_db; " + (state.IsAzureSql ? "/* Basic and S0 to S2 have no CDC */"
            : "/* Cloud SQL has msdb.dbo.gcloudsql_cdc_enable_db 'DATABASE' */");

    /// <summary>A migration may be about to enable it, so the connector waits.</summary>
    private Finding Unlogged(ListedTable listed, LargeValues large) =>
        new("table_without_cdc", $"CDC is not enabled for {listed.Table.FullName}", FirstInstance(listed, large))
        {
            Severity = Severity.Wait,
        };

    private string FirstInstance(ListedTable listed, LargeValues large) => large.Before(listed)
        + Enable(listed.Table, "") + " /* TRUNCATE TABLE and renaming a column then fail */";

    private string Enable(SourceTable table, string more) => $"{_use} EXEC sys.sp_cdc_enable_table @source_schema = "
        + $"{TSql.Text(table.Schema)}, @source_name = {TSql.Text(table.Name)}, @role_name = NULL{more};";

    private IEnumerable<Finding> OfTable(ListedTable listed, CaptureInstance instance, string user)
    {
        var table = listed.Table;
        var secondName = $", @capture_instance = {TSql.Text(instance.Name + "_2")}";
        var second = Enable(table, secondName);
        if (!listed.MayRead)
            yield return new("select_privilege", $"the user may not read {table.FullName}, so no snapshot can",
                $"{_use} GRANT SELECT ON {TSql.Name(table.Schema, table.Name)} TO {user};")
            {
                Severity = context.Config[SnapshotProperties.Mode] == "no_data" ? Severity.Hint : Severity.Error,
            };
        if (table.Key.Except(instance.Columns.Where(column => column.Type != "sql_variant").Select(c => c.Name))
            .ToList() is { Count: > 0 } lacking)
            yield return new("key_not_captured", $"the key of {table.FullName} has {NameList.Of(lacking)}, which is "
                + $"computed, a sql_variant or not in capture instance {instance.Name}",
                $"give the table a key of plain columns, or capture all of them: {second}");
        if (instance.CanSwitchPartitions)
            yield return new("partition_switch", $"rows that ALTER TABLE SWITCH moves into or out of {table.FullName} "
                + "get no events", "request a snapshot after a switch, or forbid switches with another capture "
                + $"instance: {Enable(table, $"{secondName}, @allow_partition_switch = 0")}")
            { Severity = Severity.Hint, Table = table.FullName };
        foreach (var finding in OfColumns(listed, instance, second))
            yield return finding with { Severity = Severity.Hint, IsWrong = true, Table = table.FullName };
    }

    /// <param name="second">The statement that creates a second capture instance.</param>
    private IEnumerable<Finding> OfColumns(ListedTable listed, CaptureInstance instance, string second)
    {
        var table = listed.Table;
        if (context.Tables.Selected(table, table.Uncaptured) is [_, ..] missed)
            yield return new("columns_not_captured", $"capture instance {instance.Name} lacks {NameList.Of(missed)} of "
                + $"{table.FullName}, so the events lack them too", second);
        if (context.Tables.Selected(table, listed.Computed) is [_, ..] computed)
            yield return new("column_left_out", "computed columns are left out, because change tables do not have "
                + $"their values: {table.FullName} ({NameList.Of(computed)})",
                "compute them in the target, and "
                + SourceRemedies.Accept(context.Config, "column_left_out", table.FullName));
        var gone = instance.Columns.Where(column => column.SourceName is null).Select(column => column.Name);
        if (JournalProperties.HasJournal(context.Config.All) && context.Tables.Selected(table, gone) is [_, ..] dropped)
            yield return new("columns_dropped", $"capture instance {instance.Name} still has {NameList.Of(dropped)}, "
                + $"which {table.FullName} has dropped, so a target keeps outdated values", second);
    }
}
