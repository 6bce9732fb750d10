using Millrace.Streams.Formats;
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
        var isCondition = _isCondition;
        _isCondition &= IsAloneInParentheses();
        var term = Tested(Value(expected), isCondition);
        _isCondition = isCondition;
        return term;
    }

    /// <summary>Whether parentheses follow whose content is no operand, so that it is a condition too.</summary>
    private bool IsAloneInParentheses()
    {
        var length = 0;
        for (var depth = 0; (length == 0 || depth > 0) && tokens.Index + length < tokens.All.Count - 1; length++)
            depth += tokens.Is("(", length) ? 1 : tokens.Is(")", length) ? -1 : 0;
        return tokens.Is("(") && tokens.All[tokens.Index + length] is not ({ Kind: TokenKind.Symbol, Text: not ")" }
            or { Kind: TokenKind.Word, Text: "is" or "not" or "in" or "between" or "like" });
    }

    private string Tested(string left, bool isCondition)
    {
        if (tokens.Accept("is"))
        {
            var not = tokens.Accept("not") ? "NOT " : "";
            if (tokens.Accept("null"))
                return $"({left} IS {not}NULL)";
            tokens.Expect("distinct", "from");
            return $"({left} IS {not}DISTINCT FROM {Value()})";
        }
        var isNegated = tokens.Accept("not");
        if (Test(left) is not { } test)
            return isNegated ? throw tokens.Unexpected("BETWEEN, IN or LIKE") : left;
        return isNegated ? $"(({left} {test}) IS NOT TRUE)"
            : isCondition ? $"({left} {test})" : $"(({left} {test}) IS TRUE)";
    }

    private string? Test(string left)
    {
        if (tokens.Current is { Kind: TokenKind.Symbol, Text: "=" or "<>" or "!=" or "<" or "<=" or ">" or ">=" })
            return $"{tokens.Advance().Text} {ComparedWith(left)}";
        if (tokens.Accept("in"))
            return $"IN ({string.Join(", ", tokens.InParentheses(() => tokens.Separated(() => ComparedWith(left))))})";
        if (tokens.Accept("like"))
            return $"LIKE {Value()} ESCAPE {(tokens.Accept("escape") ? Value() : "''")}";
        if (!tokens.Accept("between"))
            return null;
        var low = ComparedWith(left);
        tokens.Expect("and");
        return $"BETWEEN {low} AND {ComparedWith(left)}";
    }

    /// <summary>Text that is compared with ROWTIME or a window's bound is a time, or the start of one.</summary>
    private string ComparedWith(string left)
    {
        var at = tokens.At;
        var right = Value();
        RequireSameFields([left, right], at);
        if (!left.StartsWith("ksql_millis(", StringComparison.Ordinal) || right is not ['\'', .. var time, '\''])
            return right;
        var omitted = time.Length switch { 4 => "-01-01", 7 => "-01", 13 => ":00", _ => "" };
        return $"ksql_millis(CAST('{time}{omitted}' AS timestamptz))";
    }

    /// <summary>ksqlDB matches the fields of structs by name, and this engine by position.</summary>
    private void RequireSameFields(List<string> terms, Position at)
    {
        if (!terms.Exists(term => term.StartsWith("CAST(ROW(", StringComparison.Ordinal)))
            return;
        var structs = terms.Select(term => scope.TypeOf(term, at)).Where(type => type.Kind == TypeKind.Struct);
        if (structs.DistinctBy(type => string.Join(',', type.Fields.Select(field => field.Name))).Count() > 1)
            throw SqlException.Unsupported("combining structs with different fields", at, "Cast them to one type.");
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
            RequireSameFields(items, at);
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
        if (!KsqlFunctions.Names.Contains(name))
            throw Untranslated(name, at);
        var args = tokens.Is(")") || (name == "count" && tokens.Accept("*")) ? [] : tokens.Separated(() => Term());
        var call = (KsqlFunctions.OfOffsets.Contains(name) ? ByOffset(name, args) : KsqlFunctions.Translate(name, args))
            ?? throw Untranslated($"{name} with these {args.Count} arguments", at);
        return name switch
        {
            "round" when !Has(args[0], TypeKind.Numeric) =>
                $"CAST({call} AS {(args.Count == 2 ? "double" : "bigint")})",
            "sum" when Has(args[0], TypeKind.BigInt) => $"CAST({call} AS bigint)",
            "concat" or "concat_ws" or "lpad" or "rpad" when args.Exists(arg => Has(arg, TypeKind.Bytea)) =>
                throw Untranslated($"{name} of BYTES", at),
            _ => call,
        };

        bool Has(string term, TypeKind kind) => scope.TypeOf(term, at).Kind == kind;
    });

    private static SqlException Untranslated(string function, Position at) => SqlException.Unsupported(
        $"ksqlDB's function {function}", at, "CREATE MATERIALIZED VIEW has PostgreSQL's functions.");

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
            "collect_list" => $"coalesce(array_agg({args[0]} ORDER BY ROW({order})), '{{}}')",
            _ => $"({(name == "latest_by_offset" ? "max" : "min")}(ROW({order}, {args[0]})){filter}).f3",
        };
    }

    private string Cast(Position at)
    {
        var value = Term();
        tokens.Expect("as");
        var from = scope.TypeOf(value, at);
        var to = tokens.Type();
        if (from.Kind == TypeKind.Text && to.Kind == TypeKind.Bytea)
            return $"decode({value}, 'base64')";
        if (from.Kind is TypeKind.Text or TypeKind.Unknown || (to.IsNumber && Casts.IsImplicit(from, to)))
            return $"CAST({value} AS {to})";

        // The text of a struct has the names that its fields have in records.
        if (to.Kind == TypeKind.Text && from.Kind >= TypeKind.Array && scope.Sources is [var source, ..]
            && source.Relation.Layout is { } layout)
            value = $"CAST({value} AS {KsqlValues.Renamed(from, layout)})";
        return $"ksql_cast({value}, CAST(NULL AS {to}))";
    }

    private string Struct(SqlType? expected, Position at)
    {
        var given = tokens.Separated(() =>
        {
            var name = tokens.FieldName();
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
            var key = $"coalesce(CAST({Term()} AS text), 'null')"; // JSON has no other form of a NULL key.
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
