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

    /// <summary>All clocks show the start of the statement. In a continuous query, none is a value.</summary>
    private Expr BindClock(Term call, Expr[] args)
    {
        const int MaxDigits = 6;
        var now = _context.Function?.Invoke("now", []) ?? throw NotInThisQuery(call, ClockConditions.Hint);
        var type = call.Text is "localtimestamp" or "localtime" ? SqlType.Timestamp : SqlType.TimestampTz;
        if (args.Length == 1 && call.Text is "current_timestamp" or "localtimestamp" or "localtime")
            type = type with { Precision = (int)Math.Min(MaxDigits, Constant(call.Args[0], SqlType.BigInt, 0)!.Value) };
        else if (args.Length > 0)
            throw Functions.Undefined(call.Text, args);
        return call.Text switch
        {
            "current_date" => now.Cast(SqlType.Date),
            "localtime" => now.Cast(type).Cast(SqlType.Time),
            _ => now.Cast(type),
        };
    }

    private SqlException NotInThisQuery(Term call, string hint) => SqlException.Unsupported(
        $"{call.Text}() in {(_context.IsBatch ? "a query" : "a continuous query")}", hint: hint);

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
