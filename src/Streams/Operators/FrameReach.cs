using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

/// <summary>Whether a row's results can depend on another row that is not its peer.</summary>
/// <param name="own">The first sort key of the row.</param>
/// <param name="other">That of the other row.</param>
/// <param name="distance">One more than the rows, or the groups of peers, between the two.</param>
internal delegate bool Reaches(Datum own, Datum other, long distance);

/// <summary>How far the window functions of a node look back and ahead.</summary>
internal sealed record FrameReach(Reaches Back, Reaches Ahead, bool CountsGroups = false)
{
    /// <summary>Returns null if a result can depend on rows at any distance.</summary>
    public static FrameReach? Of(OverNode node) => node.Frame switch
    {
        { OrderBy.Count: 0 } => null,
        { Extent: { } extent } => IsBounded(extent.Start) && IsBounded(extent.End)
            ? new(UpTo(extent.Start, EdgeKind.Preceding), UpTo(extent.End, EdgeKind.Following),
                CountsGroups: extent.Unit == FrameUnit.Groups)
            : null,
        { IsRows: true, Preceding: { } rows } => new(Within(rows), Within(0)),
        { Preceding: 0 } => new(Within(0), Within(0)),
        { Preceding: { } range } =>
            new(ByKeys((own, other) => Int128.Abs((Int128)own.Long - other.Long) <= range), Within(0)),
        _ when node.Calls.All(call => call.Name == "lag") =>
            new(Within(node.Calls.Max(call => call.Constant.Long)), Within(0)),
        _ => null,
    };

    /// <summary>An edge that is months or local days away can move back while the time rises.</summary>
    private static bool IsBounded(FrameEdge edge) =>
        edge.Kind is not (EdgeKind.UnboundedPreceding or EdgeKind.UnboundedFollowing)
        && edge.Offset is not { Type.Kind: TypeKind.Interval, Value.Interval.Months: not 0 }
        && (edge.IsOutside is null || !Functions.IsZoned(edge.IsOutside));

    private static Reaches Within(long limit) => (_, _, distance) => distance <= limit;

    /// <summary>In RANGE, NULL is beyond any distance from a value.</summary>
    private static Reaches ByKeys(Func<Datum, Datum, bool> isNear) =>
        (own, other, _) => !own.IsNull && !other.IsNull && isNear(own, other);

    private static Reaches UpTo(FrameEdge edge, EdgeKind direction)
    {
        if (edge.Kind != direction)
            return Within(0);
        return edge.IsOutside?.Compile() is { } isOutside
            ? ByKeys((own, other) => MayBeInside(isOutside, own, other)) : Within(edge.Offset!.Value.Long);
    }

    private static bool MayBeInside(Eval isOutside, Datum own, Datum other)
    {
        try
        {
            return !isOutside([own, other]).IsTrue;
        }
        catch (SqlException)
        {
            return true; // The edge is out of its type's range. Computing the row reports that.
        }
    }
}
