using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Queries;

/// <summary>
/// Judges the state of release 0.2.0, which stored only the shape of a plan and no <see cref="StateLayout"/>. Each
/// change since then of what a plan stores, or of what a function returns, needs a rule here.
/// </summary>
internal static class UndeclaredState
{
    /// <summary>
    /// The kinds and widths of a plan's steps, as 0.2.0 compares them. It is still stored, because a node of that
    /// release can take a view over during a rolling upgrade.
    /// </summary>
    public static string ShapeOf(QueryPlan plan) =>
        string.Join(' ', plan.Root.Nodes.Select(node => $"{NameOf(node)}{node.Columns.Count}"))
        + (plan.Root.Nodes.Any(CollectsInOrder) ? " ordered" : "");

    /// <summary>Returns null if the state can be used as it is.</summary>
    public static StateChange? ChangeSince(string shape, Relation view, StateLayout layout)
    {
        var nodes = view.Plan!.Root.Nodes.ToList();
        if (shape != ShapeOf(view.Plan))
            return new StateChange(nodes.Exists(CollectsInOrder)
                ? "release 0.2.0 ignored the window's order in array_agg and string_agg"
                : "release 0.2.0 wrote the state for another plan");
        if (layout.Tables.FirstOrDefault(table => table.Version != 1) is { } newer)
            return new StateChange($"state table {newer.Id} ({newer.Name}) has another encoding than in release 0.2.0");
        if (view.Key is null)
            return null;
        if (view.Key.Any(column => view.Columns[column].Type.HasJson))
            return new StateChange("release 0.2.0 gave JSON's null and NULL one key", IsReadable: true);

        // A retraction must compute what the insertion did.
        var corrected = nodes.Where(node => node.Inputs.Any(input => !input.IsAppendOnly))
            .Where(node => node is not ModelNode).SelectMany(node => node.Expressions)
            .SelectMany(expr => expr.Descendants).Select(CorrectionOf).FirstOrDefault(name => name is not null);
        return corrected is null ? null
            : new StateChange($"release 0.2.0 had other results of {corrected} for some values", IsReadable: true);
    }

    private static bool CollectsInOrder(PlanNode node) => node is OverNode over
        && over.Calls.Any(call => call.Name == "array_agg" && Functions.IsKeyed(call.Argument));

    private static string? CorrectionOf(Expr call) => call.Kind != ExprKind.Call ? null : call.Name switch
    {
        "timezone" => "AT TIME ZONE",
        "finite_part" => "stddev and variance",
        "string_to_array" when call.Args[1].Kind != ExprKind.Literal || call.Args[1].Value.IsNull => call.Name,
        "cast" when call.Type.Kind == TypeKind.Json => "casts to jsonb",
        "cardinality" or "array_length" when call.Args[0].Type.Element?.Kind == TypeKind.Array => call.Name,
        "to_jsonb" or "jsonb_build_object" => call.Name,
        _ => null,
    };

    private static string NameOf(PlanNode node) => node switch
    {
        ScanNode scan => $"{scan.Relation.Name}:",
        ValuesNode => "Val",
        ProjectNode => "Pro",
        FilterNode => "Fil",
        UnionNode => "Uni",
        UnnestNode => "Unn",
        JoinNode => "Joi",
        AggregateNode => "Agg",
        WindowNode => "Win",
        TopNode => "Top",
        OverNode => "Ove",
        ModelNode => "Mod",
        _ => "New",
    };
}
