using Millrace.Connect.Postgres.Sessions;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Postgres.Tables;

/// <summary>A table in the format of the store of kept rows, whose JSON has these members' names.</summary>
/// <param name="File">The table's relfilenode, which changes when the table is rewritten or truncated.</param>
/// <param name="LastNumber">The highest number that a column ever had.</param>
/// <param name="Columns">The columns, in the order of their numbers.</param>
internal sealed record TableShape(uint File, int LastNumber, IReadOnlyList<ShapeColumn> Columns)
{
    /// <summary>An LSN after all commits that the catalog read could see.</summary>
    public Lsn Seen { get; init; }
}

/// <param name="Number">The column's attnum, which is never reused within the table.</param>
/// <param name="Type">The type's OID, plus its attributes if it is composite; these determine the text format.</param>
/// <param name="Stamp">The transaction that last changed the column's catalog row.</param>
internal sealed record ShapeColumn(int Number, string Name, string Type, uint Stamp)
{
    /// <summary>Whether the catalog has a value for rows that predate the column (atthasmissing).</summary>
    public bool IsFilled { get; init; }

    /// <summary>The column's value in rows that predate it, as text; null for NULL.</summary>
    public string? Fill { get; init; }

    public static ShapeColumn Of(ColumnDefinition column) =>
        new(column.Id, column.Name, $"{column.Catalog.TypeOid}{column.Catalog.Attributes}", column.Catalog.Stamp)
        {
            IsFilled = column.IsFilled,
            Fill = column.Fill,
        };
}
