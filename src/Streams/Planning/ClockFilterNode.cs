using Millrace.Streams.Expressions;

namespace Millrace.Streams.Planning;

/// <summary>The rows whose value is above or below a limit that rises with the clock.</summary>
public sealed class ClockFilterNode : PlanNode
{
    internal ClockFilterNode(PlanNode input, Expr value, string comparison, Expr limit) : base(input)
    {
        Value = value;
        Comparison = comparison;
        Limit = limit;
        Keys = input.Keys;
        Columns = [.. Untimed(input.Columns)];

        // Also where rows only appear: when they do depends on no offset, at which an append-only view is continued.
        IsAppendOnly = false;
    }

    public Expr Value { get; }

    /// <summary>One of &lt;, &lt;=, &gt; and &gt;=, with the value on its left.</summary>
    public string Comparison { get; }

    /// <summary>An expression over a row whose one column is the present time.</summary>
    public Expr Limit { get; }

    /// <summary>Whether a row leaves the result when the limit reaches it. Otherwise it enters then.</summary>
    public bool Expires => Comparison[0] == '>';

    internal string Condition => $"({Value} {Comparison} {Limit})";

    /// <summary>The same filter of other rows.</summary>
    internal ClockFilterNode Over(PlanNode input, Expr value) => new(input, value, Comparison, Limit);
}
