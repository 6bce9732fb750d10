using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

/// <summary>MATCH_RECOGNIZE over an item of FROM.</summary>
public sealed record FromMatch(Position At, FromItem Input) : FromItem(At)
{
    public required IReadOnlyList<Term> PartitionBy { get; init; }

    public required IReadOnlyList<OrderTerm> OrderBy { get; init; }

    public required IReadOnlyList<SelectItem> Measures { get; init; }

    public required SkipClause Skip { get; init; }

    public required IReadOnlyList<PatternTerm> Pattern { get; init; }

    public required Term? Within { get; init; }

    public required IReadOnlyList<VariableDefinition> Definitions { get; init; }
}

/// <summary>Where the search continues after a match.</summary>
public enum SkipKind
{
    ToNextRow,
    PastLastRow,
    ToFirst,
    ToLast,
}

/// <param name="Variable">Set after TO FIRST and TO LAST.</param>
public sealed record SkipClause(SkipKind Kind, Name? Variable = null);

public sealed record PatternTerm(Name Variable, Quantifier Quantifier);

public sealed record VariableDefinition(Name Variable, Term Condition);

/// <summary>How many rows a pattern variable takes.</summary>
/// <param name="Max">Null for any number.</param>
public sealed record Quantifier(int Min, int? Max, bool IsReluctant)
{
    /// <summary>Whether it keeps every row that fits it from the variables after it. As in Flink, ? does not.</summary>
    public bool IsGreedy => !IsReluctant && Min != Max && (Min, Max) is not (0, 1);

    public override string ToString() => (Min, Max) switch
    {
        (1, 1) => "",
        (0, 1) => IsReluctant ? "??" : "?",
        _ when Min == Max => $"{{{Min}}}",
        _ => $"{{{Min},{Max}}}{(IsReluctant ? "?" : "")}",
    };
}
