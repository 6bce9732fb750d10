using Millrace.Base.Config;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>
/// The scalar functions and operators, and the choice among overloads. Every function is deterministic, because a
/// retraction must compute what the insertion did. Those in the table return NULL if an argument is NULL.
/// </summary>
public static partial class Functions
{
    private const int NoMatch = 1_000_000;

    /// <summary>The text that functions may build for one row, so that it cannot exhaust the memory.</summary>
    private const int MaxTextBytes = 64 << 20;

    [ThreadStatic]
    private static long _textBytes;

    private static readonly ILookup<string, Overload> Table = Indexed(
    [
        .. NumberFunctions(), .. TextFunctions(), .. PatternFunctions(SqlType.Text, SqlType.Boolean, SqlType.Integer),
        .. ByteFunctions(), .. TimeFunctions(), .. IntervalFunctions(), .. JsonFunctions(), .. JsonPathFunctions(),
        .. UuidFunctions(SqlType.Uuid),

        // The first of equally good overloads wins, and to_char takes an untyped value for a time.
        .. NumberFormatFunctions(SqlType.Numeric),
    ]);

    public static IEnumerable<string> Names =>
        Table.Select(group => group.Key).Concat(GenericNames).Concat(ArrayNames).Concat(JsonNames).Concat(SetNames);

    /// <exception cref="SqlException">There is no such function for these types.</exception>
    public static Expr Call(string name, params Expr[] args)
    {
        if ((TreeCall(name, args) ?? RangeCall(name, args) ?? NetworkCall(name, args)) is { } ofOtherType)
            return ofOtherType;
        var comparesElements = name is "@>" or "<@" or "&&" && Array.Exists(args, IsArray)
            && HaveUniqueTexts(Array.FindAll(args, arg => arg.Type.Kind != TypeKind.Unknown));
        foreach (var arg in Table.Contains(name) && !comparesElements ? args : [])
            Collations.NoteOtherType(arg.Type);
        var special = CitextCall(name, args) ?? ArrayCall(name, args) ?? Generic(name, args) ?? QuotingCall(name, args)
            ?? JsonCall(name, args) ?? TimeCall(name, args) ?? WrittenJsonCall(name, args);
        if (special is not null)
            return special;
        if (args.Length > 0 && name is "like" or "ilike" or "~" or "~*" or "!~" or "!~*" or "octet_length")
            args = [args[0].WithPadding(), .. args[1..]];
        return Overloaded(Table, name, args) ?? SpelledCall(name, args) ?? throw Undefined(name, args);
    }

    public static Expr And(IEnumerable<Expr> conditions) => conditions.ToArray() switch
    {
        [] => Expr.True,
        [var only] => only,
        var all => Call("and", all),
    };

    /// <summary>Resets what functions count and note on this thread, for the next row or statement.</summary>
    internal static void BeginRow()
    {
        _textBytes = 0;
        _hasMadeJsonText = false;
    }

    internal static Func<Eval[], Eval> Strict(Func<Datum, Datum> function) => args =>
    {
        var first = args[0];
        return row => first(row) is { IsNull: false } a ? function(a) : default;
    };

    internal static SqlException Undefined(string name, Expr[] args)
    {
        var types = args.Select(arg => arg.Type.Plain.ToString()).ToList();
        if (!char.IsLetter(name[0]))
        {
            types.Insert(types.Count - 1, name);
            return new SqlException(SqlState.UndefinedFunction, $"operator does not exist: {string.Join(' ', types)}")
            {
                Hint = "Add an explicit cast.",
            };
        }
        return new SqlException(
            SqlState.UndefinedFunction, $"function {name}({string.Join(", ", types)}) does not exist")
        {
            Hint = HintFor(name),
        };
    }

    private static ILookup<string, Overload> Indexed(IEnumerable<Overload> overloads) =>
        overloads.SelectMany(overload => overload.Names.Split(' '), (overload, name) => (name, overload))
            .ToLookup(pair => pair.name, pair => pair.overload);

    /// <summary>Calls the overload that fits the arguments best; null if none fits.</summary>
    private static Expr? Overloaded(ILookup<string, Overload> table, string name, Expr[] args)
    {
        var best = table[name].Where(overload => overload.Parameters.Length == args.Length)
            .Select(overload => (Overload: overload, Cost: Cost(overload, args)))
            .Where(it => it.Cost < NoMatch).OrderBy(it => it.Cost).FirstOrDefault().Overload;
        if (best is null)
            return null;
        args = [.. args.Zip(best.Parameters, Coercions.Widen)];
        if (best.Subject is { } subject
            && args.Index().All(it => it.Index == subject || it.Item.Kind == ExprKind.Literal))
            CheckConstants(best, args, subject);
        name = best.Names.Split(' ')[0];
        return Zoned(name, args) ?? MySqlLike(name, args)
            ?? Expr.Call(name, best.Result, args, Collated(name, args) ?? best.Compiler);
    }

    private static string? HintFor(string name)
    {
        var forms = Table[name].Concat(Sets[name])
            .Select(it => $"{name}({string.Join<SqlType>(", ", it.Parameters)})").ToList();
        if (forms.Count > 0)
            return $"There is {string.Join(", ", forms)}.";
        List<string> known =
            [.. Names, .. AggregateCall.Names, "row_number", "rank", "dense_rank", "lag", "lead", "now"];
        if (known.Contains(name))
            return "Check the number and the types of the arguments.";
        if (Remedies.ForFunction(name) is { } remedy)
            return remedy;
        return NearestName.Of(name, known, Math.Max(1, name.Length / 3)) is { } near
            ? $"Did you mean \"{near}\"?" : null;
    }

