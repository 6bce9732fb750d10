using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

/// <summary>The calls and subscripts whose arguments are more than a list of expressions.</summary>
public sealed partial class Parser
{
    /// <summary>Parses a call's arguments, and returns the name of the function that they select.</summary>
    private (string Name, List<Term> Args) ParseArguments(Name name)
    {
        if (Is(")") || (name.Text == "count" && Accept("*")))
            return (name.Text, []);
        if (NamedParameters(name.Text) is { } parameters)
            return (name.Text, ParseNamedArguments(name, parameters));
        var isVariadic = false;
        var args = Separated(() =>
        {
            // Before an operator or a comma, the word is a column's name.
            isVariadic = Is("variadic") && _tokens[_index + 1].Kind != TokenKind.Symbol && Accept("variadic");
            if (!Is("=>", 1) && !Is(":=", 1))
                return ParseTerm();
            var parameter = ParseLabel().Text;
            Advance();
            return ParseTerm() with { Parameter = parameter };
        });
        if (name.Text == "substring" && args.Count == 1)
            args.AddRange(ParseSubstring(name.At));
        if (name.Text == "overlay" && args.Count == 1 && Accept("placing"))
        {
            args.Add(ParseTerm());
            Expect("from");
            args.AddRange(ParseTerm() is var start && Accept("for") ? [start, ParseTerm()] : [start]);
        }
        return (isVariadic ? $"variadic {name.Text}" : name.Text, args);
    }

    private List<Term> ParseSubstring(Position at)
    {
        if (Accept("similar"))
        {
            var pattern = ParseTerm();
            Expect("escape");
            return [pattern, ParseTerm()];
        }
        if (Accept("from"))
            return ParseTerm() is var start && Accept("for") ? [start, ParseTerm()] : [start];
        if (!Accept("for"))
            return [];
        var length = ParseTerm();
        return [Accept("from") ? ParseTerm() : new Term(TermKind.Number, "1", at), length];
    }

    /// <summary>The functions whose arguments can be given by name, and the text of their defaults.</summary>
    private static (string Name, string? Default)[]? NamedParameters(string function) => function switch
    {
        "make_interval" => [.. "years months weeks days hours mins secs".Split(' ').Select(it => (it, (string?)"0"))],
        _ when function.StartsWith("jsonb_path_", StringComparison.Ordinal) =>
            [("target", null), ("path", null), ("vars", "{}"), ("silent", "false")],
        "jsonb_set_lax" => [("jsonb_in", null), ("path", null), ("replacement", null), ("create_if_missing", "true"),
            ("null_value_treatment", "use_json_null")],
        _ => null,
    };

    private List<Term> ParseNamedArguments(Name function, (string Name, string? Default)[] parameters)
    {
        var args = new Term?[parameters.Length];
        var position = 0;
        do
        {
            var isNamed = Is("=>", 1) || Is(":=", 1);
            var index = isNamed ? Array.FindIndex(parameters, it => it.Name == Current.Text) : position++;
            if (index < 0 || index >= args.Length || args[index] is not null)
                throw Wrong();
            _index += isNamed ? 2 : 0;
            args[index] = ParseTerm();
        }
        while (Accept(","));
        return [.. args.Zip(parameters,
            (arg, it) => arg ?? new(TermKind.String, it.Default ?? throw Wrong(), function.At))];

        SqlException Wrong() => new(SqlState.UndefinedFunction,
            $"{function} takes each of these once: {string.Join(", ", parameters.Select(it => it.Name))}", Current.At);
    }

    /// <summary>Parses the subscripts after the first bracket. If one is a slice, all are, and start at 1.</summary>
    private Term ParseSubscripts(Term array, Position at)
    {
        var bounds = new List<(Term? Low, Term High)>();
        do
        {
            var first = Is(":") ? Number(1) : ParseTerm();
            bounds.Add(Accept(":") ? (first, Is("]") ? Number(int.MaxValue) : ParseTerm()) : (null, first));
            Expect("]");
        }
        while (Accept("["));
        return bounds.Exists(it => it.Low is not null)
            ? Term.Call("[:]", at, [array, .. bounds.SelectMany(it => new[] { it.Low ?? Number(1), it.High })])
            : bounds.Aggregate(array, (outer, it) => Term.Call("[]", at, outer, it.High));

        Term Number(int value) => new(TermKind.Number, $"{value}", at);
    }

    /// <summary>Parses what follows OPERATOR, and returns the operator.</summary>
    private string ParseQualifiedOperator() => InParentheses(() =>
    {
        // The operators of citext and ltree are in the schema of their extension.
        _index += IsName && Is(".", 1) ? 2 : 0;
        return Current.Kind == TokenKind.Symbol ? Advance().Text : throw Unexpected("an operator");
    });

    private Name ParseCollation() => ParseLabel() is var first && Accept(".") ? ParseLabel() : first;

    /// <summary>Whether a string follows the type whose name is the last token, as in char(2) 'a'.</summary>
    private bool IsTypedLiteral()
    {
        var ahead = Is("precision") || Is("varying") ? 1 : 0;
        if (Is("(", ahead) && _tokens[_index + ahead + 1].Kind == TokenKind.Number)
            ahead += Is(")", ahead + 2) ? 3 : Is(")", ahead + 4) ? 5 : 0;
        return _tokens[_index + ahead].Kind == TokenKind.String
            || ((Is("with", ahead) || Is("without", ahead)) && Is("time", ahead + 1));
    }
}
