using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;

namespace Millrace.Streams.Binding;

// PostgreSQL reads the rows of a function or of VALUES in their order, and applications rely on that without ORDER BY.
// Where the order can show in a result, such rows get hidden numbers as their sort keys.
public sealed partial class Binder
{
    /// <summary>Whether a result depends on the order of the FROM clause that is being bound.</summary>
    private bool _keepsOrder;

    /// <summary>Queries over topics sort the values instead, because Flink cannot number such rows.</summary>
    private static bool CanKeepOrder() => Meaning.Current.Source() is not null;

    private static SortKey Ascending(Expr key) => new(key, IsDescending: false, NullsFirst: false);

    /// <summary>An order in which the rows that a function makes of one input row stay together.</summary>
    private static IReadOnlyList<SortKey> OrderOfRows(Scope input) => input.OrderBy.Count > 0 ? input.OrderBy
        : [.. (input.Node.Keys.MinBy(key => key.Length) ?? []).Select(input.Node.Reference).Select(Ascending)];

    /// <summary>The order of a join whose right side is computed for each left row.</summary>
    private IReadOnlyList<SortKey> LateralOrder(Scope left, IReadOnlyList<SortKey> right) =>
        !_keepsOrder ? [] : right.Count == 0 ? left.OrderBy
        : [.. OrderOfRows(left), .. right.Select(key => key with { Expr = key.Expr.Shift(left.Columns.Count) })];

    /// <summary>Whether a term has a call that sees its rows in the order of the FROM clause.</summary>
    private bool SeesInputOrder(Term term) => term.Args.Any(SeesInputOrder) || term switch
    {
        { Kind: not TermKind.Call } or { IsDistinct: true } or { OrderBy: [_, ..] } => false,
        { Over: { } over } => over is { PartitionBy: [], OrderBy: [] }
            && term.Text is "row_number" or "lag" or "lead" or "ntile",
        _ => term.Text is "array_agg" or "string_agg" or "jsonb_agg" or "json_agg" or "jsonb_object_agg"
            or "json_object_agg" || OverloadsOf(term).Any(IsFold),
    };

    private Scope BindInput(FromItem? from, bool keepsOrder)
    {
        var before = _keepsOrder;
        _keepsOrder = keepsOrder;
        var scope = from is null ? NoTable() : BindFrom(from);
        _keepsOrder = before;
        return scope;
    }
}
