using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Planning;

/// <summary>
/// Rows that are computed once, however many steps read them. No rule looks through it. A walk that descends into it
/// for each of its readers can take exponential time, so use <see cref="PlanNode.Nodes"/>.
/// </summary>
public sealed class SharedNode : PlanNode
{
    internal SharedNode(PlanNode input) : base(input)
    {
        Keys = input.Keys;
        // The rules still descend recursively into a part that depends on an outer row or on a recursion.
        var isOpen = IsCorrelated || (Height > Limits.Steps
            && Nodes.OfType<WorkingNode>().Except(Nodes.OfType<RecursionNode>().Select(it => it.Working)).Any());
        var limit = isOpen ? Limits.Steps : Limits.SharedSteps;
        if (Height > limit)
            throw new SqlException(SqlState.TooComplex, $"the query's plan is more than {limit} steps deep");
    }
}
