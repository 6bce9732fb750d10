using Millrace.Base;
using Millrace.Streams.Expressions;
using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

// Percentiles and mode. Their values are pairs of a sort key and a value, which are counted in the table.
// The slots of a percentile are the number of values and, for each fraction, a bookmark: an entry's key and the number
// of values before it. A search begins at its bookmark, so it costs the distance by which the result has moved.
internal sealed partial class Accumulators
{
    private static int SlotsOfPercentile(AggregateCall call) =>
        1 + (2 * (call.Constant.Kind == DatumKind.List ? call.Constant.Items.Length : 1));

    private void AddRanked(Datum[] state, ReadOnlySpan<byte> group, int index, Datum pair, long count)
    {
        var (call, _, slot) = _calls[index];
        Remember(group, index, pair, count);
        state[slot] = Datum.Of(state[slot].Long + count);
        var key = _key.Reset().Value(pair).Span;
        for (var mark = slot + 1; mark < slot + SlotsOfPercentile(call); mark += 2)
        {
            if (!state[mark].IsNull && key.SequenceCompareTo(state[mark].Bytes) < 0)
                state[mark + 1] = Datum.Of(state[mark + 1].Long + count);
        }
    }

    private Datum Percentile(Datum[] state, ReadOnlySpan<byte> group, int index)
    {
        var (call, _, slot) = _calls[index];
        var prefix = Prefix(group, index).Span.ToArray();
        return Percentiles.Of(call.Name, call.Constant, state[slot].Long,
            (fraction, place) => ValueAt(place, prefix, state.AsSpan(slot + 1 + (2 * fraction), 2)));
    }

    private Datum ValueAt(long place, byte[] prefix, Span<Datum> bookmark)
    {
        var before = bookmark[1].Long;
        _cursor.Seek(_key.Reset().Raw(prefix).Raw(bookmark[0].IsNull ? [] : bookmark[0].Bytes).Span, prefix.Length);
        if (place < before)
        {
            while (place < before && _cursor.MovePrevious())
                before -= _cursor.Count;
        }
        else
        {
            while (_cursor.MoveNext() && before + _cursor.Count <= place)
                before += _cursor.Count;
        }
        Invariant.That(before <= place && place < before + _cursor.Count);
        bookmark[0] = Datum.Of(_cursor.Suffix);
        bookmark[1] = Datum.Of(before);
        return Remembered(_cursor.Suffix).Items[1];
    }

    /// <summary>The first of the most frequent values. Equal ones, such as 1.0 and 1.00, count as one.</summary>
    private Datum Mode(ReadOnlySpan<byte> group, int index)
    {
        (Datum Key, Datum Value, long Copies) run = default, longest = default;
        for (_cursor.Seek(Prefix(group, index).Span); _cursor.MoveNext();)
        {
            var pair = Remembered(_cursor.Suffix).Items;
            if (Datum.Compare(pair[0], run.Key) != 0)
                run = (pair[0], pair[1], 0);
            run.Copies += _cursor.Count;
            if (run.Copies > longest.Copies)
                longest = run;
        }
        return longest.Value;
    }
}
