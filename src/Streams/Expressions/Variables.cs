using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>
/// Values that change between the runs of compiled expressions: a statement's parameters, or a join's outer row.
/// </summary>
internal sealed class Variables(Datum[] values) : ExprDetail
{
    private readonly bool[] _wasRead = new bool[values.Length];

    public Datum[] Values => values;

    /// <summary>Whether they change within a statement.</summary>
    public bool IsOfRow { get; init; }

    /// <summary>Those that have been evaluated. After binding, the plan has their values in it, as for a LIMIT.
    /// </summary>
    public IEnumerable<int> Evaluated => Enumerable.Range(0, values.Length).Where(index => _wasRead[index]);

    public Expr Read(int index, SqlType type, string name) => Expr.Variable(this, index, type, name, _ =>
    {
        _wasRead[index] = true;
        return values[index];
    });
}
