using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Connect.Verifying;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Fitting;

/// <summary>How a target's definitions differ from the source's, as lines of a report.</summary>
internal static class SchemaComparison
{
    /// <summary>What may not hold the source's values is a problem, and a missing index is a warning.</summary>
    /// <param name="resultOf">Takes a table's full name in the source.</param>
    public static async Task ReportAsync(Database database, IReadOnlyList<DescribedTable> tables,
        Func<string, TableResult> resultOf, CancellationToken cancellation)
    {
        var catalog = new TargetDefinitions(database);
        var wanted = await WantedTables.OfAsync(database, tables, new Tables(database, _ => { }).NameOf, cancellation);
        var defined = wanted.All.FindAll(table => table.Definition is not null);
        var found = defined.Count == 0 ? [] : await catalog.ReadAsync(defined.Select(it => it.Name), cancellation);
        var hasTypes = defined.SelectMany(table => table.Prerequisites).Any(sql => TypeOf(sql) is not null);
        var theirs = hasTypes ? await catalog.ObjectsAsync(cancellation) : [];
        foreach (var table in defined.Select(table => new TableDifference(table, null, database.Dialect)))
        {
            var result = resultOf(table.Table.FullName);
            if (!found.TryGetValue(table.Name, out var present))
            {
                result.AddProblem($"the target lacks the table {table.Name}");
                continue;
            }
            var types = table.Table.Prerequisites.Except(theirs).Join(theirs, TypeOf, TypeOf,
                (own, other) => $"type {TypeOf(own)} differs. The source has {own}, and the target {other}");
            foreach (var difference in OfColumns(table, present).Concat(types))
                result.AddProblem(difference);

            // Only a cutover knows whether a replica identity is the application's or the capture's.
            result.Lines.AddRange(table.Additions(present, part => part.Kind != PartDefinition.ReplicaIdentity)
                .Select(step => $"warning: the target lacks {step.Sql}"));
        }
    }

    /// <summary>Names the columns that a target's table lacks, or has with a type that may change values.</summary>
    public static IEnumerable<string> OfColumns(TableDifference table, TableDefinition present)
    {
        foreach (var column in table.Wanted.Columns)
        {
            if (present.Find(column.Name) is not { } other)
                yield return $"the target lacks the column {table.Name}.{column.Name}, of type {column.Type}";
            else if (!table.Takes(other, column))
                yield return $"{table.Name}.{column.Name} is {column.Type} in the source, but {other.Type} "
                    + "in the target";
        }
    }

    private static string? TypeOf(string sql) =>
        sql.Split(' ', 3) is ["CREATE", "TYPE", var rest] ? rest.Split(" AS ")[0] : null;
}
