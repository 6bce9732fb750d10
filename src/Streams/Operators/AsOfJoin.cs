using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;
using static Millrace.Streams.Operators.TableLayout;

namespace Millrace.Streams.Operators;

/// <summary>
/// Joins each row of a stream with the version of a table's row that was valid at its time. The row waits until both
/// watermarks have passed it. Versions are stored newest first, and an empty one is a deletion. A lookup join keeps one
/// version, and its rows wait for the end of the epoch, so that they see the table changes of the same epoch.
/// </summary>
internal sealed class AsOfJoin : Operator
{
    private const byte Present = 1;

    private readonly JoinNode _node;
    private readonly OperatorContext _context;
    private readonly Push _next;
    private readonly int[] _left;
    private readonly int[] _right;
    private readonly Eval[] _leftInputs;
    private readonly Eval[] _rightKeys;
    private readonly Eval[] _residual;
    private readonly Datum[] _leftValues;
    private readonly Datum[] _rightValues;
    private readonly Datum[] _both;
    private readonly Datum[] _holds = new Datum[1];
    private readonly StateTable _waiting;
    private readonly StateTable _versions;
    private readonly StateTable _timers;
    private readonly Cursor _cursor;
    private readonly RowWriter _key = new();
    private readonly RowWriter _value = new();
    private readonly TimeBound? _bound;
    private readonly bool _isLookup;
    private long _closed;
    private long _arrivals;

    public AsOfJoin(JoinNode node, int[] needed, OperatorContext context, Push next)
    {
        _node = node;
        _context = context;
        _next = next;
        _bound = node.AsOfBound;
        var width = node.Left.Columns.Count;
        var time = node.AsOf!.Time;
        var stored = needed.Concat(node.Residual.Columns).Distinct().Order().ToList();
        _left = [.. stored.Where(it => it < width)];
        _right = [.. stored.Where(it => it >= width)];
        Expr[] inputs = [time ?? Expr.True, .. node.LeftKeys];
        LeftNeeds = _left.Concat(inputs.SelectMany(input => input.Columns));
        RightNeeds = _right.Select(it => it - width).Concat(node.RightKeys.SelectMany(key => key.Columns));
        _leftInputs = Compile(inputs);
        _rightKeys = Compile(node.RightKeys);
        _residual = Compile([node.Residual]);
        _leftValues = new Datum[inputs.Length];
        _rightValues = new Datum[_rightKeys.Length];
        _both = new Datum[node.Columns.Count];
        _isLookup = time is null;
        _waiting = _isLookup ? context.NewScratch() : context.NewTable(node, () => new(
            "rows that wait for their version", [.. PartsOf(inputs), .. PartsOf(node.Columns, _left)], ["copies"],
            Version: 1));
        _versions = context.NewTable(node, () => new(
            "versions", [.. PartsOf(node.RightKeys), "negated time"], ["present", .. PartsOf(node.Columns, _right)],
            Version: 1));
        _timers = context.NewTable(
            node, () => new("timers of versions", ["time", .. PartsOf(node.RightKeys)], [], Version: 1));
        _cursor = new Cursor(_versions);
        _closed = context.Now(_bound);
    }

    public IEnumerable<int> LeftNeeds { get; }

    public IEnumerable<int> RightNeeds { get; }

    public void PushLeft(Datum[] row, long count)
    {
        if (!_context.Evaluate(_leftInputs, row, _leftValues, _node.Left, count)
            || !_context.Admit(_leftValues[0], _closed, _node.Left, row, count))
            return;
        _leftValues[0] = _isLookup ? Datum.Of(_arrivals++) : _leftValues[0];
        _waiting.Add(_key.Reset().Values(_leftValues).Columns(row, _left).Span, count);
    }

    /// <summary>An update is a retraction and an insertion at one time, so the new version overwrites the deletion.
    /// </summary>
    public void PushRight(Datum[] row, long count)
    {
        if (!_context.Evaluate(_rightKeys, row, _rightValues, _node.Right, count))
            return;
        _key.Reset().Values(_rightValues);
        if (_bound is not null)
            _timers.Put(_value.Reset().Long(_context.ChangeTime).Raw(_key.Span).Span, []);
        _key.Long(_isLookup ? 0 : -_context.ChangeTime);
        _value.Reset().Raw(Present);
        foreach (var column in _right)
            _value.Value(row[column - _node.Left.Columns.Count]);
        if (count < 0 && _isLookup)
            _versions.Delete(_key.Span);
        else
            _versions.Put(_key.Span, count > 0 ? _value.Span : []);
    }

    public override void Flush()
    {
        _closed = _context.Now(_bound);
        for (var rows = new Cursor(_waiting).Seek([]);
            rows.MoveNext() && (_bound is null || IsBefore(rows.Key, _closed));)
        {
            Emit(rows.Key, rows.Count);
            rows.Delete();
        }
        for (var timers = new Cursor(_timers).Seek([]); timers.MoveNext() && IsBefore(timers.Key, _closed);)
        {
            var timer = new RowReader(timers.Key);
            var time = timer.Long();
            _cursor.Seek(_key.Reset().Raw(timer.Rest).Long(-time).Span, timer.Rest.Length);
            for (var isNewest = true; _cursor.MoveNext(); isNewest = false)
            {
                if (!isNewest || _cursor.Value.IsEmpty)
                    _cursor.Delete();
            }
            timers.Delete();
        }
    }

    private void Emit(ReadOnlySpan<byte> waiting, long copies)
    {
        var reader = new RowReader(waiting);
        reader.Values(_leftValues);
        reader.Columns(_both, _left);
        var length = _key.Reset().Values(_leftValues.AsSpan(1)).Length;
        var isMatch = !Array.Exists(_leftValues, value => value.IsNull)
            && _cursor.Seek(_key.Long(_isLookup ? 0 : -_leftValues[0].Long).Span, length).MoveNext()
            && !_cursor.Value.IsEmpty;
        if (isMatch)
        {
            new RowReader(_cursor.Value[1..]).Columns(_both, _right);
            isMatch = _context.Evaluate(_residual, _both, _holds, _node, copies) && _holds[0].IsTrue;
        }
        if (!isMatch)
            _both.AsSpan(_node.Left.Columns.Count).Clear();
        if (isMatch || _node.Kind == JoinKind.Left)
            _next(_both, copies);
    }
}
