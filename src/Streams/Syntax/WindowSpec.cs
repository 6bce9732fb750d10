using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

/// <summary>An OVER clause, or a window of the WINDOW clause.</summary>
/// <param name="Frame">Null if none is written.</param>
public sealed record WindowSpec(IReadOnlyList<Term> PartitionBy, IReadOnlyList<OrderTerm> OrderBy, FrameClause? Frame)
{
    /// <summary>The name that the WINDOW clause gives it.</summary>
    public string? Name { get; init; }

    /// <summary>The window of the WINDOW clause that has what this one omits.</summary>
    public Name? Base { get; init; }
}

public sealed record FrameClause(Position At, FrameUnit Unit, EdgeTerm Start, EdgeTerm End, FrameExclusion Exclusion);

/// <summary>The start or the end of a frame.</summary>
/// <param name="Offset">Set before PRECEDING and FOLLOWING.</param>
public sealed record EdgeTerm(EdgeKind Kind, Term? Offset = null);

public enum FrameUnit
{
    Range,
    Rows,
    Groups,
}

/// <summary>In the order of the rows.</summary>
public enum EdgeKind
{
    UnboundedPreceding,
    Preceding,
    CurrentRow,
    Following,
    UnboundedFollowing,
}

public enum FrameExclusion
{
    NoOthers,
    CurrentRow,
    Group,
    Ties,
}
