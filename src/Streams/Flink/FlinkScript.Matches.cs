using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using static Millrace.Streams.Flink.FlinkText;

namespace Millrace.Streams.Flink;

public sealed partial class FlinkScript
{
    /// <summary>Flink takes only columns as keys, so an earlier step computes those and the arguments.</summary>
    private Step Match(MatchNode node, List<int> needs)
    {
        var pattern = node.Pattern;
        var time = node.OrderBy[0].Expr;
        if (EventTimes.Offset(node.Input, time) is null)
            throw NoTime("MATCH_RECOGNIZE");
        RequireFlinkPattern(pattern);
        var input = StepOf(node.Input, node.ReferencedColumns.Concat(ColumnsOf(node.Expressions)),
            new Timing { Column = time.Index, IsExact = true });
        var keys = node.PartitionBy.Select(input.Key).ToList();
        var order = node.OrderBy.Skip(1).ToList();
        if (order.Exists(key => !Terms.IsComparable(key.Expr.Type)))
            throw Refused("MATCH_RECOGNIZE without scalars that order its rows");
        List<string> computed =
        [
            "t", .. keys.Select((key, i) => $"{key} AS p{i}"),
            .. order.Select((key, i) => $"{input.Term(key.Expr)} AS o{i}"),
            .. order.Select((key, i) => $"CASE WHEN {input.Term(key.Expr)} IS NULL THEN 1 ELSE 0 END AS n{i}"),
        ];
        var references = pattern.References.Select((it, i) => ReferenceOf(it, $"a{i}", input, computed)).ToList();
        var rows = Select(node.ReferencedColumns, i => input[i], input.Name, computed);
        var measures = needs.Where(i => i >= keys.Count).Select(i => $"{references[i - keys.Count]} AS m{i}");

        // Flink fails at NULLS FIRST and NULLS LAST in this ORDER BY.
        var sortKeys = order.Select(
            (key, i) => $"n{i}{(key.NullsFirst ? " DESC" : "")}, o{i}{(key.IsDescending ? " DESC" : "")}");
        var clauses = PartitionBy(keys.Select((_, i) => $"p{i}")) + $"ORDER BY {List(sortKeys.Prepend("t"))} "
            + $"MEASURES {List(measures.DefaultIfEmpty("TRUE AS present"))} ONE ROW PER MATCH {SkipOf(pattern)}"
            + $"PATTERN ({string.Join(' ', pattern.Variables.Select((it, i) => $"V{i}{it.Quantifier}"))}) "
            + (pattern.Within is { } within ? $"WITHIN {Interval(within)} " : "")
            + "DEFINE " + List(pattern.Variables.Select(
                (it, i) => $"V{i} AS {Terms.Of(it.Condition, reference => references[reference])}"));
        return Select(needs, i => i < keys.Count ? keys[i].With($"p{i}") : references[i - keys.Count].With($"m{i}"),
            $"{rows.Name} MATCH_RECOGNIZE ({clauses})", []);
    }

    private static void RequireFlinkPattern(Pattern pattern)
    {
        var quantifiers = pattern.Variables.Select(variable => variable.Quantifier).ToList();
        if (quantifiers.Exists(it => it is { Min: 0, Max: 1, IsReluctant: true }))
            throw Refused("the quantifier ??");
        if (quantifiers.Zip(quantifiers.Skip(1)).Any(pair => pair is { First.IsGreedy: true, Second.Min: 0 }))
            throw Refused("an optional pattern variable after a greedy one");
    }

    private static string SkipOf(Pattern pattern) => pattern.Skip switch
    {
        SkipKind.ToNextRow => "",
        SkipKind.PastLastRow => "AFTER MATCH SKIP PAST LAST ROW ",
        SkipKind.ToFirst => $"AFTER MATCH SKIP TO FIRST V{pattern.SkipVariable} ",
        _ => $"AFTER MATCH SKIP TO LAST V{pattern.SkipVariable} ",
    };

    /// <param name="column">The name under which an aggregate's argument is added to the computed columns.</param>
    private static FlinkTerm ReferenceOf(MatchReference reference, string column, Step input, List<string> computed)
    {
        var prefix = reference.Variable is { } variable ? $"V{variable}." : "";
        if (reference is RowReference row)
            return input[row.Column].With($"{(row.IsFirst ? "FIRST" : "LAST")}({prefix}c{row.Column}, {row.Offset})");
        var call = ((AggregateReference)reference).Call;
        var argument = Argument(call, input);
        computed.Add(call.Filter == Expr.True ? $"{argument} AS {column}"
            : $"CASE WHEN {input.Term(call.Filter)} THEN {argument} END AS {column}");
        return Result(call, argument, name => $"{name}({prefix}{column})");
    }
}
