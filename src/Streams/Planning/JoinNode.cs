using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Planning;

/// <summary>The limits of an interval join: Lower &lt;= left time - right time &lt;= Upper, in microseconds.</summary>
public sealed record JoinInterval(int LeftColumn, int RightColumn, long Lower, long Upper, TimeBound Bound)
{
    /// <summary>How long after its time a left row can still find a match.</summary>
    public long LeftLife => Math.Max(0, -Lower);

    public long RightLife => Math.Max(0, Upper);
}

/// <summary>FOR SYSTEM_TIME AS OF.</summary>
/// <param name="Time">The time over the left row; null to use the right side as it is when the left row arrives.
/// </param>
/// <param name="Versions">The relation whose rows are the versions.</param>
public sealed record AsOf(Expr? Time, Relation Versions);

/// <summary>The left columns and then, unless it is a semi or anti join, the right ones.</summary>
public sealed class JoinNode : PlanNode
{
    internal JoinNode(JoinKind kind, PlanNode left, PlanNode right, Expr condition, AsOf? asOf = null)
        : base(left, right)
    {
        Kind = kind;
        Condition = condition;
        AsOf = asOf;
        var width = left.Columns.Count;
        var rest = new List<Expr>();
        var identical = new List<(Expr Left, Expr Right)>();
        foreach (var conjunct in condition.Conjuncts)
        {
            if (conjunct.Is("=") && Sides(conjunct) is var (a, b, _))
            {
                LeftKeys = [.. LeftKeys, AsKey(a, b)];
                RightKeys = [.. RightKeys, AsKey(b, a).Shift(-width)];
            }
            else if (conjunct.Is(Functions.IdenticalName) && Sides(conjunct) is var (own, other, _))
            {
                identical.Add((own, other.Shift(-width)));
            }
            else
            {
                rest.Add(conjunct);
            }
        }
        EqualityKeys = LeftKeys.Count;
        LeftKeys = [.. LeftKeys, .. identical.Select(pair => pair.Left)];
        RightKeys = [.. RightKeys, .. identical.Select(pair => pair.Right)];
        Residual = Functions.And(rest);
        Interval = asOf is null ? FindInterval() : null;
        IsAppendOnly = asOf is not null
            || (IsAppendOnly && (kind is JoinKind.Inner or JoinKind.Semi || Interval is not null));
        Columns = [.. Timed(left, isLeft: true), .. HasRight ? Timed(right, isLeft: false) : []];
        Keys = [.. FindKeys()];
    }

    public JoinKind Kind { get; }

    public PlanNode Left => Inputs[0];

    public PlanNode Right => Inputs[1];

    /// <summary>The whole condition, over the columns of both sides.</summary>
    public Expr Condition { get; }

    /// <summary>The expressions over a left row that must equal <see cref="RightKeys"/> over a right row.</summary>
    public IReadOnlyList<Expr> LeftKeys { get; } = [];

    public IReadOnlyList<Expr> RightKeys { get; } = [];

    /// <summary>How many of the first keys match nothing if they are NULL. In the others, NULL matches NULL.</summary>
    public int EqualityKeys { get; }

    /// <summary>The rest of the condition, over the columns of both sides.</summary>
    public Expr Residual { get; }

    public JoinInterval? Interval { get; }

    public AsOf? AsOf { get; }

    internal bool HasRight => Kind is not (JoinKind.Semi or JoinKind.Anti);

    /// <summary>The watermark for which the left rows of an as-of join wait.</summary>
    internal TimeBound? AsOfBound =>
        AsOf?.Time is { } time ? Left.BoundOf(time)?.With(new TimeBound([AsOf.Versions.Name], 0)) : null;

    private static Expr AsKey(Expr key, Expr other) =>
        key.Type.Kind == TypeKind.Numeric && key.Type != other.Type ? Functions.Call("trim_scale", key) : key.AsKey();

