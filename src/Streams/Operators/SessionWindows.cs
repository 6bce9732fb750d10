using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Values;
using static Millrace.Streams.Operators.TableLayout;

namespace Millrace.Streams.Operators;

/// <summary>
/// SESSION and ABSENT. Rows are stored by key and time, and a session is a run in which no step exceeds the gap. Each
/// key that has rows has a timer no later than the end of its first session.
/// </summary>
internal sealed class SessionWindows : Operator
{
    private readonly WindowNode _node;
    private readonly OperatorContext _context;
    private readonly Push _next;
    private readonly int[] _stored;
    private readonly Eval[] _inputs;
    private readonly Datum[] _values;
    private readonly Datum[] _output;
    private readonly StateTable _rows;
    private readonly StateTable _timers;
    private readonly Cursor _cursor;
    private readonly RowWriter _key = new();
    private readonly RowWriter _timer = new();
    private long _closed;

    public SessionWindows(WindowNode node, int[] needed, OperatorContext context, Push next)
    {
        _node = node;
        _context = context;
        _next = next;
        _stored = [.. needed.Where(column => column < node.Input.Columns.Count)];
        Expr[] inputs = [.. node.PartitionBy, node.CheckedTime];
        _rows = context.NewTable(node, () => new(
            "rows of sessions", [.. PartsOf(inputs), .. PartsOf(node.Columns, _stored)], ["copies"], Version: 1));
        _timers = context.NewTable(
            node, () => new("timers of sessions", ["end", .. PartsOf(node.PartitionBy)], [], Version: 1));
        _inputs = Compile(inputs);
        Needs = _stored.Concat(inputs.SelectMany(input => input.Columns));
        _values = new Datum[inputs.Length];
        _output = new Datum[node.Columns.Count];
        _cursor = new Cursor(_rows);
        _closed = context.Now(node.Bound);
    }

    public IEnumerable<int> Needs { get; }

    private long Time => new RowReader(_cursor.Suffix).Long();

    public void Push(Datum[] row, long count)
    {
        if (!_context.Evaluate(_inputs, row, _values, _node.Input, count)
            || !_context.Admit(_values[^1], _closed, _node.Input, row, count))
            return;
        var time = _values[^1].Long;
        if (!_cursor.Seek(_key.Reset().Values(_values.AsSpan(..^1)).Span).MoveNext() || Time > time)
            SetTimer(_key.Span, time + _node.Size);
        _rows.Add(_key.Long(time).Columns(row, _stored).Span, count);
    }

    public override void Flush()
    {
        _closed = _context.BatchTime is not { } now ? _context.Now(_node.Bound)
            : _node.Kind == WindowKind.Absent ? now : long.MaxValue;
        for (var timers = new Cursor(_timers).Seek([]); timers.MoveNext() && IsBefore(timers.Key, _closed);)
        {
            var timer = new RowReader(timers.Key);
            timer.Long();
            timers.Delete();
            while (CloseFirst(timer.Rest))
                _context.Check();
        }
    }

    private void SetTimer(ReadOnlySpan<byte> key, long time) =>
        _timers.Put(_timer.Reset().Long(time).Raw(key).Span, []);

    /// <summary>Emits a key's first session and returns true, or sets the timer for it if it is still open.</summary>
    private bool CloseFirst(ReadOnlySpan<byte> key)
    {
        if (!_cursor.Seek(key).MoveNext())
            return false;
        var start = Time;
        var last = Time;
        var settled = Time;
        var isAbsent = _node.Kind == WindowKind.Absent;
        while (_cursor.MoveNext() && Time is var time && time <= last + _node.Size)
        {
            last = time;
            settled = time < _closed ? time : settled;
        }
        var end = last + _node.Size;
        var isReported = false;
        if (end >= _closed)
            SetTimer(key, end);

        // A silence can only follow the last row before the watermark, so ABSENT forgets the earlier ones.
        var through = end < _closed ? last : isAbsent ? settled - 1 : long.MinValue;
        for (_cursor.Seek(key); _cursor.MoveNext() && Time <= through; _cursor.Delete())
        {
            var copies = _cursor.Count;
            if (isAbsent && (Time < last || isReported))
                continue;
            var row = new RowReader(_cursor.Suffix);
            row.Long();
            row.Columns(_output, _stored);
            SetWindow(_output, isAbsent ? last : start, end);
            _next(_output, isAbsent ? 1 : copies);
            isReported = true;
        }
        return end < _closed;
    }

    /// <summary>Sets window_start, window_end and window_time.</summary>
    internal static void SetWindow(Datum[] row, long start, long end)
    {
        row[^3] = Datum.Of(start);
        row[^2] = Datum.Of(end);
        row[^1] = Datum.Of(end - Times.Millisecond);
    }
}
