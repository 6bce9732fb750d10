namespace Millrace.Connect.Transforms.Expressions;

/// <summary>A compiled expression. It has no loops, so its running time is bounded by its size.</summary>
internal delegate object? Evaluation(ConnectRecord record);

/// <summary>
/// An expression over one record. Values are null, bool, decimal, double, string, a list, a map, a struct, a header or
/// a schema.
/// </summary>
internal sealed class Expression(Evaluation evaluation)
{
    /// <exception cref="ExpressionException">The record has no such field, or a value has the wrong type.</exception>
    public object? Evaluate(ConnectRecord record) => evaluation(record);
}

/// <summary>An expression cannot be parsed or cannot be evaluated for a record.</summary>
internal sealed class ExpressionException(string message) : Exception(message);
