using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

/// <summary>The limits on SQL text, which bound the time and the stack that a statement can take.</summary>
public static class Limits
{
    /// <summary>The characters in one request, which may have several statements.</summary>
    public const int TextLength = 1 << 20;

    /// <summary>The depth of parentheses, subqueries, operators and types.</summary>
    public const int Depth = 100;

    public const int NameLength = 200;

    public const int Columns = 1600;

    /// <summary>The depth of views, WITH queries and functions that use each other.</summary>
    public const int Layers = 1000;

    /// <summary>The relations that one query reads, with its views and WITH queries expanded at each use.</summary>
    public const int Relations = 100;

    /// <summary>The same for a larger query, which computes each view and WITH query once.</summary>
    public const int SharedRelations = 5000;

    /// <summary>The steps of WITH RECURSIVE, unless a view sets another limit.</summary>
    public const int RecursiveSteps = 1000;

    /// <summary>The rows that WITH RECURSIVE adds in one statement or epoch.</summary>
    public const int RecursiveRows = 10_000_000;

    /// <summary>The scans, filters, joins and so on in the plan of one query, or of a part that it shares.</summary>
    public const int Steps = 500;

    /// <summary>The steps on one path through all shared parts of a plan.</summary>
    public const int SharedSteps = 5000;

    /// <summary>The terms in all expressions of a statement, with its views expanded.</summary>
    public const int Terms = 500_000;

    internal static SqlException TooDeep(Position at) =>
        new(SqlState.TooComplex, $"the statement is nested more than {Depth} levels deep", at);
}
