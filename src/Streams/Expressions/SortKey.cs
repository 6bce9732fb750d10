namespace Millrace.Streams.Expressions;

public sealed record SortKey(Expr Expr, bool IsDescending, bool NullsFirst)
{
    /// <summary>The key that orders the rows the other way round.</summary>
    internal SortKey Reversed() => new(Expr, !IsDescending, !NullsFirst);

    internal bool HasDirectionOf(SortKey other) => IsDescending == other.IsDescending && NullsFirst == other.NullsFirst;

    public override string ToString() => $"{Expr}{(IsDescending ? " DESC" : "")}";
}
