using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

/// <summary>CREATE FUNCTION ... LANGUAGE sql.</summary>
/// <param name="Name">It ends with the types of the parameters, as in f(integer, text).</param>
/// <param name="Results">The OUT parameters, the columns of RETURNS TABLE, or one type without a name.</param>
public sealed record CreateFunction(
    Name Name, IReadOnlyList<FunctionParameter> Parameters, IReadOnlyList<SqlField> Results, Query Body)
    : CreateStatement(ObjectKind.Function, Name)
{
    /// <summary>In place of the types, makes a name that of all overloads.</summary>
    internal const string AnyParameters = "(...)";

    /// <summary>The name without its schema and its types.</summary>
    public required string BareName { get; init; }

    public bool ReturnsSet { get; init; }

    /// <summary>Whether the body is a string, whose names PostgreSQL looks up at each call.</summary>
    internal bool IsQuoted { get; init; }

    /// <summary>The generation of the catalog whose columns the body names.</summary>
    internal int Generation { get; init; } = int.MaxValue;

    /// <summary>Set for CREATE AGGREGATE.</summary>
    public Fold? Fold { get; init; }

    /// <summary>Whether a NULL argument gives NULL, or no rows.</summary>
    public bool IsStrict { get; init; }

    /// <summary>The clauses that have an effect only in PostgreSQL.</summary>
    public IReadOnlyList<string> Ignored { get; init; } = [];

    /// <summary>Turns the name of one function into that of all its overloads.</summary>
    internal static string FamilyOf(string name) => name[..name.IndexOf('(')] + AnyParameters;

    internal static bool IsPolymorphic(SqlType type) => type.Name
        is "anyelement" or "anyarray" or "anynonarray" or "anyenum" or "anycompatible" or "anycompatiblearray";
}

/// <param name="Name">Empty if it has only its number.</param>
public sealed record FunctionParameter(string Name, SqlType Type, Term? Default, bool IsVariadic);
