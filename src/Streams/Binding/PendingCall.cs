using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

/// <summary>
/// An aggregate or a window function in an expression, until a node computes it. Its operands are the arguments of the
/// expression, so that they are rewritten with it.
/// </summary>
/// <param name="window">Null for an aggregate.</param>
internal sealed class PendingCall(AggregateCall call, Frame? window) : ExprDetail
{
    public AggregateCall Call => call;

    public Frame? Window => window;

    /// <summary>The call of an expression, with the operands that the expression has now.</summary>
    public static PendingCall Of(Expr expr) =>
        expr is { Detail: PendingCall bound, Args: [var argument, var filter, .. var keys] }
            ? new PendingCall(bound.Call with { Argument = argument, Filter = filter }, bound.Window?.WithKeys(keys))
            : throw new ArgumentException($"{expr} is no aggregate or window function.", nameof(expr));

    public Expr ToExpr(Position at) => new(
        window is null ? ExprKind.Aggregate : ExprKind.Window, call.Type, call.Name,
        [call.Argument, call.Filter.IsSame(Expr.True) ? Expr.True : call.Filter, .. window?.Keys ?? []])
    {
        Detail = this,
        At = at,
    };

    public override bool IsSame(ExprDetail other) =>
        other is PendingCall pending && call.Name == pending.Call.Name
        && call.IsDistinct == pending.Call.IsDistinct
        && Datum.Compare(call.Constant, pending.Call.Constant) == 0
        && (window is null || window.HasShapeOf(pending.Window!));
}
