using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>Inserts casts by PostgreSQL's rules.</summary>
public static class Coercions
{
    /// <summary>Converts as CAST does. A string literal is parsed at once, so that its error has a place.</summary>
    public static Expr Cast(this Expr value, SqlType to)
    {
        if (value.Type == to && Functions.Rewrites(value.Type, to))
            return Collations.Labeled(
                Expr.Call($"to_{to.OtherName}", to, [value], Functions.Strict(Functions.Normalizer(value.Type, to))),
                to.Leaf.Collation);
        if (value.Type == to)
            return to.Leaf.Collation is { Origin: > CollationOrigin.Database } own
                ? Collations.Labeled(value, own) : value;
        if (value.Type.Kind == TypeKind.Unknown)
        {
            (value.Detail as UntypedParameter)?.Infer(to.Plain);
            if (value.Kind == ExprKind.Parameter)
                return new Expr(ExprKind.Parameter, to, "") { Index = value.Index };
        }
        var convert = Casts.Find(value.Type, to)
            ?? throw new SqlException(SqlState.CannotCoerce, $"cannot cast type {value.Type} to {to}");
        if (Functions.ZonedCast(value, to, convert) is { } zoned)
            return zoned;
        if (value.Type.Kind == TypeKind.Text && (to.IsTimestamp || to.Kind == TypeKind.Date)
            && Meaning.Current.IsReleased && convert is var parse)
            convert = text => Datum.Of(Times.Checked(parse(text).Long));
        if (Functions.Rewrites(value.Type, to)
            && (convert, Functions.Normalizer(value.Type, to)) is var (read, rewrite))
            convert = text => rewrite(read(text));
        return value.Kind == ExprKind.Literal && value.Type.Kind == TypeKind.Unknown
            ? Expr.Literal(value.Value.IsNull ? default : convert(value.Value), to)
            : Expr.Call("cast", to, [value], Functions.Strict(convert));
    }

    /// <summary>Converts implicitly.</summary>
    /// <param name="what">The place of the value, for the error.</param>
    public static Expr Expect(this Expr value, SqlType to, string what) =>
        value.Type.Plain == to ? value : Casts.IsImplicit(value.Type, to) ? value.Cast(to)
        : throw new SqlException(SqlState.DatatypeMismatch, $"{what} must be type {to}, not type {value.Type}");

    /// <summary>Converts as INSERT does: also to a narrower number, and to text that must fit.</summary>
    public static Expr Assign(this Expr value, SqlType to, string column)
    {
        if (to.Kind == TypeKind.Text && to.Labels is null)
            return Expr.Call("cast", to, [value.Cast(SqlType.Text)], Functions.Strict(text => Casts.Fit(text, to)));
        return Casts.IsImplicit(value.Type, to) || Casts.IsImplicit(to, value.Type) ? value.Cast(to)
            : throw new SqlException(SqlState.DatatypeMismatch,
                $"column \"{column}\" is of type {to} but expression is of type {value.Type}");
    }

    /// <summary>Makes a value without a type text.</summary>
    public static Expr Typed(this Expr value) => value.Type.Kind == TypeKind.Unknown ? value.Cast(SqlType.Text) : value;

    /// <summary>Makes equal values have equal encodings: 1.5 and 1.50 are one key.</summary>
    public static Expr AsKey(this Expr value) => value.Type switch
    {
        { Kind: TypeKind.Numeric, Precision: null } => Functions.Call("trim_scale", value),
        { IsPadded: true, Precision: null, IgnoresCase: false } => value.Cast(SqlType.Text).Cast(value.Type),
        { Kind: TypeKind.Interval } => Functions.Folded(value),
        { Declared: not null, OtherName: "numrange" or "nummultirange" } => Functions.WithoutScales(value),
        _ => Collations.Equatable(value.Typed())[0],
    };

    /// <summary>Replaces an enum, jsonb, a range, an address or collated text by a key that sorts alike.</summary>
    public static Expr AsOrdered(this Expr value) => AsOrdered([value])[0];

    /// <summary>The same for values that are compared with each other, and so need one collation.</summary>
    internal static Expr[] AsOrdered(Expr[] values) =>
        Array.ConvertAll(Collations.Ordered(Array.ConvertAll(values, Functions.AsSortable)), AsPosition);

