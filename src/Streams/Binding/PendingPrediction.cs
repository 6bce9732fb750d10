using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;

namespace Millrace.Streams.Binding;

/// <summary>A call of predict in an expression, until a node computes it. Its one argument is the input.</summary>
internal sealed class PendingPrediction(ModelEndpoint endpoint) : ExprDetail
{
    public ModelEndpoint Endpoint => endpoint;

    public override bool IsSame(ExprDetail other) => other is PendingPrediction it && it.Endpoint == endpoint;
}
