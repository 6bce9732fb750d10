using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

public sealed partial class Binder
{
    private WindowSpec WindowOf(Term call) => Resolved(call.Over!, _windows);

    /// <summary>Completes a window from the one that it names. That can name only an earlier one.</summary>
    private WindowSpec Resolved(WindowSpec window, IEnumerable<WindowSpec> known)
    {
        if (window.Base is not { } name)
            return window;
        var named = known.FirstOrDefault(it => it.Name == name.Text) ?? throw SqlException.Unknown(
            SqlState.UndefinedObject, "window", name.Text, known.Select(it => it.Name!), name.At);
        named = Nested(name.At, () => Resolved(named, [.. known.TakeWhile(it => it.Name != name.Text)]));
        var repeats = window.PartitionBy.Count > 0 || (window.OrderBy.Count > 0 && named.OrderBy.Count > 0);
        if (repeats || (named.Frame is not null && (window.OrderBy.Count > 0 || window.Frame is not null)))
            throw new SqlException(SqlState.WindowingError, $"cannot override a clause of window \"{name}\"", name.At);
        return new WindowSpec(named.PartitionBy, [.. named.OrderBy, .. window.OrderBy], window.Frame ?? named.Frame);
    }

    private Frame BindFrame(Term call, Scope scope)
    {
        _wantsTime = true;
        var over = WindowOf(call);
        var isAggregate = AggregateCall.Names.Contains(call.Text);
        if (!isAggregate && (call.IsDistinct || call.Filter is not null))
            throw SqlException.Unsupported($"DISTINCT or FILTER with {call.Text}");
        var clause = over.Frame ?? new FrameClause(call.At, FrameUnit.Range,
            new EdgeTerm(EdgeKind.UnboundedPreceding), new EdgeTerm(EdgeKind.CurrentRow), FrameExclusion.NoOthers);
        var needsPlaces = call.Text == "nth_value";
        var usesFrame = isAggregate || needsPlaces || call.Text is "first_value" or "last_value";
        var isPlain = clause.Exclusion == FrameExclusion.NoOthers && !needsPlaces;
        var isWhole = isPlain
            && clause is { Start.Kind: EdgeKind.UnboundedPreceding, End.Kind: EdgeKind.UnboundedFollowing };
        var order = BindSortKeys(usesFrame && isWhole ? [] : over.OrderBy, scope);

        // LEAD is LAG in the opposite order.
        if (call.Text == "lead")
            order = order.ConvertAll(key => key.Reversed());
        var partition = over.PartitionBy.Select(key => BindTerm(key, scope).AsKey()).ToList();
        var isReversed = call.Text == "lead" && !_context.HasReleasedFunctions;
        if (!usesFrame || isWhole)
            return new Frame(partition, order, IsRows: false, Preceding: null) { IsReversed = isReversed };
        var frame = new Frame(partition, order, clause.Unit == FrameUnit.Rows, Preceding: null);
        if (clause.Unit == FrameUnit.Groups && order.Count == 0)
            throw new SqlException(SqlState.WindowingError, "GROUPS mode requires an ORDER BY clause", clause.At);
        var start = BindEdge(clause.Start, clause, order, isStart: true);
        if (isPlain && clause.End.Kind == EdgeKind.CurrentRow && HasFixedStart(clause, start, order))
            return frame with { Preceding = start.Kind == EdgeKind.CurrentRow ? 0 : start.Offset?.Value.Long };
        var end = BindEdge(clause.End, clause, order, isStart: false);
        return frame with { Extent = new FrameExtent(clause.Unit, start, end, clause.Exclusion) };
    }

    /// <summary>Whether a number of rows, or a difference of two longs, says where a frame starts.</summary>
    private static bool HasFixedStart(FrameClause clause, FrameEdge start, List<SortKey> order) => clause.Unit switch
    {
        FrameUnit.Groups => false,
        FrameUnit.Range when start.IsOutside is { } test && Functions.IsZoned(test) => false,
        FrameUnit.Range when start.Offset is { } offset => order[0].Expr.Type.IsInteger
            || (order[0].Expr.Type.IsTimestamp && offset.Value.Interval.FixedLength is not null),
        _ => true,
    };

