using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>The functions of arrays. An array of several dimensions is an array of arrays.</summary>
public static partial class Functions
{
    /// <summary>What an element counts against the limit of a row's computed values.</summary>
    private const int ElementBytes = 16;

    private const int MaxDimensions = 6;

    private static IEnumerable<string> ArrayNames =>
    [
        "array_append", "array_cat", "array_dims", "array_fill", "array_length", "array_lower", "array_ndims",
        "array_position", "array_positions", "array_prepend", "array_remove", "array_replace", "array_to_string",
        "array_upper", "cardinality", "string_to_array", "trim_array",
    ];

    /// <summary>Binds a function of arrays; null if it is none.</summary>
    private static Expr? ArrayCall(string name, Expr[] args) => (name, args) switch
    {
        ("string_to_array", { Length: 2 or 3 }) => Expr.Call(name, SqlType.ArrayOf(SqlType.Text),
            Array.ConvertAll(args, arg => TextArgument(arg, name)), all => Lax(all, StringToArray)),
        ("array_fill", [var value, var sizes, .. { Length: <= 1 } starts]) => Fill(value.Typed(), sizes, starts),
        ("array_append", [var array, var item]) => Concatenation(array, Call("array", ElementOf(array, item))),
        ("array_prepend", [var item, var array]) => Concatenation(Call("array", ElementOf(array, item)), array),
        ("array_position" or "array_positions", [{ Type.Kind: TypeKind.Unknown } array, var item, ..]) =>
            Call(name, [array.Cast(SqlType.ArrayOf(item.Typed().Type)), .. args[1..]]),
        ("width_bucket", [var value, { Type.Kind: TypeKind.Unknown } bounds]) =>
            Call(name, value, bounds.Cast(SqlType.ArrayOf(value.Typed().Type))),
        _ when !args.Any(IsArray) => null,
        ("array_cat" or "||", [var a, var b]) => Concatenation(AsDeepAs(a, b), AsDeepAs(b, a)),
        ("@>" or "<@" or "&&", [_, _]) => Expr.Call(name, SqlType.Boolean,
            Comparable("=", Array.ConvertAll(args, Flattened)),
            all => Strict(all, a => Datum.Of(name == "<@" ? Has(a[1], a[0], name) : Has(a[0], a[1], name)))),
        ("width_bucket", [var value, var bounds]) when IsArray(bounds) => Expr.Call(name, SqlType.Integer,
            WithElements(bounds, value), all => Strict(all, a => Bucket(a[0].Items, a[1]))),
        (_, [var array, ..]) when IsArray(array) => ElementCall(name, args) ?? ShapeCall(name, args),
        _ => null,
    };

    private static Expr? ElementCall(string name, Expr[] args) => (name, args) switch
    {
        ("array_to_string", [var array, _, .. { Length: <= 1 }]) => Expr.Call(name, SqlType.Text,
            [ElementTexts(array), .. args[1..].Select(arg => TextArgument(arg, name))],
            all => Lax(all, a => a[0].IsNull || a[1].IsNull ? default
                : Join(a[1], a.Length == 2 ? a[0].Items : Array.ConvertAll(a[0].Items, it => it.IsNull ? a[2] : it)))),
        ("array_position" or "array_positions" or "array_remove" or "array_replace", [var array, ..])
            when Dimensions(array.Type) > 1 =>
            throw SqlException.Unsupported($"{name} on an array of several dimensions"),
        ("array_position", [var array, var item]) => Call(name, array, item, Integer(1)),
        ("array_position", [var array, var item, var start]) => OfItems(name, SqlType.Integer,
            [.. WithElements(array, item), start.Expect(SqlType.Integer, "the start")], (items, a) => a[2].IsNull
                ? throw Invalid("initial position must not be null")
                : Positions(items, a[1]).FirstOrDefault(position => position.Long >= a[2].Long)),
        ("array_positions", [var array, var item]) => OfItems(name, SqlType.ArrayOf(SqlType.Integer),
            WithElements(array, item), (items, a) => Datum.Of([.. Positions(items, a[1])])),
        ("array_remove", [var array, var item]) when WithElements(array, item) is var all => OfItems(
            name, all[0].Type, all, (items, a) => Datum.Of(Array.FindAll(items, it => Datum.Compare(it, a[1]) != 0))),
        ("array_replace", [var array, var old, var by]) when WithElements(array, old, by) is var all =>
            OfItems(name, all[0].Type, all,
                (items, a) => Datum.Of(Array.ConvertAll(items, it => Datum.Compare(it, a[1]) == 0 ? a[2] : it))),
        _ => null,
    };

