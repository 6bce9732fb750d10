using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;

namespace Millrace.Streams.Binding;

/// <summary>
/// SQL leaves open in which order a window has rows with equal sort keys, but all calls must see the same one. They are
/// computed apart, so this orders such rows by the input's key, or else by the columns that the query uses.
/// </summary>
internal sealed class WindowTies(PlanNode input, IEnumerable<int> usedColumns)
{
    private readonly List<SortKey> _order =
    [
        .. (input.Keys.MinBy(key => key.Length) ?? usedColumns).Distinct().Order()
            .Select(column => new SortKey(input.Reference(column), IsDescending: false, NullsFirst: false)),
    ];

    /// <summary>Whether a call's result can depend on the order of ties.</summary>
    public bool Affect(PendingCall pending)
    {
        var frame = pending.Window!;
        var isUnique = input.Keys.Any(key => key.All(column => frame.Keys.Any(input.Reference(column).IsSame)));
        return !isUnique
            && (frame.IsRows || pending.Call.Name is "row_number" or "lag" or "nth_value" || IsOrdered(pending.Call));
    }

    public Frame Break(Frame frame) =>
        frame with { Ties = Functions.SortBytes(frame.IsReversed ? _order.ConvertAll(key => key.Reversed()) : _order) };

    public AggregateCall Break(AggregateCall call) => IsOrdered(call) && call.Argument.Args is [var key, var value]
        ? call with { Argument = Functions.Keyed(value, [new(key, IsDescending: false, NullsFirst: false), .. _order]) }
        : call;

    private static bool IsOrdered(AggregateCall call) => !call.IsDistinct && Functions.IsKeyed(call.Argument);
}
