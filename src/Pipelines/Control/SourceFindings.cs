using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Control;

/// <summary>Checks whether the tables that a request selects can be copied.</summary>
/// <param name="all">All tables of the source.</param>
internal sealed class SourceFindings(
    PipelineRequest request, TableSelection selection, IReadOnlyList<SurveyedTable> all)
{
    public List<SurveyedTable> Selected { get; } = [.. all.Where(table => selection.Includes(table.FullName))];

    public IEnumerable<Finding> All()
    {
        var names = all.Select(table => table.FullName).ToList();
        var columns = Selected.SelectMany(table => table.Columns, (table, it) => $"{table.FullName}.{it.Name}");
        foreach (var finding in Selected.SelectMany(Of))
            yield return finding;
        foreach (var name in TableSelection.Unmatched(request.Tables.Concat(request.Exclude), names, 2))
            yield return new Finding("unknown_table", $"'{name}' matches no table of the source",
                $"name a table as TABLE or SCHEMA.TABLE. The source has {NameList.Of(names)}");
        foreach (var name in TableSelection.Unmatched(request.Mask, [.. columns], 3))
            yield return new Finding("unknown_column", $"the mask '{name}' matches no column of the copied tables",
                "name a column as TABLE.COLUMN or SCHEMA.TABLE.COLUMN");
        if (Selected.Count == 0)
            yield return new Finding("no_tables", "the source has no table to copy that its user can see",
                "check the database's name, --tables and --exclude, and grant SELECT on the tables");
    }

    /// <summary>Rows whose keys differ only in a masked column would become one.</summary>
    /// <param name="exclude">How the user leaves the table out.</param>
    public static Finding MaskedKey(string table, string column, string exclude) =>
        Unmaskable(table, column, "part of the key", exclude);

    private static Finding Unmaskable(string table, string column, string reason, string exclude) => new(
        "mask_not_possible", $"{table}.{column} cannot be masked: it is {reason}",
        $"mask another column, or {exclude}");

    private IEnumerable<Finding> Of(SurveyedTable table)
    {
        var (name, exclude) = (table.FullName, $"leave it out with --exclude {table.FullName}");
        if (table.Obstacle is not null)
            yield return new("table_not_supported", $"table {name} {table.Obstacle}, so it cannot be copied", exclude);
        else if (!table.HasKey)
            yield return new("table_without_key", $"table {name} has no primary key, or only a deferrable one, so its "
                + "changes cannot be applied", "give it one that is not deferrable: "
                + $"ALTER TABLE {table.Quoted} ADD PRIMARY KEY (...); or {exclude}");
        foreach (var column in table.Columns.Where(column => selection.Masks(name, column.Name)))
        {
            var holdsMask = column is { IsRestricted: false, Type: { Kind: LogicalKind.String, Subtype: null } }
                && !(column.Type.Length < TableSelection.MaskLength);
            if (!holdsMask)
                yield return Unmaskable(
                    name, column.Name, $"not plain text that can hold {TableSelection.MaskLength} stars", exclude);
            else if (column.IsKey)
                yield return MaskedKey(name, column.Name, exclude);
        }
    }
}
