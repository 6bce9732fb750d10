using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

public sealed partial class Parser
{
    /// <summary>As in PostgreSQL, a function's types have no length, precision or scale.</summary>
    private static SqlType WithoutModifiers(SqlType type) =>
        type.Element is { } element ? type with { Element = WithoutModifiers(element) }
        : type.Kind == TypeKind.Unknown ? type : type.Plain;

    /// <summary>Parses a function's name, with or without its parameters.</summary>
    private Name ParseFunctionName()
    {
        var name = ParseQualifiedName();
        return Is("(") ? WithTypes(name, ParseParameters([])) : FamilyOf(name);
    }

    private Name FamilyOf(Name name) =>
        Resolved(name with { Text = name.Text + CreateFunction.AnyParameters, IsOptional = true });

    private Name WithTypes(Name name, List<FunctionParameter> parameters)
    {
        var types = string.Join(", ", parameters.Select(it => it.Type)).Replace("\"", "", StringComparison.Ordinal);
        return Resolved(name with { Text = $"{name.Text}({types})" });
    }

    private Name ParseNewFunctionName()
    {
        var name = ParseQualifiedName();
        if ($"{name}".Contains('('))
            throw new SqlException(SqlState.InvalidName, "a function's name must have no parenthesis", name.At);
        return name;
    }

    private CreateFunction ParseCreateFunction()
    {
        var name = ParseNewFunctionName();
        var results = new List<SqlField>();
        var parameters = ParseParameters(results);
        var signature = WithTypes(name, parameters);
        var returnsSet = ParseReturns(results);
        var clauses = new FunctionClauses();
        while (Current.Kind != TokenKind.End && !Is(";") && !Is("return") && !Is("begin"))
            ParseFunctionClause(clauses, name);
        var body = clauses.Body is { } text ? ParseQuotedBody(text, clauses.SearchPath) : ParseStandardBody();
        _parameters = 0;
        return new CreateFunction(signature, parameters, results, body)
        {
            BareName = name.Text,
            ReturnsSet = returnsSet,
            IsStrict = clauses.IsStrict,
            IsQuoted = clauses.Body is not null,
            Ignored = clauses.Ignored,
        };
    }

    /// <param name="results">Receives the OUT parameters.</param>
    private List<FunctionParameter> ParseParameters(List<SqlField> results) => InParentheses(
        () => Is(")") ? [] : Separated(() => ParseParameter(results)).OfType<FunctionParameter>().ToList());

    /// <summary>Returns null for an OUT parameter.</summary>
    private FunctionParameter? ParseParameter(List<SqlField> results)
    {
        var mode = Is("in") || Is("out") || Is("inout") || Is("variadic") ? Advance().Text : "in";
        var isOnlyType = _tokens.ElementAtOrDefault(_index + 1) is { Kind: TokenKind.Symbol }
            or { Kind: TokenKind.Word, Text: "default" or "precision" or "varying" or "with" or "without" };
        var name = isOnlyType ? "" : ParseLabel().Text;
        var type = WithoutModifiers(ParseType());
        var byDefault = Accept("default") || Accept("=") ? ParseTerm() : null;
        if (mode is "out" or "inout")
            results.Add(new SqlField(name, type));
        return mode == "out" ? null : new FunctionParameter(name, type, byDefault, IsVariadic: mode == "variadic");
    }

    /// <summary>Returns whether the result is a set.</summary>
    private bool ParseReturns(List<SqlField> results)
    {
        if (results.Count > 0 && (!Is("returns") || Is("null", 1)))
            return false;
        Expect("returns");
        if (results.Count == 0 && Accept("table"))
        {
            results.AddRange(
                InParentheses(() => Separated(() => new SqlField(ParseLabel().Text, WithoutModifiers(ParseType())))));
            return true;
        }
        var returnsSet = Accept("setof");
        var type = WithoutModifiers(ParseType());
        if (results.Count == 0)
            results.Add(new SqlField("", type));
        return returnsSet;
    }

