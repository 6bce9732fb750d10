using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

public sealed partial class Parser
{
    // PostgreSQL's precedence, from the weakest.
    private const int Or = 1, And = 2, Not = 3, IsTest = 4, Comparison = 5, Range = 6, Other = 7, Sum = 8, Product = 9,
        Power = 10, Zone = 11, Sign = 12, Postfix = 13;

    private Term ParseTerm() => ParseTerm(0);

    /// <summary>Parses an expression whose operators bind more strongly than the given precedence.</summary>
    private Term ParseTerm(int weaker) => Nested(() =>
    {
        var start = _index;
        var left = Spelled(ParsePrefix(), start);
        while (Precedence() is var precedence && precedence > weaker)
            left = Spelled(ParseInfix(left, precedence), start);
        return left;
    });

    /// <summary>Gives a subquery that has just been parsed its <see cref="Term.Spelling"/>.</summary>
    private Term Spelled(Term term, int start) => term is not { Kind: TermKind.Subquery, Spelling: null } ? term
        : term with
        {
            Spelling = string.Join(' ', _tokens[start.._index].Select(it => $"{it.Kind:D}{SqlText.Quote(it.Text)}")),
        };

    private Term ParsePrefix()
    {
        var at = Current.At;
        if (Accept("not"))
            return Term.Call("not", at, ParseTerm(And));
        if (Accept("+"))
            return ParseTerm(Sign);
        if (Is("~") || Is("@") || Is("|/") || Is("||/"))
            return Term.Call(Advance().Text, at, ParseTerm(Other));
        if (!Accept("-"))
            return ParsePrimary();
        var operand = ParseTerm(Sign);
        var isUnsignedNumber = operand.Kind == TermKind.Number && operand.Text[0] != '-';
        return isUnsignedNumber ? operand with { Text = "-" + operand.Text, At = at } : Term.Call("-", at, operand);
    }

    private int Precedence() => Current.Kind is not (TokenKind.Word or TokenKind.Symbol) ? 0 : Current.Text switch
    {
        "or" => Or,
        "and" => And,
        "is" or "isnull" or "notnull" => IsTest,
        "=" or "<" or ">" or "<=" or ">=" or "<>" or "!=" => Comparison,
        "between" or "in" or "like" or "ilike" => Range,
        "not" when Is("between", 1) || Is("in", 1) || Is("like", 1) || Is("ilike", 1) || Is("similar", 1) => Range,
        "similar" when Is("to", 1) => Range,
        "overlaps" when Is("(", 1) || Is("row", 1) => Range,
        "collate" => Zone,
        "operator" when Is("(", 1) => Other,
        "||" or "->" or "->>" or "#>" or "#>>" or "~" or "~*" or "!~" or "!~*" or "&" or "|" or "#" => Other,
        "@>" or "<@" or "?" or "?|" or "?&" or "#-" or "&&" or "<<" or ">>" or "^@" or "@?" or "@@" => Other,
        "~~" or "~~*" or "!~~" or "!~~*" or "-|-" or "<<=" or ">>=" => Other,
        "+" or "-" => Sum,
        "*" or "/" or "%" => Product,
        "^" => Power,
        "at" when Is("time", 1) => Zone,
        "::" or "[" or "." => Postfix,
        _ => 0,
    };

