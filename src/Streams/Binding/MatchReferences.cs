using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

/// <summary>
/// Collects what the conditions and measures of a pattern read from its rows. They are bound in <see cref="Scope"/>,
/// which has the input's columns once for all rows, and then once for each variable.
/// </summary>
internal sealed class MatchReferences(Scope input, IReadOnlyList<string> variables)
{
    public List<MatchReference> References { get; } = [];

    public List<Column> Columns { get; } = [];

    public Scope Scope { get; } = input with
    {
        Columns =
        [
            .. input.Columns.Select(column => column with { Table = null }),
            .. variables.SelectMany(
                _ => input.Columns, (variable, column) => column with { Table = variable, IsMerged = true }),
        ],
    };

    /// <summary>FIRST or LAST, until <see cref="Resolve"/> replaces it.</summary>
    public static Expr Navigation(string name, Expr value, int offset, Position at) =>
        new(ExprKind.Window, value.Type, name, value) { Index = offset, At = at };

    /// <summary>Returns an expression over the references.</summary>
    public Expr Resolve(Expr expr)
    {
        Clauses.Forbid(expr, "MATCH_RECOGNIZE", ExprKind.Subquery, ExprKind.Prediction, ExprKind.Set);
        return expr.Rewrite(part => part switch
        {
            { Kind: ExprKind.Column } => OfRow(part, isFirst: false, offset: 0),
            { Kind: ExprKind.Window, Detail: null } => Navigated(part),
            { Kind: ExprKind.Window or ExprKind.Aggregate } => OfAggregate(part),
            _ => null,
        });
    }

    private Expr Navigated(Expr call)
    {
        Clauses.RequireScalar(call.Args[0], "FIRST or LAST");
        OnlyVariableOf(call);
        var isFirst = call.Name == "first";
        return call.Args[0].Rewrite(it => it.Kind == ExprKind.Column ? OfRow(it, isFirst, call.Index) : null);
    }

    private Expr OfRow(Expr column, bool isFirst, int offset)
    {
        var reference = new RowReference(VariableOf(column.Index), isFirst, offset, column.Index % input.Columns.Count);
        var name = $"{(isFirst ? "first" : "last")}({Prefix(reference.Variable)}{column.Name}, {offset})";
        return Add(reference, References.IndexOf(reference), name, column.Type);
    }

    private Expr OfAggregate(Expr expr)
    {
        if (expr is not { Kind: ExprKind.Aggregate, Detail: PendingCall { Call.IsDistinct: false } }
            || expr.Name is not ("count" or "sum" or "avg" or "min" or "max"))
            throw SqlException.Unsupported($"this call of {expr.Name} in MATCH_RECOGNIZE", expr.At,
                "Use FIRST, LAST, count, sum, avg, min or max, without DISTINCT and OVER.");
        var variable = OnlyVariableOf(expr);
        var shift = -((variable ?? -1) + 1) * input.Columns.Count;
        var call = PendingCall.Of(expr).Call.Map(operand => operand.Shift(shift));
        var known = References.FindIndex(it => it is AggregateReference { Call: var other } && it.Variable == variable
            && other.Name == call.Name && other.Argument.IsSame(call.Argument) && other.Filter.IsSame(call.Filter));
        return Add(new AggregateReference(variable, call), known, $"{Prefix(variable)}{call}", call.Type);
    }

    /// <param name="known">The index of an equal reference, or -1.</param>
    private Expr Add(MatchReference reference, int known, string name, SqlType type)
    {
        if (known >= 0)
            return Expr.Column(known, type, name);
        References.Add(reference);
        Columns.Add(new Column(name, type));
        return Expr.Column(Columns.Count - 1, type, name);
    }

    private string Prefix(int? variable) => variable is { } index ? $"{variables[index]}." : "";

    private int? VariableOf(int column) => column < input.Columns.Count ? null : (column / input.Columns.Count) - 1;

    private int? OnlyVariableOf(Expr call) => call.Columns.Select(VariableOf).Distinct().ToList() switch
    {
        [] => null,
        [var only] => only,
        _ => throw new SqlException(
            SqlState.SyntaxError, $"the columns in a call of {call.Name} must be of one pattern variable", call.At),
    };
}
