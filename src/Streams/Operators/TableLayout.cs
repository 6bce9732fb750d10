using System.Security.Cryptography;
using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;

namespace Millrace.Streams.Operators;

/// <summary>An operator's declaration of one of its logged tables. It is stored with the view, as JSON.</summary>
/// <param name="Key">The parts of an entry's key, in their order.</param>
/// <param name="Value">The parts of an entry's value.</param>
/// <param name="Version">Raise it when the operator encodes or uses the same parts in another way.</param>
internal sealed record TableLayout(string Name, IReadOnlyList<string> Key, IReadOnlyList<string> Value, int Version)
{
    /// <summary>The number under which the changelog has the table's entries.</summary>
    public int Id { get; init; }

    /// <summary>A hash of the operator's step and of the steps below it, which decide what rows it holds.</summary>
    public string Plan { get; init; } = "";

    public static IEnumerable<string> PartsOf(IReadOnlyList<Column> columns, IEnumerable<int> selected) =>
        selected.Select(index => $"{columns[index].Name} {columns[index].Type}");

    public static IEnumerable<string> PartsOf(IEnumerable<Expr> exprs) => exprs.Select(expr => $"{expr} {expr.Type}");

    public static IEnumerable<string> PartsOf(IEnumerable<SortKey> keys) =>
        keys.Select(key => $"{key} {key.Expr.Type} nulls {(key.NullsFirst ? "first" : "last")}");

    public static string HashOf(PlanNode node)
    {
        var steps = System.Text.Encoding.UTF8.GetBytes(string.Join('\n', node.Nodes.Select(Describe)));
        return Convert.ToHexStringLower(SHA256.HashData(steps), 0, 8);
    }

    /// <summary>Names what differs from the declaration under which the table was written; null if nothing does.
    /// </summary>
    public string? DifferenceFrom(TableLayout stored)
    {
        if (Id != stored.Id || Name != stored.Name)
            return $"held {stored.Name}, and would hold {Name}";
        if (Version != stored.Version)
            return $"({Name}) has encoding version {stored.Version}, and this release uses {Version}";
        if (!Key.SequenceEqual(stored.Key))
            return $"({Name}) has the key {List(stored.Key)}, and this release uses {List(Key)}";
        if (!Value.SequenceEqual(stored.Value))
            return $"({Name}) has the values {List(stored.Value)}, and this release uses {List(Value)}";
        return Plan == stored.Plan ? null : $"({Name}) was filled by another plan";
    }

    private static string List<T>(IEnumerable<T> items) => $"({string.Join(", ", items)})";

    /// <summary>Unlike the text of EXPLAIN, this is part of the stored format.</summary>
    private static string Describe(PlanNode node) => FormattableString.Invariant(node switch
    {
        ScanNode it => $"scan {it.Relation.Name}",
        ValuesNode it => $"values {List(it.Rows.Select(List))}",
        ProjectNode it => $"project {List(it.Exprs.Zip(it.Columns, (expr, column) => $"{expr} as {column.Name}"))}",
        FilterNode it => $"filter {it.Condition}",
        UnionNode => $"union",
        UnnestNode it => $"unnest {it.Array}",
        JoinNode it => $"join {it.Kind} {it.Condition} {it.Interval?.Lower} {it.Interval?.Upper} {it.AsOf?.Time}",
        AggregateNode it => $"group {List(it.Groups)} {it.Window} {it.EmitsOnClose}",
        WindowNode it => $"window {it.Kind} {it.Time} {List(it.PartitionBy)} {it.Size} {it.Slide}",
        TopNode it => $"top {it.Limit} {List(it.PartitionBy)} {List(it.OrderBy)} {it.Window} {it.EmitsOnClose}",
        OverNode { Frame.Extent: { } extent } it => $"over {List(it.Calls)} {extent} {it.Bound is not null}",
        MatchNode it => $"match {it.Pattern} {it.Pattern.Within} {List(it.PartitionBy)} {List(it.OrderBy)}",
        ClockFilterNode it => $"clock {it.Condition}",
        ClockNode it => $"clock column {it.Columns[^1].Name} {it.Forgets}",
        RecursionNode it => $"recursion {it.Rules.IsAll}",
        WorkingNode => $"working rows",
        SharedNode => $"shared",
        OverNode it => $"over {List(it.Calls)} {it.Frame.IsRows} {it.Frame.Preceding} {it.Bound is not null}",
        ModelNode it => (FormattableString)$"predict {it.Instance}",
        _ => throw new InvalidOperationException($"{node.GetType().Name} has no stored description."),
    });
}
