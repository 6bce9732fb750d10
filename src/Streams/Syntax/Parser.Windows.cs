using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

public sealed partial class Parser
{
    private WindowSpec ParseWindow()
    {
        var hasBase = IsName && !Is("partition") && !Is("rows") && !Is("range") && !Is("groups");
        var name = hasBase ? ParseName() : null;
        var partition = Accept("partition", "by") ? Separated(ParseTerm) : [];
        return new WindowSpec(partition, ParseOrderBy(), ParseFrame()) { Base = name };
    }

    private FrameClause? ParseFrame()
    {
        var at = Current.At;
        var units = Enum.GetValues<FrameUnit>();
        var unit = Array.FindIndex(units, it => Accept($"{it}".ToLowerInvariant()));
        if (unit < 0)
            return null;
        var isBetween = Accept("between");
        var start = ParseEdge();
        var end = new EdgeTerm(EdgeKind.CurrentRow);
        if (isBetween)
        {
            Expect("and");
            end = ParseEdge();
        }
        var problem = (start.Kind, end.Kind) switch
        {
            (EdgeKind.UnboundedFollowing, _) => "a frame cannot start at UNBOUNDED FOLLOWING",
            (_, EdgeKind.UnboundedPreceding) => "a frame cannot end at UNBOUNDED PRECEDING",
            _ => end.Kind < start.Kind ? "a frame cannot end before its start" : null,
        };
        return problem is null ? new FrameClause(at, units[unit], start, end, ParseExclusion())
            : throw new SqlException(SqlState.WindowingError, problem, at);
    }

    private EdgeTerm ParseEdge()
    {
        if (Accept("current", "row"))
            return new EdgeTerm(EdgeKind.CurrentRow);
        var offset = Accept("unbounded") ? null : ParseTerm(And);
        if (Accept("preceding"))
            return new EdgeTerm(offset is null ? EdgeKind.UnboundedPreceding : EdgeKind.Preceding, offset);
        Expect("following");
        return new EdgeTerm(offset is null ? EdgeKind.UnboundedFollowing : EdgeKind.Following, offset);
    }

    private FrameExclusion ParseExclusion()
    {
        if (!Accept("exclude") || Accept("no", "others"))
            return FrameExclusion.NoOthers;
        if (Accept("current", "row"))
            return FrameExclusion.CurrentRow;
        if (Accept("group"))
            return FrameExclusion.Group;
        Expect("ties");
        return FrameExclusion.Ties;
    }
}