    /// <summary>Refuses a wrong unit, zone or pattern with the statement, since a view would drop every row.</summary>
    private static void CheckConstants(Overload overload, Expr[] args, int subject)
    {
        var evals = Array.ConvertAll(args, arg => arg.Compile());
        var type = overload.Parameters[subject];
        evals[subject] = _ => type.Kind switch
        {
            TypeKind.Text or TypeKind.Bytea => Datum.Of(""u8),
            TypeKind.Json => Jsonb.Null,
            TypeKind.Numeric => Datum.OfScaled(0, 0),
            _ => Datum.Of(0),
        };
        try
        {
            overload.Compiler(evals)([]);
        }
        catch (SqlException e) when (type.Kind == TypeKind.Json
            ? JsonPaths.IsOfData(e) && e.State != SqlState.InvalidRegex
            : type.Kind == TypeKind.Text && e.State is SqlState.InvalidDateTime or SqlState.InvalidText)
        {
            // The sample does not fit the pattern or the path, which says nothing about those.
        }
    }

    /// <summary>Computes what depends only on the second argument once, as long as that stays the same.</summary>
    private static Overload Prepared<T>(
        string names, SqlType subject, SqlType result, Func<string, T> prepare, Func<T, Datum, Datum> function) =>
        new(names, [subject, SqlType.Text], result, args =>
        {
            var prepared = Remembering(prepare);
            return Strict(args, a => function(prepared(a[1]), a[0]));
        }, Subject: 0);

    /// <summary>The same for a function whose first argument names a unit or a zone.</summary>
    private static Overload ByName<T>(
        string names, SqlType subject, SqlType result, Func<string, T> prepare, Func<T, Datum, Datum> function) =>
        new(names, [SqlType.Text, subject], result, args =>
        {
            var prepared = Remembering(prepare);
            return Strict(args, a => function(prepared(a[0]), a[1]));
        }, Subject: 1);

    /// <summary>Keeps the result for the last text.</summary>
    private static Func<Datum, T> Remembering<T>(Func<string, T> prepare)
    {
        (Datum Text, T Value) last = default;
        return text =>
        {
            if (Datum.Compare(last.Text, text) != 0)
                last = (text, prepare(text.Text));
            return last.Value;
        };
    }

    /// <summary>Prefers exact types, then near ones. An untyped value prefers another argument's type, then text.
    /// </summary>
    private static int Cost(Overload overload, Expr[] args) => args.Zip(overload.Parameters, (arg, to) =>
        arg.Type.Kind switch
        {
            TypeKind.Array when !Casts.IsImplicit(arg.Type, to) => NoMatch,
            var kind when kind == to.Kind => 0,
            TypeKind.Unknown when args.Any(other => other.Type.Kind == to.Kind) => 0,
            TypeKind.Unknown => to.Kind is TypeKind.Text or TypeKind.Double ? 1 : 2,
            var kind when Casts.IsImplicit(arg.Type, to) && to.Kind != TypeKind.Real => 3 * (to.Kind - kind),
            _ => NoMatch,
        }).Sum();

    private static Overload Of(string names, SqlType a, SqlType result, Func<Datum, Datum> function) =>
        new(names, [a], result, Strict(function));

    private static Overload Of(
        string names, SqlType a, SqlType b, SqlType result, Func<Datum, Datum, Datum> function) =>
        new(names, [a, b], result, args =>
        {
            var first = args[0];
            var second = args[1];
            return row => first(row) is { IsNull: false } x && second(row) is { IsNull: false } y
                ? function(x, y) : default;
        });

    private static Overload Of(string names, SqlType[] parameters, SqlType result, Func<Datum[], Datum> function) =>
        new(names, parameters, result, args => Strict(args, function));

    private static Eval Strict(Eval[] args, Func<Datum[], Datum> function)
    {
        var values = new Datum[args.Length];
        return row =>
        {
            for (var i = 0; i < args.Length; i++)
            {
                if ((values[i] = args[i](row)).IsNull)
                    return default;
            }
            return function(values);
        };
    }

    /// <summary>Calls a function also if some arguments are NULL.</summary>
    private static Eval Lax(Eval[] args, Func<Datum[], Datum> function)
    {
        var values = new Datum[args.Length];
        return row =>
        {
            for (var i = 0; i < args.Length; i++)
                values[i] = args[i](row);
            return function(values);
        };
    }

    private static SqlException Invalid(string message) => new(SqlState.InvalidParameter, message);

    private static SqlException NullArgument(string message) => new(SqlState.NullNotAllowed, message);

    private static SqlException BadSubscript(string message) => new(SqlState.SubscriptError, message);

    /// <param name="Names">The name and its synonyms, separated by spaces.</param>
    /// <param name="Subject">The text or time to work on, if the other arguments only say how.</param>
    private sealed record Overload(
        string Names, SqlType[] Parameters, SqlType Result, Func<Eval[], Eval> Compiler, int? Subject = null);
}
