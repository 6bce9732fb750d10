using Millrace.Base;
using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;
using static Millrace.Streams.Operators.TableLayout;

namespace Millrace.Streams.Operators;

/// <summary>
/// MATCH_RECOGNIZE. Rows wait for the watermark, and are then numbered within their partition. A partition tries one
/// start at a time. Once that has its shortest match or can have none, the search continues at a later start and reads
/// the rows after it again. Invariants:
/// 1. A partition stores the rows from its start on. Without such rows it stores nothing.
/// 2. With WITHIN, each stored partition has a timer for the end of its start's interval.
/// </summary>
internal sealed class Matches : Operator
{
    private const int MaxPaths = 10_000;

    private readonly MatchNode _node;
    private readonly OperatorContext _context;
    private readonly Push _next;
    private readonly PatternSearch _search;
    private readonly int _timeColumn;
    private readonly int[] _stored;
    private readonly Eval[] _inputs;
    private readonly Datum[] _values;
    private readonly Datum[] _row;
    private readonly Datum[] _output;
    private readonly StateTable _waiting;
    private readonly StateTable _rows;
    private readonly StateTable _searches;
    private readonly StateTable _timers;
    private readonly Cursor _cursor;
    private readonly RowWriter _key = new();
    private readonly RowWriter _value = new();
    private long _closed;

    // The partition that is loaded. Its paths have the rows from the start up to the next one.
    private readonly RowWriter _partition = new();
    private readonly List<Datum[]> _paths = [];
    private readonly List<Datum[]> _extended = [];
    private long _start;
    private long _nextRow;
    private long _end;

    public Matches(MatchNode node, OperatorContext context, Push next)
    {
        _node = node;
        _context = context;
        _next = next;
        _search = new PatternSearch(node, context, Read);
        _timeColumn = node.OrderBy[0].Expr.Index;
        _stored = [.. node.ReferencedColumns.Union([_timeColumn])];
        Expr[] inputs = [.. node.PartitionBy, .. node.OrderBy.Select(key => key.Expr)];
        _inputs = Compile(inputs);
        Needs = _stored.Concat(inputs.SelectMany(input => input.Columns));
        _values = new Datum[inputs.Length];
        _row = new Datum[node.Input.Columns.Count];
        _output = new Datum[node.Columns.Count];
        var partition = PartsOf(node.PartitionBy);
        var row = PartsOf(node.Input.Columns, _stored);
        _waiting = context.NewTable(node, () => new(
            "rows that wait for a pattern", ["time", .. partition, .. PartsOf(node.OrderBy.Skip(1)), .. row],
            ["copies", "end of the partition", "start of the row"], Version: 1));
        _rows = context.NewTable(node, () => new("rows of patterns", [.. partition, "number"], [.. row], Version: 1));
        _searches = context.NewTable(node, () => new(
            "searches for patterns", [.. partition], ["start", "next row", "end", .. _search.Slots], Version: 1));
        _timers = context.NewTable(node, () => new("timers of patterns", ["end", .. partition], [], Version: 1));
        _cursor = new Cursor(_waiting);
        _closed = context.Now(node.Bound);
    }

    public IEnumerable<int> Needs { get; }

    private long? Deadline => _node.Pattern.Within is { } within
        ? long.CreateSaturating((Int128)Read(0)[_timeColumn].Long + within) : null;

    public void Push(Datum[] row, long count)
    {
        if (!_context.Evaluate(_inputs, row, _values, _node.Input, count)
            || !_context.Admit(row[_timeColumn], _closed, _node.Input, row, count))
            return;
        var width = _node.PartitionBy.Count;
        _value.Reset().Long(_key.Reset().Value(row[_timeColumn]).Values(_values.AsSpan(0, width)).Length);
        for (var i = 1; i < _node.OrderBy.Count; i++)
            _key.Sorted(_values[width + i], _node.OrderBy[i].IsDescending, _node.OrderBy[i].NullsFirst);
        _value.Long(_key.Length);
        _waiting.Add(_key.Columns(row, _stored).Span, count, _value.Span);
    }

    public override void Flush()
    {
        _closed = _context.BatchTime is null ? _context.Now(_node.Bound) : long.MaxValue;
        for (_cursor.Seek([]); _cursor.MoveNext() && IsBefore(_cursor.Key, _closed); _cursor.Delete())
        {
            var value = new RowReader(_cursor.Value);
            var copies = value.Long();
            var key = new RowReader(_cursor.Key[..(int)value.Long()]);
            var row = _cursor.Key[(int)value.Long()..];
            var time = key.Long();
            Load(key.Rest);
            for (; copies > 0; copies--)
                _rows.Put(KeyOf(_end++), row);
            Search(time);
        }
        for (var timers = new Cursor(_timers).Seek([]); timers.MoveNext();)
        {
            var timer = new RowReader(timers.Key);
            if (timer.Long() > _closed)
                break;
            timers.Delete();
            Load(timer.Rest);
            Search(_closed);
        }

        // At the end of the input, the starts that still wait have no match, and no longer hold up the later ones.
        for (var open = new Cursor(_searches).Seek([]); _context.BatchTime is not null && open.MoveNext();)
        {
            Load(open.Key);
            Search(long.MaxValue);
        }
    }

