using System.Globalization;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Postgres.Tables;

namespace Millrace.Connect.Postgres.Snapshots;

/// <summary>Builds the queries that read a table in chunks: in key order, or by pages if it has no key.</summary>
/// <param name="read">The columns and rows to read.</param>
/// <param name="key">The columns that order the rows; none for a table without a key.</param>
/// <param name="progress">The table's snapshot progress.</param>
internal sealed class ChunkQuery(TableRead read, IReadOnlyList<KeyColumn> key, TableSnapshot progress)
{
    private const int PagesPerChunk = 64;

    /// <summary>The stored order of a table without a key. Positions are then page numbers.</summary>
    private static readonly string[] Pages = ["ctid"];

    /// <summary>The stored order when ctid is not readable: rows are hashed into one bucket per page.</summary>
    private static readonly string[] Buckets = ["ctid", "hash"];

    public bool IsByPages => key.Count == 0;

    /// <summary>The page after the chunk's last.</summary>
    public long NextPage => Page(progress.Last) + PagesPerChunk;

    public bool IsLastPage => NextPage >= Page(progress.Maximum);

    /// <summary>The query for the highest key or the page count. Page ranges span all partitions at once.</summary>
    public string Maximum => IsByPages
        ? "SELECT (max(pg_relation_size(relid)) / current_setting('block_size')::bigint)::text FROM (SELECT "
            + $"{read.Table.Oid}::regclass UNION SELECT relid FROM pg_partition_tree({read.Table.Oid})) p (relid)"
        : read.Query(List(key.Select(k => TableRead.Column(k.Name))), progress.Filter)
            + $" ORDER BY {List(key.Select(k => TableRead.Column(k.Name) + " DESC"))} LIMIT 1";

    /// <summary>The key columns' indexes in a result row. Key columns that records do not need come last.</summary>
    public IReadOnlyList<int> KeyPositions => [.. key.Select(k => Appended.IndexOf(k.Name) is var at and >= 0
        ? read.Schema.Row.Count + at : read.Schema.Row.First(c => c.Name == k.Name).Index)];

    /// <summary>The conditions for the rows after the last key; each range follows the one before it. A row comparison
    /// applies one operator name to all columns, so a key with operators from several schemas takes a range for each
    /// column. An OR of those ranges could not start an index scan at the last key.</summary>
    public IEnumerable<string> Ranges => IsByPages ? [OnPages]
        : progress.Last is not { } last ? [""]
        : IsUniform ? [CompareRow(KeyComparison.Greater, last)]
        : Enumerable.Range(0, key.Count).Reverse().Select(column => CompareAt(column, KeyComparison.Greater, last));

    private List<string> Appended => [.. key.Select(k => k.Name).Except(read.Requested)];

    private bool IsUniform => key.All(k => k.Operators?.SequenceEqual(key[0].Operators!) == true);

    private string OnPages => read.HasPages ? new PageRange(Page(progress.Last), NextPage).Condition
        : $"abs(hashtext(ROW({read.Columns})::text)::bigint) "
            + $"% {Math.Max(Page(progress.Maximum), 1)} BETWEEN {Page(progress.Last)} AND {NextPage - 1}";

    private string? UpToMaximum => progress.Maximum is null ? null
        : IsUniform ? CompareRow(KeyComparison.LessOrEqual, progress.Maximum)
        : string.Join(" OR ", key.Select((_, column) => CompareAt(
            column, column == key.Count - 1 ? KeyComparison.LessOrEqual : KeyComparison.Less, progress.Maximum!)));

    /// <summary>The columns that order the rows of a table; none if it has no key.</summary>
    public static IReadOnlyList<string> KeyOf(TableRead read, string? surrogate) => surrogate is not null ? [surrogate]
        : read.Table.PrimaryKey.Except(read.Requested).Any() && read.Table.KeyColumns.Count > 0
            ? read.Table.KeyColumns : read.Table.PrimaryKey;

    /// <summary>The order to store with the position. A table whose order has changed is read from its start.</summary>
    public static IReadOnlyList<string> OrderOf(TableRead read, IReadOnlyList<KeyColumn> key) =>
        key.Count > 0 ? [.. key.Select(k => k.Name)] : read.HasPages ? Pages : Buckets;

    /// <summary>
    /// The query for the first rows of one of <see cref="Ranges"/>, up to the highest key. Ties stay in one chunk; they
    /// can occur with a surrogate key, or a unique index with another collation or operator class.
    /// </summary>
    public string Rows(string range, int size) => IsByPages ? read.Query(read.Columns, range, progress.Filter)
        : read.Query(List([read.Columns, .. Appended.Select(TableRead.Column)]), range, UpToMaximum, progress.Filter)
            + $" ORDER BY {List(key.Select(k => TableRead.Column(k.Name)))} FETCH FIRST {size} ROWS WITH TIES";

    private string CompareRow(KeyComparison comparison, IReadOnlyList<string> values) =>
        $"({List(key.Select(k => k.Operand))}) {key[0].Operators![(int)comparison]} "
        + $"({List(key.Select((k, i) => k.Constant(values[i])))})";

    /// <summary>
    /// A condition that compares <paramref name="column"/> and requires the earlier columns to be equal.
    /// </summary>
    private string CompareAt(int column, KeyComparison comparison, IReadOnlyList<string> values) => string.Join(" AND ",
        key.Take(column + 1).Select((k, i) => k.Compare(i < column ? KeyComparison.Equal : comparison, values[i])));

    private static string List(IEnumerable<string> parts) => string.Join(", ", parts);

    private static long Page(IReadOnlyList<string>? key) =>
        key is null ? 0 : long.Parse(key[0], CultureInfo.InvariantCulture);
}
