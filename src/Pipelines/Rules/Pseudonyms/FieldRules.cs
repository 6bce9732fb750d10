using System.Collections.Concurrent;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Rules.Casts.Syntax;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>What the rules say of one path.</summary>
/// <param name="IsAllowed">Whether the target may get the field, with all that is below it.</param>
internal sealed record FieldRule(bool IsAllowed, PseudonymRule[] Pseudonyms, ColumnCast? Cast);

/// <summary>Finds the pseudonyms, the allow list and the casts of one collection by its fields' paths. Thread-safe.
/// </summary>
/// <param name="table">The collection's full name.</param>
internal sealed class FieldRules(PipelineOptions options, string table)
{
    /// <summary>Documents may have ids as their names.</summary>
    private const int MaxPaths = 10_000;

    private readonly List<(PseudonymRule Rule, UserPattern Pattern)> _pseudonyms =
        Concerning(table, options.Pseudonym.Select(PseudonymRule.Parse), rule => rule.Column);

    private readonly List<(string Rule, UserPattern Pattern)> _allowed =
        Concerning(table, options.AllowColumns, name => name);

    private readonly List<(CastRule Rule, UserPattern Pattern)> _casts =
        Concerning(table, new CastRules(options.Cast).OfColumns, rule => rule.Column ?? "");

    private readonly ConcurrentDictionary<string, FieldRule> _byPath = [];

    public bool IsEmpty => _pseudonyms.Count + options.AllowColumns.Count + _casts.Count == 0;

    public string[] Casts => [.. _casts.Select(it => it.Rule.Text)];

    private IEnumerable<string> Hiding => _pseudonyms.Select(it => $"{it.Rule.Column}:{it.Rule.Action}")
        .Concat(_allowed.Select(it => it.Rule)).Append($"{options.AllowColumns.Count > 0}");

    /// <summary>Whether two pipelines have the same pseudonyms and allowed fields for a collection.</summary>
    public static bool AreAlike(PipelineOptions one, PipelineOptions other, string table) =>
        new FieldRules(one, table).Hiding.ToHashSet().SetEquals(new FieldRules(other, table).Hiding);

    public FieldRule Of(string path)
    {
        if (_byPath.TryGetValue(path, out var known))
            return known;
        if (_byPath.Count >= MaxPaths)
            _byPath.Clear();
        PseudonymRule[] pseudonyms = [.. Naming(_pseudonyms, path).DistinctBy(rule => rule.Action)];
        var isAllowed = options.AllowColumns.Count == 0 || pseudonyms.Length > 0 || Naming(_allowed, path).Any();
        return _byPath[path] = new(isAllowed, pseudonyms, Naming(_casts, path).FirstOrDefault()?.Cast);
    }

    private static List<(T, UserPattern)> Concerning<T>(string table, IEnumerable<T> rules, Func<T, string> nameOf) =>
    [
        .. from rule in rules
           let pattern = PseudonymRules.PatternOf(nameOf(rule))
           where FieldPaths.MayConcern(pattern.ToString(), table)
           select (rule, pattern),
    ];

    private IEnumerable<T> Naming<T>(List<(T Rule, UserPattern Pattern)> rules, string path) =>
        rules.Where(it => it.Pattern.Names(table, path)).Select(it => it.Rule);
}
