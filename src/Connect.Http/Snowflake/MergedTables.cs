using Millrace.Connect.Sinks;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Sinks;
using Millrace.Schemas.Tables;
using static Millrace.Connect.Http.Snowflake.SnowflakeSettings;

namespace Millrace.Connect.Http.Snowflake;

/// <summary>A pipeline's tables. A copy is streamed to the stage, and then overwrites the altered table.</summary>
internal sealed class MergedTables(SnowflakeSettings settings, SnowflakeApi api, Stage stage, SinkContext context)
    : ISinkTables
{
    /// <summary>Begins the name of a retyped column until its successor exists: a table needs a column.</summary>
    private const string OldPrefix = "_MILLRACE_OLD_";

    public TargetLimits Limits => SnowflakeScheme.Declared;

    public bool MergesColumns => true;

    /// <summary>Each merge empties the stage, which also has the rows of the loads.</summary>
    public bool LoadsBesideWrites => false;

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

    public Task<bool> CanFillAsync(SinkTable table, SinkRecord values, CancellationToken cancellation) =>
        Task.FromResult(true);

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
        if (migration.Added.Any(column => present.IndexOf(column.Name) >= 0))
            return false;
        var wanted = MergedTable.Of(settings, table.Topic, table.Row);
        var added = wanted.Columns.ExceptBy(columns.Select(it => it.Name), it => it.Name).ToList();
        columns.AddRange(added);
        var assignments = table.Fill is { } fill ? present.AssignmentsOf(fill.Constants) : "";
        if (!HasColumnsOf(present, wanted) || assignments is null)
            return false;
        foreach (var clause in clauses.Concat(added.Select(column => $"ADD COLUMN {column.Definition}")))
            await api.RunAsync($"ALTER TABLE {present.Qualified} {clause}", cancellation);
        if (assignments.Length > 0)
        {
            await api.RunAsync(
                $"UPDATE {present.Qualified} SET {assignments} WHERE EXISTS (SELECT 1 {stage.Owned})", cancellation);
            await stage.RequireOwnerAsync(cancellation);
        }
        return true;
    }

    public async Task<List<string>?> UsersColumnsAsync(SinkTable table, CancellationToken cancellation) =>
        table.Written is { } written && await DescribeAsync(table, cancellation) is { } present
            ? [.. present.Columns.Where(it => !IsLeftover(it)).Select(it => it.Name)
                .Except(written.Select(settings.ColumnOf))]
            : [];

    public async Task<bool> TryRenameAsync(SinkTable table, SinkTable renamed, CancellationToken cancellation)
    {
        await stage.RequireOwnerAsync(cancellation);
        try
        {
            return await api.SqlAsync($"ALTER TABLE {settings.Qualified(settings.TableOf(table.Topic))} "
                + $"RENAME TO {settings.Qualified(settings.TableOf(renamed.Topic))}", cancellation) is not null;
        }
        catch (ConnectorException)
        {
            return false;
        }
    }

    public Task DropAsync(SinkTable table, CancellationToken cancellation) =>
        api.SqlAsync($"DROP TABLE IF EXISTS {settings.Qualified(settings.TableOf(table.Topic))}", cancellation);

    private static bool HasColumnsOf(MergedTable present, MergedTable wanted) => wanted.Columns.TrueForAll(
        column => present.Columns.Exists(it => it.Name == column.Name && it.HasTypeOf(column)));

    private static bool IsLeftover(MergedColumn column) =>
        column.Name == MergedTable.KeyColumn.Name || column.Name.StartsWith(OldPrefix, StringComparison.Ordinal);

    private static Finding PoliciesUnseen(MergedTable table, List<MergedColumn> added) => new("policies_unseen",
        $"the role may not list the policies of table {table.Qualified}. The new columns "
            + $"{string.Join(", ", added.Select(it => it.Name))} lack any policies of those that they replace",
        "if the former columns had policies, set them again")
    { Severity = Severity.Hint };

    private Task<MergedTable?> DescribeAsync(SinkTable table, CancellationToken cancellation) =>
        MergedTable.DescribeAsync(settings, api, settings.TableOf(table.Topic), cancellation);

    private async Task SwapAsync(SinkTable table, StagedBatch staged, CancellationToken cancellation)
    {
        await stage.AwaitAsync(cancellation);
        if (await DescribeAsync(table, cancellation) is not { } present)
        {
            await api.RunAsync(staged.Create(stage.Owned), cancellation);
            return;
        }
        await FitAsync(table, present, staged.Table, cancellation);
        if (table.RetainedColumns is [] || staged.Count == 0)
        {
            await api.RunAsync(staged.Overwrite(stage.Owned), cancellation);
            return;
        }
        await api.RunAsync(staged.Merge(), cancellation);
        await api.RunAsync(staged.DeleteOthers(stage.Owned), cancellation);
    }

    /// <summary>Gives a table the columns of a copy. Snowflake cannot convert a column, so a new one takes its place.
    /// </summary>
    private async Task FitAsync(
        SinkTable table, MergedTable present, MergedTable wanted, CancellationToken cancellation)
    {
        // Kept values are found by their key, so its columns stay as they are.
        var key = table.RetainedColumns is [] ? [] : table.Key.Select(settings.ColumnOf).ToList();
        var added = wanted.Columns.FindAll(column => present.Columns.Find(it => it.Name == column.Name) is not { } old
            || !(old.HasTypeOf(column) || key.Contains(old.Name)));
        var retyped = present.Columns.IntersectBy(added.Select(it => it.Name), it => it.Name)
            .ToDictionary(it => it.Quoted, _ => Quote($"{OldPrefix}{Guid.NewGuid():N}"));
        var dropped = present.Columns.ExceptBy(wanted.Columns.Select(it => it.Name), it => it.Name)
            .Where(it => IsLeftover(it) || table.Obsolete.Select(settings.ColumnOf).Contains(it.Name))
            .Select(it => it.Quoted).Concat(retyped.Values).ToList();
        var statements = retyped.Select(it => $"RENAME COLUMN {it.Key} TO {it.Value}")
            .Concat(added.Select(it => $"ADD COLUMN {it.Definition}")).Concat(dropped.Select(it => $"DROP COLUMN {it}"))
            .Select(clause => $"ALTER TABLE {present.Qualified} {clause}").ToList();

        // The table's grants would show what a policy of the old column has hidden.
        var hasPolicies = added is [] || dropped is [] ? false : await HasPoliciesAsync(present, cancellation);
        var replaced = present.Columns.FindAll(it => dropped.Contains(it.Quoted) || retyped.ContainsKey(it.Quoted));
        if (hasPolicies ?? await MayBeMaskedAsync(present, replaced, cancellation))
            throw new ConnectorException($"table {present.Qualified} may have policies that its new columns would lack",
                $"run {string.Join("; ", statements)}. Then set the policies, and run "
                + Remedy.Resume(context.Name));
        if (hasPolicies is null)
            context.Found?.Invoke(PoliciesUnseen(present, added));
        foreach (var statement in statements)
        {
            await stage.RequireOwnerAsync(cancellation);
            await api.RunAsync(statement, cancellation);
        }
    }

    /// <summary>Null if Snowflake answers with an error, as when the role has no privilege on policies.</summary>
    private async Task<bool?> HasPoliciesAsync(MergedTable table, CancellationToken cancellation)
    {
        var sql = $"SELECT COUNT(*) FROM TABLE({Quote(settings.Database)}.INFORMATION_SCHEMA.POLICY_REFERENCES("
            + $"REF_ENTITY_NAME => {Literal(table.Qualified)}, REF_ENTITY_DOMAIN => 'TABLE'))";
        try
        {
            return await api.SqlAsync(sql, cancellation) is not [["0"]];
        }
        catch (ConnectorException)
        {
            return null;
        }
    }

    /// <summary>What a role sees without a privilege on policies: a column's own masking policy, and its tags.
    /// </summary>
    private async Task<bool> MayBeMaskedAsync(
        MergedTable table, List<MergedColumn> columns, CancellationToken cancellation)
    {
        if (columns.Exists(column => column.IsMasked))
            return true;
        var sql = $"SELECT COLUMN_NAME FROM TABLE({Quote(settings.Database)}.INFORMATION_SCHEMA."
            + $"TAG_REFERENCES_ALL_COLUMNS({Literal(table.Qualified)}, 'TABLE'))";
        try
        {
            var tagged = await api.SqlAsync(sql, cancellation) ?? [];
            return tagged.Any(row => columns.Exists(column => column.Name == row[0]));
        }
        catch (ConnectorException)
        {
            return false;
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

        public async Task SwapAsync(CancellationToken cancellation)
        {
            try
            {
                await tables.SwapAsync(table, staged, cancellation);
            }
            catch (SinkUnavailableException e) when (e.InnerException is TimeoutException)
            {
                // Each retry would stream all tables again, and reach the same limit.
                throw new ConnectorException(e.Message, "raise STATEMENT_TIMEOUT_IN_SECONDS of the user and of the "
                    + "warehouse, or use a larger warehouse. Then resume the pipeline");
            }
        }

        public ValueTask DisposeAsync() => default;
    }
}
