using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

/// <summary>How a column of a plan node is named in expressions.</summary>
internal sealed record ScopeColumn(string? Table, string Name, SqlType Type)
{
    /// <summary>Whether * omits it.</summary>
    public bool IsHidden { get; init; }

    /// <summary>Whether it needs its table's name, because JOIN USING has merged it.</summary>
    public bool IsMerged { get; init; }

    /// <summary>Whether it belongs to the query around a subquery, whose own columns take precedence.</summary>
    public bool IsOuter { get; init; }

    /// <summary>Where the column is relative to those of its table's primary key; null if it is of no table.</summary>
    public int[]? KeyOffsets { get; init; }

    /// <summary>Whether an outer join can have NULLs in place of its table's row.</summary>
    public bool IsOptional { get; init; }

    /// <summary>Whether it is NULL only where an outer join has found no row of its table.</summary>
    public bool IsWitness { get; init; }

    /// <summary>Its name now, if the query is older than a change of its table's columns.</summary>
    public string? PresentName { get; init; }

    /// <inheritdoc cref="Column.Origin"/>
    public ColumnOrigin? Origin { get; init; }

    /// <summary>What the name of a function's parameter stands for.</summary>
    public Expr? Value { get; init; }

    public static ScopeColumn Unnamed(string table, SqlType type) => new(table, "", type) { IsHidden = true };

    /// <summary>The dropped columns of its table, whose names must not come to mean those of an outer query.</summary>
    public IReadOnlyList<string> LostNames { get; init; } = [];
}

/// <summary>A plan node with the names of its first columns.</summary>
internal sealed record Scope(PlanNode Node, IReadOnlyList<ScopeColumn> Columns)
{
    /// <summary>The order that a subquery or a view gives its rows.</summary>
    public IReadOnlyList<SortKey> OrderBy { get; init; } = [];

    /// <summary>Whether dropped columns have moved the others, so that a list of aliases no longer fits.</summary>
    public bool HasLostColumns => Columns.Any(column => column.LostNames.Count > 0);

    public static Scope Of(PlanNode node, string? table = null) =>
        new(node, [.. node.Columns.Select(column => new ScopeColumn(table, column.Name, column.Type))]);

    /// <summary>The same scope, whose first columns have these origins.</summary>
    public Scope From(IReadOnlyList<ColumnOrigin?> origins) => origins.All(origin => origin is null) ? this
        : this with { Columns = [.. Columns.Select((it, i) => it with { Origin = origins.ElementAtOrDefault(i) })] };

    public ColumnOrigin? OriginOf(Expr value) =>
        value.Kind == ExprKind.Column ? Columns.ElementAtOrDefault(value.Index)?.Origin : null;

    /// <summary>Whether some group keys include the primary key of a column's table.</summary>
    public bool IsDetermined(Expr column, List<Expr> groups) =>
        Columns.ElementAtOrDefault(column.Index)?.KeyOffsets is { } offsets
        && offsets.All(offset => groups.Exists(Node.Reference(column.Index + offset).IsSame));

    public bool HasTable(string table) => Columns.Any(column => column.Table == table);

    /// <summary>Finds a column by its exact name, or else without regard to case, as fields in topics are.</summary>
    public Expr? Find(string? table, string name, Position at)
    {
        var found = Columns.Index().Where(it => (table is null ? !it.Item.IsMerged : it.Item.Table == table)
                && it.Item.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
            .GroupBy(it => (it.Item.IsOuter, it.Item.Name != name, it.Item.IsHidden)).MinBy(
                group => group.Key)?.ToList();
        var isOwn = found is [{ Item.IsOuter: false }, ..];
        if (!isOwn && Columns.Any(it => it.LostNames.Contains(name) && (table ?? it.Table) == it.Table))
            throw new SqlException(SqlState.UndefinedColumn, $"column \"{name}\" does not exist", at);
        return found switch
        {
            null => null,
            [var (index, column)] => column.Value ?? Expr.Column(index, column.Type, column.Name, at),
            _ => throw new SqlException(SqlState.AmbiguousColumn, $"column reference \"{name}\" is ambiguous", at),
        };
    }

    public IEnumerable<Expr> Star(string table, Position at) => Columns.Index()
        .Where(it => !it.Item.IsHidden && (table == "" ? !it.Item.IsMerged : it.Item.Table == table))
        .Select(it => Expr.Column(it.Index, it.Item.Type, it.Item.Name, at));
}
