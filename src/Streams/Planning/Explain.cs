using Millrace.Streams.Expressions;
using Millrace.Streams.Values;

namespace Millrace.Streams.Planning;

/// <summary>Describes a plan, with what bounds the state of each step.</summary>
public static class Explain
{
    private enum Growth
    {
        None,
        Time,
        Keys,
        Unbounded,
    }

    /// <param name="isOfSource">Whether it is a source's view, whose inputs are stored outside it.</param>
    public static IEnumerable<string> Lines(QueryPlan plan, bool isOfSource = false)
    {
        var copies = plan is { Root.IsAppendOnly: false, Key: null };
        var checksKey = plan.ChosenKey is { IsChecked: true };
        var worst = plan.Root.Nodes.Select(node => StateOf(node).Growth)
            .Append(copies || checksKey ? GrowthOf(plan.Root) : 0).Max();
        var shared = plan.Root.Nodes.OfType<SharedNode>().ToList();
        Func<PlanNode, string> lineOf = isOfSource ? LineInSource : LineOf;
        return Lines(plan.Root, "", shared, lineOf).Concat(
        [
            .. shared.SelectMany((node, i) => Lines(node.Input, "  ", shared, lineOf).Prepend($"Shared {i + 1}:")),
            .. plan is { FollowsClock: true, ClockStep: { } step }
                ? [$"Clock: advances in steps of {Times.FormatInterval(step)}"] : (string[])[],
            plan.Root.IsAppendOnly ? "Output: append-only"
                : copies ? "Output: updating, keyed by the whole row; state: a count for each distinct row"
                : $"Output: updating, keyed by ({string.Join(", ", plan.Key!.Select(i => plan.Columns[i].Name))})"
                    + (checksKey ? "; state: each row's key, to check that it is unique" : ""),
            "State: " + worst switch
            {
                Growth.None => "none",
                Growth.Time when plan.FollowsClock => "bounded by time",
                Growth.Time => "bounded by time, since the watermark removes it",
                Growth.Keys => "bounded by the number of keys",
                _ => "UNBOUNDED, it grows with every record",
            },
        ]);
    }

    private static IEnumerable<string> Lines(
        PlanNode node, string indent, List<SharedNode> shared, Func<PlanNode, string> lineOf) =>
        node is SharedNode part ? [$"{indent}Shared {shared.IndexOf(part) + 1}"]
        : node.Inputs.SelectMany(input => Lines(input, indent + "  ", shared, lineOf)).Prepend(indent + lineOf(node));

    private static string LineOf(PlanNode node) =>
        Describe(node) + (StateOf(node).Text is { } state ? $"  [state: {state}]" : "");

    private static string LineInSource(PlanNode node) => node switch
    {
        ScanNode { Relation: var it } => $"Scan {it.Name} (stored by source {it.Source})",
        JoinNode it => $"{Describe(it)}  [left: {SideInSource(it, 0)}; right: {SideInSource(it, 1)}]",
        _ => LineOf(node),
    };

    private static string SideInSource(JoinNode join, int input) => IndexedSide.Of(join, input) switch
    {
        _ when input == 1 && !join.HasRight && IndexedSide.Of(join, 0) is not null => "only counted",
        { } side => $"shared index of {side.Scan.Relation.Name} {List(side.Keys)}"
            + (IndexedSide.IsTracked(join, input) ? ", and a count for each key" : ""),
        _ => "its own rows",
    };

    internal static string Describe(PlanNode node) => node switch
    {
        ScanNode { Relation: var it } => $"Scan {it.Name} (topic {it.Topic})",
        ValuesNode it => $"Values ({it.Rows.Count} rows)",
        ProjectNode it => $"Project {List(it.Exprs)}",
        FilterNode it => $"Filter {it.Condition}",
        ModelNode it => $"Predict {it.Instance} at {it.Endpoint} in batches of {it.Endpoint.BatchSize}",
        UnnestNode it => $"Unnest {it.Array}",
        AggregateNode it => $"Aggregate {List(it.Calls)} by {List(it.Groups)}{(it.EmitsOnClose ? " on close" : "")}",
        WindowNode it => $"{it.Kind} of {Times.FormatInterval(it.Size)} on {it.Time}"
            + (it.Kind == WindowKind.Hop ? $" every {Times.FormatInterval(it.Slide)}" : "") + By(it.PartitionBy),
        TopNode it => $"Top {it.Limit} ordered by {List(it.OrderBy)}{By(it.PartitionBy)}",
        OverNode it => $"Over {List(it.Calls)} ordered by {List(it.Frame.OrderBy)}{By(it.Frame.PartitionBy)}"
            + (it.Frame.Extent is { } extent ? $" {extent}" : ""),
        MatchNode it => $"Match {it.Pattern} ordered by {List(it.OrderBy)}{By(it.PartitionBy)}"
            + (it.Pattern.Within is { } within ? $" within {Times.FormatInterval(within)}" : ""),
        ClockFilterNode it => $"Filter by the clock {it.Condition}",
        ClockNode { Test: null } it => $"Compute all rows again when {it.Reading} changes",
        ClockNode it => $"Compare with the clock {it.Columns[^1].Name}",
        RecursionNode { Rules: var it } => $"Recursion {it.Name} of at most {it.MaxDepth} steps",
        WorkingNode => "Rows of the last step",
        JoinNode { AsOf.Time: not null } it => $"{it.Kind} as-of join on {it.Condition}",
        JoinNode { AsOf: not null } it => $"{it.Kind} lookup join on {it.Condition}",
        JoinNode { Interval: not null } it => $"{it.Kind} interval join on {it.Condition}",
        JoinNode it => $"{it.Kind} join on {it.Condition}",
        _ => node.GetType().Name.Replace("Node", "", StringComparison.Ordinal),
    };

