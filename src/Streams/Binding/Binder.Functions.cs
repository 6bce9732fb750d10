using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

// The functions of CREATE FUNCTION. A body is bound over a row of its parameters, which the arguments then replace.
public sealed partial class Binder
{
    /// <summary>Expressions are walked recursively, and functions that call each other multiply their depth.</summary>
    private const int MaxInlinedDepth = 4 * Limits.Depth;

    /// <summary>The functions whose bodies are being bound.</summary>
    private readonly HashSet<string> _calling = [];

    /// <summary>The bodies that this layer has bound. Equal calls get equal expressions, as GROUP BY needs.</summary>
    private List<Inlined> _inlined = [];

    /// <summary>Checks a function, and returns the objects that it uses.</summary>
    /// <exception cref="SqlException">The function is invalid.</exception>
    internal static IReadOnlyList<string> Check(CreateFunction function, BindContext context) =>
        context.NewMeaning().Apply(() => Attempt(
            context with { IsBatch = true }, binder => Located(function.Name.At, () => binder.Check(function))));

    private List<string> Check(CreateFunction function)
    {
        var types = ParameterTypesOf(function);
        // A body of such types is checked at each call.
        if (types.Any(CreateFunction.IsPolymorphic))
            return [.. _uses.Distinct()];
        foreach (var (parameter, type) in function.Parameters.Zip(types).Where(it => it.First.Default is not null))
            BindDefault(parameter).Expect(type, "the default");
        var unknown = Array.ConvertAll(types, type => new Expr(ExprKind.Parameter, type, ""));
        InBodyOf(function, () => BindBody(function, unknown));
        return [.. _uses.Distinct()];
    }

    private IReadOnlyList<CreateFunction> OverloadsOf(Term call) =>
        call.Function is { } name ? _context.FindFunctions($"{name}") : [];

    /// <summary>Whether a term has a part whose value only binding can tell to be constant.</summary>
    private bool InvolvesFunction(Term term) => (term.Kind == TermKind.Parameter && _calling.Count > 0)
        || OverloadsOf(term).Count > 0 || term.Args.Any(InvolvesFunction);

    private SqlType[] ParameterTypesOf(CreateFunction function) =>
        [.. function.Parameters.Select(it => CreateFunction.IsPolymorphic(it.Type) ? it.Type : Resolve(it.Type))];

    /// <summary>A built-in function comes first, unless the call names a schema or a parameter.</summary>
    private Expr BindAnyFunction(Term call, Expr[] args, Scope scope)
    {
        var overloads = OverloadsOf(call);
        // Extensions put their functions, some of which are built in here, into one of these schemas.
        var mayBeBuiltIn = call.Function is not { IsQualified: true } name
            || (overloads.Count == 0 && name.Schema is null or "extensions");
        try
        {
            if (mayBeBuiltIn && call.Args.All(arg => arg.Parameter is null))
                return BindBuiltIn(call, args, scope);
        }
        catch (SqlException e) when (e.State == SqlState.UndefinedFunction && overloads.Count > 0)
        {
            // A user's function may fit.
        }
        catch (SqlException e) when (e.State == SqlState.WrongObjectType && overloads.Any(IsFold))
        {
            // No built-in aggregate has this name, and a user's may take the DISTINCT or the FILTER.
        }
        if (overloads.Any(IsFold) && Choose(call, args, overloads) is { Function.Fold: { } fold } it)
            return BindFold(call, it, fold, scope);
        if (call.IsDistinct || call.Filter is not null || call.Over is not null || call.OrderBy.Count > 0)
            throw SqlException.Unsupported($"{call.Text} as an aggregate or a window function");
        return Inline(Choose(call, args, overloads), call.At);
    }

    private static bool IsFold(CreateFunction function) => function.Fold is not null;

    /// <summary>As in PostgreSQL, t.f is f(t) if the row has no such column.</summary>
    private Expr BindMemberOrCall(Term member, Scope scope)
    {
        var family = new Name(member.Text + CreateFunction.AnyParameters, member.At);
        try
        {
            return BindMember(member, scope);
        }
        catch (SqlException e) when (e.UnknownName == member.Text && _context.FindFunctions(family.Text).Count > 0)
        {
            var call = Term.Call(member.Text, member.At, member.Args);
            return BindCall(call with { Function = family with { IsQualified = true } }, scope);
        }
    }

