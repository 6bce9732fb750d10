using System.Globalization;
using Millrace.Connect.Cdc.Signals;

namespace Millrace.Connect.Postgres.Tables;

/// <summary>A table to read as of one snapshot.</summary>
/// <param name="Table">The table.</param>
/// <param name="Select">A SELECT that gives its rows instead of the table itself.</param>
internal sealed record SnapshotTable(TableDescription Table, string? Select = null)
{
    /// <summary>Whether the table's rows are kept in the row state.</summary>
    public bool IsKept { get; init; }

    /// <summary>
    /// Returns the incremental snapshot needed if the connector crashes after publishing the first pages: the rows
    /// after those pages, and the rows written since the snapshot.
    /// </summary>
    /// <param name="pages">The number of pages published.</param>
    /// <param name="file">The table's relfilenode. A rewrite changes it and moves the rows.</param>
    /// <param name="oldest">The snapshot's xmin.</param>
    public TableSnapshot RestAfter(long pages, uint file, uint oldest)
    {
        var rest = new TableSnapshot(Table.FullName, TableSnapshot.InitialSignal) { Select = Select };
        return pages == 0 ? rest : rest with
        {
            Filter = string.Create(CultureInfo.InvariantCulture,
                $"NOT (ctid < '({pages},0)'::tid AND (xmin::text::bigint - {oldest}) & 4294967295 >= 2147483648 ")
                + string.Create(CultureInfo.InvariantCulture, $"AND pg_relation_filenode({Table.Oid}) = {file})"),
        };
    }
}
