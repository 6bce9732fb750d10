using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>What an expression has beside its arguments while its query is being bound.</summary>
internal abstract class ExprDetail
{
    /// <summary>Whether two expressions with these details and the same arguments have the same value.</summary>
    public virtual bool IsSame(ExprDetail other) => this == other;
}

/// <summary>The detail of a parameter whose type follows from its first cast.</summary>
internal sealed class UntypedParameter(Action<SqlType> inferred) : ExprDetail
{
    public void Infer(SqlType type) => inferred(type);
}
