using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Control;

/// <summary>A capture for SQL that has passed its checks.</summary>
/// <param name="Start">Creates the connector, or marks the one that exists as used by SQL.</param>
public sealed record CapturePlan(
    string Connector, DatabaseUrl Database, bool Exists, IReadOnlyList<TableShape> Tables,
    IReadOnlyList<Finding> Warnings, Func<Task> Start);

/// <summary>
/// Creates and deletes the captures of SQL's sources, with the rights that the given connectors have. They are those of
/// pipelines, so whichever comes second shares the first one's. Errors are those of <see cref="PipelineControl"/>.
/// </summary>
public sealed class CaptureControl(IConnectors connectors)
{
    /// <summary>The sinks that read a capture: its pipelines, and those that read one of its topics.</summary>
    public static IEnumerable<string> SinksOf(IConnectors connectors, string capture)
    {
        var topics = connectors.States.Where(it => it.Name == capture || IsPipeline(it))
            .SelectMany(it => it.ActiveTopics).ToHashSet();
        return connectors.States
            .Where(it => it.Type == ConnectorType.Sink && (IsPipeline(it) || topics.Overlaps(it.ActiveTopics)))
            .Select(it => it.Name);

        bool IsPipeline(ConnectorReport sink) =>
            connectors.Properties(sink.Name)?.GetValueOrDefault(PipelineSettings.CaptureProperty) == capture;
    }

    /// <param name="name">The source's name, from which that of a new capture is derived.</param>
    /// <param name="request">Its target is not used.</param>
    /// <param name="cancellation">Cancels the checks.</param>
    public async Task<CapturePlan> PlanAsync(string name, PipelineRequest request, CancellationToken cancellation)
    {
        var url = DatabaseUrl.OfSource(connectors.Plugins, request.Source ?? "", request.SourcePassword);
        var scheme = (SourceScheme)url.Scheme;
        var setup = new CaptureSetup(connectors, url, request, CaptureReader.Sql);
        var shared = await setup.FindSharedAsync(cancellation);
        var prefix = shared?.TopicPrefix ?? CaptureSetup.FreeName(name, fallback: "sql", setup.IsFree);
        var properties = SourceProperties.Of(connectors.Plugins, prefix, url, request);
        var marks = PropertiesForSql(url);
        foreach (var (property, value) in marks)
            properties[property] = value!;

        // The tables are read with the given login, so sharing a capture needs one that works.
        var config = setup.Admit(properties);
        var plugin = connectors.Plugins.Of(config.Given);
        var all = (await plugin.TablesAsync(config, cancellation)).Select(table => table.Name).ToList();
        if (TableSelection.Unmatched(request.Tables.Concat(request.Exclude), all, 2).FirstOrDefault() is { } unknown)
            throw new ConnectorException($"'{unknown}' matches no table of the database",
                $"name a table as TABLE or SCHEMA.TABLE. The database has {NameList.Of(all)}");
        if (!all.Exists(new TableSelection(config).Includes))
            throw new ConnectorException("the database has no table to capture that its user can see",
                "check the database's name and the list of tables, and grant SELECT on the tables");
        var tables = await new CaptureProbe(connectors, config).TablesAsync(cancellation);
        var checks = new CaptureChecks(connectors, config)
        {
            Reader = CaptureReader.Sql,
            IgnoresCascades = request.IgnoreCascades == true,
            LacksKey = tables.Exists(it => it.Key.Count == 0),
        };
        if (request.Mask.Count > 0)
            CheckMasks(request, url, new TableSelection(config), tables);

        // A pipeline whose target repeats the source's cascades has accepted them, but views would lack them.
        if (shared is not null && (await checks.OfSharedAsync(cancellation))
            .FindAll(it => it.Severity == Severity.Error) is [_, ..] cascades)
            throw new ConnectorException(cascades);
        var leftOut = scheme.OmitsGeneratedColumns ? await GeneratedColumnsAsync(config, cancellation) : [];
        leftOut.AddRange(url.Warnings);
        if (shared is not null)
            return new CapturePlan(
                shared.Name, url, Exists: true, tables, leftOut, () => PatchAsync(shared.Name, marks));
        var findings = await checks.OfNewAsync(cancellation);
        if (findings.FindAll(it => it.Severity != Severity.Hint) is [_, ..] errors)
            throw new ConnectorException(errors);
        return new CapturePlan(config.Name, url, Exists: false, tables, [.. findings, .. leftOut], async () =>
            PipelineException.ThrowIf(await connectors.PutAsync(config.Name, properties, TargetState.Started)));
    }

    /// <summary>
    /// Ends SQL's use of a capture. Unless a sink reads it, that deletes the connector, its slot, its publication and
    /// its topics.
    /// </summary>
    /// <param name="capture">The source connector.</param>
    /// <param name="isRead">Whether a sink reads it, even one that the caller may not see.</param>
    public async Task ReleaseAsync(string capture, bool isRead)
    {
        if (isRead)
        {
            await PatchAsync(capture, new() { [CaptureProperties.UsedBySql.Name] = null });
            return;
        }
        var source = await connectors.ConfigAsync(capture, CancellationToken.None);
        await new PipelineRemoval(connectors).DeleteCaptureAsync(source, pipeline: null);
    }

    private static void CheckMasks(
        PipelineRequest request, DatabaseUrl url, TableSelection selection, List<TableShape> tables)
    {
        var columns = tables.SelectMany(table => table.Row?.Fields ?? [], (table, it) => $"{NameOf(table)}.{it.Name}");
        if (TableSelection.Unmatched(request.Mask, [.. columns], 3).FirstOrDefault() is { } mask)
            throw new ConnectorException($"the mask '{mask}' matches no column of the captured tables",
                "name a column as TABLE.COLUMN or SCHEMA.TABLE.COLUMN");
        var maskedKeys =
            from table in tables
            from column in table.Key
            where selection.Masks(NameOf(table), column)
            select SourceSurvey.MaskedKey(NameOf(table), column, "leave the table out");
        if (maskedKeys.ToList() is [_, ..] errors)
            throw new ConnectorException(errors);

        // A full name may begin with the database, which a mask does not name.
        string NameOf(TableShape table) => url.Scheme is SourceScheme { NamesDatabase: true }
            ? table.FullName[(url.Database.Length + 1)..]
            : table.FullName;
    }

    private async Task<List<Finding>> GeneratedColumnsAsync(ConnectorConfig source, CancellationToken cancellation)
    {
        var generated =
            from table in await new SourceSurvey(connectors.Plugins, source).TablesAsync(cancellation)
            from column in table.Columns
            where column is { IsGenerated: true, IsInEvents: false }
            select (table.Listed, column.Name);
        return [.. ColumnCaveats.OfGenerated(generated).Select(it => it with { Cure = "compute them in a view" })];
    }

    /// <summary>A view cannot repeat what a migration does to old rows, so it needs them again.</summary>
    private static Dictionary<string, string?> PropertiesForSql(DatabaseUrl source)
    {
        var properties = new Dictionary<string, string?> { [CaptureProperties.UsedBySql.Name] = "true" };
        if (source.Scheme.HasDefinitions)
        {
            properties[MigrationProperties.Provide.Name] = "true";
            properties[MigrationProperties.Backfill.Name] = "always";
        }
        return properties;
    }

    private async Task PatchAsync(string capture, Dictionary<string, string?> change)
    {
        var present = connectors.Properties(capture);
        if (change.Any(property => present?.GetValueOrDefault(property.Key) != property.Value))
            PipelineException.ThrowIf(await connectors.PatchAsync(capture, change, []));
    }
}
