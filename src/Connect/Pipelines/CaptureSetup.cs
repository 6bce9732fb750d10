using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using static Millrace.Connect.Pipelines.PipelineProperties;

namespace Millrace.Connect.Pipelines;

/// <summary>Finds or checks the source connector that a request needs. It does not look at the target.</summary>
internal sealed class CaptureSetup(IConnectors connectors, DatabaseUrl url, PipelineRequest request)
{
    /// <summary>Findings of the connectors that do not apply to a pipeline, or that its own checks repeat.</summary>
    public static readonly string[] Irrelevant =
    [
        "topic_missing", "toast", "no_key", "no_table", "no_tables", "pattern_without_table", "pattern_without_column",
        "not_capturable", "stats_privilege", "position_unknown",
    ];

    /// <summary>The source connector that the request can share; null if there is none.</summary>
    public Task<NearbySource?> FindSameAsync(CancellationToken cancellation) =>
        FindSameAsync(_ => Task.FromResult(true), cancellation);

    /// <param name="isUsable">Given a connector's name, whether its topics are of use to the request.</param>
    public async Task<NearbySource?> FindSameAsync(Func<string, Task<bool>> isUsable, CancellationToken cancellation)
    {
        foreach (var source in connectors.Sources())
        {
            if (await IsSameAsync(source.Name, cancellation) && await isUsable(source.Name))
                return source;
        }
        return null;
    }

    /// <summary>Whether a connector is the source that the request would create, apart from its name, password and
    /// compression.</summary>
    public async Task<bool> IsSameAsync(string connector, CancellationToken cancellation)
    {
        if (connectors.Properties(connector) is not { } shown || !shown.TryGetValue("topic.prefix", out var prefix)
            || shown.ContainsKey(TableSelection.MaskProperty) != request.Mask.Count > 0)
            return false;
        var wanted = OfSource(prefix, url, request);
        wanted.Remove(SourcePasswordOf(url));
        wanted.Remove(KafkaProperties.CompressionType.Name);

        // MongoDB's address is masked, and reading it needs more rights.
        return Has(shown, Secrets.Hide(wanted))
            && (!url.IsMongo || Has((await connectors.ConfigAsync(connector, cancellation)).Given, wanted));

        static bool Has(IReadOnlyDictionary<string, string> given, Dictionary<string, string> some) =>
            some.All(property => given.GetValueOrDefault(property.Key) == property.Value);
    }

    /// <summary>Reads the source's tables.</summary>
    public async Task<SourceFindings> SurveyAsync(ConnectorConfig source, CancellationToken cancellation)
    {
        var selection = new TableSelection(source);
        var listed = url.HasCatalog ? null
            : await connectors.Plugins.Of(source.Given).TablesAsync(source, cancellation);
        if (url.IsMongo)
            return new SourceFindings(request, selection, [.. listed!
                .Select(it => new SurveyedTable(it.Name, it.Rows ?? 0, HasKey: true))
                .Where(collection => collection.Schema == url.Database)]);
        var session = SessionOf(connectors.Plugins, source);
        return new SourceFindings(request, selection, await RelationalCopierOf(connectors.Plugins, session)
            .SurveyAsync(session, selection, listed, cancellation));
    }

    /// <summary>The checks of a source connector that does not exist yet.</summary>
    public async Task<List<Finding>> CheckAsync(
        ConnectorConfig source, List<SurveyedTable> tables, CancellationToken cancellation)
    {
        var lacksKey = tables.Exists(table => !table.HasKey);
        var found = (await connectors.Plugins.Of(source.Given)
                .PreflightAsync(source, connectors.BootstrapServers, cancellation))
            .Where(it => !Irrelevant.Contains(it.Name) && !(lacksKey && it.Name == "replica_identity"))
            .Select(finding => Reworded(finding, source)).ToList();
        using var topics = new PipelineTopics(source, connectors.BootstrapServers);
        if (await topics.NamesAsync(cancellation) is [_, ..] names)
            found.Add(new Finding("topics_exist", "the target would also get the records that these topics "
                + $"have already: {NameList.Of(names)}", "give another --name, or delete the topics"));
        return found;
    }

    /// <summary>The check of a source connector that runs already: its first reader may not have minded cascades.
    /// </summary>
    public async Task<List<Finding>> CheckSharedAsync(ConnectorConfig source, CancellationToken cancellation) =>
        !url.IsMySql ? []
        : (await CheckAsync(source, [], cancellation)).FindAll(finding => finding.Name == "foreign_key_cascade");

    private Finding Reworded(Finding finding, ConnectorConfig config) => finding.Name switch
    {
        "foreign_key_cascade" when !request.IgnoreCascades => finding with
        {
            Severity = Severity.Error,
            Cure = "if those actions never run, give --ignore-cascades. Otherwise the target would keep those rows "
                + "unchanged: let the pipeline create these tables and their parents in PostgreSQL, MySQL or MariaDB, "
                + "remove the actions from the foreign keys, or leave the table out with --exclude",
        },
        "slot_in_use" or "slot_of_another" or "slot_without_position" => finding with
        {
            Cure = "give another --name. If the pipeline that made the slot is gone, run "
                + $"SELECT pg_drop_replication_slot('{config.Given["slot.name"]}');",
        },
        _ => finding,
    };
}
