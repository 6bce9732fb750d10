using Millrace.Connect.Config;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Pipelines;
using Millrace.Connect.Sinks;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>Gives a database the tables of another of the same product: PostgreSQL, MySQL or MariaDB.</summary>
internal sealed class SchemaCopier(Func<ConnectorConfig, CancellationToken, Task<Database>> connect) : ISchemaCopier
{
    private const string Begin = "BEGIN; SET LOCAL check_function_bodies = off; SET LOCAL lock_timeout = '60s'";

    public async Task<SchemaPlan> PlanAsync(DatabasePair pair, CancellationToken cancellation)
    {
        await using var source = await OpenAsync("source", pair.Source, cancellation);
        await using var target = await OpenAsync("target", pair.Target, cancellation);
        var (from, to) = (source.Database.Dialect.Product, target.Database.Dialect.Product);
        if (from != to)
            throw new ConnectorException($"a pipeline cannot copy from {from} to {to}",
                $"give a {from} target, or create a source and a relational sink with 'millrace connector create'");
        if (await target.IsSameDatabaseAsync(source, cancellation))
            throw new ConnectorException("the source and the target are one database", "give another target");
        var plan = await new SchemaPlanner(source, target, pair.Selection).PlanAsync(cancellation);
        if (IsPostgres(target.Database) && plan.Findings.TrueForAll(finding => finding.Severity == Severity.Hint))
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
        foreach (var sql in statements)
        {
            try
            {
                await catalog.Database.QueryAsync(sql, cancellation);
            }
            catch (ConnectorException refused)
            {
                if (!catalog.IsDuplicate(refused.InnerException))
                    throw new ConnectorException($"the target refuses {sql}: {refused.Problem}",
                        "remove the cause, and resume the pipeline", refused);
            }
        }
    }

    public async Task<IReadOnlyList<string>> DifferencesAsync(DatabasePair pair, CancellationToken cancellation)
    {
        await using var source = await OpenAsync("source", pair.Source, cancellation);
        await using var target = await OpenAsync("target", pair.Target, cancellation);
        var differences = new List<string>();
        foreach (var table in await SelectedAsync(source, pair, cancellation))
        {
            if (await target.Database.DescribeAsync(table.Name, cancellation) is not { } copy)
                differences.Add($"the target lacks the table {table.Name}");
            else if (await source.Database.DescribeAsync(table.Name, cancellation) is { } original)
                differences.AddRange(SchemaPlanner.Differences(original.Columns, copy));
        }
        return differences;
    }

    public async Task<int> AdvanceSequencesAsync(DatabasePair pair, CancellationToken cancellation)
    {
        await using var source = await OpenAsync("source", pair.Source, cancellation);
        await using var target = await OpenAsync("target", pair.Target, cancellation);
        return await target.AdvanceAsync(source, await SelectedAsync(source, pair, cancellation), cancellation);
    }

    public async Task DropPublicationAsync(ConnectorConfig source, string name, CancellationToken cancellation)
    {
        await using var database = await connect(source, cancellation);
        await database.QueryAsync($"DROP PUBLICATION IF EXISTS {database.Dialect.Quote(name)}", cancellation);
    }

    private static bool IsPostgres(Database database) => database.Settings.Url.Product == Product.Postgres;

    private static Catalog CatalogOf(Database database) =>
        IsPostgres(database) ? new PostgresCatalog(database) : new MySqlCatalog(database);

    private static async Task<List<TableDefinition>> SelectedAsync(
        Catalog source, DatabasePair pair, CancellationToken cancellation) =>
        (await source.TablesAsync(cancellation)).FindAll(table => pair.Selection.Includes(table.FullName));

    /// <summary>Runs all DDL in a transaction that is rolled back, so that the server itself finds what it lacks.
    /// </summary>
    private static async Task RehearseAsync(Database database, SchemaPlan plan, CancellationToken cancellation)
    {
        try
        {
            foreach (var sql in plan.Before.Concat(plan.After).Prepend(Begin))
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

    private async Task<Catalog> OpenAsync(string role, ConnectorConfig config, CancellationToken cancellation)
    {
        try
        {
            return CatalogOf(await connect(config, cancellation));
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
