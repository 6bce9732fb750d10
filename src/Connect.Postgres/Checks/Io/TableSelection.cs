using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Publications;
using Millrace.Connect.Postgres.Publications.Io;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Postgres.Tables.Io;
using Npgsql;

namespace Millrace.Connect.Postgres.Checks.Io;

/// <summary>
/// Decides which of the chosen tables are captured, for the preflight, the start and the running connector alike. A
/// table that a migration has added, or that is chosen only as an INHERITS child, does not stop the connector when it
/// cannot be captured: it is postponed and reported.
/// </summary>
internal sealed class TableSelection(NpgsqlConnection sql, ConnectorConfig config, TableFilter filter)
{
    public const string Postponed = "table_new";
    private readonly Publication _publication = new(sql, config);

    /// <summary>Selects the tables to capture at a start, and sets how the filter names partitions.</summary>
    /// <param name="all">All tables, with their columns.</param>
    /// <param name="stored">The state of the connector's last run; null if there was none.</param>
    /// <param name="cancellation">Cancels the queries.</param>
    public async Task<SelectedTables> SelectAsync(
        IReadOnlyList<TableDescription> all, PublicationState? stored, CancellationToken cancellation)
    {
        filter.ViaRoot = config[PostgresProperties.PublishViaPartitionRoot];
        var planner = await _publication.PlannerAsync(all, filter.Captured(all), cancellation);
        filter.ViaRoot = planner.ViaRoot;
        var before = stored is null ? null : Coverage.Upgraded(stored, planner.Now, all, filter);
        var chosen = filter.Captured(all).ExceptBy(planner.Unidentified.Select(m => m.Relation), t => t.Oid).ToList();
        var known = before?.Coverage!.Tables.ToHashSet() ?? [];
        var isResumed = before is not null && (before.Coverage!.Lists ?? filter.Lists) == filter.Lists;
        var optional = chosen.Where(t => !known.Contains(t.Oid)
            && (isResumed || (!t.IsPartition && !filter.IsListed(t.Schema, t.Name)))).ToList();
        var postponed = await RejectedAsync(optional, ObstaclesAsync);
        var tables = chosen.ExceptBy(postponed.Select(t => t.Oid), t => t.Oid).ToList();
        var plan = planner.ForStart(tables, before);
        List<Finding> found =
        [
            .. Reports(await ByTableAsync(postponed, ObstaclesAsync)),
            .. await new ChoiceChecks(sql, config, filter).RunAsync(all, cancellation),
            .. Guardrail(tables.Count),
        ];
        if (tables.Count > 0)
        {
            found.AddRange(await new PublicationPreflight(sql, config, planner).RunAsync(plan, tables, cancellation));
            found.AddRange(new PublicationChecks(config, planner, plan).OfOptions(tables));
        }
        return new SelectedTables(tables, before, planner.Now, found);

        Task<List<Finding>> ObstaclesAsync(IReadOnlyList<TableDescription> some) =>
            ObstaclesOfAsync(planner, planner.ForStart(some, before), some, cancellation);
    }

    /// <summary>Returns the findings that prevent adding tables to a running connector.</summary>
    /// <param name="tables">The tables, with their columns.</param>
    /// <param name="planner">From <see cref="PlannerAsync"/>.</param>
    /// <param name="isRequested">Whether a user requested the tables explicitly.</param>
    /// <param name="cancellation">Cancels the queries.</param>
    public Task<List<Finding>> ObstaclesAsync(IReadOnlyList<TableDescription> tables, PublicationPlanner planner,
        bool isRequested, CancellationToken cancellation) =>
        ObstaclesOfAsync(planner, planner.ForAddition(tables, isRequested), tables, cancellation);

    /// <summary>Like <see cref="ObstaclesAsync"/>, with each finding's table.</summary>
    public Task<List<Finding>> ObstaclesByTableAsync(
        IReadOnlyList<TableDescription> tables, PublicationPlanner planner, CancellationToken cancellation) =>
        ByTableAsync(tables, some => ObstaclesAsync(some, planner, isRequested: false, cancellation));

    /// <summary>The tables that a running connector can add.</summary>
    public async Task<List<TableDescription>> CapturableAsync(
        IReadOnlyList<TableDescription> tables, PublicationPlanner planner, CancellationToken cancellation)
    {
        var rejected = await RejectedAsync(tables, some => ObstaclesAsync(some, planner, false, cancellation));
        return [.. tables.ExceptBy(rejected.Select(t => t.Oid), t => t.Oid)];
    }