    private static Expr AsPosition(Expr value)
    {
        if ((value.Type.Element ?? value.Type) is not { Labels: not null } type || value.Type.Kind == TypeKind.Map)
            return value;
        var position = Enums.Positions(type);
        return value.Type.Element is null
            ? Expr.Call("enum_position", SqlType.Integer, [value], Functions.Strict(position))
            : Expr.Call("enum_position", SqlType.ArrayOf(SqlType.Integer), [value], Functions.Strict(
                all => Datum.Of(Array.ConvertAll(all.Items, label => label.IsNull ? label : position(label)))));
    }

    /// <summary>In PostgreSQL, text[] takes a literal or an array of any number of dimensions.</summary>
    internal static SqlType WithDimensionsOf(Expr value, SqlType type)
    {
        const int MaxDimensions = 6;
        if (type is { Kind: TypeKind.Array, Element.Kind: not TypeKind.Array } && value.Type.Kind == TypeKind.Array
            && value.Type.Element is { Kind: TypeKind.Array } inner)
            return SqlType.ArrayOf(WithDimensionsOf(Expr.Column(0, inner, ""), type));
        if (value is not { Kind: ExprKind.Literal, Type.Kind: TypeKind.Unknown, Value.IsNull: false }
            || type is not { Kind: TypeKind.Array, Element.Kind: not TypeKind.Array })
            return type;
        var dimensions = value.Value.Text.TakeWhile(c => c is '{' or ' ').Count(c => c == '{');
        for (var i = 1; i < Math.Min(dimensions, MaxDimensions); i++)
            type = SqlType.ArrayOf(type);
        return type;
    }

    /// <summary>Makes character(n) text with its padding, for the few functions that see it. In MySQL none does.
    /// </summary>
    internal static Expr WithPadding(this Expr value) =>
        value.Type is { IsPadded: true, IgnoresCase: false }
            ? Expr.Call("padded", SqlType.Text, [value], all => all[0]) : value;

    /// <summary>The type to which all values convert implicitly.</summary>
    public static SqlType CommonType(IEnumerable<SqlType> types, string what)
    {
        var common = types.Aggregate(SqlType.Unknown, Wider);
        return common.Kind == TypeKind.Unknown ? SqlType.Text : Collations.Derive(common, types);

        SqlType Wider(SqlType a, SqlType b)
        {
            if (a == b && a.IsAddress && b is { IsAddress: true, OtherName: Network.Inet })
                return b;
            if (b.Kind == TypeKind.Unknown || a == b)
                return a;
            if (a.Kind == TypeKind.Unknown)
                return b;

            // A type of the catalog, such as "char", cannot hold every value of its kind.
            if (a is { Kind: TypeKind.Text, Name: not null, Labels: null } && b.Kind == TypeKind.Text)
                return Wider(SqlType.Text, b);

            // A source's tables get an enum's new labels one by one.
            if (a.Declared is not null && a.Declared == b.Declared && (Enums.Includes(a, b) || Enums.Includes(b, a)))
                return Enums.Includes(a, b) ? a : b;
            if (a.Kind == b.Kind && (a.Labels ?? b.Labels) is not null)
                return SqlType.Text;
            if (Casts.IsImplicit(b, a))
                return a.Plain;
            return Casts.IsImplicit(a, b) ? b.Plain
                : throw new SqlException(SqlState.DatatypeMismatch, $"{what} types {a} and {b} cannot be matched");
        }
    }

    /// <summary>Converts values to their common type, but leaves those whose representation is already its.</summary>
    internal static Expr[] Unify(Expr[] values, string what, out SqlType type)
    {
        var common = CommonType(values.Select(value => value.Type), what);
        type = common = values.Any(value => value.Type.Kind == TypeKind.Unknown) ? common.Plain : common;
        return Array.ConvertAll(values, value => value.Widen(common));
    }

    /// <summary>Casts only if that changes how the value is held, so that a column stays a column in a join key.
    /// </summary>
    internal static Expr Widen(this Expr value, SqlType to) =>
        (value.Type.Plain == to.Plain && !Functions.Rewrites(value.Type, to))
        || (value.Type.IsInteger && to.IsInteger)
        || (value.Type.IsTimestamp && to.IsTimestamp && Meaning.Current.Zone().IsUtc) ? value : value.Cast(to);
}
