using System.Globalization;
using System.Text.Json.Nodes;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Http.BigQuery;

/// <summary>
/// A pipeline's tables. A copy is appended to a new table, which reads nothing. If the present table's columns still
/// suit, one transaction moves the rows there, so its access rules stay. Otherwise the new table takes its name.
/// </summary>
internal sealed class PipelineTables(
    BigQuerySettings settings, BigQueryApi api, OffsetTable offsets, SinkContext context) : ISinkTables
{
    private const string Prefix = "_millrace_copy_";
    private readonly TableLayout _layout = new(settings);

    public TargetLimits Limits => BigQueryScheme.Declared;

    public int MaxLoads => 4;

    public bool MergesColumns => true;

    public async Task<ITableLoad> BeginLoadAsync(SinkTable table, LoadOrder order, CancellationToken cancellation)
    {
        var name = settings.TableOf(table.Topic);
        var staged = name with { Table = $"{Prefix}{order.Version}_{name.Table}" };
        await RemoveCopiesAsync(name, order.Version, cancellation);
        var keepsOthers = order.IsFirst || new PipelineSettings(context.Config.Given).PredatesDrops;
        var resource = _layout.Of(table, await api.TableAsync(name, cancellation), keepsOthers);
        var hasColumns = TableLayout.FieldsOf(resource).Count > 0;
        if (hasColumns)
            await api.CreateAsync(staged, resource, cancellation);
        return new Load(this, context, table, staged) { HasColumns = hasColumns };
    }

    /// <summary>Only the task that owns the offsets may replace a table.</summary>
    public Task SwapAsync(ITableLoad load, CancellationToken cancellation) =>
        ((Load)load).SwapThroughAsync(this, cancellation);

    public Task<bool> CanFillAsync(SinkTable table, SinkRecord values, CancellationToken cancellation) =>
        Task.FromResult(true);

    public async Task<bool> TryAlterAsync(SinkTable table, Migration migration, CancellationToken cancellation)
    {
        var name = settings.TableOf(table.Topic);
        if (await api.TableAsync(name, cancellation) is not { } present)
            return false;

        // A column of a new one's name has old values, and a new array is empty where the source has NULL.
        var wanted = _layout.Of(table, present, keepsOthers: true);
        var (before, after) = (new Column(present["schema"]), new Column(wanted["schema"]));
        var filled = (table.Fill?.Constants.Schema.Fields ?? []).Select(it => settings.ColumnOf(it.Name)).ToHashSet();
        var hasNullArray = after.Fields.Skip(before.Fields.Count).Any(it => it.IsRepeated && !filled.Contains(it.Name));
        if (!TableLayout.Extends(wanted, present)
            || migration.Added.Any(column => before.IndexOf(settings.ColumnOf(column.Name)) >= 0)
            || (!settings.EmptiesNullArrays && hasNullArray))
            return false;
        await ExtendAsync(name, present, wanted, cancellation);
        if (table.Fill is not { } fill)
            return true;
        var fields = TableLayout.FieldsOf(wanted).Where(it => filled.Contains($"{it?["name"]}"));
        var schema = new JsonObject { ["fields"] = new JsonArray([.. fields.Select(it => it?.DeepClone())]) };
        return await TryFillAsync(name, new Column(schema), fill, cancellation);
    }

    public async Task<List<string>?> UsersColumnsAsync(SinkTable table, CancellationToken cancellation)
    {
        if (table.Written is not { } written)
            return [];
        string[] own = [.. written.Select(settings.ColumnOf), settings.KeyColumn, settings.DataColumn];
        var fields = TableLayout.FieldsOf(await api.TableAsync(settings.TableOf(table.Topic), cancellation));
        return [.. fields.Select(field => $"{field?["name"]}").Except(own, StringComparer.OrdinalIgnoreCase)];
    }

    public async Task<string?> UsersPartAsync(SinkTable table, bool allowsDrops, CancellationToken cancellation)
    {
        var name = settings.TableOf(table.Topic);
        if (await api.TableAsync(name, cancellation) is not { } present)
            return null;
        return (present["timePartitioning"] ?? present["rangePartitioning"]) is not null ? "your partitions"
            : await api.HasRowPoliciesAsync(name, cancellation) == true ? "your row access policies" : null;
    }

    /// <summary>A table keeps its creation time, so a dataset's expiration could delete it at once.</summary>
    public async Task<bool> TryRenameAsync(SinkTable table, SinkTable renamed, CancellationToken cancellation)
    {
        var former = settings.TableOf(table.Topic);
        var name = settings.TableOf(renamed.Topic);
        if (former.Dataset != name.Dataset || name.Dataset != context.Config[BigQueryProperties.DefaultDataset]
            || (await api.DatasetAsync(cancellation))["defaultTableExpirationMs"] is not null)
            return false;
        var script = offsets.RequireOwner(new Script(), context.Partitions)
            .Add($"ALTER TABLE {Script.Quote(former)} RENAME TO {Script.Quote(name.Table)}");
        try
        {
            await api.QueryAsync(script, cancellation);
            return true;
        }
        catch (ConnectorException)
        {
            // The error can be that of a repeated request, or of reading the job's result.
            return await api.TableAsync(former, cancellation) is null
                && await api.TableAsync(name, cancellation) is not null;
        }
    }

    public async Task DropAsync(SinkTable table, CancellationToken cancellation)
    {
        await RemoveCopiesAsync(settings.TableOf(table.Topic), long.MaxValue, cancellation);
        await api.DeleteAsync(settings.TableOf(table.Topic), cancellation);
    }

    /// <summary>The transaction keeps a fenced task's update from replacing later values.</summary>
    private async Task<bool> TryFillAsync(TableName name, Column columns, RowFill fill, CancellationToken cancellation)
    {
        if (new RowEncoder(settings, columns).CellsOf(fill.Constants) is not { } cells)
            return false;
        var script = offsets.RequireOwner(new Script().Add("BEGIN TRANSACTION"), context.Partitions);
        try
        {
            await api.QueryAsync(script.Fill(name, columns, cells).Add("COMMIT TRANSACTION"), cancellation);
            return true;
        }
        catch (ConnectorException)
        {
            return false;
        }
    }

    private async Task RemoveCopiesAsync(TableName name, long before, CancellationToken cancellation)
    {
        foreach (var other in await api.ListAsync(name.Dataset, cancellation))
        {
            if (other.StartsWith(Prefix, StringComparison.Ordinal)
                && other[Prefix.Length..].Split('_', 2) is [var number, var copied] && copied == name.Table
                && long.TryParse(number, CultureInfo.InvariantCulture, out var version) && version < before)
                await api.DeleteAsync(name with { Table = other }, cancellation);
        }
    }

    private async Task ExtendAsync(
        TableName name, JsonObject present, JsonObject wanted, CancellationToken cancellation)
    {
        if (TableLayout.Extends(present, wanted))
            return;
        present["schema"] = wanted["schema"]?.DeepClone();
        await api.PatchAsync(name, present, cancellation);
    }

    private async Task SwapAsync(SinkTable table, TableName staged, bool hasColumns, CancellationToken cancellation)
    {
        var name = settings.TableOf(table.Topic);
        var present = await api.TableAsync(name, cancellation);
        if (await api.TableAsync(staged, cancellation) is not { } loaded)
        {
            // An empty collection has no columns, and so no table.
            if (hasColumns)
                throw new SinkUnavailableException($"table {staged} was deleted");
            return;
        }
        var script = offsets.RequireOwner(new Script(), context.Partitions);
        var old = new Column(present?["schema"]);
        var kept = table.RetainedColumns.Select(settings.ColumnOf).Where(column => old.IndexOf(column) >= 0).ToList();
        if (kept is not [])
            script.CopyColumns(staged, new Column(loaded["schema"]), settings.KeyColumn, kept, name);
        if (present is not null && TableLayout.Extends(loaded, present))
        {
            await ExtendAsync(name, present, loaded, cancellation);
            await api.QueryAsync(script.Overwrite(name, new Column(loaded["schema"]), staged), cancellation);
            await api.DeleteAsync(staged, cancellation);
            return;
        }
        if (present is not null)
        {
            await RequireNoPolicyAsync(name, cancellation);
            script.Add($"DROP TABLE {Script.Quote(name)}");
        }
        script.Add($"ALTER TABLE {Script.Quote(staged)} RENAME TO {Script.Quote(name.Table)}");
        await api.QueryAsync(script, cancellation);
    }

    private async Task RequireNoPolicyAsync(TableName name, CancellationToken cancellation)
    {
        var hasPolicies = await api.HasRowPoliciesAsync(name, cancellation);
        if (hasPolicies is null)
            context.Found?.Invoke(new Finding("policies_lost", $"table {name} is replaced, and loses any row access "
                + "policies", "create them again. With bigquery.rowAccessPolicies.list, the pipeline stops first")
            { Severity = Severity.Hint });
        if (hasPolicies == true)
            throw new ConnectorException($"table {name} must get other columns, and would lose its row access policies",
                "drop the table, run " + Remedy.Resume(context.Name) + ", and create the policies again");
    }

    private sealed class Load(PipelineTables tables, SinkContext context, SinkTable table, TableName staged)
        : ITableLoad
    {
        private readonly BigQueryTask _writer = new(context with { Partitions = [] }, staged);

        public required bool HasColumns { get; init; }

        public bool TakesSmallBatches => true;

        public Task WriteAsync(SinkBatch rows, CancellationToken cancellation) =>
            _writer.WriteAsync(rows, cancellation);

        public Task CompleteAsync(CancellationToken cancellation) => _writer.FlushAsync(isFinal: true, cancellation);

        public Task SwapAsync(CancellationToken cancellation) => SwapThroughAsync(tables, cancellation);

        public Task SwapThroughAsync(PipelineTables owner, CancellationToken cancellation) =>
            owner.SwapAsync(table, staged, HasColumns, cancellation);

        public ValueTask DisposeAsync() => _writer.DisposeAsync();
    }
}
