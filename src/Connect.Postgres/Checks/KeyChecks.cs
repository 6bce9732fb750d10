using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Postgres.Tables;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Postgres.Checks;

/// <summary>Checks that the server sends every column of a table's record key, of new and of old rows. Pure.</summary>
internal static class KeyChecks
{
    public static readonly string[] Names =
        ["message_key", "generated_key", "partition_key", "key_not_published", "deferrable_key"];

    /// <param name="table">A captured table.</param>
    /// <param name="keys">Chooses its key.</param>
    /// <param name="published">The publication's column list for it; null if it has none.</param>
    /// <param name="needsOldRows">Whether updates or deletes are captured.</param>
    public static IEnumerable<Finding> Of(
        TableDescription table, RecordKeys keys, IReadOnlyList<string>? published, bool needsOldRows)
    {
        var key = keys.Of(table);
        if (key.Count == 0 && table.HasDeferrableKey)
            return [Deferrable(table)];
        if (key.Except(table.Columns.Select(c => c.Name)).ToList() is { Count: > 0 } unknown)
            return
            [
                new Finding("message_key", $"{RecordKeys.Property} names {TableChecks.Names(unknown)}, which "
                    + $"{table.FullName} does not have", $"correct {RecordKeys.Property}"),
            ];
        if (table.Columns.Where(c => c.Catalog.IsUnsent && key.Contains(c.Name)).ToList() is { Count: > 0 } generated)
            return [Generated(table, generated)];
        if (key.Except(published ?? key).ToList() is { Count: > 0 } unpublished)
            return
            [
                new Finding("key_not_published", $"the publication's column list for {table.FullName} lacks key column "
                    + $"{TableChecks.Names(unpublished)}, so different rows would get the same key",
                    $"add it to the column list, or choose published columns with {RecordKeys.Property}"),
            ];
        return needsOldRows ? OfOldRows(table, key, keys.RuleOf(table) is not null) : [];
    }

    /// <summary>
    /// Returns the table or its partitions if their replica identity lacks a key column. The identity of the table that
    /// holds a row decides which columns are sent, even if the change is published under the root's name.
    /// </summary>
    public static List<TableDescription> HoldersWithout(TableDescription table, IReadOnlyList<string> key) =>
    [
        .. (table.Kind == 'p' && table.Partitions.Count > 0 ? table.Partitions.Where(p => p.Kind == 'r') : [table])
            .Where(holder => holder.ReplicaIdentity != 'f' && key.Except(holder.KeyColumns).Any()),
    ];

    public static string SetFull(IEnumerable<TableDescription> tables) =>
        string.Join(' ', tables.Select(t => $"ALTER TABLE {t.QuotedName} REPLICA IDENTITY FULL;"));

    /// <summary>Warns of the tables whose replica identity would end with their key.</summary>
    public static IEnumerable<Finding> OfDroppedKeys(IEnumerable<TableDescription> published) => published
        .SelectMany(table => table.Partitions.Prepend(table))
        .Where(table => table is { Kind: 'r', ReplicaIdentity: 'd', HasPrimaryKey: true }).Take(1)
        .Select(example => new Finding("key_is_identity",
            "if a migration drops a copied table's primary key, PostgreSQL refuses UPDATE and DELETE on that table, "
            + "unless an administrator has given --event-trigger and --set-replica-identity",
            "none is needed now. Before such a migration, run a statement like this as the owner, for the table or "
            + $"each of its partitions: {SetFull([example])} Set it to DEFAULT again once the table has a key")
        {
            Severity = Severity.Hint,
        });

    private static IEnumerable<Finding> OfOldRows(TableDescription table, IReadOnlyList<string> key, bool isConfigured)
    {
        var holders = HoldersWithout(table, key);
        if (holders.Count == 0)
            yield break;
        var names = TableChecks.Names(holders.Select(t => t.FullName));
        yield return isConfigured
            ? new Finding("message_key", $"{RecordKeys.Property} of {table.FullName} are not part of "
                + (holders[0].Oid == table.Oid ? "its replica identity" : $"the replica identity of partition {names}")
                + ", so deletes would carry no key", SetFull(holders))
            : new Finding("partition_key", $"the key of {table.FullName} ({string.Join(", ", key)}) is not part of the "
                + $"replica identity of partition {names}, so deletes would carry no key", SetFull(holders));
    }

    private static Finding Generated(TableDescription table, List<ColumnDefinition> columns) => new("generated_key",
        $"the key of {table.FullName} contains generated column {TableChecks.Names(columns.Select(c => c.Name))}, "
        + "which this server does not send, so different rows would get the same key",
        $"{SetFull([table])} and name the columns that it is computed from in "
        + $"{RecordKeys.Property}={table.FullName}:COLUMN,COLUMN; or leave the table out with table.exclude.list. "
        + "PostgreSQL 18 and later can send stored generated columns");

    private static Finding Deferrable(TableDescription table) => new("deferrable_key",
        $"records of {table.FullName} have no key: its primary key is DEFERRABLE, so two rows may share it for a "
        + "moment, and PostgreSQL does not use it as a replica identity",
        "make the primary key NOT DEFERRABLE, or add a unique index on NOT NULL columns")
    {
        Severity = Severity.Hint,
    };
}
