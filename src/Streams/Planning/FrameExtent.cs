using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;

namespace Millrace.Streams.Planning;

/// <summary>The start or the end of a frame.</summary>
/// <param name="Offset">A constant, before PRECEDING and FOLLOWING.</param>
/// <param name="IsOutside">
/// For an offset in RANGE: whether a row is beyond this edge, over the sort keys of the current row and of that row.
/// </param>
public sealed record FrameEdge(EdgeKind Kind, Expr? Offset = null, Expr? IsOutside = null)
{
    public override string ToString() => Kind switch
    {
        EdgeKind.UnboundedPreceding => "UNBOUNDED PRECEDING",
        EdgeKind.Preceding => $"{Offset} PRECEDING",
        EdgeKind.CurrentRow => "CURRENT ROW",
        EdgeKind.Following => $"{Offset} FOLLOWING",
        _ => "UNBOUNDED FOLLOWING",
    };
}

/// <summary>Any frame of SQL. Its text identifies it, and is part of the stored format.</summary>
public sealed record FrameExtent(FrameUnit Unit, FrameEdge Start, FrameEdge End, FrameExclusion Exclusion)
{
    /// <summary>Whether a row's result can depend on rows after its peers.</summary>
    public bool LooksAhead => End.Kind > EdgeKind.CurrentRow;

    public override string ToString() => $"{$"{Unit}".ToUpperInvariant()} BETWEEN {Start} AND {End}" + Exclusion switch
    {
        FrameExclusion.NoOthers => "",
        FrameExclusion.CurrentRow => " EXCLUDE CURRENT ROW",
        _ => $" EXCLUDE {Exclusion}".ToUpperInvariant(),
    };
}
