using Microsoft.SqlServer.TransactSql.ScriptDom;
using Millrace.Integration.Sinks.Jdbc;
using static Millrace.Integration.Capture.SqlServer.FakeExpressions;
using Values = System.Collections.Generic.Dictionary<string, object?>;

namespace Millrace.Integration.Capture.SqlServer;

/// <summary>
/// Runs a parsed SELECT on a <see cref="FakeDatabase"/>. Queries of tables and change tables are evaluated from their
/// syntax tree. Those of the catalog are recognised by their first table, and answered from the model.
/// </summary>
internal sealed class FakeQueries(FakeDatabase database)
{
    private const int Latin = 1252, Cyrillic = 1251, Enterprise = 3, AzureSql = 5;

    private FakeExpressions Expressions => field ??= new(query => Run(query).Any());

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
            return Catalog(table!, query.SelectElements, isOuterJoin);
        if (schema == "dbo" && !database.Tables[table!].IsGranted)
            throw new UnauthorizedAccessException();
        IEnumerable<Values> rows = table is null ? [[]] : schema == "dbo" ? Visible(database.Tables[table])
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

    private string TimeOf(string lsn) => database.Times.GetValueOrDefault(lsn, "2026-01-02T04:04:05.007");

    private IEnumerable<object?[]> Bounds(QuerySpecification outer, QuerySpecification inner)
    {
        var step = (long)Value(SqlServerStandIn.Find<BinaryExpression>(outer.WhereClause)[0].SecondExpression, [])!;
        var table = ((NamedTableReference)inner.FromClause.TableReferences[0]).SchemaObject.BaseIdentifier.Value;
        return database.Tables[table].Rows.Keys.Order(Comparer<object>.Create(Compare))
            .Where((_, index) => (index + 1) % step == 0).Select(key => new[] { key });
    }

    /// <summary>A policy filters, and a mask replaces, what a query of the table returns.</summary>
    private IEnumerable<Values> Visible(FakeDatabase.Table table)
    {
        var rows = table.Rows.Values.Where(table.Policy ?? (_ => true));
        return database.MayUnmask || table.Masked.Count == 0 ? rows : rows.Select(row => row.ToDictionary(
            it => it.Key, it => !table.Masked.Contains(it.Key) ? it.Value : it.Value is long ? 0L : "xxxx"));
    }

    private object? Value(ScalarExpression expression, Values row) => Expressions.Value(expression, row);

    private bool Test(BooleanExpression condition, Values row) => Expressions.Test(condition, row);

    /// <summary>Each answer must have as many columns as the query selects.</summary>
    private List<object?[]> Catalog(string view, IList<SelectElement> selected, bool isOuterJoin)
    {
        var tables = database.Tables.Values.Where(table => table.IsGranted);
        var instances = database.Instances.OrderBy(it => it.Table.Id);
        List<object?[]> rows = view switch
        {
            "databases" =>
            [[
                database.IsEnabled, database.AllowsSnapshots, "cdc_user", database.MayReadChanges, database.Name, false,
                database.IsAzureSql ? AzureSql : Enterprise, Latin, database.SeesPolicies,
            ]],
            "configurations" => [[database.TextLimit]],
            "tables" => [.. tables.Select(t => new object?[]
            {
                t.Id, "dbo", t.Name, instances.Any(it => it.Table == t), t.Rows.Count, 8192, true,
                t.Columns.Count(column => column.Bytes == "-1" || column.Type == "text"),
            })],
            "indexes" => [.. tables.Where(t => t.HasKey).Select(
                t => new object?[] { t.Id, 1, t.Columns[0].Id, t.Columns[0].Name, false, 0 })],
            "columns" => [.. tables.SelectMany(t => t.Columns.Select(column => column.Name).Concat(t.Computed),
                (t, column) => new object?[] { t.Id, column, t.Computed.Contains(column) })],
            "dm_cdc_log_scan_sessions" => [],
            "change_tables" when selected.Count == 2 => [.. instances.Select(it => new object?[] { it.Id, it.Start })],
            "change_tables" => [.. instances.Where(it => it.Table.IsGranted || isOuterJoin).Select(it => new object?[]
            {
                it.Id, it.Start, it.Name, it.Table.Id, it.Table.IsGranted ? "dbo" : null,
                it.Table.IsGranted ? it.Table.Name : null, it.Table.Version, 0, it.Table.CanSwitchPartitions,
                database.MayUnmask, it.Table.Policy is not null && database.SeesPolicies ? 1 : 0,
            })],
            "captured_columns" => [.. instances.SelectMany(it => it.Columns.Select((c, index) => new object?[]
            {
                it.Id, c.Name, TypeNameBy(selected[2], c.Type), index + 1, it.Table.Columns.Contains(c) ? c.Name : null,
                c.Bytes, c.Digits.Precision, c.Digits.Scale, index > 0, null, "Latin1_General_BIN2", c.Id,
                it.Table.Cyrillic.Contains(c.Name) ? Cyrillic : Latin, it.Table.Masked.Contains(c.Name), null,
            }))],
            "lsn_time_mapping" => database.Log is [var first, ..]
                ? [[database.Log[^1], database.AgeSeconds, first, TimeOf(database.Log[^1])]] : [],
            _ => throw new NotSupportedException(view),
        };
        Assert.All(rows, row => Assert.Equal(selected.Count, row.Length));
        return rows;
    }
}
