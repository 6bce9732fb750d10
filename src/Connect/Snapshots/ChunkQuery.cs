using System.Globalization;
using Millrace.Connect.Postgres;

namespace Millrace.Connect.Snapshots;

/// <summary>
/// The queries that read a table in the order of its key, some rows at a time; without a key, some pages at a time.
/// Values stand as literals without a type, which the server reads as the column's: COPY takes no parameters.
/// </summary>
internal sealed class ChunkQuery(TableDescription table, TableSnapshot progress)
{
    private const int PagesPerChunk = 64;

    /// <summary>The order of a table without a key: by where the rows lie. Keys are then numbers of pages.</summary>
    private static readonly string[] Pages = ["ctid"];

    private readonly IReadOnlyList<string> _key =
        [.. progress.Key!.Select(column => $"source.{PostgresEndpoint.Quoted(column)}")];

    public bool IsByPages => progress.Key!.SequenceEqual(Pages);

    /// <summary>The page behind the chunk's last.</summary>
    public long NextPage => Page(progress.Last) + PagesPerChunk;

    public bool IsLastPage => NextPage >= Page(progress.Maximum);

    /// <summary>The highest key, as text. The pages of all partitions are read side by side.</summary>
    public string Maximum => IsByPages
        ? "SELECT (max(pg_relation_size(relid)) / current_setting('block_size')::bigint)::text "
            + $"FROM (SELECT {table.Oid}::regclass UNION SELECT relid FROM pg_partition_tree({table.Oid})) p (relid)"
        : $"SELECT {string.Join(", ", _key.Select(k => k + "::text"))} FROM {Source}{Where([])}"
            + $" ORDER BY {string.Join(", ", _key.Select(k => k + " DESC"))} LIMIT 1";

    private string Source => SnapshotSelect.Source(table, progress.Select);

    /// <summary>The rows of a SELECT lie on no pages: a hash deals them out to as many as the table has.</summary>
    private string OnPages => progress.Select is null ? new PageRange(Page(progress.Last), NextPage).Condition
        : $"abs(hashtext(ROW({SnapshotSelect.Columns(table)})::text)::bigint) "
            + $"% {Math.Max(Page(progress.Maximum), 1)} BETWEEN {Page(progress.Last)} AND {NextPage - 1}";

    /// <summary>The columns that order the rows of a table.</summary>
    public static IReadOnlyList<string> KeyOf(TableDescription table, string? surrogate) =>
        surrogate is not null ? [surrogate] : table.PrimaryKey.Count > 0 ? table.PrimaryKey : Pages;

    /// <summary>The rows behind the last key, up to the highest. Rows with the same key stay together: a surrogate
    /// may have such, and a SELECT.</summary>
    public string Rows(int size)
    {
        var select = SnapshotSelect.Of(table, progress.Select);
        if (IsByPages)
            return select + Where([OnPages]);
        var conditions = new List<string> { $"{Tuple(_key)} <= {Literals(progress.Maximum!)}" };
        if (progress.Last is { } last)
            conditions.Add($"{Tuple(_key)} > {Literals(last)}");
        var limit = progress is { SurrogateKey: null, Select: null } ? $"LIMIT {size}"
            : $"FETCH FIRST {size} ROWS WITH TIES";
        return $"{select}{Where(conditions)} ORDER BY {string.Join(", ", _key)} {limit}";
    }

    private string Where(List<string> conditions)
    {
        if (progress.Filter is { } filter)
            conditions.Add($"({filter})");
        return conditions.Count == 0 ? "" : " WHERE " + string.Join(" AND ", conditions);
    }

    private static string Literals(IReadOnlyList<string> key) => Tuple(key.Select(PostgresEndpoint.Literal));

    private static string Tuple(IEnumerable<string> parts) => $"({string.Join(", ", parts)})";

    private static long Page(IReadOnlyList<string>? key) =>
        key is null ? 0 : long.Parse(key[0], CultureInfo.InvariantCulture);
}
