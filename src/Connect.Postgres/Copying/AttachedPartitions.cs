using System.Globalization;
using Millrace.Connect.Copying;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Tables;

namespace Millrace.Connect.Postgres.Copying;

/// <summary>Finds the queries for the rows of attached partitions: one for each partition without further ones.
/// </summary>
internal static class AttachedPartitions
{
    /// <inheritdoc cref="ISourceSnapshot.NarrowAsync"/>
    public static async Task<ViewTable?> NarrowAsync(ISourceSnapshot view, ViewTable table, TableRead read,
        IReadOnlyList<string> partitions, CancellationToken cancellation)
    {
        var present = read.Table.Partitions.Select(partition => $"{partition.Oid}");
        if (!read.HasPages || partitions.Except(present).Any())
            return null;
        var leaves = await view.QueryAsync("", LeavesSql(read.Table, partitions), cancellation);
        return leaves.Exists(leaf => leaf is not [_, _, "t"]) ? null : table with
        {
            Parts = leaves.ConvertAll(leaf => $"{leaf[0]}"),
            EstimatedRows = leaves.Sum(leaf => long.Parse($"{leaf[1]}", CultureInfo.InvariantCulture)),
        };
    }

    /// <summary>
    /// Returns each leaf's SELECT, its estimated rows, and whether it has had no TRUNCATE as a partition, which has no
    /// event. That is so if it has its first file, or if ATTACH PARTITION has written its row in pg_class. A query of
    /// the whole table cannot skip the other partitions of a hash, so it is only for a role that may not read the leaf.
    /// </summary>
    private static string LeavesSql(TableDescription table, IReadOnlyList<string> partitions) => $"""
        WITH RECURSIVE part(id) AS (
            SELECT unnest(ARRAY[{string.Join(',', partitions)}]::oid[])
            UNION SELECT inhrelid FROM pg_inherits JOIN part ON inhparent = id)
        SELECT CASE WHEN has_table_privilege(id, 'SELECT') AND has_schema_privilege(n.oid, 'USAGE')
                AND NOT row_security_active(id) THEN format('SELECT * FROM %I.%I', nspname, relname)
            ELSE concat('SELECT * FROM ', {PostgresEndpoint.Literal(table.QuotedName)}::text, ' WHERE ',
                coalesce(pg_get_partition_constraintdef(id), 'true')) END,
            greatest(reltuples, 0)::bigint,
            relfilenode = id OR (c.xmin = i.xmin AND c.cmin = i.cmin)
        FROM part JOIN pg_class c ON c.oid = id JOIN pg_inherits i ON inhrelid = id
            JOIN pg_namespace n ON n.oid = relnamespace
        WHERE relkind <> 'p' ORDER BY id
        """;
}
