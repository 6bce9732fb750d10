using System.Text.RegularExpressions;
using Millrace.Base.Config;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>What one statement of a script declares. Indexes and added columns count as objects.</summary>
/// <param name="Kind">In lower case, such as "materialized view".</param>
/// <param name="Name">For a continuous INSERT, that of its target.</param>
internal sealed partial record ScriptObject(string Kind, string Name, string Text)
{
    public const string Index = "index", Column = "column", Schema = "schema", Insert = "insert into";

    /// <summary>For an object of the catalog, the statement that removes it.</summary>
    public string Drop { get; init; } = "";

    /// <summary>The statement with the names that it was written with, if they cannot mean other objects.</summary>
    public string? FirstText { get; init; }

    /// <summary>What the object has that its text does not say.</summary>
    public string? Omitted { get; init; }

    /// <summary>The defaults of a view of the catalog, which <see cref="Text"/> does not name.</summary>
    public Compatibility? Defaults { get; init; }

    /// <exception cref="SqlException">The statement declares nothing.</exception>
    public static ScriptObject Of(Statement statement, Catalog catalog)
    {
        return statement switch
        {
            { IsKsql: true } => throw NotTranslated(statement),
            CreateSource or CreateConnector => throw SqlException.Unsupported(
                "a source or sink among the views", statement.At, "Declare it under sources, sinks or connectors."),
            CreateStatement it => new(it.Kind.Keywords().ToLowerInvariant(), $"{it.Name}", it.Text),
            CreateSchema it => new(Schema, it.Name.Text, it.Text),
            CreateIndex { Name: { } name } => new(Index, name.Text, statement.Text),
            AlterTable { Actions: [{ Verb: ColumnVerb.Add } added] } it =>
                new(Column, $"{Found(it.Name)}.{added.Column}", it.Text),
            InsertStatement { IsContinuous: true } it => new(Insert, Found(it.Target), it.Text),
            _ => throw SqlException.Unsupported("this statement in a file", statement.At,
                "Write CREATE with a name, ALTER TABLE with one ADD COLUMN, or INSERT with EMIT CHANGES."),
        };

        string Found(Name name) => catalog.Find($"{name}")?.Name ?? $"{name}";
    }

    public static SqlException NotTranslated(Statement statement) => SqlException.Unsupported(
        "ksqlDB's syntax in a file", statement.At, "Run the statement, and take its translation from an export.");

    /// <summary>A statement without IF NOT EXISTS, and with OR REPLACE only if it replaces.</summary>
    public static string Unconditional(string text, bool replaces = false) =>
        Conditions().Replace(text, replaces ? "CREATE OR REPLACE ${kind}" : "CREATE ${kind}");

    /// <summary>Comments, white space and the case of words do not count. The text need not name the defaults.
    /// </summary>
    public bool IsWrittenAs(string text)
    {
        if (Defaults is not null && Parser.Parse(text)[0] is CreateView view
            && DefaultsOption.In(view.Options) == Defaults)
            text = DefaultsOption.RemovedFrom(text);
        return TokensOf(text).SequenceEqual(TokensOf(Text))
            || TokensOf(text).SequenceEqual(TokensOf(FirstText ?? Text));
    }

    private static IEnumerable<(TokenKind, string)> TokensOf(string text)
    {
        var lexer = new Lexer(Unconditional(text));
        for (var token = lexer.Next(); token.Kind != TokenKind.End; token = lexer.Next())
            yield return (token.Kind, token.Text);
    }

    [GeneratedRegex(@"\Acreate\b\s*(or\s+replace\s+)?((?<kind>(\w+\s+){1,2})if\s+not\s+exists\s+)?",
        RegexOptions.IgnoreCase)]
    private static partial Regex Conditions();
}
