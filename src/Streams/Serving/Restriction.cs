using Millrace.Streams.Expressions;
using Millrace.Streams.Values;

namespace Millrace.Streams.Serving;

internal enum Comparison
{
    /// <summary>Equal to one of the values.</summary>
    Equal,

    /// <summary>Equal to an element of the one value.</summary>
    InArray,
    Above,
    Below,
}

/// <summary>A condition that compares an expression over a row with values that are the same for all rows.</summary>
internal sealed record Restriction(Expr Operand, Comparison Comparison, params Expr[] Values)
{
    /// <summary>Whether a limit itself is excluded.</summary>
    public bool IsStrict { get; init; }

    /// <summary>Whether NULL equals NULL.</summary>
    public bool MatchesNull { get; init; }

    public bool IsRange => Comparison is Comparison.Above or Comparison.Below;

    public bool HasOneValue => Comparison == Comparison.Equal && Values.Length == 1;

    /// <summary>Returns null for any other condition.</summary>
    public static Restriction? Of(Expr condition) =>
        Parse(condition) is { } it && ReadsRow(it.Operand) && !it.Values.Any(ReadsRow) ? it : null;

    private static bool ReadsRow(Expr expr) => expr.Columns.Any();

    private static Restriction? Parse(Expr condition) => condition switch
    {
        { Kind: ExprKind.Column } => new(condition, Comparison.Equal, Expr.True),
        { Kind: not ExprKind.Call } => null,
        { Name: "not", Args: [{ Kind: ExprKind.Column } column] } =>
            new(column, Comparison.Equal, Expr.Literal(Datum.Of(false), SqlType.Boolean)),
        { Name: "is null", Args: [{ Type.Kind: not TypeKind.Struct } operand] } =>
            new(operand, Comparison.Equal, Expr.Literal(default, operand.Type)) { MatchesNull = true },
        { Name: "in", Args: [var operand, .. var values] } => new(operand, Comparison.Equal, values),
        { Name: "any", Args: [var operand, var array] } => new(operand, Comparison.InArray, array),
        { Name: "=" or "<" or "<=" or ">" or ">=" or Functions.IdenticalName, Args: [var left, var right] } =>
            Compared(condition.Name, left, right),
        _ => null,
    };

    private static Restriction Compared(string name, Expr left, Expr right)
    {
        var isTurned = !ReadsRow(left);
        var comparison = name[0] is not ('<' or '>') ? Comparison.Equal
            : (name[0] == '<') == isTurned ? Comparison.Above : Comparison.Below;
        return new Restriction(isTurned ? right : left, comparison, isTurned ? left : right)
        {
            IsStrict = name is "<" or ">",
            MatchesNull = name == Functions.IdenticalName,
        };
    }
}
