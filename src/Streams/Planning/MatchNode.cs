using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;

namespace Millrace.Streams.Planning;

/// <summary>A variable of a pattern.</summary>
/// <param name="Condition">Over the pattern's references, in which the row in question is the variable's last.</param>
public sealed record PatternVariable(string Name, Quantifier Quantifier, Expr Condition);

/// <summary>A value that a condition or a measure takes from the rows of a match.</summary>
/// <param name="Variable">The index of the variable whose rows it reads; null for all rows.</param>
public abstract record MatchReference(int? Variable);

/// <summary>A column of one row, counted from 0 from the first or the last. It is NULL if there is no such row.
/// </summary>
public sealed record RowReference(int? Variable, bool IsFirst, int Offset, int Column) : MatchReference(Variable);

/// <param name="Call">Over the input's columns.</param>
public sealed record AggregateReference(int? Variable, AggregateCall Call) : MatchReference(Variable);

/// <summary>A sequence of variables that match adjacent rows.</summary>
/// <param name="Within">A match is shorter than these microseconds; null for any length.</param>
public sealed record Pattern(IReadOnlyList<PatternVariable> Variables, long? Within, SkipKind Skip, int SkipVariable)
{
    public required IReadOnlyList<MatchReference> References { get; init; }

    /// <summary>The name and the type of each reference.</summary>
    public required IReadOnlyList<Column> Columns { get; init; }

    /// <summary>This text is part of the stored format.</summary>
    public override string ToString() => $"({string.Join(' ', Variables.Select(it => $"{it.Name}{it.Quantifier}"))}) "
        + $"skip {Skip}{(Skip >= SkipKind.ToFirst ? $" {Variables[SkipVariable].Name}" : "")} "
        + $"define ({string.Join(", ", Variables.Select(it => it.Condition))})";
}

/// <summary>MATCH_RECOGNIZE. A match's row has the partition keys and then the pattern's references.</summary>
public sealed class MatchNode : PlanNode
{
    /// <param name="orderBy">Its first key is a time, in ascending order.</param>
    internal MatchNode(PlanNode input, IReadOnlyList<Expr> partitionBy, IReadOnlyList<SortKey> orderBy, Pattern pattern)
        : base(input)
    {
        PartitionBy = partitionBy;
        OrderBy = orderBy;
        Pattern = pattern;
        Bound = input.BoundOf(orderBy[0].Expr);

        // A match waits while one that starts earlier is possible, and only WITHIN limits for how long.
        var end = new RowReference(null, IsFirst: false, Offset: 0, orderBy[0].Expr.Index);
        var bound = pattern.Within is { } within ? Bound?.Delayed(within) : null;
        bound = bound is null ? null : bound with { IsWindow = false };
        Columns =
        [
            .. partitionBy.Select(key => new Column($"{key}", key.Type)),
            .. pattern.Columns.Zip(pattern.References, (it, of) => of == end ? it with { Time = bound } : it),
        ];
    }

    public IReadOnlyList<Expr> PartitionBy { get; }

    public IReadOnlyList<SortKey> OrderBy { get; }

    public Pattern Pattern { get; }

    /// <summary>The watermark for which rows wait; null in a query that runs once.</summary>
    public TimeBound? Bound { get; }

    /// <summary>The input's columns that the references read.</summary>
    internal IEnumerable<int> ReferencedColumns => Pattern.References.SelectMany(
        it => it is RowReference row ? [row.Column] : ((AggregateReference)it).Call.Columns).Distinct().Order();
}
