using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;

namespace Millrace.Connect.Pipelines;

/// <summary>Sets a pipeline up for what changes its source's tables without events of rows: migrations and cascades.
/// </summary>
internal sealed partial class PipelineMigrations(
    IConnectors connectors, DatabaseUrl source, DatabaseUrl target, PipelineRequest request)
{
    public const string Enabled = "migrations.enabled";
    private const string DropEnabled = "migrations.drop.enabled";
    private const string CascadeFinding = "foreign_key_cascade";

    private bool IsFollowed => source.HasCatalog && target.HasCatalog;

    private bool AppliesCascades => IsFollowed && !source.IsPostgres;

    /// <summary>The source connector's properties that this target needs. A shared one gets them too.</summary>
    public Dictionary<string, string> OfSource()
    {
        var properties = new Dictionary<string, string>();
        if (source.HasCatalog)
            properties[MigrationProperties.Provide.Name] = "true";
        if (source.HasCatalog && source.Scheme != target.Scheme)
            properties[MigrationProperties.Backfill.Name] = "always";
        return properties;
    }

    /// <exception cref="ConnectorException">The request allows drops in a target that gets no DDL.</exception>
    public Dictionary<string, string> OfSink()
    {
        if (request.AllowDrops && !IsFollowed)
            throw new ConnectorException("--allow-drops has no effect: migrations change only the tables of "
                + "PostgreSQL, MySQL and MariaDB, and only from these", "remove the option");
        (string Name, bool IsSet)[] flags =
            [(Enabled, IsFollowed), (DropEnabled, request.AllowDrops), ("cascades.enabled", AppliesCascades)];
        return flags.Where(flag => flag.IsSet).ToDictionary(flag => flag.Name, _ => "true");
    }

    /// <summary>
    /// Whether a new target can read a capture's topics from their start. After a migration their old events have other
    /// columns than the target's tables, and cascades need every transaction in its order.
    /// </summary>
    public async Task<bool> CanShareAsync(string capture)
    {
        if (!IsFollowed)
            return true;
        var hasCascades = connectors.States.Any(
            report => report.Name == capture && report.Findings.Any(finding => finding.Name == CascadeFinding));
        return !hasCascades && ((await connectors.OffsetsAsync(capture)).Value is not [{ Offset: { } offset }]
            || !SnapshotQueue.FromJson(offset["incremental_snapshot"] as JsonObject).HasMigrated);
    }

    /// <summary>Gives a connector the properties that it lacks.</summary>
    public async Task AddAsync(string connector, Dictionary<string, string> properties)
    {
        var present = connectors.Properties(connector);
        var missing = properties.Where(it => present?.GetValueOrDefault(it.Key) != it.Value)
            .ToDictionary(it => it.Key, string? (it) => it.Value);
        if (missing.Count > 0)
            PipelineException.ThrowIf(await connectors.PatchAsync(connector, missing, []));
    }

    public Task AllowDropsAsync(string pipeline) => AddAsync(
        pipeline, OfSink().Where(property => property.Key == DropEnabled).ToDictionary());

    /// <summary>
    /// The sink carries out the cascades of the target's foreign keys, so these must exist before the first change.
    /// The source's findings about cascades are removed if the target gets all those keys.
    /// </summary>
    public void PlanCascades(SchemaPlan schema, List<Finding> found)
    {
        var tables = schema.After.Select(sql => Cascade().Match(sql)).Where(match => match.Success)
            .Select(match => match.Groups["table"].Value).Distinct().Count();
        if (!AppliesCascades || tables == 0)
            return;
        schema.Before.AddRange(schema.After);
        schema.After.Clear();
        if (tables >= found.Count(it => it.Name == CascadeFinding)
            && !found.Exists(it => it.Name == "constraint_left_out"))
            found.RemoveAll(finding => finding.Name == CascadeFinding);
    }

    [GeneratedRegex(@"\AALTER TABLE (?<table>.+?) ADD CONSTRAINT .* ON (DELETE|UPDATE) (CASCADE|SET NULL)")]
    private static partial Regex Cascade();
}
