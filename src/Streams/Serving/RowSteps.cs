using Millrace.Streams.Expressions;
using Millrace.Streams.Values;

namespace Millrace.Streams.Serving;

internal sealed class FilterStep : Step
{
    private readonly IReadOnlyList<Expr> _conditions;
    private readonly Eval[] _compiled;

    private FilterStep(Step input, IReadOnlyList<Expr> conditions) : base(input)
    {
        _conditions = conditions;
        _compiled = Compile(conditions);
        SortedKeys = input.SortedKeys;
    }

    public override string Description => $"Filter {string.Join(" and ", _conditions)}";

    public static Step Over(Step input, IEnumerable<Expr> conditions) =>
        conditions.ToList() is [_, ..] all ? new FilterStep(input, all) : input;

    public override IEnumerable<Datum[]> Rows()
    {
        foreach (var row in Inputs[0].Rows())
        {
            if (Hold(_compiled, row))
                yield return row;
        }
    }
}

internal sealed class ProjectStep : Step
{
    private readonly Expr[] _exprs;
    private readonly Eval[] _compiled;
    private readonly int[] _columns;
    private readonly Datum[] _row;

    /// <param name="columns">Which of the expressions are computed.</param>
    public ProjectStep(Step input, IReadOnlyList<Expr> exprs, int[] columns) : base(input)
    {
        _columns = columns;
        _exprs = Array.ConvertAll(columns, column => exprs[column]);
        _compiled = Compile(_exprs);
        _row = new Datum[exprs.Count];
        SortedKeys = input.SortedKeys;
    }

    public override string Description => $"Project ({string.Join<Expr>(", ", _exprs)})";

    /// <summary>A subquery's arguments reach its lookups as a computed row.</summary>
    public override bool Uses(Variables variables) =>
        _exprs.SelectMany(expr => expr.Descendants).Any(it => it.Detail == variables) || base.Uses(variables);

    public override IEnumerable<Datum[]> Rows()
    {
        foreach (var row in Inputs[0].Rows())
        {
            Functions.BeginRow();
            for (var i = 0; i < _columns.Length; i++)
                _row[_columns[i]] = _compiled[i](row);
            yield return _row;
        }
    }
}

internal sealed class UnionStep(Step left, Step right) : Step(left, right)
{
    public override string Description => "Union";

    public override IEnumerable<Datum[]> Rows() => Inputs.SelectMany(input => input.Rows());
}

/// <summary>One row without columns.</summary>
internal sealed class OneRowStep : Step
{
    public override string Description => "One row";

    public override IEnumerable<Datum[]> Rows() => [[]];
}

/// <summary>The first rows, each followed by its number.</summary>
internal sealed class LimitStep(Step input, int width, long limit) : Step(input)
{
    private readonly Datum[] _row = new Datum[width + 1];

    public override string Description => $"Limit {limit}";

    public override IEnumerable<Datum[]> Rows()
    {
        using var rows = Inputs[0].Rows().GetEnumerator();
        for (var number = 1L; number <= limit && rows.MoveNext(); number++)
        {
            Array.Copy(rows.Current, _row, width);
            _row[width] = Datum.Of(number);
            yield return _row;
        }
    }
}
