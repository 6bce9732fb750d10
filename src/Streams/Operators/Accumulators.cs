using Millrace.Streams.Expressions;
using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

/// <summary>
/// Updates and reads the aggregates of a group. A group's state is an array of slots. Values that must be remembered
/// one by one, for DISTINCT, a retractable MIN or MAX, or a list, are counted in a table under the group's key.
/// </summary>
internal sealed partial class Accumulators
{
    // The slots of a sum, from its first.
    private const int CountSlot = 0, SumSlot = 1, PositiveInfinitiesSlot = 2, NegativeInfinitiesSlot = 3;

    private readonly Accumulator[] _calls;
    private readonly StateTable _values;
    private readonly Cursor _cursor;
    private readonly RowWriter _key = new();
    private readonly RowWriter _value = new();
    private readonly bool _isAppendOnly;

    /// <param name="reserved">The slots at the start that belong to the operator.</param>
    public Accumulators(IEnumerable<AggregateCall> calls, bool isAppendOnly, StateTable values, int reserved)
    {
        _values = values;
        _cursor = new Cursor(values);
        _isAppendOnly = isAppendOnly;
        Width = reserved;
        _calls = [.. calls.Select(call =>
        {
            var (method, slots) = call.Name switch
            {
                "sum" or "avg" when call.Argument.Type.IsFloat => isAppendOnly ? (Method.Float, 2) : (Method.Exact, 4),
                "sum" or "avg" => (call.Argument.Type.Kind == TypeKind.Numeric ? Method.Numeric : Method.Integer, 2),
                "min" => (Method.Min, 1),
                "max" => (Method.Max, 1),
                "count" or AggregateCall.LastingCount => (Method.Count, 1),
                AggregateCall.FirstValues =>
                    isAppendOnly ? (Method.FirstValues, 1) : throw SqlException.Unsupported("COLLECT_SET over a table"),
                "array_agg" or "string_agg" or "mode" => (Method.List, 0),
                Percentiles.Continuous or Percentiles.Discrete => (Method.Percentile, SlotsOfPercentile(call)),
                _ => (Method.None, 0),
            };
            Width += slots;
            return new Accumulator(call, method, Width - slots);
        })];
        _distinct = DistinctSets();
    }

    private enum Method
    {
        None,
        Count,
        Integer,
        Numeric,
        Float,

        /// <summary>Floats that are summed as decimals, so that a retraction leaves no rounding error behind.</summary>
        Exact,
        Min,
        Max,
        List,
        FirstValues,
        Percentile,
    }

    public int Width { get; private set; }

    /// <summary>Describes the slots after the reserved ones.</summary>
    public IEnumerable<string> Slots =>
        _calls.Select(it => $"{it.Call} of {it.Call.Argument.Type} as {it.Method} at slot {it.Slot}");

    /// <summary>For each call its filter, and its argument, which is NULL where the filter rejects the row.</summary>
    public static IEnumerable<Expr> Inputs(IEnumerable<AggregateCall> calls) => calls.SelectMany(call => new[]
    {
        call.Filter,
        call.Filter == Expr.True || call.Argument.Kind is ExprKind.Column or ExprKind.Literal ? call.Argument
            : Functions.Call("case", call.Filter, call.Argument, Expr.Literal(default, call.Argument.Type)),
    });

    public TableLayout DeclareValues(IEnumerable<string> group) => new(
        "values of aggregates", [.. group, "call", "value"],
        [_isAppendOnly ? "copies, or a bit for each DISTINCT call" : "copies, and the value for max"], Version: 1);

    /// <param name="inputs">The values of <see cref="Inputs"/>.</param>
    public void Add(Datum[] state, ReadOnlySpan<byte> group, ReadOnlySpan<Datum> inputs, long count)
    {
        for (var i = 0; i < _calls.Length; i++)
        {
            var (call, method, slot) = _calls[i];
            var value = inputs[(2 * i) + 1];
            var isCounted = inputs[2 * i].IsTrue
                && (!value.IsNull || call.Name is "array_agg" or AggregateCall.FirstValues);
            if (method == Method.None || !isCounted || IsShared(call, method))
                continue;
            if (method is Method.Min or Method.Max)
                AddExtreme(ref state[slot], group, i, value, count);
            else if (method == Method.List)
                Remember(group, i, value, count);
            else if (method == Method.Percentile)
                AddRanked(state, group, i, value, count);
            else if (method == Method.FirstValues)
                AddIfNew(ref state[slot], value);
            else if ((call.IsDistinct ? DistinctCount(group, i, value, count) : count) is not 0 and var copies)
                AddToSum(state.AsSpan(slot), method, value, copies);
        }
        foreach (var set in _distinct)
            AddDistinct(state, group, inputs, set);
    }

    /// <exception cref="SqlException">The result is out of range.</exception>
    public Datum Result(Datum[] state, ReadOnlySpan<byte> group, int index)
    {
        var (call, method, slot) = _calls[index];
        if (method == Method.List)
            return call.Name == "mode" ? Mode(group, index) : List(group, index, call);
        if (method == Method.Percentile)
            return Percentile(state, group, index);
        if (method is Method.Min or Method.Max or Method.FirstValues)
            return state[slot];
        var count = state[slot].Long;
        if (method == Method.Count || count == 0)
            return method == Method.Count ? Datum.Of(count) : default;
        var sum = state[slot + SumSlot];
        var divisor = call.Name == "avg" ? count : 1;
        if (method is Method.Float or Method.Exact)
        {
            var total = method == Method.Float ? sum.Double : ExactTotal(state.AsSpan(slot));
            return Casts.Fit(Datum.Of(total / divisor), call.Type);
        }
        sum = call.Name == "avg" ? Numeric.Divide(sum, Datum.OfScaled(count, 0)) : sum;
        return call.Type.Kind == TypeKind.Numeric ? sum
            : sum.IsInline(out var scale) && scale == 0 ? Datum.Of(sum.Long)
            : Casts.Find(SqlType.Numeric, SqlType.BigInt)!(sum);
    }