    private Overload Choose(Term call, Expr[] args, IReadOnlyList<CreateFunction> overloads)
    {
        var uses = _uses.Count;
        var best = Overloads.Best(
            overloads.Select(it => Overloads.Match(it, ParameterTypesOf(it), call, args)).OfType<Overload>());
        _uses.RemoveRange(uses, _uses.Count - uses);
        var given = call.Args.Zip(
            args, (term, arg) => (term.Parameter is { } name ? $"{name} => " : "") + arg.Type.Plain);
        return best ?? throw new SqlException(SqlState.UndefinedFunction,
            $"function {SchemaNames.Key(call.Function?.Schema, call.Text)}({string.Join(", ", given)}) does not exist")
        {
            Hint = overloads.Count > 0
                ? "Check the names and the types of the arguments. SHOW FUNCTIONS lists the types."
                : "Define it with CREATE FUNCTION. A built-in function takes its arguments in order, without names.",
        };
    }

    private Expr Inline(Overload overload, Position at)
    {
        var function = overload.Function;
        _uses.Add(function.Name.Text);
        var args = Converted(overload.Types, [.. overload.Arguments.Zip(
            function.Parameters, (given, parameter) => given ?? InFunction(() => BindDefault(parameter)))]);
        Expr[] parameters =
            [.. args.Select((arg, i) => Correlation.IsConstant(arg) ? arg : Expr.Column(i, arg.Type, $"${i + 1}"))];
        var inlined = _inlined.Find(
            it => it.Function == function.Name.Text && it.Parameters.Zip(parameters).All(IsSame));
        if (inlined is null)
            _inlined.Add(
                inlined = new(function.Name.Text, parameters, InFunction(() => BindBody(function, parameters))));
        var result = inlined.Body.Rewrite(Argument);
        return result.Depth <= MaxInlinedDepth ? result : throw Limits.TooDeep(at);

        Expr InFunction(Func<Expr> bind) => Inside($"function {function.Name}", () => InBodyOf(function, bind));

        // A pending part can be refused later, and its place is then that of the call.
        Expr? Argument(Expr part) => part.Kind switch
        {
            ExprKind.Column => args[part.Index],
            ExprKind.Subquery or ExprKind.Set or ExprKind.Prediction =>
                new Expr(part.Kind, part.Type, part.Name, [.. part.Args.Select(arg => arg.Rewrite(Argument))])
                {
                    Detail = part.Detail,
                    At = at,
                },
            _ => null,
        };

        static bool IsSame((Expr First, Expr Second) pair) =>
            pair.First.IsSame(pair.Second) && $"{pair.First}" == $"{pair.Second}"
            && pair.First.Type.Leaf.Collation == pair.Second.Type.Leaf.Collation;
    }

    /// <summary>An untyped argument of a polymorphic parameter takes its type from the others.</summary>
    private static Expr[] Converted(SqlType[] types, Expr[] args)
    {
        var elements = args.Zip(types).Where(it => CreateFunction.IsPolymorphic(it.Second))
            .Select(it => IsArray(it.Second) ? it.First.Type.Element ?? SqlType.Unknown : it.First.Type);
        var common = Coercions.CommonType(elements, "argument").Plain;
        return [.. args.Zip(types, (arg, type) => arg.Expect(Actual(type), "an argument"))];

        SqlType Actual(SqlType type) =>
            !CreateFunction.IsPolymorphic(type) ? type : IsArray(type) ? SqlType.ArrayOf(common) : common;

        static bool IsArray(SqlType type) => type.Name is "anyarray" or "anycompatiblearray";
    }

    private Expr BindDefault(FunctionParameter parameter) => BindOperand(parameter.Default!, NoTable(), "a default");

    /// <summary>A body sees nothing of the calling query, and the columns that its tables have now.</summary>
    private Expr InBodyOf(CreateFunction function, Func<Expr> bind)
    {
        if (!_calling.Add(function.Name.Text))
            throw SqlException.Unsupported("a function that calls itself", hint: "Use WITH RECURSIVE.");
        var with = _with;
        var generation = _generation;
        _with = null;
        _generation = function.Generation;
        var result = Within(null, bind);
        _with = with;
        _generation = generation;
        _calling.Remove(function.Name.Text);
        return result;
    }

    private sealed record Inlined(string Function, Expr[] Parameters, Expr Body);
}
