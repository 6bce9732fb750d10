using System.Collections.Concurrent;
using Millrace.Connect.Config;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>Says what a target gets of each column, by the names of its table and its own. Thread-safe.</summary>
internal sealed class PseudonymRules(PipelineOptions options)
{
    private const int MaxNames = 100_000;

    private readonly List<(PseudonymRule Rule, UserPattern Pattern)> _rules =
        [.. options.Pseudonym.Select(PseudonymRule.Parse).Select(rule => (rule, PatternOf(rule.Column)))];

    private readonly List<UserPattern> _allowed = [.. options.AllowColumns.Select(PatternOf)];
    private readonly ConcurrentDictionary<string, (PseudonymRule[] Rules, bool IsAllowed)> _byName = new();

    public static PseudonymRules None { get; } = new(new PipelineRequest());

    public PipelineOptions Options { get; } = options;

    /// <inheritdoc cref="PipelineDefinition.DecidedColumns"/>
    public IReadOnlyDictionary<string, string[]>? Decided { get; init; } =
        (options as PipelineDefinition)?.DecidedColumns;

    /// <inheritdoc cref="KnownDatabase.Qualifier"/>
    public string? Qualifier { get; init; } = (options as PipelineDefinition)?.Source.Qualifier;

    public bool IsEmpty => _rules.Count + _allowed.Count == 0;

    /// <summary>Items for <see cref="TargetState.Hidden"/>.</summary>
    public IEnumerable<string> HidingOptions => Options.Pseudonym.Select(rule => $"--pseudonym {rule}")
        .Concat(Options.AllowColumns.Select(name => $"--allow-columns {name}"));

    public bool NeedsKey => _rules.Exists(it => it.Rule.NeedsKey);

    /// <param name="sink">The properties of a pipeline's sink. Any other connector has no rules.</param>
    public static PseudonymRules Of(IReadOnlyDictionary<string, string> sink) =>
        sink.TryGetValue(PipelineDefinition.Property, out var json) ? new(PipelineDefinition.Parse(json)) : None;

    public static UserPattern PatternOf(string column) => TableSelection.PatternOf(column, TableSelection.ColumnParts);

    /// <summary>Returns null if the column has no pseudonym.</summary>
    public PseudonymRule? RuleOf(string table, string column) => Find(table, column).Rules.FirstOrDefault();

    /// <summary>Returns one of <see cref="TextForms"/>.</summary>
    public string FormOf(string table, string column) =>
        (Options as PipelineDefinition)?.HashedForms?.GetValueOrDefault($"{table}.{column}") ?? TextForms.Plain;

    public bool IsAmbiguous(string table, string column) => Find(table, column).Rules.Length > 1;

    public bool Excludes(string table, string column) => Find(table, column) is { Rules: [], IsAllowed: false };

    /// <summary>Whether a column is excluded only because it is newer than the pseudonyms of its table.</summary>
    public bool Withholds(string table, string column) => Decided is not null && Excludes(table, column);

    /// <summary>A text that is equal for columns that are treated alike; null for one that stays clear.</summary>
    public string? ActionOf(string table, string column) =>
        Excludes(table, column) ? "excluded" : RuleOf(table, column)?.Action;

    public bool Hides(string table, string column) => ActionOf(table, column) is not null;

    public bool HidesAny(TableDefinition table) => table.Columns.Any(column => Hides(table.FullName, column.Name));

    /// <summary>Whether the source computes a column from a hidden one.</summary>
    public bool IsDerived(TableDefinition table, ColumnDefinition column) =>
        table.NamesOf(column.Uses).Exists(used => Hides(table.FullName, used));

    /// <summary>Whether the target lacks a column. It would compute a generated one from the pseudonyms.</summary>
    public bool Omits(TableDefinition table, ColumnDefinition column) => column.Generated is null
        ? Excludes(table.FullName, column.Name)
        : Hides(table.FullName, column.Name) || IsDerived(table, column);

    /// <summary>The name of a column that the patterns match.</summary>
    public string ListedNameOf(string table, string column) =>
        Qualifier is not null && table.StartsWith($"{Qualifier}.", StringComparison.OrdinalIgnoreCase)
            ? $"{table[(Qualifier.Length + 1)..]}.{column}" : $"{table}.{column}";

    private (PseudonymRule[] Rules, bool IsAllowed) Find(string table, string column)
    {
        var name = $"{table}.{column}";
        if (_byName.TryGetValue(name, out var known))
            return known;
        if (_byName.Count >= MaxNames)
            _byName.Clear();
        var listed = ListedNameOf(table, column);
        var rules = _rules.Where(it => it.Pattern.IsMatch(listed)).Select(it => it.Rule).DistinctBy(it => it.Action);
        var isAllowed = Decided?.GetValueOrDefault(table)?.Contains(column)
            ?? (_allowed is [] || _allowed.Exists(it => it.IsMatch(listed)));
        return _byName[name] = (rules.ToArray(), isAllowed);
    }
}
