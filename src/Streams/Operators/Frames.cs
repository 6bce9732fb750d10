using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

/// <summary>
/// The frames that end at the row that was added last. One that has a start keeps the inputs of its rows, and retracts
/// them from the aggregates as they leave it.
/// </summary>
internal sealed class Frames : IFrames
{
    // The first slots of a partition's state. A slot for the earlier values of each call follows them.
    private const int RowNumber = 0, Rank = 1, DenseRank = 2, Added = 3, Earlier = 4;

    private readonly OverNode _node;
    private readonly Accumulators _accumulators;
    private readonly StateTable _frame;
    private readonly Cursor _cursor;
    private readonly RowWriter _key = new();
    private readonly RowWriter _value = new();
    private readonly Datum[] _leaving;

    public Frames(OverNode node, OperatorContext context)
    {
        var partition = TableLayout.PartsOf(node.Frame.PartitionBy);
        _node = node;
        _leaving = new Datum[1 + (2 * node.Calls.Count)];
        _frame = NewTable(() => new("rows of frames", [.. partition, "number"],
            ["copies", "first sort key", .. TableLayout.PartsOf(Accumulators.Inputs(node.Calls))], Version: 1));
        var values = NewTable(() => _accumulators!.DeclareValues(partition));
        _accumulators = new Accumulators(node.Calls, node.Frame.Preceding is null, values, Earlier + node.Calls.Count);
        _cursor = new Cursor(_frame);

        // Without a watermark a partition is computed from its start, so nothing outlives the epoch.
        StateTable NewTable(Func<TableLayout> declare) =>
            node.Bound is null ? context.NewScratch() : context.NewTable(node, declare);
    }

    public int Width => _accumulators.Width;

    public IEnumerable<string> Slots =>
        ["row number", "rank", "dense rank", "rows added", "earlier values of each call", .. _accumulators.Slots];

    public void BeginPeers(Datum[] state, ReadOnlySpan<byte> partition)
    {
        state[Rank] = Datum.Of(state[RowNumber].Long + 1);
        state[DenseRank] = Datum.Of(state[DenseRank].Long + 1);
        if (_node.Frame is { IsRows: false, Preceding: 0 })
            Evict(state, partition, default, evictsAll: true);
    }

    public void Add(Datum[] state, ReadOnlySpan<byte> partition, ReadOnlySpan<Datum> inputs, long copies)
    {
        _accumulators.Add(state, partition, inputs[1..], copies);
        if (_node.Frame.Preceding is null)
            return;
        state[Added] = Datum.Of(state[Added].Long + 1);
        _frame.Put(_key.Reset().Raw(partition).Value(state[Added]).Span, _value.Reset().Long(copies).Values(
            inputs).Span);
        if (_node.Frame is not { IsRows: false, Preceding: 0 })
            Evict(state, partition, inputs[0], evictsAll: false);
    }

    public SqlException? Next(Datum[] state, ReadOnlySpan<byte> partition, ReadOnlySpan<Datum> inputs,
        Span<Datum> results)
    {
        SqlException? error = null;
        state[RowNumber] = Datum.Of(state[RowNumber].Long + 1);
        for (var i = 0; i < results.Length; i++)
        {
            try
            {
                results[i] = _node.Calls[i].Name switch
                {
                    "row_number" => state[RowNumber],
                    "rank" => state[Rank],
                    "dense_rank" => state[DenseRank],
                    "lag" => Lag(ref state[Earlier + i], inputs[2 + (2 * i)], _node.Calls[i].Constant.Long),
                    _ => _accumulators.Result(state, partition, i),
                };
            }
            catch (SqlException e)
            {
                error = e;
            }
        }
        return error;
    }

    public void Forget(ReadOnlySpan<byte> partition)
    {
        _cursor.DeleteAll(partition);
        _accumulators.Forget(partition);
    }

    private static Datum Lag(ref Datum earlier, Datum value, long offset)
    {
        var values = earlier.IsNull ? [] : earlier.Items;
        earlier = Datum.Of([.. values.AsSpan(values.Length == offset ? 1 : 0), value]);
        return values.Length == offset ? values[0] : default;
    }

    private void Evict(Datum[] state, ReadOnlySpan<byte> partition, Datum current, bool evictsAll)
    {
        for (_cursor.Seek(partition); _cursor.MoveNext(); _cursor.Delete())
        {
            var value = new RowReader(_cursor.Value);
            var copies = value.Long();
            value.Values(_leaving);
            var distance = _node.Frame.IsRows ? state[Added].Long - new RowReader(_cursor.Suffix).Long()
                : current.IsNull != _leaving[0].IsNull ? Int128.MaxValue
                : Int128.Abs((Int128)current.Long - _leaving[0].Long);
            if (!evictsAll && distance <= _node.Frame.Preceding)
                return;
            _accumulators.Add(state, partition, _leaving.AsSpan(1), -copies);
        }
    }
}
