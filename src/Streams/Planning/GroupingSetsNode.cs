using Millrace.Streams.Expressions;
using Millrace.Streams.Values;

namespace Millrace.Streams.Planning;

/// <summary>
/// The group keys, which are NULL outside their sets, then the index of the set, and then the aggregates. No operator
/// runs it: a rule replaces it.
/// </summary>
internal sealed class GroupingSetsNode : PlanNode
{
    public GroupingSetsNode(
        PlanNode input, IReadOnlyList<Expr> groups, IReadOnlyList<int[]> sets, IReadOnlyList<AggregateCall> calls,
        bool onClose)
        : base(input)
    {
        Groups = groups;
        Sets = sets;
        Calls = calls;
        OnClose = onClose;
        Columns =
        [
            .. groups.Select(key => new Column($"{key}", key.Type)),
            new Column("set", SqlType.Integer),
            .. calls.Select(call => new Column($"{call}", call.Type)),
        ];
    }

    public IReadOnlyList<Expr> Groups { get; }

    /// <summary>The indexes of the group keys in each set.</summary>
    public IReadOnlyList<int[]> Sets { get; }

    public IReadOnlyList<AggregateCall> Calls { get; }

    public bool OnClose { get; }
}
