using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;

namespace Millrace.Pipelines.Control;

/// <param name="Name">As a pipeline's lists name it.</param>
/// <param name="FullName">As a pipeline's status and rules name it.</param>
/// <param name="Size">Null if the source does not report it.</param>
public sealed record CatalogTable(string Name, string FullName, TableChoice? Size);

public sealed record CatalogColumn(string Name, string Type, bool IsKey, bool TakesMask);

/// <summary>The tables and columns from which a user chooses what a pipeline copies. It changes nothing.</summary>
public sealed class SourceCatalog
{
    private readonly ConnectorPlugins _plugins;
    private readonly ConnectorConfig _capture;

    private SourceCatalog(ConnectorPlugins plugins, ConnectorConfig capture)
    {
        _plugins = plugins;
        _capture = capture;
    }

    public IReadOnlyList<CatalogTable> Tables { get; private set; } = [];

    /// <summary>Lists the source of a request, for a caller who may create its capture.</summary>
    public static Task<SourceCatalog> OfNewAsync(
        IConnectors connectors, PipelineRequest request, CancellationToken cancellation)
    {
        var url = DatabaseUrl.OfSource(connectors.Plugins, request.Source ?? "", request.SourcePassword);
        var setup = new CaptureSetup(connectors, url, request, target: null);
        var prefix = request.Name ?? CaptureSetup.FreeName(url.Database, fallback: "copy", setup.IsFree);
        return ListAsync(connectors, setup.Admit(setup.PropertiesOf(prefix, topics: null)), cancellation);
    }

    /// <summary>Lists a pipeline's source with its stored login, also the tables that it leaves out.</summary>
    public static async Task<SourceCatalog> OfAsync(
        IConnectors connectors, string pipeline, CancellationToken cancellation)
    {
        var capture = new StoredPipeline(connectors, pipeline).Status.Capture;
        return await ListAsync(connectors, await connectors.ConfigAsync(capture, cancellation), cancellation);
    }

    /// <summary>Empty for a collection. Describing thousands of tables at once would take seconds.</summary>
    public async Task<List<CatalogColumn>> ColumnsAsync(CatalogTable table, CancellationToken cancellation) =>
    [
        .. from found in await new SourceSurvey(_plugins, Selecting([table.Name])).TablesAsync(cancellation)
           where found.Names.FullName == table.FullName
           from column in found.Columns
           let type = column.Definition?.Type ?? $"{column.Type.Kind}".ToLowerInvariant()
           select new CatalogColumn(column.Name, type, column.IsKey, column is { HoldsMask: true, IsKey: false }),
    ];

    private static async Task<SourceCatalog> ListAsync(
        IConnectors connectors, ConnectorConfig capture, CancellationToken cancellation)
    {
        await new CaptureChecks(connectors, capture).ConnectAsync(remedy: null, cancellation);
        var catalog = new SourceCatalog(connectors.Plugins, capture);
        var all = catalog.Selecting(tables: []);
        var survey = new SourceSurvey(connectors.Plugins, all);
        var sizes = (await connectors.Plugins.Of(all.Given).TablesAsync(all, cancellation)).ToLookup(it => it.Name);
        var tables = from table in await survey.NamesAsync(cancellation)
                     let name = survey.ListedNameOf(table)
                     select new CatalogTable(name, table.FullName, sizes[name].FirstOrDefault());
        catalog.Tables = [.. tables.OrderBy(table => table.Name, StringComparer.Ordinal)];
        return catalog;
    }

    /// <param name="tables">Empty for all.</param>
    private ConnectorConfig Selecting(IReadOnlyList<string> tables) => _plugins.Validate(_capture.Given.With(
        SourceProperties.OfSelection(_plugins.SourceOf(_capture), new PipelineRequest { Tables = tables })));
}
