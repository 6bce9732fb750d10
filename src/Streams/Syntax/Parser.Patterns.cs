using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

public sealed partial class Parser
{
    private const int MaxRepetitions = 1_000_000;

    private bool IsMatch => Is("match_recognize") && Is("(", 1);

    private FromMatch ParseMatch(FromItem input)
    {
        var at = Advance().At;
        return InParentheses(() => new FromMatch(at, input)
        {
            PartitionBy = Accept("partition", "by") ? Separated(ParseTerm) : [],
            OrderBy = ParseOrderBy() is [_, ..] order ? order : throw Unexpected(),
            Measures = Accept("measures") ? Separated(ParseMeasure) : [],
            Skip = ParseSkip(),
            Pattern = ParsePattern(),
            Within = Accept("within") ? ParseTerm() : null,
            Definitions = Accept("define") ? Separated(ParseVariableDefinition) : [],
        });
    }

    private SelectItem ParseMeasure()
    {
        var term = ParseTerm();
        Expect("as");
        return new SelectItem(term, ParseLabel().Text);
    }

    private SkipClause ParseSkip()
    {
        Refuse("all", "ALL ROWS PER MATCH", "Use ONE ROW PER MATCH.");
        if (Accept("one"))
            Expect("row", "per", "match");
        if (!Accept("after"))
            return new SkipClause(SkipKind.ToNextRow);
        Expect("match", "skip");
        if (Accept("past"))
        {
            Expect("last", "row");
            return new SkipClause(SkipKind.PastLastRow);
        }
        Expect("to");
        if (Accept("next", "row"))
            return new SkipClause(SkipKind.ToNextRow);
        var isFirst = !Accept("last") && Accept("first");
        return new SkipClause(isFirst ? SkipKind.ToFirst : SkipKind.ToLast, ParseName());
    }

    private List<PatternTerm> ParsePattern()
    {
        Expect("pattern", "(");
        var pattern = new List<PatternTerm>();
        do
        {
            if (Is("(") || Is("|") || Is("^") || Is("$") || Is("{") || Is("permute"))
                throw SqlException.Unsupported("a group, an alternative, an anchor or an exclusion in a pattern",
                    Current.At, "Write a sequence of variables, each with its own quantifier.");
            pattern.Add(new PatternTerm(ParseName(), ParseRepetitions()));
        }
        while (!Accept(")"));
        Refuse("subset", "SUBSET");
        return pattern;
    }

    private Quantifier ParseRepetitions()
    {
        if (Accept("*"))
            return new Quantifier(0, null, Accept("?"));
        if (Accept("+"))
            return new Quantifier(1, null, Accept("?"));
        if (Accept("?"))
            return new Quantifier(0, 1, Accept("?"));
        if (!Accept("{"))
            return new Quantifier(1, 1, IsReluctant: false);
        var min = Is(",") ? 0 : ParseInteger(Is(",", 1) ? 0 : 1, MaxRepetitions);
        int? max = min;
        if (Accept(","))
            max = Is("}") ? null : ParseInteger(Math.Max(1, min), MaxRepetitions);
        Expect("}");
        return new Quantifier(min, max, Accept("?"));
    }

    private VariableDefinition ParseVariableDefinition()
    {
        var name = ParseName();
        Expect("as");
        return new VariableDefinition(name, ParseTerm());
    }
}
