using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Cutover;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Rules.Plans;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Explaining;

/// <summary>
/// Says what a script would cost a pipeline or a source in SQL. The definitions come from the journal, so no table is
/// read or locked, and no part of the script reaches a database.
/// </summary>
/// <param name="sqlSources">All of the server's, also those whose captures the caller may not see.</param>
internal sealed class ExplainControl(IConnectors connectors, IReadOnlyList<SqlTables> sqlSources)
{
    public static Cost OfTopics(Migration migration) => CostOf(CheapestStep.ForTopic(migration));

    private static Cost OfTopics(Migration migration, ConnectorConfig capture, bool leavesRows) =>
        JournalProperties.EventsOf(capture.Given) is not { } format ? OfTopics(migration)
            : CostOf(CheapestStep.ForRowTopic(migration, hasPlainRows: format is "json" or "cloudevents", leavesRows));

    private static Cost CostOf(ChosenStep ofTopic) => ofTopic switch
    {
        { Step: TargetStep.Copy, Reason: { } reason } => Cost.Copy(reason),
        { Step: TargetStep.Fill } => Cost.Fill with
        {
            Reason = "publishes all rows again from the topic, and reads the table only if the topic lacks a value",
        },
        _ => Cost.Nothing with { Reason = "no row is published again" },
    };

    /// <exception cref="ConnectorException">The script is too long, or the source has no migrations.</exception>
    /// <exception cref="PipelineException">The pipeline does not exist, or its capture has not begun.</exception>
    public async Task<Explanation> ExplainAsync(string name, string script, CancellationToken cancellation)
    {
        if (script.Length > Explanation.MaxScriptLength)
            throw new ConnectorException($"the SQL has more than {Explanation.MaxScriptLength} characters", "split it");
        var stored = Find(name);
        var capture = await connectors.ConfigAsync(stored.Status.Capture, cancellation);
        var scheme = connectors.Plugins.SourceOf(stored.Status.Source);
        var source = scheme as IScriptSource ?? throw new ConnectorException(
            $"the migrations of {scheme.Name}:// cannot be explained", "try them on a test database");
        if (!JournalProperties.HasJournal(capture.Given))
            throw NotBegun(name);
        var own = capture.For(stored.Name, connectors.Plugins);
        using var journal = connectors.JournalOf(own);
        var end = await journal.EndAsync(cancellation) ?? throw NotBegun(name);
        var state = await journal.StateAtAsync(end, cancellation) ?? throw NotBegun(name);
        var costs = new List<StatementCost>();
        var isCheap = true;
        if (!stored.IsOfSql)
        {
            var sink = await connectors.ConfigAsync(name, cancellation);
            using var pipeline = new OpenPipeline(connectors, sink, own, stored);
            if (!stored.Status.IsStream)
            {
                var ofTarget = await ForecastOfAsync(pipeline, stored, cancellation);
                await AddAsync("target", own, stored.Status.Tables, ofTarget);
            }
        }
        foreach (var sql in sqlSources.Where(it => it.Source.Capture == stored.Status.Capture))
        {
            var lists = capture.For(sql.Source.Reader, connectors.Plugins);
            var ofSql = WithRules(sql.Forecast, new TablePlans(sql.Source.AsSink(), scheme));
            await AddAsync(SqlSource.ReaderPrefix + sql.Name, lists, sql.Tables, ofSql);
        }
        var writer = stored.Status.HasOwnTopics ? stored.Name : capture.Name;
        var topics = await connectors.TopicsConfigAsync(capture.Name, writer, cancellation);
        if (topics[JournalProperties.WritesTopics] && stored.Definition.Topics != TopicOptions.None)
        {
            var rules = new TablePlans(stored.Status.HasOwnTopics ? stored.Sink : topics.Given, scheme);
            var leavesRows = OwnTopics.Of(stored.Name, stored.Sink, capture.Given)?.LeavesRows(topics.Compatibility);
            var ofTopics = WithRules((_, it) => OfTopics(it, topics, leavesRows == true), rules);
            await AddAsync("topics", topics, stored.Status.Tables, ofTopics);
        }
        return new Explanation(isCheap, [.. costs.OrderBy(cost => cost.Line)], [.. NotesOf(stored)]);

        async Task AddAsync(string reader, ConnectorConfig config, IEnumerable<PipelineTable> known, Forecast forecast)
        {
            var tables = known.ToLookup(table => table.Name);
            var selection = new TableSelection(config);
            var request = new ScriptRequest(script, config, it => tables.Contains(it) || selection.Includes(it))
            {
                Cancellation = cancellation,
            };
            foreach (var change in await source.PlanAsync(request, state, cancellation))
            {
                cancellation.ThrowIfCancellationRequested();
                var cost = change.CostIn(forecast);
                if (cost.IsCheap && tables[change.Table ?? ""].Any(table => table.State != PipelineStatus.Following))
                    cost = Cost.Unknown("the pipeline does not follow the table at present");
                isCheap &= cost.IsCheap;
                costs.Add(new StatementCost(change.Line, change.Table, reader, cost.Step, cost.Reason)
                {
                    ReasonCode = cost.ReasonCode,
                });
            }
        }
    }

