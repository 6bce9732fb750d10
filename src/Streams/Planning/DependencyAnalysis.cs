using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Planning;

/// <summary>
/// Derives the functional dependencies of a finished plan. <see cref="PlanNode.Keys"/> steers the planner, and so is
/// part of every view's stored state. This analysis finds more keys, and changes no plan.
/// </summary>
/// <param name="uniqueKeysOf">The unique constraints to assume for a table; null for none.</param>
internal sealed class DependencyAnalysis(Func<Relation, IEnumerable<UniqueKey>?>? uniqueKeysOf = null)
{
    private int _attributes;

    public Dependencies Of(PlanNode node)
    {
        var found = node switch
        {
            { IsAppendOnly: true } => Unrelated(node),
            ScanNode it => OfTable(it),
            ProjectNode it => Projected(Of(it.Input), it.Exprs),
            FilterNode it => Filtered(Of(it.Input), it.Condition),

            // Such groups outlive their rows, so they also hold values that the input no longer has.
            AggregateNode it when it.Calls.Any(call => call.Name == AggregateCall.LastingCount) => Unrelated(it),

            // A group is like any one of its rows, so what holds among the input's rows holds among the groups.
            AggregateNode { Groups.Count: > 0 } it => Extended(Projected(Of(it.Input), it.Groups), it),
            TopNode or OverNode or ClockFilterNode or ClockNode or JoinNode { HasRight: false } =>
                Extended(Of(node.Input), node),
            UnnestNode => Extended(Repeated(Of(node.Input)), node),
            JoinNode { Interval: null } it => OfJoin(it),
            _ => Unrelated(node),
        };
        return found.With(node.Keys.Select(key => new Dependency(found.AttributesOf(key), [found.Row])));
    }

    /// <summary>The column of which an expression is a copy, or a cast that keeps different values apart.</summary>
    private static int? CopiedColumn(Expr expr) => expr switch
    {
        { Kind: ExprKind.Column } => expr.Index,
        { Name: "cast", Args: [var inner] } when KeepsValuesApart(inner.Type, expr.Type) => CopiedColumn(inner),
        _ => null,
    };

    private static bool KeepsValuesApart(SqlType from, SqlType to) => (from.IsInteger && to.IsInteger)
        || (to == SqlType.Text && HasOneForm(from) && (from.IsInteger || from.Kind is TypeKind.Text or TypeKind.Uuid));

    /// <summary>Whether equal values are written alike, unlike 1.0 and 1.00.</summary>
    private static bool HasOneForm(SqlType type) => type switch
    {
        { Kind: TypeKind.Numeric } or { IsPadded: true } => type.Precision is not null,
        { Kind: TypeKind.Boolean or TypeKind.Text or TypeKind.Bytea or TypeKind.Uuid or TypeKind.Date } => true,
        _ => type.IsInteger || type.IsTimestamp,
    };

    /// <summary>The columns that are not NULL where a condition is true.</summary>
    private static IEnumerable<int> NotNullColumns(Expr condition) => condition.Conjuncts.SelectMany(it => it switch
    {
        { Name: "=" or "<>" or "<" or "<=" or ">" or ">=" } => it.Args,
        { Name: "not", Args: [{ Name: "is null" } test] } => test.Args,
        _ => [],
    }).Select(CopiedColumn).OfType<int>();

    /// <summary>What the equalities of a condition say about the rows for which it is true.</summary>
    private static IEnumerable<Dependency> Equalities(Dependencies rows, Expr condition) =>
        from equality in condition.Conjuncts
        where equality.Is("=") || equality.Is(Functions.IdenticalName)
        from side in equality.Args.Index()
        let column = CopiedColumn(side.Item)
        where column is not null && HasOneForm(side.Item.Type)
        select new Dependency(rows.AttributesOf(equality.Args[1 - side.Index].Columns), [rows.Columns[column.Value]]);

