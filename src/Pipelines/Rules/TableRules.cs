using System.Collections.Concurrent;
using System.Collections.Immutable;
using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Rules.Filters.Syntax;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules;

/// <summary>A pipeline's row filters and target names, and the checks that its commands and its copies share.
/// Thread-safe.</summary>
/// <param name="source">Null for a caller that needs no filter in SQL.</param>
/// <param name="sink">The properties of the pipeline's sink.</param>
internal sealed class TableRules(SourceScheme? source, IReadOnlyDictionary<string, string> sink)
{
    private readonly ConcurrentDictionary<string, RowFilter> _filters = [];

    /// <summary>By the tables' full names.</summary>
    public ImmutableDictionary<string, TableRule> All { get; } = PipelineDefinition.RulesOf(sink);

    public bool MayBreakCascades => HidesCascades && All.Keys.Any(IsFiltered);

    public bool IsFiltered(string table) => All.GetValueOrDefault(table)?.Where is not null;

    public bool SharesTables { get; } = Tenancy.Of(sink).SourceName is not null;

    public bool HasModes => SharesTables || All.Values.Any(rule => rule.Mode is not null);

    /// <summary>Whether the target must repeat the unlogged cascades, which it does by its own foreign keys.</summary>
    public bool RepeatsCascades { get; } = sink.GetValueOrDefault(TargetProperties.CascadesEnabled) == "true"
        && sink.TryGetValue(PipelineDefinition.Property, out var json)
        && PipelineDefinition.Parse(json).IgnoreCascades != true;

    private bool HidesCascades => source?.HidesCascades == true;

    /// <summary>Null for a mirror that the pipeline has to itself.</summary>
    public string? ModeOf(string table) =>
        All.GetValueOrDefault(table)?.Mode ?? (SharesTables ? TableRule.SharedMirror : null);

    public RowFilter? FilterOf(string table) => All.GetValueOrDefault(table)?.Where is not { } text ? null
        : _filters.GetOrAdd(table, RuleOptions.Parse, text);

    /// <summary>Whether a migration may not fit the rules, so that it is left to a copy.</summary>
    public bool Concerns(Migration migration)
    {
        var former = (migration.Before ?? migration.Table).FullName;
        var hasRule = All.ContainsKey(former) || All.ContainsKey(migration.Table.FullName);
        Func<string, bool>? isTested =
            FilterOf(former) is { } filter ? column => filter.Columns.Any(it => it.MayBe(column)) : null;
        return !All.IsEmpty && CheapestStep.ConcernsRules(migration, hasRule, isTested);
    }

    /// <summary>A table's filter in the source's SQL; null if it has none.</summary>
    /// <exception cref="ConnectorException">The filter does not fit the table.</exception>
    public string? ConditionOf(DescribedTable table)
    {
        var name = table.Table.Names.FullName;
        if (FilterOf(name) is not { } filter)
            return null;
        ArgumentNullException.ThrowIfNull(source);
        RuleNeeds.Filters.Require(source);
        try
        {
            return source.Filters!.SqlOf(filter.Root, table);
        }
        catch (FilterException wrong)
        {
            throw new ConnectorException(
                $"the row filter of {name} does not fit the table: {wrong.Message}", "correct --where", wrong);
        }
    }

    /// <summary>Says which other table has been given this table's name in the target; null if none has.</summary>
    public string? CollisionOf(JournalTable table)
    {
        var place = TargetProperties.PlaceOf(sink, All.GetValueOrDefault(table.FullName) ?? new TableRule(table));
        var rival = All.Values.FirstOrDefault(rule => rule.Name is not null && rule.Table.FullName != table.FullName
            && place.Equals(TargetProperties.PlaceOf(sink, rule), StringComparison.OrdinalIgnoreCase));
        return rival is null ? null
            : $"tables {rival.Table.FullName} and {table.FullName} would both be copied to {place}";
    }

    /// <summary>Says which of some tables has this table's name in a sink's target; null if none has.</summary>
    public static string? CollisionAmong(
        IReadOnlyDictionary<string, string> properties, JournalTable table, IEnumerable<JournalTable> tables)
    {
        var rules = PipelineDefinition.RulesOf(properties);
        var place = PlaceOf(table);
        var rival = tables.FirstOrDefault(other => other.FullName != table.FullName && PlaceOf(other) == place);
        return rival is null ? null : $"tables {rival.FullName} and {table.FullName} would both be copied to {place}";

        string PlaceOf(JournalTable names) =>
            TargetProperties.PlaceOf(properties, rules.GetValueOrDefault(names.FullName) ?? new TableRule(names));
    }

    /// <summary>Names a cascade into this table that the target cannot repeat; null if there is none.</summary>
    public string? BrokenCascadeOf(TableDefinition table)
    {
        foreach (var part in HidesCascades ? table.AllParts : [])
        {
            if (part.Parent is not { } parent)
                continue;
            var subject = $"the source does not log what the foreign key {part.BareName} changes in {table.FullName}";
            if (IsFiltered(parent.FullName) && (Has("CASCADE") || Has("SET NULL")))
                return $"{subject}, and the target cannot repeat it without all rows of {parent.FullName}";
            var tested = FilterOf(table.FullName)?.Columns
                .FirstOrDefault(column => table.NamesOf(part.Columns).Exists(column.MayBe));
            if (tested is not null && (Has("UPDATE CASCADE") || Has("SET NULL")))
                return $"{subject}, so a row filter cannot test its column {tested.Name}";

            bool Has(string action) => parent.Actions.Contains(action, StringComparison.OrdinalIgnoreCase);
        }

        return null;
    }

    /// <summary>Whether a foreign key's parent has other rows in the target than in the source.</summary>
    public bool IsLeftOut(PartDefinition part) => !SharesTables // Such tables have no foreign keys at all.
        && part.Parent is { FullName: var parent } && (IsFiltered(parent) || ModeOf(parent) is not null);

    public IEnumerable<Finding> LeftOutOf(TableDefinition table) => table.AllParts.Where(IsLeftOut).Select(
        part => new Finding("foreign_key_left_out", $"the target lacks the foreign key {part.BareName} of "
            + $"{table.FullName}, because {part.Parent?.FullName} has "
            + (IsFiltered(part.Parent?.FullName ?? "") ? "a row filter" : "a mode"), "none is needed")
        { Severity = Severity.Hint });
}
