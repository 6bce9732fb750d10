using System.Globalization;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>What the parts of a JSON path refer to while it runs.</summary>
/// <param name="Current">The value of @.</param>
/// <param name="Last">The last index of the array that is being subscripted.</param>
internal sealed record PathScope(Datum Root, Datum Variables, bool IsLax, Datum Current = default, int Last = 0);

/// <summary>Returns the jsonb values of a path one by one, so that those before an error can be kept.</summary>
internal delegate IEnumerable<Datum> PathItems(PathScope at);

internal delegate IEnumerable<Datum> PathStep(PathScope at, Datum item);

/// <summary>A predicate, which is null if it is unknown.</summary>
internal delegate bool? PathTest(PathScope at);

/// <param name="IsLax">Whether arrays are unwrapped and wrapped as needed, and a missing part is no error.</param>
internal sealed record JsonPath(PathItems Items, bool IsLax);

/// <summary>The steps and the predicates of the SQL/JSON path language.</summary>
internal static class JsonPaths
{
    /// <summary>Whether predicates and the argument silent suppress an error.</summary>
    public static bool IsOfData(SqlException error) => error.State is ['2', '2', ..];

    public static PathItems Variable(string name) => at =>
        [Jsonb.Members(at.Variables).Find(it => it.Key.Text == name).Value is { IsNull: false } value ? value
            : throw new SqlException(SqlState.UndefinedObject, $"could not find jsonpath variable \"{name}\"")];

    public static PathStep Unwrapping(PathStep step) => (at, item) =>
        at.IsLax && Jsonb.IsArray(item) ? Jsonb.Elements(item).SelectMany(inner => step(at, inner)) : step(at, item);

    /// <param name="name">Null for all members.</param>
    public static PathStep Members(string? name, bool isTolerant) => Unwrapping((at, item) =>
    {
        var found = Jsonb.IsObject(item) ? Jsonb.Members(item).FindAll(it => name is null || it.Key.Text == name)
            : null;
        var isMissing = found is null || (found.Count == 0 && name is not null);
        return !isMissing ? found!.Select(it => it.Value)
            : at.IsLax || isTolerant ? [] : throw Failed($"the value is no object with the key {name ?? "*"}");
    });

    /// <param name="ranges">None for all elements.</param>
    public static PathStep Elements(List<(PathItems From, PathItems To)> ranges, bool isTolerant) => (at, item) =>
    {
        if (!Jsonb.IsArray(item) && !at.IsLax)
            return isTolerant ? [] : throw Failed("only an array has subscripts");
        var items = Jsonb.IsArray(item) ? Jsonb.Elements(item) : [item];
        return ranges.Count == 0 ? items : ranges.SelectMany(range =>
        {
            var from = Index(range.From);
            var to = Index(range.To);
            return at.IsLax || isTolerant || (from >= 0 && from <= to && to < items.Count)
                ? items.Where((_, index) => index >= from && index <= to)
                : throw Failed("a subscript is out of bounds");
        });

        long Index(PathItems index) => Casts.Find(SqlType.Numeric, SqlType.Integer)!(
            Datum.Of(OnlyNumber(index(at with { Last = items.Count - 1 })).Numeric.Truncate(0))).Long;
    };

    /// <summary>The values within some levels. The level "last" alone selects the scalars of all levels.</summary>
    public static IEnumerable<Datum> Descendants(Datum item, int from, int to, int level)
    {
        var isSelected = level >= from || (from == int.MaxValue && level > 0 && Jsonb.IsScalar(item));
        var below = level >= to || Jsonb.IsScalar(item) ? []
            : Jsonb.Elements(item).SelectMany(inner => Descendants(inner, from, to, level + 1));
        return isSelected ? below.Prepend(item) : below;
    }

    public static PathStep Method(string name) => name switch
    {
        "type" => (_, item) => [Datum.Of($"\"{Jsonb.TypeOf(item)}\"")],
        "size" => (at, item) => [Jsonb.IsArray(item) ? Datum.Of($"{Jsonb.Elements(item).Count}")
            : at.IsLax ? Datum.Of("1") : throw Failed("only an array has a size")],
        "abs" or "floor" or "ceiling" when Operation(name, 1) is var function =>
            Unwrapping((_, item) => [AsJson(function([OnlyNumber([item])]))]),
        "double" => Unwrapping((_, item) => [AsDouble(item)]),
        _ => throw SqlException.Unsupported($"the method {name}() of a JSON path"),
    };

    public static PathItems Signed(bool isNegative, PathItems operand) => at => Unwrapped(operand, at)
        .Select(item => AsJson(isNegative ? Numeric.Negate(OnlyNumber([item])) : OnlyNumber([item])));

