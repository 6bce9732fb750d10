using Millrace.Streams.Expressions;
using Millrace.Streams.Values;

namespace Millrace.Streams.Serving;

/// <summary>A column or an expression of a key or an index.</summary>
/// <param name="Value">As a query names it.</param>
/// <param name="Key">What it is sorted by, such as the position of an enum's label.</param>
internal sealed record KeyPart(Expr Value, SortKey Key)
{
    /// <summary>The expression whose encoded values have the key's order.</summary>
    public Expr Stored { get; } = Key.IsDescending || Key.NullsFirst || Key.Expr.Type.Kind == TypeKind.Interval
        ? Functions.SortBytes([Key]) : Key.Expr;

    /// <summary>The part that is sorted as ORDER BY sorts a value.</summary>
    public static KeyPart Ordered(Expr value, bool isDescending = false, bool nullsFirst = false) =>
        new(value, new SortKey(value.AsKey().AsOrdered(), isDescending, nullsFirst));

    /// <summary>Whether equal values have equal keys. The elements of a list are stored as they are.</summary>
    public static bool Supports(SqlType type) => type.Kind < TypeKind.Array
        || (type is { Kind: TypeKind.Array, Element: { Kind: not TypeKind.Numeric } element } && HasOneForm(element));

    /// <summary>Whether equal values of a type have equal bytes.</summary>
    public static bool HasOneForm(SqlType type) => Supports(type) && Sample(type).AsKey().Kind == ExprKind.Column;

    public bool Sorts(Expr expr) => Plain(expr).IsSame(Plain(Key.Expr));

    /// <summary>Returns null if the rows that meet a restriction are not adjacent in this part's order.</summary>
    public PartBound? BoundOf(Restriction restriction)
    {
        var operand = Plain(restriction.Operand);
        var value = Plain(Value);
        var isDirect = operand.IsSame(value);
        if (!isDirect && !(operand.Is("cast") && operand.Args[0].IsSame(value)))
            return BoundOfKey(restriction, operand);
        if (restriction.IsRange && !Sorts(Value))
            return null;
        var key = KeyFrom(it => it == Value);
        var type = Value.Type;
        if (isDirect)
        {
            var hasScale = type is { Kind: TypeKind.Numeric, Precision: not null };
            return new PartBound(this, restriction, key) { Convert = hasScale ? it => Casts.Fit(it, type) : null };
        }
        if (type.Kind == TypeKind.Date && operand.Type.IsTimestamp)
            return !restriction.IsRange ? null : new PartBound(this, restriction with { IsStrict = false }, key)
            {
                // A day begins less than a day from its beginning in UTC.
                Convert = time => time.Long is long.MinValue or long.MaxValue ? time
                    : Datum.Of((time.Long / Times.Day) + (restriction.Comparison == Comparison.Above ? -1 : 1)),
            };
        return !IsReversible(type, operand.Type, restriction.IsRange) ? null
            : new PartBound(this, restriction, key) { Convert = Casts.Find(operand.Type, type) };
    }

    private static Expr Sample(SqlType type) => Expr.Column(0, type, "");

    /// <summary>Whether casting back restores every value.</summary>
    private static bool IsReversible(SqlType from, SqlType to, bool keepsOrder) => to.Kind switch
    {
        _ when to.Precision is not null || to.IsPadded => false,
        TypeKind.Numeric => from.IsInteger,
        TypeKind.Double => from.Kind is TypeKind.SmallInt or TypeKind.Integer,
        TypeKind.Text => !keepsOrder && (from.IsInteger || from.IsPadded),
        _ => false,
    };

    /// <summary>Removes the calls that change no comparison, such as the casts that drivers add.</summary>
    private static Expr Plain(Expr expr) =>
        expr.Is("trim_scale") || expr.Is(Functions.FoldedName) ? Plain(expr.Args[0]) : Uncast(expr);

    private static Expr Uncast(Expr expr) =>
        expr.Rewrite(it => it.Is("cast") && KeepsValue(it.Args[0].Type, it.Type) ? Uncast(it.Args[0]) : null);

    private static bool KeepsValue(SqlType from, SqlType to)
    {
        var isWider = from.Kind < to.Kind && ((from.IsInteger && to.IsInteger) || (from.IsFloat && to.IsFloat));
        var isHeldAlike = from.Kind == to.Kind || isWider || (from.Kind, to.Kind) is (TypeKind.Uuid, TypeKind.Text);
        return isHeldAlike && !from.IsPadded
            && to is { Kind: < TypeKind.Array, Precision: null, IsPadded: false, Labels: null };
    }

    /// <summary>For a comparison of keys, or of what the key is made from, such as text without its case.</summary>
    private PartBound? BoundOfKey(Restriction restriction, Expr operand)
    {
        for (var stage = Key.Expr; stage != Value && stage.Args is [var next]; stage = next)
        {
            if (Plain(stage).IsSame(operand) && (!restriction.IsRange || stage == Key.Expr))
                return new PartBound(this, restriction, KeyFrom(it => it == stage));
        }
        return null;
    }

    /// <summary>Computes the key from a row that has only the value of a part of its expression.</summary>
    private Eval KeyFrom(Func<Expr, bool> isGiven) =>
        Stored.Rewrite(it => isGiven(it) ? Sample(it.Type) : null).Compile();
}
