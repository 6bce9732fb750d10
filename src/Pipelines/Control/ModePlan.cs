using System.Collections.Immutable;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Rules.Modes;
using Millrace.Pipelines.Rules.Pseudonyms;

namespace Millrace.Pipelines.Control;

/// <summary>Refuses the modes that a sink which is not stored yet could not keep.</summary>
/// <param name="stored">The rules that the target has been written with.</param>
internal sealed class ModePlan(
    IConnectors connectors, TargetProperties pair, ConnectorConfig sink, ImmutableDictionary<string, TableRule> stored)
{
    public const string Impossible = "mode_not_possible";

    /// <param name="written">The full names of the tables that the target has already.</param>
    public IEnumerable<Finding> Check(ConnectorConfig capture, List<SurveyedTable> tables, IEnumerable<string> written)
    {
        var rules = PipelineDefinition.RulesOf(sink.Given);
        var pseudonyms = PseudonymRules.Of(sink.Given);
        var mirrors = written.Where(name => stored.GetValueOrDefault(name)?.Mode is null).ToHashSet();
        var usual = Tenancy.Of(sink.Given).SourceName is null ? null : TableRule.SharedMirror;
        foreach (var table in tables)
        {
            var name = table.Names.FullName;
            var rule = rules.GetValueOrDefault(name) ?? new TableRule(table.Names);
            if ((rule.Mode ?? usual) is not { } mode)
                continue;
            var remove = usual is null ? "remove --mode" : "leave the table out with --exclude";
            if (ObstacleOf(capture) is { } general)
                yield return Refusal(rule, general, usual is null ? remove : "remove that setting, or --source-name");
            else if (rule.Where is not null)
                yield return Refusal(rule, "a row that leaves its filter would count as deleted", "remove --where");
            else if (rule.Mode is not null && mirrors.Contains(name))
                yield return Refusal(rule, "the target has it as a mirror", "leave the table out with --exclude, "
                    + "rename it in the target, and then give --include together with --mode");
            else if (stored.GetValueOrDefault(name)?.Mode is null
                && !ModeLimits.TryGetColumns(mode, pseudonyms.Apply(table.Published), out _, out var obstacle))
                yield return Refusal(rule, obstacle, $"{remove}, or such a column with --exclude-columns");
        }
    }

    private static Finding Refusal(TableRule rule, string reason, string fix) => rule.Mode is null
        ? new(LayoutPlan.Unfit, $"table {rule.Table.FullName} cannot be copied with --source-name: {reason}", fix)
        : new(Impossible, $"table {rule.Table.FullName} cannot have the mode {rule.Mode}: {reason}", fix);

    private string? ObstacleOf(ConnectorConfig capture)
    {
        if (!pair.Source.SupportsModes)
            return $"{pair.Source.Name}:// does not support that as a source";
        if (!pair.Target.SupportsModes || !((SinkPlugin)connectors.Plugins.Of(sink.Given)).Sink.IsKeyed(sink))
            return "this target cannot keep it";
        if (pair.AppliesCascades)
            return "from this source, only a target that is not relational can keep it";
        var changesRows = !SinkPipeline.OnlyRoutes(sink) || !SinkPipeline.OnlyRoutes(capture) || sink.ToleratesErrors;
        return changesRows ? "transforms or errors.tolerance may change or skip its versions" : null;
    }
}
