using System.Collections.Immutable;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Rules;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Control;

/// <summary>Checks the row filters and target names of a sink that is not stored yet, and says what they change.
/// </summary>
/// <param name="stored">The rules that the pipeline has so far.</param>
internal sealed class RulePlan(
    IConnectors connectors, TargetProperties pair, ConnectorConfig sink, ImmutableDictionary<string, TableRule> stored)
{
    private readonly TableRules _rules = new(pair.Source, sink.Given);

    public static IEnumerable<string> FilterLinesOf(
        string table, ImmutableDictionary<string, TableRule> before, ImmutableDictionary<string, TableRule> after)
    {
        var (old, now) = (before.GetValueOrDefault(table), after.GetValueOrDefault(table));
        if (old?.Where != now?.Where)
            yield return $"where {table}: {old?.Where ?? "not set"} -> {now?.Where ?? "not set"}"
                + (now?.Where is null ? "" : "; the target keeps only the rows that match");
    }

    public bool Changes(SurveyedTable table) => LinesOf(table.Names.FullName).Any();

    public IEnumerable<string> Lines() =>
        stored.Keys.Union(_rules.All.Keys).Order(StringComparer.Ordinal).SelectMany(LinesOf);

    /// <param name="copied">Only their filters must fit, so that several can be repaired one by one.</param>
    /// <exception cref="ConnectorException">A filter does not fit its table.</exception>
    public List<Finding> Check(List<SurveyedTable> tables, List<SurveyedTable> copied)
    {
        copied.ForEach(table => _rules.ConditionOf(table.Published));
        var defined = tables.Select(table => table.Published.Creation?.Table).OfType<TableDefinition>().ToList();
        var hasTenancy = Tenancy.Of(sink.Given) != Tenancy.None;
        var places = tables.ToLookup(table => PlaceOf(table, _rules.All), table => table.Names);
        var namesakes = copied.Where(table => hasTenancy && places[PlaceOf(table, _rules.All)].Skip(1).Any())
            .Select(table => TableRules.CollisionAmong(sink.Given, table.Names, places[PlaceOf(table, _rules.All)]));
        return
        [
            .. tables.Select(table => _rules.CollisionOf(table.Names)).Union(namesakes).OfType<string>()
                .Select(problem => new Finding("name_not_possible", problem, "give another name with --rename")),
            .. defined.Select(_rules.BrokenCascadeOf).OfType<string>().Select(problem => new Finding(
                "filter_not_possible", problem, "change or remove --where, or leave the table out with --exclude")),
            .. pair.HasDefinitions ? defined.SelectMany(_rules.LeftOutOf) : [],
        ];
    }

    /// <summary>Checks the target for the new names of tables that it has already.</summary>
    public async Task<List<Finding>> CheckNewNamesAsync(
        ConnectorConfig capture, IEnumerable<SurveyedTable> tables, CancellationToken cancellation)
    {
        var renamed = tables.Where(table => PlaceOf(table, stored) != PlaceOf(table, _rules.All)).ToList();
        if (renamed.Count == 0)
            return [];

        // A relational table is renamed, so it cannot take the place of another.
        var adopts = new Targets.PipelineSettings(sink.Given).Adopts && !pair.Target.IsRelational;
        var plan = await new TargetChecks(connectors, pair, sink).PlanAsync(capture, renamed, adopts, cancellation);
        return [.. plan.Findings.Where(finding => finding.Name is "target_not_empty" or "name_not_possible")
            .Select(finding => finding with { Cure = "give another name, or first rename or drop that table" })
            .Concat(plan.Findings.Where(
                finding => finding.Name is "table_owned" or LayoutPlan.Unfit or ModePlan.Impossible))];
    }

    private string PlaceOf(SurveyedTable table, ImmutableDictionary<string, TableRule> rules) =>
        TargetProperties.PlaceOf(sink.Given, rules.GetValueOrDefault(table.Names.FullName) ?? new(table.Names));

    private IEnumerable<string> LinesOf(string table)
    {
        var (old, now) = (stored.GetValueOrDefault(table), _rules.All.GetValueOrDefault(table));
        foreach (var line in FilterLinesOf(table, stored, _rules.All))
            yield return line;
        if (old?.Mode != now?.Mode)
            yield return $"mode {table}: {old?.Mode ?? "not set"} -> {now?.Mode ?? "not set"}";
        if (old?.Name != now?.Name)
            yield return $"rename {table}: {old?.Name ?? "not set"} -> {now?.Name ?? "not set"}; "
                + (pair.Target.IsRelational && !_rules.SharesTables ? "the target's table is renamed"
                    : "the rows under the old name stay");
    }
}
