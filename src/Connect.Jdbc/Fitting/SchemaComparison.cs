using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Migrating;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Fitting;

/// <summary>How a target's definitions differ from the source's, as lines of a report.</summary>
/// <param name="Differences">The tables, columns and types that may not hold the source's values.</param>
/// <param name="Warnings">The missing indexes and constraints.</param>
internal sealed record SchemaComparison(List<string> Differences, List<string> Warnings)
{
    public static async Task<SchemaComparison> OfAsync(
        Database database, IReadOnlyList<DescribedTable> tables, CancellationToken cancellation)
    {
        var (result, catalog) = (new SchemaComparison([], []), new TargetDefinitions(database));
        var wanted = await WantedTables.OfAsync(database, tables, new Tables(database, _ => { }).NameOf, cancellation);
        var defined = wanted.All.FindAll(table => table.Definition is not null);
        var found = defined.Count == 0 ? [] : await catalog.ReadAsync(defined.Select(it => it.Name), cancellation);
        foreach (var table in defined.Select(table => new TableDifference(table, null, database.Dialect)))
        {
            if (!found.TryGetValue(table.Name, out var present))
            {
                result.Differences.Add($"the target lacks the table {table.Name}");
                continue;
            }
            result.Differences.AddRange(OfColumns(table, present, database.Dialect));
            result.Warnings.AddRange(
                table.Additions(present, _ => true).Select(step => $"warning: the target lacks {step.Sql}"));
        }
        var types = defined.SelectMany(table => table.Prerequisites).Where(sql => TypeOf(sql) is not null).ToHashSet();
        var theirs = types.Count == 0 ? [] : await catalog.ObjectsAsync(cancellation);
        result.Differences.AddRange(types.Except(theirs).Join(theirs, TypeOf, TypeOf,
            (own, other) => $"type {TypeOf(own)} differs. The source has {own}, and the target {other}"));
        return result;
    }

    /// <summary>Names the columns that a target's table lacks, or has with a type that may change values.</summary>
    public static IEnumerable<string> OfColumns(TableDifference table, TableDefinition present, SqlDialect dialect)
    {
        foreach (var column in table.Wanted.Columns)
        {
            if (present.Find(column.Name) is not { } other)
                yield return $"the target lacks the column {table.Name}.{column.Name}, of type {column.Type}";
            else if (!ColumnDifference.Holds(other, column, dialect))
                yield return $"{table.Name}.{column.Name} is {column.Type} in the source, but {other.Type} "
                    + "in the target";
        }
    }

    private static string? TypeOf(string sql) =>
        sql.Split(' ', 3) is ["CREATE", "TYPE", var rest] ? rest.Split(" AS ")[0] : null;
}
