using Npgsql;

namespace Millrace.Connect.Postgres.Tables.Io;

/// <summary>Works out how tables are to be queried, for preflight and for every reader alike.</summary>
/// <param name="sql">The connection.</param>
/// <param name="schemas">Builds the shapes of records.</param>
/// <param name="publication">The name of the connector's publication.</param>
/// <param name="inTransaction">Whether a transaction is open on the connection.</param>
internal sealed class ReadPlanner(NpgsqlConnection sql, TableSchemas schemas, string publication, bool inTransaction)
{
    private readonly TableAccessQuery _access = new(sql, inTransaction);

    /// <summary>Returns one plan for each table, in the same order.</summary>
    public async Task<List<TableRead>> PlanAsync(IReadOnlyList<SnapshotTable> tables, CancellationToken cancellation)
    {
        var catalog = new Catalog(sql);
        await catalog.LoadTypesAsync(
            tables.SelectMany(t => t.Table.Columns).Select(c => c.Catalog.TypeOid), cancellation);
        var parts = await PublishedParts.ReadAsync(sql, publication, [.. tables.Select(t => t.Table)], cancellation);
        var access = await _access.RunAsync(tables.Select(t => t.Table.Oid), cancellation);
        var reads = new List<TableRead>();
        foreach (var table in tables)
        {
            var part = parts[table.Table.Oid];
            var published = Published(table.Table, part.Columns);
            var schema = schemas.Build(published, null, catalog.Types);

            // Row state stores whole rows, so that they stay valid when more columns are captured later.
            var needed = table is { IsKept: true, Select: null } ? schema.Row
                : schema.Columns.Concat(schema.Keys).Concat(schema.Identity);
            var read = new TableRead(published, schema, access.GetValueOrDefault(published.Oid) ?? new TableAccess())
            {
                Select = table.Select,
                Requested = needed.Select(c => c.Name).ToHashSet(StringComparer.Ordinal),
                RowFilter = part.RowFilter,
                FilterColumns = part.FilterColumns,
            };
            reads.Add(read.Select is null ? read : await WithSelectAsync(read, cancellation));
        }
        return reads;
    }

    /// <summary>The table as the stream describes it. A key with an unpublished column is no key.</summary>
    private static TableDescription Published(TableDescription table, string[] columns) => columns.Length == 0 ? table
        : table with
        {
            Columns = [.. table.Columns.Where(c => columns.Contains(c.Name))],
            PrimaryKey = table.PrimaryKey.All(columns.Contains) ? table.PrimaryKey : [],
            IdentityIndex = table.IdentityIndex.All(columns.Contains) ? table.IdentityIndex : [],
        };

    /// <summary>As in Debezium, a column that the SELECT lacks is null in the events. Keys and the row filter cannot
    /// do without their columns.</summary>
    private Task<TableRead> WithSelectAsync(TableRead read, CancellationToken cancellation) => _access.ProbeAsync(
        $"{read.Access.Settings} SELECT * FROM {read.Source} LIMIT 0",
        result =>
        {
            var selected = Enumerable.Range(0, result.FieldCount).Select(result.GetName).ToList();
            var key = read.Schema.Keys.Select(c => c.Name).Union(read.Table.KeyColumns).Except(selected).ToList();
            var filter = read.FilterColumns.Except(selected).ToList();
            return read with
            {
                Requested = read.Requested.Intersect(selected).ToHashSet(StringComparer.Ordinal),
                SelectError = key.Count > 0 ? $"it lacks the key column {string.Join(", ", key)}"
                    : filter.Count == 0 ? null
                    : $"it lacks {string.Join(", ", filter)}, which the row filter of publication {publication} reads",
            };
        },
        refused => read with { SelectError = $"{refused.MessageText} (SQLSTATE {refused.SqlState})" }, cancellation);
}
