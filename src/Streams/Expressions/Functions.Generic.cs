using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

public static partial class Functions
{
    private static IEnumerable<string> GenericNames =>
    [
        "coalesce", "nullif", "greatest", "least", "concat", "concat_ws", "num_nulls", "num_nonnulls", "pg_typeof",
        "format", "quote_ident", "quote_literal", "quote_nullable",
    ];

    /// <summary>Binds the calls that accept any type or do not return NULL for NULL; null if it is none.</summary>
    private static Expr? Generic(string name, Expr[] args) => (name, args.Length) switch
    {
        ("and" or "or", _) => Logical(name, Array.ConvertAll(args, arg => Condition(arg, name))),
        ("not", 1) => Expr.Call(name, SqlType.Boolean, [Condition(args[0], name)], Strict(a => Datum.Of(!a.IsTrue))),
        ("is null", 1) => Test(name, IgnoringJsonForm(args[0].Typed()), value => value.IsNull),
        ("is true", 1) => Test(name, Condition(args[0], name), value => value.IsTrue),
        ("is false", 1) => Test(name, Condition(args[0], name), value => !value.IsNull && !value.IsTrue),
        ("=" or "<>" or "<" or "<=" or ">" or ">=", 2) => Comparison(name, Comparable(name, args)),
        ("is distinct from", 2) => Expr.Call(name, SqlType.Boolean, Comparable("=", args),
            all => row => Datum.Of(Datum.Compare(all[0](row), all[1](row)) != 0)),
        ("in", _) => Expr.Call(name, SqlType.Boolean, Comparable("=", args), In),
        ("any", 2) => Any(args[0], args[1]),
        (_, 2) when name.Split(' ') is ["any" or "all", _] => Quantified(name, args[0], args[1]),
        _ when name.Split(' ') is ["variadic", var function] => Variadic(function, args),
        ("~~" or "~~*", 2) => Call(name == "~~" ? "like" : "ilike", args),
        ("!~~" or "!~~*", 2) => Call("not", Call(name[1..], args)),
        ("case", _) => Case(args),
        ("coalesce" or "ifnull", > 0) => Expr.Call(
            "coalesce", args: Coercions.Unify(args, "COALESCE", out var type), type: type, compiler: Coalesce),
        ("nullif", 2) => Case([Call("=", args), Expr.Literal(default, SqlType.Unknown), args[0]]),
        ("greatest" or "least", > 0) => Extreme(name, Coercions.Unify(args, name, out var type), type),
        ("array", _) => Expr.Call(name, args: Coercions.Unify(args, "ARRAY", out var type), type: SqlType.ArrayOf(type),
            compiler: all => row => Datum.Of(Array.ConvertAll(all, item => item(row)))),
        ("row", > 0) => Row(Array.ConvertAll(args, arg => arg.Typed())),
        ("[]", 2) => Subscript(args[0], args[1]),
        ("num_nulls" or "num_nonnulls", _) => Expr.Call(name, SqlType.Integer, [.. args.Select(Coercions.Typed)],
            all => Lax(all, a => Datum.Of(a.Count(value => value.IsNull == (name == "num_nulls"))))),
        ("to_char", 2) when args[0].Type.IsFloat => Call(name, args[0].Cast(SqlType.Numeric), args[1]),
        ("pg_typeof", 1) => Expr.Literal(Datum.Of(TypeName(args[0].Type)), SqlType.Text),
        ("substring", 3) when args[2].Type.Kind is TypeKind.Text or TypeKind.Unknown && !IsNumeral(args[2])
            && args[1].Type.Kind is TypeKind.Text or TypeKind.Unknown =>
            Call(name, args[0], Call("similar_to_escape", args[1], args[2])),
        ("||", 2) when args.Any(arg => arg.Type.Kind is TypeKind.Text or TypeKind.Unknown)
            && args.All(arg => arg.Type.Kind is not (TypeKind.Bytea or TypeKind.Json or TypeKind.Array)) =>
            Expr.Call(name, SqlType.Text, AsText(args), all => Strict(all, a => Join(Datum.Of(""u8), a))),
        ("concat", _) => Call("concat_ws", [Expr.Literal(Datum.Of(""u8), SqlType.Text), .. args]),
        ("concat_ws", > 0) => Expr.Call(name, SqlType.Text, Array.ConvertAll(args, AsOutput), all => row =>
            Array.ConvertAll(all, arg => arg(row)) is [{ IsNull: false }, ..] a ? Join(a[0], a.AsSpan(1)) : default),
        _ => OfKsql(name, args),
    };

