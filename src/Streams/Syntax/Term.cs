using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

public enum TermKind
{
    Null,
    Boolean,
    Number,
    String,
    Parameter,

    /// <summary>A column or a table, named by the text.</summary>
    Name,

    /// <summary>The member of its one argument that the text names: a table's column or a struct's field.</summary>
    Member,

    /// <summary>All columns, of the table that the text names if it is not empty, or of its one argument.</summary>
    Star,

    /// <summary>A function or an operator.</summary>
    Call,
    Cast,

    /// <summary>A subquery; the text is "scalar", "array", "exists" or "in".</summary>
    Subquery,
}

/// <summary>An expression as it is written.</summary>
public sealed record Term(TermKind Kind, string Text, Position At, params Term[] Args)
{
    public SqlType? Type { get; init; }

    public Query? Query { get; init; }

    /// <summary>For a subquery, its tokens with those of its operand.</summary>
    internal string? Spelling { get; init; }

    /// <summary>The operator of "in", which is also ANY with a subquery.</summary>
    public string Comparison { get; init; } = "=";

    /// <summary>For a call by name, that of the overloads which users may have created.</summary>
    public Name? Function { get; init; }

    /// <summary>For an argument that is given by name, that of its parameter.</summary>
    public string? Parameter { get; init; }

    public bool IsDistinct { get; init; }

    /// <summary>The ORDER BY among the arguments of an aggregate.</summary>
    public IReadOnlyList<OrderTerm> OrderBy { get; init; } = [];

    public IReadOnlyList<OrderTerm> WithinGroup { get; init; } = [];

    /// <summary>Whether a call of NOT is written as IS NOT NULL, which for a row is another test.</summary>
    public bool IsNotNullTest { get; init; }

    public Term? Filter { get; init; }

    public WindowSpec? Over { get; init; }

    /// <summary>The name after COLLATE, without its schema.</summary>
    public Name? Collation { get; init; }

    /// <summary>Operators that associate to the left nest without recursion in the parser, so terms count.</summary>
    internal int Depth { get; } = Args.Length == 0 ? 0
        : Args.Max(arg => arg.Depth) is < Limits.Depth and var depth ? depth + 1 : throw Limits.TooDeep(At);

    internal bool HasSubquery { get; } = Kind == TermKind.Subquery || Args.Any(arg => arg.HasSubquery);

    internal static Term Call(string name, Position at, params Term[] args) => new(TermKind.Call, name, at, args);
}

public sealed record OrderTerm(Term Term, bool IsDescending, bool NullsFirst);
