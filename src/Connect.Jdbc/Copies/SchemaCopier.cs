using Millrace.Connect.Config;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Control;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>Gives a relational database the tables of another, and compares the two.</summary>
internal sealed class SchemaCopier(Func<ConnectorConfig, CancellationToken, Task<Database>> connect)
    : IRelationalCopier
{
    private static readonly string Begin =
        $"BEGIN; {TextSettings.ForWriting}; SET LOCAL check_function_bodies = off; SET LOCAL lock_timeout = '60s'";

    public async Task<SchemaPlan> PlanAsync(DatabasePair pair, CancellationToken cancellation)
    {
        await using var source = await OpenAsync("source", pair.Source, cancellation);
        await using var target = await OpenAsync("target", pair.Target, cancellation);
        if (source.GetType() == target.GetType() && await target.IsSameDatabaseAsync(source, cancellation))
            throw new ConnectorException("the source and the target are one database", "give another target");
        var plan = await new SchemaPlanner(source, target, pair).PlanAsync(cancellation);
        var isTranslated = source.Database.Dialect.Product != target.Database.Dialect.Product;
        var hasErrors = plan.Findings.Exists(finding => finding.Severity != Severity.Hint);
        if (!hasErrors && (isTranslated || IsPostgres(target.Database)))
            await RehearseAsync(target.Database, plan, cancellation);
        return plan;
    }

    public async Task CreateAsync(
        ConnectorConfig target, IReadOnlyList<string> statements, CancellationToken cancellation)
    {
        await using var database = await connect(target, cancellation);
        foreach (var sql in IsPostgres(database) ? [Begin, .. statements, "COMMIT"] : statements)
            await RunAsync(database, sql, cancellation);
    }

    public async Task FinishAsync(
        ConnectorConfig target, IReadOnlyList<string> statements, CancellationToken cancellation)
    {
        await using var catalog = CatalogOf(await connect(target, cancellation));
        await new DeferredParts(catalog).CreateAsync(statements, cancellation);
    }

    public async Task<List<string>> FinishEarlyAsync(
        ConnectorConfig target, IReadOnlyList<string> statements, CancellationToken cancellation)
    {
        await using var catalog = CatalogOf(await connect(target, cancellation));
        return await new DeferredParts(catalog).CreateEarlyAsync(statements, cancellation);
    }

    public async Task<SchemaPlan> PlanFromEventsAsync(
        ConnectorConfig target, IEnumerable<TableShape> tables, CancellationToken cancellation)
    {
        await using var database = await ConnectAsync("target", target, cancellation);
        var names = new Tables(database, _ => { });
        var plan = new SchemaPlan();
        foreach (var table in tables)
        {
            var name = names.NameOf(table.Topic, null);
            if (await database.DescribeAsync(name, cancellation) is { } existing)
            {
                List<string> key = [.. table.Key.Select(field => names.ColumnOf(existing, field)?.Name ?? field)];
                plan.Findings.AddRange(await ExistingTable.CheckAsync(database, existing, key, cancellation));
                plan.Findings.AddRange(ColumnCaveats.Of(
                    from field in table.Row?.Fields ?? []
                    let column = names.ColumnOf(existing, field.Name)
                    let type = DataType.Of(field.Schema)
                    where column is not null && column.Kind == type.Kind && !column.Logical.Covers(type)
                    select ($"{name}", column.Name, "all values of the source in its narrower columns")));
            }
            else if (table.Row is not null)
            {
                plan.Before.Add(name.Name);
            }
        }
        return plan;
    }

    public async Task<Comparison> CompareCascadedAsync(
        DatabasePair pair, IPipelineFlow flow, long reads, bool repairs, CancellationToken cancellation)
    {
        const string Mark = "reads";
        await using var target = CatalogOf(await connect(pair.Target, cancellation));
        var database = target.Database;
        var marks = new OffsetTable(database, new Tables(database, _ => { }), $"/cascades {pair.Target.Name}");
        var result = new Comparison(0, [], IsComplete: true);
        if ((await marks.ReadOriginsAsync([Mark], cancellation)).GetValueOrDefault(Mark) == $"{reads}" && !repairs)
            return result;
        if (await database.CascadedTablesAsync(cancellation) is { Count: > 0 } cascaded)
        {
            await using var source = CatalogOf(await connect(pair.Source, cancellation));
            if (!await flow.CatchUpAsync(cancellation))
                return result with { IsComplete = false };
            result = await new ChecksumComparison(source, target, pair, flow, repairs) { Only = cascaded }
                .RunAsync(cancellation);
        }
        if (result.Differences == 0)
            await marks.WriteOriginAsync(Mark, $"{reads}", cancellation);
        return result;
    }

    public async Task<Comparison> CompareAsync(
        DatabasePair pair, IPipelineFlow flow, bool repairs, CancellationToken cancellation)
    {
        await using var source = await OpenAsync("source", pair.Source, cancellation);
        await using var target = await OpenAsync("target", pair.Target, cancellation);
        return await new ChecksumComparison(source, target, pair, flow, repairs).RunAsync(cancellation);
    }

    public async Task<AdvancedSequences> AdvanceSequencesAsync(DatabasePair pair, CancellationToken cancellation)
    {
        await using var source = await OpenAsync("source", pair.Source, cancellation);
        await using var target = await OpenAsync("target", pair.Target, cancellation);
        var tables = await CopiedTable.ReadAsync(source, target, pair, cancellation);
        if (source.Database.Dialect.Product == target.Database.Dialect.Product)
            return new(await target.AdvanceAsync(source, tables.ConvertAll(table => table.Source), cancellation), []);
        var (count, missing) = (0, new List<string>());
        foreach (var table in tables)
        {
            foreach (var (column, _) in table.Outline!.Columns.Where(column => column.Value.IsCounted))
            {
                if (await source.NextValueAsync(table.Source.Name, column, cancellation) is not { } next)
                    continue;
                if (await target.NextValueAsync(table.Name, column, cancellation) is not { } own)
                {
                    missing.Add($"{table.Name}.{column} (next value {next})");
                    continue;
                }
                if (next > own)
                    await target.SetNextValueAsync(table.Name, column, next, cancellation);
                count++;
            }
        }
        return new(count, missing);
    }

    public async Task DropPublicationAsync(ConnectorConfig source, string name, CancellationToken cancellation)
    {
        await using var database = await connect(source, cancellation);
        await database.QueryAsync($"DROP PUBLICATION IF EXISTS {database.Dialect.Quote(name)}", cancellation);
    }

    private static bool IsPostgres(Database database) => database.Settings.Url.Product == Product.Postgres;

    private static Catalog CatalogOf(Database database) =>
        IsPostgres(database) ? new PostgresCatalog(database) : new MySqlCatalog(database);

    /// <summary>
    /// Has the server itself find what it lacks or refuses. PostgreSQL runs all DDL in a transaction that is rolled
    /// back, and MySQL creates temporary tables.
    /// </summary>
    private static async Task RehearseAsync(Database database, SchemaPlan plan, CancellationToken cancellation)
    {
        var statements = IsPostgres(database) ? plan.Before.Concat(plan.After).Prepend(Begin)
            : plan.Before.Select(sql => sql.Insert("CREATE".Length, " TEMPORARY"));
        try
        {
            foreach (var sql in statements)
                await RunAsync(database, sql, cancellation);
        }
        catch (ConnectorException refused)
        {
            plan.Findings.Add(new Finding("target_ddl", refused.Problem, refused.Remedy));
        }
        await database.QueryAsync("ROLLBACK", cancellation);
    }

    private static async Task RunAsync(Database database, string sql, CancellationToken cancellation)
    {
        try
        {
            await database.QueryAsync(sql, cancellation);
        }
        catch (Exception e) when (e is ConnectorException or SinkUnavailableException)
        {
            throw new ConnectorException(
                $"the target refuses {sql.Split('\n')[0].TrimEnd('(', ' ')}: {(e.InnerException ?? e).Message}",
                "let the target's user create objects in its database and schemas, create the object yourself, or "
                + "leave the table out with --exclude", e);
        }
    }

    private async Task<Catalog> OpenAsync(string role, ConnectorConfig config, CancellationToken cancellation) =>
        CatalogOf(await ConnectAsync(role, config, cancellation));

    private async Task<Database> ConnectAsync(string role, ConnectorConfig config, CancellationToken cancellation)
    {
        try
        {
            return await connect(config, cancellation);
        }
        catch (Exception e) when (e is ConnectorException or SinkUnavailableException)
        {
            var problem = (e as ConnectorException)?.Problem ?? e.Message;
            throw new ConnectorException($"cannot use the {role}: {problem}",
                problem.Contains("session_replication_role", StringComparison.Ordinal)
                    ? "the pipeline turns off triggers and foreign keys in its session. As a superuser, run GRANT SET "
                        + "ON PARAMETER session_replication_role TO the target's user;"
                    : $"check the host, port, database, user and password of the {role}. The database must exist", e);
        }
    }
}