    public static PathItems Arithmetic(string name, PathItems left, PathItems right)
    {
        var function = Operation(name, 2);
        return at => [AsJson(function([OnlyNumber(Unwrapped(left, at)), OnlyNumber(Unwrapped(right, at))]))];
    }

    public static PathTest Exists(PathItems path) => at => Unknowing(() => HasItems(path, at));

    /// <summary>In strict mode, an error after the first item still counts.</summary>
    public static bool HasItems(PathItems path, PathScope at) =>
        at.IsLax ? path(at).Any() : path(at).ToList() is not [];

    /// <summary>Only scalars of one type compare, but null differs from everything else.</summary>
    public static PathTest Comparison(string name, PathItems left, PathItems right) =>
        OfPairs(left, at => Unwrapped(right, at), (a, b) =>
        {
            var type = Jsonb.TypeOf(a);
            if (type != Jsonb.TypeOf(b))
                return Jsonb.IsNull(a) || Jsonb.IsNull(b) ? name is "!=" or "<>" : null;
            if (!Jsonb.IsScalar(a))
                return null;
            var order = type == "number" ? Datum.Compare(OnlyNumber([a]), OnlyNumber([b]))
                : Datum.Compare(Jsonb.AsText(a), Jsonb.AsText(b));
            return name == "!=" ? order != 0 : name.Contains(order < 0 ? '<' : order > 0 ? '>' : '=');
        });

    public static PathTest StartsWith(PathItems text, PathItems prefix) => OfPairs(text, prefix,
        (a, b) => a.Bytes[0] == '"' && b.Bytes[0] == '"' ? a.Bytes.StartsWith(b.Bytes[..^1]) : null);

    /// <summary>The flags are XQuery's, in which a dot matches a newline only with s.</summary>
    public static PathTest LikeRegex(PathItems text, string pattern, string flags)
    {
        if (flags.AsSpan().ContainsAnyExcept("ismq"))
            throw new SqlException(SqlState.SyntaxError, "the flags of like_regex can have only the letters imqs");
        var regex = new PatternFlags(IgnoresCase: flags.Contains('i'), StopsAtNewline: !flags.Contains('s'),
            HasLineAnchors: flags.Contains('m'), IsLiteral: flags.Contains('q')).Compile(pattern);
        return OfPairs(text, _ => [default], (a, _) => a.Bytes[0] == '"' ? regex.IsMatch(Jsonb.AsText(a).Text) : null);
    }

    public static SqlException Failed(string why) => new(SqlState.JsonPathError, $"the JSON path fails: {why}");

    /// <summary>True if any pair is. In strict mode one that is unknown makes the result unknown all the same.
    /// </summary>
    private static PathTest OfPairs(PathItems left, PathItems right, Func<Datum, Datum, bool?> test) => at =>
        Unknowing(() =>
        {
            var others = right(at).ToList();
            var results = Unwrapped(left, at).SelectMany(_ => others, test).ToHashSet();
            return results.Contains(null) && !(at.IsLax && results.Contains(true)) ? null : results.Contains(true);
        });

    private static bool? Unknowing(Func<bool?> test)
    {
        try
        {
            return test();
        }
        catch (SqlException e) when (IsOfData(e))
        {
            return null;
        }
    }

    private static IEnumerable<Datum> Unwrapped(PathItems path, PathScope at) =>
        path(at).SelectMany(item => at.IsLax && Jsonb.IsArray(item) ? Jsonb.Elements(item) : [item]);

    /// <summary>One of SQL's functions of numerics.</summary>
    private static Eval Operation(string name, int count) => Functions.Call(
        name, [.. Enumerable.Range(0, count).Select(i => Expr.Column(i, SqlType.Numeric, ""))]).Compile();

    private static Datum OnlyNumber(IEnumerable<Datum> items) =>
        items.ToList() is [var only] && Numeric.TryParse(only.Text, out var number) ? Datum.Of(number)
            : throw Failed("an operand is not a single number");

    private static Datum AsJson(Datum number) => Datum.Of($"{number.Numeric}");

    private static Datum AsDouble(Datum item) => Jsonb.TypeOf(item) is "number" or "string"
        && double.TryParse(Jsonb.AsText(item).Text, NumberStyles.Float, CultureInfo.InvariantCulture, out var value)
        && double.IsFinite(value)
        ? item.Bytes[0] == '"' ? AsJson(Casts.Find(SqlType.Double, SqlType.Numeric)!(Datum.Of(value))) : item
        : throw Failed("double() needs a finite number, or a string of one");
}
