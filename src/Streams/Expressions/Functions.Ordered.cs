using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>
/// Aggregates order their values ascending. One that needs another order aggregates pairs of a sort key and a value,
/// and drops the keys from its result.
/// </summary>
public static partial class Functions
{
    internal static Expr Keyed(Expr value, IReadOnlyList<SortKey> order) => Row([SortBytes(order), value]);

    /// <summary>Bytes whose order is that of some sort keys.</summary>
    internal static Expr SortBytes(IReadOnlyList<SortKey> order)
    {
        var directions = order.Select(DirectionOf);
        return Expr.Call(string.Join('_', directions.Prepend("sort")), SqlType.Bytea,
            [.. order.Select(key => key.Expr)], all =>
            {
                var writer = new RowWriter();
                return row =>
                {
                    writer.Reset();
                    for (var i = 0; i < all.Length; i++)
                        writer.Sorted(all[i](row), order[i].IsDescending, order[i].NullsFirst);
                    return Datum.Of(writer.Span);
                };
            });
    }

    private static string DirectionOf(SortKey key) => key switch
    {
        { IsDescending: false, NullsFirst: false } => "asc",
        { IsDescending: false, NullsFirst: true } => "asc_nulls_first",
        { IsDescending: true, NullsFirst: true } => "desc",
        _ => "desc_nulls_last",
    };

    internal static bool IsKeyed(Expr value) => value.Is("row") && value.Args[0] is { Kind: ExprKind.Call } key
        && key.Name.StartsWith("sort", StringComparison.Ordinal);

    /// <param name="pairs">A result of <see cref="Keyed"/>, or an array of them.</param>
    internal static Expr Unkeyed(Expr pairs) => pairs.Type.Element is { } pair
        ? Expr.Call("unkeyed", SqlType.ArrayOf(pair.Fields[1].Type), [pairs],
            Strict(all => Datum.Of(Array.ConvertAll(all.Items, it => it.Items[1]))))
        : Expr.Call("unkeyed", pairs.Type.Fields[1].Type, [pairs], Strict(it => it.Items[1]));
}
