using System.Text.RegularExpressions;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Rules.Filters.Syntax;

/// <summary>Reads the subset of SQL that a row filter may have. Single use.</summary>
internal sealed partial class FilterParser(string text)
{
    public const string Syntax = "compare columns with constants by =, <>, <, <=, >, >=, IN (...) or IS NULL, and "
        + "combine those with AND, OR, NOT and parentheses";

    private const int MaxLength = 4000;
    private const int MaxDepth = 20;

    private readonly List<ColumnTest> _tests = [];
    private Match _token = Token().Match(text);

    private Range Place => _token.Success ? _token.Index..(_token.Index + _token.Length) : text.Length..text.Length;

    /// <exception cref="FilterException">The text is no filter.</exception>
    public RowFilter Parse()
    {
        if (text.Length > MaxLength)
            throw new FilterException(MaxLength.., $"it exceeds the limit of {MaxLength} characters");
        var root = ReadJunction(needsAll: false, depth: 0);
        return _token.Success ? throw Expected("AND, OR or the end") : new RowFilter(root, _tests);
    }

    private Condition ReadJunction(bool needsAll, int depth)
    {
        var parts = new List<Condition>();
        do
            parts.Add(needsAll ? ReadFactor(depth) : ReadJunction(needsAll: true, depth));
        while (Take(needsAll ? "AND" : "OR"));
        return parts is [var only] ? only : new Junction(needsAll, [.. parts]);
    }

    private Condition ReadFactor(int depth)
    {
        if (depth > MaxDepth)
            throw new FilterException(Place, $"it is nested more than {MaxDepth} levels deep");
        if (Take("NOT"))
            return new Negation(ReadFactor(depth + 1));
        if (!Take("("))
            return ReadTest(ReadColumn());
        var inner = ReadJunction(needsAll: false, depth + 1);
        Require(")");
        return inner;
    }

    private Condition ReadTest(ColumnName column)
    {
        if (!_token.Success || Is(")") || Is("AND") || Is("OR"))
            return new Negation(Test(Relation.Equal, FilterConstant.Of(column.Place, false)));
        var unknown = Expected("a comparison, IN or IS NULL");
        switch (Next().ToUpperInvariant())
        {
            case "IS":
                var isNegated = Take("NOT");
                Require("NULL");
                return isNegated ? new Negation(Test(Relation.IsNull)) : Test(Relation.IsNull);
            case "NOT":
                Require("IN");
                return new Negation(Test(Relation.Equal, ReadList()));
            case var symbol:
                return symbol switch
                {
                    "IN" => Test(Relation.Equal, ReadList()),
                    "=" => Test(Relation.Equal, ReadConstant()),
                    "<" => Test(Relation.Less, ReadConstant()),
                    ">" => Test(Relation.Greater, ReadConstant()),
                    "<>" or "!=" => new Negation(Test(Relation.Equal, ReadConstant())),
                    ">=" => new Negation(Test(Relation.Less, ReadConstant()) with { IsOpposite = true }),
                    "<=" => new Negation(Test(Relation.Greater, ReadConstant()) with { IsOpposite = true }),
                    _ => throw unknown,
                };
        }

        ColumnTest Test(Relation relation, params FilterConstant[] constants)
        {
            _tests.Add(new ColumnTest(column, relation, constants));
            return _tests[^1];
        }
    }

    private ColumnName ReadColumn()
    {
        var (place, isQuoted) = (Place, _token.Groups["quoted"].Success);
        var isName = isQuoted || (_token.Groups["word"].Success && !Is("TRUE") && !Is("FALSE") && !Is("NULL"));
        return isName ? new ColumnName(isQuoted ? SqlNames.Split(Next())[0] : Next(), isQuoted, place)
            : throw Expected("a column");
    }

    private FilterConstant[] ReadList()
    {
        var constants = new List<FilterConstant>();
        Require("(");
        do
            constants.Add(ReadConstant());
        while (Take(","));
        Require(")");
        return [.. constants];
    }

    private FilterConstant ReadConstant()
    {
        var place = Place;
        if (Take("TRUE"))
            return FilterConstant.Of(place, true);
        if (Take("FALSE"))
            return FilterConstant.Of(place, false);
        if (_token.Groups["text"].Success)
            return FilterConstant.OfText(place, Next()[1..^1].Replace("''", "'", StringComparison.Ordinal));
        if (!_token.Groups["number"].Success)
            throw Expected("a number of up to 30 digits, a text in single quotes, TRUE or FALSE");
        var digits = Next();
        return new FilterConstant(place, digits) { Number = ExactNumber.Parse(digits) };
    }

    private bool Is(string word) => _token.Value.Equals(word, StringComparison.OrdinalIgnoreCase);

    private bool Take(string word)
    {
        var isThere = Is(word);
        if (isThere)
            Next();
        return isThere;
    }

    private void Require(string word)
    {
        if (!Take(word))
            throw Expected(word);
    }

    private string Next()
    {
        var taken = _token.Value;
        _token = _token.NextMatch();
        return taken;
    }

    private FilterException Expected(string what) =>
        new(Place, $"it {(_token.Success ? $"has {_token.Value}" : "ends")} where it needs {what}");

    /// <summary>A database may read a longer number as a float.</summary>
    [GeneratedRegex("""(?<text>(?>'[^'\0]*')+)|(?<quoted>(?>"[^"]*")+|(?>`[^`]*`)+)"""
        + @"|(?<word>[\p{L}_][\w$]*(\.[\w$]+)*)"
        + @"|(?<number>-?[0-9]{1,30}(\.[0-9]{1,30})?(?![\w.]))|[<>=!]+|[\w.]+|\S")]
    private static partial Regex Token();
}
