using Millrace.Streams.Expressions;

namespace Millrace.Streams.Binding;

/// <summary>A call that returns rows, until a node repeats its input for them.</summary>
/// <param name="columns">The names of its columns in FROM. If there are several, a row is a struct of them.</param>
internal sealed class PendingSet(IReadOnlyList<string> columns) : ExprDetail
{
    public IReadOnlyList<string> Columns => columns;

    /// <summary>The query of a user's function. It reads the call's arguments after the first as its outer row.
    /// </summary>
    public Scope? Rows { get; init; }

    public override bool IsSame(ExprDetail other) => other is PendingSet;
}