    private void ParseFunctionClause(FunctionClauses clauses, Name function)
    {
        if (Accept("language"))
        {
            if (Advance() is var language && !language.Text.Equals("sql", StringComparison.OrdinalIgnoreCase))
                throw SqlException.Unsupported($"LANGUAGE {language.Text}, which function {function} has,",
                    language.At, "Write the function as one SELECT, with LANGUAGE sql.");
        }
        else if (Accept("as"))
        {
            clauses.Body = Current.Kind == TokenKind.String ? Advance() : throw Unexpected("the body as a string");
        }
        else if (Accept("strict") || Accept("returns", "null", "on", "null", "input"))
        {
            clauses.IsStrict = true;
        }
        else if (Accept("security", "definer"))
        {
            clauses.Ignored.Add("SECURITY DEFINER");
        }
        else if (Accept("set"))
        {
            ParseFunctionSetting(clauses);
        }
        else if (!AcceptDescription())
        {
            throw Unexpected("a clause of CREATE FUNCTION");
        }
    }

    /// <summary>Skips a default, or a fact for PostgreSQL's planner. Ours sees the body itself.</summary>
    private bool AcceptDescription()
    {
        if (!Accept("parallel") && !Accept("cost") && !Accept("rows"))
            return Accept("immutable") || Accept("stable") || Accept("volatile") || Accept("leakproof")
                || Accept("not", "leakproof") || Accept("security", "invoker")
                || Accept("called", "on", "null", "input");
        Advance();
        return true;
    }

    private void ParseFunctionSetting(FunctionClauses clauses)
    {
        var (name, at) = ParseLabel();
        var changesNoResult = name.StartsWith("enable_", StringComparison.Ordinal)
            || name is "work_mem" or "jit" or "plan_cache_mode" or "statement_timeout" or "row_security";
        if (!changesNoResult && name != "search_path")
            throw SqlException.Unsupported($"SET {name} in a function", at);
        Expect(Is("=") ? "=" : "to");
        var values = Separated(() => Advance().Text);
        if (changesNoResult)
            clauses.Ignored.Add($"SET {name}");
        else
            clauses.SearchPath = values;
    }

    private Query ParseStandardBody()
    {
        if (!Accept("begin", "atomic"))
            return Is("return") ? ParseBodyStatement() : throw Unexpected("AS, RETURN or BEGIN ATOMIC");
        var body = ParseBodyStatement();
        Expect(";");
        return Accept("end") ? body : throw SecondStatement();
    }

    /// <summary>Parses the tokens of a string as if they stood in its place.</summary>
    private Query ParseQuotedBody(Token text, IReadOnlyList<string>? searchPath)
    {
        var opening = _text[text.At.Offset] == '$' ? (text.EndOffset - text.At.Offset - text.Text.Length) / 2 : 1;
        var blanks = string.Concat(_text.Take(text.At.Offset + opening).Select(c => c is '\n' or '\r' ? c : ' '));
        var resume = _index;
        var first = _index = _tokens.Count;
        AddTokens(blanks + text.Text);
        _searchPath = searchPath;
        var body = ParseBodyStatement();
        var isEnded = Accept(";");
        if (Current.Kind != TokenKind.End)
            throw isEnded ? SecondStatement() : Unexpected();
        _searchPath = null;
        _tokens.RemoveRange(first, _tokens.Count - first);
        _index = resume;
        return body;
    }

    private Query ParseBodyStatement()
    {
        var at = Current.At;
        if (Is("insert") || RefusedVerbs.Any(verb => Is(verb)))
            throw SqlException.Unsupported($"{Current.Text.ToUpperInvariant()} in a function", at);
        return Accept("return") ? new SelectQuery(at, [new SelectItem(ParseTerm(), null)], null) : ParseQuery();
    }

    private SqlException SecondStatement() => SqlException.Unsupported("a second statement in a function", Current.At);

    private sealed class FunctionClauses
    {
        public Token? Body { get; set; }

        public bool IsStrict { get; set; }

        public List<string>? SearchPath { get; set; }

        public List<string> Ignored { get; } = [];
    }
}
