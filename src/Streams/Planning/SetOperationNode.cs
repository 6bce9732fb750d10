using Millrace.Streams.Syntax;

namespace Millrace.Streams.Planning;

/// <summary>INTERSECT or EXCEPT of two inputs with the same types. No operator runs it: a rule replaces it.</summary>
internal sealed class SetOperationNode(SetOperator kind, bool isAll, PlanNode left, PlanNode right, bool onClose)
    : PlanNode(left, right)
{
    public SetOperator Kind => kind;

    public bool IsAll => isAll;

    public bool OnClose => onClose;
}
