using Millrace.Schemas.Data;

namespace Millrace.Pipelines.Rules.Filters.Syntax;

/// <summary>A part of a row filter. Immutable.</summary>
internal abstract record Condition;

/// <param name="NeedsAll">True for AND, and false for OR.</param>
internal sealed record Junction(bool NeedsAll, Condition[] Parts) : Condition;

internal sealed record Negation(Condition Part) : Condition;

/// <summary>Tests one column. IN is <see cref="Relation.Equal"/> with several constants.</summary>
internal sealed record ColumnTest(ColumnName Column, Relation Relation, FilterConstant[] Constants) : Condition
{
    /// <summary>Whether its negation stands for &gt;= or &lt;=. That matters for a field with several values.</summary>
    public bool IsOpposite { get; init; }

    /// <param name="order">The sign of a value minus one of the constants.</param>
    public bool Accepts(int order) =>
        (Relation, order) is (Relation.Equal, 0) or (Relation.Less, < 0) or (Relation.Greater, > 0);
}

/// <summary>The other comparisons are negations of these.</summary>
internal enum Relation
{
    IsNull,
    Equal,
    Less,
    Greater,
}

/// <param name="Place">Where the filter's text has it.</param>
internal sealed record ColumnName(string Name, bool IsQuoted, Range Place)
{
    public bool MayBe(string column) =>
        Name.Equals(column, IsQuoted ? StringComparison.Ordinal : StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns -1 unless exactly one field of a row has this name.</summary>
    public int IndexIn(Schema row) =>
        (row.Fields ?? []).Index().Where(it => MayBe(it.Item.Name)).ToList() is [var only] ? only.Index : -1;
}

/// <summary>A filter that is not valid, or does not fit its table.</summary>
/// <param name="place">The part of the filter's text that is wrong.</param>
internal sealed class FilterException(Range place, string problem)
    : Exception($"at character {place.Start.Value + 1}, {problem}");
