using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

/// <summary>A function that fits a call.</summary>
/// <param name="Types">Those of its parameters.</param>
/// <param name="Arguments">For each parameter; null where its default applies.</param>
internal sealed record Overload(CreateFunction Function, SqlType[] Types, Expr?[] Arguments);

/// <summary>Chooses among the functions that users have created under one name.</summary>
internal static class Overloads
{
    /// <summary>Returns null if the arguments do not fit the parameters.</summary>
    public static Overload? Match(CreateFunction function, SqlType[] types, Term call, Expr[] args)
    {
        var parameters = function.Parameters.ToList();
        var last = parameters.Count - 1;
        if (parameters is [.., { IsVariadic: true }] && args.Length > last && call.Text == function.BareName)
        {
            var element = types[last].Element;
            if (element is not null && !args[last..].All(arg => Fits(arg.Type, element)))
                return null;
            var rest = Array.ConvertAll(args[last..], it => it.Cast(element ?? it.Type));
            args = [.. args[..last], Functions.Call("array", rest)];
        }
        var placed = new Expr?[parameters.Count];
        foreach (var (position, arg) in args.Index())
        {
            var index = call.Args[position].Parameter is { } name
                ? parameters.FindIndex(it => it.Name == name) : position;
            if (index < 0 || index > last || placed[index] is not null || !Fits(arg.Type, types[index]))
                return null;
            placed[index] = arg;
        }
        var isComplete = placed.Zip(parameters).All(it => it.First is not null || it.Second.Default is not null);
        return isComplete ? new Overload(function, types, placed) : null;
    }

    /// <summary>As in PostgreSQL, exact types count most, and then the preferred type of each category.</summary>
    /// <exception cref="SqlException">Several fit equally well.</exception>
    public static Overload? Best(IEnumerable<Overload> fitting) =>
        fitting.GroupBy(RankOf).MaxBy(group => group.Key)?.ToList() switch
        {
            null => null,
            [var only] => only,
            var equal => throw new SqlException(SqlState.AmbiguousFunction,
                $"the call fits {string.Join(" and ", equal.Select(it => it.Function.Name))} equally well")
            {
                Hint = "Cast its arguments.",
            },
        };

    private static bool Fits(SqlType from, SqlType to) => to.Name switch
    {
        "anyarray" or "anycompatiblearray" => from.Kind is TypeKind.Array or TypeKind.Unknown,
        "anynonarray" => from.Kind != TypeKind.Array,
        _ => CreateFunction.IsPolymorphic(to) || Casts.IsImplicit(from, to),
    };

    private static (int Exact, int Preferred, int ForUntyped, bool IsFixed) RankOf(Overload overload)
    {
        var casts = overload.Arguments.Zip(overload.Types, (arg, type) => (From: arg?.Type.Plain, To: type)).ToList();
        var untyped = casts.Where(it => it.From == SqlType.Unknown).Select(it => it.To).ToList();
        return (casts.Count(it => it.From == it.To),
            casts.Count(it => it.From is { Kind: not TypeKind.Unknown } && it.From != it.To && IsPreferred(it.To)),
            untyped.Count(IsPreferred) + untyped.Count(SqlType.Text.Equals),
            overload.Function.Parameters is not [.., { IsVariadic: true }]);
    }

    private static bool IsPreferred(SqlType type) =>
        type == SqlType.Text || type.Kind is TypeKind.Double or TypeKind.TimestampTz;
}