    /// <summary>Whether an argument without a type is a number, which substring takes for a length.</summary>
    private static bool IsNumeral(Expr arg) => arg.Type.Kind == TypeKind.Unknown
        && (arg.Kind != ExprKind.Literal || (!arg.Value.IsNull && int.TryParse(arg.Value.Bytes, out _)));

    private static string TypeName(SqlType type) => type switch
    {
        { Kind: TypeKind.Array } => $"{TypeName(LeafType(type))}[]",
        { Declared: { Schema: "" or "pg_catalog" or "public" } own } => QuotedName(own.Name),
        { Declared: { } own } => $"{QuotedName(own.Schema)}.{QuotedName(own.Name)}",
        { IsPadded: true } => "character",
        { Kind: TypeKind.Text, Precision: not null } => "character varying",
        _ => $"{type.Plain}",
    };

    /// <summary>Binds a call whose last argument is an array of its remaining arguments.</summary>
    private static Expr Variadic(string name, Expr[] args)
    {
        var array = IsArray(args[^1]) ? Flattened(args[^1])
            : throw new SqlException(SqlState.DatatypeMismatch, "VARIADIC argument must be an array");
        var type = array.Type.Element!;
        return array switch
        {
            { Kind: ExprKind.Literal, Value.IsNull: true } => name == "format" ? Call(name, args[..^1])
                : Expr.Literal(default, Call(name, [.. args[..^1], Sample(), Sample()]).Type),
            { Kind: ExprKind.Literal } =>
                Call(name, [.. args[..^1], .. array.Value.Items.Select(item => Expr.Literal(item, type))]),
            _ when array.Is("array") => Call(name, [.. args[..^1], .. array.Args]),
            _ => throw SqlException.Unsupported("VARIADIC with an array of varying length", hint: "List the values."),
        };

        Expr Sample() => Expr.Column(0, type, "");
    }

    private static Expr TextArgument(Expr arg, string name) => arg.Type.Kind == TypeKind.Text ? arg.Widen(SqlType.Text)
        : arg.Expect(SqlType.Text, $"argument of {name}");

    private static Expr Condition(Expr arg, string name) =>
        arg.Expect(SqlType.Boolean, $"argument of {name.ToUpperInvariant()}");

    private static Expr[] AsText(Expr[] args) =>
        Array.ConvertAll(args, arg => InetText(arg, SqlType.Text) ?? arg.Widen(SqlType.Text));

    /// <summary>A value as a client shows it, which differs from its cast to text for a boolean.</summary>
    private static Expr AsOutput(Expr arg) => arg.Type.Kind == TypeKind.Boolean
        ? arg.Cast(SqlType.Text with { Precision = 1 }) : arg.WithPadding().Widen(SqlType.Text);

    private static Expr Test(string name, Expr arg, Func<Datum, bool> test) =>
        Expr.Call(name, SqlType.Boolean, [arg], all => row => Datum.Of(test(all[0](row))));

    private static Expr Logical(string name, Expr[] args) => Expr.Call(name, SqlType.Boolean, args, all =>
    {
        var decisive = name == "or";
        return row =>
        {
            var result = Datum.Of(!decisive);
            foreach (var arg in all)
            {
                var value = arg(row);
                if (value.IsNull)
                    result = value;
                else if (value.IsTrue == decisive)
                    return value;
            }
            return result;
        };
    });

    /// <summary>Replaces values by keys whose bytes compare as the values do.</summary>
    private static Expr[] Comparable(string name, Expr[] args)
    {
        var keys = Collations.Equatable(OfOneType(name, args));
        return name is "=" or "<>" ? keys : Coercions.AsOrdered(keys);
    }

