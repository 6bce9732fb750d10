namespace Millrace.Streams.Planning;

/// <summary>
/// Rows that are computed once, however many steps read them. No rule looks through it. A walk that descends into it
/// for each of its readers can take exponential time, so use <see cref="PlanNode.Nodes"/>.
/// </summary>
public sealed class SharedNode : PlanNode
{
    internal SharedNode(PlanNode input) : base(input) => Keys = input.Keys;
}
