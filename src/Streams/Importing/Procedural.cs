using System.Collections.Immutable;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Importing;

/// <summary>
/// Translates a PL/pgSQL function without loops and writes into one query. A variable stands for the expression that
/// was last assigned to it, and IF becomes a CASE with the rest of the function in each branch. Single use.
/// </summary>
internal sealed class Procedural(CreateFunction function, string body)
{
    private const int MaxStatements = 300, MaxLength = 100_000;
    private const string Found = "found";

    private readonly SourceText _text = new(body);
    private int _at;
    private int _statements;

    /// <summary>Returns the function's result, given its variables at some place.</summary>
    private delegate string Rest(ImmutableDictionary<string, Variable> variables);

    /// <summary>Puts a statement before the rest of the function.</summary>
    private delegate Rest Step(Rest rest);

    /// <exception cref="SqlException">It has a statement that no query can replace.</exception>
    public string ToQuery()
    {
        var parameters = ImmutableDictionary<string, Variable>.Empty.SetItems(
            function.Parameters.Select(
                (it, i) => KeyValuePair.Create(it.Name, new Variable($"${i + 1}", $"{it.Type}"))));
        if (!function.ReturnsSet)
            parameters = parameters.SetItem(Found, new Variable("false", null));
        var result = ParseBlock()(_ => function.ReturnsSet ? "" : Failure("has ended without RETURN"))(parameters);
        return function.ReturnsSet ? result : $"SELECT {result}";
    }

    private bool Accept(params ReadOnlySpan<string> alternatives) => _text.Is(_at, alternatives) && ++_at > 0;

    private void Expect(string text)
    {
        if (!Accept(text))
            throw Unsupported(_text.Spelling(_at).ToUpperInvariant());
    }

    private SqlException Unsupported(string what) =>
        SqlException.Unsupported($"PL/pgSQL with {what}, as in line {_text[_at].At.Line} of its body,");

    /// <summary>Passes the tokens before one of some keywords or symbols.</summary>
    private List<int> Until(params ReadOnlySpan<string> ends)
    {
        var start = _at;
        _at = _text.Find(_at, ends);
        return [.. Enumerable.Range(start, _at - start)];
    }

    private string Written(IEnumerable<int> tokens, ImmutableDictionary<string, Variable> variables) =>
        Limited(string.Concat(tokens.Select(index => _text.Gap(index)
            + (_text.IsName(index) && !_text.Is(index - 1, ".", "::", "as", "join") && !_text.Is(index + 1, "(", "=>")
                && variables.TryGetValue(_text[index].Text, out var it) ? $"({it.Value})" : _text.Spelling(index)))));

    /// <summary>An expression there is a SELECT without its first word.</summary>
    private string Value(List<int> tokens, ImmutableDictionary<string, Variable> variables) =>
        tokens.Count > 0 && _text.Find(tokens[0], "from") is var from
        && from < tokens[^1] && !_text.Is(from - 1, "distinct")
            ? $"(SELECT {Written(tokens, variables)})" : Written(tokens, variables);

    private string Limited(string text) => text.Length <= MaxLength ? text : throw Unsupported("so many branches");

    private Step ParseBlock()
    {
        var steps = new List<Step>();
        while (Accept("declare") || (steps.Count > 0 && !_text.Is(_at, "begin")))
        {
            if (!_text.Is(_at, "begin"))
                steps.Add(ParseDeclaration());
        }
        Expect("begin");
        var first = _at;
        var statements = ParseStatements();
        steps.Add(_text.Is(_at, "exception") ? ParseHandler(first, statements) : statements);
        Expect("end");
        return Sequence(steps);
    }

    private static Step Sequence(List<Step> steps) =>
        rest => Enumerable.Reverse(steps).Aggregate(rest, (later, step) => step(later));

    private void Count()
    {
        if (++_statements > MaxStatements)
            throw Unsupported("so many statements");
    }

    private Step ParseDeclaration()
    {
        Count();
        var name = _text[_at++].Text;
        Accept("constant");
        var isAlias = Accept("alias") && Accept("for");
        var type = isAlias ? null : Written(Until(":=", "=", "default", "%", ";"), []);
        if (Accept("%"))
            Expect("rowtype");
        var value = isAlias || Accept(":=", "=", "default") ? Until(";") : null;
        Expect(";");
        return rest => variables => rest(variables.SetItem(
            name, new Variable("", type).With(value is null ? "NULL" : Value(value, variables))));
    }

    private Step ParseStatements()
    {
        var steps = new List<Step>();
        for (; !_text.Is(_at, "end", "else", "elsif", "elseif", "when", "exception"); Expect(";"))
            steps.Add(ParseStatement());
        return Sequence(steps);
    }

    private Step ParseStatement()
    {
        Count();
        if (_text.Is(_at, "begin"))
            return ParseBlock();
        if (_text.Is(_at, "if", "case") && !function.ReturnsSet)
            return ParseBranches();
        if (_text.Is(_at, "select", "with"))
            return ParseSelect();
        if (Accept("return"))
            return ParseReturn();
        if (Accept("null")
            || (_text.Is(_at, "raise") && _text.Is(_at + 1, "debug", "log", "info", "notice", "warning")))
        {
            Until(";");
            return rest => rest;
        }
        if (!function.ReturnsSet && Accept("raise"))
        {
            Until(";");
            return _ => _ => Failure("has raised an exception");
        }
        if (!_text.Is(_at + 1, ":=", "="))
            throw Unsupported(_text.Spelling(_at).ToUpperInvariant());
        var name = _text[_at].Text;
        _at += 2;
        var value = Until(";");
        return rest => variables => rest(Assigned(variables, name, Value(value, variables)));
    }