    private ReadOnlySpan<byte> KeyOf(long number) => _key.Reset().Raw(_partition.Span).Long(number).Span;

    private Datum[] Read(long place)
    {
        var isStored = _rows.TryGet(KeyOf(_start + place), out var stored);
        Invariant.That(isStored);
        new RowReader(stored).Columns(_row, _stored);
        return _row;
    }

    private void Load(ReadOnlySpan<byte> partition)
    {
        _partition.Reset().Raw(partition);
        _paths.Clear();
        if (!_searches.TryGet(partition, out var stored))
        {
            _start = _nextRow = _end = 0;
            _paths.Add(_search.Empty);
            return;
        }
        var reader = new RowReader(stored);
        _start = reader.Long();
        _nextRow = reader.Long();
        _end = reader.Long();
        while (!reader.Rest.IsEmpty)
        {
            _paths.Add(new Datum[_search.Empty.Length]);
            reader.Values(_paths[^1]);
        }
    }

    /// <summary>Continues the loaded partition's search as far as its rows allow, and stores it.</summary>
    /// <param name="now">No later row has an earlier time.</param>
    private void Search(long now)
    {
        while (_start < _end)
        {
            _context.Check();
            var hasRow = _nextRow < _end;
            var time = hasRow ? Read(_nextRow - _start)[_timeColumn].Long : now;
            if (_paths.Count == 0 || time >= (Deadline ?? long.MaxValue))
                MoveStart(1);
            else if (hasRow)
                TakeNextRow();
            else
                break;
        }
        if (_start == _end)
        {
            _searches.Delete(_partition.Span);
            return;
        }
        Invariant.That(_start <= _nextRow && _nextRow <= _end);
        _value.Reset().Long(_start).Long(_nextRow).Long(_end);
        foreach (var path in _paths)
            _value.Values(path);
        _searches.Put(_partition.Span, _value.Span);
        if (Deadline is not { } deadline)
            return;
        Invariant.That(deadline > now);
        _timers.Put(_key.Reset().Long(deadline).Raw(_partition.Span).Span, []);
    }

    private void TakeNextRow()
    {
        _extended.Clear();
        for (var i = 0; i < _paths.Count && _extended.Count <= MaxPaths; i++)
            _search.Extend(_paths[i], _extended);
        _paths.Clear();
        _paths.AddRange(_extended);
        _nextRow++;
        if (_paths.Find(_search.IsMatch) is { } match)
        {
            MoveStart(Emit(match));
        }
        else if (_paths.Count > MaxPaths)
        {
            var error = new SqlException(SqlState.LimitExceeded, $"a row begins a match in more than {MaxPaths} ways")
            {
                Hint = "Add WITHIN, or define the variables so that they exclude each other.",
            };
            _context.Fail(error, _node.Input, Read(0), 1);
            MoveStart(1);
        }
    }

    /// <summary>Returns how many rows are skipped after the match.</summary>
    private long Emit(Datum[] match)
    {
        var width = _node.PartitionBy.Count;
        new RowReader(_partition.Span).Values(_output.AsSpan(0, width));
        long skipped;
        try
        {
            for (var i = width; i < _output.Length; i++)
                _output[i] = _search.ValueOf(i - width, match);
            skipped = Skipped(match);
        }
        catch (SqlException e)
        {
            _context.Fail(e, _node.Input, Read(0), 1);
            return 1;
        }
        _next(_output, 1);
        return skipped;
    }

    private long Skipped(Datum[] match)
    {
        var (variables, _, skip, target) = _node.Pattern;
        if (skip is SkipKind.ToNextRow or SkipKind.PastLastRow)
            return skip == SkipKind.ToNextRow ? 1 : _search.LengthOf(match);
        var place = PatternSearch.StartOf(match, target) + (skip == SkipKind.ToLast ? match[target].Long - 1 : 0);
        return place > 0 && match[target].Long > 0 ? place : throw new SqlException(SqlState.InvalidParameter,
            $"cannot skip to \"{variables[target].Name}\": it has no row, or the first of the match");
    }

    private void MoveStart(long rows)
    {
        for (; rows > 0; rows--)
            _rows.Delete(KeyOf(_start++));
        _nextRow = _start;
        _paths.Clear();
        _paths.Add(_search.Empty);
    }
}