    /// <summary>Adds tables to the publication of a running connector.</summary>
    /// <exception cref="ConnectorException">The tables cannot be captured.</exception>
    public Task PublishAsync(IReadOnlyList<TableDescription> all, IReadOnlyList<TableDescription> tables,
        bool isRequested, CancellationToken cancellation) => _publication.ChangeAsync(async () =>
        {
            var planner = await PlannerAsync(all, tables, cancellation);
            var plan = planner.ForAddition(tables, isRequested);
            return await ObstaclesOfAsync(planner, plan, tables, cancellation) is { Count: > 0 } found
                ? throw new ConnectorException(found) : plan;
        }, cancellation);

    /// <summary>A planner that knows the columns of the tables to add and of their partitions.</summary>
    public async Task<PublicationPlanner> PlannerAsync(IReadOnlyList<TableDescription> all,
        IReadOnlyList<TableDescription> tables, CancellationToken cancellation)
    {
        var partitions = await new Catalog(sql).TablesAsync(
            [.. tables.SelectMany(t => t.Partitions).Select(t => t.Oid)], cancellation);
        return await _publication.PlannerAsync([.. tables.Concat(partitions).UnionBy(all, t => t.Oid)],
            [.. filter.Captured(all), .. tables], cancellation);
    }

    /// <summary>
    /// The obstacles of postponed tables as findings that do not stop the connector. One without a table clears by
    /// itself. A pipeline's running capture words its own.
    /// </summary>
    public IEnumerable<Finding> Reports(IEnumerable<Finding> obstacles) => obstacles.Select(
        found => new Finding(Postponed, $"a table that the lists choose is not captured yet ({found.Name}): "
            + found.Problem, found.Cure)
        {
            Severity = Severity.Hint,
            IsWrong = found.Table is not null && !filter.IsOfPipeline,
            Table = filter.IsOfPipeline ? null : found.Table,
        });

    private static async Task<List<Finding>> ByTableAsync(IReadOnlyList<TableDescription> tables,
        Func<IReadOnlyList<TableDescription>, Task<List<Finding>>> obstacles)
    {
        var found = new List<Finding>();
        foreach (var table in tables)
            found.AddRange((await obstacles([table])).Select(finding => finding with { Table = table.FullName }));
        return found;
    }

    /// <summary>
    /// Finds the tables that have obstacles by bisection, because findings do not identify their tables.
    /// </summary>
    private static async Task<List<TableDescription>> RejectedAsync(IReadOnlyList<TableDescription> tables,
        Func<IReadOnlyList<TableDescription>, Task<List<Finding>>> obstacles)
    {
        if (tables.Count == 0 || (await obstacles(tables)).Count == 0)
            return [];
        return tables.Count == 1 ? [.. tables] :
        [
            .. await RejectedAsync([.. tables.Take(tables.Count / 2)], obstacles),
            .. await RejectedAsync([.. tables.Skip(tables.Count / 2)], obstacles),
        ];
    }

    private async Task<List<Finding>> ObstaclesOfAsync(PublicationPlanner planner, PublicationPlan plan,
        IReadOnlyList<TableDescription> tables, CancellationToken cancellation)
    {
        var found = await new PublicationPreflight(sql, config, planner).RunAsync(plan, tables, cancellation);
        try
        {
            found.InsertRange(0, await new Preflight(sql, config, filter).TablesAsync(tables, cancellation));
        }
        catch (ConfigException e)
        {
            found.Add(new Finding("configuration", e.Message, "correct the property, or leave the table out"));
        }
        return found.FindAll(f => f.Severity != Severity.Hint);
    }

    private IEnumerable<Finding> Guardrail(int tables)
    {
        if (config[CaptureProperties.GuardrailCollectionsMax] is var max and > 0 && tables > max)
            yield return new Finding("too_many_tables",
                $"{tables} tables are captured, more than guardrail.collections.max={max}",
                "choose fewer with table.include.list, or raise the limit")
            {
                Severity = config[CaptureProperties.GuardrailCollectionsLimitAction] == "fail"
                    ? Severity.Error : Severity.Hint,
            };
    }
}

/// <param name="Tables">The tables that a start captures.</param>
/// <param name="Before">The state of the connector's last run, with its coverage; null if there was none.</param>
/// <param name="Now">The publication before the start changes it; null if there is none.</param>
/// <param name="Findings">The findings about the table selection and the publication.</param>
internal sealed record SelectedTables(
    IReadOnlyList<TableDescription> Tables, PublicationState? Before, PublicationState? Now, List<Finding> Findings)
{
    /// <summary>Returns the gaps caused by changes to the publication since the connector last ran.</summary>
    public List<Gap> GapsOf(ConnectorConfig config) => Before is null ? [] : Gaps.OfPublication(
        Before, Now, Tables, PublicationPlanner.OperationsOf(config), config[PostgresProperties.PublicationName])
        .FindAll(gap => !gap.IsMigration(config));
}