    /// <summary>A parameter has its number as a second name, which an assignment would not reach.</summary>
    private ImmutableDictionary<string, Variable> Assigned(
        ImmutableDictionary<string, Variable> variables, string name, string value) =>
        variables.TryGetValue(name, out var old) && old.Type is not null
        && !(old.Value is ['$', ..] && body.Contains(old.Value, StringComparison.Ordinal))
            ? variables.SetItem(name, old.With(value)) : throw Unsupported($"an assignment to {name}");

    private Step ParseReturn()
    {
        var isQuery = function.ReturnsSet && Accept("query");
        if (_text.Is(_at, "next", "execute"))
            throw Unsupported($"RETURN {_text.Spelling(_at).ToUpperInvariant()}");
        var value = Until(";");
        if (isQuery)
            return rest => variables => rest(variables) is [_, ..] more
                ? $"({Written(value, variables)}) UNION ALL ({more})" : Written(value, variables);
        return _ => variables => function.ReturnsSet ? "" : Result(Value(value, variables));
    }

    /// <summary>Each branch is converted by itself, and not to a type that all share.</summary>
    private string Result(string value) =>
        function.Results is [var (_, type)] && !CreateFunction.IsPolymorphic(type) ? $"CAST({value} AS {type})" : value;

    /// <summary>An expression that fails when it is reached, with an error that quotes the reason.</summary>
    private string Failure(string reason) =>
        Result($"{SqlText.Quote($"function {function.BareName} {reason}")}::text::boolean::text");

    private Step ParseBranches()
    {
        var kind = _text[_at++].Text;
        var subject = kind == "case" ? Until("when") : [];
        var branches = new List<(List<int> Condition, Step Then)>();
        while (Accept("when", "elsif", "elseif") || branches.Count == 0)
        {
            var condition = Until("then");
            Expect("then");
            branches.Add((condition, ParseStatements()));
        }
        var otherwise = Accept("else") || kind == "if" ? ParseStatements() : _ => _ => Failure("has found no CASE");
        Expect("end");
        Expect(kind);
        return rest => variables => Limited("CASE" + string.Concat(branches.Select(it =>
            $" WHEN {(subject.Count > 0 ? $"({Value(subject, variables)}) IN " : "")}({Value(it.Condition, variables)})"
            + $" THEN {it.Then(rest)(variables)}")) + $" ELSE {otherwise(rest)(variables)} END");
    }

    private Step ParseSelect()
    {
        var hasLimit = !_text.Is(_text.Find(_at, "limit", "fetch", ";"), ";");
        var query = Until("into", ";");
        Expect("into");
        if (_text.Is(_at, "strict"))
            throw Unsupported("INTO STRICT");
        var targets = new List<string>();
        do
            targets.Add(_text[_at++].Text);
        while (Accept(","));
        query.AddRange(Until(";"));
        return rest => variables =>
        {
            var rows = $"FROM ({Written(query, variables)}{(hasLimit ? "" : " LIMIT 1")}) AS selected";
            var isRecord = variables.GetValueOrDefault(targets[0])?.Type?.Trim().ToUpperInvariant() == "RECORD";
            var names = isRecord ? "" : $" ({string.Join(", ", targets.Select(SqlType.Quote))})";
            // A declared variable of that name has a type.
            if (variables.GetValueOrDefault(Found) is { Type: null } found)
                variables = variables.SetItem(Found, found.With($"EXISTS (SELECT 1 {rows})"));
            return rest(targets.Aggregate(variables, (all, target) =>
                Assigned(all, target, $"(SELECT {(isRecord ? "selected" : SqlType.Quote(target))} {rows}{names})")));
        };
    }

    /// <summary>Only the usual guard of a cast is known: one RETURN or assignment of VARIABLE::TYPE.</summary>
    private Step ParseHandler(int first, Step guarded)
    {
        var operand = first + (_text.Is(first, "return") ? 1 : 2);
        List<int> type = [.. Enumerable.Range(operand + 2, Math.Max(0, _at - operand - 3))];
        if (!_text.Is(operand + 1, "::") || !type.TrueForAll(_text.IsName) || !_text.Is(_at + 2, "others"))
            throw Unsupported("EXCEPTION, other than WHEN OTHERS around one cast");
        _at += 3;
        Expect("then");
        var handler = ParseStatements();
        return rest => variables => Limited($"CASE WHEN {Written([operand], variables)} IS NOT NULL AND "
            + $"TRY_CAST({Written([operand], variables)} AS {Written(type, [])}) IS NULL "
            + $"THEN {handler(rest)(variables)} ELSE {guarded(rest)(variables)} END");
    }

    /// <param name="Type">Null if a value keeps its own.</param>
    private sealed record Variable(string Value, string? Type)
    {
        public Variable With(string value) => this with { Value = Type is null ? value : $"CAST({value} AS {Type})" };
    }
}
