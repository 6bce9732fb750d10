using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

public sealed partial class Binder
{
    /// <summary>Whether a condition reads a clock that moves. In a SELECT, now() is a constant.</summary>
    private bool FollowsClock(Term? condition) =>
        condition is not null && ClockConditions.ReadsClock(condition) && _context.Function?.Invoke("now", []) is null;

    /// <summary>Binds the conditions on the clock among some, as comparisons of a value with a limit.</summary>
    private List<Expr> BindClockConditions(IEnumerable<Term> terms, Scope scope)
    {
        var clock = Scope.Of(new ValuesNode([new Column(ClockConditions.Now, SqlType.TimestampTz)], []));
        return
        [
            .. terms.Where(FollowsClock).SelectMany(ClockConditions.Of).Select(it => Located(it.Value.At, () =>
                Functions.Call(it.Comparison, BindTerm(it.Value, scope), BindScalar(it.Limit, clock, "a limit")))),
        ];
    }
}
