using System.Globalization;
using Microsoft.SqlServer.TransactSql.ScriptDom;
using Millrace.Integration.Sinks.Jdbc;
using Values = System.Collections.Generic.Dictionary<string, object?>;

namespace Millrace.Integration.Capture.SqlServer;

/// <summary>
/// Runs a parsed SELECT on a <see cref="FakeDatabase"/>. Queries of tables and change tables are evaluated from their
/// syntax tree. Those of the catalog are recognised by their first table, and answered from the model.
/// </summary>
internal sealed class FakeQueries(FakeDatabase database)
{
    public const string CommitTime = "2026-01-02T04:04:05.0060000+01:00";

    public static List<string> NamesOf(QuerySpecification query) => [.. query.SelectElements.Select(
        element => ((element as SelectScalarExpression)?.Expression as ColumnReferenceExpression)
            ?.MultiPartIdentifier.Identifiers[^1].Value ?? "")];

    /// <exception cref="KeyNotFoundException">There is no such table.</exception>
    /// <exception cref="UnauthorizedAccessException">The user may not read it.</exception>
    public IEnumerable<object?[]> Run(QuerySpecification query)
    {
        var source = query.FromClause?.TableReferences[0];
        if (source is QueryDerivedTable numbered)
            return Bounds(query, (QuerySpecification)numbered.QueryExpression);
        var isOuterJoin = false;
        for (; source is QualifiedJoin join; source = join.FirstTableReference)
            isOuterJoin = join.QualifiedJoinType == QualifiedJoinType.LeftOuter;
        var name = (source as NamedTableReference)?.SchemaObject;
        var (schema, table) = (name?.SchemaIdentifier.Value, name?.BaseIdentifier.Value);
        if (table == "lsn_time_mapping" && query.WhereClause is { SearchCondition: var wanted })
            return database.Log.Where(lsn => Test(wanted, new() { ["start_lsn"] = lsn }))
                .Select(lsn => new object?[] { TimeOf(lsn) });
        if (schema == "sys" || (schema == "cdc" && !table!.EndsWith("_CT", StringComparison.Ordinal)))
            return Catalog(table!, query.SelectElements.Count, isOuterJoin);
        if (schema == "dbo" && !database.Tables[table!].IsGranted)
            throw new UnauthorizedAccessException();
        IEnumerable<Values> rows = table is null ? [[]] : schema == "dbo" ? database.Tables[table].Rows.Values
            : (database.Instances.Find(it => it.Name + "_CT" == table) ?? throw new KeyNotFoundException()).Changes;
        rows = rows.Where(row => query.WhereClause is null || Test(query.WhereClause.SearchCondition, row));
        foreach (var order in (query.OrderByClause?.OrderByElements ?? []).Reverse())
            rows = order.SortOrder == SortOrder.Descending
                ? rows.OrderByDescending(row => Value(order.Expression, row), Comparer<object?>.Create(Compare))
                : rows.OrderBy(row => Value(order.Expression, row), Comparer<object?>.Create(Compare));
        return rows.Take(query.TopRowFilter is { } top ? (int)(long)Value(top.Expression, [])! : int.MaxValue)
            .Select(row => query.SelectElements.Cast<SelectScalarExpression>()
                .Select(element => Value(element.Expression, row)).ToArray());
    }

    private static int Compare(object? a, object? b) =>
        a is string text ? string.CompareOrdinal(text, (string?)b) : Comparer<object?>.Default.Compare(a, b);

    private string TimeOf(string lsn) => database.Times.GetValueOrDefault(lsn, "2026-01-02T04:04:05.007");

    private IEnumerable<object?[]> Bounds(QuerySpecification outer, QuerySpecification inner)
    {
        var step = (long)Value(SqlServerStandIn.Find<BinaryExpression>(outer.WhereClause)[0].SecondExpression, [])!;
        var table = ((NamedTableReference)inner.FromClause.TableReferences[0]).SchemaObject.BaseIdentifier.Value;
        return database.Tables[table].Rows.Keys.Order(Comparer<object>.Create(Compare))
            .Where((_, index) => (index + 1) % step == 0).Select(key => new[] { key });
    }

