using Millrace.Base;
using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

/// <summary>
/// The frames that have a <see cref="FrameExtent"/>. A partition's rows are stored under their numbers, from 0, and
/// four edges move over them: those of the frame and those of its excluded rows. Invariants:
/// 1. The aggregates have the rows that are within the frame's edges and not within the excluded ones.
/// 2. An edge only moves forward, so a row is added or retracted at most four times.
/// 3. A row is stored until no edge can pass it and nth_value cannot ask for it.
/// </summary>
internal sealed class MovingFrames : IFrames
{
    // The first slots of a partition's state. An end is the number after the last row.
    private const int Added = 0, Groups = 1, Current = 2, Start = 3, End = 4, ExcludedStart = 5, ExcludedEnd = 6,
        Removed = 7, Reserved = 8;

    private readonly OverNode _node;
    private readonly FrameExtent _extent;
    private readonly Accumulators _accumulators;
    private readonly StateTable _rows;
    private readonly Eval? _isBeforeStart;
    private readonly Eval? _isAfterEnd;
    private readonly Row _own;
    private readonly Row _other;
    private readonly Datum[] _keys = new Datum[2];
    private readonly RowWriter _key = new();
    private readonly RowWriter _value = new();

    /// <summary>The first rows of a partition that nth_value can always ask for.</summary>
    private readonly long _firstRows;

    public MovingFrames(OverNode node, OperatorContext context)
    {
        var partition = TableLayout.PartsOf(node.Frame.PartitionBy);
        _node = node;
        _extent = node.Frame.Extent!;
        _isBeforeStart = _extent.Start.IsOutside?.Compile();
        _isAfterEnd = _extent.End.IsOutside?.Compile();
        _own = new Row(node.Calls.Count);
        _other = new Row(node.Calls.Count);
        _firstRows = HasStart ? 0 : node.Calls.Max(call => call.Name == "nth_value" ? call.Constant.Long : 0);
        _rows = NewTable(() => new("numbered rows of frames", [.. partition, "number"],
            ["group", "first sort key", .. TableLayout.PartsOf(Accumulators.Inputs(node.Calls))], Version: 1));
        var values = NewTable(() => _accumulators!.DeclareValues(partition));
        _accumulators = new Accumulators(node.Calls, !HasStart && !HasExclusion, values, Reserved);

        StateTable NewTable(Func<TableLayout> declare) =>
            node.Bound is null ? context.NewScratch() : context.NewTable(node, declare);
    }

    public int Width => _accumulators.Width;

    public IEnumerable<string> Slots =>
    [
        "rows added", "groups added", "current row", "start", "end", "excluded start", "excluded end", "rows removed",
        .. _accumulators.Slots,
    ];

    private bool HasStart => _extent.Start.Kind != EdgeKind.UnboundedPreceding;

    private bool HasExclusion => _extent.Exclusion != FrameExclusion.NoOthers;

    public void BeginPeers(Datum[] state, ReadOnlySpan<byte> partition) => Step(state, Groups);

    public void Add(Datum[] state, ReadOnlySpan<byte> partition, ReadOnlySpan<Datum> inputs, long copies)
    {
        _value.Reset().Long(state[Groups].Long).Values(inputs);
        for (; copies > 0; copies--)
            _rows.Put(KeyOf(partition, Step(state, Added)), _value.Span);
    }

    public SqlException? Next(
        Datum[] state, ReadOnlySpan<byte> partition, ReadOnlySpan<Datum> inputs, Span<Datum> results)
    {
        Read(_own, partition, Step(state, Current));
        var addsOwn = false;
        try
        {
            MoveEdges(state, partition);
            addsOwn = _extent.Exclusion == FrameExclusion.Ties && IsWithin(state, Start, End, _own.Number);
            if (addsOwn)
                _accumulators.Add(state, partition, _own.Inputs.AsSpan(1), 1);
            for (var i = 0; i < results.Length; i++)
            {
                results[i] = _node.Calls[i].Name == "nth_value" ? Nth(state, partition, i, addsOwn)
                    : _accumulators.Result(state, partition, i);
            }
            return null;
        }
        catch (SqlException e) when (e.State != SqlState.DiskFull)
        {
            return e;
        }
        finally
        {
            if (addsOwn)
                _accumulators.Add(state, partition, _own.Inputs.AsSpan(1), -1);
            RemovePassed(state, partition);
        }
    }

    public void Forget(ReadOnlySpan<byte> partition)
    {
        new Cursor(_rows).DeleteAll(partition);
        _accumulators.Forget(partition);
    }

    /// <summary>Adds one to a slot, and returns what it had.</summary>
    private static long Step(Datum[] state, int slot)
    {
        var before = state[slot].Long;
        state[slot] = Datum.Of(before + 1);
        return before;
    }

    private static bool IsWithin(Datum[] state, int start, int end, long number) =>
        number >= state[start].Long && number < state[end].Long;

    private static bool IsAggregated(Datum[] state, long number) =>
        IsWithin(state, Start, End, number) && !IsWithin(state, ExcludedStart, ExcludedEnd, number);

