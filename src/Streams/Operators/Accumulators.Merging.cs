using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

internal sealed partial class Accumulators
{
    /// <summary>Adds the state of other rows to a state. All calls keep their whole state in its slots.</summary>
    public void Merge(Datum[] state, Datum[] other)
    {
        foreach (var (call, method, slot) in _calls)
        {
            if (other[slot].IsNull)
                continue;
            switch (method)
            {
                case Method.Count:
                    state[slot] = Datum.Of(state[slot].Long + other[slot].Long);
                    break;
                case Method.Integer or Method.Numeric:
                    state[slot] = Datum.Of(state[slot].Long + other[slot].Long);
                    ref var sum = ref state[slot + SumSlot];
                    sum = sum.IsNull ? other[slot + SumSlot] : Numeric.Add(sum, other[slot + SumSlot]);
                    break;
                case Method.Min or Method.Max:
                    var sign = method == Method.Max ? 1 : -1;
                    if (state[slot].IsNull || Datum.Compare(other[slot], state[slot]) * sign > 0)
                        state[slot] = other[slot];
                    break;
                default:
                    throw new InvalidOperationException($"{call} cannot be merged.");
            }
        }
    }
}