    private object? Value(ScalarExpression expression, Values row) => expression switch
    {
        ColumnReferenceExpression column => row.GetValueOrDefault(column.MultiPartIdentifier.Identifiers[^1].Value),
        IntegerLiteral number => long.Parse(number.Value, CultureInfo.InvariantCulture),
        StringLiteral text => text.Value,
        BinaryLiteral bytes => Convert.ToHexStringLower(Convert.FromHexString(bytes.Value[2..])),
        NullLiteral => null,
        ParenthesisExpression inner => Value(inner.Expression, row),
        BinaryExpression sum => $"{Value(sum.FirstExpression, row)}{Value(sum.SecondExpression, row)}",
        CastCall cast => Value(cast.Parameter, row) is var value && cast.DataType.Name.BaseIdentifier.Value == "bigint"
            ? Convert.ToInt64(value, CultureInfo.InvariantCulture) : value,
        SearchedCaseExpression choice => Value(Test(choice.WhenClauses[0].WhenExpression, row)
            ? choice.WhenClauses[0].ThenExpression : choice.ElseExpression, row),
        ScalarSubquery => CommitTime,
        _ => throw new NotSupportedException(expression.GetType().Name),
    };

    private bool Test(BooleanExpression condition, Values row) => condition switch
    {
        BooleanParenthesisExpression inner => Test(inner.Expression, row),
        BooleanBinaryExpression { BinaryExpressionType: BooleanBinaryExpressionType.And } both =>
            Test(both.FirstExpression, row) && Test(both.SecondExpression, row),
        BooleanBinaryExpression either => Test(either.FirstExpression, row) || Test(either.SecondExpression, row),
        BooleanIsNullExpression test => Value(test.Expression, row) is null != test.IsNot,
        ExistsPredicate exists => Run((QuerySpecification)exists.Subquery.QueryExpression).Any(),
        BooleanComparisonExpression test => Value(test.FirstExpression, row) is { } first
            && (test.ComparisonType, Compare(first, Value(test.SecondExpression, row))) is
            (BooleanComparisonType.Equals, 0) or (BooleanComparisonType.GreaterThan, > 0)
            or (BooleanComparisonType.LessThan, < 0) or (BooleanComparisonType.GreaterThanOrEqualTo, >= 0)
            or (BooleanComparisonType.LessThanOrEqualTo, <= 0),
        _ => throw new NotSupportedException(condition.GetType().Name),
    };

    /// <summary>Each answer must have as many columns as the query selects.</summary>
    private List<object?[]> Catalog(string view, int columns, bool isOuterJoin)
    {
        var tables = database.Tables.Values.Where(table => table.IsGranted);
        var instances = database.Instances.OrderBy(it => it.Table.Id);
        List<object?[]> rows = view switch
        {
            "databases" => [[database.IsEnabled, false, "cdc_user", database.MayReadChanges, database.Name]],
            "tables" => [.. tables.Select(t => new object?[]
                { t.Id, "dbo", t.Name, instances.Any(it => it.Table == t), t.Rows.Count, 8192, true })],
            "indexes" => [.. tables.Where(t => t.HasKey).Select(
                t => new object?[] { t.Id, 1, t.Columns[0].Id, t.Columns[0].Name })],
            "columns" => [.. tables.SelectMany(t => t.Columns.Select(column => column.Name).Concat(t.Computed),
                (t, column) => new object?[] { t.Id, column, t.Computed.Contains(column) })],
            "dm_cdc_log_scan_sessions" => [],
            "change_tables" when columns == 2 => [.. instances.Select(it => new object?[] { it.Id, it.Start })],
            "change_tables" => [.. instances.Where(it => it.Table.IsGranted || isOuterJoin).Select(it => new object?[]
            {
                it.Id, it.Start, it.Name, it.Table.Id, it.Table.IsGranted ? "dbo" : null,
                it.Table.IsGranted ? it.Table.Name : null, it.Table.Version, 0, it.Table.CanSwitchPartitions,
            })],
            "captured_columns" => [.. instances.SelectMany(it => it.Columns.Select((c, index) => new object?[]
            {
                it.Id, c.Name, c.Type, index + 1, it.Table.Columns.Contains(c) ? c.Name : null, c.Bytes,
                c.Scale > 0 ? 27 : 0, c.Scale, index > 0, null, "Latin1_General_BIN2", c.Id,
            }))],
            "lsn_time_mapping" => database.Log is [var first, ..]
                ? [[database.Log[^1], database.AgeSeconds, first, TimeOf(database.Log[^1])]] : [],
            _ => throw new NotSupportedException(view),
        };
        Assert.All(rows, row => Assert.Equal(columns, row.Length));
        return rows;
    }
}
