using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Rewriting;

/// <summary>Computes set operations and grouping sets with one aggregate each.</summary>
internal static class GroupingRules
{
    /// <summary>Counts the copies of each row on either side, from which those of the result follow.</summary>
    public static PlanNode? CountSetOperation(PlanNode node, Rewriter rewriter)
    {
        if (node is not SetOperationNode operation)
            return null;
        var width = node.Columns.Count;
        var rows = new UnionNode(Marked(node.Inputs[0], true, rewriter), Marked(node.Inputs[1], false, rewriter));
        var isLeft = rows.Reference(width);
        var counts = new AggregateNode(rows, [.. node.References().Select(Coercions.AsKey)],
            [AggregateCall.Count(isLeft), AggregateCall.Count(Functions.Call("not", isLeft))], operation.OnClose)
            .WithSpellings(rewriter);
        var inLeft = counts.Reference(width);
        var inRight = counts.Reference(width + 1);
        var zero = Functions.Integer(0);
        var isExcept = operation.Kind == SetOperator.Except;
        var result = operation.IsAll
            ? new UnnestNode(counts, Functions.Copies(Functions.Call(isExcept ? "-" : "least", inLeft, inRight)))
            : rewriter.Filter(
                counts, [Functions.Call(">", inLeft, zero), Functions.Call(isExcept ? "=" : ">", inRight, zero)]);
        return rewriter.Project(result, result.References().Take(width), node.Names);
    }

    /// <summary>Repeats each row for every set, and groups by the keys of that set and by its index.</summary>
    public static PlanNode? ExpandGroupingSets(PlanNode node, Rewriter rewriter)
    {
        if (node is not GroupingSetsNode grouping)
            return null;
        var all = Enumerable.Range(0, grouping.Sets.Count).ToList();
        PlanNode rows = new UnnestNode(node.Input, Functions.Call("array", [.. all.Select(Functions.Integer)]));
        var set = rows.Reference(rows.Columns.Count - 1);
        var calls = grouping.Calls;

        // The empty set has a result without any input, so it gets a row that no aggregate counts.
        if (all.FindAll(index => grouping.Sets[index].Length == 0) is [_, ..] empty)
        {
            rows = Marked(rows, true, rewriter);
            var nulls = node.Input.Columns.Select(column => Expr.Literal(default, column.Type));
            var seeds = empty.ConvertAll<Expr[]>(index => [.. nulls, Functions.Integer(index), Boolean(false)]);
            rows = new UnionNode(rows, new ValuesNode(rows.Columns.Select(it => it with { Time = null }), seeds));
            var isInput = rows.Reference(rows.Columns.Count - 1);
            calls = [.. calls.Select(it => it with { Filter = Functions.And([isInput, .. it.Filter.Conjuncts]) })];
        }
        return new AggregateNode(rows, [.. grouping.Groups.Select(InItsSets), set], calls, grouping.OnClose)
            .WithSpellings(rewriter);

        Expr InItsSets(Expr key, int position)
        {
            var own = all.FindAll(index => grouping.Sets[index].Contains(position));
            if (own.Count == all.Count)
                return key;
            var isInSet = Functions.Call("in", [set, .. own.Select(Functions.Integer)]);
            return Functions.Call("case", isInSet, key, Expr.Literal(default, key.Type));
        }
    }

    private static Expr Boolean(bool value) => Expr.Literal(Datum.Of(value), SqlType.Boolean);

    /// <summary>Adds a constant column.</summary>
    private static PlanNode Marked(PlanNode input, bool mark, Rewriter rewriter) =>
        rewriter.Project(input, [.. input.References(), Boolean(mark)], [.. input.Names, "mark"]);
}
