using Millrace.Base;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc;

/// <summary>Applies event.processing.failure.handling.mode to an event in which U+FFFD has replaced a byte without a
/// Unicode character. Owned by one task.</summary>
internal sealed class UnmappedText(string mode, ISourceBlock source, Action<Notice> log)
{
    private const int MaxLogged = 10_000;
    private readonly HashSet<string> _logged = [];

    /// <summary>Logs once for each column, because a legacy table may have such a byte in every row.</summary>
    /// <exception cref="ConnectorException">The mode is fail.</exception>
    public void Report(TableSchema table, RowChange change, byte value)
    {
        var column = table.Columns.Concat(table.Keys).FirstOrDefault(c => c.Constant is null
            && (Has(change.After, c, value) || Has(change.Before, c, value)));
        var where = $"{(column is null ? "a column" : $"column {column.Name}")} of {table.Schema}.{table.Table}";
        if (mode == "fail")
            throw new ConnectorException(
                $"{where} has the byte 0x{value:X2}, which has no Unicode character, in a row at "
                + source.Describe(),
                "replace such bytes with U+FFFD by event.processing.failure.handling.mode=warn, or leave the column "
                + "out with column.exclude.list; correcting the row does not remove a change from the log");
        if (_logged.Count >= MaxLogged)
            _logged.Clear();
        if (_logged.Add(where))
            log($"{where.As("column")} has bytes without a Unicode character, first 0x{value.As("byte"):X2} at "
                + $"{source.Describe().As("lsn")}; events have U+FFFD in their place");
    }

    private static bool Has(Row row, TableColumn column, byte value) =>
        row.Kind(column.Index) == ValueKind.Text && UnmappedBytes.Find(row.Text(column.Index))?.Value == value;
}
