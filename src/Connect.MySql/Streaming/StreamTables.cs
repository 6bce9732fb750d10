using Millrace.Connect.Cdc;
using Millrace.Connect.MySql.Binlog;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.Events;
using Millrace.Connect.MySql.History;
using Millrace.Connect.MySql.Servers;
using Millrace.Connect.MySql.Types;

namespace Millrace.Connect.MySql.Streaming;

/// <summary>How the row events of a table are read.</summary>
/// <param name="Schema">Null if the rows are not published.</param>
/// <param name="Problem">Why the rows cannot be read; null if they can, or are not wanted.</param>
internal sealed record StreamTable(TableSchema? Schema, RowLayout? Layout, string? Problem = null)
{
    /// <summary>The position of the column that ends a system-versioned row; null in other tables.</summary>
    public int? RowEnd { get; init; }
}

/// <summary>
/// Gives each row event the columns of its time. They come from the catalog; if that does not know the table or
/// disagrees with the event, from the server, provided that no DDL has followed; and last from the event's own
/// metadata. Any DDL gives a table a new map, logged or not, so each new map has the catalog compared with the server.
/// Owned by the stream.
/// </summary>
internal sealed class StreamTables(TableSchemas schemas, CatalogReader reader, Catalog catalog)
{
    /// <summary>The server gives a table a new map whenever it opens it again, so the caches must be bounded.</summary>
    private const int MaxCached = 10_000;

    private readonly Dictionary<TableMap, StreamTable> _tables = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<TableMap, bool> _captured = new(ReferenceEqualityComparer.Instance);
    private readonly DefinitionCheck _check = new(schemas.Server, reader, catalog);

    public TableSchemas Schemas => schemas;

    public Catalog Catalog => catalog;

    public CatalogReader Reader => reader;

    /// <summary>The tables that have become visible, until the publisher has asked for their rows.</summary>
    public List<TableName> Revealed { get; } = [];

    /// <summary>The definitions that the server's have replaced, until the publisher has reported them.</summary>
    public Queue<(DeclaredTable Stored, DeclaredTable Present)> Replaced { get; } = [];

    /// <summary>The captured tables of a database, or of all for null.</summary>
    public List<TableName> Captured(string? database) =>
    [
        .. catalog.Tables.Select(table => table.Name).Where(name => reader.IsCaptured(name)
            && (database is null || catalog.KeyOf(name) == catalog.KeyOf(name with { Database = database }))),
    ];

    /// <summary>Notes tables in <see cref="Revealed"/>, and in the catalog so that they are found only once.</summary>
    public void Reveal(IEnumerable<TableName> names)
    {
        foreach (var name in names)
        {
            catalog.Put(new DeclaredTable(name) { Unknown = "its definition was never read" });
            Revealed.Add(name);
        }
    }

    public bool IsCaptured(TableMap map)
    {
        if (_captured.Count > MaxCached)
            _captured.Clear();
        if (!_captured.TryGetValue(map, out var isCaptured))
            _captured[map] = isCaptured = reader.IsCaptured(new TableName(map.Database, map.Name));
        return isCaptured;
    }

    public async ValueTask ApplyAsync(Statement statement, CancellationToken cancellation)
    {
        catalog.Apply(statement);
        foreach (var table in statement.Tables.Select(catalog.Find).OfType<DeclaredTable>()
            .Where(table => statement is CreateTable or AlterTable && table.Columns.Any(it => it.Labels.Count > 0)))
            catalog.Put(table with { Columns = await schemas.Types.AsStoredAsync(table.Columns, cancellation) });
        var changed = statement.Tables.Select(catalog.KeyOf).ToHashSet();
        foreach (var map in _tables.Keys)
        {
            if (changed.Count == 0 || changed.Contains(catalog.KeyOf(new TableName(map.Database, map.Name))))
                _tables.Remove(map);
        }
    }

    /// <param name="map">The table of a row event.</param>
    /// <param name="end">The end of the event's transaction.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    public ValueTask<StreamTable> OfAsync(TableMap map, BinlogPosition end, CancellationToken cancellation) =>
        _tables.TryGetValue(map, out var known) ? new(known) : AddAsync(map, end, cancellation);

    /// <summary>Returns the schema for a truncate event, which needs no columns.</summary>
    public async ValueTask<TableSchema> SchemaOfAsync(TableName name, CancellationToken cancellation) =>
        (await schemas.BuildAsync(catalog.Find(name) ?? new DeclaredTable(name), cancellation)).Schema;

    private async ValueTask<StreamTable> AddAsync(TableMap map, BinlogPosition end, CancellationToken cancellation)
    {
        var name = new TableName(map.Database, map.Name);
        if (catalog.Find(name) is { Unknown: null, IsSequence: false } stored
            && await _check.FindOtherAsync(stored, end, cancellation) is { } present
            && (await BuildAsync(present, map, cancellation)).Problem is null)
        {
            catalog.Put(present);
            Replaced.Enqueue((stored, present));
        }
        var table = await BuildAsync(catalog.Find(name), map, cancellation);
        if (table.Problem is not null)
        {
            catalog.Put(new DeclaredTable(name) { Unknown = table.Problem });
            Reveal(await reader.RevealedAsync(catalog, end, cancellation));
            await reader.CompleteAsync(catalog, end, cancellation);
            table = await BuildAsync(catalog.Find(name), map, cancellation);
        }
        if (table.Problem is not null && await schemas.Types.ColumnsOfAsync(map, cancellation) is { } columns)
        {
            string[] key = [.. map.PrimaryKey.Select(column => columns[column].Name)];
            var described = new DeclaredTable(name)
            {
                Columns = columns,
                Indexes = key.Length == 0 ? [] : [new IndexDefinition(IndexDefinition.Primary, key, IsUnique: true)],
            };
            table = await BuildAsync(
                schemas.Server.IsMariaDb ? VersionedRows.OfMetadata(described) : described, map, cancellation);
        }
        if (_tables.Count > MaxCached)
            _tables.Clear();
        return _tables[map] = table;
    }

    private async ValueTask<StreamTable> BuildAsync(
        DeclaredTable? table, TableMap map, CancellationToken cancellation)
    {
        if (table is not { Unknown: null })
            return new StreamTable(null, null, table?.Unknown ?? DeclaredTable.NotListed);
        if (table.IsSequence)
            return new StreamTable(null, null);

        table = VersionedRows.WithPeriod(table);
        // MariaDB appends a hidden hash column for each unique index that is too long for a B-tree.
        var hidden = schemas.Server.IsMariaDb ? map.Columns.Length - table.Columns.Count : 0;
        if (hidden > 0 && hidden <= table.Indexes.Count(it => it.IsUnique && it.Name != IndexDefinition.Primary))
        {
            var hash = new DeclaredColumn("DB_ROW_HASH", "bigint") { Unsigned = true, Hidden = true };
            table = table with
            {
                Columns = [.. table.Columns, .. Enumerable.Range(1, hidden).Select(n => hash with
                {
                    Name = $"{hash.Name}_{n}",
                })],
            };
        }
        var (schema, layout) = await schemas.BuildAsync(table, cancellation);
        return layout.Mismatch(map) is { } mismatch ? new(null, null, mismatch) : new(schema, layout)
        {
            RowEnd = table.Columns.Index().Where(it => it.Item.IsRowEnd).Select(it => (int?)it.Index).FirstOrDefault(),
        };
    }
}
