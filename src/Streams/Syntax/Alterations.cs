using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

public enum ColumnVerb
{
    Add,
    Drop,
    ChangeType,
}

/// <summary>One clause of ALTER TABLE.</summary>
/// <param name="Type">Null for DROP COLUMN.</param>
/// <param name="IsOptional">Whether it has IF EXISTS or IF NOT EXISTS.</param>
public sealed record ColumnAction(ColumnVerb Verb, Name Column, SqlType? Type, bool IsOptional = false);

/// <summary>ALTER TABLE or ALTER STREAM with clauses about columns.</summary>
public sealed record AlterTable(Name Name, IReadOnlyList<ColumnAction> Actions) : Statement;

/// <param name="Name">Null to derive it from the view and the columns.</param>
public sealed record CreateIndex(Name? Name, Name View, IReadOnlyList<IndexedTerm> Keys, bool IfNotExists) : Statement
{
    public bool IsUnique { get; init; }

    /// <summary>Whether it has a WHERE clause.</summary>
    public bool IsPartial { get; init; }
}

/// <param name="Text">The term as it is written.</param>
public sealed record IndexedTerm(string Text, OrderTerm Order);

public sealed record DropIndex(Name Name, bool IfExists) : Statement;

/// <summary>A table in FOR TABLES.</summary>
/// <param name="Table">As the database names it: TABLE or SCHEMA.TABLE.</param>
public sealed record ChosenTable(Name Table, Name? Alias);

/// <summary>CREATE SOURCE ... FROM a database's URL.</summary>
/// <param name="Tables">Empty for all tables.</param>
public sealed record CreateSource(Name Name, string Url, IReadOnlyList<ChosenTable> Tables, IReadOnlyList<Name> Except)
    : CreateStatement(ObjectKind.Source, Name);

public enum SourceVerb
{
    Set,
    Resync,
    Refresh,
}

public sealed record AlterSource(Name Name, SourceVerb Verb, IReadOnlyList<Option> Options) : Statement;
