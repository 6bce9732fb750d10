using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Rules;
using Millrace.Pipelines.Rules.Cascades;
using Millrace.Pipelines.Rules.Casts;
using Millrace.Pipelines.Rules.Casts.Syntax;
using Millrace.Pipelines.Rules.Keyless;
using Millrace.Pipelines.Rules.Modes;
using Millrace.Pipelines.Rules.Plans;
using Millrace.Pipelines.Rules.Pseudonyms;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Control;

/// <summary>Checks the casts, row ids, cascades and layouts of an analytic target before anything changes.</summary>
internal sealed class StorePlan(TargetProperties pair, ConnectorConfig sink, PipelineDefinition wanted)
{
    private const string Impossible = RuleNeeds.Impossible;

    private readonly TableRules _rules = new(pair.Source, sink.Given);
    private readonly PseudonymRules _pseudonyms = new(wanted);

    /// <summary>Whether a change of a definition needs these checks.</summary>
    public static bool Differ(PipelineOptions before, PipelineOptions after) =>
        before.RowIds != after.RowIds || before.FollowCascades != after.FollowCascades
        || !before.OrderBy.SequenceEqual(after.OrderBy) || !before.PartitionBy.SequenceEqual(after.PartitionBy);

    /// <summary>Warns of the tables that the target has with another layout.</summary>
    public IEnumerable<Finding> CheckWritten(PipelineOptions stored, IEnumerable<SurveyedTable> written) =>
        from table in written
        let before = StoreLayout.Of(stored, table.Names) ?? new StoreLayout([], [])
        let after = StoreLayout.Of(wanted, table.Names) ?? new StoreLayout([], [])
        where !before.Order.SequenceEqual(after.Order) || !before.Partitions.SequenceEqual(after.Partitions)
        select new Finding(StoreLayout.NotApplied,
            $"if the target still has table {table.Listed}, that keeps its order and partitions", StoreLayout.Recreate)
        { Severity = Severity.Hint };

    /// <summary>A shared table, or one with a mode, is never replaced, so its columns can only become wider.</summary>
    /// <param name="isStopped">The stored casts may then be the ones that do not fit the target.</param>
    public IEnumerable<Finding> CheckRecast(PipelineOptions stored, IEnumerable<SurveyedTable> written, bool isStopped)
    {
        if (stored.Cast.SequenceEqual(wanted.Cast))
            yield break;
        var before = new CastRules(stored.Cast);
        var after = new CastRules(wanted.Cast);
        foreach (var table in written.Where(it => _rules.ModeOf(it.Names.FullName) is not null))
        {
            var source = _pseudonyms.Apply(table.Published);
            if (ColumnsOf(source, after) is not { } later
                || ColumnsOf(source, before)?.ConflictWith(later) is not { } conflict)
                continue;
            yield return new Finding("cast_not_possible",
                $"table {table.Listed} has a mode or is shared, and after this --cast {conflict}",
                "leave the table out with --exclude, rename it in the target, and then give --include with the cast")
            { Severity = isStopped ? Severity.Hint : Severity.Error };
        }
    }

    public List<Finding> Check(List<SurveyedTable> tables)
    {
        var casts = new TablePlans(sink.Given, pair.Source, pair.Target.Limits).Casts ?? new CastRules([]);
        List<string> layouts = [.. wanted.OrderBy, .. wanted.PartitionBy];
        if (casts.Texts.Count + layouts.Count == 0 && wanted is { RowIds: not true, FollowCascades: not true })
            return [];
        var selected = tables.Select(table => table.Names.FullName).ToHashSet();
        return
        [
            .. tables.SelectMany(table => Check(_pseudonyms.Apply(table.Published), casts, selected)),
            .. from item in layouts
               where !tables.Exists(table => StoreLayout.Selects(item, table.Names))
               select new Finding(IdleOptions.Code, $"'{item}' names no copied table",
                   "correct it, unless it is for a later table")
               { Severity = Severity.Hint },
        ];
    }

    private IEnumerable<Finding> Check(DescribedTable source, CastRules casts, HashSet<string> selected)
    {
        var names = source.Table.Names;
        if (TableCasts.ProblemOf(casts, source) is { } ofCast)
            yield return new("cast_not_possible", ofCast, FieldCast.Possible);
        var table = TableCasts.Of(casts, source.Creation?.After).Describe(source);
        if (wanted.RowIds == true && RowIds.AreNeeded(table) && RowIds.TakeNameIn(table.Row))
            yield return new(Impossible, $"table {names.FullName} has a column {RowIds.Hash} or {RowIds.Id}",
                "leave that column out with --exclude-columns");
        var links = wanted.FollowCascades == true ? CascadeLink.AllOf(table) : [];
        foreach (var problem in links.Select(link => link.ProblemIn(table, _rules, selected)).OfType<string>())
        {
            yield return new("cascade_not_followed", problem,
                "change that. If its actions never run, also give --ignore-cascades")
            { Severity = wanted.IgnoreCascades == true ? Severity.Hint : Severity.Error };
        }
        foreach (var term in (StoreLayout.Of(wanted, names)?.Terms ?? []).Where(term => !Fits(term, table)))
            yield return new(Impossible, $"table {names.FullName} cannot be ordered or partitioned by {term.Column}",
                "name a copied column of integers, booleans, texts or dates. A year, month or day needs a date");
    }

    private static RetainedColumns? ColumnsOf(DescribedTable source, CastRules casts) =>
        TableCasts.Of(casts, source.Creation?.After).Describe(source) is { Creation.After: { } table, Row: { } row }
            ? RetainedColumns.Of(table, row) : null;

    private static bool Fits(LayoutTerm term, DescribedTable table)
    {
        var schema = table.Row?.Fields?.FirstOrDefault(it => it.Name == term.Column)?.Schema;
        var kind = schema?.Logical.Kind;
        var isPlain = kind is LogicalKind.Integer or LogicalKind.Boolean || schema?.Type == "string";
        return kind is LogicalKind.Date or LogicalKind.Timestamp or LogicalKind.ZonedTimestamp
            || (term.Period is null && isPlain);
    }
}
