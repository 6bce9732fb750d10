using Millrace.Streams.Expressions;

namespace Millrace.Streams.Planning;

/// <summary>
/// The rows of a partition that a window function sees. Without an <see cref="Extent"/>, it ends at the current row or
/// its last peer.
/// </summary>
/// <param name="Preceding">A number of rows, or a distance in the one sort key; null for UNBOUNDED.</param>
public sealed record Frame(
    IReadOnlyList<Expr> PartitionBy, IReadOnlyList<SortKey> OrderBy, bool IsRows, long? Preceding)
{
    /// <summary>Set for the frames that <see cref="Preceding"/> cannot describe.</summary>
    public FrameExtent? Extent { get; init; }

    /// <summary>Whether its order is the opposite of the window's, as for lead.</summary>
    internal bool IsReversed { get; init; }

    /// <summary>Orders the rows that have equal sort keys; null if any order will do.</summary>
    internal Expr? Ties { get; init; }

    /// <summary>The partition keys, the sort keys and <see cref="Ties"/>.</summary>
    internal IEnumerable<Expr> Keys =>
        PartitionBy.Concat(OrderBy.Select(key => key.Expr)).Concat(Ties is null ? [] : [Ties]);

    /// <summary>The same frame with other <see cref="Keys"/>.</summary>
    internal Frame WithKeys(Expr[] keys) => this with
    {
        PartitionBy = keys[..PartitionBy.Count],
        OrderBy = [.. OrderBy.Zip(keys[PartitionBy.Count..], (key, expr) => key with { Expr = expr })],
        Ties = Ties is null ? null : keys[^1],
    };

    /// <summary>Whether two frames differ at most in the expressions of their keys.</summary>
    internal bool HasShapeOf(Frame other) =>
        IsRows == other.IsRows && Preceding == other.Preceding && $"{Extent}" == $"{other.Extent}"
        && PartitionBy.Count == other.PartitionBy.Count && OrderBy.Count == other.OrderBy.Count
        && IsReversed == other.IsReversed
        && OrderBy.Zip(other.OrderBy).All(pair => pair.First.HasDirectionOf(pair.Second));

    internal bool IsSame(Frame other) =>
        HasShapeOf(other) && Keys.Zip(other.Keys).All(pair => pair.First.IsSame(pair.Second));
}
