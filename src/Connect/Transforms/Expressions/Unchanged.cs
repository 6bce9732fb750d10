using Millrace.Schemas.Changes;

namespace Millrace.Connect.Transforms.Expressions;

/// <summary>
/// An unchanged value in an expression. It is not null, and too large to equal any literal but Debezium's placeholder.
/// Its content is unknown, so any other operation fails.
/// </summary>
internal sealed class Unchanged
{
    public static Unchanged Instance { get; } = new();

    public static bool IsPlaceholder(object other) => other is Unchanged or ChangeReader.DefaultPlaceholder;

    public static ExpressionException Refusal() => new("the expression needs a value that the update has left "
        + "unchanged and does not have. Set REPLICA IDENTITY FULL on the source table");

    public override string ToString() => "an unchanged value that the update does not have";
}
