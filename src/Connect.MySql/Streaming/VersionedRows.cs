using Millrace.Connect.Cdc;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.Types;

namespace Millrace.Connect.MySql.Streaming;

/// <summary>
/// MariaDB keeps the history of a system-versioned table as rows whose period has ended, and logs them like any other.
/// Only the current rows are published, as a query shows them.
/// </summary>
internal static class VersionedRows
{
    private static readonly DeclaredColumn Start = new("row_start", "timestamp") { Length = 6, Hidden = true };
    private static readonly DeclaredColumn End = Start with { Name = "row_end", IsRowEnd = true };

    /// <summary>Adds the columns that the server hides in a table that does not declare its period.</summary>
    public static DeclaredTable WithPeriod(DeclaredTable table) =>
        table.IsVersioned && !table.Columns.Any(column => column.IsRowEnd)
            ? table with { Columns = [.. table.Columns, Start, End] } : table;

    /// <summary>Recognizes the hidden columns among those of an event's own metadata.</summary>
    public static DeclaredTable OfMetadata(DeclaredTable table) =>
        table.Columns is [.., { Name: "row_start", Length: 6 }, { Name: "row_end", Type: "timestamp", Length: 6 }]
            ? table with { Columns = [.. table.Columns.SkipLast(2), Start, End], IsVersioned = true } : table;

    /// <summary>Makes a change one of the current rows; returns false if it concerns only the history.</summary>
    /// <param name="change">The change as it is logged.</param>
    /// <param name="rowEnd">The position of the column that ends the period.</param>
    public static bool ToCurrent(RowChange change, int rowEnd)
    {
        var (was, remains) = (IsCurrent(change.Before, rowEnd), IsCurrent(change.After, rowEnd));
        if (was && !remains)
        {
            change.Operation = Operation.Delete;
            change.After.Reset(default);
        }
        else if (remains && !was)
        {
            change.Operation = Operation.Create;
            change.BeforeKind = BeforeKind.None;
            change.Before.Reset(default);
        }
        return was || remains;
    }

    /// <summary>A current row ends at the highest TIMESTAMP, which MariaDB 11.5 has raised.</summary>
    private static bool IsCurrent(Row row, int rowEnd) => row.Kind(rowEnd) == ValueKind.Text
        && (row.Text(rowEnd).SequenceEqual("2038-01-19 03:14:07.999999"u8)
            || row.Text(rowEnd).SequenceEqual("2106-02-07 06:28:15.999999"u8));
}