    private static string List<T>(IEnumerable<T> items) => $"({string.Join(", ", items)})";

    private static string By(IReadOnlyList<Expr> keys) => keys.Count == 0 ? "" : $" for each {List(keys)}";

    /// <summary>How the number of a node's rows grows.</summary>
    private static Growth GrowthOf(PlanNode node) => node switch
    {
        ScanNode => node.IsAppendOnly ? Growth.Unbounded : Growth.Keys,
        AggregateNode { Window: >= 0 } or TopNode { Window: >= 0 } => Growth.Unbounded,
        AggregateNode or TopNode or ValuesNode or WorkingNode => Growth.Keys,
        SharedNode => node.Nodes.OfType<ScanNode>().Select(GrowthOf).Append(Growth.Keys).Max(),
        ClockFilterNode { Expires: true } when GrowthOf(node.Input) == Growth.Unbounded => Growth.Time,
        _ => node.Inputs.Max(GrowthOf),
    };

    private static (Growth Growth, string? Text) StateOf(PlanNode node) => node switch
    {
        ScanNode { IsAppendOnly: false } => (Growth.Keys, "the latest row of each key"),
        AggregateNode { SharesSlices: true } => (Growth.Time, "the groups of slices, which open windows share"),
        AggregateNode { Window: >= 0 } => (Growth.Time, "the groups of open windows"),
        AggregateNode it when it.Calls.Any(call => call.Name.EndsWith("_agg", StringComparison.Ordinal)) => Rows(node),
        AggregateNode it when it.Groups.Any(key => key.Name is "window_start" or "window_end") =>
            (Growth.Unbounded, "UNBOUNDED, no watermark closes the windows"),
        AggregateNode it => (Growth.Keys, "one row for each group" + (it.Calls.Any(
            call => call.IsDistinct || call.IsOrderedSet || (call.Name is "min" or "max" && !it.Input.IsAppendOnly))
            ? ", and its distinct values" : "")),
        WindowNode { Kind: WindowKind.Session } => (Growth.Time, "the rows of open sessions"),
        WindowNode { Kind: WindowKind.Absent } => (Growth.Time, "the last rows of each key until its silence"),
        TopNode { Window: >= 0 } => (Growth.Time, "the rows of open windows"),
        TopNode { Input.IsAppendOnly: true } it => (Growth.Keys, $"{it.Limit} rows for each partition"),
        OverNode { Bound: not null } => (Growth.Keys, "the frame of each partition"),
        MatchNode { Pattern.Within: not null } => (Growth.Time, "the rows of possible matches"),
        MatchNode it when it.Pattern.Variables.All(variable => variable.Quantifier.Max is not null) =>
            (Growth.Keys, "the rows of each partition's possible match"),
        MatchNode => (Growth.Unbounded, "UNBOUNDED, no WITHIN ends a possible match"),
        ClockFilterNode it => (Growth.Time, it.Expires ? "the rows that have not expired" : "the rows of the future"),
        ClockNode { Forgets: true } => (Growth.Time, "the rows that the clock has not passed"),
        ClockNode or RecursionNode => Rows(node),
        JoinNode { Interval: not null } => (Growth.Time, "the rows within the interval"),
        JoinNode { AsOf: not null } => (Growth.Keys, "the versions of each key since the watermark"),
        JoinNode or TopNode or OverNode or ModelNode { IsAppendOnly: false } => Rows(node),
        _ => (Growth.None, null),
    };

    private static (Growth, string?) Rows(PlanNode node) => node.Inputs.Max(GrowthOf) == Growth.Unbounded
        ? (Growth.Unbounded, "UNBOUNDED, every row of a stream") : (Growth.Keys, "the current rows of its input");
}
