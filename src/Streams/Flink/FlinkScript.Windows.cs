using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Rewriting;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;
using static Millrace.Streams.Flink.FlinkText;

namespace Millrace.Streams.Flink;

public sealed partial class FlinkScript
{
    /// <summary>The cast also keeps Flink from taking the column for the window's own bound.</summary>
    private static FlinkTerm Bound(WindowBound bound, string start, string end) =>
        new($"CAST({Plus(bound.IsStart ? start : end, bound.Offset)} AS TIMESTAMP(6))");

    private static long GraceOf(WindowNode window) => window.Bound!.Lag - window.Input.BoundOf(window.Time)!.Lag;

    private static Expr Before(Expr time, long micros) =>
        Functions.Call("-", time, Expr.Literal(Datum.Of(micros), SqlType.Interval));

    private Step Window(WindowNode node, List<int> needs, Timing timing)
    {
        if (node.Kind == WindowKind.Absent)
            return Absent(node, needs);
        var isSession = node.Kind == WindowKind.Session;
        if (!EventTimes.IsNative(node))
            return isSession ? throw NoTime("SESSION or ABSENT") : ComputedWindows(node, needs);
        var width = node.Input.Columns.Count;
        var input = StepOf(node.Input, needs.Where(i => i < width).Concat(ColumnsOf(node.PartitionBy)),
            new Timing { Column = ColumnOf(node.Time), Delay = timing.Delay + GraceOf(node), IsExact = isSession });
        var keys = node.PartitionBy.Select((key, i) => key.Kind == ExprKind.Column ? key.Index : width + i).ToList();
        if (keys.Exists(key => key >= width))
            input = Select(input.Columns.Keys.Concat(keys),
                i => i < width ? input[i] : input.Key(node.PartitionBy[i - width]), input.Name, ["t"]);
        var partition = keys.Count == 0 ? "" : $" PARTITION BY ({List(keys.Distinct().Select(i => $"c{i}"))})";

        // The windows are aligned to 1970 by the column, which may be a constant away from the time attribute.
        var ahead = isSession ? 0 : -EventTimes.Offset(node.Input, node.Time)!.Value;
        var offset = ahead - Times.Floor(ahead, node.Slide);
        long[] sizes = [.. node.Kind == WindowKind.Hop ? [node.Slide] : (long[])[], node.Size];
        var function = $"{node.Kind}".ToUpperInvariant() + $"(TABLE {input.Name}{partition}, DESCRIPTOR(t), "
            + $"{List((offset == 0 ? sizes : [.. sizes, offset]).Select(Interval))})";
        return Select(needs,
            i => i < width ? input[i] : Bound(EventTimes.BoundIn(node, i), "window_start", "window_end"),
            $"TABLE({function})", timing.Names.Select(
                name => $"window_{name switch { "ws" => "start", "we" => "end", _ => "time" }} AS {name}"));
    }

    private static SqlException NoTime(string what) => Refused($"{what} on this time",
        "Flink follows a time in milliseconds through filters, projections, UNION ALL, UNNEST, the bounds of windows, "
        + "OVER, as-of joins and inner interval joins.");

    /// <summary>The windows of a time that has no watermark on Flink. They never close.</summary>
    private Step ComputedWindows(WindowNode node, List<int> needs)
    {
        var width = node.Input.Columns.Count;
        var input = StepOf(node.Input, needs.Where(i => i < width).Concat(node.Time.Columns));
        var rows = Select(needs.Where(i => i < width), i => input[i], input.Name,
            [$"{TimeTerms.Micros(input.Term(node.Time).Text)} AS micros"]);
        var count = (node.Size + node.Slide - 1) / node.Slide;
        var start = TimeTerms.Floor("micros", node.Slide)
            + (count == 1 ? "" : $" - (n - 1) * CAST({node.Slide} AS BIGINT)");
        long[] offsets = [0, node.Size, node.Size - Times.Millisecond];
        return Select(needs, i => i < width ? rows[i] : new(TimeTerms.FromMicros($"({start} + {offsets[i - width]})")),
            $"{(count == 1 ? rows.Name : WithSeries(rows, $"{count}"))} WHERE {start} + {node.Size} > micros", []);
    }

    /// <summary>
    /// A silence follows the end of each session. The session's aggregate keeps no rows, however long it lasts, so the
    /// other columns of the last row come from an interval join with the stream.
    /// </summary>
    private Step Absent(WindowNode node, List<int> needs)
    {
        var width = node.Input.Columns.Count;
        var rows = Rewriter.Default.Project(node.Input, [.. node.Input.References(), .. node.PartitionBy]);
        var keys = rows.References().Skip(width).ToList();
        var sessions = new WindowNode(rows, WindowKind.Session, node.Time, keys, node.Size, node.Size, GraceOf(node));
        if (!EventTimes.IsNative(sessions))
            throw NoTime("SESSION or ABSENT");
        var ends = new AggregateNode(sessions, [.. keys, sessions.Reference(rows.Columns.Count + 1)], [], true);
        var end = ends.Reference(keys.Count);
        var last = Before(ends.Reference(keys.Count), node.Size);
        Expr[] bounds = [last, end, Before(end, Times.Millisecond)];
        var known = node.Input.References().Select(column => column.IsSame(node.Time) ? last
            : node.PartitionBy.ToList().FindIndex(column.IsSame) is >= 0 and var key ? ends.Reference(key) : null)
            .Concat(bounds).ToList();
        if (needs.TrueForAll(i => known[i] is not null))
            return StepOf(Rewriter.Default.Project(ends, known.Select(it => it ?? Expr.True)), needs);
        var shift = rows.Columns.Count;
        var join = new JoinNode(JoinKind.Inner, rows, ends, Functions.And(
        [
            .. keys.Select((key, i) => IsSame(key, ends.Reference(i).Shift(shift))),
            Functions.Call("=", node.Time, last.Shift(shift)),
        ]));
        var all = Rewriter.Default.Project(
            join, [.. node.Input.References(), .. bounds.Select(it => it.Shift(shift)), .. keys]);
        List<int> silence = [width, .. Enumerable.Range(width + bounds.Length, keys.Count)];
        return FirstRows(StepOf(all, needs.Concat(silence), new Timing { Delay = GraceOf(node) }), silence, needs);
    }
}
