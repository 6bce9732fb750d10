using Millrace.Streams.Expressions;
using Millrace.Streams.Values;

namespace Millrace.Streams.Serving;

/// <summary>How many stored rows a step reads, from the fewest. There are no statistics, so plans stay valid.</summary>
internal enum Reach
{
    One,

    /// <summary>The rows that equal some values.</summary>
    Few,

    /// <summary>Rows in the wanted order, until a limit stops it.</summary>
    Page,
    Range,
    All,
}

/// <summary>What is wanted of a plan node. All expressions are over its columns.</summary>
internal sealed record Demand(IReadOnlyList<int> Columns)
{
    /// <summary>The step must apply these, in their order.</summary>
    public IReadOnlyList<Expr> Conditions { get; init; } = [];

    /// <summary>The step may give this order, or its beginning.</summary>
    public IReadOnlyList<SortKey> Order { get; init; } = [];

    /// <summary>Whether only the first rows will be read.</summary>
    public bool IsLimited { get; init; }

    /// <summary>The wanted columns and those that some expressions read.</summary>
    public int[] ColumnsWith(IEnumerable<Expr> exprs) =>
        [.. Columns.Union(exprs.SelectMany(expr => expr.Columns)).Order()];
}

/// <summary>
/// A step of a SELECT over stored rows. Unlike an operator it computes a row only when it is asked for one, so a limit
/// or a join's key decides how much is read. It can run many times, but not twice at once.
/// </summary>
internal abstract class Step(params Step[] inputs)
{
    public virtual IReadOnlyList<Step> Inputs => inputs;

    public Reach Reach { get; protected init; } = inputs.Select(input => input.Reach).DefaultIfEmpty().Max();

    /// <summary>By how many of the first keys of its <see cref="Demand.Order"/> the rows are sorted.</summary>
    public int SortedKeys { get; protected init; }

    /// <summary>The line of EXPLAIN.</summary>
    public abstract string Description { get; }

    public virtual IEnumerable<ScanStep> Scans => Inputs.SelectMany(input => input.Scans);

    /// <summary>Whether some variables choose the rows that it reads.</summary>
    public virtual bool Uses(Variables variables) => Inputs.Any(input => input.Uses(variables));

    /// <summary>Each row is borrowed until the next, and has only the wanted columns.</summary>
    public abstract IEnumerable<Datum[]> Rows();

    /// <param name="shown">The steps whose inputs are not listed again.</param>
    public IEnumerable<string> Explain(string indent, HashSet<Step> shown) => (shown.Add(this) ? Inputs : [])
        .SelectMany(input => input.Explain(indent + "  ", shown)).Prepend(indent + Description);

    protected static Eval[] Compile(IEnumerable<Expr> exprs) => [.. exprs.Select(expr => expr.Compile())];

    protected static bool Hold(Eval[] conditions, Datum[] row)
    {
        Functions.BeginRow();
        foreach (var condition in conditions)
        {
            if (!condition(row).IsTrue)
                return false;
        }
        return true;
    }
}
