using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

/// <summary>A name with the place where it is written.</summary>
public sealed record Name(string Text, Position At)
{
    /// <summary>The schema before a relation's name, if it is not "public".</summary>
    public string? Schema { get; init; }

    /// <summary>Whether it is written with a schema, which may be "public".</summary>
    public bool IsQualified { get; init; }

    /// <summary>Whether it follows ONLY. A table here never has the rows of its heirs.</summary>
    internal bool IsOnly { get; init; }

    /// <summary>The catalog's name of the relation, if the search path or a RENAME makes it another.</summary>
    public string? Target { get; init; }

    /// <summary>Whether it can also be that of something built in, as a function's and a type's can.</summary>
    public bool IsOptional { get; init; }

    /// <summary>The search path of the function in whose body it is; null for the session's.</summary>
    public IReadOnlyList<string>? SearchPath { get; init; }

    public string Written => IsQualified ? $"{Schema ?? SchemaNames.Public}.{Text}" : Text;

    public override string ToString() => Target ?? SchemaNames.Key(Schema, Text);
}

/// <summary>A query as it is written.</summary>
public abstract record Query(Position At)
{
    public IReadOnlyList<NamedQuery> With { get; init; } = [];

    public IReadOnlyList<OrderTerm> OrderBy { get; init; } = [];

    public Term? Limit { get; init; }

    public Term? Offset { get; init; }

    /// <summary>Whether the rows that tie with the last within the limit are returned too.</summary>
    public bool HasTies { get; init; }

    /// <summary>Whether it has an ORDER BY that does not decide which rows it returns.</summary>
    public bool OnlyOrdersResult =>
        OrderBy.Count > 0 && Limit is null && this is not SelectQuery { DistinctOn: [_, ..] };
}

public sealed record NamedQuery(Name Name, IReadOnlyList<Name> Columns, Query Query, bool IsRecursive = false);

public sealed record SelectItem(Term Term, string? Alias);

public sealed record SelectQuery(Position At, IReadOnlyList<SelectItem> Items, FromItem? From) : Query(At)
{
    public bool IsDistinct { get; init; }

    public IReadOnlyList<Term> DistinctOn { get; init; } = [];

    public Term? Where { get; init; }

    public IReadOnlyList<Term> GroupBy { get; init; } = [];

    public Term? Having { get; init; }

    public IReadOnlyList<WindowSpec> Windows { get; init; } = [];
}

public sealed record ValuesQuery(Position At, IReadOnlyList<IReadOnlyList<Term>> Rows) : Query(At);

public enum SetOperator
{
    Union,
    Intersect,
    Except,
}

public sealed record SetQuery(Position At, SetOperator Operator, bool IsAll, Query Left, Query Right) : Query(At);

/// <summary>An item of a FROM clause.</summary>
public abstract record FromItem(Position At)
{
    public string? Alias { get; init; }

    public IReadOnlyList<Name> ColumnAliases { get; init; } = [];
}

/// <param name="AsOf">The time of FOR SYSTEM_TIME AS OF.</param>
public sealed record FromRelation(Name Name, Term? AsOf = null) : FromItem(Name.At);

/// <param name="IsLateral">Whether it can refer to the items before it.</param>
public sealed record FromQuery(Query Query, bool IsLateral = false) : FromItem(Query.At);

/// <summary>A function that returns rows, such as unnest, or any other as one row.</summary>
/// <param name="Call">If it returns records, its type is a struct of the columns that the query defines.</param>
public sealed record FromFunction(Term Call, bool HasOrdinality) : FromItem(Call.At)
{
    /// <summary>The call that stands for ROWS FROM with several functions, which are its arguments.</summary>
    internal const string SideBySide = "rows from";

    internal static bool ReturnsRecords(string function) =>
        function is "jsonb_to_record" or "jsonb_to_recordset" or "json_to_record" or "json_to_recordset";

    internal static SqlException NoColumnDefinitions(Term call) =>
        new(SqlState.SyntaxError, "a column definition list is required for functions returning \"record\"", call.At)
        {
            Hint = $"Write FROM {call.Text}(...) AS r (id integer, name text).",
        };
}

/// <summary>TUMBLE, HOP, SESSION or ABSENT.</summary>
public sealed record FromWindow(
    Name Function, FromItem Input, IReadOnlyList<Term> PartitionBy, Term Time, IReadOnlyList<Term> Intervals)
    : FromItem(Function.At);

public enum JoinKind
{
    Inner,
    Left,
    Right,
    Full,

    /// <summary>The left rows that have a match.</summary>
    Semi,

    /// <summary>The left rows that have no match.</summary>
    Anti,
}

public sealed record FromJoin(Position At, JoinKind Kind, FromItem Left, FromItem Right) : FromItem(At)
{
    public Term? On { get; init; }

    public IReadOnlyList<Name> Using { get; init; } = [];

    public bool IsNatural { get; init; }
}