    /// <summary>A pipeline precedes a source in SQL of the same name.</summary>
    private StoredPipeline Find(string name)
    {
        var isPipeline = connectors.Properties(name)?.ContainsKey(PipelineSettings.CaptureProperty) == true;
        var sql = sqlSources.FirstOrDefault(
            it => it.Name == name && connectors.Properties(it.Source.Capture) is not null);
        return isPipeline || sql is null ? new StoredPipeline(connectors, name)
            : new StoredPipeline(connectors, sql.Source, sql.Tables.Select(table => table.Name), problem: null);
    }

    private static Forecast WithRules(Forecast forecast, TablePlans plan) => (change, migration) =>
    {
        if (plan.Of((migration.Before ?? migration.Table).FullName).Mode is not null)
            return Cost.Unknown("the table has a --mode or --source-name, which is not analyzed");
        if (plan.HidesIn(migration))
            return Cost.Unknown("the table has pseudonyms or excluded columns, which are not analyzed");
        var cost = forecast(change, migration);
        if (migration.After is not null && plan.Tables.Concerns(migration) && (cost.IsCheap || cost.IsCopy))
            return Cost.Unknown("the table is copied, or the pipeline stops if --where or --rename no longer fits");
        return cost.IsCheap && plan.CopyReasonAfter(migration) is { } reason ? Cost.Copy(reason) : cost;
    };

    private static async Task<Forecast> ForecastOfAsync(
        OpenPipeline pipeline, StoredPipeline stored, CancellationToken cancellation)
    {
        var context = pipeline.Context;
        if (!pipeline.Sink.IsKeyed(context.Config))
            return (_, _) => Cost.Unknown("the target keeps a list of changes, which is not analyzed");
        await context.Kept.ReadAsync(cancellation);
        var plan = new TablePlans(context.Config.Given, stored.Pair.Source, stored.Pair.Target.Limits);
        var abilities = FollowedAlterations.OfStore(stored.Pair.Target.Limits.Alters, context.Deletions);
        if (pipeline.Sink is IRestrictedStore store)
            abilities &= ~store.RuledOutBy(context.Config);
        Forecast forecast = new StoreForecast(context, abilities).Of;
        if (pipeline.Sink is IForecastTarget target)
            forecast = await target.ForecastAsync(context, cancellation);
        forecast = WithRules(forecast, plan);
        return (change, migration) =>
        {
            var cost = forecast(change, migration);
            if (!cost.IsCheap && !cost.IsCopy)
                return cost;
            return context.Deletions.SkipsDeletes && migration.Changes != Alterations.None
                ? Cost.Unknown("the target is an archive, whose kept rows can cause a copy or a stop")
                : cost;
        };
    }

    private IEnumerable<string> NotesOf(StoredPipeline stored)
    {
        yield return "a table may still be copied if the capture lags, the target refuses the change, or you have "
            + "altered or share the target's table";
        if (stored.Status.State != PipelineStatus.Following)
            yield return $"the pipeline's state is {stored.Status.State}, so its definitions may be out of date";
        foreach (var sibling in stored.Siblings)
            yield return $"pipeline {sibling} shares the capture. Explain the file for that pipeline too";
        if (sqlSources.Any(it => it.Source.Capture == stored.Status.Capture))
            yield return "views in SQL are not analyzed. They may be computed again, or fail after a drop";
        else if (stored.Capture.ContainsKey(CaptureProperties.UsedBySql.Name))
            yield return "cannot tell the cost for the source in SQL that shares the capture";
    }

    private static PipelineException NotBegun(string name) => new(RefusalKind.Conflict,
        $"the capture of {name} has not stored its tables' definitions yet", "try again once it follows");
}
