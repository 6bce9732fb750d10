using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

public sealed partial class Binder
{
    /// <summary>The step of a clock that would otherwise make every epoch compute all rows again.</summary>
    private const long DefaultClockStep = 60 * Times.Second;

    private bool _hasPendingClock;

    /// <summary>The present time, over a row whose one column is the host's.</summary>
    private Expr Clock
    {
        get
        {
            var time = Expr.Column(0, SqlType.TimestampTz, ClockConditions.Now);
            return _approach.ClockStep is not { } step ? time : Functions.Call("date_bin",
                Expr.Literal(Datum.Of(step), SqlType.Interval), time, Expr.Literal(Datum.Of(0), SqlType.TimestampTz));
        }
    }

    /// <summary>Whether a reading differs within a sample minute. A wrong guess costs only time.</summary>
    private static bool ChangesOften(Expr reading)
    {
        const long Start = 22_000 * Times.Day;
        var read = reading.Compile();
        try
        {
            return Datum.Compare(read([Datum.Of(Start + 1)]), read([Datum.Of(Start + DefaultClockStep - 1)])) != 0;
        }
        catch (SqlException)
        {
            return true;
        }
    }

    private void ChooseClockStep(PlanNode root)
    {
        if (_hasPendingClock && !_context.IsBatch && _approach.ClockStep is null
            && root.Nodes.Any(node => node is ClockNode { Test: null } clock && ChangesOften(clock.Reading)))
            _needed = _needed with { ClockStep = DefaultClockStep };
    }

    /// <summary>Whether a <see cref="ClockFilterNode"/> can stand for a whole condition.</summary>
    private bool IsClockFilter(Term condition) =>
        FollowsClock(condition) && !InvolvesFunction(condition) && ClockConditions.Of(condition).Any();

    /// <summary>Whether a condition reads a clock that moves. In a SELECT, now() is a constant.</summary>
    private bool FollowsClock(Term? condition) =>
        condition is not null && ClockConditions.ReadsClock(condition) && _context.Function?.Invoke("now", []) is null;

    /// <summary>All clocks show the start of the statement or, in a continuous query, one moving time.</summary>
    private Expr BindClock(Term call, Expr[] args)
    {
        const int MaxDigits = 6;
        var now = _context.Function?.Invoke("now", []) ?? new PendingClock(Clock).ToExpr(call.At);
        _hasPendingClock |= now.Detail is PendingClock;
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

    /// <summary>With one argument, age counts from the start of the day.</summary>
    private Expr BindAge(Term call, Expr time)
    {
        var type = time.Type.Kind == TypeKind.Timestamp ? SqlType.Timestamp : SqlType.TimestampTz;
        return Functions.Call("age", BindClock(Term.Call("current_date", call.At), []).Cast(type), time);
    }

    private SqlException NotInThisQuery(Term call, string hint) => SqlException.Unsupported(
        $"{call.Text}() in {(_context.IsBatch ? "a query" : "a continuous query")}", hint: hint);

    /// <summary>Binds the conditions on the clock among some, as comparisons of a value with a limit.</summary>
    private List<Expr> BindClockConditions(IEnumerable<Term> terms, Scope scope)
    {
        var clock = Scope.Of(new ValuesNode([new Column(ClockConditions.Now, SqlType.TimestampTz)], []));
        return
        [
            .. terms.Where(IsClockFilter).SelectMany(ClockConditions.Of).Select(it => Located(it.Value.At, () =>
                Functions.Call(it.Comparison, BindTerm(it.Value, scope), BindLimit(it.Limit)))),
        ];

        Expr BindLimit(Term limit) =>
            BindScalar(limit, clock, "a limit").Rewrite(it => it.Kind == ExprKind.Column ? Clock : null);
    }
}
