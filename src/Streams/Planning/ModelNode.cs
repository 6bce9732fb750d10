using Millrace.Streams.Expressions;
using Millrace.Streams.Values;

namespace Millrace.Streams.Planning;

/// <summary>A model's HTTP endpoint, and the most inputs in one request to it.</summary>
public sealed record ModelEndpoint(string Url, int BatchSize)
{
    public Uri Address => new(Url);

    /// <summary>Omits the query, which may hold a secret.</summary>
    public override string ToString() => Address.GetLeftPart(UriPartial.Path);
}

/// <summary>Each input row followed by a model's prediction for it.</summary>
public sealed class ModelNode : PlanNode
{
    internal ModelNode(PlanNode input, ModelEndpoint endpoint, Expr instance) : base(input)
    {
        Endpoint = endpoint;
        Instance = instance;
        Keys = input.Keys;
        Columns = [.. input.Columns, new Column("predict", SqlType.Json)];
    }

    public ModelEndpoint Endpoint { get; }

    /// <summary>What the model gets for a row.</summary>
    public Expr Instance { get; }
}
