using Millrace.Connect;
using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Rules;
using Millrace.Pipelines.Rules.Casts.Syntax;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Control;

/// <summary>Checks the cast rules of a sink that is not stored yet against the source's columns and values.</summary>
/// <param name="stored">The rules that the pipeline has so far.</param>
internal sealed class CastPlan(
    IConnectors connectors, TargetProperties pair, ConnectorConfig sink, IReadOnlyList<string> stored)
{
    private readonly CastRules _before = new(stored), _after = PipelineDefinition.CastsOf(sink.Given);

    public bool Changes(SurveyedTable table) =>
        table.Published.Creation is { } creation ? _after.Differ(_before, creation.Table)
            : !OfFields(_after, table).SequenceEqual(OfFields(_before, table));

    public async Task<List<Finding>> CheckAsync(
        ConnectorConfig capture, List<SurveyedTable> tables, List<SurveyedTable> copied, CancellationToken cancellation)
    {
        if (!RuleNeeds.Casts.Fits(pair) || pair.Source.HasDocuments)
            return [];
        if (((SinkPlugin)connectors.Plugins.Of(sink.Given)).Sink is not ICastTarget target)
            return [.. _after.WithoutEffect(SurveyedTable.DefinitionsOf(tables))];
        if (pair.Target.Limits.DerivesColumnsOf(pair.Source))
            return [.. _after.WithoutEffect(SurveyedTable.DefinitionsOf(tables))];
        if (_after.Texts.Count == 0 && (copied.Count == 0 || pair.Source.Name == pair.Target.Name))
            return [];
        await using var source = ((ICapturePlugin)connectors.Plugins.Of(capture.Given))
            .NewVerification(capture, connectors.BootstrapServers).NewScanner();
        var survey = new CastSurvey(source, [.. copied.Where(it => it.Obstacle is null).Select(it => it.Published)],
            new TableRules(pair.Source, sink.Given).ConditionOf);
        return
        [
            .. await target.CheckCastsAsync(sink, survey, cancellation),
            .. _after.WithoutEffect(tables.Select(it => it.Published.Creation?.Table).OfType<TableDefinition>()),
        ];
    }

    private static IEnumerable<string> OfFields(CastRules rules, SurveyedTable table) =>
        rules.OfColumns.Where(rule => table.MayHaveField(rule.Column ?? "")).Select(rule => rule.Text);
}
