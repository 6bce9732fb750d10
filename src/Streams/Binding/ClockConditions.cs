using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

/// <summary>A comparison of a value of the row, on the left, with a limit that rises with the clock.</summary>
/// <param name="Limit">It reads the time as the column <see cref="ClockConditions.Now"/>.</param>
internal sealed record ClockCondition(Term Value, string Comparison, Term Limit);

/// <summary>Recognises the conditions on now() that a filter can maintain by itself.</summary>
internal static class ClockConditions
{
    public const string Now = "now()";

    public static bool ReadsClock(Term term) => IsClock(term) || term.Args.Any(ReadsClock);

    /// <summary>An equality is two conditions, and a term of another form is none.</summary>
    public static IEnumerable<ClockCondition> Of(Term term)
    {
        if (term is not { Kind: TermKind.Call, Text: "<" or "<=" or ">" or ">=" or "=", Args: [var left, var right] })
            return [];
        var condition = Solved(ReadsClock(right) ? new(left, term.Text, right) : new(right, Mirrored(term.Text), left));
        if (ReadsClock(condition.Value) || !Rises(condition.Limit))
            return [];
        condition = condition with { Limit = WithColumn(condition.Limit) };
        return term.Text == "=" ? [condition with { Comparison = ">=" }, condition with { Comparison = "<=" }]
            : [condition];
    }

    private static bool IsClock(Term term) => term is
    {
        Kind: TermKind.Call, Args: [],
        Text: "now" or "current_timestamp" or "transaction_timestamp" or "statement_timestamp" or "clock_timestamp"
            or "localtimestamp" or "current_date",
    };

    private static bool IsConstant(Term term) =>
        term.Kind is not (TermKind.Name or TermKind.Subquery or TermKind.Star)
        && term is not ({ Kind: TermKind.Call, Text: "count" } or { Text: "age", Args: [_] })
        && !IsClock(term) && term.Args.All(IsConstant);

    public static string Mirrored(string comparison) =>
        comparison switch { "<" => ">", "<=" => ">=", ">" => "<", ">=" => "<=", _ => comparison };

    /// <summary>Turns a limit on an age, as in now() - at &lt; '1 hour', into one on the time.</summary>
    private static ClockCondition Solved(ClockCondition condition)
    {
        var (age, comparison, difference) = condition;
        if (age.Kind == TermKind.String)
            age = new Term(TermKind.Cast, "cast", age.At, age) { Type = SqlType.Interval };
        if (!IsFixedLength(age) || difference is not { Kind: TermKind.Call, Text: "-", Args: [var a, var b] })
            return condition;

        // The days of a difference have 24 hours, and those that move a time in a zone need not.
        if (age is { Kind: TermKind.Cast, Args: [var length] } && Meaning.Current.HasZone()
            && SqlText.Parse(length.Text, SqlType.Interval).Long is var micros)
            age = age with { Args = [length with { Text = $"{new SqlInterval(0, 0, micros)}" }] };
        if (Rises(a) && !IsConstant(b))
            return new(b, comparison, Term.Call("-", difference.At, a, age));
        return Rises(b) ? new(a, Mirrored(comparison), Term.Call("+", difference.At, b, age)) : condition;
    }

    /// <summary>A month has 30 days in a comparison, and those of the calendar when it moves a time.</summary>
    private static bool IsFixedLength(Term term) => term switch
    {
        { Kind: TermKind.Cast, Type.Kind: TypeKind.Interval, Args: [{ Kind: TermKind.String } text] } =>
            SqlText.Parse(text.Text, SqlType.Interval).Interval.FixedLength is not null,
        _ => term.Kind == TermKind.Number,
    };

    /// <summary>Whether a term depends only on the clock, and rises with it.</summary>
    private static bool Rises(Term term) => term switch
    {
        { Kind: TermKind.Cast, Type: { } type } =>
            (type.IsTimestamp || type.IsNumber || type.Kind == TypeKind.Date) && Rises(term.Args[0]),
        { Kind: not TermKind.Call } => false,
        { Text: "+", Args: [var a, var b] } when IsConstant(a) => Rises(b),
        { Text: "+" or "-" or "add_months", Args: [var a, var b] } => Rises(a) && IsConstant(b),
        { Text: "*" or "/", Args: [var a, { Kind: TermKind.Number } by] } => Rises(a) && by.Text[0] != '-',
        { Text: "floor" or "ceil" or "round", Args: [var a] } => Rises(a),
        { Text: "extract" or "date_part", Args: [{ Text: "epoch" or "year" }, var time] } => Rises(time),
        { Text: "date_trunc" or "date_bin" or "timezone", Args: [var how, var time, .. var rest] } =>
            IsConstant(how) && Rises(time) && rest.All(IsConstant),
        _ => IsClock(term),
    };

    private static Term WithColumn(Term term)
    {
        if (!IsClock(term))
            return term with { Args = Array.ConvertAll(term.Args, WithColumn) };
        var type = term.Text switch
        {
            "current_date" => SqlType.Date,
            "localtimestamp" => SqlType.Timestamp,
            _ => SqlType.TimestampTz,
        };
        return new Term(TermKind.Cast, "cast", term.At, new Term(TermKind.Name, Now, term.At)) { Type = type };
    }
}
