using Millrace.Base;
using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Values;
using static Millrace.Streams.Operators.TableLayout;

namespace Millrace.Streams.Operators;

/// <summary>
/// A filter on now(). Invariants:
/// 1. It stores exactly the rows that the limit has not reached, ordered by their values.
/// 2. The limit never falls, even if the clock does, so a retraction is judged as its row was last.
/// 3. The limit is stored only by epochs that have rows, so that the clock alone commits nothing.
/// </summary>
internal sealed class ClockFilter : Operator
{
    private readonly ClockFilterNode _node;
    private readonly OperatorContext _context;
    private readonly Push _next;
    private readonly int[] _stored;
    private readonly Eval[] _valueOfRow;
    private readonly Eval _limitOfTime;
    private readonly Datum[] _value = new Datum[1];
    private readonly Datum[] _output;
    private readonly StateTable _rows;
    private readonly StateTable _limits;
    private readonly Cursor _cursor;
    private readonly RowWriter _key = new();
    private Datum _limit;
    private bool _hasStarted;
    private bool _hadRows;

    public ClockFilter(ClockFilterNode node, int[] needed, OperatorContext context, Push next)
    {
        _node = node;
        _context = context;
        _next = next;
        _stored = needed;
        _valueOfRow = Compile([node.Value]);
        _limitOfTime = node.Limit.Compile();
        _output = new Datum[node.Columns.Count];
        _rows = context.NewTable(node, () => new(
            "rows ahead of the clock", [.. PartsOf([node.Value]), .. PartsOf(node.Columns, needed)], ["copies"],
            Version: 1));
        _limits = context.NewTable(node, () => new("limit by the clock", [], [.. PartsOf([node.Limit])], Version: 1));
        _cursor = new Cursor(_rows);
    }

    public IEnumerable<int> Needs => _stored.Concat(_node.Value.Columns);

    public void Push(Datum[] row, long count)
    {
        if (!_hasStarted)
            Advance();
        if (!_context.Evaluate(_valueOfRow, row, _value, _node.Input, count) || _value[0].IsNull || _limit.IsNull)
            return;
        _hadRows = true;
        var isReached = IsReached(_value[0], _limit);
        if (!isReached)
        {
            _key.Reset().Sorted(_value[0], isDescending: false, nullsFirst: false);
            _rows.Add(_key.Columns(row, _stored).Span, count);
        }
        if (isReached != _node.Expires)
            _next(row, count);
    }

    public override void Flush()
    {
        Advance();
        if (_hadRows)
            _limits.Put([], _key.Reset().Value(_limit).Span);
        _hadRows = false;
    }

    public override bool IsDue(long time) =>
        _cursor.Seek([]).MoveNext() && IsReached(new RowReader(_cursor.Key).Value(), _limitOfTime([Datum.Of(time)]));

    private bool IsReached(Datum value, Datum limit) =>
        Datum.Compare(value, limit) is var order && (order < 0 || (order == 0 && _node.Comparison is ">" or "<="));

    private void Advance()
    {
        if (!_hasStarted && _limits.TryGet([], out var stored))
            _limit = new RowReader(stored).Value();
        _hasStarted = true;
        var limit = _limitOfTime([Datum.Of(_context.Time)]);
        if (_limit.IsNull || Datum.Compare(limit, _limit) > 0)
            _limit = limit;
        for (_cursor.Seek([]); _cursor.MoveNext(); _cursor.Delete())
        {
            _context.Check();
            var row = new RowReader(_cursor.Key);
            if (!IsReached(row.Value(), _limit))
                return;
            Invariant.That(_cursor.Count > 0);
            _hadRows = true;
            row.Columns(_output, _stored);
            _next(_output, _node.Expires ? -_cursor.Count : _cursor.Count);
        }
    }
}