    private static Dependencies Filtered(Dependencies rows, Expr condition) =>
        rows.With(Equalities(rows, condition)) with
        {
            NotNull = rows.NotNull.Union(rows.AttributesOf(NotNullColumns(condition))),
        };

    private int NewAttribute() => _attributes++;

    private Dependencies Unrelated(PlanNode node) => Extended(new Dependencies(NewAttribute(), []), node);

    /// <summary>Adds the columns that a step appends to each row.</summary>
    private Dependencies Extended(Dependencies rows, PlanNode node)
    {
        int[] added = [.. node.Columns.Skip(rows.Columns.Length).Select(_ => NewAttribute())];
        return rows.With(new Dependency([rows.Row], added)) with { Columns = [.. rows.Columns, .. added] };
    }

    private Dependencies Repeated(Dependencies rows)
    {
        var copy = NewAttribute();
        return rows.With(new Dependency([copy], [rows.Row])) with { Row = copy, NotNull = rows.NotNull.Add(copy) };
    }

    private Dependencies OfTable(ScanNode scan)
    {
        var rows = Unrelated(scan);
        var notNull = scan.Relation.Columns.Index().Where(it => it.Item.IsNotNull).Select(it => it.Index);
        var names = scan.Relation.Columns.Select(column => column.Name).ToList();
        var unique = (uniqueKeysOf?.Invoke(scan.Relation) ?? []).Where(key => key.Columns.All(names.Contains))
            .Select(key => new Dependency(Named(key.Columns), [rows.Row]) { UnlessNull = Named(key.Nullable) });
        return rows.With(unique) with { NotNull = rows.NotNull.Union(rows.AttributesOf(notNull)) };

        int[] Named(IEnumerable<string> columns) => rows.AttributesOf(columns.Select(name => names.IndexOf(name)));
    }

    private Dependencies Projected(Dependencies rows, IReadOnlyList<Expr> exprs)
    {
        int[] columns = [.. exprs.Select(it => CopiedColumn(it) is { } column ? rows.Columns[column] : NewAttribute())];
        var computed = exprs.Index().Where(it => CopiedColumn(it.Item) is null)
            .Select(it => new Dependency(rows.AttributesOf(it.Item.Columns), [columns[it.Index]]));
        return rows.With(computed) with { Columns = columns };
    }

    private Dependencies OfJoin(JoinNode join)
    {
        var left = Of(join.Left);
        var right = Of(join.Right);
        var row = NewAttribute();
        var pairs = new Dependencies(row, [.. left.Columns, .. right.Columns])
            .With(new Dependency([left.Row, right.Row], [row]), new Dependency([row], [left.Row, right.Row]));
        return join.Kind switch
        {
            JoinKind.Inner => Filtered(Keeping(Keeping(pairs, left), right), join.Condition),
            JoinKind.Left => WithOptional(Keeping(pairs, left), right, join.Condition),
            JoinKind.Right => WithOptional(Keeping(pairs, right), left, join.Condition),
            _ => pairs.With(left.BesideNullRows(NewAttribute())).With(right.BesideNullRows(NewAttribute())),
        };

        static Dependencies Keeping(Dependencies joined, Dependencies side) =>
            joined.With(side.All) with { NotNull = joined.NotNull.Union(side.NotNull) };
    }

    /// <summary>Adds the side of an outer join that is NULL for the rows without a match.</summary>
    private Dependencies WithOptional(Dependencies pairs, Dependencies side, Expr condition)
    {
        var isMatched = NewAttribute();
        var matches = side.With(Equalities(pairs, condition).Where(it => side.Columns.Contains(it.To[0]))) with
        {
            NotNull = side.NotNull.Union(pairs.AttributesOf(NotNullColumns(condition)).Intersect(side.Columns)),
        };
        int[] compared = [.. pairs.AttributesOf(condition.Columns).Except(side.Columns)];
        return pairs.With(matches.BesideNullRows(isMatched)).With(new Dependency(compared, [isMatched]));
    }
}
