using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>The functions that return a set. Each is computed as an array of its rows, and NULL has none.</summary>
public static partial class Functions
{
    private static ILookup<string, Overload> Sets => field ??= Indexed(
    [
        .. SeriesFunctions(), .. JsonSetFunctions(SqlType.Json, SqlType.Text, Jsonb.AsText), .. JsonPathSets(),
        .. MatchSets(),
    ]);

    private static IEnumerable<string> SetNames => Sets.Select(group => group.Key)
        .Concat(["unnest", "generate_subscripts", "string_to_table", "regexp_split_to_table"]);

    public static bool ReturnsSet(string name) => SetNames.Contains(name);

    /// <summary>The names of a function's columns. If there are several, each row is a struct of them.</summary>
    public static IReadOnlyList<string> SetColumns(string name) => name switch
    {
        _ when name.Contains("_each", StringComparison.Ordinal) => ["key", "value"],
        _ when name.Contains("_array_elements", StringComparison.Ordinal) => ["value"],
        _ => [name],
    };

    /// <summary>Binds a function that returns a set, as the array of its rows.</summary>
    /// <exception cref="SqlException">There is no such function for these types.</exception>
    public static Expr Set(string name, params Expr[] args) => (name, args) switch
    {
        ("unnest", [{ Type.Kind: TypeKind.Json } json]) => json.Cast(SqlType.ArrayOf(SqlType.Json)),
        ("unnest", [var array]) when Dimensions(array.Type) > 1 && Meaning.Current.Source()?.Product == "postgresql" =>
            Flattened(array),
        ("unnest", [var array]) when IsArray(array) => array,
        ("string_to_table", _) => Call("string_to_array", args),
        ("regexp_split_to_table", _) => Call("regexp_split_to_array", args),
        ("generate_subscripts", [var array, var dimension]) =>
            Set("generate_series", Integer(1), Call("array_length", array, dimension)),
        ("generate_subscripts", [var array, var dimension, var isReversed]) => Call("case", isReversed,
            Set("generate_series", Call("array_length", array, dimension), Integer(1), Integer(-1)),
            Set(name, array, dimension)),
        ("generate_series", [{ Type.Kind: TypeKind.Date } start, var end, _]) when !end.Type.IsTimestamp =>
            Set(name, [start.Cast(SqlType.TimestampTz), .. args[1..]]),
        _ => CitextCall(name, args) ?? WrittenJsonCall(name, args) ?? Overloaded(Sets, name, args)
            ?? throw Undefined(name, args),
    };

    /// <summary>The members of a json constant keep their order and repeated keys, unlike those of jsonb.</summary>
    /// <param name="rows">What the function returns for the constant as jsonb.</param>
    internal static Expr AsWritten(string name, Expr rows, string json)
    {
        if (name is not ("json_each" or "json_each_text" or "json_object_keys") || rows.Kind != ExprKind.Literal
            || Meaning.Current.IsReleased)
            return rows;
        var members = Jsonb.Members(Datum.Of(json))
            .Select(it => Jsonb.ObjectOf([(it.Key, JsonValues.Normalize(it.Value.Bytes))]))
            .Select(member => Set(name, Expr.Literal(member, SqlType.Json)).Value.Items[0]);
        return Expr.Literal(Datum.Of([.. members]), rows.Type);
    }

    private static IEnumerable<Overload> SeriesFunctions()
    {
        const string Name = "generate_series";
        var one = Datum.OfScaled(1, 0);
        foreach (var type in new[] { SqlType.Integer, SqlType.BigInt })
        {
            yield return Of(Name, type, type, SqlType.ArrayOf(type), (a, b) => Integers(a.Long, b.Long, 1));
            yield return Of(Name, [type, type, type], SqlType.ArrayOf(type),
                a => Integers(a[0].Long, a[1].Long, a[2].Long));
        }
        var number = SqlType.Numeric;
        yield return Of(Name, number, number, SqlType.ArrayOf(number),
            (a, b) => Series(a, b, 1, it => Numeric.Add(it, one)));
        yield return Of(Name, [number, number, number], SqlType.ArrayOf(number),
            a => Series(a[0], a[1], a[2].Numeric.Unscaled.Sign, it => Numeric.Add(it, a[2])));
        foreach (var time in new[] { SqlType.Timestamp, SqlType.TimestampTz })
        {
            yield return Of(Name, [time, time, SqlType.Interval], SqlType.ArrayOf(time),
                a => Series(a[0], a[1], Math.Sign(a[2].Long), it => Moved(it, a[2], 1)));
        }
    }

    private static Datum Integers(long start, long end, long step)
    {
        var count = step == 0 ? throw ZeroStep() : Int128.Max(0, ((Int128)end - start + step) / step);
        var items = new Datum[Limited(long.CreateSaturating(count * ElementBytes)) / ElementBytes];
        for (var i = 0; i < items.Length; i++)
            items[i] = Datum.Of((long)(start + ((Int128)i * step)));
        return Datum.Of(items);
    }

    private static Datum Series(Datum start, Datum end, int direction, Func<Datum, Datum> next)
    {
        if (direction == 0)
            throw ZeroStep();
        var items = new List<Datum>();
        for (var item = start; direction * Datum.Compare(item, end) <= 0; item = next(item))
        {
            var isBoxed = item.Kind == DatumKind.Numeric && !item.IsInline(out _);
            Limited(isBoxed ? (4 * ElementBytes) + item.Numeric.Unscaled.GetByteCount() : ElementBytes);
            items.Add(item);
        }
        return Datum.Of(items.ToArray());
    }

    private static SqlException ZeroStep() => Invalid("step size cannot equal zero");

    private static Overload[] JsonSetFunctions(SqlType json, SqlType text, Func<Datum, Datum> asText)
    {
        return
        [
            Rows("array_elements", '[', json, it => it.Value),
            Rows("array_elements_text", '[', text, it => asText(it.Value)),
            Rows("object_keys", '{', text, it => it.Key),
            Rows("each", '{', Pair(json), it => Datum.Of([it.Key, it.Value])),
            Rows("each_text", '{', Pair(text), it => Datum.Of([it.Key, asText(it.Value)])),
        ];

        SqlType Pair(SqlType value) => SqlType.StructOf([new("key", text), new("value", value)]);

        Overload Rows(string name, char open, SqlType row, Func<(Datum Key, Datum Value), Datum> select) =>
            Of($"jsonb_{name} json_{name}", json, SqlType.ArrayOf(row), a => a.Bytes[0] == open
                ? Datum.Of([.. Jsonb.Members(a).Select(select)])
                : throw Invalid($"jsonb_{name} needs an {(open == '[' ? "array" : "object")}"));
    }

    private static Overload[] MatchSets()
    {
        var rows = SqlType.ArrayOf(SqlType.ArrayOf(SqlType.Text));
        return
        [
            Matching("regexp_matches", [], rows, All),
            Matching("regexp_matches", [SqlType.Text], rows, All, flagsAt: 2, allowsGlobal: true),
        ];

        static Datum All(CompiledPattern regex, Datum[] a) => Counted([.. Matches(regex, a[0].Text, 1)
            .Take(a is [_, _, var flags] && flags.Bytes.Contains((byte)'g') ? int.MaxValue : 1).Select(Groups)]);
    }
}
