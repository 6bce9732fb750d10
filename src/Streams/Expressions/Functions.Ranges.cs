using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>PostgreSQL's range types, whose values arrive as text.</summary>
public static partial class Functions
{
    /// <summary>Reads a text as a range, in the zone of the query; null for any other cast.</summary>
    internal static Expr? RangeCast(Expr value, SqlType to)
    {
        if (SubtypeOf(to) is not { } subtype)
            return null;
        if (to.Declared is not null)
            (value.Detail as UntypedParameter)?.Infer(to);
        if (value.Typed() is not { Type.Kind: TypeKind.Text } text)
            return null;
        var written = InZone(subtype);
        return RangeResult($"to_{to.OtherName}", to, [text],
            Strict(it => SqlRange.Parse(it, written).Format(subtype)));
    }

    /// <summary>Returns null if the type is no range. To a query of an earlier release, a range is text.</summary>
    internal static SqlType? SubtypeOf(SqlType range) =>
        range is { Kind: TypeKind.Text, OtherName: { } name } && !Meaning.Current.IsReleased
            ? SqlRange.Subtypes.GetValueOrDefault(name) : null;

    private static Expr RangeResult(string name, SqlType type, Expr[] args, Func<Eval[], Eval> compiler) =>
        Collations.Labeled(Expr.Call(name, type, args, compiler), type.Collation);

    /// <summary>Returns null for any other call.</summary>
    private static Expr? RangeCall(string name, Expr[] args)
    {
        if (SqlRange.Subtypes.TryGetValue(name, out var ofBounds) && args.Length is 2 or 3)
            return NewRange(name, ofBounds, args);
        if (name is "lower" or "upper" && args is [{ Type: { Declared: not null, OtherName: { } other } }]
            && other.EndsWith("multirange", StringComparison.Ordinal))
            throw SqlException.Unsupported($"{name} of a multirange", hint: "Compute it in the database.");
        if (Array.Find(args, arg => SubtypeOf(arg.Type) is not null)?.Type is not { } type
            || SubtypeOf(type) is not { } subtype)
            return null;
        return args switch
        {
            [var range] => RangeProperty(name, range, subtype),
            [var part, var whole] when name == "<@" => RangeCall("@>", [whole, part]),
            [_, _] when args.All(it => it.Type.Kind == TypeKind.Unknown || SubtypeOf(it.Type) == subtype) =>
                RangeOperator(name, args, type, subtype),
            [var range, var item] when name == "@>" && Casts.IsImplicit(item.Type, subtype) =>
                Expr.Call("range_has", SqlType.Boolean, [range, item.Widen(subtype)], all => Strict(all, a => Datum.Of(
                    SqlRange.Parse(a[0], subtype).Contains(new(new(a[1], IsAfter: false), new(a[1], IsAfter: true)))))),
            _ => null,
        };
    }

    private static Expr NewRange(string name, SqlType subtype, Expr[] args) => RangeResult(
        name, Meaning.Current.Declared(SqlType.Other(name)),
        [.. args[..2].Select(it => it.Expect(subtype, "a bound")),
            args is [_, _, var brackets] ? TextArgument(brackets, name) : TextOf("[)")],
        all => Lax(all, a => SqlRange.Of(a[0], a[1], a[2].IsNull ? [] : a[2].Bytes, subtype).Format(subtype)));

    private static Expr? RangeProperty(string name, Expr range, SqlType subtype)
    {
        return name switch
        {
            "lower" => Make(subtype, it => it.Low.Value),
            "upper" => Make(subtype, it => it.High.Value),
            "isempty" => Flag(it => it.IsEmpty),
            "lower_inc" => Flag(it => it.Low is { Infinity: 0, IsAfter: false }),
            "upper_inc" => Flag(it => it.High is { Infinity: 0, IsAfter: true }),
            "lower_inf" => Flag(it => it is { IsEmpty: false, Low.Infinity: < 0 }),
            "upper_inf" => Flag(it => it.High.Infinity > 0),
            _ => null,
        };

        Expr Flag(Func<SqlRange, bool> test) => Make(SqlType.Boolean, it => Datum.Of(test(it)));

        Expr Make(SqlType type, Func<SqlRange, Datum> read) =>
            Expr.Call($"range_{name}", type, [range], Strict(it => read(SqlRange.Parse(it, subtype))));
    }

    private static Expr? RangeOperator(string name, Expr[] args, SqlType type, SqlType subtype)
    {
        return name switch
        {
            "=" or "<>" or "<" or "<=" or ">" or ">=" => Comparison(name, Array.ConvertAll(Ranges(), AsSortable)),
            "@>" => Flag((a, b) => a.Contains(b)),
            "&&" => Flag((a, b) => !a.Intersect(b).IsEmpty),
            "<<" => Flag((a, b) => a.Precedes(b)),
            ">>" => Flag((a, b) => b.Precedes(a)),
            "-|-" => Flag((a, b) => a.Meets(b) || b.Meets(a)),
            "*" => Range((a, b) => a.Intersect(b)),
            "range_merge" => Range((a, b) => a.Merge(b)),
            "+" => Range((a, b) => a.Precedes(b) == a.Meets(b) && b.Precedes(a) == b.Meets(a) ? a.Merge(b)
                : throw new SqlException(SqlState.DataException, "the union of the ranges would have a gap")),
            _ => null,
        };

        Expr[] Ranges() => Array.ConvertAll(args, it => it.Type.Kind == TypeKind.Unknown ? RangeCast(it, type)! : it);

        Expr Flag(Func<SqlRange, SqlRange, bool> test) =>
            Expr.Call($"range {name}", SqlType.Boolean, Ranges(), OfBoth((a, b) => Datum.Of(test(a, b))));

        Expr Range(Func<SqlRange, SqlRange, SqlRange> combine) =>
            RangeResult($"range {name}", type, Ranges(), OfBoth((a, b) => combine(a, b).Format(subtype)));

        Func<Eval[], Eval> OfBoth(Func<SqlRange, SqlRange, Datum> function) =>
            all => Strict(all, a => function(SqlRange.Parse(a[0], subtype), SqlRange.Parse(a[1], subtype)));
    }
}
