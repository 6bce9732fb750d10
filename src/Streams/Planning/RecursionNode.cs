using Millrace.Streams.Values;

namespace Millrace.Streams.Planning;

/// <summary>WITH RECURSIVE. The last column is the row's depth: 0 for the seed, and one more for each step.</summary>
public sealed class RecursionNode : PlanNode
{
    internal RecursionNode(PlanNode seed, PlanNode step, WorkingNode working, RecursionRules rules) : base(seed, step)
    {
        Working = working;
        Rules = rules;
        Columns = working.Columns;
        Keys = rules.IsAll ? [] : [[.. Enumerable.Range(0, seed.Columns.Count)]];
        IsAppendOnly = false;
    }

    /// <summary>The first rows, without a depth.</summary>
    public PlanNode Seed => Inputs[0];

    /// <summary>The rows that follow from those of <see cref="Working"/>, each with the depth of its origin.</summary>
    public PlanNode Step => Inputs[1];

    public WorkingNode Working { get; }

    public RecursionRules Rules { get; }

    internal static Column Depth { get; } = new("depth", SqlType.Integer);
}

/// <param name="Name">That of the WITH query.</param>
/// <param name="IsAll">False if a row counts once, at its lowest depth.</param>
public sealed record RecursionRules(string Name, bool IsAll, int MaxDepth);

/// <summary>The place at which a recursive query reads itself.</summary>
public sealed class WorkingNode : PlanNode
{
    internal WorkingNode(IEnumerable<Column> columns)
    {
        Columns = [.. Untimed(columns)];
        IsAppendOnly = false;
    }
}
