namespace Millrace.Streams.Planning;

/// <summary>Stands for a plan where only its columns and keys matter. No operator runs it.</summary>
internal sealed class OutlineNode : PlanNode
{
    public OutlineNode(PlanNode plan, IReadOnlyList<Column> columns)
    {
        Columns = columns;
        Keys = [.. plan.Keys.Where(key => key.All(column => column < columns.Count))];
        IsAppendOnly = plan.IsAppendOnly;
    }
}
