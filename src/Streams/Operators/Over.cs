using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Values;
using static Millrace.Streams.Operators.TableLayout;

namespace Millrace.Streams.Operators;

/// <summary>
/// Window functions. <see cref="IFrames"/> computes them over a partition's rows in order. If a watermark follows that
/// order, rows wait for it and each is computed once. Otherwise all rows are kept, and an epoch emits the difference
/// in the rows whose frames it changes. If the frames are unbounded, it computes its partitions again.
/// </summary>
internal sealed class Over : Operator
{
    private readonly OverNode _node;
    private readonly OperatorContext _context;
    private readonly Push _next;
    private readonly int[] _stored;
    private readonly int[] _emitted;
    private readonly int _frameKeys;
    private readonly Eval[] _inputs;
    private readonly Datum[] _values;
    private readonly Datum[] _output;
    private readonly IFrames _frames;

    /// <summary>Null unless the rows are kept and their frames are bounded.</summary>
    private readonly FrameChanges? _changes;

    /// <summary>With a watermark, the state of each partition; otherwise the rows that were emitted for it.</summary>
    private readonly StateTable _partitions;
    private readonly StateTable _rows;
    private readonly StateTable _touched;
    private readonly StateTable _difference;
    private readonly Cursor _cursor;
    private readonly Cursor _peers;
    private readonly RowWriter _key = new();
    private readonly RowWriter _value = new();
    private readonly int _firstTable;
    private long _closed;

    /// <summary>How many more rows fail in the partition that is being computed, and the last new error.</summary>
    private (long Rows, SqlException? Error) _failed;

    public Over(OverNode node, int[] needed, OperatorContext context, Push next)
    {
        _node = node;
        _context = context;
        _next = next;
        _firstTable = context.NextTable;
        _rows = context.NewTable(node, DeclareRows);
        _partitions = context.NewTable(node, DeclarePartitions);
        _stored = [.. needed.Where(column => column < node.Input.Columns.Count)];
        _emitted = [.. _stored, .. Enumerable.Range(node.Input.Columns.Count, node.Calls.Count)];
        var firstKey = node.Frame.OrderBy is [var first, ..] ? first.Expr : Expr.True;
        Expr[] inputs = [.. node.Frame.Keys, firstKey, .. Accumulators.Inputs(node.Calls)];
        _frameKeys = node.Frame.Keys.Count();
        _inputs = Compile(inputs);
        Needs = _stored.Concat(inputs.SelectMany(input => input.Columns));
        _values = new Datum[inputs.Length];
        _output = new Datum[node.Columns.Count];
        _frames = node.Frame.Extent is null ? new Frames(node, context) : new MovingFrames(node, context);
        if (node.Bound is null && context.BatchTime is null && FrameReach.Of(node) is { } reach)
            _changes = new FrameChanges(reach, _rows, context.NewScratch());
        _touched = context.NewScratch();
        _difference = context.NewScratch();
        _cursor = new Cursor(_rows);
        _peers = new Cursor(_rows);
        _closed = context.Now(node.Bound);
    }

    public IEnumerable<int> Needs { get; }

    /// <summary>The first sort key and the inputs of the calls.</summary>
    private Span<Datum> Inputs => _values.AsSpan(_frameKeys);

    private bool LooksAhead => _node.Frame.Extent is { LooksAhead: true };

    /// <summary>Whether the frame ends at the row that was added last, before its later peers.</summary>
    private bool AddsEachRow => _node.Frame is { IsRows: true, Extent: null };