    private static Expr? ShapeCall(string name, Expr[] args)
    {
        var type = args[0].Type;
        return (name, args.Length) switch
        {
            ("cardinality", 1) => Make(SqlType.Integer, a => Datum.Of(
                Dimensions(type) == 1 ? a[0].Items.Length : Leaves(a[0], type).Count())),
            ("array_length" or "array_upper", 2) => Make(SqlType.Integer, a => LengthOf(a[0], type, a[1].Long)),
            ("array_lower", 2) =>
                Make(SqlType.Integer, a => LengthOf(a[0], type, a[1].Long).IsNull ? default : Datum.Of(1)),
            ("array_ndims", 1) =>
                Make(SqlType.Integer, a => a[0].Items.Length == 0 ? default : Datum.Of(Dimensions(type))),
            ("array_dims", 1) => Make(SqlType.Text, a => a[0].Items.Length == 0 ? default : Datum.Of(string.Concat(
                Enumerable.Range(1, Dimensions(type)).Select(at => $"[1:{LengthOf(a[0], type, at).Long}]")))),
            ("trim_array", 2) => Make(type, a => a[1].Long >= 0 && a[1].Long <= a[0].Items.Length
                ? Datum.Of(a[0].Items[..^(int)a[1].Long])
                : throw BadSubscript($"number of elements to trim must be between 0 and {a[0].Items.Length}")),
            ("[:]", _) => Make(type, a => Slice(a[0], type, a.AsSpan(1))),
            _ => null,
        };

        Expr Make(SqlType result, Func<Datum[], Datum> function) => Expr.Call(name, result,
            [args[0], .. args.Skip(1).Select(arg => arg.Expect(SqlType.Integer, "a position or a dimension"))],
            all => Strict(all, function));
    }

    private static bool IsArray(Expr value) => value.Type.Kind == TypeKind.Array;

    private static int Dimensions(SqlType type) => type.Kind == TypeKind.Array ? 1 + Dimensions(type.Element!) : 0;

    private static SqlType LeafType(SqlType type) => type.Kind == TypeKind.Array ? LeafType(type.Element!) : type;

    /// <summary>The elements of all dimensions.</summary>
    private static IEnumerable<Datum> Leaves(Datum array, SqlType type) => type.Element!.Kind != TypeKind.Array
        ? array.Items : array.Items.SelectMany(inner => inner.IsNull ? [] : Leaves(inner, type.Element));

    private static Expr Flattened(Expr array) => Dimensions(array.Type) <= 1 ? array
        : Expr.Call("flatten", SqlType.ArrayOf(LeafType(array.Type)), [array],
            Strict(a => Datum.Of([.. Leaves(a, array.Type)])));

    /// <summary>The elements as a client shows them.</summary>
    private static Expr ElementTexts(Expr array) => Flattened(array).Cast(SqlType.ArrayOf(
        LeafType(array.Type).Kind == TypeKind.Boolean ? SqlType.Text with { Precision = 1 } : SqlType.Text));

    /// <summary>A call that is NULL only if its first argument, an array, is.</summary>
    private static Expr OfItems(string name, SqlType type, Expr[] args, Func<Datum[], Datum[], Datum> function) =>
        Expr.Call(name, type, args, all => Lax(all, a => a[0].IsNull ? default : function(a[0].Items, a)));

