using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

/// <summary>
/// Runs a <see cref="SharedNode"/>. It holds an epoch's rows until the flush, so that changes which cancel each other
/// do not multiply from layer to layer, and no call passes through all layers.
/// </summary>
internal sealed class SharedRows(SharedNode node, OperatorContext context) : Operator
{
    private readonly StateTable _rows = context.NewScratch();
    private readonly List<Push> _readers = [];
    private readonly RowWriter _key = new();
    private readonly Datum[] _output = new Datum[node.Columns.Count];
    private long _arrivals;

    public int[] Needs { get; private set; } = [];

    public void AddReader(int[] needed, Push next)
    {
        Needs = [.. Needs.Union(needed).Order()];
        _readers.Add(next);
    }

    public void Push(Datum[] row, long count)
    {
        _arrivals++;
        // A stream keeps its order.
        _rows.Add(_key.Reset().Long(node.IsAppendOnly ? _arrivals : 0).Columns(row, Needs).Span, count);
    }

    public override void Flush()
    {
        if (_arrivals == 0)
            return;
        _arrivals = 0;
        for (var rows = new Cursor(_rows).Seek([]); rows.MoveNext(); rows.Delete())
        {
            context.Check();
            var copies = rows.Count;
            if (Math.Abs(copies) > int.MaxValue)
                throw new SqlException(SqlState.LimitExceeded, $"a row has more than {int.MaxValue} copies");
            var row = new RowReader(rows.Key);
            row.Long();
            row.Columns(_output, Needs);
            foreach (var reader in _readers)
                reader(_output, copies);
        }
    }
}
