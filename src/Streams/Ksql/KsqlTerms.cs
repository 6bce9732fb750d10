using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Ksql;

/// <summary>
/// Translates ksqlDB's expressions into this engine's SQL. Each result is an operand, which needs no parentheses.
/// </summary>
internal sealed class KsqlTerms(KsqlTokens tokens, KsqlScope scope)
{
    /// <summary>In ksqlDB a comparison with NULL is false. In a condition that needs no translation.</summary>
    private bool _isCondition;

    public string Condition()
    {
        _isCondition = true;
        var term = Term();
        _isCondition = false;
        return term;
    }

    /// <param name="expected">The type of the column that takes the value, if it is known.</param>
    public string Term(SqlType? expected = null) =>
        tokens.Nested(() => Chain("or", () => Chain("and", () => Negation(expected))));

    /// <summary>A sum or anything that binds more strongly.</summary>
    public string Value(SqlType? expected = null)
    {
        var left = Product(expected);
        while (tokens.Is("+") || tokens.Is("-") || tokens.Is("||"))
        {
            var at = tokens.At;
            var sign = tokens.Advance().Text;
            var right = Product(null);
            var joinsText = sign == "+" && scope.TypeOf(left, at).Kind == TypeKind.Text;
            left = Checked($"({left} {(joinsText ? "||" : sign)} {right})");
        }
        return left;
    }

    private string Chain(string word, Func<string> read)
    {
        List<string> terms = [read()];
        while (tokens.Accept(word))
            terms.Add(read());
        return terms is [var only] ? only : $"({string.Join($" {word.ToUpperInvariant()} ", terms)})";
    }

    private string Negation(SqlType? expected) =>
        tokens.Accept("not") ? $"({tokens.Nested(() => Negation(null))} IS NOT TRUE)" : Predicate(expected);

    private string Predicate(SqlType? expected)
    {
        var left = Value(expected);
        if (tokens.Accept("is"))
        {
            var not = tokens.Accept("not") ? "NOT " : "";
            if (tokens.Accept("null"))
                return $"({left} IS {not}NULL)";
            tokens.Expect("distinct", "from");
            return $"({left} IS {not}DISTINCT FROM {Value()})";
        }
        var isNegated = tokens.Accept("not");
        if (Test() is not { } test)
            return isNegated ? throw tokens.Unexpected("BETWEEN, IN or LIKE") : left;
        return isNegated ? $"(({left} {test}) IS NOT TRUE)"
            : _isCondition ? $"({left} {test})" : $"(({left} {test}) IS TRUE)";
    }

    private string? Test()
    {
        if (tokens.Current is { Kind: TokenKind.Symbol, Text: "=" or "<>" or "!=" or "<" or "<=" or ">" or ">=" })
            return $"{tokens.Advance().Text} {Value()}";
        if (tokens.Accept("in"))
            return $"IN ({string.Join(", ", tokens.InParentheses(() => tokens.Separated(() => Term())))})";
        if (tokens.Accept("like"))
            return $"LIKE {Value()} ESCAPE {(tokens.Accept("escape") ? Value() : "''")}";
        if (!tokens.Accept("between"))
            return null;
        var low = Value();
        tokens.Expect("and");
        return $"BETWEEN {low} AND {Value()}";
    }

    private string Product(SqlType? expected)
    {
        var left = Signed(expected);
        while (tokens.Is("*") || tokens.Is("/") || tokens.Is("%"))
            left = Checked($"({left} {tokens.Advance().Text} {Signed(null)})");
        return left;
    }

    private string Signed(SqlType? expected)
    {
        if (tokens.Is("-") || tokens.Is("+"))
            return $"({tokens.Advance().Text} {tokens.Nested(() => Signed(null))})";
        var term = Primary(expected);
        while (tokens.Is("[") || (tokens.Is("->") && !tokens.Is("*", 1)))
            term = Checked(tokens.Accept("->") ? $"({term}).{SqlType.Quote(tokens.Name())}" : Subscript(term));
        return term;
    }

    /// <summary>A negative index counts from the end of an array.</summary>
    private string Subscript(string container)
    {
        var at = tokens.At;
        tokens.Expect("[");
        var index = Term();
        tokens.Expect("]");
        return int.TryParse(index, out _) || scope.TypeOf(container, at).Kind != TypeKind.Array
            ? $"({container})[{index}]"
            : $"({container})[CASE WHEN {index} < 0 THEN array_length({container}, 1) + {index} + 1 ELSE {index} END]";
    }

    private string Primary(SqlType? expected)
    {
        var at = tokens.At;
        var token = tokens.Current;
        if (token.Kind is TokenKind.String or TokenKind.Number or TokenKind.Parameter || tokens.Is("null")
            || tokens.Is("true") || tokens.Is("false"))
        {
            return tokens.Advance().Kind switch
            {
                TokenKind.String => KsqlTokens.Literal(token.Text),
                TokenKind.Parameter => $"${token.Text}",
                TokenKind.Number when token.Text.AsSpan().ContainsAny('e', 'E') => $"CAST({token.Text} AS double)",
                _ => token.Text,
            };
        }
        if (tokens.Is("("))
            return tokens.InParentheses(() => Term(expected));
        if (tokens.Accept("case"))
            return Case();
        if (tokens.Accept("array", "["))
        {
            var items = tokens.Separated(() => Term(expected?.Element));
            tokens.Expect("]");
            return $"ARRAY[{string.Join(", ", items)}]";
        }
        if (token.Kind == TokenKind.Word && tokens.Is("(", 1))
            return Checked(Call(tokens.Name(), expected, at));
        var name = tokens.IsName ? tokens.Name() : throw tokens.Unexpected("an expression");
        return tokens.Accept(".") ? scope.Column(name, tokens.Name(), at) : scope.Column(null, name, at);
    }

