using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

public sealed partial class Binder
{
    private const int DefaultBatchSize = 100, MaxBatchSize = 10_000;

    /// <summary>A call is bound like a subquery: it needs its own node, and is allowed in the same places.</summary>
    private Expr BindPredict(Term term, Expr[] args)
    {
        if (args.Length is not (2 or 3))
            throw new SqlException(SqlState.UndefinedFunction, "wrong number of arguments of predict")
            {
                Hint = "Write predict('http://host/path', input [, batch_size]).",
            };
        if (args[0] is not { Kind: ExprKind.Literal, Value.Kind: DatumKind.Bytes, Value.Text: var url }
            || !Uri.TryCreate(url, UriKind.Absolute, out var address) || address.Scheme is not ("http" or "https")
            || address.UserInfo.Length > 0)
            throw new SqlException(SqlState.InvalidParameter,
                "the first argument of predict must be a constant http or https URL without a user", term.Args[0].At);
        var size = args.Length == 2 ? DefaultBatchSize : Constant(term.Args[2], SqlType.BigInt, 1)!.Value;
        return size > MaxBatchSize
            ? throw new SqlException(
                SqlState.LimitExceeded, $"the batch size must be at most {MaxBatchSize}", term.Args[2].At)
            : new Expr(ExprKind.Prediction, SqlType.Json, "predict", args[1].Typed())
            {
                Detail = new PendingPrediction(new ModelEndpoint(url, (int)size)),
                At = term.At,
            };
    }
}
