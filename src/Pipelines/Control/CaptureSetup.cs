using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using static Millrace.Pipelines.Control.PipelineProperties;

namespace Millrace.Pipelines.Control;

/// <summary>Finds or checks the source connector that a request needs. It does not look at the target.</summary>
internal sealed class CaptureSetup(
    IConnectors connectors, DatabaseUrl url, PipelineRequest request, CaptureReader reader)
{
    public const string CascadeFinding = "foreign_key_cascade";
    private const int MaxStemLength = 36;

    /// <summary>Findings of the connectors that do not apply to a pipeline, or that its own checks repeat.</summary>
    private static readonly string[] Irrelevant =
    [
        "topic_missing", "toast", "no_key", "no_table", "no_tables", "pattern_without_table", "pattern_without_column",
        "not_capturable", "stats_privilege", "position_unknown",
    ];

    /// <summary>The source connector that the request can share; null if there is none.</summary>
    /// <param name="needsCascades">Whether the reader must see the changes that MySQL's cascades make.</param>
    public async Task<NearbySource?> FindSharedAsync(bool needsCascades, CancellationToken cancellation)
    {
        foreach (var source in connectors.Sources())
        {
            if (await IsSameAsync(source.Name, cancellation)
                && await GivesTablesAsync(source.Name, needsCascades, cancellation))
                return source;
        }
        return null;
    }

    /// <summary>Whether a connector is the source that the request would create, apart from its name, password and
    /// compression.</summary>
    public async Task<bool> IsSameAsync(string connector, CancellationToken cancellation)
    {
        if (connectors.Properties(connector) is not { } shown
            || !shown.TryGetValue(CaptureProperties.TopicPrefix, out var prefix)
            || shown.ContainsKey(TableSelection.MaskProperty) != request.Mask.Count > 0)
            return false;
        var wanted = OfSource(prefix, url, request);
        wanted.Remove(SourcePasswordOf(url));
        wanted.Remove(KafkaProperties.CompressionType.Name);
        var list = url.IsMongo ? TableSelection.CollectionsProperty : TableSelection.TablesProperty;
        if (TableSelection.IsEarlierFormOf(request, shown.GetValueOrDefault(list, "")))
            wanted.Remove(list);

        // MongoDB's address is masked, and reading it needs more rights.
        return Has(shown, Secrets.Hide(wanted))
            && (!url.IsMongo || Has((await connectors.ConfigAsync(connector, cancellation)).Given, wanted));

        static bool Has(IReadOnlyDictionary<string, string> given, Dictionary<string, string> some) =>
            some.All(property => given.GetValueOrDefault(property.Key) == property.Value);
    }

    /// <summary>
    /// Validates the source connector's properties. The caller's rights and the request's limits come first, because
    /// validation compiles expressions, reads files and resolves hosts.
    /// </summary>
    public ConnectorConfig Admit(IReadOnlyDictionary<string, string> source)
    {
        PipelineException.ThrowIf(connectors.Authorize(source));
        request.CheckLimits();
        return connectors.Resolve(source).Config;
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
    /// <param name="lacksKey">Whether a table has no key, which the caller reports.</param>
    public async Task<List<Finding>> CheckAsync(ConnectorConfig source, bool lacksKey, CancellationToken cancellation)
    {
        var found = (await connectors.Plugins.Of(source.Given)
                .PreflightAsync(source, connectors.BootstrapServers, cancellation))
            .Where(it => reader.AlsoChecks.Contains(it.Name) || !Irrelevant.Contains(it.Name))
            .Where(it => !(lacksKey && it.Name == "replica_identity"))
            .Select(finding => Reworded(finding, source)).ToList();
        using var topics = new PipelineTopics(source, connectors.BootstrapServers);
        if (await topics.NamesAsync(cancellation) is [_, ..] names)
            found.Add(new Finding("topics_exist", $"{reader.Copy} would also get the records that these topics "
                + $"have already: {NameList.Of(names)}", $"{reader.RenameRemedy}, or delete the topics"));
        return found;
    }

    /// <summary>The check of a source connector that runs already: its first reader may not have minded cascades.
    /// </summary>
    public async Task<List<Finding>> CheckSharedAsync(ConnectorConfig source, CancellationToken cancellation) =>
        !url.IsMySql ? []
        : (await CheckAsync(source, lacksKey: false, cancellation)).FindAll(it => it.Name == CascadeFinding);

    /// <summary>Whether a new capture can have this topic.prefix, and the connector's name that follows from it.
    /// </summary>
    public bool IsFree(string prefix) => !connectors.States.Any(connector => connector.Name == CaptureName(prefix))
        && !connectors.Sources().Any(source => source.TopicPrefix == prefix);

    /// <summary>Derives a name from any text, and numbers it until it is free.</summary>
    /// <param name="fallback">The name for a text that has no letter or digit of ASCII.</param>
    public static string FreeName(string text, string fallback, Func<string, bool> isFree)
    {
        var plain = string.Concat(text.ToLowerInvariant().Take(MaxStemLength)
            .Select(c => char.IsAsciiLetterOrDigit(c) ? c : '_')).TrimStart('_');
        var stem = plain.Length > 0 ? plain : fallback;
        var name = stem;
        for (var number = 2; !isFree(name); number++)
            name = $"{stem}-{number}";
        return name;
    }

    /// <summary>
    /// Whether a new reader gets the tables from the start of a capture's topics. After a migration their old events
    /// have other columns than the tables, and cascades need every transaction in its order. A capture that does not
    /// publish migrations may have had any.
    /// </summary>
    private async Task<bool> GivesTablesAsync(string capture, bool needsCascades, CancellationToken cancellation)
    {
        if (!url.HasCatalog)
            return true;
        var lacksCascades = needsCascades && connectors.States.Any(
            report => report.Name == capture && report.Findings.Any(finding => finding.Name == CascadeFinding));
        return !lacksCascades && MigrationProperties.AreProvided(connectors.Properties(capture)!)
            && !(await PipelinePosition.QueueOfAsync(connectors, capture)).HasMigrated
            && !(url.IsPostgres && await MayLackValuesAsync(capture, cancellation));
    }

    /// <summary>Whether compaction may have left, of some row, only an update without its large values.</summary>
    private async Task<bool> MayLackValuesAsync(string capture, CancellationToken cancellation)
    {
        var config = await connectors.ConfigAsync(capture, cancellation);
        using var topics = new PipelineTopics(config, connectors.BootstrapServers);
        return await topics.MayBeCompactedAsync(cancellation)
            && (await connectors.Plugins.Of(config.Given)
                .PreflightAsync(config, connectors.BootstrapServers, cancellation)).Any(it => it.Name == "toast");
    }

    private Finding Reworded(Finding finding, ConnectorConfig config) => finding.Name switch
    {
        CascadeFinding when !request.IgnoreCascades => finding with
        {
            Severity = Severity.Error,
            Cure = reader.CascadeRemedy,
        },
        "slot_in_use" or "slot_of_another" or "slot_without_position" => finding with
        {
            Cure = $"{reader.RenameRemedy}. If what made the slot is gone, run "
                + $"SELECT pg_drop_replication_slot('{config.Given["slot.name"]}'); in the database",
        },
        _ => finding,
    };
}
