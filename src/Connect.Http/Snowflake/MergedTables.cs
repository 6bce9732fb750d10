using Millrace.Connect.Sinks;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Sinks;
using Millrace.Schemas.Tables;
using static Millrace.Connect.Http.Snowflake.SnowflakeSettings;

namespace Millrace.Connect.Http.Snowflake;

/// <summary>A pipeline's tables. A copy is streamed to the stage, and one statement puts it in place.</summary>
internal sealed class MergedTables(SnowflakeSettings settings, SnowflakeApi api, Stage stage, SinkContext context)
    : ISinkTables
{
    public TargetLimits Limits => SnowflakeScheme.Declared;

    public async Task<ITableLoad> BeginLoadAsync(SinkTable table, LoadOrder order, CancellationToken cancellation)
    {
        var present = await DescribeAsync(table, cancellation);
        if (present?.Columns.Exists(column => column is { Name: SnowflakeRows.Metadata, IsJson: true }) == true)
            throw new ConnectorException($"table {present.Qualified} is a list of changes, which a copy would replace",
                "rename or drop it, or copy to another schema");

        // Documents keep the columns that they have, since the user may have widened one.
        var wanted = table.Row is null && present?.IndexOf(MergedTable.KeyColumn.Name) == 0 ? present
            : MergedTable.Of(settings, table.Topic, table.Row);
        wanted.IsOfCopy = true;
        return new Load(this, stage, table, stage.Begin(wanted));
    }

    public async Task<bool> TryAlterAsync(SinkTable table, Migration migration, CancellationToken cancellation)
    {
        if (await DescribeAsync(table, cancellation) is not { } present)
            return false;
        var (columns, clauses) = (present.Columns, new List<string>());
        foreach (var at in migration.Dropped.Select(column => present.IndexOf(column.Name)).Where(at => at >= 0))
        {
            clauses.Add($"DROP COLUMN {columns[at].Quoted}");
            columns.RemoveAt(at);
        }
        foreach (var (old, now) in migration.Kept)
        {
            var (at, taken) = (present.IndexOf(old.Name), present.IndexOf(now.Name));
            if (at == taken)
                continue;
            if (at < 0 || taken >= 0)
                return false;
            clauses.Add($"RENAME COLUMN {columns[at].Quoted} TO {Quote(settings.ColumnOf(now.Name))}");
            columns[at] = columns[at] with { Name = settings.ColumnOf(now.Name) };
        }
        var wanted = MergedTable.Of(settings, table.Topic, table.Row);
        var added = wanted.Columns.ExceptBy(columns.Select(it => it.Name), it => it.Name).ToList();
        columns.AddRange(added);
        if (!HasColumnsOf(present, wanted))
            return false;
        foreach (var clause in clauses.Concat(added.Select(column => $"ADD COLUMN {column.Definition}")))
            await api.RunAsync($"ALTER TABLE {present.Qualified} {clause}", cancellation);
        return true;
    }

    public Task DropAsync(SinkTable table, CancellationToken cancellation) =>
        api.SqlAsync($"DROP TABLE IF EXISTS {settings.Qualified(settings.TableOf(table.Topic))}", cancellation);

    private static bool HasColumnsOf(MergedTable present, MergedTable wanted) =>
        present.Columns.Count == wanted.Columns.Count && wanted.Columns.TrueForAll(
            column => present.Columns.Exists(it => it.Name == column.Name && it.HasTypeOf(column)));

    private Task<MergedTable?> DescribeAsync(SinkTable table, CancellationToken cancellation) =>
        MergedTable.DescribeAsync(settings, api, settings.TableOf(table.Topic), cancellation);

    /// <summary>A replaced table loses its policies, and then its grants would show what those have hidden.</summary>
    private async Task SwapAsync(SinkTable table, StagedBatch staged, CancellationToken cancellation)
    {
        await stage.AwaitAsync(cancellation);
        var present = await DescribeAsync(table, cancellation);
        if (present is not null && HasColumnsOf(present, staged.Table))
        {
            await api.RunAsync(staged.Overwrite(stage.Owned), cancellation);
            return;
        }
        var keepsGrants = present is not null && !await MayHavePoliciesAsync(present, cancellation);
        if (present is not null && !keepsGrants)
            context.Found?.Invoke(new Finding("policies_lost", $"table {present.Qualified} has got other columns, and "
                + "has lost its grants and any policies", "set its policies again, and then its grants")
            { Severity = Severity.Hint });
        await api.RunAsync(staged.Replace(stage.Owned, keepsGrants), cancellation);
    }

    /// <summary>Snowflake answers with an error if the role has no privilege on policies.</summary>
    private async Task<bool> MayHavePoliciesAsync(MergedTable table, CancellationToken cancellation)
    {
        var sql = $"SELECT COUNT(*) FROM TABLE({Quote(settings.Database)}.INFORMATION_SCHEMA.POLICY_REFERENCES("
            + $"REF_ENTITY_NAME => {Literal(table.Qualified)}, REF_ENTITY_DOMAIN => 'TABLE'))";
        try
        {
            return await api.SqlAsync(sql, cancellation) is not [["0"]];
        }
        catch (ConnectorException)
        {
            return true;
        }
    }

    private sealed class Load(MergedTables tables, Stage stage, SinkTable table, StagedBatch staged) : ITableLoad
    {
        public bool TakesSmallBatches => true;

        public async Task WriteAsync(SinkBatch rows, CancellationToken cancellation)
        {
            foreach (var record in rows.Records)
            {
                staged.Table.Extend(record.Row);
                await stage.AddAsync(staged, rows, record, cancellation);
            }
        }

        /// <summary>All loads share one channel, so the first swap waits for them at once.</summary>
        public Task CompleteAsync(CancellationToken cancellation) => Task.CompletedTask;

        public Task SwapAsync(CancellationToken cancellation) => tables.SwapAsync(table, staged, cancellation);

        public ValueTask DisposeAsync() => default;
    }
}
