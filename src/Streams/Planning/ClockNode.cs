using Millrace.Streams.Expressions;
using Millrace.Streams.Values;

namespace Millrace.Streams.Planning;

/// <summary>Each input row, followed by a reading of the clock or by the result of a comparison with one.</summary>
public sealed class ClockNode : PlanNode
{
    internal ClockNode(PlanNode input, Expr reading, ClockTest? test) : base(input)
    {
        Reading = reading;
        Test = test;
        Keys = input.Keys;
        IsAppendOnly = false;
        Columns =
        [
            .. Untimed(input.Columns),
            test is null ? new Column($"{reading}", reading.Type)
                : new Column($"({test.Value} {test.Comparison} {reading})", SqlType.Boolean),
        ];
    }

    /// <summary>An expression over a row whose one column is the present time.</summary>
    public Expr Reading { get; }

    public ClockTest? Test { get; }

    /// <summary>Whether rows that the reading has passed are not stored, which bounds a stream's state.</summary>
    internal bool Forgets =>
        Test is not null && Rises(Reading) && Nodes.Any(node => node is ScanNode { IsAppendOnly: true });

    private static bool Rises(Expr time) => (time.Type.IsTimestamp || time.Type.Kind == TypeKind.Date) && time switch
    {
        { Name: "cast" or "+" or "-" or "add_months" or "date_trunc" or "date_bin" or "timezone" } =>
            Array.FindAll(time.Args, arg => arg.Kind != ExprKind.Literal) is [var only] && Rises(only),
        _ => time.Kind == ExprKind.Column,
    };
}

/// <summary>A comparison that has a value of the row on its left, and a reading of the clock on its right.</summary>
public sealed record ClockTest(Expr Value, string Comparison);