    /// <summary>Forgets the values of a group that is closed.</summary>
    public void Forget(ReadOnlySpan<byte> group)
    {
        if (_values.PageCount > 0)
            _cursor.DeleteAll(group);
    }

    private static double ExactTotal(ReadOnlySpan<Datum> slots) => slots[SumSlot].Numeric.ToDouble()
        + (slots[PositiveInfinitiesSlot].IsTrue ? double.PositiveInfinity : 0)
        + (slots[NegativeInfinitiesSlot].IsTrue ? double.NegativeInfinity : 0);

    private static void AddIfNew(ref Datum list, Datum value)
    {
        const int MaxValues = 1000;
        var known = list.IsNull ? [] : list.Items;
        foreach (var other in known)
        {
            if (other.IsNull == value.IsNull && (value.IsNull || Datum.Compare(other, value) == 0))
                return;
        }
        if (known.Length < MaxValues)
            list = Datum.Of([.. known, value]);
    }

    private static void AddToSum(Span<Datum> slots, Method method, Datum value, long count)
    {
        slots[CountSlot] = Datum.Of(slots[CountSlot].Long + count);
        if (method == Method.Float)
            slots[SumSlot] = Datum.Of(slots[SumSlot].Double + (value.Double * count));
        if (method is Method.Count or Method.Float)
            return;
        if (method == Method.Exact && !double.IsFinite(value.Double))
        {
            // NaN counts as both infinities, whose sum it is.
            slots[PositiveInfinitiesSlot] =
                Datum.Of(slots[PositiveInfinitiesSlot].Long + (value.Double < 0 ? 0 : count));
            slots[NegativeInfinitiesSlot] =
                Datum.Of(slots[NegativeInfinitiesSlot].Long + (value.Double > 0 ? 0 : count));
            value = Datum.Of(0.0);
        }
        var number = method == Method.Integer ? Datum.OfScaled(value.Long, 0)
            : method == Method.Exact ? Datum.Of(Numeric.Of(value.Double)) : value;
        number = count == 1 ? number : Numeric.Multiply(number, Datum.OfScaled(count, 0));
        slots[SumSlot] = slots[SumSlot].IsNull ? number : Numeric.Add(slots[SumSlot], number);
    }

    private RowWriter Prefix(ReadOnlySpan<byte> group, int index) => _key.Reset().Raw(group).Long(index);

    /// <summary>Counts a value, with the best one first, and returns how many copies there are.</summary>
    private long Remember(ReadOnlySpan<byte> group, int index, Datum value, long count)
    {
        var isMax = _calls[index].Method == Method.Max;
        var key = Prefix(group, index).Sorted(value, isMax, nullsFirst: false);

        // Intervals sort by their length, which does not determine their parts.
        if (value.Kind == DatumKind.Interval)
            key.Value(value);
        return _values.Add(key.Span, count, isMax ? _value.Reset().Value(value).Span : default);
    }

    /// <summary>Reads the value of an ascending key of <see cref="Remember"/>.</summary>
    private static Datum Remembered(ReadOnlySpan<byte> key)
    {
        var reader = new RowReader(key);
        var sorted = reader.Value();
        return reader.Rest.IsEmpty ? sorted : reader.Value();
    }

    /// <summary>Returns 1 for a value's first copy, -1 when its last is retracted, and otherwise 0.</summary>
    private long DistinctCount(ReadOnlySpan<byte> group, int index, Datum value, long count)
    {
        var copies = Remember(group, index, value, count);
        return Math.Sign(copies) - Math.Sign(copies - count);
    }

    private void AddExtreme(ref Datum best, ReadOnlySpan<byte> group, int index, Datum value, long count)
    {
        var isMax = _calls[index].Method == Method.Max;
        var isGone = !_isAppendOnly && Remember(group, index, value, count) == 0;
        var order = best.IsNull ? 1 : Datum.Compare(value, best) * (isMax ? 1 : -1);
        if (count > 0 && order > 0)
        {
            best = value;
        }
        else if (isGone && order == 0)
        {
            best = default;
            if (!_cursor.Seek(Prefix(group, index).Span).MoveNext())
                return;
            var copiesAndValue = new RowReader(_cursor.Value);
            copiesAndValue.Long();
            best = isMax ? copiesAndValue.Value() : Remembered(_cursor.Suffix);
        }
    }

    /// <summary>Lists the values in ascending order, so that the result does not depend on their arrival.</summary>
    private Datum List(ReadOnlySpan<byte> group, int index, AggregateCall call)
    {
        const int MaxItems = 100_000;
        var items = new List<Datum>();
        Functions.BeginRow();
        for (_cursor.Seek(Prefix(group, index).Span); _cursor.MoveNext();)
        {
            var copies = call.IsDistinct ? 1 : _cursor.Count;
            if (items.Count + copies > MaxItems)
                throw new SqlException(SqlState.LimitExceeded, $"{call.Name} would have more than {MaxItems} values");
            items.AddRange(Enumerable.Repeat(Remembered(_cursor.Suffix), (int)copies));
        }
        return items.Count == 0 ? default
            : call.Name == "array_agg" ? Datum.Of(items.ToArray()) : Functions.Join(call.Constant, items.ToArray());
    }

    /// <param name="Slot">The first of its slots in a group's state.</param>
    private readonly record struct Accumulator(AggregateCall Call, Method Method, int Slot);
}
