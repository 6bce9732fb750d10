using System.Collections.Concurrent;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Postgres.Rows;
using Millrace.Connect.Postgres.Tables;

namespace Millrace.Connect.Postgres.Snapshots;

/// <summary>The pages of a table that one reader reads.</summary>
/// <param name="index">The table's index in the snapshot.</param>
/// <param name="read">How the table is queried.</param>
/// <param name="pages">The pages to read.</param>
internal sealed class TablePages(int index, TableRead read, PageRange pages) : SnapshotRange(read.Table)
{
    public int Index => index;

    public TableRead Read { get; } = read;

    public PageRange Pages => pages;

    /// <summary>The table's relfilenode in the snapshot.</summary>
    public uint File { get; init; }

    /// <summary>The table's row state; null if its rows are not kept.</summary>
    public KeptTable? Kept { get; init; }

    /// <summary>Encoded keys and rows on their way from the reader to the row state; null unless they are kept.
    /// </summary>
    public ConcurrentQueue<(byte[] Key, byte[] Row)>? KeptRows { get; set; }

    /// <summary>Whether it is the whole table.</summary>
    public bool IsWhole => pages == new PageRange(0, null);

    /// <summary>The query for COPY.</summary>
    public string Query => Read.Query(Read.Columns, pages.Condition);
}
