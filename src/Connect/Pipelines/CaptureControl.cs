using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using static Millrace.Connect.Pipelines.PipelineProperties;

namespace Millrace.Connect.Pipelines;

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
    private const int MaxPrefixLength = 36;

    /// <param name="name">The source's name, from which that of a new capture is derived.</param>
    /// <param name="request">Its target is not used.</param>
    /// <param name="cancellation">Cancels the checks.</param>
    public async Task<CapturePlan> PlanAsync(string name, PipelineRequest request, CancellationToken cancellation)
    {
        var url = DatabaseUrl.Parse("source", request.Source, request.SourcePassword);
        var shared = await new CaptureSetup(connectors, url, request)
            .FindSameAsync(capture => CanShareAsync(capture, request), cancellation);
        var properties = OfSource(shared?.Properties["topic.prefix"] ?? FreePrefix(name), url, request);
        properties[CaptureProperties.UsedBySql.Name] = "true";

        // The tables are read with the given login, so sharing a capture needs one that works.
        var config = connectors.Resolve(properties).Config;
        var plugin = connectors.Plugins.Of(config.Given);
        var all = (await plugin.TablesAsync(config, cancellation)).Select(table => table.Name).ToList();
        if (TableSelection.Unmatched(request.Tables.Concat(request.Exclude), all, 2).FirstOrDefault() is { } unknown)
            throw new ConnectorException($"'{unknown}' matches no table of the database",
                $"name a table as TABLE or SCHEMA.TABLE. The database has {NameList.Of(all)}");
        if (!all.Exists(new TableSelection(config).Includes))
            throw new ConnectorException("the database has no table to capture that its user can see",
                "check the database's name and the list of tables, and grant SELECT on the tables");
        var tables = await new CaptureProbe(connectors, config).TablesAsync(cancellation);
        var columns = tables.SelectMany(table => table.Row?.Fields ?? [], (table, it) => $"{table.FullName}.{it.Name}");
        if (TableSelection.Unmatched(request.Mask, columns, 3).FirstOrDefault() is { } mask)
            throw new ConnectorException($"the mask '{mask}' matches no column of the captured tables",
                "name a column as TABLE.COLUMN or SCHEMA.TABLE.COLUMN");

        // A pipeline whose target repeats MySQL's cascades has accepted them, but views would lack them.
        if (shared is not null && url.IsMySql && (await CheckAsync(config, request, false, cancellation))
            .FindAll(it => it is { Name: "foreign_key_cascade", Severity: Severity.Error }) is [_, ..] cascades)
            throw new ConnectorException(cascades);
        if (shared is not null)
            return new CapturePlan(shared.Name, url, Exists: true, tables, [], () => MarkAsync(shared.Name, true));
        var findings = await CheckAsync(config, request, tables.Exists(it => it.Key.Count == 0), cancellation);
        if (findings.FindAll(it => it.Severity != Severity.Hint) is [_, ..] errors)
            throw new ConnectorException(errors);
        return new CapturePlan(config.Name, url, Exists: false, tables, findings, async () =>
            PipelineException.ThrowIf(await connectors.PutAsync(config.Name, properties, TargetState.Started)));
    }

    /// <summary>
    /// Ends SQL's use of a capture. Unless a pipeline reads it, that deletes the connector, its slot, its publication
    /// and its topics.
    /// </summary>
    /// <param name="capture">The source connector.</param>
    /// <param name="pipelines">The pipelines that read it, including those that the caller may not see.</param>
    public async Task ReleaseAsync(string capture, IReadOnlyList<string> pipelines)
    {
        if (pipelines.Count > 0)
        {
            await MarkAsync(capture, false);
            return;
        }
        var source = await connectors.ConfigAsync(capture, CancellationToken.None);
        PipelineException.ThrowIf(await connectors.DeleteAsync(capture, dropSlot: true));
        await new PipelineControl(connectors).DeleteRemainsAsync(source);
    }

    /// <summary>
    /// A pipeline's sink carries out cascades and migrations itself, so its topics can lack changes or have old events
    /// under other keys. A capture of its own is checked for the first, and has none of the second.
    /// </summary>
    private async Task<bool> CanShareAsync(string capture, PipelineRequest request)
    {
        var lacksCascades = !request.IgnoreCascades && connectors.States.Any(
            report => report.Name == capture && report.Findings.Any(finding => finding.Name == "foreign_key_cascade"));
        return !lacksCascades && ((await connectors.OffsetsAsync(capture)).Value is not [{ Offset: { } offset }]
            || !SnapshotQueue.FromJson(offset["incremental_snapshot"] as JsonObject).HasMigrated);
    }

    private async Task MarkAsync(string capture, bool isUsed)
    {
        var change = new Dictionary<string, string?> { [CaptureProperties.UsedBySql.Name] = isUsed ? "true" : null };
        if (connectors.Properties(capture)?.ContainsKey(CaptureProperties.UsedBySql.Name) != isUsed)
            PipelineException.ThrowIf(await connectors.PatchAsync(capture, change, []));
    }

    private string FreePrefix(string name)
    {
        var taken = connectors.States.Select(connector => connector.Name).ToHashSet();
        var prefixes = connectors.Sources().Select(it => it.Properties.GetValueOrDefault("topic.prefix")).ToHashSet();
        var stem = string.Concat(name.ToLowerInvariant().Take(MaxPrefixLength)
            .Select(c => char.IsAsciiLetterOrDigit(c) ? c : '_')).TrimStart('_') is { Length: > 0 } own ? own : "sql";
        return Enumerable.Range(2, taken.Count * 2).Select(n => $"{stem}-{n}").Prepend(stem)
            .First(prefix => !taken.Contains(CaptureName(prefix)) && !prefixes.Contains(prefix));
    }

    /// <param name="lacksKey">Whether a table has no key, which the caller reports.</param>
    private async Task<List<Finding>> CheckAsync(
        ConnectorConfig source, PipelineRequest request, bool lacksKey, CancellationToken cancellation)
    {
        var all = await connectors.Plugins.Of(source.Given)
            .PreflightAsync(source, connectors.BootstrapServers, cancellation);

        // A view that is created after compaction lacks an unchanged large value, so that finding applies here.
        var found = all.Where(it => it.Name == "toast" || !CaptureSetup.Irrelevant.Contains(it.Name))
            .Where(it => !(lacksKey && it.Name == "replica_identity")).Select(Reworded).ToList();
        using var topics = new PipelineTopics(source, connectors.BootstrapServers);
        if (await topics.NamesAsync(cancellation) is [_, ..] names)
            found.Add(new Finding("topics_exist", "the tables would also have the records that these topics have "
                + $"already: {NameList.Of(names)}", "give the source another name, or delete the topics"));
        return found;

        Finding Reworded(Finding finding) => finding.Name switch
        {
            "foreign_key_cascade" when !request.IgnoreCascades => finding with
            {
                Severity = Severity.Error,
                Cure = "if those actions never run, add WITH (ignore_cascades = true). Otherwise views would keep "
                    + "those rows unchanged: remove the actions from the foreign keys, or leave the table out",
            },
            "slot_in_use" or "slot_of_another" or "slot_without_position" => finding with
            {
                Cure = "give the source another name. If what made the slot is gone, run "
                    + $"SELECT pg_drop_replication_slot('{source.Given["slot.name"]}'); in the database",
            },
            _ => finding,
        };
    }
}
