using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

/// <summary>Returns a row of a possible match by its place in it, from 0. It is valid until the next call.</summary>
internal delegate Datum[] ReadRow(long place);

/// <summary>
/// Extends the ways in which some adjacent rows can begin a match. Such a path is an array of slots: the number of rows
/// of each variable, and then the state of the aggregates. Paths are never changed, so that they can branch.
/// </summary>
internal sealed class PatternSearch
{
    private readonly MatchNode _node;
    private readonly OperatorContext _context;
    private readonly ReadRow _read;
    private readonly IReadOnlyList<PatternVariable> _variables;
    private readonly List<AggregateReference> _aggregates;
    private readonly Eval[][] _aggregateInputs;
    private readonly Accumulators _accumulators;
    private readonly Eval[][] _conditions;
    private readonly int[][] _referencesOfConditions;
    private readonly Datum[] _inputs;
    private readonly Datum[] _input = new Datum[2];
    private readonly Datum[] _references;
    private readonly Datum[] _holds = new Datum[1];
    private readonly PlanNode _referenceColumns;

    public PatternSearch(MatchNode node, OperatorContext context, ReadRow read)
    {
        _node = node;
        _context = context;
        _read = read;
        _variables = node.Pattern.Variables;
        _aggregates = [.. node.Pattern.References.OfType<AggregateReference>()];
        _aggregateInputs = [.. _aggregates.Select(it => Compile(Accumulators.Inputs([it.Call])))];
        _accumulators = new Accumulators(
            _aggregates.Select(it => it.Call), isAppendOnly: true, context.NewScratch(), reserved: _variables.Count);
        _conditions = [.. _variables.Select(variable => Compile([variable.Condition]))];
        _referencesOfConditions = [.. _variables.Select(variable => variable.Condition.Columns.Distinct().ToArray())];
        _inputs = new Datum[2 * _aggregates.Count];
        _references = new Datum[node.Pattern.References.Count];
        _referenceColumns = new ValuesNode(node.Pattern.Columns, []);
        Empty = new Datum[_accumulators.Width];

        static Eval[] Compile(IEnumerable<Expr> exprs) => [.. exprs.Select(expr => expr.Compile())];
    }

    /// <summary>The path without rows.</summary>
    public Datum[] Empty { get; }

    public IEnumerable<string> Slots => [.. _variables.Select(it => $"rows of {it.Name}"), .. _accumulators.Slots];

    /// <summary>The place of a variable's first row; for the index after the last variable, the path's length.
    /// </summary>
    public static long StartOf(Datum[] path, int variable)
    {
        var place = 0L;
        for (var i = 0; i < variable; i++)
            place += path[i].Long;
        return place;
    }

    public long LengthOf(Datum[] path) => StartOf(path, _variables.Count);

    public bool IsMatch(Datum[] path)
    {
        for (var i = 0; i < _variables.Count; i++)
        {
            if (path[i].Long < _variables[i].Quantifier.Min)
                return false;
        }
        return true;
    }

    /// <summary>Adds the paths that have the next row, the one that the quantifiers prefer first.</summary>
    public void Extend(Datum[] path, List<Datum[]> into)
    {
        var current = _variables.Count - 1;
        while (current > 0 && path[current].Long == 0)
            current--;
        Extend(path, current, into);
    }

    /// <exception cref="SqlException">An aggregate is out of range.</exception>
    public Datum ValueOf(int reference, Datum[] path)
    {
        var wanted = _node.Pattern.References[reference];
        if (wanted is not RowReference row)
            return _accumulators.Result(path, [], _aggregates.IndexOf((AggregateReference)wanted));
        var start = StartOf(path, row.Variable ?? 0);
        var count = row.Variable is { } variable ? path[variable].Long : LengthOf(path);
        return row.Offset >= count ? default
            : _read(start + (row.IsFirst ? row.Offset : count - 1 - row.Offset))[row.Column];
    }

    private void Extend(Datum[] path, int variable, List<Datum[]> into)
    {
        if (variable == _variables.Count)
            return;
        var quantifier = _variables[variable].Quantifier;
        var isFull = path[variable].Long == quantifier.Max;
        var taken = isFull && !quantifier.IsGreedy ? null : Take(path, variable);

        // As in Flink, a row that fits a greedy variable goes to no later one, even if that variable is full.
        var passesOn = path[variable].Long >= quantifier.Min && !(quantifier.IsGreedy && taken is not null);
        if (passesOn && quantifier.IsReluctant)
            Extend(path, variable + 1, into);
        if (taken is not null && !isFull)
            into.Add(taken);
        if (passesOn && !quantifier.IsReluctant)
            Extend(path, variable + 1, into);
    }

    /// <summary>Gives the next row to a variable; null if its condition is not true then, or fails.</summary>
    private Datum[]? Take(Datum[] path, int variable)
    {
        var row = _read(LengthOf(path));
        Array.Clear(_inputs);
        for (var i = 0; i < _aggregates.Count; i++)
        {
            if ((_aggregates[i].Variable ?? variable) != variable)
                continue;
            if (!_context.Evaluate(_aggregateInputs[i], row, _input, _node.Input, 1))
                return null;
            _input.CopyTo(_inputs, 2 * i);
        }
        Datum[] taken = [.. path];
        taken[variable] = Datum.Of(path[variable].Long + 1);
        try
        {
            _accumulators.Add(taken, [], _inputs, 1);
            Array.Clear(_references);
            foreach (var reference in _referencesOfConditions[variable])
                _references[reference] = ValueOf(reference, taken);
        }
        catch (SqlException e)
        {
            _context.Fail(e, _referenceColumns, _references, 1);
            return null;
        }
        return _context.Evaluate(_conditions[variable], _references, _holds, _referenceColumns, 1) && _holds[0].IsTrue
            ? taken : null;
    }
}
