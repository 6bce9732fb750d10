using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

// WITH RECURSIVE has no operator. Over constant rows, such as the catalog's, the binder computes its result.
public sealed partial class Binder
{
    private const int MaxRecursiveRows = 100_000, MaxRecursiveSteps = 1000;

    /// <summary>The rows of the last step of each recursive query that is being computed.</summary>
    private readonly Dictionary<Query, WorkingTable> _working = new(ReferenceEqualityComparer.Instance);

    private static ValuesNode Constants(IReadOnlyList<Column> columns, IEnumerable<Datum[]> rows) =>
        new(columns, [.. rows.Select(row => row.Zip(columns, (it, of) => Expr.Literal(it, of.Type)).ToArray())]);

    /// <summary>Whether a plan lacks values that are known only when the statement or the query around it runs.
    /// </summary>
    private static bool IsOpen(PlanNode plan) => plan.IsCorrelated
        || plan.Nodes.Any(node => node.Expressions.Any(expr => expr.Has(ExprKind.Parameter)));

    private PlanNode BindNamed(Definitions named)
    {
        if (_working.TryGetValue(named.Query.Query, out var working))
        {
            working.IsRead = true;
            return Constants(working.Columns, working.Rows);
        }
        return named.Query is { IsRecursive: true, Query: SetQuery { Operator: SetOperator.Union } union }
            && BindRecursive(named, union) is { } result ? result : BindQuery(named.Query.Query);
    }

    /// <summary>Returns null if the query does not read itself.</summary>
    private ValuesNode? BindRecursive(Definitions named, SetQuery union)
    {
        var relations = _relations;
        var earlier = _with;
        var seed = BindQuery(union.Left);
        var table = _working[union] = new WorkingTable([.. seed.Columns.Select(it => new Column(it.Name, it.Type))]);
        _with = named;
        var step = BindStep();
        var rows = table.IsRead ? Compute() : null;
        _working.Remove(union);
        _with = earlier;
        _relations = relations;
        return rows is null ? null : Constants(table.Columns, rows);

        PlanNode BindStep()
        {
            _relations = relations;
            return BindQuery(union.Right);
        }

        List<Datum[]> Compute()
        {
            RequireComputable(union, seed, step);
            var all = new List<Datum[]>();
            if (IsOpen(seed) || IsOpen(step))
                return all;
            var seen = new SortedSet<Datum>(Comparer<Datum>.Create(Datum.Compare));
            for (var (next, steps) = (seed, 0); ; next = Converted(BindStep(), table.Columns))
            {
                table.Rows = _context.Evaluate!(next).FindAll(row => union.IsAll || seen.Add(Datum.Of(row)));
                if (table.Rows.Count == 0)
                    return all;
                all.AddRange(table.Rows);
                if (all.Count > MaxRecursiveRows || ++steps > MaxRecursiveSteps)
                    throw new SqlException(SqlState.LimitExceeded,
                        $"WITH RECURSIVE may take {MaxRecursiveSteps} steps and return {MaxRecursiveRows} rows");
            }
        }
    }

    private void RequireComputable(SetQuery union, PlanNode seed, PlanNode step)
    {
        if (_context.Evaluate is null || seed.Nodes.Concat(step.Nodes).Any(node => node is ScanNode or ModelNode))
            throw SqlException.Unsupported("WITH RECURSIVE in a view, or over anything but constants and the catalog,");
        if (union is not { With: [], OrderBy: [], Limit: null, Offset: null })
            throw SqlException.Unsupported("WITH, ORDER BY or LIMIT in a recursive query");
        if (seed.Columns.Count != step.Columns.Count)
            throw new SqlException(SqlState.SyntaxError, "each UNION query must have the same number of columns");
        if ((seed.IsCorrelated || step.IsCorrelated) && _correlation is not { IsDeferred: true })
            throw SqlException.Unsupported("a correlated recursive query outside a scalar subquery");
    }

    private PlanNode Converted(PlanNode step, IReadOnlyList<Column> columns) => _rewriter.Project(step,
        step.References().Zip(columns, (value, column) => value.Expect(column.Type.Plain, $"\"{column.Name}\"")));

    /// <summary>Binds a scalar subquery with WITH RECURSIVE as a function, which computes it for each row.</summary>
    private Expr BindRecursiveSubquery(Query query, Scope scope)
    {
        var with = _with;
        var correlation = new Correlation(scope, _correlation) { IsDeferred = true };
        var plan = Within(correlation, () => BindQuery(query));
        if (plan.Columns.Count != 1)
            throw new SqlException(SqlState.SyntaxError, "subquery must return only one column");
        if (_context.Evaluate is not { } evaluate || plan.Nodes.Any(node => node is ScanNode or ModelNode))
            throw SqlException.Unsupported("WITH RECURSIVE in a view, or over anything but constants and the catalog,");
        return Expr.Call($"subquery at {query.At.Offset}", plan.Columns[0].Type, [.. correlation.Arguments],
            args => row => correlation.WithValues([.. args.Select(arg => arg(row))]) is var given
                && evaluate(new Binder(_context, _expandsViews) { _with = with, _correlation = given }.BindQuery(query))
                    is { Count: <= 1 } rows ? rows.FirstOrDefault()?[0] ?? default
                : throw new SqlException(
                    SqlState.CardinalityViolation, "more than one row returned by a subquery used as an expression"));
    }

    private sealed class WorkingTable(IReadOnlyList<Column> columns)
    {
        public IReadOnlyList<Column> Columns => columns;

        public List<Datum[]> Rows { get; set; } = [];

        public bool IsRead { get; set; }
    }
}
