using Millrace.Schemas.Tables;
using static Millrace.Schemas.Tables.SqlNames;

namespace Millrace.Connect.Jdbc.Mapping;

/// <summary>
/// Gives the columns and parts of a definition lower-case names. Its SQL and the names of tables stay the source's, so
/// the result is only for a translation. Pure.
/// </summary>
internal static class LowerCase
{
    public static Migration Of(Migration migration) => migration with
    {
        Before = migration.Before is { } before ? Of(before) : null,
        After = migration.After is { } after ? Of(after) : null,
    };

    public static TableDefinition Of(TableDefinition table) => table with
    {
        Columns = [.. table.Columns.Select(column => column with { Name = Lower(column.Name) })],
        Key = [.. table.Key.Select(Lower)],
        Parts = table.Parts?.Select(Of).ToList(),
    };

    /// <summary>The name of a column that one of the table's expressions spells as the source does.</summary>
    public static string NameIn(TableDefinition table, string column) => table.Find(column)?.Name ?? Lower(column);

    /// <summary>The name that two columns have; null if each has its own.</summary>
    public static string? SharedName(TableDefinition table) =>
        table.Columns.CountBy(column => column.Name).FirstOrDefault(same => same.Value > 1).Key;

    private static PartDefinition Of(PartDefinition part) => part with
    {
        Name = Lower(part.Name),
        Parent = part.Parent is { } parent ? parent with { Columns = [.. parent.Columns.Select(Lower)] } : null,
    };
}
