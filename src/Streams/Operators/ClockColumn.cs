using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

/// <summary>
/// Runs a <see cref="ClockNode"/>. A new reading changes all rows or, in a comparison, those whose values are between
/// it and the last one. Invariants:
/// 1. Every row that was emitted has the answer for the current reading.
/// 2. If rows are forgotten, the reading never falls.
/// 3. The reading is stored only by epochs that have rows, so that the clock alone commits nothing.
/// </summary>
internal sealed class ClockColumn : Operator
{
    private readonly ClockTest? _test;
    private readonly OperatorContext _context;
    private readonly Push _next;
    private readonly int[] _stored;
    private readonly bool _isNeeded;
    private readonly bool _forgets;
    private readonly Eval? _valueOfRow;
    private readonly Eval _readingOfTime;
    private readonly Datum[] _output;
    private readonly StateTable _rows;
    private readonly StateTable _readings;
    private readonly Cursor _cursor;
    private readonly RowWriter _key = new();
    private readonly RowWriter _other = new();
    private Datum? _reading;
    private bool _hadRows;

    public ClockColumn(ClockNode node, int[] needed, OperatorContext context, Push next)
    {
        _context = context;
        _next = next;
        _stored = [.. needed.Where(column => column < node.Input.Columns.Count)];
        _isNeeded = _stored.Length < needed.Length;
        _test = _isNeeded ? node.Test : null;
        _forgets = node.Forgets;
        _valueOfRow = _test?.Value.Compile();
        // Of equal numbers, the one without trailing zeros sorts first, so a search from it finds them all.
        _readingOfTime = (_test is not null && node.Reading.Type.IsNumber
            ? node.Reading.Cast(node.Reading.Type.Plain).AsKey() : node.Reading).Compile();
        _output = new Datum[node.Columns.Count];
        _rows = context.NewTable(node, () => new("rows that follow the clock",
            ["compared value", .. TableLayout.PartsOf(node.Columns, needed)], ["copies"], Version: 1));
        _readings = context.NewTable(
            node, () => new("reading of the clock", [], [.. TableLayout.PartsOf([node.Reading])], Version: 1));
        _cursor = new Cursor(_rows);
    }

    public IEnumerable<int> Needs => _stored.Concat(_test?.Value.Columns ?? []);

    private Datum Reading => _reading ??=
        _readings.TryGet([], out var stored) ? new RowReader(stored).Value() : ReadingAt(_context.Time);

    public void Push(Datum[] row, long count)
    {
        var value = ValueOf(row);
        var mayChange = _test is null ? _isNeeded : !value.IsNull && !IsForgotten(value, Reading);
        if (mayChange)
        {
            _key.Reset().Sorted(value, isDescending: false, nullsFirst: false);
            _rows.Add(_key.Columns(row, _stored).Span, count);
        }
        _hadRows = true;
        foreach (var column in _stored)
            _output[column] = row[column];
        Emit(Answer(value, Reading), count);
    }

    public override bool IsDue(long time) => ReadingAt(time) is var next && SeekAffected(next) && NextAffected(next);

    public override void Flush()
    {
        var next = ReadingAt(_context.Time);
        if (SeekAffected(next))
        {
            while (NextAffected(next))
                Revise(next);
            _reading = next;
        }
        if (_hadRows)
            _readings.Put([], _key.Reset().Value(Reading).Span);
        _hadRows = false;
    }

    private Datum ReadingAt(long time)
    {
        Functions.BeginRow();
        return _isNeeded ? _readingOfTime([Datum.Of(time)]) : default;
    }

    /// <summary>The step that uses the answer computes the value again, and fails unless CASE avoids it.</summary>
    private Datum ValueOf(Datum[] row)
    {
        try
        {
            Functions.BeginRow();
            return _valueOfRow?.Invoke(row) ?? default;
        }
        catch (SqlException)
        {
            return default;
        }
    }

    private bool IsForgotten(Datum value, Datum reading) => _forgets && Datum.Compare(value, reading) < 0;

    private Datum Answer(Datum value, Datum reading)
    {
        if (_test is null)
            return reading;
        if (value.IsNull || reading.IsNull)
            return default;
        var sign = Datum.Compare(value, reading) switch { < 0 => '<', 0 => '=', _ => '>' };
        return Datum.Of(_test.Comparison.Contains(sign));
    }

    private bool AreIdentical(Datum a, Datum b) =>
        _key.Reset().Value(a).Span.SequenceEqual(_other.Reset().Value(b).Span);

    private bool AffectsAll(Datum next) => _test is null || Reading.IsNull || next.IsNull;

    /// <summary>Puts the cursor before the rows that a new reading can change. False if the old one stays.</summary>
    private bool SeekAffected(Datum next)
    {
        var falls = Datum.Compare(next, Reading) < 0;
        if (AreIdentical(next, Reading) || (falls && _forgets))
            return false;
        _key.Reset().Sorted(falls ? next : Reading, isDescending: false, nullsFirst: false);
        _cursor.Seek(AffectsAll(next) ? [] : _key.Span, prefixLength: 0);
        return true;
    }

    private bool NextAffected(Datum next)
    {
        if (!_cursor.MoveNext())
            return false;
        var value = new RowReader(_cursor.Key).Value();
        return AffectsAll(next) || Datum.Compare(value, next) <= 0 || Datum.Compare(value, Reading) <= 0;
    }

    private void Revise(Datum next)
    {
        _context.Check();
        _hadRows = true;
        var copies = _cursor.Count;
        var row = new RowReader(_cursor.Key);
        var value = row.Value();
        row.Columns(_output, _stored);
        if (IsForgotten(value, next))
            _cursor.Delete();
        var before = Answer(value, Reading);
        var after = Answer(value, next);
        if (AreIdentical(before, after))
            return;
        Emit(before, -copies);
        Emit(after, copies);
    }

    private void Emit(Datum answer, long count)
    {
        _output[^1] = answer;
        _next(_output, count);
    }
}