    private static Expr[] OfOneType(string name, Expr[] args)
    {
        if (Array.Find(args, arg => !Casts.IsImplicit(arg.Type, args[0].Type)
            && !Casts.IsImplicit(args[0].Type, arg.Type)) is { } odd)
            throw Undefined(name, [args[0], odd]);
        if (args.Any(arg => arg.Type.IsPadded))
            return ComparablePadded(args);
        var type = Coercions.CommonType(args.Select(arg => arg.Type), name).Plain;
        if (type.Kind == TypeKind.Real && args.Any(arg => arg.Type.IsNumber && !arg.Type.IsFloat))
            type = SqlType.Double;
        return Array.ConvertAll(args, arg => arg.Widen(type));
    }

    /// <summary>Beside character(n), the trailing spaces of a literal or a varchar do not count either.</summary>
    private static Expr[] ComparablePadded(Expr[] args)
    {
        if (args[0].Type.Precision is not null && args.All(arg => arg.Type == args[0].Type))
            return args;
        return Array.ConvertAll(args, BesidePadded);
    }

    private static Expr BesidePadded(Expr arg)
    {
        if (arg.Type == SqlType.Text)
        {
            if (arg.Type.Variant != TypeVariant.Varchar || Meaning.Current.IsReleased)
                return arg;
            Meaning.Current.Uses.Add("the comparison of varchar with char(n) without trailing spaces");
        }
        return arg.Widen(SqlType.Text with { IsPadded = true }).Cast(SqlType.Text);
    }

    private static Expr Comparison(string name, Expr[] args) => Expr.Call(name, SqlType.Boolean, args, all =>
    {
        var left = all[0];
        var right = all[1];
        var ifLess = name.Contains('<');
        var ifEqual = name.Contains('=');
        var ifGreater = name.Contains('>');
        return row => left(row) is { IsNull: false } a && right(row) is { IsNull: false } b
            ? Datum.Of(Datum.Compare(a, b) switch { < 0 => ifLess, 0 => ifEqual, _ => ifGreater }) : default;
    });

    private static Eval In(Eval[] all)
    {
        var items = new Datum[all.Length - 1];
        return row =>
        {
            for (var i = 0; i < items.Length; i++)
                items[i] = all[i + 1](row);
            return Contains(items, all[0](row));
        };
    }

    private static Datum Contains(Datum[] items, Datum value)
    {
        var result = Datum.Of(false);
        foreach (var item in items)
        {
            if (item.IsNull || value.IsNull)
                result = default;
            else if (Datum.Compare(item, value) == 0)
                return Datum.Of(true);
        }
        return result;
    }

    private static Expr Any(Expr value, Expr array)
    {
        if (array.Type.Kind is not (TypeKind.Array or TypeKind.Unknown))
            throw new SqlException(SqlState.WrongObjectType, "ANY requires an array or a subquery");
        array = IsArray(value) ? array : Flattened(array);
        if (array.Type.Element is { IsPadded: true } && value.Type == SqlType.Text)
            value = BesidePadded(value);
        var type = Coercions.CommonType([value.Type, array.Type.Element ?? SqlType.Unknown], "ANY").Plain;
        if (type.IsPadded)
            return Any(value.Cast(SqlType.Text), array.Cast(SqlType.ArrayOf(type)).Cast(SqlType.ArrayOf(SqlType.Text)));
        Expr[] operands = [value.Widen(type), array.Cast(SqlType.ArrayOf(type))];
        if (!HaveUniqueTexts(operands))
            Collations.NoteOtherType(type);
        var keys = Array.ConvertAll(operands, it => Collations.Equatable(Collations.ComparedAs(it, type))[0]);
        return Expr.Call("any", SqlType.Boolean, keys,
            all => row => all[1](row) is { IsNull: false } items ? Contains(items.Items, all[0](row)) : default);
    }

