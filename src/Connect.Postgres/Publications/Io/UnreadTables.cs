using Millrace.Connect.Postgres.Tables;
using Npgsql;

namespace Millrace.Connect.Postgres.Publications.Io;

/// <summary>Rows that are missing from the topics and that the stream will not deliver.</summary>
/// <param name="Table">The table that has the topic.</param>
internal sealed record UnreadTable(TableDescription Table)
{
    /// <summary>The attached partition that has the rows; null if the whole table is to be read.</summary>
    public TableDescription? Partition { get; init; }

    /// <summary>The bounds of that partition as a condition; null for all rows.</summary>
    public string? Condition { get; init; }

    /// <summary>Whether that partition was captured before, so that a target may have rows that it has lost.
    /// </summary>
    public bool WasAttached { get; init; }

    /// <summary>The id of that partition, if its rows are all that a reader lacks.</summary>
    public string? InsertedPartition => Partition is { Oid: var oid } && !WasAttached ? $"{oid}" : null;

    /// <summary>Whether the rows are new to the connector, rather than missing because of a gap.</summary>
    public bool IsNew { get; init; }
}

/// <summary>
/// Compares the chosen tables with the stored <see cref="Coverage"/>. A new table needs no snapshot if it has been
/// published since its creation, because the stream then has all its rows. Any doubt means a snapshot.
/// </summary>
internal sealed class UnreadTables(NpgsqlConnection sql)
{
    /// <summary>Catalog rows that CREATE TABLE wrote share their transaction and command with the row of the system
    /// column ctid. SET SCHEMA rewrites the row in pg_depend, ATTACH PARTITION those of all columns, and SET LOGGED
    /// gives the table another file.</summary>
    private const string OriginsSql = """
        SELECT c.oid,
               EXISTS (SELECT FROM pg_depend d WHERE d.classid = 'pg_class'::regclass AND d.objid = c.oid
                       AND d.refclassid = 'pg_namespace'::regclass AND d.xmin = born.xmin AND d.cmin = born.cmin),
               c.relispartition AND EXISTS (SELECT FROM pg_attribute a WHERE a.attrelid = c.oid AND a.attnum > 0
                       AND a.xmin = born.xmin AND a.cmin = born.cmin)
        FROM pg_class c JOIN pg_attribute born ON born.attrelid = c.oid AND born.attnum = -1
        WHERE c.oid = ANY ($1::oid[]) AND c.relfilenode IN (0, c.oid)
        """;

    /// <summary>
    /// Being empty is not enough, because the stream may have rows that were removed without events. TRUNCATE gives a
    /// table another file, and a VACUUM that empties the file leaves a free space map.
    /// </summary>
    private const string NeverHadRowsSql = """
        SELECT bool_and(relkind = 'p' OR (relkind = 'r' AND relpersistence = 'p' AND relfilenode = oid
            AND pg_relation_size(oid) + pg_relation_size(oid, 'fsm') = 0) IS TRUE)
        FROM pg_class WHERE oid = ANY ($1::oid[])
        """;

    /// <param name="before">The stored state, with its coverage.</param>
    /// <param name="all">All tables.</param>
    /// <param name="tables">The chosen tables that are published now.</param>
    /// <param name="cancellation">Cancels the queries.</param>
    public async Task<List<UnreadTable>> FindAsync(PublicationState before, IReadOnlyList<TableDescription> all,
        IReadOnlyList<TableDescription> tables, CancellationToken cancellation)
    {
        var (covered, attached) = (before.Coverage!.Tables.ToHashSet(), before.Coverage.Partitions);
        var (unchosen, was) = (before.Unchosen.ToHashSet(), new PublishedTables(before));
        var roots = tables.ToDictionary(t => t.Oid);
        var partitions = all.Where(t => t.Ancestors.Any(roots.ContainsKey)).ToList();
        var origins = await OriginsAsync(tables.Where(was.Names).Concat(partitions)
            .Where(t => !covered.Contains(t.Oid) && !attached.ContainsKey(t.Oid)), cancellation);
        var unread = tables.Where(t => unchosen.Contains(t.Oid) || !was.Names(t)
            || !(covered.Contains(t.Oid) || (!attached.ContainsKey(t.Oid) && WasAlwaysPublished(t))))
            .Select(t => new UnreadTable(t) { IsNew = !covered.Contains(t.Oid) }).ToList();
        var moved = partitions.Where(p => attached.TryGetValue(p.Oid, out var by)
            ? by != p.AttachedBy : !origins.GetValueOrDefault(p.Oid).AsPartition).ToList();
        var read = unread.Select(u => u.Table).Concat(moved).Select(t => t.Oid).ToHashSet();
        foreach (var partition in moved.Where(p => !p.Ancestors.Any(read.Contains)))
        {
            var tree = partitions.Where(p => p.Ancestors.Contains(partition.Oid)).Append(partition);
            if (await NeverHadRowsAsync(tree, cancellation))
                continue;
            await using var bounds = new NpgsqlCommand($"SELECT pg_get_partition_constraintdef({partition.Oid})", sql);
            unread.Add(new UnreadTable(roots[partition.Ancestors.First(roots.ContainsKey)])
            {
                IsNew = true,
                Partition = partition,
                WasAttached = tree.Any(part => attached.ContainsKey(part.Oid)),
                Condition = await bounds.ExecuteScalarAsync(cancellation) as string,
            });
        }
        return unread;

        bool WasAlwaysPublished(TableDescription table)
        {
            foreach (var (oid, schema, _) in table.Lineage.Prepend(new(table.Oid, table.Schema, table.Name)))
            {
                if (was.Has(new MemberKey(oid, "")))
                    return oid != table.Oid;
                if (!origins.TryGetValue(oid, out var origin))
                    return false;
                if (was.AllTables || (origin.InSchema && was.Has(new MemberKey(0, schema))))
                    return true;
                if (!origin.AsPartition)
                    return false;
            }
            return false;
        }
    }

    private async Task<bool> NeverHadRowsAsync(IEnumerable<TableDescription> tables, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand(NeverHadRowsSql, sql);
        command.Parameters.Add(new NpgsqlParameter { Value = tables.Select(t => (long)t.Oid).ToArray() });
        return await command.ExecuteScalarAsync(cancellation) is true;
    }

    /// <summary>Whether the tables and their ancestors were created in their present schema, and as partitions. Those
    /// that have been rewritten since are left out.</summary>
    private async Task<Dictionary<uint, (bool InSchema, bool AsPartition)>> OriginsAsync(
        IEnumerable<TableDescription> tables, CancellationToken cancellation)
    {
        var origins = new Dictionary<uint, (bool, bool)>();
        await using var command = new NpgsqlCommand(OriginsSql, sql);
        command.Parameters.Add(new NpgsqlParameter
        {
            Value = tables.SelectMany(t => t.Ancestors.Append(t.Oid)).Select(oid => (long)oid).Distinct().ToArray(),
        });
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        while (await reader.ReadAsync(cancellation))
            origins[reader.GetFieldValue<uint>(0)] = (reader.GetBoolean(1), reader.GetBoolean(2));
        return origins;
    }
}
