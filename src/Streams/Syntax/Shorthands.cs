using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

/// <summary>Writes out the operators whose meaning depends on how their operands are written.</summary>
internal static class Shorthands
{
    public static Term Operator(string name, Position at, Term left, Term right) => name switch
    {
        "=" or "<>" or "<" or "<=" or ">" or ">=" when IsRow(left) && IsRow(right) =>
            left.Args.Length == right.Args.Length ? CompareRows(name, at, left.Args, right.Args)
                : throw new SqlException(SqlState.SyntaxError, "unequal number of entries in row expressions", at),
        "overlaps" when IsRow(left) && IsRow(right) && left.Args.Length == 2 =>
            Term.Call(name, at, [.. left.Args, .. right.Args]),
        _ => Term.Call(name, at, left, right),
    };

    public static Term In(Position at, Term value, List<Term> items) => IsRow(value)
        ? Term.Call("or", at, [.. items.Select(item => Operator("=", at, value, item))])
        : Term.Call("in", at, [value, .. items]);

    /// <summary>A comparison holds for ALL rows of a subquery unless its opposite holds for ANY.</summary>
    public static Term Quantified(string comparison, bool isAll, Position at, Term value, Query query)
    {
        var opposite = comparison switch
        {
            "=" => "<>",
            "<>" => "=",
            "<" => ">=",
            "<=" => ">",
            ">" => "<=",
            ">=" => "<",
            "like" => "!~~",
            "ilike" => "!~~*",
            "~" or "~*" or "~~" or "~~*" => $"!{comparison}",
            ['!', .. var positive] => positive,
            _ => throw SqlException.Unsupported($"{comparison} with ANY or ALL of a subquery", at, "Use EXISTS."),
        };
        var any = new Term(TermKind.Subquery, "in", at, value)
        {
            Query = query,
            Comparison = isAll ? opposite : comparison,
        };
        return isAll ? Term.Call("not", at, any) : any;
    }

    /// <summary>A row is NULL if all its fields are, and is not NULL if none is.</summary>
    public static Term IsNull(Position at, Term value, bool isNegated)
    {
        return IsRow(value) ? Term.Call("and", at, [.. value.Args.Select(Test)]) : Test(value);

        Term Test(Term it) => isNegated
            ? Term.Call("not", at, Term.Call("is null", at, it)) with { IsNotNullTest = true }
            : Term.Call("is null", at, it);
    }

    private static bool IsRow(Term term) =>
        term is { Kind: TermKind.Call, Text: "row", Args: [_, ..] } && term.Args.All(it => it.Kind != TermKind.Star);

    /// <summary>Compares field by field, so that a NULL field makes the result NULL unless another decides it.
    /// </summary>
    private static Term CompareRows(string name, Position at, Term[] left, Term[] right)
    {
        var pairs = left.Zip(right).ToList();
        if (name is "=" or "<>")
            return Term.Call(name == "=" ? "and" : "or", at, [.. pairs.Select(pair => Compare(name, pair))]);
        return pairs.SkipLast(1).Reverse().Aggregate(Compare(name, pairs[^1]), (rest, pair) =>
            Term.Call("or", at, Compare(name[..1], pair), Term.Call("and", at, Compare("=", pair), rest)));

        Term Compare(string how, (Term First, Term Second) pair) => Term.Call(how, at, pair.First, pair.Second);
    }
}
