using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

/// <summary>
/// The part of an expression that a <see cref="ClockNode"/> computes. Like a subquery it becomes a column, and is
/// allowed in the same places.
/// </summary>
/// <param name="reading">Over a row whose one column is the present time.</param>
/// <param name="comparison">Set if the expression compares its one argument with the reading.</param>
internal sealed class PendingClock(Expr reading, string? comparison = null) : ExprDetail
{
    public Expr Reading => reading;

    public string? Comparison => comparison;

    /// <summary>Makes the pending parts as large as possible, since a larger one changes less often.</summary>
    public static Expr Gather(Expr expr) => expr.Rewrite(part => part switch
    {
        { Kind: not ExprKind.Call } => null,
        _ when IsReading(part) => new PendingClock(ReadingOf(part)).ToExpr(PlaceOf(part)),
        { Name: "=" or "<>" or "<" or "<=" or ">" or ">=", Args: [var a, var b] } =>
            Compared(a, part.Name, b) ?? Compared(b, ClockConditions.Mirrored(part.Name), a),
        _ => null,
    });

    /// <summary>Whether an expression depends on the clock and on nothing else.</summary>
    public static bool IsReading(Expr expr) => IsIn(expr)
        && expr.Descendants.All(it => it.Kind is ExprKind.Call or ExprKind.Literal || it.Detail is PendingClock);

    public Expr ToExpr(Position at, params Expr[] compared) =>
        new(ExprKind.Subquery, comparison is null ? reading.Type : SqlType.Boolean, ClockConditions.Now, compared)
        {
            Detail = this,
            At = at,
        };

    public override bool IsSame(ExprDetail other) =>
        other is PendingClock it && it.Comparison == comparison && it.Reading.IsSame(reading);

    private static bool IsIn(Expr expr) => expr.Descendants.Any(it => it.Detail is PendingClock);

    private static Position PlaceOf(Expr expr) => expr.Descendants.First(it => it.Detail is PendingClock).At;

    private static Expr ReadingOf(Expr expr) => expr.Rewrite(it => it.Detail switch
    {
        PendingClock { Comparison: { } sign } test => Functions.Call(sign, ReadingOf(it.Args[0]), test.Reading),
        var detail => (detail as PendingClock)?.Reading,
    });

    private static Expr? Compared(Expr value, string comparison, Expr limit)
    {
        var isOrdered = value.Type.IsNumber || value.Type.Kind is >= TypeKind.Time and <= TypeKind.TimestampTz;
        if (!isOrdered)
            return null;
        if (IsReading(limit))
            return new PendingClock(ReadingOf(limit), comparison).ToExpr(PlaceOf(limit), Gather(value));
        // A limit on an age, as in '1 hour' < now() - at, is one on the time.
        if (limit is not { Name: "-", Args: [var a, var b] } || !IsMoment(a) || !IsMoment(b))
            return null;
        if (IsReading(a))
            return Compared(Moved(b, value, 1), comparison, a);
        return IsReading(b) ? Compared(Moved(a, value, -1), ClockConditions.Mirrored(comparison), b) : null;

        static bool IsMoment(Expr time) => time.Type.IsTimestamp || time.Type.Kind == TypeKind.Date;
    }

    /// <summary>Moves a time by the length that an interval has in comparisons, or a date by days.</summary>
    private static Expr Moved(Expr time, Expr by, int sign) => Expr.Call(
        sign > 0 ? "plus_length" : "minus_length", time.Type, [time, by],
        args => row => args[0](row) is { IsNull: false } start && args[1](row) is { IsNull: false } length
            ? Datum.Of(long.CreateSaturating(start.Long + ((Int128)sign * length.Long))) : default);
}
