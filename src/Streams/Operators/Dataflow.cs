using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

/// <summary>
/// The operators of a plan. Rows are pushed from the sources to the root. Each operator knows which of its columns
/// are needed, and neither computes nor stores the others, so they are not even decoded.
/// </summary>
internal sealed class Dataflow
{
    private readonly OperatorContext _context;
    private readonly Dictionary<string, Source> _sources = [];
    private readonly List<Action> _flushes = [];

    /// <param name="context">Has the watermarks of the state that the store holds.</param>
    public Dataflow(PlanNode root, OperatorContext context, Push output)
    {
        _context = context;
        Build(root, Enumerable.Range(0, root.Columns.Count), output);
    }

    public IReadOnlyCollection<Source> Sources => _sources.Values;

    /// <summary>Ends an epoch: afterwards the output reflects all rows that were pushed, and the watermarks.</summary>
    public void Flush()
    {
        _flushes.ForEach(flush => flush());
        _context.EndEpoch();
    }

    private void Build(PlanNode node, IEnumerable<int> columns, Push next)
    {
        int[] needed = [.. columns.Distinct().Order()];
        _context.FailedRows.Declare(node, needed);
        switch (node)
        {
            case ScanNode { Relation: var relation }:
                if (!_sources.TryGetValue(relation.Name, out var source))
                    _sources[relation.Name] = source = new Source(relation, _context);
                source.Add(needed, next);
                break;
            case JoinNode { AsOf: null } it:
                var join = new Join(it, needed, _context, next);
                Build(it.Left, join.LeftNeeds, join.PushLeft);
                Add(join, it.Right, join.RightNeeds, join.PushRight);
                break;
            case JoinNode it:
                var asOf = new AsOfJoin(it, needed, _context, next);
                Build(it.Left, asOf.LeftNeeds, asOf.PushLeft);
                Add(asOf, it.Right, asOf.RightNeeds, asOf.PushRight);
                break;
            case AggregateNode { SharesSlices: true } it:
                var sliced = new SlicedAggregate(it, needed, _context, next);
                Add(sliced, it.Input.Input, sliced.Needs, sliced.Push);
                break;
            case AggregateNode it:
                var aggregate = new Aggregate(it, needed, _context, next);
                Add(aggregate, it.Input, aggregate.Needs, aggregate.Push);
                break;
            case WindowNode { Kind: WindowKind.Session or WindowKind.Absent } it:
                var sessions = new SessionWindows(it, needed, _context, next);
                Add(sessions, it.Input, sessions.Needs, sessions.Push);
                break;
            case TopNode it:
                var top = new Top(it, needed, _context, next);
                Add(top, it.Input, top.Needs, top.Push);
                break;
            case OverNode it:
                var over = new Over(it, needed, _context, next);
                Add(over, it.Input, over.Needs, over.Push);
                break;
            case ModelNode it:
                var model = new ModelCalls(it, needed, _context, next);
                Add(model, it.Input, model.Needs, model.Push);
                break;
            case ClockFilterNode it:
                var clock = new ClockFilter(it, needed, _context, next);
                Add(clock, it.Input, clock.Needs, clock.Push);
                break;
            case MatchNode it:
                var matches = new Matches(it, _context, next);
                Add(matches, it.Input, matches.Needs, matches.Push);
                break;
            case ValuesNode it:
                var done = _context.NewTable(it, () => new("constant rows that were emitted", [], [], Version: 1));
                _flushes.Add(() => EmitOnce(it, done, next));
                break;
            case UnionNode:
                Build(node.Inputs[0], needed, next);
                Build(node.Inputs[1], needed, next);
                break;
            default:
                BuildStateless(node, needed, next);
                break;
        }
    }

    private void Add(Operator step, PlanNode input, IEnumerable<int> needs, Push push)
    {
        Build(input, needs, push);
        _flushes.Add(step.Flush);
    }

    private void EmitOnce(ValuesNode node, StateTable done, Push next)
    {
        if (done.TryGet([], out _))
            return;
        done.Put([], []);
        var row = new Datum[node.Columns.Count];
        foreach (var exprs in node.Rows)
        {
            for (var i = 0; node.IsConstant && i < row.Length; i++)
                row[i] = exprs[i].Value;
            if (node.IsConstant || _context.Evaluate(Array.ConvertAll(exprs, it => it.Compile()), row, row, node, 1))
                next(row, 1);
        }
    }

    private void BuildStateless(PlanNode node, int[] needed, Push next)
    {
        var input = node.Input;
        var context = _context;
        var output = new Datum[node.Columns.Count];
        Expr[] exprs = node switch
        {
            ProjectNode it => [.. needed.Select(column => it.Exprs[column])],
            FilterNode it => [it.Condition],
            UnnestNode it => [it.Array],
            _ => [((WindowNode)node).CheckedTime],
        };
        var evals = Array.ConvertAll(exprs, expr => expr.Compile());
        var values = new Datum[exprs.Length];
        int[] passed = node is ProjectNode ? [] : [.. needed.Where(column => column < input.Columns.Count)];
        Push emit = node switch
        {
            ProjectNode => Project,
            FilterNode => Filter,
            UnnestNode => Unnest,
            _ => Window,
        };
        Build(input, exprs.SelectMany(expr => expr.Columns).Concat(passed), (row, count) =>
        {
            if (context.Evaluate(evals, row, values, input, count))
                emit(row, count);
        });

        void Project(Datum[] row, long count)
        {
            for (var i = 0; i < needed.Length; i++)
                output[needed[i]] = values[i];
            next(output, count);
        }

        void Filter(Datum[] row, long count)
        {
            if (values[0].IsTrue)
                next(row, count);
        }

        void Unnest(Datum[] row, long count)
        {
            foreach (var column in passed)
                output[column] = row[column];
            foreach (var item in values[0].IsNull ? [] : values[0].Items)
            {
                context.Check();
                output[^1] = item;
                next(output, count);
            }
        }

        void Window(Datum[] row, long count)
        {
            var window = (WindowNode)node;
            var time = values[0].Long;
            if (!context.Admit(values[0], long.MinValue, input, row, count))
                return;
            foreach (var column in passed)
                output[column] = row[column];
            for (var start = Times.Floor(time, window.Slide); start > time - window.Size; start -= window.Slide)
            {
                SessionWindows.SetWindow(output, start, start + window.Size);
                next(output, count);
            }
        }
    }
}