    /// <summary>Converts an array and some values, so that these have the type of its elements.</summary>
    private static Expr[] WithElements(Expr array, params Expr[] values)
    {
        var type = Coercions.CommonType([array.Type.Element!, .. values.Select(it => it.Type)], "array").Plain;
        return [array.Cast(SqlType.ArrayOf(type)), .. values.Select(value => value.Widen(type))];
    }

    private static Expr ElementOf(Expr array, Expr item) =>
        IsArray(array) && item.Type.Kind == TypeKind.Unknown ? item.Cast(array.Type.Element!) : item;

    /// <summary>Makes an operand of || an array of itself if the other has a dimension more.</summary>
    private static Expr AsDeepAs(Expr value, Expr other) =>
        value.Type.Kind != TypeKind.Unknown && Dimensions(value.Type) < Dimensions(other.Type)
            ? Call("array", value) : value;

    /// <summary>An array that is NULL counts as empty, unless both are.</summary>
    private static Expr Concatenation(params Expr[] arrays)
    {
        arrays = Coercions.Unify(arrays, "array", out var type);
        return Expr.Call("array_cat", type, arrays, all => Lax(all, a => a[0].IsNull ? a[1] : a[1].IsNull ? a[0]
            : Counted([.. a[0].Items, .. a[1].Items])));
    }

    private static Datum Counted(Datum[] items)
    {
        Limited((long)items.Length * ElementBytes);
        return Datum.Of(items);
    }

    private static IEnumerable<Datum> Positions(Datum[] items, Datum value) =>
        items.Index().Where(it => Datum.Compare(it.Item, value) == 0).Select(it => Datum.Of(it.Index + 1));

    /// <summary>Whether an array has all elements of another, or for &amp;&amp; any. No NULL equals another.</summary>
    private static bool Has(Datum whole, Datum part, string name)
    {
        return name == "&&" ? part.Items.Any(IsThere) : part.Items.All(IsThere);

        bool IsThere(Datum item) => Contains(whole.Items, item).IsTrue;
    }

    private static Datum Bucket(Datum[] bounds, Datum value) => bounds.Any(bound => bound.IsNull)
        ? throw NullArgument("thresholds array must not contain NULLs")
        : Datum.Of(bounds.Count(bound => Datum.Compare(bound, value) <= 0));

    private static Datum LengthOf(Datum array, SqlType type, long dimension)
    {
        if (dimension < 1 || type.Kind != TypeKind.Array || array.IsNull || array.Items.Length == 0)
            return default;
        return dimension == 1 ? Datum.Of(array.Items.Length) : LengthOf(array.Items[0], type.Element!, dimension - 1);
    }

    /// <param name="bounds">The first and the last position for each of the first dimensions.</param>
    private static Datum Slice(Datum array, SqlType type, ReadOnlySpan<Datum> bounds)
    {
        if (bounds.Length > 2 * Dimensions(type))
            return Datum.Of(Array.Empty<Datum>());
        var start = (int)Math.Clamp(bounds[0].Long - 1, 0, array.Items.Length);
        var items = array.Items[start..(int)Math.Clamp(bounds[1].Long, start, array.Items.Length)];
        if (bounds.Length == 2)
            return Datum.Of(items);
        foreach (ref var item in items.AsSpan())
            item = item.IsNull ? item : Slice(item, type.Element!, bounds[2..]);
        return Datum.Of(items.All(item => !item.IsNull && item.Items.Length == 0) ? [] : items);
    }

    private static void RequireFirstSubscripts(Datum starts, int dimensions)
    {
        if (starts.IsNull || starts.Items.Any(start => start.IsNull))
            throw NullArgument("the lower bounds must not be null");
        if (starts.Items.Length != dimensions)
            throw BadSubscript("each dimension needs one lower bound");
        if (starts.Items.Any(start => start.Long != 1))
            throw SqlException.Unsupported("a first subscript other than 1");
    }

