using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Control;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>Lists the tables of a relational source, with the columns of the selected ones.</summary>
internal static class SourceSurvey
{
    public static async Task<List<SurveyedTable>> OfCatalogAsync(
        Catalog source, TableSelection selection, CancellationToken cancellation)
    {
        var tables = new List<SurveyedTable>();
        foreach (var table in await source.TablesAsync(cancellation))
        {
            var found = selection.Includes(table.FullName)
                ? await source.Database.DescribeAsync(table.Name, cancellation) : null;
            tables.Add(new SurveyedTable(table.FullName, table.EstimatedRows, HasKey: table.Key.Count > 0)
            {
                Quoted = source.Database.Dialect.Quote(table.Name),
                Obstacle = table.Obstacle,
                Columns = ColumnsOf(found, table.Key),
            });
        }
        return tables;
    }

    /// <param name="listed">The tables as the source connector lists them.</param>
    public static async Task<List<SurveyedTable>> OfListAsync(
        Database source, IReadOnlyList<TableChoice> listed, TableSelection selection, CancellationToken cancellation)
    {
        var tables = new List<SurveyedTable>();
        foreach (var table in listed)
        {
            var name = TableName.Of(table.Name.Split('.', 2));
            var found = selection.Includes(table.Name) ? await source.DescribeAsync(name, cancellation) : null;
            tables.Add(new SurveyedTable(table.Name, table.Rows ?? 0, table.HasKey)
            {
                Quoted = source.Dialect.Quote(name),
                Columns = ColumnsOf(found, [.. found?.UniqueKeys.SelectMany(key => key) ?? []]),
            });
        }
        return tables;
    }

    private static SurveyedColumn[] ColumnsOf(Table? table, IReadOnlyList<string> key) =>
    [
        .. (table?.Columns ?? []).Select(column => new SurveyedColumn(column.Name, column.Logical)
        {
            IsKey = key.Contains(column.Name),
            IsComputed = column.IsComputed,
            IsRestricted = column.KeepsType,
        }),
    ];
}
