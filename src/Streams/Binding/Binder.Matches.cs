using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

public sealed partial class Binder
{
    private const int MaxPatternVariables = 100;

    /// <summary>The column that orders the rows, while the expressions of MATCH_RECOGNIZE are bound.</summary>
    private Expr? _matchTime;

    private Scope BindMatch(FromMatch match, Scope input) => Within(Barrier(_correlation), () =>
    {
        _wantsTime = true;
        var partition = match.PartitionBy.Select(term => BindScalar(term, input, "PARTITION BY").AsKey()).ToList();
        var order = match.OrderBy.Select(key => SortKeyOf(BindScalar(key.Term, input, "ORDER BY"), key)).ToList();
        var at = match.OrderBy[0].Term.At;
        if (order[0] is not { IsDescending: false, Expr: { Kind: ExprKind.Column, Type.IsTimestamp: true } time })
            throw new SqlException(SqlState.InvalidDefinition,
                "MATCH_RECOGNIZE must first order by a timestamp column, ascending", at);
        RequireStream(input.Node, time, "MATCH_RECOGNIZE", at);
        var names = VariablesOf(match);
        var references = new MatchReferences(input, names);
        var outerTime = _matchTime;
        _matchTime = time;
        var conditions = names.ConvertAll(_ => Expr.True);
        foreach (var (variable, term) in match.Definitions)
        {
            conditions[IndexOf(variable, names)] = Located(term.At, () =>
                references.Resolve(BindTerm(term, references.Scope).Expect(SqlType.Boolean, "argument of DEFINE")));
        }
        var measures = Clauses.Limited(match.Measures, "columns")
            .ConvertAll(it => references.Resolve(BindTerm(it.Term, references.Scope).Typed()).Shift(partition.Count));
        _matchTime = outerTime;
        var variables = match.Pattern.Select((it, i) => new PatternVariable(names[i], it.Quantifier, conditions[i]));
        var pattern = new Pattern(
            [.. variables], match.Within is null ? null : Constant(match.Within, SqlType.Interval, 1),
            match.Skip.Kind, match.Skip.Variable is { } target ? IndexOf(target, names) : 0)
        {
            References = references.References,
            Columns = Clauses.Limited(references.Columns, "references to the rows of a pattern"),
        };
        if (pattern is { Skip: SkipKind.ToFirst, SkipVariable: 0 }
            or { Skip: SkipKind.ToLast, SkipVariable: 0, Variables: [{ Quantifier.Max: 1 }, ..] })
            throw new SqlException(
                SqlState.InvalidDefinition, "cannot skip to the first row of a match", match.Skip.Variable!.At);
        var node = new MatchNode(input.Node, partition, order, pattern);
        return Scope.Of(_rewriter.Project(node, [.. node.References().Take(partition.Count), .. measures],
            [.. match.PartitionBy.Select(NameOf), .. match.Measures.Select(measure => measure.Alias!)]));
    });

    private static int IndexOf(Name variable, List<string> names) => names.Contains(variable.Text)
        ? names.IndexOf(variable.Text)
        : throw SqlException.Unknown(SqlState.UndefinedObject, "pattern variable", variable.Text, names, variable.At);

    /// <summary>Checks a pattern by Flink's rules, and returns the names of its variables.</summary>
    private static List<string> VariablesOf(FromMatch match)
    {
        if (match.Pattern.Count > MaxPatternVariables)
            throw new SqlException(
                SqlState.LimitExceeded, $"a pattern can have at most {MaxPatternVariables} variables", match.At);
        RequireOnce(match.Pattern.Select(term => term.Variable), "PATTERN");
        RequireOnce(match.Definitions.Select(definition => definition.Variable), "DEFINE");
        var lastRequired = match.Pattern.ToList().FindLastIndex(term => term.Quantifier.Min > 0);
        if (lastRequired < 0)
            throw SqlException.Unsupported("a pattern that matches no rows", match.Pattern[0].Variable.At);
        if (match.Pattern.Skip(lastRequired).FirstOrDefault(term => term.Quantifier.IsGreedy) is { } endless)
            throw SqlException.Unsupported("a greedy quantifier at the end of a pattern", endless.Variable.At,
                "Add a variable for the row that ends the match, or make the quantifier reluctant with ?.");
        return [.. match.Pattern.Select(term => term.Variable.Text)];

        static void RequireOnce(IEnumerable<Name> variables, string clause)
        {
            var seen = new HashSet<string>();
            if (variables.FirstOrDefault(name => !seen.Add(name.Text)) is { } twice)
                throw new SqlException(
                    SqlState.DuplicateAlias, $"{clause} has the variable \"{twice}\" twice", twice.At);
        }
    }

    /// <summary>Binds the functions that exist only in MATCH_RECOGNIZE; null for any other call.</summary>
    private Expr? BindNavigation(Term call, Expr[] args) => _matchTime is null ? null : (call.Text, args) switch
    {
        ("first" or "last", [var value]) => MatchReferences.Navigation(call.Text, value.Typed(), 0, call.At),
        ("first" or "last", [var value, _]) => MatchReferences.Navigation(
            call.Text, value.Typed(), int.CreateSaturating(Constant(call.Args[1], SqlType.BigInt, 0)!.Value), call.At),
        ("match_rowtime", []) => _matchTime,
        ("match_rowtime", [var column]) when column.IsSame(_matchTime) => _matchTime,
        ("prev" or "next" or "classifier" or "match_number" or "match_proctime", _) => throw SqlException.Unsupported(
            call.Text.ToUpperInvariant(), call.At, "LAST(column, 1) is the row before within the match."),
        _ => null,
    };
}
