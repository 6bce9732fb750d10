using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

public enum ObjectKind
{
    Stream,
    Table,
    View,
    MaterializedView,
    Sink,
    Source,

    /// <summary>An enum.</summary>
    Type,

    /// <summary>A continuous INSERT.</summary>
    Query,
    Schema,
    Function,
    Model,
}

/// <summary>A statement as it is written.</summary>
public abstract record Statement
{
    public Position At { get; init; }

    /// <summary>The statement's own text, without the semicolon.</summary>
    public string Text { get; init; } = "";

    /// <summary>The highest number of a parameter such as $1.</summary>
    public int ParameterCount { get; init; }

    /// <summary>The <see cref="Name.Target"/> of each name that has one, by how it is written.</summary>
    public IReadOnlyDictionary<string, string>? Bindings { get; init; }

    /// <summary>Whether it has syntax that only ksqlDB has, and so is not parsed beyond its kind.</summary>
    public bool IsKsql { get; init; }

    /// <summary>For the translation of one of ksqlDB's statements, the place of that.</summary>
    public Position? Origin { get; init; }
}

/// <summary>An entry of a WITH list.</summary>
public sealed record Option(Name Name, string Value);

/// <summary>The EMIT and GRACE PERIOD clauses.</summary>
/// <param name="OnClose">True for EMIT ON WINDOW CLOSE, false for EMIT CHANGES, and null without a clause.</param>
public sealed record Emit(bool? OnClose = null, Term? Grace = null, Position At = default);

/// <param name="Computed">The expression of a column that is declared as <c>name AS expression</c>.</param>
public sealed record ColumnDefinition(Name Name, SqlType? Type, bool IsNotNull = false, Term? Computed = null);

public sealed record WatermarkDefinition(Name Column, Term Expression);

public abstract record CreateStatement(ObjectKind Kind, Name Name) : Statement
{
    public bool IfNotExists { get; init; }

    public bool OrReplace { get; init; }

    /// <summary>The topic if no option names one, and if it is not named like the object.</summary>
    public string? DefaultTopic { get; init; }

    public IReadOnlyList<Option> Options { get; init; } = [];
}

/// <summary>CREATE STREAM or CREATE TABLE over a topic.</summary>
public sealed record CreateRelation(
    ObjectKind Kind, Name Name, IReadOnlyList<ColumnDefinition> Columns, IReadOnlyList<Name> PrimaryKey,
    WatermarkDefinition? Watermark) : CreateStatement(Kind, Name);

public sealed record CreateView(ObjectKind Kind, Name Name, IReadOnlyList<Name> Columns, Query Query, Emit Emit)
    : CreateStatement(Kind, Name)
{
    /// <summary>Whether it is CREATE STREAM ... AS, whose result in ksqlDB is always append-only.</summary>
    public bool IsWrittenAsStream { get; init; }
}

/// <summary>CREATE SINK, which names its input, or CREATE SOURCE.</summary>
public sealed record CreateConnector(ObjectKind Kind, Name Name, Name? From) : CreateStatement(Kind, Name);

public sealed record CreateType(Name Name, SqlType Type) : CreateStatement(ObjectKind.Type, Name);

public sealed record CreateModel(Name Name) : CreateStatement(ObjectKind.Model, Name);

public sealed record DropStatement(ObjectKind Kind, Name Name, bool IfExists, bool Cascades) : Statement;

public sealed record AlterView(Name Name, IReadOnlyList<Option> Options) : Statement;

/// <summary>PAUSE or RESUME.</summary>
public sealed record PauseStatement(Name Name, bool Pauses) : Statement;

public sealed record ExportView(Name Name, IReadOnlyList<Option> Options) : Statement
{
    /// <summary>Whether it asks for classes, and not for Flink's script.</summary>
    public bool IsCSharp { get; init; }
}

public sealed record SelectStatement(Query Query) : Statement;

public sealed record InsertStatement(Name Target, IReadOnlyList<Name> Columns, Query Query, Emit Emit) : Statement
{
    public bool IsContinuous => Emit is not { OnClose: null, Grace: null };
}

/// <summary>Compares a query's result over given rows with the expected one.</summary>
/// <param name="Expected">Null for no rows.</param>
public sealed record TestStatement(Query Query, IReadOnlyList<InsertStatement> Given, Query? Expected) : Statement;

public enum Envelope
{
    /// <summary>Each row has the number of copies that were added or, if negative, removed.</summary>
    Diff,
    Upsert,
    Debezium,
}

public sealed record SubscribeStatement(Query Query, Emit Emit) : Statement
{
    /// <summary>The epoch after which changes are reported.</summary>
    public long? AsOf { get; init; }

    public bool HasSnapshot { get; init; } = true;

    public bool HasProgress { get; init; }

    public Envelope Envelope { get; init; }
}

/// <param name="Name">Set if the statement has only the name of a relation, all of which the query selects.</param>
public sealed record ExplainStatement(Query Query, Emit Emit, Name? Name = null) : Statement
{
    public bool Analyzes { get; init; }
}

/// <summary>SHOW of a kind of object or of a setting; its words are joined by spaces.</summary>
public sealed record ShowStatement(Name What) : Statement;

/// <summary>DESCRIBE, or SHOW CREATE.</summary>
public sealed record DescribeStatement(Name Name, bool ShowsDefinition) : Statement;

/// <summary>Waits until the views have processed what their inputs hold now.</summary>
public sealed record FlushStatement : Statement;

/// <summary>A statement for the connection: SET, RESET, BEGIN, COMMIT, ROLLBACK, DISCARD and the like.</summary>
/// <param name="Verb">The first word, in lower case.</param>
/// <param name="Words">The other tokens.</param>
public sealed record SessionStatement(string Verb, IReadOnlyList<string> Words) : Statement;