    private Term ParseInfix(Term left, int precedence)
    {
        var (_, name, at, _) = Advance();
        name = name == "operator" ? ParseQualifiedOperator() : name;
        switch (name)
        {
            case "and" or "or":
                List<Term> terms = [left];
                do
                    terms.Add(ParseTerm(precedence));
                while (Accept(name));
                return Term.Call(name, at, [.. terms]);
            case "not" when (Is("like") || Is("ilike")) && Is("(", 2) && (Is("any", 1) || Is("all", 1)):
                return ParseQuantifier(Advance().Text == "like" ? "!~~" : "!~~*", left, at);
            case "not":
                return Term.Call("not", at, ParseInfix(left, precedence));
            case "is":
                return Accept("not", "null") ? Shorthands.IsNull(at, left, isNegated: true)
                    : Accept("not") ? Term.Call("not", at, ParseIs(left, at)) : ParseIs(left, at);
            case "isnull" or "notnull":
                return Shorthands.IsNull(at, left, isNegated: name == "notnull");
            case "between":
                return ParseBetween(left, at);
            case "in":
                return InParentheses(() => IsQuery()
                    ? new Term(TermKind.Subquery, "in", at, left) { Query = ParseQuery() }
                    : Shorthands.In(at, left, Separated(ParseTerm)));
            case "like" or "ilike" when !IsQuantifier():
                var pattern = ParseTerm(Range);
                return Term.Call(name, at, Accept("escape") ? [left, pattern, ParseTerm(Range)] : [left, pattern]);
            case "similar":
                Expect("to");
                return Term.Call("~", at, left, Term.Call("similar_to_escape", at, ParseTerm(Range),
                    Accept("escape") ? ParseTerm(Range) : new Term(TermKind.String, @"\", at)));
            case "collate":
                return left with { Collation = ParseCollation() };
            case "at":
                Expect("time", "zone");
                return Term.Call("timezone", at, ParseTerm(Zone), left);
            case "::":
                return WithIntervalFields(new Term(TermKind.Cast, "cast", at, left) { Type = ParseType() });
            case "[":
                return ParseSubscripts(left, at);
            case ".":
                return ParseMember(left);
            case "=" when IsQuantifier() && (Accept("any") || Accept("some")):
                return ParseAny(left, at);
            case "<>" or "!=" when Accept("all"):
                return Term.Call("not", at, ParseAny(left, at));
            default:
                name = name == "!=" ? "<>" : name;
                return IsQuantifier() ? ParseQuantifier(name, left, at)
                    : Shorthands.Operator(name, at, left, ParseTerm(precedence));
        }
    }

    private Term ParseMember(Term left)
    {
        if (!Accept("*"))
            return new Term(TermKind.Member, ParseLabel().Text, left.At, left);
        return left.Kind == TermKind.Name ? new Term(TermKind.Star, left.Text, left.At)
            : new Term(TermKind.Star, "", left.At, left);
    }

    private Term ParseBetween(Term value, Position at)
    {
        var isSymmetric = !Accept("asymmetric") && Accept("symmetric");
        var low = ParseTerm(Range);
        Expect("and");
        var high = ParseTerm(Range);
        return isSymmetric ? Term.Call("or", at, Within(low, high), Within(high, low)) : Within(low, high);

        Term Within(Term a, Term b) =>
            Term.Call("and", at, Term.Call(">=", at, value, a), Term.Call("<=", at, value, b));
    }

    /// <summary>Parses ANY or ALL after an operator.</summary>
    private Term ParseQuantifier(string name, Term left, Position at)
    {
        var quantifier = Advance().Text == "all" ? "all" : "any";
        return InParentheses(() => IsQuery() ? Shorthands.Quantified(name, quantifier == "all", at, left, ParseQuery())
            : Term.Call($"{quantifier} {name}", at, left, ParseTerm()));
    }

    private bool IsQuantifier() => (Is("any") || Is("all") || Is("some")) && Is("(", 1);

    private Term ParseAny(Term left, Position at) => InParentheses(() => IsQuery()
        ? new Term(TermKind.Subquery, "in", at, left) { Query = ParseQuery() }
        : Term.Call("any", at, left, ParseTerm()));

    private Term ParseIs(Term left, Position at)
    {
        if (Accept("null") || Accept("unknown"))
            return Shorthands.IsNull(at, left, isNegated: false);
        if (Accept("true"))
            return Term.Call("is true", at, left);
        if (Accept("false"))
            return Term.Call("is false", at, left);
        return Accept("distinct", "from") ? Term.Call("is distinct from", at, left, ParseTerm(IsTest))
            : throw Unexpected();
    }

    private Term ParsePrimary()
    {
        var (kind, text, at, _) = Current;
        if (kind is TokenKind.Number or TokenKind.String)
            return new Term(kind == TokenKind.Number ? TermKind.Number : TermKind.String, Advance().Text, at);
        if (kind == TokenKind.Parameter)
        {
            _parameters = int.TryParse(text, out var number) && number is > 0 and <= ushort.MaxValue
                ? Math.Max(_parameters, number)
                : throw new SqlException(SqlState.UndefinedParameter, "parameters are numbered from $1 to $65535", at);
            return new Term(TermKind.Parameter, Advance().Text, at);
        }
        if (Is("("))
        {
            return InParentheses(() => IsQuery() ? new Term(TermKind.Subquery, "scalar", at) { Query = ParseQuery() }
                : Separated(ParseTerm) is var terms && terms.Count == 1 ? terms[0] : Term.Call("row", at, [.. terms]));
        }
        if (kind == TokenKind.Word && ParseSpecialForm(text, at) is { } special)
            return special;
        if (Is("(", 3) && Is(".", 1) && (Is("pg_catalog") || Is("information_schema")))
            _index += 2;
        Accept("pg_catalog", ".");
        if (IsName && Is(".", 1) && Is("(", 3) && !Is("*", 2))
            return ParseCall(ParseQualifiedName());
        if (Is("(", 1) && (IsName || Is("left") || Is("right")))
            return ParseCall(ParseLabel());
        return IsName ? new Term(TermKind.Name, Advance().Text, at) : throw Unexpected("an expression");
    }

    /// <summary>Parses what begins with a word but is neither a name nor a plain call; null if it is one.</summary>
    private Term? ParseSpecialForm(string word, Position at)
    {
        var start = _index;
        Advance();
        var term = word switch
        {
            "null" => new Term(TermKind.Null, "", at),
            "true" or "false" => new Term(TermKind.Boolean, word, at),
            "case" => ParseCase(at),
            "cast" or "try_cast" when Is("(") => InParentheses(() =>
            {
                var value = ParseTerm();
                Expect("as");
                return new Term(TermKind.Cast, word, at, value) { Type = ParseType() };
            }),
            "date" or "bool" or "int2" or "int4" or "int8" or "float4" or "float8" or "text" or "timestamptz"
                when Is("(") && !IsTypedLiteral() =>
                new Term(TermKind.Cast, "cast", at, InParentheses(ParseTerm)) { Type = TypeNames[word] },
            "exists" when Is("(") => new Term(TermKind.Subquery, word, at) { Query = InParentheses(ParseExists) },
            "array" => ParseArray(at),
            "interval" when Current.Kind is TokenKind.String or TokenKind.Number => ParseInterval(at),
            "extract" when Is("(") => InParentheses(() =>
            {
                var field = new Term(TermKind.String, Advance().Text, at);
                Expect("from");
                return Term.Call(word, at, field, ParseTerm());
            }),
            "position" when Is("(") => InParentheses(() =>
            {
                var part = ParseTerm(Range);
                Expect("in");
                return Term.Call("position in", at, ParseTerm(), part);
            }),
            "trim" when Is("(") => InParentheses(() => ParseTrim(at)),
            "current_timestamp" or "current_date" or "localtimestamp" or "current_user" or "session_user"
                or "current_schema" or "current_catalog" when !Is("(") => Term.Call(word, at),
            _ when (TypeNames.ContainsKey(word) || word is "char" or "bpchar") && IsTypedLiteral() =>
                ParseTypedLiteral(at),
            _ => null,
        };
        _index = term is null ? start : _index;
        return term;
    }

    /// <summary>LIMIT 1 does not change whether there is a row, and would keep the query from being correlated.
    /// </summary>
    private Query ParseExists()
    {
        _startOfExists = _index;
        var query = ParseQuery();
        return query is { Limit: { Kind: TermKind.Number, Text: "1" }, Offset: null }
            ? query with { Limit = null } : query;
    }

    private Term ParseTypedLiteral(Position at)
    {
        _index--;
        var isBareChar = (Is("char") || Is("character")) && !Is("(", 1);
        var type = ParseType();

        // Unlike a cast to char, such a constant is not cut to one character.
        type = isBareChar ? type.Plain : type;
        return Current.Kind != TokenKind.String ? throw Unexpected("a string")
            : new Term(TermKind.Cast, "cast", at, new Term(TermKind.String, Advance().Text, at)) { Type = type };
    }

    private Term ParseArray(Position at)
    {
        if (Is("("))
            return new Term(TermKind.Subquery, "array", at) { Query = InParentheses(ParseQuery) };
        Expect("[");
        var items = Is("]") ? [] : Separated(() => Is("[") ? Nested(() => ParseArray(at)) : ParseTerm());
        Expect("]");
        return Term.Call("array", at, [.. items]);
    }

    private Term ParseTrim(Position at)
    {
        var name = Accept("leading") ? "ltrim" : Accept("trailing") ? "rtrim" : "btrim";
        Accept("both");
        if (Accept("from"))
            return Term.Call(name, at, ParseTerm());
        var first = Separated(ParseTerm);
        return Term.Call(name, at, Accept("from") ? [ParseTerm(), .. first] : [.. first]);
    }

    /// <summary>Returns conditions and results in turn, and then the result of ELSE.</summary>
    private Term ParseCase(Position at)
    {
        var subject = Is("when") ? null : ParseTerm();
        var args = new List<Term>();
        Expect("when");
        do
        {
            var condition = ParseTerm();
            Expect("then");
            args.AddRange(subject is null ? condition : Term.Call("=", condition.At, subject, condition), ParseTerm());
        }
        while (Accept("when"));
        args.Add(Accept("else") ? ParseTerm() : new Term(TermKind.Null, "", at));
        Expect("end");
        return Term.Call("case", at, [.. args]);
    }

    private Term ParseCall(Name name)
    {
        if (name.Text is "timestampdiff" or "timestampadd")
            throw SqlException.Unsupported(name.Text, name.At, "Subtract the times, or add an INTERVAL.");
        Expect("(");
        var isDistinct = !Accept("all") && Accept("distinct");
        var (function, args) = ParseArguments(name);
        var order = ParseOrderBy();
        Expect(")");
        return Term.Call(function, name.At, [.. args]) with
        {
            Function = FamilyOf(name),
            IsDistinct = isDistinct,
            OrderBy = order,
            WithinGroup = Accept("within", "group") ? InParentheses(ParseOrderBy) : [],
            Filter = Is("(", 1) && Accept("filter") ? InParentheses(() =>
            {
                Expect("where");
                return ParseTerm();
            }) : null,
            Over = !Accept("over") ? null : Is("(") ? InParentheses(ParseWindow)
                : new WindowSpec([], [], null) { Base = ParseName() },
        };
    }

    private List<OrderTerm> ParseOrderBy() => !Accept("order", "by") ? [] : Separated(() =>
    {
        var term = ParseTerm();
        var isDescending = !Accept("asc") && Accept("desc");
        return new OrderTerm(
            term, isDescending, Accept("nulls", "first") || (!Accept("nulls", "last") && isDescending));
    });
}