    /// <summary>Returns the left and the right operand of a comparison between the sides, and whether they are swapped.
    /// </summary>
    private (Expr Left, Expr Right, bool IsSwapped)? Sides(Expr comparison)
    {
        if (comparison.Args is not [var first, var second])
            return null;
        if (ReadsOnlyLeft(first) && ReadsOnlyRight(second))
            return (first, second, false);
        return ReadsOnlyRight(first) && ReadsOnlyLeft(second) ? (second, first, true) : null;

        bool ReadsOnlyLeft(Expr expr) => expr.Columns.Any() && Left.Provides(expr);

        bool ReadsOnlyRight(Expr expr) => expr.Columns.Any() && expr.Columns.All(it => it >= Left.Columns.Count);
    }

    private JoinInterval? FindInterval()
    {
        var limits = new Dictionary<(int Left, int Right), (long Lower, long Upper)>();
        foreach (var comparison in Condition.Conjuncts.Where(it => it.Name is "=" or "<" or "<=" or ">" or ">="))
        {
            if (Sides(comparison) is not var (a, b, isSwapped) || Shifted(a) is not var (left, leftOffset)
                || Shifted(b.Shift(-Left.Columns.Count)) is not var (right, rightOffset)
                || Left.Columns[left].Time is null || Right.Columns[right].Time is null)
                continue;
            var (lower, upper) = limits.GetValueOrDefault((left, right), (long.MinValue, long.MaxValue));
            var difference = rightOffset - leftOffset;
            var isLess = comparison.Name.Contains('<') != isSwapped;
            limits[(left, right)] = (comparison.Name == "=" || !isLess ? Math.Max(lower, difference) : lower,
                comparison.Name == "=" || isLess ? Math.Min(upper, difference) : upper);
        }
        return limits.Where(it => it.Value is { Lower: > long.MinValue, Upper: < long.MaxValue })
            .Select(it => new JoinInterval(it.Key.Left, it.Key.Right, it.Value.Lower, it.Value.Upper,
                Left.Columns[it.Key.Left].Time!.With(Right.Columns[it.Key.Right].Time!)))
            .FirstOrDefault();
    }

    private IEnumerable<Column> Timed(PlanNode side, bool isLeft) =>
        side.Columns.Select((column, i) => column with { Time = isLeft ? TimeOfLeft(i) : TimeOfRight(i) });

    private TimeBound? TimeOfLeft(int column) => AsOf switch
    {
        { Time: null } => Left.Columns[column].Time,
        { Time: var time } => Shifted(time) == (column, 0) ? AsOfBound : null,
        _ => column == Interval?.LeftColumn ? Interval.Bound.Delayed(Interval.LeftLife) : null,
    };

    private TimeBound? TimeOfRight(int column) =>
        column == Interval?.RightColumn ? Interval.Bound.Delayed(Interval.RightLife) : null;

    private IEnumerable<int[]> FindKeys()
    {
        if (!HasRight || AsOf is not null)
            return HasRight && AsOf!.Versions.Key is null ? [] : Left.Keys;
        var width = Left.Columns.Count;
        var pairs = LeftKeys.Zip(RightKeys).ToList();
        var right = Right.Keys.Select(key => Array.ConvertAll(key, column => column + width)).ToList();
        IEnumerable<int[]> keys =
        [
            .. Kind is JoinKind.Inner or JoinKind.Left && Covers(RightKeys, Right) ? Left.Keys : [],
            .. Kind is JoinKind.Inner or JoinKind.Right && Covers(LeftKeys, Left) ? right : [],
            .. Kind == JoinKind.Full ? [] : Left.Keys.SelectMany(_ => right, (a, b) => (int[])[.. a, .. b]),
        ];
        var equal = pairs.Where(pair => Kind == JoinKind.Inner && ColumnsOf([pair.First, pair.Second]) is not null)
            .Select(pair => new[] { Unfolded(pair.First).Index, Unfolded(pair.Second).Index + width }).ToList();
        return keys.SelectMany(key => new[]
        {
            key,
            Array.ConvertAll(key, column => equal.Find(pair => pair[0] == column)?[1] ?? column),
            Array.ConvertAll(key, column => equal.Find(pair => pair[1] == column)?[0] ?? column),
        }).DistinctBy(key => string.Join(',', key));

        static bool Covers(IReadOnlyList<Expr> exprs, PlanNode side) => side.Keys.Any(
            key => key.All(column => exprs.Select(Unfolded)
                .Any(expr => expr.Kind == ExprKind.Column && expr.Index == column)));
    }
}