    private string Case()
    {
        List<string> parts = tokens.Is("when") ? [] : [Term()];
        while (tokens.Is("when") || tokens.Is("then") || tokens.Is("else"))
            parts.Add($"{tokens.Advance().Text.ToUpperInvariant()} {Term()}");
        tokens.Expect("end");
        return $"CASE {string.Join(' ', parts)} END";
    }

    private string Call(string name, SqlType? expected, Position at) => tokens.InParentheses(() =>
    {
        if (name is "cast" or "struct" or "map")
            return name == "cast" ? Cast(at) : name == "struct" ? Struct(expected, at) : Map(expected, at);
        var args = tokens.Is(")") || (name == "count" && tokens.Accept("*")) ? [] : tokens.Separated(() => Term());
        var call = (KsqlFunctions.OfOffsets.Contains(name) ? ByOffset(name, args) : KsqlFunctions.Translate(name, args))
            ?? throw new SqlException(SqlState.NotSupported,
                $"ksqlDB's function {name} is not supported with {args.Count} arguments", at)
            {
                Hint = "CREATE MATERIALIZED VIEW has PostgreSQL's functions.",
            };
        return name != "round" ? call : scope.TypeOf(args[0], at) switch
        {
            { Kind: TypeKind.Numeric } => call,
            { IsFloat: true } when args.Count == 2 => $"CAST({call} AS double)",
            _ => $"CAST({call} AS {(args.Count == 2 ? "double" : "bigint")})",
        };
    });

    /// <summary>Offsets order the records of one key. Those of several keys may be in several partitions.</summary>
    private string? ByOffset(string name, List<string> args)
    {
        if (args is not ([_] or [_, "true" or "false"]) || scope.Sources is not [var source, ..])
            return null;
        var keys = source.Keys.Select(key => source.Of(key.Name)).ToList();
        var order = keys.Count > 0 && keys.TrueForAll(scope.GroupBy.Contains) ? $"0, {source.Of("_offset")}"
            : $"{source.Of("_timestamp")}, {source.Of("_offset")}";
        var filter = args is [_, "false"] ? "" : $" FILTER (WHERE {args[0]} IS DISTINCT FROM NULL)";
        return name switch
        {
            "collect_list" => $"array_agg({args[0]} ORDER BY ROW({order}))",
            "collect_set" => $"array_agg(DISTINCT {args[0]})",
            _ => $"({(name == "latest_by_offset" ? "max" : "min")}(ROW({order}, {args[0]})){filter}).f3",
        };
    }

    /// <summary>Java cuts off the fraction of a number, where PostgreSQL rounds.</summary>
    private string Cast(Position at)
    {
        var value = Term();
        tokens.Expect("as");
        var from = scope.TypeOf(value, at);
        var to = tokens.Type();
        return from.Kind == TypeKind.Double && to.Kind == TypeKind.Text ? $"ksql_text({value})"
            : to.IsInteger && from is { IsNumber: true, IsInteger: false } ? $"CAST(trunc({value}) AS {to})"
            : $"CAST({value} AS {to})";
    }

    private string Struct(SqlType? expected, Position at)
    {
        var given = tokens.Separated(() =>
        {
            var name = tokens.Name();
            tokens.Expect(":=");
            return (Name: name, Value: Term(expected?.Fields.FirstOrDefault(field => field.Name == name)?.Type));
        });
        var type = expected is { Kind: TypeKind.Struct } ? expected
            : SqlType.StructOf(given.Select(field => new SqlField(field.Name, scope.TypeOf(field.Value, at))));
        var names = type.Fields.Select(field => field.Name).ToList();
        if (given.Select(field => field.Name).Except(names).FirstOrDefault() is { } unknown)
            throw SqlException.Unknown(SqlState.UndefinedColumn, "field", unknown, names, at);
        var values = type.Fields.Select(
            field => $"CAST({given.Find(it => it.Name == field.Name).Value ?? "NULL"} AS {field.Type})");
        return $"CAST(ROW({string.Join(", ", values)}) AS {type})";
    }

    private string Map(SqlType? expected, Position at)
    {
        var entries = tokens.Separated(() =>
        {
            var key = Term();
            tokens.Expect(":=");
            return (Key: key, Value: Term(expected?.Element));
        });
        var element = expected?.Element
            ?? scope.TypeOf($"coalesce({string.Join(", ", entries.Select(entry => entry.Value))})", at);
        return $"CAST(jsonb_build_object({string.Join(", ", entries.Select(entry => $"{entry.Key}, {entry.Value}"))}) "
            + $"AS {SqlType.MapOf(element)})";
    }

    /// <summary>Some translations repeat an argument, so nested ones grow exponentially.</summary>
    private string Checked(string term) => term.Length <= Limits.TextLength / 16 ? term
        : throw new SqlException(SqlState.TooComplex, "the expression is too long for its translation", tokens.At);
}