    private void MoveEdges(Datum[] state, ReadOnlySpan<byte> partition)
    {
        var excludesPeers = _extent.Exclusion != FrameExclusion.CurrentRow;
        while (HasExclusion && ReadAt(state, partition, ExcludedEnd) && Distance(excludesPeers) <= 0)
            Pass(state, partition, ExcludedEnd);
        while (HasStart && ReadAt(state, partition, Start) && IsOutside(_extent.Start, _isBeforeStart, side: -1))
            Pass(state, partition, Start);
        while (ReadAt(state, partition, End) && !IsOutside(_extent.End, _isAfterEnd, side: 1))
            Pass(state, partition, End);
        while (HasExclusion && ReadAt(state, partition, ExcludedStart) && Distance(excludesPeers) < 0)
            Pass(state, partition, ExcludedStart);
    }

    /// <summary>How many rows or groups the other row is after the current one.</summary>
    private long Distance(bool inGroups) => inGroups ? _other.Group - _own.Group : _other.Number - _own.Number;

    /// <summary>Whether the other row is before a start, with the side -1, or after an end, with 1.</summary>
    private bool IsOutside(FrameEdge edge, Eval? byKeys, int side)
    {
        if (edge.Kind == EdgeKind.UnboundedFollowing)
            return false;
        _keys[0] = _own.Inputs[0];
        _keys[1] = _other.Inputs[0];
        if (byKeys is not null && !_keys[0].IsNull && !_keys[1].IsNull)
            return byKeys(_keys).IsTrue;

        // In RANGE, NULL is at no distance from NULL, and beyond any distance from a value.
        var offset = byKeys is null ? edge.Offset?.Value.Long ?? 0 : 0;
        var distance = Distance(inGroups: _extent.Unit != FrameUnit.Rows);
        return distance.CompareTo(edge.Kind == EdgeKind.Preceding ? -offset : offset) == side;
    }

    /// <summary>Moves an edge over the other row.</summary>
    private void Pass(Datum[] state, ReadOnlySpan<byte> partition, int edge)
    {
        Invariant.That(state[edge].Long == _other.Number && _other.Number < state[Added].Long);
        var wasAggregated = IsAggregated(state, _other.Number);
        Step(state, edge);
        if (IsAggregated(state, _other.Number) != wasAggregated)
            _accumulators.Add(state, partition, _other.Inputs.AsSpan(1), wasAggregated ? -1 : 1);
    }

    /// <summary>Counts through the rows before the excluded ones, the current row, and the rows after them.</summary>
    private Datum Nth(Datum[] state, ReadOnlySpan<byte> partition, int call, bool hasOwn)
    {
        var start = state[Start].Long;
        var end = state[End].Long;
        ReadOnlySpan<(long Start, long End)> runs =
        [
            (start, Math.Min(end, state[ExcludedStart].Long)),
            (_own.Number, _own.Number + (hasOwn ? 1 : 0)),
            (Math.Max(start, state[ExcludedEnd].Long), end),
        ];
        var skipped = _node.Calls[call].Constant.Long - 1;
        foreach (var run in runs)
        {
            var length = Math.Max(0, run.End - run.Start);
            if (skipped < length)
                return Read(_other, partition, run.Start + skipped).Inputs[2 + (2 * call)];
            skipped -= length;
        }
        return default;
    }

    private void RemovePassed(Datum[] state, ReadOnlySpan<byte> partition)
    {
        var needed = Math.Min(state[Current].Long, state[End].Long);
        needed = HasStart ? Math.Min(needed, state[Start].Long) : needed;
        needed = HasExclusion ? Math.Min(needed, state[ExcludedStart].Long) : needed;
        while (state[Removed].Long < needed)
        {
            if (Step(state, Removed) is var number && number >= _firstRows)
                _rows.Delete(KeyOf(partition, number));
        }
    }

    /// <summary>Makes the row at an edge the other row; returns false if the edge is after all rows.</summary>
    private bool ReadAt(Datum[] state, ReadOnlySpan<byte> partition, int edge)
    {
        if (state[edge].Long >= state[Added].Long)
            return false;
        Read(_other, partition, state[edge].Long);
        return true;
    }

    private Row Read(Row row, ReadOnlySpan<byte> partition, long number)
    {
        var isStored = _rows.TryGet(KeyOf(partition, number), out var stored);
        Invariant.That(isStored);
        var reader = new RowReader(stored);
        row.Number = number;
        row.Group = reader.Long();
        reader.Values(row.Inputs);
        return row;
    }

    private ReadOnlySpan<byte> KeyOf(ReadOnlySpan<byte> partition, long number) =>
        _key.Reset().Raw(partition).Long(number).Span;

    private sealed class Row(int calls)
    {
        public long Number { get; set; }

        /// <summary>Rows with equal sort keys have one group.</summary>
        public long Group { get; set; }

        public Datum[] Inputs { get; } = new Datum[1 + (2 * calls)];
    }
}