    public void Push(Datum[] row, long count)
    {
        if (!_context.Evaluate(_inputs, row, _values, _node.Input, count)
            || (_node.Bound is not null && !_context.Admit(Inputs[0], _closed, _node.Input, row, count)))
            return;
        var width = _node.Frame.PartitionBy.Count;
        var order = _node.Frame.OrderBy;
        _key.Reset();
        if (_node.Bound is not null)
            _key.Value(Inputs[0]);
        _value.Reset().Long(_key.Length);
        _key.Values(_values.AsSpan(0, width));
        _value.Long(_key.Length);
        if (_node.Bound is null)
            _touched.Put(_key.Span, []);
        for (var i = 0; i < order.Count; i++)
            _key.Sorted(_values[width + i], order[i].IsDescending, order[i].NullsFirst);
        _value.Long(_key.Length);
        _key.Value(Inputs[0]);
        if (_node.Frame.Ties is not null)
            _key.Value(_values[_frameKeys - 1]);
        (_changes?.Table ?? _rows).Add(_key.Values(Inputs[1..]).Columns(row, _stored).Span, count, _value.Span);
    }

    public override void Flush()
    {
        _closed = _context.Now(_node.Bound);
        for (_cursor.Seek([]); _node.Bound is not null && _cursor.MoveNext() && IsBefore(_cursor.Key, _closed);)
        {
            var (partition, peers) = Peers.LayoutAt(_cursor);
            var state = new Datum[_frames.Width];
            if (_partitions.TryGet(_cursor.Key[partition], out var stored))
                new RowReader(stored).Values(state);
            AddPeers(state, _cursor.Key[partition], _cursor.Key[..peers]);
            Compute(state, _cursor.Key[partition], _cursor.Key[..peers], sign: 1);
            _partitions.Put(_cursor.Key[partition], _value.Reset().Values(state).Span);
            _peers.DeleteAll(_cursor.Key[..peers]);
        }
        for (var touched = new Cursor(_touched).Seek([]); touched.MoveNext(); touched.Delete())
            Recompute(touched.Key.ToArray());
    }

    private TableLayout DeclareRows() => new(
        _node.Bound is null ? "rows of windows" : "rows that wait for the watermark, by time",
        [
            .. PartsOf(_node.Frame.PartitionBy), .. PartsOf(_node.Frame.OrderBy),
            .. _node.Frame.Ties is { } ties ? PartsOf([ties]) : [],
            .. PartsOf(Accumulators.Inputs(_node.Calls)), .. PartsOf(_node.Columns, _stored),
        ],
        ["copies", "start of the partition", "end of the partition", "end of the sort keys"], Version: 1);

    private TableLayout DeclarePartitions() => _node.Bound is null
        ? new("results of windows", [.. PartsOf(_node.Frame.PartitionBy), .. PartsOf(_node.Columns, _emitted)],
            ["copies"], Version: 1)
        : new("partitions of windows", [.. PartsOf(_node.Frame.PartitionBy)], [.. _frames.Slots], Version: 1);

    private void Recompute(byte[] partition)
    {
        _failed = default;
        if (_changes is null || !TryRecomputeRuns(_changes, partition))
        {
            _failed = default;
            _context.Failures.Remove(FailuresKeyOf(partition));
            var all = new KeyRange(partition, partition);
            Compute(partition, new ChangedRun(all, all, all), sign: 1);
            for (var emitted = new Cursor(_partitions).Seek(partition); emitted.MoveNext();)
                _difference.Add(emitted.Key, -emitted.Count);
        }
        _context.Failures.Add(
            FailuresKeyOf(partition), _failed.Rows, _failed.Error is { } error ? LastingFailures.Encode(error) : null);
        for (var changes = new Cursor(_difference).Seek(partition); changes.MoveNext(); changes.Delete())
        {
            var count = changes.Count;
            _partitions.Add(changes.Key, count);
            new RowReader(changes.Suffix).Columns(_output, _emitted);
            _next(_output, count);
        }
    }

    /// <summary>A window function fails for the rows of its frame together, so failures are counted by partition.
    /// </summary>
    private ReadOnlySpan<byte> FailuresKeyOf(byte[] partition) => _key.Reset().Long(_firstTable).Raw(partition).Span;

