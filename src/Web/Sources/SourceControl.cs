using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Captures;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Released;
using Millrace.Pipelines.Repairs;
using Millrace.Pipelines.Status;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Web.Sources;

/// <summary>Carries out one user's statements about one source as a pipeline's commands.</summary>
/// <param name="permitted">The connectors as the user may see and change them.</param>
/// <param name="all">The server's connectors.</param>
internal sealed class SourceControl(IConnectors permitted, IConnectors all, string name)
{
    private const string FilterWarning = "a row filter does not apply to the table's topic, so sinks, SUBSCRIBE and "
        + "views that also read streams or another source get all rows of the table";

    /// <inheritdoc cref="Streams.Sessions.ISqlConnectors.PlanCaptureAsync"/>
    public async Task<PlannedCapture> PlanAsync(CreateSource statement, CancellationToken cancellation)
    {
        var request = SourceOptions.Of(statement);
        var plan = await new CaptureControl(permitted).PlanAsync(name, request, cancellation);
        if (!plan.Exists && all.Properties(plan.Connector) is not null)
            throw new SqlException(SqlState.DuplicateTable, $"connector {plan.Connector} already exists");
        var warnings = plan.Warnings.Select(it => TextOf(PipelineFinding.Of(it))).ToList();
        if (request.Where.Count > 0 && plan.Definition.Topics is null)
            warnings.Add(FilterWarning);
        var capture =
            new SourceCapture(plan.Connector, []) { Facts = plan.Facts, Definition = plan.Definition.Encode() };
        return new PlannedCapture(capture, $"{plan.Database}", plan.Exists)
        {
            Tables = [.. plan.Tables.Select(it => new TableDescriptions(plan.Facts).Of(it, stored: null, missed: []))],
            Warnings = warnings,
            Start = id => SqlCaptures.TranslatedAsync(() => plan.Start(id), name),
        };
    }

    /// <inheritdoc cref="Streams.Sessions.ISqlConnectors.AlterCaptureAsync"/>
    public async Task<IReadOnlyList<string>> AlterAsync(
        AlterSource statement, Catalog catalog, Func<string?, Task>? store, CancellationToken cancellation)
    {
        var request = SourceOptions.Of(statement);
        if (statement.Verb == SourceVerb.Set)
            return await CaptureStore.RetryAsync(() => ChangeAsync(StoredIn(catalog), request, store, cancellation));
        var stored = StoredIn(catalog);
        var capture = stored.Status.Capture;
        if (statement.Verb == SourceVerb.Resync)
        {
            await ReleasedPipelines.AddJournalAsync(permitted, capture, cancellation);
            await new PipelineControl(permitted).ResyncAsync(stored, request.Tables, request.OverwriteTarget == true);
        }
        else
        {
            await PipelineRepairs.RestartFailedCaptureAsync(permitted, capture);
        }
        await (store?.Invoke(null) ?? Task.CompletedTask);
        return [.. permitted.States.Where(it => it.Name == capture).SelectMany(it => it.Findings)
            .Where(it => UnfollowedTables.TableOf(it) is not null).Select(it => TextOf(PipelineFinding.Of(it)))];
    }

    /// <summary>The plan of ALTER SOURCE ... SET, and the tables that the source would have.</summary>
    public async Task<(PipelinePlan Plan, List<CapturedTable> Tables)> PreviewAsync(
        AlterSource statement, Catalog catalog, CancellationToken cancellation)
    {
        var stored = StoredIn(catalog);
        var change = new PipelineChange(permitted, stored, SourceOptions.Of(statement), cancellation) { Surveyed = [] };
        var plan = await change.RunForSqlAsync(store: null);
        var facts = catalog.Entries[name].Capture?.Facts ?? throw new ConnectorException(
            $"source {name} has not read its database since the upgrade", "try again when it runs");
        return (plan, change.Surveyed.ConvertAll(it => new TableDescriptions(facts).Of(it, stored: null, missed: [])));
    }

    private async Task<List<string>> ChangeAsync(
        StoredPipeline stored, PipelineRequest request, Func<string?, Task>? store, CancellationToken cancellation)
    {
        if (request is { Source: null } and ({ SourcePassword: not null } or { OverwriteTarget: true }))
            throw new ConnectorException("password and overwrite_target have no effect without url", "give it too");
        var plan = await new PipelineChange(permitted, stored, request, cancellation).RunForSqlAsync(store);
        plan.RequireNoError();
        List<string> lines = [.. plan.Changes, .. plan.Findings.Select(TextOf)];
        if (plan.Tables.Count > 0)
            lines.Add($"tables to copy: {NameList.Of(plan.Tables)}");
        if (plan.RemovedTables.Count > 0)
            lines.Add($"tables that are no longer followed: {NameList.Of(plan.RemovedTables)}");
        if (stored.Definition.Topics is null && request.Where.Any(filter => !filter.EndsWith(':')))
            lines.Add(FilterWarning);
        return lines;
    }

    /// <summary>Readers that the user may not see share the capture all the same.</summary>
    public StoredPipeline StoredIn(Catalog catalog)
    {
        var source = FedSource.In(catalog, catalog.Entries[name]) ?? throw new InvalidOperationException();
        var connector = source.Capture.Connector;
        var problem = all.States.FirstOrDefault(it => it.Name == connector)?.Trace ?? source.Capture.Problem;
        return new StoredPipeline(all, source.Pipeline, source.Capture.Declared, problem)
        {
            SqlSiblings = [.. catalog.Entries.Values.Where(it => it.Capture?.Connector == connector && it.Name != name)
                .Select(it => SqlSource.ReaderPrefix + it.Id)],
        };
    }

    private string TextOf(PipelineFinding finding) =>
        SourceOptions.Reword($"{finding.Problem}. Fix: " + finding.Remedy, name);
}
