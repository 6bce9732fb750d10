using System.Globalization;
using Millrace.Connect.Postgres;

namespace Millrace.Connect.Snapshots;

/// <summary>A table to read as of one snapshot.</summary>
/// <param name="Table">The table.</param>
/// <param name="Select">A SELECT that gives its rows instead of the table itself.</param>
internal sealed record SnapshotTable(TableDescription Table, string? Select = null)
{
    /// <summary>Whether its rows are kept.</summary>
    public bool IsKept { get; init; }

    /// <summary>What is left to read beside the stream if the connector dies when the first pages are in the topic: the
    /// rows behind them, and those that were written since.</summary>
    /// <param name="pages">How many pages are in the topic.</param>
    /// <param name="file">The table's file: in another one the rows lie elsewhere.</param>
    /// <param name="oldest">No older transaction was running at the snapshot.</param>
    public TableSnapshot RestAfter(long pages, uint file, uint oldest)
    {
        var rest = new TableSnapshot(Table.FullName, "initial") { Select = Select };
        return pages == 0 ? rest : rest with
        {
            Filter = string.Create(CultureInfo.InvariantCulture,
                $"NOT (ctid < '({pages},0)'::tid AND (xmin::text::bigint - {oldest}) & 4294967295 >= 2147483648 ")
                + string.Create(CultureInfo.InvariantCulture, $"AND pg_relation_filenode({Table.Oid}) = {file})"),
        };
    }
}