    /// <summary>The number of dimensions is part of the result's type, so it must be known in advance.</summary>
    private static Expr Fill(Expr value, Expr sizes, Expr[] lowerBounds)
    {
        var bounds = lowerBounds.Select(it => it.Expect(SqlType.ArrayOf(SqlType.Integer), "the lower bounds"));
        sizes = sizes.Expect(SqlType.ArrayOf(SqlType.Integer), "the dimensions");
        var count = Math.Max(1, sizes.Is("array") ? sizes.Args.Length
            : sizes is { Kind: ExprKind.Literal, Value.IsNull: false } ? sizes.Value.Items.Length : 1);
        var type = Enumerable.Range(0, Math.Min(count, MaxDimensions))
            .Aggregate(value.Type, (inner, _) => SqlType.ArrayOf(inner));
        return Expr.Call("array_fill", type, [value, sizes, .. bounds], all => Lax(all, a =>
        {
            if (a[1].IsNull || a[1].Items.Any(size => size.IsNull))
                throw NullArgument("the dimensions must not be null");
            if (a[1].Items.Any(size => size.Long < 0))
                throw Invalid("the dimensions must not be negative");
            if (a is [_, _, var starts])
                RequireFirstSubscripts(starts, a[1].Items.Length);
            if (a[1].Items.Length > Math.Min(count, MaxDimensions))
                throw SqlException.Unsupported("array_fill with too many dimensions, or a varying number,");
            if (a[1].Items.Length == 0 || a[1].Items.Any(size => size.Long == 0))
                return Datum.Of(Array.Empty<Datum>());
            Limited(long.CreateSaturating(
                a[1].Items.Aggregate((double)RowSize.Of([a[0]]), (bytes, size) => bytes * size.Long)));
            return Enumerable.Reverse(a[1].Items)
                .Aggregate(a[0], (inner, size) => Datum.Of([.. Enumerable.Repeat(inner, (int)size.Long)]));
        }));
    }

    /// <summary>Without a delimiter, each character is an element. A third argument is the text of NULL.</summary>
    private static Datum StringToArray(Datum[] a)
    {
        if (a[0].IsNull)
            return default;
        var parts = a[0].Bytes.IsEmpty || a[1].IsNull
            ? [.. a[0].Text.EnumerateRunes().Select(character => Datum.Of(character.ToString()))] : Split(a[0], a[1]);
        return Datum.Of(a.Length == 2 ? parts
            : Array.ConvertAll(parts, part => Datum.Compare(part, a[2]) == 0 ? default : part));
    }

    /// <summary>Binds an operator with ANY or ALL over an array, whose name is such as "all &lt;".</summary>
    private static Expr Quantified(string name, Expr value, Expr array)
    {
        if (array.Type.Kind is not (TypeKind.Array or TypeKind.Unknown))
            throw new SqlException(SqlState.WrongObjectType, "ANY and ALL require an array or a subquery");
        array = IsArray(array) ? Flattened(array) : array.Cast(SqlType.ArrayOf(value.Typed().Type.Plain));
        value = value.Type.Kind == TypeKind.Unknown ? value.Cast(array.Type.Element!.Plain) : value;
        var test = Call(name[4..], Expr.Column(0, value.Type, ""), Expr.Column(1, array.Type.Element!, ""));
        if (test.Type.Kind != TypeKind.Boolean)
            throw new SqlException(SqlState.WrongObjectType, "ANY and ALL require an operator that returns boolean");
        var decisive = name.StartsWith("any", StringComparison.Ordinal);
        return Expr.Call(name, SqlType.Boolean, [value, array], all =>
        {
            var compiled = test.Compile();
            return Lax(all, pair =>
            {
                var result = pair[1].IsNull ? default : Datum.Of(!decisive);
                foreach (var item in pair[1].IsNull ? [] : pair[1].Items)
                {
                    pair[1] = item;
                    var one = compiled(pair);
                    if (!one.IsNull && one.IsTrue == decisive)
                        return one;
                    result = one.IsNull ? one : result;
                }
                return result;
            });
        });
    }
}
