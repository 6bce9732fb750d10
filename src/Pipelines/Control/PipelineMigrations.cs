using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks;

namespace Millrace.Pipelines.Control;

/// <summary>Sets a pipeline up for what changes its source's tables without events of rows: migrations and cascades.
/// </summary>
internal sealed class PipelineMigrations(
    IConnectors connectors, DatabaseUrl source, DatabaseUrl target, PipelineRequest request)
{
    public const string Enabled = "migrations.enabled";
    public const string Cascades = "cascades.enabled";

    /// <summary>Stands for the rest of the DDL after the initial copy, among the migrations to skip.</summary>
    private const string Indexes = "indexes";
    private const string Skip = "migrations.skip";
    private const string DropEnabled = "migrations.drop.enabled";

    public bool AppliesCascades => source.IsMySql && target.HasCatalog;

    private bool IsFollowed => source.HasCatalog && target.IsRelational;

    /// <summary>The source connector's properties that this target needs. A shared one gets them too.</summary>
    public Dictionary<string, string> OfSource()
    {
        var properties = new Dictionary<string, string>();
        if (source.HasCatalog)
            properties[MigrationProperties.Provide.Name] = "true";
        if (source.HasCatalog && source.Scheme != target.Scheme)
            properties[MigrationProperties.Backfill.Name] = "always";
        if (source.IsPostgres)
            properties["gap.check.interval.ms"] = "2000"; // A new table has no rows in the target until this check.
        return properties;
    }

    /// <exception cref="ConnectorException">The request allows drops in a target that gets no DDL.</exception>
    public Dictionary<string, string> OfSink()
    {
        if (request.AllowDrops && !IsFollowed)
            throw new ConnectorException("--allow-drops has no effect: migrations change only relational "
                + "targets, and only from PostgreSQL, MySQL and MariaDB", "remove the option");
        (string Name, bool IsSet)[] flags =
            [(Enabled, IsFollowed), (DropEnabled, request.AllowDrops), (Cascades, AppliesCascades)];
        var properties = flags.Where(flag => flag.IsSet).ToDictionary(flag => flag.Name, _ => "true");

        // Such a source names unchanged values in a header, so no text needs to stand for one.
        if (source.HasCatalog)
            properties[SinkProperties.Placeholder] = "";
        return properties;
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

    /// <summary>Gives a pipeline that exists what the request allows and skips.</summary>
    public Task UpdateAsync(string pipeline)
    {
        var changes = OfSink().Where(property => property.Key == DropEnabled).ToDictionary();
        var present = connectors.Properties(pipeline)!;
        if (request.SkipMigrations.Contains(Indexes) && PipelineProperties.HasStatements(present))
            changes[PipelineProperties.Statements] = PipelineProperties.Encode([]);
        if (request.SkipMigrations.Except([Indexes]).ToList() is [_, ..] ids)
            changes[Skip] = string.Join(',', (present.GetValueOrDefault(Skip)?.Split(',') ?? []).Union(ids));
        return AddAsync(pipeline, changes);
    }

    /// <summary>
    /// The sink carries out the cascades of the target's foreign keys, so these must exist before the first change.
    /// The source's findings about cascades are removed if the target gets all those keys.
    /// </summary>
    public void PlanCascades(SchemaPlan schema, List<Finding> found)
    {
        var cascades = schema.After.Count(SchemaPlan.HasCascade);
        if (!AppliesCascades || cascades == 0)
            return;
        schema.Before.AddRange(schema.After);
        schema.After.Clear();
        if (cascades == schema.SourceCascades)
            found.RemoveAll(finding => finding.Name == CaptureSetup.CascadeFinding);
    }
}
