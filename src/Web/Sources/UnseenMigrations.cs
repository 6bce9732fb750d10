using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Repairs;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Sources;

namespace Millrace.Web.Sources;

/// <summary>
/// Some captures learn of a migration only with its table's next change. For a statement that cannot wait for that,
/// this has the pipeline copy the tables whose columns differ. Thread-safe.
/// </summary>
internal sealed class UnseenMigrations(IConnectors connectors)
{
    /// <summary>The definitions at the last request, so that a table which cannot follow is copied only once.</summary>
    private volatile string? _requestedFor;

    public async Task RequestCopiesAsync(FedSource source, ConnectorConfig capture, CancellationToken cancellation)
    {
        if (source.Capture.Facts is not { } facts)
            return;
        var own = capture.For(source.Pipeline.Reader, connectors.Plugins);
        var tables = (await new SourceSurvey(connectors.Plugins, own).TablesAsync(cancellation))
            .Select(it => new TableDescriptions(facts).Of(it.Published, stored: null, missed: []))
            .ToDictionary(table => table.FullName);
        var catalog = source.Catalog;
        var outdated = catalog.TablesOf(source.Entry.Name).Where(IsOutdated).ToList();
        var definitions = string.Concat(outdated.Select(
            it => $"{it.CapturedTable} {it.ChangedIn} {tables.GetValueOrDefault(it.CapturedTable!)?.Row}"));
        if (outdated.Count > 0 && definitions != _requestedFor)
            await PipelineRepairs.RequestOfCaptureAsync(connectors, capture.Name, source.Pipeline.Reader,
                outdated.ConvertAll(it => it.CapturedTable!), overwritesTarget: false);
        _requestedFor = definitions;

        bool IsOutdated(CatalogEntry entry) => tables.TryGetValue(entry.CapturedTable!, out var table)
            ? TableDifference.Apply(entry, catalog.RelationOf(entry), table, catalog.Generation + 1) != entry
            : entry.Divergence is null;
    }
}