    /// <summary>
    /// Applies a partition's changes, and computes the rows around them before and after. Returns false if an old
    /// result is not as it was emitted: a sum keeps the scale of a numeric that has left the frame, so its text
    /// depends on the row at which the computation starts.
    /// </summary>
    private bool TryRecomputeRuns(FrameChanges changes, byte[] partition)
    {
        while (changes.NextRun(partition) is { } run)
        {
            Compute(partition, run, sign: -1);
            changes.Apply(run);
            Compute(partition, run, sign: 1);
        }
        for (var change = new Cursor(_difference).Seek(partition); change.MoveNext();)
        {
            var retracted = -change.Count;
            if (retracted > 0 && retracted > EmittedCopies(change.Key))
            {
                _difference.Clear();
                return false;
            }
        }
        return true;
    }

    private long EmittedCopies(ReadOnlySpan<byte> key) =>
        _partitions.TryGet(key, out var copies) ? new RowReader(copies).Long() : 0;

    /// <summary>Adds the results of a run's affected rows to the difference, or with the sign -1 subtracts them.
    /// </summary>
    private void Compute(byte[] partition, ChangedRun run, int sign)
    {
        var state = new Datum[_frames.Width];
        foreach (var peers in LooksAhead ? PeersIn(run.Read) : [])
            AddPeers(state, partition, peers);
        foreach (var peers in PeersIn(run.Read with { Last = run.Affected.Last }))
        {
            if (!LooksAhead)
                AddPeers(state, partition, peers);
            Compute(state, partition, peers, run.Affected.Contains(peers) ? sign : 0);
        }
        _frames.Forget(partition);
    }

    /// <summary>The prefix of each set of rows that have equal sort keys.</summary>
    private IEnumerable<byte[]> PeersIn(KeyRange range)
    {
        for (_cursor.Seek(range.First, 0); _cursor.MoveNext() && range.Contains(_cursor.Key);)
        {
            var peers = _cursor.Key[..Peers.LayoutAt(_cursor).Peers].ToArray();
            _cursor.Seek(KeyRange.After(peers), 0);
            yield return peers;
        }
    }

    /// <summary>Reads the inputs of the current peer, and returns a reader of its stored columns.</summary>
    private RowReader ReadInputs()
    {
        var reader = new RowReader(_peers.Suffix);
        Inputs[0] = reader.Value();
        if (_node.Frame.Ties is not null)
            reader.Value();
        reader.Values(Inputs[1..]);
        return reader;
    }

    private void AddPeers(Datum[] state, ReadOnlySpan<byte> partition, ReadOnlySpan<byte> peers)
    {
        _frames.BeginPeers(state, partition);
        for (_peers.Seek(peers); !AddsEachRow && _peers.MoveNext();)
        {
            ReadInputs();
            _frames.Add(state, partition, Inputs, _peers.Count);
        }
    }

    /// <summary>Computes the rows that have equal sort keys.</summary>
    /// <param name="sign">1 for new results, -1 for old ones, and 0 if the frames only pass the rows.</param>
    private void Compute(Datum[] state, ReadOnlySpan<byte> partition, ReadOnlySpan<byte> peers, int sign)
    {
        for (_peers.Seek(peers); _peers.MoveNext();)
        {
            ReadInputs().Columns(_output, _stored);
            for (var copies = _peers.Count; copies > 0; copies--)
            {
                _context.Check();
                if (AddsEachRow)
                    _frames.Add(state, partition, Inputs, 1);
                var error = _frames.Next(state, partition, Inputs, _output.AsSpan(_node.Input.Columns.Count));
                if (error is not null)
                    _failed = (_failed.Rows + sign, sign > 0 ? error : _failed.Error);
                if (sign == 0 || (sign < 0 && error is not null))
                    continue;
                if (error is not null)
                    _context.DropFailed(error, _node.Input, _output, 1);
                else if (_node.Bound is null)
                    _difference.Add(_key.Reset().Raw(partition).Columns(_output, _emitted).Span, sign);
                else
                    _next(_output, 1);
            }
        }
    }
}