    private static Expr Case(Expr[] args)
    {
        Coercions.Unify([.. args.Where((_, i) => i % 2 == 1), args[^1]], "CASE", out var type);
        return Expr.Call("case", type,
            [.. args.Select((arg, i) => i % 2 == 1 || i == args.Length - 1 ? arg.Widen(type) : Condition(arg, "when"))],
            all => row =>
            {
                for (var i = 0; i < all.Length - 1; i += 2)
                {
                    if (all[i](row).IsTrue)
                        return all[i + 1](row);
                }
                return all[^1](row);
            });
    }

    private static Eval Coalesce(Eval[] all) => row =>
    {
        foreach (var arg in all)
        {
            if (arg(row) is { IsNull: false } value)
                return value;
        }
        return default;
    };

    private static Expr Extreme(string name, Expr[] args, SqlType type) =>
        (type is { Kind: TypeKind.Text, IsAddress: true } or { Element.Labels: not null }
            ? Expr.Column(0, type, "").AsOrdered() : Collations.SortKeyOf(Expr.Column(0, type, ""))) is { } key
            ? Expr.Call($"{name}_{key.Name}", type, args, all => Extreme(name, all, OfValue(key.Compile())))
            : Expr.Call(name, type, args,
                all => Extreme(name, all, type.Labels is null ? value => value : Enums.Positions(type)));

    private static Func<Datum, Datum> OfValue(Eval ofColumn) => value => ofColumn([value]);

    private static Eval Extreme(string name, Eval[] all, Func<Datum, Datum> rank)
    {
        var sign = name == "least" ? -1 : 1;
        return row =>
        {
            Datum best = default;
            foreach (var arg in all)
            {
                if (arg(row) is { IsNull: false } value
                    && (best.IsNull || sign * Datum.Compare(rank(value), rank(best)) > 0))
                    best = value;
            }
            return best;
        };
    }

    private static Expr Row(Expr[] args) => Expr.Call(
        "row", SqlType.StructOf(args.Select((arg, i) => new SqlField($"f{i + 1}", arg.Type))), args,
        all => row => Datum.Of(Array.ConvertAll(all, item => item(row))));

    private static Expr Subscript(Expr container, Expr index) => container.Type.Kind switch
    {
        TypeKind.Array =>
            Expr.Call("[]", container.Type.Element!, [container, index.Expect(SqlType.BigInt, "an index")],
            all => Strict(all, a => a[1].Long >= 1 && a[1].Long <= a[0].Items.Length
                ? a[0].Items[a[1].Long - 1] : default)),
        TypeKind.Map => Expr.Call("[]", container.Type.Element!, [container, index.Expect(SqlType.Text, "a key")],
            all => Strict(all, a => a[0].Items.Chunk(2).FirstOrDefault(
                entry => Datum.Compare(entry[0], a[1]) == 0)?[1] ?? default)),
        TypeKind.Json when index is { Kind: ExprKind.Literal, Value.Kind: DatumKind.Bytes }
            && int.TryParse(index.Value.Bytes, out _) => Call("#>", container, Call("array", index)),
        TypeKind.Json => Call("->", container, index),
        _ => throw new SqlException(SqlState.DatatypeMismatch, $"cannot subscript type {container.Type}"),
    };

    /// <summary>Joins the values that are not NULL.</summary>
    internal static Datum Join(Datum separator, ReadOnlySpan<Datum> values)
    {
        var length = 0L;
        foreach (var value in values)
            length += value.IsNull ? 0 : value.Bytes.Length + separator.Bytes.Length;
        var text = Limited(length) <= 256 ? stackalloc byte[256] : new byte[length];
        var at = 0;
        foreach (var value in values)
        {
            if (value.IsNull)
                continue;
            value.Bytes.CopyTo(text[at..]);
            separator.Bytes.CopyTo(text[(at + value.Bytes.Length)..]);
            at += value.Bytes.Length + separator.Bytes.Length;
        }
        return Datum.Of(text[..Math.Max(0, at - separator.Bytes.Length)]);
    }

    internal static int Limited(long length) => length <= MaxTextBytes && (_textBytes += length) <= MaxTextBytes
        ? (int)length : throw new SqlException(
            SqlState.LimitExceeded, $"a row's computed text and arrays exceed {MaxTextBytes >> 20} MiB");
}