    private FrameEdge BindEdge(EdgeTerm edge, FrameClause clause, List<SortKey> order, bool isStart)
    {
        if (edge.Offset is not { } term)
            return new FrameEdge(edge.Kind);
        if (clause.Unit != FrameUnit.Range)
            return new FrameEdge(edge.Kind, Number(Constant(term, SqlType.BigInt, 0)!.Value));
        if (order is not [var key])
            throw new SqlException(
                SqlState.WindowingError, "RANGE with an offset requires exactly one ORDER BY column", clause.At);
        var offset = Located(term.At, () => BindDistance(term, key.Expr.Type));

        // An integer is compared as a numeric, which cannot overflow, and a time of day as one that does not wrap.
        var type = key.Expr.Type.IsInteger ? SqlType.Numeric : key.Expr.Type;
        type = type.Kind == TypeKind.Time ? SqlType.Interval : type;
        var own = Expr.Column(0, key.Expr.Type, "own").Cast(type);
        var other = Expr.Column(1, key.Expr.Type, "other").Cast(type);
        var limit = Functions.Call((edge.Kind == EdgeKind.Preceding) != key.IsDescending ? "-" : "+", own, offset);
        return new FrameEdge(edge.Kind, offset, Functions.Call(isStart != key.IsDescending ? "<" : ">", other, limit));
    }

    private Expr BindDistance(Term term, SqlType key)
    {
        var type = key.Kind switch
        {
            _ when key.IsInteger => SqlType.BigInt,
            _ when key.IsFloat => SqlType.Double,
            TypeKind.Numeric => SqlType.Numeric,
            TypeKind.Time or TypeKind.Interval or TypeKind.Date or TypeKind.Timestamp or TypeKind.TimestampTz =>
                SqlType.Interval,
            _ => throw SqlException.Unsupported($"RANGE with an offset over a column of type {key}"),
        };
        var offset = Within(Barrier(_correlation), () => BindScalar(term, NoTable(), "a constant"))
            .Expect(type, "the constant");
        if (offset.Has(ExprKind.Parameter))
            return offset;
        offset = Expr.Literal(offset.Compile()([]), type);
        var isValid = Functions.Call(">=", offset, Expr.Literal(Datum.Of("0"), SqlType.Unknown)).Value.IsTrue;
        return isValid ? offset : throw new SqlException(SqlState.InvalidParameter, "the value must not be negative");
    }

    /// <summary>Computes ntile, percent_rank and cume_dist from a row's place and the size of its partition.</summary>
    private Expr BindDistribution(Term call, Frame frame)
    {
        var rows = Counted("count", frame with { OrderBy = [] });
        var one = Number(1);
        if (call.Text == "cume_dist")
            return Ratio(Counted("count", frame), rows);
        if (call.Text == "percent_rank")
            return Ratio(Of("-", Counted("rank", frame), one), Of("greatest", Of("-", rows, one), one));

        // The first tiles have one row more than the others.
        var tiles = Number(Constant(call.Args[0], SqlType.BigInt, 1)!.Value);
        var before = Of("-", Counted("row_number", frame), one);
        var size = Of("/", rows, tiles);
        var larger = Of("%", rows, tiles);
        var isInLarger = Of("<", before, Of("*", larger, Of("+", size, one)));
        var inLarger = Of("/", before, Of("+", size, one));

        // On Flink, a row can have its number before the count includes it.
        var inSmaller = Of("/", Of("-", before, larger), Of("greatest", size, one));
        return Of("+", Of("case", isInLarger, inLarger, inSmaller), one).Cast(SqlType.Integer);

        Expr Counted(string function, Frame over) =>
            new PendingCall(AggregateCall.Count(Expr.True) with { Name = function }, over).ToExpr(call.At);

        static Expr Of(string function, params Expr[] args) => Functions.Call(function, args);

        static Expr Ratio(Expr part, Expr whole) => Of("/", part.Cast(SqlType.Double), whole.Cast(SqlType.Double));
    }
}
