using Millrace.Base.Config;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Captures;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Released;
using Millrace.Pipelines.Rules;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Control;

/// <summary>A capture for SQL that has passed its checks.</summary>
/// <param name="Start">Creates the connector or joins it, for the source with this <see cref="SqlSource.Id"/>.</param>
internal sealed record CapturePlan(string Connector, DatabaseUrl Database, bool Exists, Func<string, Task> Start)
{
    public required PipelineDefinition Definition { get; init; }

    public required IReadOnlyList<DescribedTable> Tables { get; init; }

    public required DatabaseFacts Facts { get; init; }

    public required IReadOnlyList<Finding> Warnings { get; init; }
}

/// <summary>
/// Creates and deletes the captures of SQL's sources, with the rights that the given connectors have. They are those of
/// pipelines, so whichever comes second shares the first one's. Errors are those of <see cref="PipelineControl"/>.
/// </summary>
internal sealed class CaptureControl(IConnectors connectors)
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

    /// <summary>The sinks that are no pipelines, and that read a table's topic of a capture or a stream.</summary>
    public static IEnumerable<string> PlainSinksOf(IConnectors connectors, string writer)
    {
        var topics = connectors.States
            .Where(it => it.Name == writer || TopicOptions.IsServedBy(writer, connectors.Properties(it.Name)))
            .SelectMany(it => it.ActiveTopics).ToHashSet();
        return PlainSinksOf(connectors, topics);
    }

    /// <summary>The plain sinks that have read any of these topics.</summary>
    public static IEnumerable<string> PlainSinksOf(IConnectors connectors, HashSet<string> topics) =>
        connectors.States.Where(it => it.Type == ConnectorType.Sink && topics.Overlaps(it.ActiveTopics)
            && connectors.Properties(it.Name)?.ContainsKey(PipelineSettings.CaptureProperty) != true)
            .Select(it => it.Name);

    /// <summary>
    /// A survey's findings as they apply to SQL. A table that cannot be captured is only left out, because a view that
    /// names it fails. The capture's own checks warn of engines.
    /// </summary>
    public static IEnumerable<Finding> ForSql(IEnumerable<Finding> surveyed) =>
        from finding in surveyed
        where finding.Name != TableCaveats.Engines
        select finding.Name == SourceSurvey.NotSupported ? finding with { Severity = Severity.Hint } : finding;

    /// <exception cref="ConnectorException">A row filter does not fit its table.</exception>
    public static void CheckFilters(SourceScheme scheme, PipelineDefinition definition, List<SurveyedTable> tables)
    {
        var rules = new TableRules(scheme, TargetProperties.OfDefinition(definition));
        tables.ForEach(table => rules.ConditionOf(table.Published));
    }

    /// <param name="name">The source's name, from which that of a new capture is derived.</param>
    /// <param name="request">Its target is not used.</param>
    /// <param name="cancellation">Cancels the checks.</param>
    public async Task<CapturePlan> PlanAsync(string name, PipelineRequest request, CancellationToken cancellation)
    {
        var url = DatabaseUrl.OfSource(connectors.Plugins, request.Source ?? "", request.SourcePassword);
        var scheme = (SourceScheme)url.Scheme;
        request = WithDefaults(request);
        var setup = new CaptureSetup(connectors, url, request, target: null);
        var choice = await setup.ChooseAsync(mayWiden: true, cancellation);
        var shared = choice.Shared;
        var prefix = shared?.TopicPrefix ?? CaptureSetup.FreeName(name, fallback: "sql", setup.IsFree);
        var ofSql = PropertiesForSql(scheme, hasTopics: choice.Topics is null);
        var properties = setup.PropertiesOf(prefix, choice.Topics).With(ofSql.Given());

        // The tables are read with the given login, so sharing a capture needs one that works.
        var config = setup.Admit(properties);
        await new CaptureChecks(connectors, config).ConnectAsync(remedy: null, cancellation);
        properties = properties.With(
            [new(JournalProperties.TopicSuffixes.Name, await SuffixesAsync(config, choice, cancellation))]);
        config = setup.Admit(properties);
        var checks = new CaptureChecks(connectors, config)
        {
            Reader = CaptureReader.Sql,
            IgnoresCascades = request.IgnoreCascades == true,
        };
        var survey = new SourceSurvey(connectors.Plugins, config) { TakesKeyless = scheme.HasDefinitions };
        var tables = await survey.TablesAsync(cancellation);
        var names = await survey.CheckNamesAsync(request, tables, cancellation);
        List<Finding> found = [.. ForSql(names.Concat(tables.SelectMany(survey.Check))), .. url.Warnings];
        found.AddRange(await new LeakSurvey(survey, new(request)) { Refuses = setup.Defaults.RefusesLeaks }
            .CheckAsync(tables, request.Accept, cancellation));
        RequireNoError(found);

        // A pipeline whose target repeats the source's cascades has accepted them, but views would lack them.
        found.AddRange(await checks.OfAsync(choice, cancellation));
        if (request.EventTrigger == true && await scheme.CheckEventTriggerAsync(config, cancellation) is { } trigger)
            found.Add(trigger);
        RequireNoError(found);
        if (connectors.Plugins.Context.Compatibility.OfObject(request.Compatibility).KeepsAdviceForDryRun)
            found.RemoveAll(finding => PipelineFinding.Of(finding).IsOnlyAdvice());
        var identity = await new DatabaseIdentities(connectors, cancellation).OfAsync(config);
        var definition = new PipelineDefinition(KnownDatabase.Of(url) with { Identity = identity }, new(Address: ""))
        {
            Rules = new RuleOptions(request).Apply([], tables.Select(table => table.Names)),
            Topics = choice.Topics,
            DocumentRows = MakesRows(scheme, choice, setup.Defaults) ? true : null,
        }.With(request);
        CheckFilters(scheme, definition, tables);
        return new CapturePlan(config.Name, url, Exists: shared is not null, StartAsync)
        {
            Definition = definition,
            Tables = await survey.DescribeForSqlAsync(tables, definition, cancellation),
            Facts = await scheme.FactsAsync(config, cancellation),
            Warnings = [.. found, .. GeneratedColumnsOf(tables)],
        };

        Task StartAsync(string id)
        {
            var (facts, own) = (new CaptureFacts(Guid.NewGuid()), new ReaderRecord(definition, Target: null));
            var reader = SqlSource.ReaderPrefix + id;
            if (choice.MayWiden)
                return setup.JoinAsync(config.Name, reader, own, facts.Editing(config.Name, ofSql));
            return shared is not null ? JoinAsync(config.Name, setup, ofSql)
                : new CaptureStore(connectors, config.Name, scheme).ChangeAsync(
                    record => setup.Defaults.SharesOneCapture ? record.With(reader, own) : record,
                    facts.Creating(config.Name, properties, TargetState.Started));
        }
    }

    /// <summary>
    /// Ends SQL's use of a capture. Unless a sink reads it, that deletes the connector, its slot, its publication and
    /// its topics.
    /// </summary>
    /// <param name="capture">The source connector.</param>
    /// <param name="isRead">Whether a sink reads it, even one that the caller may not see.</param>
    /// <param name="version">That of the capture's record, from before the sinks were looked for.</param>
    public async Task ReleaseAsync(string capture, bool isRead, long? version)
    {
        if (isRead)
        {
            await PatchAsync(capture, new() { [CaptureProperties.UsedBySql.Name] = null }, version);
            await new PipelineRemoval(connectors).NarrowAsync(capture);
            return;
        }
        var source = await connectors.ConfigAsync(capture, CancellationToken.None);
        await new PipelineRemoval(connectors).DeleteCaptureAsync(source, pipeline: null, version);
    }

    private PipelineRequest WithDefaults(PipelineRequest request)
    {
        var server = connectors.Plugins.Context.Compatibility;
        request = request with { Compatibility = server.NameToStore(request.Compatibility) };
        return server.OfObject(request.Compatibility).WritesTopicsOnRequest && TopicOptions.AreRequestedBy(request)
            ? request with { Events = TopicOptions.EventsFor(request, isOfSql: true) } : request;
    }

    /// <summary>A table must equal its topic, which has Debezium's events.</summary>
    private static bool MakesRows(SourceScheme scheme, CaptureChoice choice, Compatibility defaults) =>
        scheme.HasDocuments && defaults.MakesRowsOfDocuments && choice.Topics is not null;

    private static void RequireNoError(List<Finding> found)
    {
        if (found.FindAll(finding => finding.Severity != Severity.Hint) is [_, ..] errors)
            throw new ConnectorException(errors);
    }

    private static IEnumerable<Finding> GeneratedColumnsOf(List<SurveyedTable> tables)
    {
        var generated =
            from table in tables
            from column in table.Columns
            where column is { IsGenerated: true, IsInEvents: false }
            select (table.Listed, column.Name);
        return ColumnCaveats.OfGenerated(generated).Select(it => it with { Cure = "compute them in a view" });
    }

    /// <summary>A view over the topics cannot repeat what a migration does to old rows, so it needs them again.
    /// </summary>
    private static Dictionary<string, string?> PropertiesForSql(SourceScheme scheme, bool hasTopics)
    {
        var properties = new Dictionary<string, string?>
        {
            [CaptureProperties.UsedBySql.Name] = "true",
            [Finding.AcceptedProperty] = null, // The new reader has accepted nothing yet.
        };
        if (scheme.HasDefinitions)
            properties[MigrationProperties.Provide.Name] = "true";
        if (scheme.HasDefinitions && hasTopics)
            properties[MigrationProperties.Backfill.Name] = "always";
        return properties;
    }

    /// <summary>A new capture's topics have their plain names, unless two tables would then share one. Without topics,
    /// that also holds for the tables that later readers add.</summary>
    private async Task<string> SuffixesAsync(
        ConnectorConfig capture, CaptureChoice choice, CancellationToken cancellation)
    {
        if (choice.Shared is { } shared)
            return shared.Properties.GetValueOrDefault(JournalProperties.TopicSuffixes.Name, "");
        var tables = await new SourceSurvey(connectors.Plugins, capture).NamesAsync(cancellation);
        var areDistinct = tables.DistinctBy(table => table.Topic.Replace('.', '_')).Count() == tables.Count;
        return areDistinct && choice.Topics is null ? ""
            : TopicSuffixes.For(tables.Select(table => (table.Schema, table.Name)));
    }

    /// <summary>Marks a capture as used by SQL, unless it has got other tables since the checks.</summary>
    private async Task JoinAsync(string capture, CaptureSetup setup, Dictionary<string, string?> ofSql)
    {
        await ReleasedPipelines.AddJournalAsync(connectors, capture, CancellationToken.None);
        await CaptureStore.RetryAsync(() =>
        {
            var rows = connectors.RowsOf(capture);
            if (rows is not null && !setup.HasSelection(rows.Capture))
                throw new PipelineException(RefusalKind.Conflict,
                    $"another request has just changed the tables or masks of connector {capture}", "try again");
            return PatchAsync(capture, ofSql, rows?.Version);
        });
    }

    private async Task PatchAsync(string capture, Dictionary<string, string?> change, long? version)
    {
        var present = connectors.Properties(capture);
        if (change.Any(property => present?.GetValueOrDefault(property.Key) != property.Value))
            PipelineException.ThrowIf(await connectors.PatchAsync(capture, change, [], version));
    }
}
